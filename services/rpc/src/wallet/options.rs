//! The `options` of the methods that build transactions.

use std::ops::RangeInclusive;

use bitcoin::{OutPoint, ScriptBuf};

use super::{invalid, typed_hash};
use crate::call::Call;
use crate::error::{Code, Result};
use crate::json::{FromJson, Object, parse_address};

/// The options of `fundrawtransaction`, `walletcreatefundedpsbt` and `send`, which Core reads with one function.
#[rustfmt::skip]
pub(super) const FUND: &[&str] = &[
    "add_inputs", "add_to_wallet", "change_address", "changeAddress", "change_position", "changePosition", "change_type",
    "conf_target", "estimate_mode", "fee_rate", "feeRate", "include_unsafe", "include_watching", "includeWatching",
    "input_weights", "inputs", "lock_unspents", "lockUnspents", "locktime", "max_tx_weight", "maxconf", "minconf", "psbt",
    "replaceable", "solving_data", "subtract_fee_from_outputs", "subtractFeeFromOutputs",
];
#[rustfmt::skip]
pub(super) const SEND_ALL: &[&str] = &[
    "add_to_wallet", "conf_target", "estimate_mode", "fee_rate", "include_watching", "inputs", "lock_unspents", "locktime",
    "maxconf", "minconf", "psbt", "replaceable", "send_max", "solving_data",
];
pub(super) const BUMP: &[&str] = &[
    "conf_target",
    "estimate_mode",
    "fee_rate",
    "original_change_index",
    "outputs",
    "replaceable",
];

/// The options that `send` and `sendall` refuse, each with the one to use.
const OUTDATED: [(&str, &str); 5] = [
    ("feeRate", "fee_rate (sat/vB)"),
    ("changeAddress", "change_address"),
    ("changePosition", "change_position"),
    ("lockUnspents", "lock_unspents"),
    ("subtractFeeFromOutputs", "subtract_fee_from_outputs"),
];

#[derive(Default)]
pub(super) struct Options<'a>(pub(super) Object<'a>);

impl<'a> Options<'a> {
    /// Reads the parameter `options`. A boolean is the old form of `include_watching`, which descriptor wallets ignore.
    pub(super) fn read(call: &'a Call, known: &[&str]) -> Result<Self> {
        if call.get::<bool>("options").is_ok() {
            return Ok(Self::default());
        }
        Self::check(call.get_or("options", Object::default())?, known)
    }

    /// As [`Self::read`], for `send` and `sendall`.
    pub(super) fn read_current(call: &'a Call, known: &[&str]) -> Result<Self> {
        if let Ok(options) = call.get::<Object>("options")
            && let Some((old, new)) = OUTDATED.iter().find(|(old, _)| options.raw(old).is_some())
        {
            return Err(invalid(format!("Use {new} instead of {old}")));
        }
        Self::read(call, known)
    }

    /// Refuses an object with unknown members.
    pub(super) fn check(options: Object<'a>, known: &[&str]) -> Result<Self> {
        for (name, value) in options.members() {
            if !known.contains(&name) && value.kind() != "null" {
                return Err(Code::TYPE.error(format!("Unexpected key {name}")));
            }
        }
        Ok(Self(options))
    }

    /// Reads an option by any of its spellings, which `|` separates.
    pub(super) fn get<T: FromJson<'a>>(&self, names: &'static str) -> Result<Option<T>> {
        names
            .split('|')
            .find_map(|name| self.0.get::<Option<T>>(name).transpose())
            .transpose()
    }

    pub(super) fn get_or<T: FromJson<'a>>(&self, names: &'static str, default: T) -> Result<T> {
        Ok(self.get(names)?.unwrap_or(default))
    }

    /// Reads `minconf` and `maxconf`.
    pub(super) fn confirmations(&self) -> Result<RangeInclusive<i64>> {
        let (least, most) = (
            self.get_or("minconf", 0_i64)?,
            self.get_or("maxconf", i64::MAX)?,
        );
        if least < 0 {
            return Err(invalid("Negative minconf"));
        }
        if most < least {
            return Err(invalid(format!(
                "maxconf can't be lower than minconf: {most} < {least}"
            )));
        }
        Ok(least..=most)
    }

    pub(super) fn is_replaceable(&self, call: &Call) -> Result<bool> {
        self.get_or("replaceable", call.context.wallet_settings.is_replaceable)
    }
}

pub(super) fn outpoint(object: &Object<'_>) -> Result<OutPoint> {
    let (txid, vout) = crate::methods::outpoint(object)?;
    Ok(OutPoint::new(typed_hash(txid), vout))
}

pub(super) fn address_script(address: &str) -> Result<ScriptBuf> {
    let unknown =
        || Code::INVALID_ADDRESS_OR_KEY.error(format!("Invalid Bitcoin address: {address}"));
    Ok(parse_address(address).ok_or_else(unknown)?.script_pubkey())
}
