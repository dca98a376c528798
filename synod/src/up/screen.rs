//! The summary printed when the network is ready.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::Write as _;
use std::path::Path;

use synod_api::endpoints::AllEndpoints;
use synod_api::payment_text::Ticker;
use synod_chainspec::ChainSpec;

use super::args::UpArgs;
use crate::layout::{DEFAULT_DATA, ENDPOINTS_FILE};

/// Prints what the nodes log about older stake rules, since the terminal shows only errors by default.
pub(super) fn warn_of_older_rules(spec: &ChainSpec, args: &UpArgs) {
    if args.ci || args.json {
        return;
    }
    for (_, notice) in synod_node::stake::rules_notices(spec) {
        let _ = writeln!(std::io::stderr(), "warning: {notice}");
    }
}

/// Warns if `--name-wallets` has no effect. Wallets of earlier starts are open too, but are not revealed unless they are listed.
pub(super) fn warn_of_nothing_to_name(args: &UpArgs) {
    if args.name_wallets && args.wallet.is_empty() {
        let _ = writeln!(
            std::io::stderr(),
            "warning: --name-wallets has no effect without --wallet; add --wallet NAME for each wallet to show, also for an existing one"
        );
    }
}

/// Warns of amounts without a unit.
pub(super) fn warn_of_units(args: &UpArgs) {
    for warning in args.unit_warnings() {
        let _ = writeln!(std::io::stderr(), "warning: {warning}");
    }
}

/// Returns the table of endpoints and what to do next. `link` authorizes a browser to operate the network.
pub(super) fn table(all: &AllEndpoints, link: &str, args: &UpArgs) -> String {
    let endpoints = &all.services;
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
    rows.extend(interface_rows(all));
    let widest = rows.iter().map(|(name, ..)| name.len()).max().unwrap_or(0);
    let url_width = rows.iter().map(|(_, url, _)| url.len()).max().unwrap_or(0);
    let mut out = String::new();
    // Writing to a string does not fail.
    let _ = writeln!(
        out,
        "\n{}   chain id {}\n",
        headline(all),
        endpoints.chain_id
    );
    for (name, url, what) in rows {
        let _ = writeln!(out, "  {name:<widest$}  {url:<url_width$}  {what}");
    }
    let data = args.data.display();
    // Scripts read this table, so the path is not quoted.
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
    let _ = writeln!(out, "  stop           {}\n", how_to_stop(args, &flag));
    out
}

/// Returns what a terminal shows instead of the table.
pub(super) fn banner(all: &AllEndpoints, link: &str, args: &UpArgs) -> String {
    let (ends, flag) = (&all.services, data_flag(args));
    let unit = Ticker::with(args.coin, Ticker::typed_unit);
    let small = args
        .coin
        .map_or("10000sat".to_owned(), |_| format!("0.0001{unit}"));
    let next = match &args.wallet[..] {
        [] => format!("synod wallet create alice{flag} && synod faucet alice 1{unit}{flag}"),
        [(payer, funds), (payee, _), ..] if funds.to_sat() >= 100_000 => {
            format!("synod wallet -w {payer} send {payee} {small}{flag}")
        }
        [(name, _), ..] => format!("synod faucet {name} 0.5{unit}{flag}"),
    };
    let rows = [
        ("explorer", ends.explorer.url.clone()),
        ("operate", link.to_owned()),
        ("wallet API", format!("{}/docs", ends.wallet.url)),
        ("API token", format!("eval \"$(synod env{flag})\"")),
        ("services", format!("synod status{flag}")),
        ("stop", how_to_stop(args, &flag)),
    ];
    let rows = rows
        .map(|(name, value)| format!("  {name:<12}{value}\n"))
        .concat();
    format!(
        "\n\x1b[1m{}\x1b[0m\n\n{rows}\nNext:\n  {next}\n\n",
        headline(all)
    )
}

fn headline(all: &AllEndpoints) -> String {
    let seconds = all.services.ready_ms as f64 / 1000.0;
    let engine = &all.services.engine;
    match all.services.network.as_str() {
        // This preset is shared by all engines without mining.
        "sealed" => format!("{engine} network is up after {seconds:.2} s"),
        name => format!("{name} is up after {seconds:.2} s with {engine}"),
    }
}

fn how_to_stop(args: &UpArgs, flag: &str) -> String {
    let stop = if args.in_background {
        format!("synod down{flag}")
    } else {
        "Ctrl-C".to_owned()
    };
    if args.ephemeral {
        format!("{stop}; nothing is kept")
    } else {
        format!("{stop}; the next `synod up{flag}` continues from here")
    }
}

fn data_flag(args: &UpArgs) -> String {
    if args.data.as_os_str() == DEFAULT_DATA {
        String::new()
    } else {
        data_option(&args.data)
    }
}

/// Returns ` --data DIR`, quoted for a shell.
pub(super) fn data_option(data: &Path) -> String {
    let path = data.to_string_lossy();
    format!(" --data {}", shlex::try_quote(&path).unwrap_or_default())
}

/// Returns the ways to get a new network when a directory holds another.
pub(super) fn start_afresh(data: &Path) -> String {
    format!(
        "choose another directory with --data, or erase that network and its wallets with `synod down --delete{}`",
        data_option(data)
    )
}

/// Returns the name, URL and purpose of each interface that has no status of its own.
pub(crate) fn interface_rows(all: &AllEndpoints) -> Vec<(String, String, &'static str)> {
    let (endpoints, compat) = (&all.services, &all.compat);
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
    let mut rows =
        Vec::from_iter(rows.map(|(name, url, what)| (name.to_owned(), url.clone(), what)));
    if let Some(url) = &endpoints.nigiri {
        let what = "for scripts of Nigiri's: /faucet, /tx";
        rows.push(("nigiri".to_owned(), url.clone(), what));
    }
    if let Some(url) = &compat.shared_url {
        let what = "all HTTP services, for other machines";
        rows.push(("shared".to_owned(), url.clone(), what));
    }
    if let Some(control) = &endpoints.control {
        rows.push((
            "control".to_owned(),
            control.url.clone(),
            "REST with a token, /docs",
        ));
    }
    rows
}
