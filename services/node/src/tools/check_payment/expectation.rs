//! `--expect ADDRESS=AMOUNT`, in the current ticker, and `--expect-reference`.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use synod_payment_text::{Ticker, format_btc, parse_sat};
use synod_primitives::{Transaction, TxOut};
use synod_references::Reference;
use synod_script::{Address, Network};

use super::report::{payee, references};

/// What a transaction must pay.
pub(super) struct Expectations {
    /// The satoshis that each script must get in total.
    totals: BTreeMap<Vec<u8>, u64>,
    /// The reference of the only such script.
    reference: Option<Reference>,
}

impl Expectations {
    /// Parses the options. Amounts for the same address add up, so that one output cannot settle two invoices.
    pub(super) fn parse(options: &[String], warnings: &mut Vec<String>) -> Result<Self> {
        let mut totals = BTreeMap::<Vec<u8>, u64>::new();
        for text in options {
            let (address, sat) =
                parse_option(text).with_context(|| format!("--expect {text:?}"))?;
            if text.trim_end().ends_with(|it: char| it.is_ascii_digit()) {
                warnings.push(format!(
                    "--expect {text:?} has no unit, so it means {sat} satoshis ({}); write {sat}sat, or {sat}{} for whole coins",
                    format_btc(sat),
                    Ticker::typed_unit()
                ));
            }
            let total = totals
                .entry(address.script_pubkey().as_bytes().to_vec())
                .or_default();
            *total = total.saturating_add(sat);
        }
        Ok(Self {
            totals,
            reference: None,
        })
    }

    /// Adds the reference that the one expected address must have.
    pub(super) fn with_reference(self, text: Option<&str>) -> Result<Self> {
        ensure!(
            text.is_none() || self.totals.len() == 1,
            "--expect-reference needs exactly one address in --expect; check the proof once for each invoice"
        );
        let reference = text.map(str::parse::<Reference>).transpose();
        Ok(Self {
            reference: reference.context("--expect-reference")?,
            ..self
        })
    }

    /// Returns whether an output counts towards an expected amount.
    pub(super) fn includes(&self, output: &TxOut) -> bool {
        self.totals.contains_key(output.script_pubkey.as_bytes())
    }

    pub(super) fn check(&self, transaction: &Transaction) -> Result<()> {
        for (script, expected) in &self.totals {
            let paid = transaction
                .outputs()
                .iter()
                .filter(|it| it.script_pubkey.as_bytes() == script.as_slice())
                .map(|it| it.value.to_sat_unsigned())
                .fold(0, u64::saturating_add);
            ensure!(
                paid == *expected,
                "expected {} for {}, but the file's transaction has {}",
                format_btc(*expected),
                payee(script),
                format_btc(paid)
            );
        }
        Ok(())
    }

    /// Security: an address has a reference only if it is paid once, so that output has the whole expected amount.
    pub(super) fn check_reference(&self, transaction: &Transaction) -> Result<()> {
        let Some((expected, script)) = self.reference.as_ref().zip(self.totals.keys().next())
        else {
            return Ok(());
        };
        let mut all = references(transaction).into_iter();
        let found = all.find(|(vout, _)| self.includes(&transaction.outputs()[*vout]));
        let found = found.map(|(_, it)| it);
        ensure!(
            found.as_ref() == Some(expected),
            "expected the reference \"{expected}\" for {}, but the file's transaction has {}",
            payee(script),
            found.map_or_else(|| "none".to_owned(), |it| format!("\"{it}\""))
        );
        Ok(())
    }
}

fn parse_option(text: &str) -> Result<(Address, u64)> {
    let (address, amount) = text.split_once('=').with_context(|| {
        format!(
            "expected ADDRESS=AMOUNT, such as bcrt1q...=0.5{}",
            Ticker::typed_unit()
        )
    })?;
    Ok((
        Address::parse(address.trim(), Network::Regtest)?,
        // The message names the ticker, so it is formatted while that is current.
        parse_sat(amount).map_err(|error| anyhow::anyhow!("{error}"))?,
    ))
}
