//! Lightning nodes of a network: `synod up --lightning N` has N of them in a row, with a channel between neighbours.
//!
//! Each is a process of the program `synod-lightning`, which is built on its own: it brings a second SQLite, and most
//! networks do without it. Neighbours trust each other's channels before they are confirmed, since one user has all of
//! them; so they need not wait for six blocks.

mod channels;
mod process;
mod program;
mod routes;
mod row;

use std::path::Path;

use anyhow::{Context as _, Result};
use synod_api::LightningClient;
use synod_api::endpoints::{EndpointsFile, LightningEndpoint, TokenEndpoint};
use synod_api::{LIGHTNING_PEER_PORT, LIGHTNING_PORT};
use synod_service::Token;

use self::process::{Process, Settings};
pub(super) use self::row::Row;
use super::options::args::{MAX_LIGHTNING, UpArgs};
use super::ports::listeners::{PORT_STEP, bind_single, port_of};
use super::services::group::Group;
use crate::data_dir::layout::{LIGHTNING, holds_service_data};
use crate::data_dir::saved_options::Ports;
use crate::data_dir::token;

/// What the nodes need of the network.
pub(super) struct LightningContext<'a> {
    pub(super) args: &'a UpArgs,
    pub(super) data: &'a Path,
    /// Where the services listened last.
    pub(super) last: Option<&'a EndpointsFile>,
    pub(super) explorer_url: &'a str,
    /// URL and token.
    pub(super) wallet: &'a TokenEndpoint,
    /// URL and token of each node of the chain.
    pub(super) nodes: &'a [TokenEndpoint],
    /// URL and token, where there is a miner.
    pub(super) miner: Option<&'a TokenEndpoint>,
}

/// Checks that the program exists, if nodes are requested or existed before.
///
/// # Errors
/// It is not built; the error says how to do that.
pub(super) fn check(args: &UpArgs, data: &Path) -> Result<()> {
    if count(args, data) > 0 {
        program::find()?;
    }
    Ok(())
}

/// Returns the number of nodes, which defaults to that of the previous run.
fn count(args: &UpArgs, data: &Path) -> u16 {
    let folder = data.join(LIGHTNING);
    args.lightning.unwrap_or_else(|| existing(&folder))
}

/// Starts the requested nodes, or those of the previous run, and opens the channels that are missing.
///
/// # Errors
/// The program is not built, a port is taken, or a channel cannot be opened.
pub(super) async fn start(context: &LightningContext<'_>, group: &mut Group) -> Result<Row> {
    let folder = context.data.join(LIGHTNING);
    let count = count(context.args, context.data);
    if count == 0 {
        return Ok(Row::default());
    }
    let program = program::find()?;
    let folders: Vec<_> = (1..=count).map(|it| folder.join(it.to_string())).collect();
    let mut ids = Vec::new();
    for folder in &folders {
        ids.push(program::node_id(&program, folder).await?);
    }
    let mut row = Row::default();
    for (index, folder) in folders.into_iter().enumerate() {
        let neighbours = [index.wrapping_sub(1), index + 1];
        let neighbours = neighbours.iter().filter_map(|it| ids.get(*it).cloned());
        let last = context.last.and_then(|it| it.lightning.get(index));
        let (port, peer_port) = ports(context.args.ports(), index, last).await?;
        let name = format!("lightning-{}", index + 1);
        token::of_service(context.data, &folder.join("token"))?;
        let settings = Settings {
            name: name.clone(),
            folder: folder.clone(),
            port,
            peer_port,
            explorer_url: context.explorer_url.to_owned(),
            trusted: neighbours.collect(),
            http: context.args.http_settings(),
        };
        let process = Process::new(&program, settings, group);
        process.start().await?;
        let token = Token::load_or_create(&folder.join("token"))?;
        row.endpoints.push(LightningEndpoint {
            name,
            url: process.url(),
            token: token.reveal().to_owned(),
            address: format!("{}@127.0.0.1:{peer_port}", ids[index]),
            data: folder.display().to_string(),
        });
        row.processes.push(process);
    }
    let opened = channels::open(context, &row.endpoints).await;
    opened.context("payment channels")?;
    Ok(row)
}

/// Makes a client of a node.
fn client(node: &LightningEndpoint) -> Result<LightningClient> {
    Ok(LightningClient::new(&node.url)?.with_token(&node.token)?)
}

/// Returns the public key of a node.
fn node_id(node: &LightningEndpoint) -> &str {
    node.address.split('@').next().unwrap_or_default()
}

/// Counts the nodes of earlier starts.
fn existing(folder: &Path) -> u16 {
    let is_there = |number: &u16| holds_service_data(&folder.join(number.to_string()));
    let last = (1..=MAX_LIGHTNING).take_while(is_there).last();
    last.unwrap_or(0)
}

/// Chooses the ports for REST and for other Lightning nodes. The node opens them itself, so they are only tried here.
async fn ports(ports: Ports, index: usize, last: Option<&LightningEndpoint>) -> Result<(u16, u16)> {
    let step = u16::try_from(index)? * PORT_STEP;
    let known = match ports {
        Ports::Default => [
            Some(LIGHTNING_PORT + step),
            Some(LIGHTNING_PEER_PORT + step),
        ],
        Ports::Auto => [last.map(|it| &it.url), last.map(|it| &it.address)]
            .map(|place| place.and_then(|it| port_of(it))),
    };
    let mut found = Vec::new();
    for port in known {
        // Held until both are found, so that they differ.
        found.push(bind_single(port.unwrap_or(0), ports, port).await?);
    }
    Ok((found[0].local_addr()?.port(), found[1].local_addr()?.port()))
}
