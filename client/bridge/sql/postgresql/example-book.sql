-- An example of a province's book, with the four procedures that gongji-bridge calls. For PostgreSQL.
-- `gongji-bridge init --example-book` runs this file. Amounts are fen.
--
-- Each change is one UPDATE that has its condition in WHERE. So it is safe beside any other change of the account.

CREATE TABLE IF NOT EXISTS book_accounts (
  person  text COLLATE "C" PRIMARY KEY, -- the ledger's id of the owner
  balance bigint NOT NULL,              -- with the frozen part
  frozen  bigint NOT NULL DEFAULT 0,    -- for the ledger
  minimum bigint NOT NULL DEFAULT 0,    -- the floor that an application must leave
  blocked boolean NOT NULL DEFAULT false,
  CHECK (frozen BETWEEN 0 AND balance)
) WITH (fillfactor = 80);

CREATE TABLE IF NOT EXISTS book_entries (
  entry     bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  person    text COLLATE "C" NOT NULL,
  action    text NOT NULL,
  amount    bigint NOT NULL,
  reference text NOT NULL
);
CREATE INDEX IF NOT EXISTS book_entries_person ON book_entries (person);

-- Notes a change that was made, or finds the reason why it was not.
CREATE OR REPLACE FUNCTION book_answer(changed boolean, who text, what text, fen bigint, why text) RETURNS text
LANGUAGE plpgsql AS $$
BEGIN
  IF changed THEN
    INSERT INTO book_entries (person, action, amount, reference) VALUES (who, what, fen, why);
    RETURN 'OK';
  END IF;
  RETURN COALESCE((
    SELECT CASE
      WHEN blocked AND (what = 'pay' OR why LIKE 'gongji:A:%') THEN 'ACCOUNT_BLOCKED'
      WHEN what = 'freeze' AND balance - frozen >= fen AND minimum > 0 THEN 'BELOW_FLOOR'
      ELSE 'BALANCE_EXCEEDED' END
    FROM book_accounts WHERE person = who), 'ACCOUNT_UNKNOWN');
END $$;

-- A block and the minimum count for applications only. Other freezes are for money that the ledger holds already.
CREATE OR REPLACE FUNCTION gongji_freeze(who text, fen bigint, why text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
  UPDATE book_accounts SET frozen = frozen + fen
  WHERE person = who AND balance - frozen >= fen
    AND (why NOT LIKE 'gongji:A:%' OR (NOT blocked AND balance - frozen - fen >= minimum));
  RETURN book_answer(FOUND, who, 'freeze', fen, why);
END $$;

CREATE OR REPLACE FUNCTION gongji_spend(who text, fen bigint, why text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
  UPDATE book_accounts SET balance = balance - fen, frozen = frozen - fen WHERE person = who AND frozen >= fen;
  RETURN book_answer(FOUND, who, 'spend', fen, why);
END $$;

CREATE OR REPLACE FUNCTION gongji_give_back(who text, fen bigint, why text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
  UPDATE book_accounts SET balance = balance + fen, frozen = frozen + fen WHERE person = who;
  RETURN book_answer(FOUND, who, 'give_back', fen, why);
END $$;

CREATE OR REPLACE FUNCTION gongji_unfreeze(who text, fen bigint, why text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
  UPDATE book_accounts SET frozen = frozen - fen WHERE person = who AND frozen >= fen;
  RETURN book_answer(FOUND, who, 'unfreeze', fen, why);
END $$;

-- The province's own spending. It never takes frozen money.
CREATE OR REPLACE FUNCTION book_pay(who text, fen bigint, why text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
  UPDATE book_accounts SET balance = balance - fen
  WHERE person = who AND fen > 0 AND balance - frozen >= fen AND NOT blocked;
  RETURN book_answer(FOUND, who, 'pay', fen, why);
END $$;

-- A contribution.
CREATE OR REPLACE FUNCTION book_credit(who text, fen bigint, why text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
  UPDATE book_accounts SET balance = balance + fen WHERE person = who AND fen > 0;
  RETURN book_answer(FOUND, who, 'credit', fen, why);
END $$;

-- The money that the ledger should hold at the index `as_of`, and that should have been spent until then, by this book,
-- in yuan. The ledger counts what it held at the changeover as given back, so `opening` is taken off.
CREATE OR REPLACE VIEW book_balances AS
SELECT b.person,
       ((b.frozen + COALESCE(a.not_frozen - a.pending, 0)) * 0.01)::numeric(18, 2) AS amount,
       GREATEST(c.next_index - 1, c.taken_index) AS as_of,
       (((SELECT COALESCE(SUM(CASE e.action WHEN 'spend' THEN e.amount WHEN 'give_back' THEN -e.amount END), 0)
          FROM book_entries e WHERE e.person = b.person) - COALESCE(a.opening, 0)) * 0.01)::numeric(18, 2) AS spent
FROM book_accounts b LEFT JOIN gongji_accounts a ON a.person = b.person CROSS JOIN gongji_cursor c
WHERE b.frozen <> 0 OR a.person IS NOT NULL;
