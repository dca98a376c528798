//! Which bucket of the address book an address belongs to.

use std::hash::Hasher;

use siphasher::sip::SipHasher24;

use crate::net::{NetGroup, PeerUrl};

/// Buckets of addresses without a successful connection (Core: `ADDRMAN_NEW_BUCKET_COUNT`).
pub const NEW_BUCKETS: u64 = 1024;
/// Buckets of addresses with a successful connection (Core: `ADDRMAN_TRIED_BUCKET_COUNT`).
pub const TRIED_BUCKETS: u64 = 256;
/// Slots of a bucket (Core: `ADDRMAN_BUCKET_SIZE`).
pub const BUCKET_SIZE: u64 = 64;
/// New buckets that the announcements of one network group reach (Core:
/// `ADDRMAN_NEW_BUCKETS_PER_SOURCE_GROUP`).
pub const NEW_BUCKETS_PER_SOURCE: u64 = 64;
/// Tried buckets that the addresses of one network group reach (Core:
/// `ADDRMAN_TRIED_BUCKETS_PER_GROUP`).
pub const TRIED_BUCKETS_PER_GROUP: u64 = 8;

/// Computes buckets under a secret key.
#[derive(Clone, Copy, Debug)]
pub(super) struct SlotHasher {
    pub(super) key: (u64, u64),
}

impl SlotHasher {
    fn hash(self, parts: &[&[u8]]) -> u64 {
        let mut hasher = SipHasher24::new_with_keys(self.key.0, self.key.1);
        for part in parts {
            hasher.write_u64(part.len() as u64);
            hasher.write(part);
        }
        hasher.finish()
    }

    /// Returns the bucket of an address that a peer of the group `source` announced.
    pub(super) fn new_bucket(self, group: NetGroup, source: NetGroup) -> u64 {
        let (group, source) = (group.to_bytes(), source.to_bytes());
        let inner = self.hash(&[b"new", &group, &source]) % NEW_BUCKETS_PER_SOURCE;
        self.hash(&[b"new", &source, &inner.to_le_bytes()]) % NEW_BUCKETS
    }

    /// Returns the bucket of an address with a successful connection.
    pub(super) fn tried_bucket(self, url: &PeerUrl, group: NetGroup) -> u64 {
        let inner = self.hash(&[b"tried", url.as_str().as_bytes()]) % TRIED_BUCKETS_PER_GROUP;
        let group = group.to_bytes();
        self.hash(&[b"tried", &group, &inner.to_le_bytes()]) % TRIED_BUCKETS
    }
}
