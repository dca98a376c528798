//! Arguments of `synod up`.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use synod_api::AmountSat;
use synod_api::miner::MiningPolicy;
use synod_api::payment_text::{BareNumber, Ticker, parse_amount};
use synod_chainspec::{ChainSpec, EngineKind};
use synod_miner::MiningSettings;
use synod_service::TrustedProxy;
use synod_service::WebOrigin;
use synod_service::config::HttpSettings;

use super::faults::Faults;
use super::written_options::WrittenOptions;
use crate::data_dir::layout::DEFAULT_DATA;
use crate::data_dir::saved_options::{Compat, Mine, Ports};
use crate::unix_time::UnixTime;
use crate::up::shared_port::parse_listen;

/// The nodes of a new network.
pub(in crate::up) const DEFAULT_NODES: u16 = 3;
/// The most nodes in one process.
pub(in crate::up) const MAX_NODES: u16 = 32;
/// The most miners in one process.
const MAX_MINERS: i64 = 8;
/// The most validators in one process.
const MAX_VALIDATORS: i64 = 32;
/// The most Lightning nodes of a network.
pub(in crate::up) const MAX_LIGHTNING: u16 = 16;
/// The maximum epoch length that a chain spec allows.
const MAX_EPOCH_SLOTS: i64 = 65_536;

/// Which rules the network has.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum Preset {
    /// Real proof of work, a block every five seconds.
    Devnet,
    /// Exactly Bitcoin Core's regtest.
    Regtest,
    /// Regtest's rules under another engine, whose blocks validators seal.
    Sealed,
}

impl Preset {
    pub(in crate::up) fn name(self) -> &'static str {
        match self {
            Self::Devnet => "devnet",
            Self::Regtest => "regtest",
            Self::Sealed => "sealed",
        }
    }
}

/// Reads the name of one of the engines that chain specs know.
fn engine_parser() -> impl TypedValueParser<Value = &'static EngineKind> {
    let value = |kind: &&EngineKind| PossibleValue::new(kind.name).help(kind.summary);
    let names = PossibleValuesParser::new(synod_registry::ALL.iter().map(value));
    names.map(|name| synod_registry::find(&name).expect("only the names of engines pass"))
}

/// Arguments of `synod up`.
#[derive(Args, Debug)]
pub struct UpArgs {
    /// A file (TOML) with these options, wallets and faults; command-line options override it.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// The data directory; created if it is missing, otherwise its network is resumed.
    #[arg(long, env = "SYNOD_DATA", default_value = DEFAULT_DATA)]
    pub data: PathBuf,
    /// Keep nothing, use free ports, mine on request.
    ///
    /// These are the defaults for tests: --ephemeral, --ports auto, --mine manual, --max-data-bytes 100000, and under pow --preset regtest. Each is replaced by giving that option.
    #[arg(long)]
    pub test: bool,
    /// Keep nothing: the network's files are in memory where possible, and are deleted when it stops.
    #[arg(long)]
    pub ephemeral: bool,
    /// Keep the network in its data directory, despite --test or --ephemeral.
    #[arg(long)]
    pub no_ephemeral: bool,
    /// Return when the network is ready and leave it running; `synod down` stops it.
    #[arg(long, short = 'd')]
    pub detach: bool,
    /// This is the process that `--detach` leaves running.
    #[arg(long, hide = true)]
    pub in_background: bool,
    /// How many nodes [default: 3, or as at the last start].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=i64::from(MAX_NODES)))]
    pub nodes: Option<u16>,
    /// The network's rules [default: devnet, sealed where validators seal blocks, or as at the last start].
    #[arg(long)]
    pub preset: Option<Preset>,
    /// The longest `OP_RETURN` script that the nodes relay, which limits the size of records [default: 100000, 83 for the preset regtest without --test, or as at the last start].
    #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u32).range(..=i64::from(ChainSpec::MAX_DATA_BYTES)))]
    pub max_data_bytes: Option<u32>,
    /// The coin's name, 2 to 8 letters, which the explorer and wallets show in place of BTC [default: as at the last start].
    #[arg(long)]
    pub ticker: Option<Ticker>,
    /// Under bft, raft and paxos, payments need no fee [default: as at the last start].
    #[arg(long)]
    pub no_fees: bool,
    /// Lets scripts that were written for another program work; the rules are regtest's by default.
    #[arg(long, value_name = "PROGRAM")]
    pub compat: Option<Compat>,
    /// The consensus engine [default: pow, or as at the last start].
    #[arg(long, value_parser = engine_parser())]
    pub engine: Option<&'static EngineKind>,
    /// How many validators seal blocks, each with a bond from the start [default: 4].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=MAX_VALIDATORS))]
    pub validators: Option<u16>,
    /// The time of a slot where validators seal blocks, in whole seconds such as 1s [default: 2s].
    #[arg(long, value_parser = parse_duration)]
    pub slot_time: Option<Duration>,
    /// The slots of an epoch under pos; a block is final after two epochs at best [default: 8].
    #[arg(long, value_parser = clap::value_parser!(u32).range(2..=MAX_EPOCH_SLOTS))]
    pub epoch_slots: Option<u32>,
    /// Further terms of a new network, as `synod-node amend` takes them. "recommended" adds daily rewards, and "none" leaves
    /// out all that are not named, to rehearse an amendment.
    #[arg(long, value_delimiter = ',')]
    pub terms: Vec<String>,
    /// How many Lightning nodes, in a row with a payment channel between neighbours [default: none, or as at the last start].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(0..=i64::from(MAX_LIGHTNING)))]
    pub lightning: Option<u16>,
    /// Mine a block at this interval, such as 5s or 500ms, even with an empty mempool; in a permissioned network, the time after which an idle network makes an empty block [default: 10s].
    #[arg(long, value_parser = parse_duration)]
    pub block_time: Option<Duration>,
    /// When blocks are made; under other engines than pow, auto or manual [default: interval with --block-time, else auto, or as at the last start].
    #[arg(long, value_name = "POLICY")]
    pub mine: Option<Mine>,
    /// How many miners compete, each at the next node [default: 1, or as at the last start].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=MAX_MINERS))]
    pub miners: Option<u16>,
    /// A wallet without a password for `synod wallet -w NAME` and /v1/wallets/NAME, such as bob or shop=1btc; can be repeated.
    #[arg(long = "wallet", value_name = "NAME[=AMOUNT]")]
    typed_wallets: Vec<String>,
    /// Those wallets with their first coins.
    #[arg(skip)]
    pub wallet: Vec<(String, AmountSat)>,
    /// Show the wallets of --wallet by name in the explorer, which reveals their addresses and payments to every visitor; holds for this start only.
    #[arg(long)]
    pub name_wallets: bool,
    /// Fixes the keys of a new network, and under pow its first blocks.
    #[arg(long)]
    pub seed: Option<String>,
    /// The time at which the clock is stopped from the start, such as 2026-02-01 (preset regtest); with --seed all blocks are always the same.
    #[arg(long, value_name = "TIME")]
    pub(crate) time: Option<UnixTime>,
    /// How ports are chosen [default: default, or as at the last start].
    #[arg(long)]
    pub ports: Option<Ports>,
    /// Threads that mine [default: 1, or as at the last start].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=256))]
    pub threads: Option<u16>,
    /// Mine at full speed instead of with 1% of a core; a devnet that is created with this has no cap on its difficulty.
    #[arg(long)]
    pub full_speed: bool,
    /// Undo the --full-speed of an earlier start.
    #[arg(long, conflicts_with = "full_speed")]
    pub no_full_speed: bool,
    /// Unlock a wallet of the wallet service with the password in a file; may be given several times.
    #[arg(long, value_name = "NAME=FILE", value_parser = parse_unlock)]
    pub unlock: Vec<(String, PathBuf)>,
    /// File of labels (BIP329) whose names the explorer shows beside addresses, transactions and keys.
    #[arg(long, value_name = "FILE")]
    pub labels: Option<PathBuf>,
    /// Serve all HTTP services to other machines on one port, such as 0.0.0.0 or 192.168.1.5:9300; for trusted networks, and holds for this start only.
    ///
    /// No caller is then trusted for being local. Without the token, a visitor can read the chain, broadcast and use the faucet.
    #[arg(long, value_name = "ADDRESS", value_parser = parse_listen)]
    pub listen: Option<SocketAddr>,
    /// Address or network of a reverse proxy in front of the port of --listen, whose X-Forwarded-For names each visitor; may be
    /// given several times, and holds for this start only.
    #[arg(long, value_name = "ADDRESS", value_parser = |text: &str| TrustedProxy::try_from(text.to_owned()))]
    pub trusted_proxy: Vec<TrustedProxy>,
    /// Let nodes of other machines join through the port of --listen; holds for this start only.
    #[arg(long)]
    pub accept_peers: bool,
    /// A file with the network's token, which replaces the stored one; or set SYNOD_UP_TOKEN [default: a random one, or as at the last start].
    #[arg(long, value_name = "FILE")]
    pub token_file: Option<PathBuf>,
    /// A file with the JSON-RPC password for this start; or set SYNOD_UP_RPC_PASSWORD [default: derived from the token].
    #[arg(long, value_name = "FILE")]
    pub rpc_password_file: Option<PathBuf>,
    /// Print the link to the Network page without its key, also on a terminal.
    #[arg(long)]
    pub no_link: bool,
    /// A host name that all services accept besides loopback ones, such as that of a reverse proxy; may be given several
    /// times, and holds for this start only.
    #[arg(long, value_name = "HOST", value_parser = parse_host)]
    pub allowed_host: Vec<String>,
    /// Origin of a web application that may use all services, such as `http://localhost:5173`; may be given several
    /// times, and holds for this start only.
    #[arg(long, value_name = "ORIGIN")]
    pub allowed_origin: Vec<WebOrigin>,
    /// No decoration; the ready line is endpoints.json on one line of standard output.
    #[arg(long)]
    pub ci: bool,
    /// Print one JSON document, whose data is endpoints.json, when the network is ready.
    #[arg(long)]
    pub json: bool,
    /// Stop when standard input is closed, which happens when the parent program exits.
    #[arg(long, conflicts_with = "detach")]
    pub until_input_ends: bool,
    /// Write endpoints.json here as well.
    #[arg(long)]
    pub out: Option<PathBuf>,
    /// How much to log: error, warn, info, debug, trace, or a filter by module [default: error; info with --detach].
    #[arg(long, env = "SYNOD_LOG")]
    pub log: Option<String>,
    /// The faults to inject at startup, from the `--config` file.
    #[arg(skip)]
    pub(in crate::up) faults: Faults,
    /// What this start sets for the miners, without the options that are remembered.
    #[arg(skip)]
    pub(in crate::up) given_mining: MiningSettings,
    /// The options of this start as they were written, which a lease compares with those of a test.
    #[arg(skip)]
    pub(in crate::up) written: WrittenOptions,
    /// The ticker of the network, once that is open.
    #[arg(skip)]
    pub(in crate::up) coin: Option<Ticker>,
}

impl UpArgs {
    /// Parses the amounts of `--wallet`. Their unit may be the ticker, which is known only after all options are read.
    pub(in crate::up) fn with_wallets(mut self) -> Result<Self, String> {
        let ticker = self
            .ticker
            .or_else(|| synod_wallet::network::ticker_of(&self.data));
        let wallets = self.typed_wallets.iter().map(|it| parse_wallet(it));
        self.wallet = Ticker::with(ticker, || wallets.collect::<Result<_, _>>())?;
        Ok(self)
    }

    /// Sets the options that `--test` implies and that are not given.
    pub(in crate::up) fn apply_test_defaults(&mut self) {
        self.ephemeral = (self.ephemeral || self.test) && !self.no_ephemeral;
        if !self.test {
            return;
        }
        self.ports.get_or_insert(Ports::Auto);
        if self.mining_policy().is_none() {
            self.mine = Some(Mine::Manual);
        }
    }

    /// Returns the requested rules. `--test`, `--compat` and `--time` imply those of a new network.
    pub(in crate::up) fn wanted_preset(&self, is_new: bool) -> Option<Preset> {
        let has_other_rules = self.engine.is_some_and(EngineKind::is_sealed);
        let wants_regtest = self.test || self.is_nigiri() || self.time.is_some();
        let is_implied = is_new && !has_other_rules && wants_regtest;
        self.preset.or(is_implied.then_some(Preset::Regtest))
    }

    /// Returns whether scripts for Nigiri are served.
    pub(in crate::up) fn is_nigiri(&self) -> bool {
        self.compat == Some(Compat::Nigiri)
    }

    /// Returns the hosts and origins that all services accept.
    pub(in crate::up) fn http_settings(&self) -> HttpSettings {
        // Security: DNS rebinding needs a name. Which addresses lead here is unknown behind a mapped port.
        let addresses = self.listen.iter().flat_map(|_| ["0.0.0.0/0", "::/0"]);
        let names = self.allowed_host.iter().cloned();
        HttpSettings {
            allowed_hosts: names.chain(addresses.map(str::to_owned)).collect(),
            ..HttpSettings::with_origins(&self.allowed_origin)
        }
    }

    /// Returns how ports are chosen.
    pub(in crate::up) fn ports(&self) -> Ports {
        self.ports.unwrap_or(Ports::Default)
    }

    /// Returns what the options set for the miners.
    pub(in crate::up) fn mining_settings(&self) -> MiningSettings {
        MiningSettings {
            policy: self.mining_policy(),
            block_time_ms: self
                .mining_interval()
                .and_then(|it| it.as_millis().try_into().ok()),
            threads: self.threads,
            payout: None,
        }
    }

    /// Returns the interval at which blocks are mined regardless of the mempool.
    fn mining_interval(&self) -> Option<Duration> {
        // Scripts for Nigiri count the blocks that they request, so no others may be mined.
        let of_compat = self.is_nigiri().then_some(MAX_BLOCK_TIME);
        self.block_time.or(of_compat)
    }

    /// Returns the policy of the miners, if one is requested.
    fn mining_policy(&self) -> Option<MiningPolicy> {
        match self.mine {
            Some(Mine::Auto) => Some(MiningPolicy::Auto),
            Some(Mine::Interval) => Some(MiningPolicy::Interval),
            Some(Mine::OnTx) => Some(MiningPolicy::OnTx),
            Some(Mine::Manual) => Some(MiningPolicy::Manual),
            // An explicit block time implies mining at that interval.
            None => self.mining_interval().map(|_| MiningPolicy::Interval),
        }
    }

    /// Returns whether the output is for a program to read.
    pub(in crate::up) fn is_for_program(&self) -> bool {
        self.ci || self.json
    }
}

/// Reads a wallet's name and its first coins.
fn parse_wallet(text: &str) -> Result<(String, AmountSat), String> {
    let (name, amount) = text.split_once('=').unwrap_or((text, "0"));
    // The grammar of amounts has no zero, since no payment has.
    if amount
        .trim()
        .strip_prefix('0')
        .is_some_and(|unit| matches!(unit, "" | "btc" | "sat") || Ticker::is_current(unit))
    {
        return Ok((name.trim().to_owned(), AmountSat::ZERO));
    }
    let amount = parse_amount(amount, BareNumber::Satoshis)
        .map_err(|error| format!("invalid value '{text}' for --wallet: {error}"))?;
    Ok((name.trim().to_owned(), amount))
}

/// Refuses what no `Host` header can match, such as a URL or a list.
fn parse_host(text: &str) -> Result<String, String> {
    if text.is_empty() || text.contains(['/', ',', ' ']) {
        return Err("expected one host name, such as class.example.org".to_owned());
    }
    Ok(text.to_owned())
}

/// Reads a wallet's name and its password file.
fn parse_unlock(text: &str) -> Result<(String, PathBuf), String> {
    match text.split_once('=') {
        Some((name, file)) if !name.is_empty() && !file.is_empty() => {
            let file = synod_input::expand_home(file).map_err(|it| it.to_string())?;
            Ok((name.to_owned(), file))
        }
        _ => Err("expected NAME=FILE, such as shop=password.txt".to_owned()),
    }
}

/// The longest block time.
const MAX_BLOCK_TIME: Duration = Duration::from_secs(24 * 3600);

/// Parses a block time or slot time.
fn parse_duration(text: &str) -> Result<Duration, String> {
    let parse = synod_service::duration_in(Duration::from_millis(1)..=MAX_BLOCK_TIME);
    parse(text).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wallet_to_unlock_has_a_name_and_a_password_file() {
        let parsed = parse_unlock("shop=a=b").expect("valid");
        assert_eq!(parsed, ("shop".to_owned(), PathBuf::from("a=b")));
        for bad in ["", "shop", "shop=", "=file"] {
            assert!(parse_unlock(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn each_test_default_is_overridden_only_by_its_own_option() {
        use clap::FromArgMatches as _;
        let read = |line: &str| {
            let command = UpArgs::augment_args(clap::Command::new("up"));
            let matches = command.get_matches_from(format!("up --test {line}").split_whitespace());
            let mut args = UpArgs::from_arg_matches(&matches).expect(line);
            args.apply_test_defaults();
            let preset = args.wanted_preset(true);
            (preset, args.mining_policy(), args.ports(), args.ephemeral)
        };
        let (regtest, manual) = (Some(Preset::Regtest), Some(MiningPolicy::Manual));
        let (devnet, interval) = (Some(Preset::Devnet), Some(MiningPolicy::Interval));
        for (line, wanted) in [
            ("--wallet shop=1btc", (regtest, manual, Ports::Auto, true)),
            ("--engine pow", (regtest, manual, Ports::Auto, true)),
            ("--preset devnet", (devnet, manual, Ports::Auto, true)),
            ("--block-time 1s", (regtest, interval, Ports::Auto, true)),
            ("--ports default", (regtest, manual, Ports::Default, true)),
            ("--no-ephemeral", (regtest, manual, Ports::Auto, false)),
        ] {
            assert_eq!(read(line), wanted, "{line}");
        }
    }

    #[test]
    fn durations_are_parsed_with_units_and_limits() {
        assert_eq!(parse_duration("5"), Ok(Duration::from_secs(5)));
        assert_eq!(parse_duration("500ms"), Ok(Duration::from_millis(500)));
        assert_eq!(parse_duration("5m"), Ok(Duration::from_secs(300)));
        assert_eq!(parse_duration("86400s"), Ok(MAX_BLOCK_TIME));
        for bad in ["", "0", "86401s", "25h", "-1s", "18446744073709551615s"] {
            assert!(parse_duration(bad).is_err(), "{bad}");
        }
    }
}
