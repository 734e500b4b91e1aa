-- The tables of the example book, for PostgreSQL and MySQL 8. Amounts are fen.
-- Both tables begin their key with the person, so they can be sharded by that column.

-- A row is never deleted. A person who returns gets the same row again.
CREATE TABLE accounts (
  person  VARCHAR(36) NOT NULL PRIMARY KEY, -- the ledger's id of the owner
  balance BIGINT NOT NULL DEFAULT 0,        -- with the frozen part
  minimum BIGINT NOT NULL DEFAULT 0,        -- the floor that an application must leave
  blocked BOOLEAN NOT NULL DEFAULT FALSE,   -- also while the account is closed
  area    VARCHAR(6),                       -- the pooling area; without it, any area may apply
  -- Only the bridge's four calls change these three columns.
  frozen  BIGINT NOT NULL DEFAULT 0,
  spent   BIGINT NOT NULL DEFAULT 0,
  version VARCHAR(160) NOT NULL DEFAULT '',
  CHECK (frozen BETWEEN 0 AND balance)
);

-- One row for each change of an account. Back it up and restore it together with the accounts.
CREATE TABLE entries (
  person    VARCHAR(36) NOT NULL,
  reference VARCHAR(64) NOT NULL,
  action    VARCHAR(16) NOT NULL,
  amount    BIGINT NOT NULL,
  booked_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP,
  PRIMARY KEY (person, reference)
);
