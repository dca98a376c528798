//! The coin of a new network: its name, who has it at first, and how much blocks add.

use std::collections::HashSet;
use std::fmt::Write as _;
use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;
use synod_chainspec::ChainSpec;
use synod_ledger::Rules;
use synod_payees::{MAX_FILE_BYTES, Options};
use synod_payment_text::{MAX_MONEY_SAT, Ticker, format_btc, parse_sat};
use synod_primitives::Height;
use synod_script::{Address, Network};
use synod_service::errln;

/// The highest dust limit of any address type.
const MIN_BALANCE_SAT: u64 = 546;

/// The options of the coin.
#[derive(Clone, Debug, Args)]
pub(super) struct CoinArgs {
    /// The coin's name, 2 to 8 letters. Explorers and wallets show it in place of BTC, and amounts can have it as their unit.
    #[arg(long)]
    pub(super) ticker: Option<Ticker>,
    /// A first balance, such as bcrt1q...=1000btc; can be repeated.
    #[arg(long, value_name = "ADDRESS=AMOUNT")]
    balance: Vec<String>,
    /// A CSV file of first balances, as for `synod-wallet send --payees`.
    #[arg(long, value_name = "FILE")]
    balances: Option<PathBuf>,
    /// That file's column of addresses, by its title or its number from 1.
    #[arg(long, value_name = "COLUMN", requires = "balances")]
    address_column: Option<String>,
    /// That file's column of amounts, by its title or its number from 1.
    #[arg(long, value_name = "COLUMN", requires = "balances")]
    amount_column: Option<String>,
    /// The coins that all blocks together mint, or 0 [default: the rest of 21 million; under bft, raft and paxos 0 with first
    /// balances, else about 15000btc]
    #[arg(long, value_name = "AMOUNT")]
    pub(super) emission: Option<String>,
    /// Under pos and dpos, the coins that the founders share equally [default: 10500000btc]
    #[arg(long, value_name = "AMOUNT", requires = "founder")]
    allocation: Option<String>,
    /// Under bft, raft and paxos, the address that gets all fees and the emission [default: --payout]
    #[arg(long, value_name = "ADDRESS")]
    fee_address: Option<String>,
    /// Under bft, raft and paxos, payments need no fee.
    #[arg(long)]
    no_fees: bool,
}

/// The parsed options.
pub(super) struct Coin {
    ticker: Option<Ticker>,
    balances: Vec<(String, u64)>,
    emission_sat: Option<u64>,
    /// What the founders of a network with stake share.
    pub(super) allocation_sat: u64,
    pub(super) fee_address: Option<String>,
    pub(super) has_no_fees: bool,
}

impl CoinArgs {
    /// Parses the amounts and the file. `payout` is the value of `--payout`.
    pub(super) fn read(&self, payout: &str) -> Result<Coin> {
        let mut balances = Vec::new();
        for text in &self.balance {
            balances.push(balance(text).with_context(|| format!("--balance {text}"))?);
        }
        if let Some(file) = &self.balances {
            let options = Options {
                has_balances: true,
                address_column: self.address_column.as_deref(),
                amount_column: self.amount_column.as_deref(),
                reference_column: None,
            };
            let read = read_balances(file, options);
            balances.extend(read.with_context(|| file.display().to_string())?);
        }
        let mut seen = HashSet::new();
        for (address, _) in balances
            .iter()
            .filter(|(it, _)| !seen.insert(it.to_ascii_lowercase()))
        {
            errln!("warning: {address} is listed more than once, and gets each of its amounts");
        }
        let given = |text: &Option<String>| text.as_deref().map(amount).transpose();
        let default_address = (!payout.is_empty()).then(|| payout.to_owned());
        Ok(Coin {
            ticker: self.ticker,
            balances,
            emission_sat: given(&self.emission).context("--emission")?,
            allocation_sat: given(&self.allocation)
                .context("--allocation")?
                .unwrap_or(MAX_MONEY_SAT / 2),
            fee_address: self.fee_address.clone().or(default_address),
            has_no_fees: self.no_fees,
        })
    }
}

impl Coin {
    pub(super) fn has_balances(&self) -> bool {
        !self.balances.is_empty()
    }

    pub(super) fn has_emission(&self) -> bool {
        self.emission_sat.is_some()
    }

    /// Returns the first subsidy, where the founders get `allocated_sat` and it is halved every `interval` blocks.
    pub(super) fn initial_sat(&self, allocated_sat: u64, interval: u32) -> Result<u64> {
        let first_sat = self
            .balances
            .iter()
            .map(|(_, sat)| *sat)
            .fold(allocated_sat, u64::saturating_add);
        let emission_sat = self
            .emission_sat
            .unwrap_or(MAX_MONEY_SAT.saturating_sub(first_sat));
        ensure!(
            first_sat.saturating_add(emission_sat) <= MAX_MONEY_SAT,
            "{} at the start and an emission of {} are more than 21 million coins",
            format_btc(first_sat),
            format_btc(emission_sat)
        );
        ensure!(
            first_sat + emission_sat > 0,
            "the network would have no coins; add --balance"
        );
        let initial_sat = emission_sat / 2 / u64::from(interval);
        ensure!(
            initial_sat > 0 || self.emission_sat.unwrap_or(0) == 0,
            "--emission is less than 1 sat per block; raise it, or shorten --halving"
        );
        Ok(initial_sat)
    }

    /// Parses a chain spec with the settings of the coin added.
    pub(super) fn complete(&self, spec: &str) -> Result<ChainSpec> {
        let mut text = String::new();
        if let Some(ticker) = self.ticker {
            writeln!(text, "ticker = \"{ticker}\"")?;
        }
        if let Some(address) = &self.fee_address {
            writeln!(text, "fee_address = {address:?}")?;
        }
        if self.has_no_fees {
            writeln!(text, "min_fee_sat_kvb = 0")?;
        }
        text += spec;
        for (address, sat) in &self.balances {
            writeln!(
                text,
                "[[balances]]\naddress = {address:?}\namount_sat = {sat}"
            )?;
        }
        Ok(synod_registry::parse_spec(&text)?)
    }
}

/// Parses zero, or an amount with a unit: founders think in coins, and elsewhere a bare number is in satoshis.
fn amount(text: &str) -> Result<u64> {
    let text = text.trim();
    let number = text.trim_end_matches(char::is_alphabetic);
    if number.trim_end() == "0" {
        return Ok(0);
    }
    // The message names the ticker, so it is formatted while that is current.
    let sat = parse_sat(text).map_err(|error| anyhow!("{error}"))?;
    ensure!(
        number != text,
        "'{text}' has no unit: write {text}{} or {text}sat",
        Ticker::unit()
    );
    Ok(sat)
}

fn balance(text: &str) -> Result<(String, u64)> {
    let (address, typed) = text.split_once('=').with_context(|| {
        format!(
            "expected ADDRESS=AMOUNT, such as bcrt1q...=0.5{}",
            Ticker::typed_unit()
        )
    })?;
    Address::parse(address, Network::Regtest)?;
    let sat = amount(typed)?;
    ensure!(
        sat >= MIN_BALANCE_SAT,
        "{sat} sat is below the dust limit of {MIN_BALANCE_SAT} sat"
    );
    Ok((address.to_owned(), sat))
}

fn read_balances(file: &Path, options: Options<'_>) -> Result<Vec<(String, u64)>> {
    let bytes = synod_input::read_all(File::open(file)?, MAX_FILE_BYTES as u64)?;
    let parsed = synod_payees::parse(&bytes, options, |text| {
        match Address::parse(text, Network::Regtest) {
            Ok(_) => Ok((text.to_owned(), MIN_BALANCE_SAT)),
            Err(error) => Err(format!("{text:?}: {error}")),
        }
    });
    let (payees, doubts) = parsed.map_err(|(line, reason)| anyhow!("line {line}: {reason}"))?;
    for warning in doubts.warnings {
        let text = warning.replace(char::is_control, " ");
        errln!("warning: {}: {text}", file.display());
    }
    Ok(payees
        .into_iter()
        .map(|it| (it.address, it.amount_sat))
        .collect())
}

/// Describes who gets what. The first blocks pay `payouts` in turn.
pub(super) fn distribution(spec: &ChainSpec, payouts: &[String]) -> String {
    let mut lines = Vec::new();
    for balance in &spec.consensus.balances {
        let coins = format_btc(balance.output().value.to_sat_unsigned());
        lines.push(format!("First balance: {coins} to {}", balance.address()));
    }
    let rules = Rules {
        balances: Vec::new(),
        ..Rules::from(spec)
    };
    let first_sat = rules.issued(spec.bootstrap_height()).to_sat_unsigned();
    for payout in payouts.iter().filter(|_| first_sat > 0) {
        let coins = format_btc(first_sat / payouts.len() as u64);
        let bond = if rules.stake.is_some() {
            ", including its bond"
        } else {
            ""
        };
        lines.push(format!("First blocks: {coins} to {payout}{bond}"));
    }
    let producer = if rules.stake.is_some() {
        "the validator of each block and its delegators"
    } else {
        "the producer of each block"
    };
    let recipient = spec.fee_address.as_deref().unwrap_or(producer);
    lines.push(
        match rules.issued(Height(u32::MAX)).to_sat_unsigned() - first_sat {
            0 => "Emission: none".to_owned(),
            sat => format!(
                "Emission: {} to {recipient}; {} per block, halved every {} blocks",
                format_btc(sat),
                format_btc(spec.consensus.subsidy.initial_sat),
                rules.halving_interval
            ),
        },
    );
    lines.push(match spec.min_fee_sat_kvb {
        Some(0) => format!("Fees: none are needed; any that are paid go to {recipient}"),
        _ => format!("Fees: to {recipient}"),
    });
    lines.join("\n")
}
