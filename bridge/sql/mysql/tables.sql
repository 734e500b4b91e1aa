-- The tables of gongji-bridge, for MariaDB and MySQL. `gongji-bridge init` runs this file, and it may run again.
-- Only the bridge writes to them. Amounts are fen. docs/bridge.md describes each column.
DELIMITER //

CREATE TABLE IF NOT EXISTS gongji_cursor (
  id          BIGINT PRIMARY KEY CHECK (id = 1),
  version     BIGINT NOT NULL,
  province    VARCHAR(2) NOT NULL,
  cluster     VARCHAR(64) NOT NULL,
  state       VARCHAR(16) NOT NULL,
  taken_index BIGINT NOT NULL,
  next_index  BIGINT NOT NULL,
  commits     BIGINT NOT NULL
) ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin //

CREATE TABLE IF NOT EXISTS gongji_events (
  log_index   BIGINT NOT NULL,
  place       BIGINT NOT NULL,
  number      BIGINT NOT NULL,
  decided_at  DATETIME(3) NOT NULL COMMENT 'UTC',
  kind        VARCHAR(64) NOT NULL,
  institution VARCHAR(64) NOT NULL,
  body        MEDIUMTEXT CHARACTER SET utf8mb4 NOT NULL,
  PRIMARY KEY (log_index, place, number)
) ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin //

CREATE TABLE IF NOT EXISTS gongji_postings (
  log_index BIGINT NOT NULL,
  place     BIGINT NOT NULL,
  number    BIGINT NOT NULL,
  line      BIGINT NOT NULL,
  person    VARCHAR(36) NOT NULL,
  area      VARCHAR(6) NOT NULL,
  kind      VARCHAR(32) NOT NULL,
  amount    BIGINT NOT NULL,
  relation  VARCHAR(64) NOT NULL,
  outside   BIGINT NOT NULL,
  PRIMARY KEY (log_index, place, number, line)
) ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin //

CREATE TABLE IF NOT EXISTS gongji_applications (
  application VARCHAR(64) PRIMARY KEY,
  person      VARCHAR(36) NOT NULL,
  relation    VARCHAR(64) NOT NULL,
  amount      BIGINT NOT NULL,
  log_index   BIGINT NOT NULL,
  state       VARCHAR(16) NOT NULL,
  reason      VARCHAR(32) NOT NULL,
  INDEX gongji_applications_open (state, log_index)
) ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin //

CREATE TABLE IF NOT EXISTS gongji_accounts (
  person       VARCHAR(36) PRIMARY KEY,
  amount       BIGINT NOT NULL,
  not_frozen   BIGINT NOT NULL,
  pending      BIGINT NOT NULL,
  debit_index  BIGINT NOT NULL,
  waiting      BIGINT NOT NULL,
  listed_index BIGINT NOT NULL,
  CHECK (not_frozen BETWEEN 0 AND amount AND pending >= 0),
  INDEX gongji_accounts_debit (debit_index)
) ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin //

CREATE TABLE IF NOT EXISTS gongji_waiting (
  person    VARCHAR(36) NOT NULL,
  place     BIGINT NOT NULL,
  action    VARCHAR(16) NOT NULL,
  amount    BIGINT NOT NULL,
  reference VARCHAR(64) NOT NULL,
  answer    VARCHAR(32) NOT NULL,
  PRIMARY KEY (person, place)
) ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin //

-- The money that the ledger holds at the index `as_of`, in yuan.
CREATE OR REPLACE SQL SECURITY INVOKER VIEW gongji_balances AS
SELECT a.person, a.amount * 0.01 AS amount, GREATEST(c.next_index - 1, c.taken_index) AS as_of
FROM gongji_accounts a JOIN gongji_cursor c ON c.id = 1
WHERE a.amount <> 0 //

DROP PROCEDURE IF EXISTS gongji_call //

-- Calls the province's procedures, many in one round trip, and returns their answers with commas between them.
-- A call is [person, action, amount, reference, binding]. Behind a binding call that is refused, those of the same
-- person wait. A refused call is undone, because a handler of errors leaves the procedure's earlier statements in force.
CREATE PROCEDURE gongji_call(calls MEDIUMTEXT CHARACTER SET utf8mb4) SQL SECURITY INVOKER
BEGIN
  DECLARE who, stopped, what, why VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin DEFAULT '';
  DECLARE answer, problem VARCHAR(128) CHARACTER SET utf8mb4;
  DECLARE answers MEDIUMTEXT CHARACTER SET utf8mb4;
  DECLARE fen, is_binding BIGINT;
  DECLARE has_answered BOOLEAN DEFAULT FALSE;
  DECLARE remaining BIGINT DEFAULT JSON_LENGTH(calls);
  DECLARE items CURSOR FOR
    SELECT c0, c1, c2, c3, c4 FROM JSON_TABLE(calls, '$[*]' COLUMNS (
      n FOR ORDINALITY, c0 VARCHAR(64) PATH '$[0]', c1 VARCHAR(16) PATH '$[1]', c2 BIGINT PATH '$[2]',
      c3 VARCHAR(64) PATH '$[3]', c4 BIGINT PATH '$[4]')) AS item
    ORDER BY n;
  -- A procedure's own message may name a person, so it is replaced. The number of the error stays.
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN
    SET problem = CONCAT('gongji_', what, IF(has_answered, ' has ended the transaction at ', ' has failed for '), why);
    RESIGNAL SET MESSAGE_TEXT = problem;
  END;
  SET what = 'call';
  OPEN items;
  WHILE remaining > 0 DO
    FETCH items INTO who, what, fen, why, is_binding;
    SAVEPOINT gongji_call;
    IF who = stopped THEN SET answer = 'WAITS';
    ELSEIF what = 'spend' THEN CALL gongji_spend(who, fen, why, answer);
    ELSEIF what = 'freeze' THEN CALL gongji_freeze(who, fen, why, answer);
    ELSEIF what = 'give_back' THEN CALL gongji_give_back(who, fen, why, answer);
    ELSE CALL gongji_unfreeze(who, fen, why, answer);
    END IF;
    -- The savepoint is gone after a deadlock, or if the procedure has committed or rolled back.
    SET has_answered = TRUE;
    IF answer <=> 'OK' THEN RELEASE SAVEPOINT gongji_call; ELSE ROLLBACK TO SAVEPOINT gongji_call; END IF;
    IF is_binding AND NOT answer <=> 'OK' THEN SET stopped = who; END IF;
    SET answers = CONCAT_WS(',', answers, COALESCE(answer, 'NULL')), remaining = remaining - 1, has_answered = FALSE;
  END WHILE;
  CLOSE items;
  SELECT answers;
END //
