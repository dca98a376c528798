//! The wallet in memory and its databases: loading, locking and observing them.

pub(super) mod backup;
mod finality;
pub(super) mod loading;
pub(super) mod locks;
pub(super) mod networks;
pub(super) mod notices;
pub(super) mod observer;
pub(super) mod recall;
