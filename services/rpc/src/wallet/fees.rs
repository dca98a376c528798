//! The fee rate of a new transaction, from a call's options, the settings and the node's estimate.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde_json::Value;

use super::options::Options;
use super::{Wallet, invalid};
use crate::call::Call;
use crate::error::{Code, Result};
use crate::json::Json;

/// The longest confirmation target, in blocks.
const MAX_TARGET: u32 = 1008;

/// The rates of `settxfee` in satoshis per 1000 virtual bytes, by wallet. As in Core they are not stored, and end with
/// `unloadwallet`. Clones share them, so that they can outlast a restart of the service.
#[derive(Clone, Debug, Default)]
pub struct FixedFeeRates(Arc<Mutex<HashMap<String, u64>>>);

impl FixedFeeRates {
    pub(super) fn lock(&self) -> MutexGuard<'_, HashMap<String, u64>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the rate of `settxfee`, else that of `-paytxfee`; 0 selects the estimate.
pub(super) fn fixed_rate(call: &Call, wallet: &Wallet) -> u64 {
    let rate = call
        .context
        .fixed_fee_rates
        .lock()
        .get(&wallet.name)
        .copied();
    rate.unwrap_or(call.context.wallet_settings.pay_fee_sat_kvb)
}

/// What a call says about its fee rate.
pub(super) struct FeeOptions {
    /// An explicit rate, in satoshis per 1000 virtual bytes.
    pub(super) sat_kvb: Option<u64>,
    target: Option<u32>,
    /// Whether an explicit rate may be below the minimum, as for the parent of a package.
    allows_any_rate: bool,
}

/// A fee rate and where it comes from.
pub(super) struct FeeRate {
    pub(super) sat_kvb: u64,
    pub(super) reason: &'static str,
}

impl FeeOptions {
    /// Reads the members of `options`, among which `feeRate` is in BTC/kvB.
    pub(super) fn from_options(options: &Options<'_>) -> Result<Self> {
        let mut rate = Self::read(|name| options.0.get(name))?;
        if let Some(btc_kvb) = options.get::<synod_api::AmountSat>("feeRate")?
            && rate.sat_kvb.replace(btc_kvb.to_sat()).is_some()
        {
            return Err(invalid(
                "Cannot specify both fee_rate (sat/vB) and feeRate (BTC/kvB)",
            ));
        }
        Ok(rate)
    }

    /// Reads what `send` and `sendall` take either as parameters or as options.
    pub(super) fn from_either<'a>(call: &'a Call, options: &Options<'a>) -> Result<Self> {
        let get = |name| match (call.get::<Json>(name)?, options.get::<Json>(name)?) {
            (parameter, None) => Ok(parameter),
            (parameter, Some(option)) if parameter.kind() == "null" => Ok(option),
            _ => Err(invalid(format!(
                "Pass the {name} either as an argument, or in the options object, but not both"
            ))),
        };
        let mode: Option<String> = get("estimate_mode")?.get()?;
        if get("conf_target")?.kind() != "null" && mode.is_none_or(|mode| mode == "unset") {
            return Err(invalid("Specify estimate_mode"));
        }
        Self::read(get)
    }

    /// Reads `fee_rate` in sat/vB, `conf_target` and `estimate_mode`, which `get` finds by name. The node has one estimate
    /// for all modes.
    pub(super) fn read<'a>(get: impl Fn(&'static str) -> Result<Json<'a>>) -> Result<Self> {
        let invalid = |message: &str| Err(Code::INVALID_PARAMETER.error(message));
        let rate: Option<Json> = get("fee_rate")?.get()?;
        let sat_kvb = rate
            .map(|it| it.amount(3))
            .transpose()?
            .map(synod_api::AmountSat::to_sat);
        let target: Option<i64> = get("conf_target")?.get()?;
        let mode: Option<String> = get("estimate_mode")?.get()?;
        match (mode.map(|it| it.to_ascii_lowercase()).as_deref(), sat_kvb) {
            (None | Some("unset"), _) | (Some("economical" | "conservative"), None) => {}
            (Some(_), Some(_)) => return invalid("Cannot specify both estimate_mode and fee_rate"),
            (Some(_), None) => {
                return invalid(
                    r#"Invalid estimate_mode parameter, must be one of: "unset", "economical", "conservative""#,
                );
            }
        }
        if target.is_some() && sat_kvb.is_some() {
            return invalid(
                "Cannot specify both conf_target and fee_rate. Please provide either a confirmation target in blocks for \
                 automatic fee estimation, or an explicit fee rate.",
            );
        }
        if target.is_some_and(|it| !(1..=MAX_TARGET.into()).contains(&it)) {
            return invalid("Invalid conf_target, must be between 1 and 1008");
        }
        let target = target.and_then(|it| it.try_into().ok());
        Ok(Self {
            sat_kvb,
            target,
            allows_any_rate: false,
        })
    }

    pub(super) fn allowing_any_rate(mut self) -> Self {
        self.allows_any_rate = true;
        self
    }

    /// Chooses the rate. An explicit one below the minimum fails with `code`.
    pub(super) async fn choose(&self, call: &Call, wallet: &Wallet, code: Code) -> Result<FeeRate> {
        let (settings, fees) = (
            &call.context.wallet_settings,
            call.context.node.fees().await?,
        );
        let per_kvb = |sat_vb: f64| u64::try_from((sat_vb * 1000.0).round() as i64).unwrap_or(0);
        let has_no_fees = fees.estimates.get(&1) == Some(&0.0);
        let least = if has_no_fees || (self.allows_any_rate && self.sat_kvb.is_some()) {
            0
        } else {
            settings.min_fee_sat_kvb.max(per_kvb(fees.minimum_sat_vb))
        };
        let fixed = fixed_rate(call, wallet);
        let target = self.target.unwrap_or(settings.confirm_target);
        let estimate = fees.estimates.range(..=target).next_back();
        let estimate = estimate.map_or(0, |(_, rate)| per_kvb(*rate));
        let (sat_kvb, reason) = match self.sat_kvb {
            Some(rate) if rate < least => {
                let [rate, least] =
                    [rate, least].map(|it| format!("{}.{:03} sat/vB", it / 1000, it % 1000));
                return Err(code.error(format!(
                    "Fee rate ({rate}) is lower than the minimum fee rate setting ({least})"
                )));
            }
            Some(rate) => (rate, "PayTxFee set"),
            None if self.target.is_none() && fixed > 0 => (fixed, "PayTxFee set"),
            None if estimate < settings.fallback_fee_sat_kvb => {
                (settings.fallback_fee_sat_kvb, "Fallback fee")
            }
            None => (estimate, "Mempool estimate"),
        };
        Ok(FeeRate {
            sat_kvb: sat_kvb.max(least),
            reason: if sat_kvb < least {
                "Minimum Required Fee"
            } else {
                reason
            },
        })
    }
}

pub(super) async fn settxfee(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let sat_kvb = call.get::<synod_api::AmountSat>("amount")?.to_sat();
    let settings = &call.context.wallet_settings;
    let relay = wallet.node.node_status().await?.min_relay_fee_sat_kvb;
    let (reason, limit) = if (1..relay).contains(&sat_kvb) {
        ("less than min relay tx fee", relay)
    } else if (1..settings.min_fee_sat_kvb).contains(&sat_kvb) {
        ("less than wallet min fee", settings.min_fee_sat_kvb)
    } else if sat_kvb > settings.max_fee_sat {
        ("more than wallet max tx fee", settings.max_fee_sat)
    } else {
        let rates = &call.context.fixed_fee_rates;
        rates.lock().insert(wallet.name.clone(), sat_kvb);
        return Ok(true.into());
    };
    let limit = bitcoin::Amount::from_sat(limit).to_btc();
    Err(invalid(format!(
        "txfee cannot be {reason} ({limit:.8} BTC/kvB)"
    )))
}
