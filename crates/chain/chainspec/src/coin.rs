//! What founders decide about their coin: first balances, fee address and ticker (ADR 35).

use serde::{Deserialize, Serialize};
use synod_payment_text::{Ticker, TickerError};
use synod_primitives::{Amount, Script, TxOut};
use synod_script::{Address, Network};

use crate::check::refuse;
use crate::{Consensus, SpecError};

/// Coins that block 1 creates for an address.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Balance {
    address: String,
    output: TxOut,
}

impl Balance {
    /// The most first balances. So many outputs fit into a sealed coinbase.
    pub const MAX_COUNT: usize = 300;

    /// Returns the address.
    #[must_use]
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Returns the output that pays it.
    #[must_use]
    pub fn output(&self) -> &TxOut {
        &self.output
    }
}

/// One of `[[balances]]`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct BalanceFile {
    /// Who gets the coins.
    address: String,
    /// The satoshis; balances and subsidies together are 21 million coins at most.
    amount_sat: i64,
}

impl From<&Balance> for BalanceFile {
    fn from(balance: &Balance) -> Self {
        Self {
            address: balance.address.clone(),
            amount_sat: balance.output.value.sat(),
        }
    }
}

fn script(address: &str) -> Option<Script> {
    Some(
        Address::parse(address, Network::Regtest)
            .ok()?
            .script_pubkey(),
    )
}

pub(crate) fn read_balances(files: Vec<BalanceFile>) -> Result<Vec<Balance>, SpecError> {
    refuse(
        files.len() > Balance::MAX_COUNT,
        "there are more than 300 first balances",
    )?;
    let read = |BalanceFile {
                    address,
                    amount_sat,
                }| {
        refuse(amount_sat <= 0, "a first balance must be at least 1 sat")?;
        let output = TxOut {
            value: Amount::from_sat(amount_sat),
            script_pubkey: script(&address)
                .ok_or(SpecError::Value("a first balance has an invalid address"))?,
        };
        Ok(Balance { address, output })
    };
    files.into_iter().map(read).collect()
}

/// Returns the sum of the first balances, which `regtest` must not have.
pub(crate) fn checked_total(consensus: &Consensus) -> Result<u128, SpecError> {
    refuse(
        consensus.is_core_regtest && !consensus.balances.is_empty(),
        "regtest has no first balances; choose another name",
    )?;
    let amounts = consensus
        .balances
        .iter()
        .map(|it| it.output.value.to_sat_unsigned());
    Ok(amounts.map(u128::from).sum())
}

pub(crate) fn encode_balances(balances: &[Balance], out: &mut Vec<u8>) {
    for Balance { output, .. } in balances {
        out.extend_from_slice(b"balance");
        out.extend_from_slice(&output.value.sat().to_le_bytes());
        out.extend_from_slice(&(output.script_pubkey.len() as u64).to_le_bytes());
        out.extend_from_slice(output.script_pubkey.as_bytes());
    }
}

pub(crate) fn read_ticker(text: Option<&str>) -> Result<Option<Ticker>, SpecError> {
    text.map(str::parse)
        .transpose()
        .map_err(|_| SpecError::Value(TickerError::RULE))
}

pub(crate) fn read_fee_address(
    address: Option<String>,
    consensus: &Consensus,
) -> Result<Option<String>, SpecError> {
    if let Some(address) = &address {
        refuse(
            !consensus.engine.kind().has_members,
            "a fee address needs an engine with members",
        )?;
        refuse(script(address).is_none(), "the fee address is invalid")?;
    }
    Ok(address)
}
