//! The summary printed when the network is ready.

use std::io::Write as _;

use synod_api::endpoints::AllEndpoints;
use synod_api::payment_text::Ticker;
use synod_chainspec::ChainSpec;

use super::options::args::UpArgs;
use crate::data_dir::hints::data_option;
use crate::data_dir::layout::DEFAULT_DATA;

/// Prints what the nodes log about older stake rules, since the terminal shows only errors by default.
pub(super) fn warn_of_older_rules(spec: &ChainSpec, args: &UpArgs) {
    if args.ci || args.json {
        return;
    }
    for (_, notice) in synod_node::stake::rules_notices(spec) {
        let _ = writeln!(std::io::stderr(), "warning: {notice}");
    }
}

/// Returns where a browser finds the explorer. Under `--listen` only the shared port leaves a container.
pub(super) fn pages_url(all: &AllEndpoints) -> &str {
    let shared = all.compat.shared_url.as_deref();
    shared.unwrap_or(&all.services.explorer.url)
}

/// Returns where the network is and what to do next. `link` authorizes a browser to operate the network.
/// `wallets` includes the network's wallets of earlier starts.
pub(super) fn banner(all: &AllEndpoints, link: &str, args: &UpArgs, wallets: &[String]) -> String {
    let (ends, flag) = (&all.services, data_flag(args));
    let unit = Ticker::with(args.coin, Ticker::typed_unit);
    let small = args
        .coin
        .map_or("10000sat".to_owned(), |_| format!("0.0001{unit}"));
    let next = match (&args.wallet[..], wallets) {
        (_, []) => format!("synod wallet create alice{flag} && synod faucet alice 1{unit}{flag}"),
        ([(payer, funds), (payee, _), ..], _) if funds.to_sat() >= 100_000 => {
            format!("synod wallet -w {payer} send {payee} {small}{flag}")
        }
        ([(name, _), ..], _) | ([], [name, ..]) => format!("synod faucet {name} 0.5{unit}{flag}"),
    };
    let rows = [
        ("explorer", pages_url(all).to_owned()),
        ("operate", link.to_owned()),
        ("wallet API", format!("{}/docs", ends.wallet.url)),
        ("API token", format!("eval \"$(synod env{flag})\"")),
        ("services", format!("synod status{flag}")),
        ("stop", how_to_stop(args, &flag)),
    ];
    let rows = rows
        .map(|(name, value)| format!("  {name:<12}{value}\n"))
        .concat();
    format!("\n{}\n\n{rows}\nNext:\n  {next}\n\n", headline(all))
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
