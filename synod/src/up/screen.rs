//! The summary printed when the network is ready.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::Write as _;

use synod_api::endpoints::{AllEndpoints, CompatEndpoints};
use synod_chainspec::ChainSpec;

use super::args::UpArgs;
use crate::layout::{DEFAULT_DATA, ENDPOINTS_FILE};

/// Prints what the nodes log about older stake rules, since the terminal shows only errors by default.
pub(super) fn warn_of_older_rules(spec: &ChainSpec, args: &UpArgs) {
    if args.ci || args.json {
        return;
    }
    for notice in synod_node::stake::rules_notices(spec) {
        let _ = writeln!(std::io::stderr(), "warning: {notice}");
    }
}

/// Returns the table of endpoints and what to do next. `link` authorizes a browser to operate the network.
pub(super) fn table(all: &AllEndpoints, link: &str, args: &UpArgs, has_colour: bool) -> String {
    let endpoints = &all.services;
    let bold = |text: &str| {
        if has_colour {
            format!("\x1b[1m{text}\x1b[0m")
        } else {
            text.to_owned()
        }
    };
    let mut rows: Vec<(String, String, &str)> = vec![
        (
            "explorer".to_owned(),
            endpoints.explorer.url.clone(),
            "pages, /api (Esplora), /docs",
        ),
        (
            "esplora".to_owned(),
            endpoints.explorer.esplora_root.clone(),
            "the Esplora API at the root",
        ),
    ];
    for node in &endpoints.nodes {
        rows.push((node.name.clone(), node.url.clone(), "REST, /docs"));
    }
    if let Some(miner) = &endpoints.miner {
        rows.push(("miner".to_owned(), miner.url.clone(), "REST, /docs"));
    }
    for miner in &endpoints.other_miners {
        rows.push((miner.name.clone(), miner.url.clone(), "REST, /docs"));
    }
    for validator in &endpoints.validators {
        rows.push((
            validator.name.clone(),
            validator.url.clone(),
            "/v1/status, /docs",
        ));
    }
    for node in &endpoints.lightning {
        let (name, url) = (node.name.clone(), node.url.clone());
        rows.push((name, url, "REST with a token, /docs"));
    }
    rows.push((
        "wallet".to_owned(),
        endpoints.wallet.url.clone(),
        "REST with a token, /docs",
    ));
    rows.extend(interface_rows(&all.compat));
    if let Some(url) = &endpoints.nigiri {
        let what = "for scripts of Nigiri's: /faucet, /tx";
        rows.push(("nigiri".to_owned(), url.clone(), what));
    }
    if let Some(control) = &endpoints.control {
        rows.push((
            "control".to_owned(),
            control.url.clone(),
            "REST with a token, /docs",
        ));
    }
    let widest = rows.iter().map(|(name, ..)| name.len()).max().unwrap_or(0);
    let url_width = rows.iter().map(|(_, url, _)| url.len()).max().unwrap_or(0);
    let mut out = String::new();
    let seconds = endpoints.ready_ms as f64 / 1000.0;
    let engine = &endpoints.engine;
    let head = match endpoints.network.as_str() {
        // This preset is shared by all engines without mining.
        "sealed" => format!("{engine} network is up after {seconds:.2} s"),
        name => format!("{name} is up after {seconds:.2} s with {engine}"),
    };
    // Writing to a string does not fail.
    let _ = writeln!(out, "\n{}   chain id {}\n", bold(&head), endpoints.chain_id);
    for (name, url, what) in rows {
        let _ = writeln!(out, "  {name:<widest$}  {url:<url_width$}  {what}");
    }
    let data = args.data.display();
    let flag = if args.data.as_os_str() == DEFAULT_DATA {
        String::new()
    } else {
        format!(" --data {data}")
    };
    let _ = writeln!(out, "\n  operate        {link}");
    let _ = writeln!(out, "  data, tokens   {data}/{ENDPOINTS_FILE}");
    let _ = writeln!(out, "  coins          synod faucet ADDRESS 0.5btc{flag}");
    if let Some((name, _)) = args.wallet.first() {
        let _ = writeln!(out, "  wallets        synod wallet -w {name} balance{flag}");
    }
    if let Some(node) = endpoints.lightning.first() {
        let _ = writeln!(
            out,
            "  channels       synod-lightning --data {} balance",
            node.data
        );
    }
    let stop = if args.in_background {
        format!("synod down{flag}")
    } else {
        "Ctrl-C".to_owned()
    };
    let then = if args.ephemeral {
        "nothing is kept".to_owned()
    } else {
        format!("the next `synod up{flag}` continues from here")
    };
    let _ = writeln!(out, "  stop           {stop}; {then}\n");
    out
}

fn interface_rows(compat: &CompatEndpoints) -> Vec<(String, String, &'static str)> {
    let rpc = compat
        .rpc
        .iter()
        .map(|it| ("rpc", &it.url, "Bitcoin Core's JSON-RPC, with a password"));
    let zmq = BTreeSet::from_iter(compat.zmq.values()).into_iter();
    let zmq = zmq.map(|url| ("zmq", url, "Bitcoin Core's notifications"));
    let electrum = compat
        .electrum
        .iter()
        .map(|url| ("electrum", url, "the Electrum protocol"));
    let rows = rpc.chain(zmq).chain(electrum);
    rows.map(|(name, url, what)| (name.to_owned(), url.clone(), what))
        .collect()
}
