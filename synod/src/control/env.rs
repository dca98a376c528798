//! `synod env`: the URLs and the token of a network, as shell variables.
//!
//! URLs are named `SYNOD_URL_NODE` and not `SYNOD_NODE_URL`, because a service reads every variable with its
//! own prefix as a setting and refuses to start on an unknown one.

use std::collections::BTreeMap;
use std::path::Path;

use clap::Args;
use serde_json::json;
use synod_api::endpoints::{CompatEndpoints, EndpointsFile};

use super::locate::NetworkArgs;
use super::network::{RunningNetwork, unreadable};
use crate::data_dir::layout::EPHEMERAL_FOLDER;
use crate::failure::Failure;
use crate::output::CommandOutput;

/// Arguments of `synod env`.
#[derive(Args, Debug)]
pub struct EnvArgs {
    #[command(flatten)]
    network: NetworkArgs,
}

/// Variables by name; one without a value is of a service that this network lacks.
type Variables = BTreeMap<String, Option<String>>;

/// Prints the variables of a running network.
///
/// # Errors
/// None runs there.
pub async fn run(args: &EnvArgs) -> Result<CommandOutput, Failure> {
    let services = RunningNetwork::find(&args.network).await?.services;
    let all = services.all_endpoints();
    let mut variables = of_services(&all.services);
    variables.extend(of_interfaces(all.compat));
    let data = services.place.directory().ok().map(named_directory);
    variables.insert("SYNOD_DATA".to_owned(), data.transpose()?.flatten());
    let lines: Vec<String> = variables.iter().map(statement).collect();
    variables.retain(|_, value| value.is_some());
    Ok(CommandOutput::new(json!(variables), lines.join("\n")))
}

/// Returns the data directory as the user names it, if it is UTF-8.
fn named_directory(data: &Path) -> Result<Option<String>, Failure> {
    let data = std::path::absolute(data).map_err(|it| unreadable(data, &it))?;
    // The folder of an ephemeral network ends with it, and is not where the next one starts.
    let outer = data.parent().filter(|_| data.ends_with(EPHEMERAL_FOLDER));
    Ok(outer.unwrap_or(&data).to_str().map(str::to_owned))
}

fn of_services(all: &EndpointsFile) -> Variables {
    let control = all.control.as_ref();
    let single = [
        ("SYNOD_TOKEN", control.map(|it| &it.token)),
        // The wallet program reads this one.
        ("SYNOD_EXPLORER", Some(&all.explorer.api)),
        ("SYNOD_URL_CONTROL", control.map(|it| &it.url)),
        ("SYNOD_URL_WALLET", Some(&all.wallet.url)),
        ("SYNOD_URL_EXPLORER", Some(&all.explorer.url)),
        ("SYNOD_URL_ESPLORA", Some(&all.explorer.esplora_root)),
        ("SYNOD_URL_NIGIRI", all.nigiri.as_ref()),
    ];
    let mut variables = named(&single);
    let first_miner = all.miner.iter().map(|it| &it.url);
    let miners = first_miner.chain(all.other_miners.iter().map(|it| &it.url));
    let groups: [(&str, Vec<&String>); 4] = [
        ("NODE", all.nodes.iter().map(|it| &it.url).collect()),
        ("MINER", miners.collect()),
        (
            "VALIDATOR",
            all.validators.iter().map(|it| &it.url).collect(),
        ),
        (
            "LIGHTNING",
            all.lightning.iter().map(|it| &it.url).collect(),
        ),
    ];
    for (kind, urls) in groups {
        variables.insert(format!("SYNOD_URL_{kind}"), urls.first().copied().cloned());
        for (number, url) in (1..).zip(urls).skip(1) {
            variables.insert(format!("SYNOD_URL_{kind}_{number}"), Some(url.clone()));
        }
    }
    variables
}

fn of_interfaces(all: CompatEndpoints) -> Variables {
    let rpc = all.rpc.as_ref();
    let single = [
        ("SYNOD_URL_RPC", rpc.map(|it| &it.url)),
        // `synod-rpc` reads these two.
        ("SYNOD_RPC_USER", rpc.map(|it| &it.user)),
        ("SYNOD_RPC_PASSWORD", rpc.map(|it| &it.password)),
        ("SYNOD_URL_ELECTRUM", all.electrum.as_ref()),
    ];
    let mut variables = named(&single);
    for (topic, url) in all.zmq {
        // Security: the shell evaluates the name, which is not quoted.
        if topic.bytes().all(|it| it.is_ascii_alphanumeric()) {
            variables.insert(format!("SYNOD_URL_ZMQ_{}", topic.to_uppercase()), Some(url));
        }
    }
    variables
}

fn named(values: &[(&str, Option<&String>)]) -> Variables {
    let values = values.iter();
    values
        .map(|(name, value)| ((*name).to_owned(), value.cloned()))
        .collect()
}

/// Writes a statement for a POSIX shell. A variable without a value may be left over from another network.
fn statement((name, value): (&String, &Option<String>)) -> String {
    match value {
        Some(value) => format!("export {name}='{}'", value.replace('\'', r"'\''")),
        None => format!("unset {name}"),
    }
}
