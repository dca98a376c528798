-- The history of stake. `delegate` and `owner` are hashes of 20 bytes; `tx_id` is as in `transactions`.

-- The blocks of validators. The totals are those of the delegate up to and including the block.
CREATE TABLE stake_blocks (
    height           INTEGER PRIMARY KEY,
    delegate         BLOB NOT NULL,
    slot             INTEGER NOT NULL,
    -- All outputs of the coinbase, and those that pay delegators.
    reward_sat       INTEGER NOT NULL,
    shared_sat       INTEGER NOT NULL,
    total_blocks     INTEGER NOT NULL,
    total_sat        INTEGER NOT NULL,
    total_shared_sat INTEGER NOT NULL
) STRICT;
CREATE INDEX stake_blocks_delegate ON stake_blocks (delegate, height);

-- What each block paid a delegator, with that owner's total so far.
CREATE TABLE stake_rewards (
    height     INTEGER NOT NULL,
    owner      BLOB NOT NULL,
    delegate   BLOB NOT NULL,
    amount_sat INTEGER NOT NULL,
    total_sat  INTEGER NOT NULL,
    PRIMARY KEY (height, owner)
) STRICT, WITHOUT ROWID;
CREATE INDEX stake_rewards_owner ON stake_rewards (owner, height);

-- The sums of stake_rewards.
CREATE TABLE stake_earnings (
    delegate   BLOB NOT NULL,
    owner      BLOB NOT NULL,
    amount_sat INTEGER NOT NULL,
    PRIMARY KEY (delegate, owner)
) STRICT, WITHOUT ROWID;

-- All stake outputs except rewards.
CREATE TABLE stake_outputs (
    tx_id      INTEGER NOT NULL,
    vout       INTEGER NOT NULL,
    owner      BLOB NOT NULL,
    delegate   BLOB NOT NULL,
    is_bonded  INTEGER NOT NULL,
    amount_sat INTEGER NOT NULL,
    spent_by   INTEGER,
    PRIMARY KEY (tx_id, vout)
) STRICT, WITHOUT ROWID;
CREATE INDEX stake_outputs_owner ON stake_outputs (owner, spent_by);
CREATE INDEX stake_outputs_delegate ON stake_outputs (delegate, spent_by);
CREATE INDEX stake_outputs_spent ON stake_outputs (spent_by) WHERE spent_by IS NOT NULL;

-- What transactions did with stake, numbered in chain order.
CREATE TABLE stake_events (
    id         INTEGER PRIMARY KEY,
    tx_id      INTEGER NOT NULL,
    kind       TEXT NOT NULL,
    owner      BLOB NOT NULL,
    delegate   BLOB NOT NULL,
    amount_sat INTEGER NOT NULL
) STRICT;
CREATE INDEX stake_events_tx ON stake_events (tx_id);
CREATE INDEX stake_events_owner ON stake_events (owner, id);
CREATE INDEX stake_events_delegate ON stake_events (delegate, id);

-- Empty slots from `first_slot` up to the block at `height`, of which `slots` are not in stake_misses.
CREATE TABLE stake_gaps (
    height     INTEGER PRIMARY KEY,
    first_slot INTEGER NOT NULL,
    slots      INTEGER NOT NULL,
    -- The node has not been asked about them yet.
    is_pending INTEGER NOT NULL
) STRICT;
CREATE INDEX stake_gaps_pending ON stake_gaps (height) WHERE is_pending = 1;

-- Empty slots with the validator that the node reported, and its count so far. `height` is that of the next block.
CREATE TABLE stake_misses (
    delegate BLOB NOT NULL,
    slot     INTEGER NOT NULL,
    height   INTEGER NOT NULL,
    total    INTEGER NOT NULL,
    PRIMARY KEY (delegate, slot)
) STRICT, WITHOUT ROWID;
CREATE INDEX stake_misses_height ON stake_misses (height);

-- The first transaction that an earlier release indexed and that these tables lack. The explorer adds them when it starts.
CREATE TABLE stake_backlog (tx_id INTEGER PRIMARY KEY) STRICT;
INSERT INTO stake_backlog SELECT height FROM blocks WHERE height = 0;
