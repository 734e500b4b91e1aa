-- The tables of gongji-bridge, for PostgreSQL. `gongji-bridge init` runs this file, and it may run again.
-- Only the bridge writes to them. Amounts are fen. docs/alternatives/bridge-procedures.md describes each column.

CREATE TABLE IF NOT EXISTS gongji_cursor (
  id          bigint PRIMARY KEY CHECK (id = 1),
  version     bigint NOT NULL,
  province    text NOT NULL,
  cluster     text NOT NULL,
  state       text NOT NULL,
  taken_index bigint NOT NULL,
  next_index  bigint NOT NULL,
  commits     bigint NOT NULL,
  ledger      text NOT NULL DEFAULT '',
  outside_since   bigint NOT NULL DEFAULT 0,
  corrected_index bigint NOT NULL DEFAULT 0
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

-- The rows of these two tables that a restore of the ledger has rolled back.
CREATE TABLE IF NOT EXISTS gongji_lost_events (LIKE gongji_events);
CREATE TABLE IF NOT EXISTS gongji_lost_postings (LIKE gongji_postings);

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
CREATE INDEX IF NOT EXISTS gongji_applications_waiting ON gongji_applications (log_index)
  WHERE state IN ('waiting', 'late');

CREATE TABLE IF NOT EXISTS gongji_accounts (
  person       text COLLATE "C" PRIMARY KEY,
  amount       bigint NOT NULL CHECK (amount >= 0),
  not_frozen   bigint NOT NULL CHECK (not_frozen BETWEEN 0 AND amount),
  pending      bigint NOT NULL CHECK (pending >= 0),
  debit_index  bigint NOT NULL,
  waiting      bigint NOT NULL,
  listed_index bigint NOT NULL,
  spent        bigint NOT NULL DEFAULT 0,
  opening      bigint NOT NULL DEFAULT 0,
  coverage     text NOT NULL DEFAULT 'covered',
  id_state     text NOT NULL DEFAULT 'usual',
  freed_index  bigint NOT NULL DEFAULT 0
) WITH (fillfactor = 80);
CREATE INDEX IF NOT EXISTS gongji_accounts_debit ON gongji_accounts (debit_index) WHERE debit_index > 0;
CREATE INDEX IF NOT EXISTS gongji_accounts_coverage ON gongji_accounts (coverage)
  WHERE coverage IN ('stopping', 'stopped', 'resuming');
CREATE INDEX IF NOT EXISTS gongji_accounts_id_state ON gongji_accounts (id_state) WHERE id_state = 'freed';

CREATE TABLE IF NOT EXISTS gongji_waiting (
  person    text COLLATE "C" NOT NULL,
  place     bigint NOT NULL,
  action    text NOT NULL,
  amount    bigint NOT NULL,
  reference text NOT NULL,
  answer    text NOT NULL,
  joined_id text NOT NULL DEFAULT '',
  PRIMARY KEY (person, place)
);

-- What each of two accounts had when they were joined, in case the join is undone.
CREATE TABLE IF NOT EXISTS gongji_joins (
  person  text COLLATE "C" PRIMARY KEY,
  amount  bigint NOT NULL,
  spent   bigint NOT NULL,
  opening bigint NOT NULL
);

-- The money that the ledger holds at the index `as_of`, and that was spent until then, in yuan.
CREATE OR REPLACE VIEW gongji_balances AS
SELECT a.person, (a.amount * 0.01)::numeric(18, 2) AS amount, GREATEST(c.next_index - 1, c.taken_index) AS as_of,
       (a.spent * 0.01)::numeric(18, 2) AS spent
FROM gongji_accounts a CROSS JOIN gongji_cursor c
WHERE a.amount <> 0 OR a.spent <> 0;

-- Calls the province's procedures, many in one round trip, and returns their answers with commas between them.
-- A call is [person, action, amount, reference, binding]. Without calls, it returns its version.
--
-- A call that meets a lock, raises an error or has no known answer is undone, and gets LOCKED, ERROR or BAD_ANSWER.
-- Behind it, and behind a binding call that is refused, the calls of the same person get WAITS. Calls that were not
-- reached after a quarter of a second get LATER, because the rows of the earlier ones stay locked until the commit.
--
-- More than 64 subtransactions in one transaction would slow down the whole server. So the calls share them in groups.
-- After a failure, the group is rolled back, and made again without that call.
CREATE OR REPLACE FUNCTION gongji_call(calls jsonb) RETURNS text LANGUAGE plpgsql SET lock_timeout = '100ms' AS $$
DECLARE
  total int := jsonb_array_length(calls);
  group_size int := GREATEST(16, total / 32 + 1);
  deadline timestamptz := clock_timestamp() + interval '250 ms';
  lock_wait interval := '100 ms';
  group_start int := 1;
  place int := 1;
  reached int := 1;
  began timestamptz;
  item jsonb;
  who text;
  action text;
  fen bigint;
  why text;
  stopped text;
  stopped_before_group text := '';
  answer text;
  answers text[] := '{}';
  failures text[] := '{}';
BEGIN
  IF total = 0 THEN RETURN '2'; END IF;
  WHILE group_start <= total LOOP
    BEGIN
      stopped := stopped_before_group;
      FOR n IN group_start .. LEAST(group_start + group_size - 1, total) LOOP
        place := n;
        answer := NULL;
        item := calls -> (n - 1);
        who := item ->> 0;
        began := clock_timestamp();
        IF who = stopped THEN answer := 'WAITS';
        ELSIF failures[n] IS NOT NULL THEN answer := failures[n]; stopped := who;
        ELSIF n > reached AND began > deadline THEN answer := 'LATER'; stopped := who;
        ELSE
          reached := GREATEST(reached, n);
          action := item ->> 1;
          fen := item ->> 2;
          why := item ->> 3;
          IF action = 'freeze' THEN answer := gongji_freeze(who, fen, why);
          ELSIF action = 'spend' THEN answer := gongji_spend(who, fen, why);
          ELSIF action = 'give_back' THEN answer := gongji_give_back(who, fen, why);
          ELSE answer := gongji_unfreeze(who, fen, why);
          END IF;
          IF answer = 'OK' THEN NULL;
          -- The procedure's own handler has hidden the timeout.
          ELSIF answer = 'OTHER' AND clock_timestamp() - began >= lock_wait THEN RAISE lock_not_available;
          ELSIF answer IN ('BALANCE_EXCEEDED', 'BELOW_FLOOR', 'ACCOUNT_UNKNOWN', 'ACCOUNT_BLOCKED', 'OTHER') THEN
            IF item ->> 4 = '1' THEN stopped := who; END IF;
          ELSE RAISE SQLSTATE 'GJ001';
          END IF;
        END IF;
        answers[n] := answer;
      END LOOP;
      stopped_before_group := stopped;
      group_start := group_start + group_size;
    EXCEPTION WHEN OTHERS OR query_canceled THEN
      IF failures[place] IS NOT NULL THEN RAISE; END IF;
      IF SQLSTATE IN ('55P03', '40P01') THEN
        failures[place] := 'LOCKED';
        -- A job that holds one account often holds many.
        lock_wait := '5 ms';
        PERFORM set_config('lock_timeout', '5ms', true);
      ELSIF SQLSTATE = '57014' THEN failures[place] := 'ABORTED';
      ELSIF SQLSTATE = 'GJ001' THEN failures[place] := 'BAD_ANSWER';
      ELSE
        -- A procedure's own message may name a person. It reaches the server's log, but not the bridge's.
        RAISE LOG 'gongji_% has failed for %: %', action, why, SQLERRM;
        failures[place] := 'ERROR ' || SQLSTATE || CASE WHEN SQLSTATE LIKE '42%' THEN ' ' || replace(SQLERRM, ',', ';') ELSE '' END;
      END IF;
    END;
  END LOOP;
  RETURN array_to_string(answers, ',');
END $$;
