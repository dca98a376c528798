//! Testing or submitting transactions together, with a limit on their fee rate: `POST /v1/mempool/admit`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{AmountSat, HashHex, HexBytes};

/// The highest fee rate of a broadcast that names no limit, in satoshis per 1000 virtual bytes, as in Bitcoin Core.
pub const DEFAULT_FEE_LIMIT: u32 = 10_000_000;
/// The `max_fee_sat_kvb` that allows any fee.
pub const NO_FEE_LIMIT: u32 = u32::MAX;

/// Transactions to test or submit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"dry_run": true, "transactions": [
    "020000000111111111111111111111111111111111111111111111111111111111111111110000000000fdffffff01e803000000000000160014751e76e8199196d454941c45d1b3a323f1433bd600000000",
]}))]
pub struct Admit {
    /// 1 to 25 transactions, parents first.
    #[schema(min_items = 1, max_items = 25)]
    pub transactions: Vec<HexBytes>,
    /// True to change nothing; each transaction must then pay for itself.
    #[serde(default)]
    pub dry_run: bool,
    /// Rejects a transaction with a higher fee rate, in satoshis per 1000 virtual bytes. The default is 10,000,000, unless the
    /// network's minimum is that high; 4294967295 allows any fee.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_fee_sat_kvb: Option<u32>,
}

/// What became of the transactions, or would.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Admitted {
    /// Bitcoin Core's reject string for the package; null when all were accepted.
    pub code: Option<String>,
    /// One result for each transaction, in the order of the request.
    pub results: Vec<Admission>,
}

/// The result for one transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "status", rename_all = "kebab-case")]
pub enum Admission {
    /// It was accepted.
    Accepted {
        /// Its virtual size in vbytes.
        vsize: u32,
        /// Its fee.
        fee_sat: AmountSat,
        /// The fee rate at which it was evaluated, in satoshis per 1000 virtual bytes.
        effective_fee_sat_kvb: i64,
        /// The wtxids of the transactions that share this rate.
        effective_includes: Vec<HashHex>,
        /// The transactions that it replaces.
        replaced: Vec<HashHex>,
    },
    /// It was in the mempool before.
    InMempool {
        /// Its virtual size in vbytes.
        vsize: u32,
        /// Its fee.
        fee_sat: AmountSat,
    },
    /// It is in the mempool with another witness.
    OtherWitness {
        /// The wtxid of that entry.
        wtxid: HashHex,
    },
    /// It was rejected.
    Rejected {
        /// Bitcoin Core's reject string.
        code: String,
        /// The reason as a sentence.
        detail: String,
        /// Bitcoin Core's message for the script error, where a script failed.
        script_message: Option<String>,
    },
    /// It was not validated, because the package was rejected first.
    NotValidated,
}
