//! The context for starting miners and validators.

use synod_api::Payout;
use synod_api::endpoints::TokenEndpoint;
use synod_service::DataDir;

use crate::up::NodeControl;
use crate::up::network::Network;
use crate::up::options::args::UpArgs;

/// What a miner and validators need to start.
pub(in crate::up) struct ProducersContext<'a> {
    pub(in crate::up) args: &'a UpArgs,
    pub(in crate::up) data: &'a DataDir,
    pub(in crate::up) network: &'a Network,
    /// URL and token of each node.
    pub(in crate::up) nodes: &'a [TokenEndpoint],
    pub(in crate::up) explorer_url: &'a str,
    /// The payout of blocks.
    pub(in crate::up) payout: &'a Payout,
    /// Whether there is no block yet but the first ones.
    pub(in crate::up) is_new_chain: bool,
    pub(in crate::up) node_control: &'a NodeControl,
}
