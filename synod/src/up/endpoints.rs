//! The endpoints of a network's services: as a file, and on the terminal.

use std::io::Write as _;

use anyhow::Result;
use synod_api::HashHex;
use synod_api::endpoints::{
    AllEndpoints, ENDPOINTS_VERSION, EndpointsFile, ExplorerEndpoint, NodeEndpoint, TokenEndpoint,
};
use synod_service::DataDir;

use super::network::{Network, sealing};
use super::nodes::node_control;
use super::options::args::UpArgs;
use super::services::Services;
use super::services::seeded_wallets;
use super::{detach, screen, shared_port};
use crate::data_dir::layout::{ENDPOINTS_FILE, LOG_FILE, files_of};
use crate::data_dir::secrets;
use crate::output::{self, CommandOutput};

/// Lists the services that run, with their tokens.
pub(super) fn endpoints(
    network: &Network,
    services: &Services,
    (control, nigiri): (&TokenEndpoint, Option<&String>),
    ready_ms: u64,
) -> EndpointsFile {
    let explorer = &services.explorer_url;
    let named = |name: String, TokenEndpoint { url, token }: &TokenEndpoint| NodeEndpoint {
        name,
        url: url.clone(),
        token: token.clone(),
    };
    let nodes = services.nodes.iter().enumerate();
    let other_miners = (1..).zip(&services.miners).skip(1);
    let validators = (1..).zip(&services.validators);
    EndpointsFile {
        version: ENDPOINTS_VERSION,
        network: network.spec.name.clone(),
        engine: network.spec.consensus.engine.name().to_owned(),
        chain_id: HashHex::from_bytes(network.spec.chain_id().0),
        nodes: nodes
            .map(|(index, it)| named(node_control::node_name(index), it))
            .collect(),
        miner: services.miners.first().cloned(),
        other_miners: other_miners
            .map(|(number, it)| named(format!("miner-{number}"), it))
            .collect(),
        validators: validators
            .map(|(number, it)| named(sealing::validator_name(number), it))
            .collect(),
        explorer: ExplorerEndpoint {
            url: explorer.clone(),
            api: format!("{explorer}/api"),
            esplora_root: services.esplora_url.clone(),
        },
        wallet: services.wallet.clone(),
        lightning: services.lightning.clone(),
        control: Some(control.clone()),
        nigiri: nigiri.cloned(),
        ready_ms,
    }
}

pub(super) fn save_endpoints(
    endpoints: &AllEndpoints,
    data: &DataDir,
    args: &UpArgs,
) -> Result<()> {
    let text = serde_json::to_string_pretty(endpoints)?;
    secrets::write_private(&data.join(ENDPOINTS_FILE), &text)?;
    match &args.out {
        Some(out) => secrets::write_private(out, &text),
        None => Ok(()),
    }
}

/// Reports that the network is ready; in the background this is the last output on the terminal.
pub(super) fn show_endpoints(
    endpoints: &AllEndpoints,
    link: &str,
    data: &DataDir,
    args: &UpArgs,
) -> Result<()> {
    let text = if args.json {
        let output = CommandOutput::new(serde_json::to_value(endpoints)?, "");
        format!("{}\n", output::document(Some(&output), None))
    } else if args.ci {
        format!("{}\n", serde_json::to_string(endpoints)?)
    } else {
        let wallets = seeded_wallets::names(args, data)?;
        screen::banner(endpoints, link, args, &wallets) + &shared_port::directions(endpoints, args)
    };
    if args.listen.is_some() {
        let _ = writeln!(std::io::stderr(), "warning: {}", shared_port::WARNING);
    }
    // Standard output may be closed; the network keeps running.
    let _ = std::io::stdout().write_all(text.as_bytes());
    if args.in_background {
        detach::leave_terminal(&files_of(&args.data).join(LOG_FILE))?;
    }
    Ok(())
}
