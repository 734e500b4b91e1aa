-- The tables of gongji-bridge, for MariaDB and MySQL. `gongji-bridge init` runs this file, and it may run again.
-- Only the bridge writes to them. Amounts are fen. docs/alternatives/bridge-procedures.md describes each column.
DELIMITER //

CREATE TABLE IF NOT EXISTS gongji_cursor (
  id          BIGINT PRIMARY KEY CHECK (id = 1),
  version     BIGINT NOT NULL,
  province    VARCHAR(2) NOT NULL,
  cluster     VARCHAR(64) NOT NULL,
  state       VARCHAR(16) NOT NULL,
  taken_index BIGINT NOT NULL,
  next_index  BIGINT NOT NULL,
  commits     BIGINT NOT NULL,
  ledger      VARCHAR(64) NOT NULL DEFAULT '',
  outside_since   BIGINT NOT NULL DEFAULT 0,
  corrected_index BIGINT NOT NULL DEFAULT 0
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

-- The rows of these two tables that a restore of the ledger has rolled back.
CREATE TABLE IF NOT EXISTS gongji_lost_events LIKE gongji_events //
CREATE TABLE IF NOT EXISTS gongji_lost_postings LIKE gongji_postings //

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
  spent        BIGINT NOT NULL DEFAULT 0,
  opening      BIGINT NOT NULL DEFAULT 0,
  coverage     VARCHAR(64) NOT NULL DEFAULT 'covered',
  id_state     VARCHAR(64) NOT NULL DEFAULT 'usual',
  freed_index  BIGINT NOT NULL DEFAULT 0,
  CHECK (not_frozen BETWEEN 0 AND amount AND pending >= 0),
  INDEX gongji_accounts_debit (debit_index),
  INDEX gongji_accounts_coverage (coverage),
  INDEX gongji_accounts_id_state (id_state)
) ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin //

CREATE TABLE IF NOT EXISTS gongji_waiting (
  person    VARCHAR(36) NOT NULL,
  place     BIGINT NOT NULL,
  action    VARCHAR(16) NOT NULL,
  amount    BIGINT NOT NULL,
  reference VARCHAR(64) NOT NULL,
  answer    VARCHAR(32) NOT NULL,
  joined_id VARCHAR(64) NOT NULL DEFAULT '',
  PRIMARY KEY (person, place)
) ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin //

-- What each of two accounts had when they were joined, in case the join is undone.
CREATE TABLE IF NOT EXISTS gongji_joins (
  person  VARCHAR(36) PRIMARY KEY,
  amount  BIGINT NOT NULL,
  spent   BIGINT NOT NULL,
  opening BIGINT NOT NULL
) ENGINE = InnoDB CHARACTER SET ascii COLLATE ascii_bin //

-- The money that the ledger holds at the index `as_of`, and that was spent until then, in yuan.
CREATE OR REPLACE SQL SECURITY INVOKER VIEW gongji_balances AS
SELECT a.person, a.amount * 0.01 AS amount, GREATEST(c.next_index - 1, c.taken_index) AS as_of,
       a.spent * 0.01 AS spent
FROM gongji_accounts a JOIN gongji_cursor c ON c.id = 1
WHERE a.amount <> 0 OR a.spent <> 0 //

DROP PROCEDURE IF EXISTS gongji_call //

-- Calls the province's procedures, many in one round trip, and returns their answers with commas between them.
-- A call is [person, action, amount, reference, binding]. Without calls, it returns its version.
--
-- A call that meets a lock, raises an error or has no known answer is undone, and gets LOCKED, ERROR or BAD_ANSWER.
-- Behind it, and behind a binding call that is refused, the calls of the same person get WAITS. Calls that were not
-- reached after a quarter of a second get LATER, because the rows of the earlier ones stay locked until the commit.
--
-- A refused call is undone, too, because a handler of errors leaves the procedure's earlier statements in force.
-- If the transaction has ended during a call, the last answer is ENDED.
CREATE PROCEDURE gongji_call(calls MEDIUMTEXT CHARACTER SET utf8mb4) SQL SECURITY INVOKER
BEGIN
  DECLARE who, stopped, what, why VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin DEFAULT '';
  DECLARE answer, failure, error_class, problem TEXT CHARACTER SET utf8mb4;
  DECLARE answers MEDIUMTEXT CHARACTER SET utf8mb4;
  DECLARE fen, is_binding, error_number BIGINT;
  DECLARE remaining BIGINT DEFAULT JSON_LENGTH(calls);
  DECLARE row_wait BIGINT DEFAULT @@SESSION.innodb_lock_wait_timeout;
  DECLARE table_wait BIGINT DEFAULT @@SESSION.lock_wait_timeout;
  DECLARE began DATETIME(6);
  DECLARE deadline DATETIME(6) DEFAULT SYSDATE(6) + INTERVAL 250000 MICROSECOND;
  DECLARE items CURSOR FOR
    SELECT c0, c1, c2, c3, c4 FROM JSON_TABLE(calls, '$[*]' COLUMNS (
      n FOR ORDINALITY, c0 VARCHAR(64) PATH '$[0]', c1 VARCHAR(16) PATH '$[1]', c2 BIGINT PATH '$[2]',
      c3 VARCHAR(64) PATH '$[3]', c4 BIGINT PATH '$[4]')) AS item
    ORDER BY n;
  -- One second is the shortest wait that can be set.
  SET SESSION innodb_lock_wait_timeout = 1, SESSION lock_wait_timeout = 1;
  OPEN items;
  WHILE remaining > 0 DO
    FETCH items INTO who, what, fen, why, is_binding;
    SET began = SYSDATE(6);
    IF who = stopped THEN SET answer = 'WAITS';
    ELSEIF began > deadline AND answers IS NOT NULL THEN SET answer = 'LATER', stopped = who;
    ELSE
      SAVEPOINT gongji_call;
      BEGIN
        DECLARE EXIT HANDLER FOR 1205, 3572 SET failure = 'LOCKED';
        DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN
          GET DIAGNOSTICS CONDITION 1 error_number = MYSQL_ERRNO, error_class = RETURNED_SQLSTATE, problem = MESSAGE_TEXT;
          -- A procedure's own message may name a person, so only that of a mistake in the SQL is passed on.
          SET failure = CONCAT_WS(' ', 'ERROR', error_number, IF(error_class LIKE '42%', REPLACE(problem, ',', ';'), NULL));
        END;
        IF what = 'spend' THEN CALL gongji_spend(who, fen, why, answer);
        ELSEIF what = 'freeze' THEN CALL gongji_freeze(who, fen, why, answer);
        ELSEIF what = 'give_back' THEN CALL gongji_give_back(who, fen, why, answer);
        ELSE CALL gongji_unfreeze(who, fen, why, answer);
        END IF;
      END;
      BEGIN
        -- The savepoint is gone after a deadlock, or if the procedure has committed or rolled back.
        DECLARE EXIT HANDLER FOR SQLEXCEPTION SET answer = 'ENDED', remaining = 1;
        IF failure IS NULL AND CAST(answer AS BINARY) = 'OK' THEN RELEASE SAVEPOINT gongji_call;
        ELSE
          ROLLBACK TO SAVEPOINT gongji_call;
          SET failure = COALESCE(failure, CASE
            -- The procedure's own handler has hidden the timeout.
            WHEN answer = 'OTHER' AND SYSDATE(6) >= began + INTERVAL 900000 MICROSECOND THEN 'LOCKED'
            WHEN CAST(answer AS BINARY) IN ('BALANCE_EXCEEDED', 'BELOW_FLOOR', 'ACCOUNT_UNKNOWN', 'ACCOUNT_BLOCKED', 'OTHER') THEN NULL
            ELSE 'BAD_ANSWER' END);
          IF is_binding OR failure IS NOT NULL THEN SET stopped = who; END IF;
          SET answer = COALESCE(failure, answer);
          SET failure = NULL;
        END IF;
      END;
    END IF;
    SET answers = CONCAT_WS(',', answers, answer), remaining = remaining - 1;
  END WHILE;
  CLOSE items;
  SET SESSION innodb_lock_wait_timeout = row_wait, SESSION lock_wait_timeout = table_wait;
  SELECT COALESCE(answers, '2');
END //
