//! The context for starting miners and validators.

use synod_api::Payout;
use synod_api::endpoints::TokenEndpoint;
use synod_service::DataDir;

use super::NodeControl;
use super::args::UpArgs;
use super::network::Network;

/// What a miner and validators need to start.
pub(super) struct ProducersContext<'a> {
    pub(super) args: &'a UpArgs,
    pub(super) data: &'a DataDir,
    pub(super) network: &'a Network,
    /// URL and token of each node.
    pub(super) nodes: &'a [TokenEndpoint],
    pub(super) explorer_url: &'a str,
    /// The payout of blocks.
    pub(super) payout: &'a Payout,
    /// Whether there is no block yet but the first ones.
    pub(super) is_new_chain: bool,
    pub(super) node_control: &'a NodeControl,
}
