//! Members of a permissioned network sign every request and every response.
//!
//! A closed node communicates only with the keys of its [`Admission`]. Before its first request it
//! fetches the other node's key, its *run* (a random number drawn at each start) and the next
//! sequence number that it accepts ([`MemberHello`]). From then on it signs every request
//! ([`Envelope`]) and verifies every chunk of the responses ([`ResponseVerifier`]). No clocks are
//! involved.
//!
//! Security: a signature also covers the chain, the receiver, its run and a sequence number, so a
//! request cannot be replayed, neither to the same node, nor after its restart, nor to another one.
//! The format is in `docs/adr/0010-members-sign-requests-and-responses.md`.
//!
//! [`MemberHello`]: synod_api::p2p::MemberHello

mod admission;
mod clearance;
mod digest;
mod envelope;
mod key;
mod members;
mod response;
mod window;

pub use admission::{Access, Admission};
pub use clearance::Membership;
pub use digest::SignableRequest;
pub use envelope::{Envelope, MemberError};
pub use key::{MemberId, MemberKey};
pub use members::{MAX_MEMBERS, Members, MembershipError, RemoteMember, VerifiedRequest};
pub use response::{MAX_CHUNK_BYTES, ResponseError, ResponseSigner, ResponseVerifier};
