-- As migrations/explorer/0010_stake.sql.

CREATE TABLE stake_blocks (
    height           BIGINT PRIMARY KEY,
    delegate         BYTEA NOT NULL,
    slot             BIGINT NOT NULL,
    reward_sat       BIGINT NOT NULL,
    shared_sat       BIGINT NOT NULL,
    total_blocks     BIGINT NOT NULL,
    total_sat        BIGINT NOT NULL,
    total_shared_sat BIGINT NOT NULL
);
CREATE INDEX stake_blocks_delegate ON stake_blocks (delegate, height);

CREATE TABLE stake_rewards (
    height     BIGINT NOT NULL,
    owner      BYTEA NOT NULL,
    delegate   BYTEA NOT NULL,
    amount_sat BIGINT NOT NULL,
    total_sat  BIGINT NOT NULL,
    PRIMARY KEY (height, owner)
);
CREATE INDEX stake_rewards_owner ON stake_rewards (owner, height);

CREATE TABLE stake_earnings (
    delegate   BYTEA NOT NULL,
    owner      BYTEA NOT NULL,
    amount_sat BIGINT NOT NULL,
    PRIMARY KEY (delegate, owner)
);

CREATE TABLE stake_outputs (
    tx_id      BIGINT NOT NULL,
    vout       BIGINT NOT NULL,
    owner      BYTEA NOT NULL,
    delegate   BYTEA NOT NULL,
    is_bonded  BIGINT NOT NULL,
    amount_sat BIGINT NOT NULL,
    spent_by   BIGINT,
    PRIMARY KEY (tx_id, vout)
);
CREATE INDEX stake_outputs_owner ON stake_outputs (owner, spent_by);
CREATE INDEX stake_outputs_delegate ON stake_outputs (delegate, spent_by);
CREATE INDEX stake_outputs_spent ON stake_outputs (spent_by) WHERE spent_by IS NOT NULL;

CREATE TABLE stake_events (
    id         BIGINT PRIMARY KEY,
    tx_id      BIGINT NOT NULL,
    kind       TEXT NOT NULL,
    owner      BYTEA NOT NULL,
    delegate   BYTEA NOT NULL,
    amount_sat BIGINT NOT NULL
);
CREATE INDEX stake_events_tx ON stake_events (tx_id);
CREATE INDEX stake_events_owner ON stake_events (owner, id);
CREATE INDEX stake_events_delegate ON stake_events (delegate, id);

CREATE TABLE stake_gaps (
    height     BIGINT PRIMARY KEY,
    first_slot BIGINT NOT NULL,
    slots      BIGINT NOT NULL,
    is_pending BIGINT NOT NULL
);
CREATE INDEX stake_gaps_pending ON stake_gaps (height) WHERE is_pending = 1;

CREATE TABLE stake_misses (
    delegate BYTEA NOT NULL,
    slot     BIGINT NOT NULL,
    height   BIGINT NOT NULL,
    total    BIGINT NOT NULL,
    PRIMARY KEY (delegate, slot)
);
CREATE INDEX stake_misses_height ON stake_misses (height);

CREATE TABLE stake_backlog (tx_id BIGINT PRIMARY KEY);
INSERT INTO stake_backlog SELECT height FROM blocks WHERE height = 0;
