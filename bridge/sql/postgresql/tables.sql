-- The tables of gongji-bridge, for PostgreSQL. `gongji-bridge init` runs this file, and it may run again.
-- Only the bridge writes to them. Amounts are fen. docs/bridge.md describes each column.

CREATE TABLE IF NOT EXISTS gongji_cursor (
  id          bigint PRIMARY KEY CHECK (id = 1),
  version     bigint NOT NULL,
  province    text NOT NULL,
  cluster     text NOT NULL,
  state       text NOT NULL,
  taken_index bigint NOT NULL,
  next_index  bigint NOT NULL,
  commits     bigint NOT NULL
);

CREATE TABLE IF NOT EXISTS gongji_events (
  log_index   bigint NOT NULL,
  place       bigint NOT NULL,
  number      bigint NOT NULL,
  decided_at  timestamptz NOT NULL,
  kind        text NOT NULL,
  institution text NOT NULL,
  body        json NOT NULL,
  PRIMARY KEY (log_index, place, number)
);

CREATE TABLE IF NOT EXISTS gongji_postings (
  log_index bigint NOT NULL,
  place     bigint NOT NULL,
  number    bigint NOT NULL,
  line      bigint NOT NULL,
  person    text NOT NULL,
  area      text NOT NULL,
  kind      text NOT NULL,
  amount    bigint NOT NULL,
  relation  text NOT NULL,
  outside   bigint NOT NULL,
  PRIMARY KEY (log_index, place, number, line)
);

CREATE TABLE IF NOT EXISTS gongji_applications (
  application text COLLATE "C" PRIMARY KEY,
  person      text NOT NULL,
  relation    text NOT NULL,
  amount      bigint NOT NULL,
  log_index   bigint NOT NULL,
  state       text NOT NULL,
  reason      text NOT NULL
);
CREATE INDEX IF NOT EXISTS gongji_applications_open ON gongji_applications (log_index)
  WHERE state IN ('frozen', 'declining');

CREATE TABLE IF NOT EXISTS gongji_accounts (
  person       text COLLATE "C" PRIMARY KEY,
  amount       bigint NOT NULL CHECK (amount >= 0),
  not_frozen   bigint NOT NULL CHECK (not_frozen BETWEEN 0 AND amount),
  pending      bigint NOT NULL CHECK (pending >= 0),
  debit_index  bigint NOT NULL,
  waiting      bigint NOT NULL,
  listed_index bigint NOT NULL
) WITH (fillfactor = 80);
CREATE INDEX IF NOT EXISTS gongji_accounts_debit ON gongji_accounts (debit_index) WHERE debit_index > 0;

CREATE TABLE IF NOT EXISTS gongji_waiting (
  person    text COLLATE "C" NOT NULL,
  place     bigint NOT NULL,
  action    text NOT NULL,
  amount    bigint NOT NULL,
  reference text NOT NULL,
  answer    text NOT NULL,
  PRIMARY KEY (person, place)
);

-- The money that the ledger holds at the index `as_of`, in yuan.
CREATE OR REPLACE VIEW gongji_balances AS
SELECT a.person, (a.amount * 0.01)::numeric(18, 2) AS amount, GREATEST(c.next_index - 1, c.taken_index) AS as_of
FROM gongji_accounts a CROSS JOIN gongji_cursor c
WHERE a.amount <> 0;

-- Calls the province's procedures, many in one round trip, and returns their answers with commas between them.
-- A call is [person, action, amount, reference, binding]. Behind a binding call that is refused, those of the same
-- person wait.
CREATE OR REPLACE FUNCTION gongji_call(calls jsonb) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
  item jsonb;
  who text;
  action text;
  fen bigint;
  why text;
  stopped text := '';
  answer text;
  answers text[] := '{}';
BEGIN
  FOR item IN SELECT jsonb_array_elements(calls) LOOP
    who := item ->> 0;
    action := item ->> 1;
    fen := item ->> 2;
    why := item ->> 3;
    IF who = stopped THEN answer := 'WAITS';
    ELSIF action = 'freeze' THEN answer := gongji_freeze(who, fen, why);
    ELSIF action = 'spend' THEN answer := gongji_spend(who, fen, why);
    ELSIF action = 'give_back' THEN answer := gongji_give_back(who, fen, why);
    ELSE answer := gongji_unfreeze(who, fen, why);
    END IF;
    IF answer IS DISTINCT FROM 'OK' AND item ->> 4 = '1' THEN stopped := who; END IF;
    answers := array_append(answers, COALESCE(answer, 'NULL'));
  END LOOP;
  RETURN array_to_string(answers, ',');
EXCEPTION WHEN OTHERS THEN
  -- A procedure's own message may name a person. As a detail, it reaches the server's log, but not the bridge's.
  RAISE EXCEPTION 'gongji_% has failed for %', action, why || CASE WHEN SQLSTATE LIKE '4%' THEN ': ' || SQLERRM ELSE '' END
    USING ERRCODE = SQLSTATE, DETAIL = SQLERRM;
END $$;
