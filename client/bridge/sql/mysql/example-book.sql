-- An example of a province's book, with the four procedures that gongji-bridge calls. For MariaDB and MySQL.
-- `gongji-bridge init --example-book` runs this file. Amounts are fen.
--
-- Each change is one UPDATE that has its condition in WHERE. So it is safe beside any other change of the account.
-- The caller begins and ends the transaction.
DELIMITER //

CREATE TABLE IF NOT EXISTS book_accounts (
  person  VARCHAR(36) PRIMARY KEY,   -- the ledger's id of the owner
  balance BIGINT NOT NULL,           -- with the frozen part
  frozen  BIGINT NOT NULL DEFAULT 0, -- for the ledger
  minimum BIGINT NOT NULL DEFAULT 0, -- that an application must leave (安全保障基线)
  blocked BOOLEAN NOT NULL DEFAULT FALSE,
  CHECK (frozen BETWEEN 0 AND balance)
) ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin //

CREATE TABLE IF NOT EXISTS book_entries (
  entry     BIGINT AUTO_INCREMENT PRIMARY KEY,
  person    VARCHAR(36) NOT NULL,
  action    VARCHAR(16) NOT NULL,
  amount    BIGINT NOT NULL,
  reference VARCHAR(64) NOT NULL,
  INDEX book_entries_person (person)
) ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin //

-- Finds the reason why a change was not made.
DROP FUNCTION IF EXISTS book_reason //
CREATE FUNCTION book_reason(who VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin, what VARCHAR(16), fen BIGINT, why VARCHAR(64))
RETURNS VARCHAR(32) READS SQL DATA
RETURN COALESCE((
  SELECT CASE
    WHEN blocked AND (what = 'pay' OR why LIKE 'gongji:A:%') THEN 'ACCOUNT_BLOCKED'
    WHEN what = 'freeze' AND balance - frozen >= fen AND minimum > 0 THEN 'BELOW_FLOOR'
    ELSE 'BALANCE_EXCEEDED' END
  FROM book_accounts WHERE person = who), 'ACCOUNT_UNKNOWN') //

-- A block and the minimum count for applications only. Other freezes are for money that the ledger holds already.
DROP PROCEDURE IF EXISTS gongji_freeze //
CREATE PROCEDURE gongji_freeze(
  who VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin, fen BIGINT, why VARCHAR(64), OUT answer VARCHAR(32))
BEGIN
  UPDATE book_accounts SET frozen = frozen + fen
  WHERE person = who AND balance - frozen >= fen
    AND (why NOT LIKE 'gongji:A:%' OR (NOT blocked AND balance - frozen - fen >= minimum));
  IF ROW_COUNT() = 1 THEN
    INSERT INTO book_entries (person, action, amount, reference) VALUES (who, 'freeze', fen, why);
    SET answer = 'OK';
  ELSE
    SET answer = book_reason(who, 'freeze', fen, why);
  END IF;
END //

DROP PROCEDURE IF EXISTS gongji_spend //
CREATE PROCEDURE gongji_spend(
  who VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin, fen BIGINT, why VARCHAR(64), OUT answer VARCHAR(32))
BEGIN
  UPDATE book_accounts SET balance = balance - fen, frozen = frozen - fen WHERE person = who AND frozen >= fen;
  IF ROW_COUNT() = 1 THEN
    INSERT INTO book_entries (person, action, amount, reference) VALUES (who, 'spend', fen, why);
    SET answer = 'OK';
  ELSE
    SET answer = book_reason(who, 'spend', fen, why);
  END IF;
END //

DROP PROCEDURE IF EXISTS gongji_give_back //
CREATE PROCEDURE gongji_give_back(
  who VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin, fen BIGINT, why VARCHAR(64), OUT answer VARCHAR(32))
BEGIN
  UPDATE book_accounts SET balance = balance + fen, frozen = frozen + fen WHERE person = who;
  IF ROW_COUNT() = 1 THEN
    INSERT INTO book_entries (person, action, amount, reference) VALUES (who, 'give_back', fen, why);
    SET answer = 'OK';
  ELSE
    SET answer = book_reason(who, 'give_back', fen, why);
  END IF;
END //

DROP PROCEDURE IF EXISTS gongji_unfreeze //
CREATE PROCEDURE gongji_unfreeze(
  who VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin, fen BIGINT, why VARCHAR(64), OUT answer VARCHAR(32))
BEGIN
  UPDATE book_accounts SET frozen = frozen - fen WHERE person = who AND frozen >= fen;
  IF ROW_COUNT() = 1 THEN
    INSERT INTO book_entries (person, action, amount, reference) VALUES (who, 'unfreeze', fen, why);
    SET answer = 'OK';
  ELSE
    SET answer = book_reason(who, 'unfreeze', fen, why);
  END IF;
END //

-- The province's own spending. It never takes frozen money.
DROP PROCEDURE IF EXISTS book_pay //
CREATE PROCEDURE book_pay(
  who VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin, fen BIGINT, why VARCHAR(64), OUT answer VARCHAR(32))
BEGIN
  UPDATE book_accounts SET balance = balance - fen
  WHERE person = who AND fen > 0 AND balance - frozen >= fen AND NOT blocked;
  IF ROW_COUNT() = 1 THEN
    INSERT INTO book_entries (person, action, amount, reference) VALUES (who, 'pay', fen, why);
    SET answer = 'OK';
  ELSE
    SET answer = book_reason(who, 'pay', fen, why);
  END IF;
END //

-- A contribution.
DROP PROCEDURE IF EXISTS book_credit //
CREATE PROCEDURE book_credit(
  who VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin, fen BIGINT, why VARCHAR(64), OUT answer VARCHAR(32))
BEGIN
  UPDATE book_accounts SET balance = balance + fen WHERE person = who AND fen > 0;
  IF ROW_COUNT() = 1 THEN
    INSERT INTO book_entries (person, action, amount, reference) VALUES (who, 'credit', fen, why);
    SET answer = 'OK';
  ELSE
    SET answer = book_reason(who, 'credit', fen, why);
  END IF;
END //

-- The money that the ledger should hold at the index `as_of`, and that should have been spent until then, by this book,
-- in yuan. The ledger counts what it held at the changeover as given back, so `opening` is taken off.
CREATE OR REPLACE SQL SECURITY INVOKER VIEW book_balances AS
SELECT b.person,
       (b.frozen + COALESCE(a.not_frozen - a.pending, 0)) * 0.01 AS amount,
       GREATEST(c.next_index - 1, c.taken_index) AS as_of,
       ((SELECT COALESCE(SUM(CASE e.action WHEN 'spend' THEN e.amount WHEN 'give_back' THEN -e.amount END), 0)
         FROM book_entries e WHERE e.person = b.person) - COALESCE(a.opening, 0)) * 0.01 AS spent
FROM book_accounts b LEFT JOIN gongji_accounts a ON a.person = b.person JOIN gongji_cursor c ON c.id = 1
WHERE b.frozen <> 0 OR a.person IS NOT NULL //
