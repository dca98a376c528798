//! What a chain promises: the branch with most work, the same coins however it got there, and
//! nothing lost at any commit.

mod ahead;
mod branches;
mod commits;
mod crashes;
mod dpos;
mod fork_warning;
mod header_sync;
mod kit;
mod mempool;
mod mutations;
mod pos;
mod random;
mod retargeting;
mod slashing;
mod staked_chain;
mod staking;
mod storage;
mod trust;
mod unknown_rules;
mod window;
mod work_window;
