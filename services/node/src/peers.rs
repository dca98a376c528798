//! The node's side of the peer-to-peer protocol: chain access, peer addresses and the member key.

pub(crate) mod address_file;
pub(crate) mod admission;
pub(crate) mod better_chain;
pub(crate) mod followers;
mod gossip_adapter;
mod header_page;
pub(crate) mod member_key;

pub(crate) use address_file::AddressFile;
pub use gossip_adapter::GossipAdapter;
pub(crate) use header_page::{block_up_to, headers_after};
pub(crate) use member_key::find_member_key;
pub(crate) use member_key::load_members;
pub use member_key::{own_member_key, save_member_key};
