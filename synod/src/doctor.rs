//! `synod doctor`: checks which third-party wallets and libraries work with an Esplora API, a network's other interfaces,
//! and whether nodes and validators make progress.

mod clients;
mod interfaces;
mod progress;
mod routes;
mod server;
mod voters;

use std::collections::BTreeMap;
use std::fmt::Write as _;

use clap::Args;
use serde_json::json;
use synod_api::control::{ClientVerdict, ClientsReport};

use self::clients::CLIENTS;
use self::routes::Route;
use self::server::Server;
use crate::control::{self, NetworkArgs, outside_validators};
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// Arguments of `synod doctor`.
#[derive(Args)]
pub struct DoctorArgs {
    /// The API's base URL, such as http://127.0.0.1:9332 [default: the network's explorer].
    url: Option<String>,
    /// Only report why the node at this URL makes no progress; can be repeated.
    #[arg(long, value_name = "URL", conflicts_with = "url")]
    node: Vec<String>,
    /// Only report why the validator at this URL does not sign; can be repeated.
    #[arg(long, value_name = "URL", conflicts_with = "url")]
    validator: Vec<String>,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Reports which clients are incompatible with the server.
///
/// # Errors
/// There is no Esplora API, or a client would not work with it.
pub async fn run(args: &DoctorArgs) -> Result<CommandOutput, Failure> {
    if !args.node.is_empty() || !args.validator.is_empty() {
        return check_progress(args).await;
    }
    let (url, network) = match &args.url {
        Some(url) => (url.clone(), None),
        None => {
            let network = control::running_endpoints(&args.network).await?;
            (network.services.explorer.url.clone(), Some(network))
        }
    };
    let via = network
        .as_ref()
        .map_or(control::Via::Proxy, |_| control::Via::Direct);
    let report = examine(&url, via).await?;
    let probes = match &network {
        Some(network) => interfaces::probe(&network.compat).await,
        None => Vec::new(),
    };
    let mut data = json!(report);
    data["interfaces"] = json!(probes);
    let mut text = text(&report) + &interfaces::text(&probes);
    let mut notes = Vec::new();
    if let Some(endpoints) = network.map(|it| it.services) {
        notes.extend(outside_validators::silenced(&args.network).await);
        let nodes: Vec<_> = endpoints.nodes.into_iter().map(|node| node.url).collect();
        let validators: Vec<_> = endpoints
            .validators
            .into_iter()
            .map(|validator| validator.url)
            .collect();
        let services = progress::examine(&nodes, &validators).await;
        for service in services.iter().filter(|it| !it.problems.is_empty()) {
            let _ = write!(text, "\n\n{}", progress::text(service));
        }
        notes.extend(progress::notes(&services));
        data["progress"] = json!(services);
    }
    let output = CommandOutput::new(data, text).warn(notes);
    let failing = report.clients.iter().filter(|client| !client.works);
    let mut failing: Vec<&str> = failing.map(|client| client.name.as_str()).collect();
    failing.extend(probes.iter().filter(|it| !it.works).map(|it| it.name));
    if failing.is_empty() {
        return Ok(output);
    }
    let message = format!("{} will not work with it", failing.join(", "));
    Err(Failure::new(Exit::Refused, "clients-fail", message).with_output(output))
}

/// Examines the named nodes and validators; fails if one has a problem.
async fn check_progress(args: &DoctorArgs) -> Result<CommandOutput, Failure> {
    let services = progress::examine(&args.node, &args.validator).await;
    let lines: Vec<String> = services.iter().map(progress::text).collect();
    let output = CommandOutput::new(json!({"progress": services}), lines.join("\n"))
        .warn(progress::notes(&services));
    let Some(first) = services.iter().find(|it| !it.problems.is_empty()) else {
        return Ok(output);
    };
    let message = format!("{} needs attention", first.url);
    Err(Failure::new(Exit::Refused, "needs-attention", message).with_output(output))
}

/// Sends the requests that each client sends.
///
/// # Errors
/// There is no Esplora API.
pub(crate) async fn examine(url: &str, via: control::Via) -> Result<ClientsReport, Failure> {
    let server = Server::find(url, via).await?;
    let sample = server.sample().await?;
    let mut faults: BTreeMap<Route, Option<String>> = BTreeMap::new();
    for route in CLIENTS.iter().flat_map(|client| client.routes) {
        if !faults.contains_key(route) {
            faults.insert(*route, route.fault(&server, &sample).await);
        }
    }
    let clients = CLIENTS.iter().map(|client| {
        let reasons = client.routes.iter().filter_map(|it| faults[it].clone());
        let reasons: Vec<String> = reasons.collect();
        ClientVerdict {
            name: client.name.to_owned(),
            works: reasons.is_empty(),
            reasons,
        }
    });
    Ok(ClientsReport {
        api: synod_cli_output::redact_passwords(server.url()),
        network: sample.network.to_owned(),
        height: sample.height,
        clients: clients.collect(),
    })
}

fn text(report: &ClientsReport) -> String {
    let mut text = format!(
        "{}  {}, height {}\n",
        report.api, report.network, report.height
    );
    for client in &report.clients {
        let verdict = if client.works {
            "works"
        } else {
            "does not work"
        };
        // Writing to a string does not fail.
        let _ = write!(text, "\n{:<24} {verdict}", client.name);
        for reason in &client.reasons {
            let _ = write!(text, "\n{:<24}   {reason}", "");
        }
    }
    text
}
