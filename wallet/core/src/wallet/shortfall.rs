//! States a lack of funds in the figures of the balance. Coin selection knows only the coins that it was offered.

use std::fmt;

use super::{BuildError, Payment, Wallet};
use crate::amount::format_amount;

/// What a transaction needs funds for.
#[derive(Debug, Clone, Copy)]
pub enum Need<'a> {
    /// A payment.
    Payment(&'a Payment),
    /// Something else, in words.
    Other(&'static str),
}

/// What is missing, and for what.
#[derive(Debug)]
pub struct Shortfall {
    missing_sat: u64,
    purpose: String,
    /// The spendable balance, or the sum of the coins that the caller has allowed instead.
    available_sat: u64,
    /// The words after that amount.
    source: &'static str,
    /// The part of it that is not worth its fee.
    uneconomical_sat: u64,
}

impl fmt::Display for Shortfall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let usable_sat = self.available_sat - self.uneconomical_sat;
        write!(
            f,
            "not enough coins: {} are missing for {}; {} are needed, {} {}",
            format_amount(self.missing_sat),
            self.purpose,
            format_amount(usable_sat.saturating_add(self.missing_sat)),
            format_amount(self.available_sat),
            self.source
        )?;
        if self.uneconomical_sat > 0 {
            let amount = format_amount(self.uneconomical_sat);
            write!(
                f,
                ", but {amount} of that are in coins that cost more to spend than they are worth"
            )?;
        }
        Ok(())
    }
}

impl Wallet {
    /// Restates a lack of funds with the balance and the purpose. Any other error is returned as it is.
    pub fn explain_shortfall(&self, mut error: BuildError, need: Need<'_>) -> BuildError {
        let mut innermost = &mut error;
        while let BuildError::Unconfirmed { cause, .. } | BuildError::Immature { cause, .. } =
            innermost
        {
            innermost = cause;
        }
        if let BuildError::InsufficientFunds {
            needed_sat,
            available_sat,
        } = *innermost
        {
            let missing_sat = needed_sat.saturating_sub(available_sat);
            *innermost =
                BuildError::Shortfall(Box::new(self.shortfall(missing_sat, available_sat, need)));
        }
        error
    }

    fn shortfall(&self, missing_sat: u64, offered_sat: u64, need: Need<'_>) -> Shortfall {
        let sum = |unconfirmed| {
            let coins = self.unsorted_coins(&[], unconfirmed);
            coins.iter().map(|it| it.output.value.to_sat()).sum::<u64>()
        };
        let (purpose, funding) = match need {
            Need::Payment(payment) => (purpose(payment, offered_sat), Some(&payment.funding)),
            Need::Other(purpose) => (purpose.to_owned(), None),
        };
        let (available_sat, source) = match funding {
            Some(it) if !it.from.is_empty() => (offered_sat, "are in the selected coins"),
            Some(it) if it.unconfirmed => (sum(true), "can be spent, including incoming payments"),
            _ => (sum(false), "can be spent"),
        };
        Shortfall {
            missing_sat,
            purpose,
            available_sat,
            source,
            uneconomical_sat: funding.map_or(0, |_| available_sat.saturating_sub(offered_sat)),
        }
    }
}

fn purpose(payment: &Payment, offered_sat: u64) -> String {
    let amounts = payment.recipients.iter().filter_map(|it| it.amount);
    let sat = amounts.fold(0, |sum: u64, it| sum.saturating_add(it.to_sat()));
    let amount = format_amount(sat);
    if sat == 0 {
        "the fee and an output above the dust limit".to_owned()
    } else if payment.funding.fee_from_amount || payment.fee_rate.to_sat_per_kwu() == 0 {
        format!("a payment of {amount}")
    } else if sat <= offered_sat {
        format!("the fee of a payment of {amount}")
    } else {
        format!("a payment of {amount} and its fee")
    }
}

#[cfg(test)]
mod tests {
    use bdk_wallet::bitcoin::{Amount, FeeRate};

    use super::*;
    use crate::{
        keys::ScriptKind,
        wallet::{
            Funding, Recipient,
            tests::{foreign_address, funded},
        },
    };

    /// Returns the error of a payment at 10 sat/vB, or `None` if the coins suffice.
    fn refusal(coins: &[u64], sat: Option<u64>) -> Option<BuildError> {
        let wallet = funded(ScriptKind::Wpkh, coins);
        let payment = Payment {
            recipients: vec![Recipient {
                address: foreign_address(1),
                amount: sat.map(Amount::from_sat),
                reference: None,
            }],
            fee_rate: FeeRate::from_sat_per_vb_u32(10),
            reserved: Vec::new(),
            funding: Funding::default(),
        };
        let error = wallet.build_payment(&payment).err()?;
        Some(wallet.explain_shortfall(error, Need::Payment(&payment)))
    }

    #[test]
    fn a_shortfall_names_the_balance_and_exactly_what_is_missing() {
        // An input costs 680 sat, so a coin of 500 sat is left out.
        for (coins, sat, purpose) in [
            (
                vec![50_000],
                Some(60_000),
                "a payment of 60000 sat and its fee",
            ),
            (
                vec![50_000],
                Some(50_000),
                "the fee of a payment of 50000 sat",
            ),
            (
                vec![50_000, 500],
                Some(50_000),
                "the fee of a payment of 50000 sat",
            ),
            (
                vec![1200],
                None,
                "the fee and an output above the dust limit",
            ),
            (
                vec![900, 500],
                None,
                "the fee and an output above the dust limit",
            ),
        ] {
            let Some(BuildError::Shortfall(found)) = refusal(&coins, sat) else {
                panic!("{coins:?} {sat:?}");
            };
            assert_eq!(found.purpose, purpose);
            assert_eq!(found.available_sat, coins.iter().sum::<u64>(), "{found}");
            assert_eq!(
                found.uneconomical_sat,
                coins[1..].iter().sum::<u64>(),
                "{found}"
            );
            let raised = |added| [&[coins[0] + added], &coins[1..]].concat();
            assert!(
                refusal(&raised(found.missing_sat), sat).is_none(),
                "{found}"
            );
            assert!(
                refusal(&raised(found.missing_sat - 1), sat).is_some(),
                "{found}"
            );
        }
    }
}
