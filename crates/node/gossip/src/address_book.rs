//! The address book: where possible peers listen.
//!
//! Invariant: whatever one network announces fills a small, fixed part of the book. As in Core
//! (`CAddrMan`), a new address belongs to one of 1,024 buckets of 64 slots. The bucket depends, by a
//! secret key, on the network group of the address and on that of the peer that announced it. Once a
//! connection succeeded, the address moves to one of 256 further buckets. A slot is reused only
//! when its bucket is full and its address has failed too often.
//!
//! Security: an attacker with one /16 network reaches at most 64 of the new buckets and 8 of the
//! others, however many addresses it announces (Heilman et al., "Eclipse Attacks on Bitcoin's
//! Peer-to-Peer Network", 2015).

mod addresses;
mod book;
mod saved;
mod slots;
mod source_limits;

pub use addresses::Addresses;
pub(crate) use addresses::SharedAddressBook;
pub use book::{AddressBook, AddressId, MAX_ANCHORS, MAX_FAILURES, RETRY_AFTER_S, Wanted};
pub use saved::{SavedAddress, SavedAddressBook};
pub use slots::{
    BUCKET_SIZE, NEW_BUCKETS, NEW_BUCKETS_PER_SOURCE, TRIED_BUCKETS, TRIED_BUCKETS_PER_GROUP,
};
pub use source_limits::{MAX_ANNOUNCED_ADDRESSES, MAX_SOURCES, SOURCE_BURST, SOURCE_INTERVAL_MS};
