//! The commands that control a running network: each locates it and calls its services over REST.

pub mod balance;
pub mod block;
mod branch;
mod changes;
mod condition;
pub(crate) mod converge;
pub mod down;
pub mod env;
mod explorer;
pub mod faucet;
pub mod fees;
mod funding;
pub mod load;
mod local;
mod locate;
pub mod logs;
pub mod members;
pub mod mempool;
pub mod mine;
pub mod net;
mod network;
pub mod node;
mod obstacle;
pub(crate) mod outside_validators;
pub(crate) mod peers;
pub(crate) mod produce;
mod quorum;
mod read;
mod remote;
pub mod reorg;
mod reseal;
mod resolve;
pub mod snapshot;
pub mod status;
mod step;
pub mod time;
pub mod tx;
pub mod wait;

pub(crate) use local::{LocalNetwork, LocalNodes};
pub use locate::NetworkArgs;
pub(crate) use read::Via;
pub(crate) use remote::{REMOTE_VARIABLE, needs_machine};
use synod_api::endpoints::{AllEndpoints, EndpointsFile};

use crate::failure::Failure;

/// Returns where the services of a network that runs listen. The ports of a stopped one may be another program's.
///
/// # Errors
/// None runs there.
pub(crate) async fn running_endpoints(args: &NetworkArgs) -> Result<AllEndpoints, Failure> {
    let network = network::RunningNetwork::find(args).await?;
    Ok(network.services.all_endpoints())
}

/// Reads where the services of a network listen.
///
/// # Errors
/// There is none, or its file cannot be read.
pub(crate) fn endpoints_of(args: &NetworkArgs) -> Result<EndpointsFile, Failure> {
    network::read_endpoints(&args.data_directory()?)
}
