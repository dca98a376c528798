//! Contracts: `/v1/contracts[/status]`, `/v1/wallets/{name}/contracts/{keys,spend}`.

use std::{collections::BTreeMap, fmt};

use serde::{Deserialize, Deserializer, Serialize, de::Error as _};
use utoipa::ToSchema;

use crate::{AmountSat, HashHex};

/// The most secrets that one request shows.
pub const MAX_CONTRACT_SECRETS: usize = 100;

/// Makes a contract: `POST /v1/contracts`, from a template or from a policy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CompileContract {
    /// `escrow` (keys `buyer`, `seller`, `arbiter`), `vault` (`hot`, `recovery`), `inheritance` (`owner`, `heir`) or
    /// `swap` (`receiver`, `sender`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<String>,
    /// A policy, a miniscript or a `wsh(...)` descriptor instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(max_length = 8192)]
    pub policy: Option<String>,
    /// The public keys, at most 20, by the names that the contract has for them.
    #[serde(default)]
    pub keys: BTreeMap<String, String>,
    /// How long the hot key, the heir or the sender has to wait: `144` (blocks), `12h`, `30d`; or a deadline in UTC,
    /// such as `2030-01-31T12:00`. Only a deadline is independent of how fast blocks are made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay: Option<String>,
    /// The SHA256 of the secret of a swap, in hex.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hash: Option<String>,
}

/// A contract file, as `synod-wallet contract compile` writes it. Nothing in it is secret; every party keeps a copy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ContractFileBody {
    /// `synod-contract`.
    pub format: String,
    /// Its version.
    pub version: u64,
    /// The network.
    pub network: String,
    /// The template that it was made of.
    #[serde(default)]
    pub template: Option<String>,
    /// Where to pay.
    pub address: String,
    /// The descriptor, from which all other fields are derived.
    pub descriptor: String,
    /// The public keys by their names.
    pub keys: BTreeMap<String, String>,
    /// Its spending branches.
    #[serde(default)]
    pub branches: Vec<ContractFileBranch>,
}

/// A spending branch of a contract.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ContractFileBranch {
    /// Its name: those of its signers, joined by `+`.
    pub name: String,
    /// The spending conditions, in words.
    pub needs: String,
}

/// A public key of a wallet for contracts: the response of `POST /v1/wallets/{name}/contracts/keys`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ContractKeyBody {
    /// The key with its place in the wallet.
    pub key: String,
    /// Its number.
    pub index: u32,
}

/// Looks a contract up: `POST /v1/contracts/status`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LookUpContract {
    /// The contract file.
    pub contract: ContractFileBody,
}

/// The state of a contract.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ContractStatus {
    /// Its address.
    pub address: String,
    /// The template that it was made of.
    pub template: Option<String>,
    /// The height of the chain.
    pub height: u32,
    /// The contract's balance.
    pub amount_sat: AmountSat,
    /// Its coins, the oldest first.
    pub coins: Vec<ContractCoinBody>,
    /// Its spending branches.
    pub branches: Vec<ContractBranch>,
    /// Its spends, the oldest first.
    pub spent: Vec<ContractSpendBody>,
}

/// A coin of a contract.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ContractCoinBody {
    /// Its outpoint, `TXID:VOUT`.
    pub outpoint: String,
    /// Its amount.
    pub amount_sat: AmountSat,
    /// Its block's height; null while unconfirmed.
    pub height: Option<u32>,
}

/// A spending branch, and what it still needs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ContractBranch {
    /// Its name.
    pub name: String,
    /// The spending conditions, in words.
    pub needs: String,
    /// The required signers.
    pub signers: Vec<String>,
    /// The hashes whose secrets have to be shown, as `SHA256 HEX`.
    pub hashes: Vec<String>,
    /// True when it can spend a coin now, and pay the fee.
    pub is_open: bool,
    /// The conditions that the oldest coin is waiting for, unless another coin is free.
    pub waits: Vec<ContractWait>,
}

/// A condition that a coin is waiting for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "until", content = "value", rename_all = "lowercase")]
pub enum ContractWait {
    /// Its delay begins once a block has it.
    Confirmation,
    /// The height of the first block that can take it out.
    Block(u32),
    /// The time that the chain's clock has to reach, in Unix seconds.
    Time(u64),
}

/// A transaction that spent coins of a contract.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ContractSpendBody {
    /// Its id.
    pub txid: HashHex,
    /// The amount that it spent.
    pub amount_sat: AmountSat,
    /// Its block's height; null while unconfirmed.
    pub height: Option<u32>,
    /// The contract's secrets that it revealed, in hex.
    pub secrets: Vec<String>,
}

/// Spends all coins of a contract: `POST /v1/wallets/{name}/contracts/spend`.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SpendContract {
    /// The contract file.
    pub contract: ContractFileBody,
    /// The address that the coins go to; the fee comes out of them.
    pub to: String,
    /// Which branch, by its name; the one that this wallet can use, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub branch: Option<String>,
    /// The secrets that the branch needs, each as 64 hex digits.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "read_secrets"
    )]
    #[schema(max_items = 100)]
    pub secrets: Vec<String>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
    /// Addresses that get given amounts, such as an arbiter's ruling. `to` gets the rest, and pays the fee.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 100)]
    pub recipients: Vec<super::Recipient>,
}

/// Security: serde's own messages repeat what they refuse.
fn read_secrets<'de, D: Deserializer<'de>>(input: D) -> Result<Vec<String>, D::Error> {
    let read = Vec::deserialize(input);
    read.map_err(|_| D::Error::custom("`secrets` is a list of texts"))
}

impl fmt::Debug for SpendContract {
    /// Security: secrets never reach a log.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SpendContract")
            .field("address", &self.contract.address)
            .field("to", &self.to)
            .field("branch", &self.branch)
            .finish_non_exhaustive()
    }
}

/// The transaction that spends a contract's coins, or the PSBT that others have to sign.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SpentContract {
    /// The transaction's id.
    pub txid: HashHex,
    /// The amount that the recipient gets.
    pub amount_sat: AmountSat,
    /// The fee.
    pub fee_sat: AmountSat,
    /// True when it is fully signed and was broadcast.
    pub is_complete: bool,
    /// The transaction in hex; null while others have to sign.
    pub transaction: Option<String>,
    /// BIP174 in Base64 for the other signers; null when complete. It holds the secrets of a swap: do not give it to
    /// anyone who could claim funds with them.
    pub psbt: Option<String>,
    /// The required signers: all names of any one of these lists.
    pub must_sign: Vec<Vec<String>>,
    /// The coins that stay in the contract for now: repeat the request to spend them.
    pub coins_left: u32,
    /// Of a claim with a secret: that the other party's refund is open. A repeated request has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl fmt::Debug for SpentContract {
    /// Security: the PSBT of a swap holds its secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SpentContract")
            .field("txid", &self.txid)
            .field("must_sign", &self.must_sign)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_in_the_wrong_place_is_not_repeated() {
        let file = serde_json::json!(ContractFileBody::default());
        for secrets in [serde_json::json!("abab"), serde_json::json!([["abab"]])] {
            let body = serde_json::json!({"contract": file, "to": "x", "secrets": secrets});
            let refused = serde_json::from_str::<SpendContract>(&body.to_string());
            let message = refused.expect_err("no list of texts").to_string();
            assert!(!message.contains("abab"), "{message}");
        }
    }
}
