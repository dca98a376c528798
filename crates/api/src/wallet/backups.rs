//! Backups and sweeps.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{AmountSat, HashHex};

/// The request header of `POST /v1/wallets/{name}/restore/file` with the percent-encoded passphrase.
pub const BACKUP_PASSPHRASE_HEADER: &str = "backup-passphrase";
/// The response header of `POST /v1/wallets/{name}/backup/file` with one warning.
pub const BACKUP_WARNING_HEADER: &str = "backup-warning";

/// Requests a backup: `POST /v1/wallets/{name}/backup`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateBackup {
    /// Encrypts the backup: the wallet's passphrase, or a new one for a wallet without keys.
    pub passphrase: String,
}

/// An encrypted backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BackupBody {
    /// The file that `synod-wallet backup` writes, in Base64.
    pub backup: String,
    /// Warnings about data that needs a separate backup.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// Makes a wallet from a backup: `POST /v1/wallets/{name}/restore`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RestoreBackup {
    /// The backup file in Base64.
    pub backup: String,
    /// The passphrase that it is encrypted with.
    pub passphrase: String,
}

/// Moves the coins of private keys into a wallet: `POST /v1/wallets/{name}/sweep`.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SweepKeys {
    /// Private keys (WIF) or descriptors with private keys, one per line. They are not stored.
    pub keys: String,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
    /// Unused addresses after which the scan of a descriptor stops; 500, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 10_000)]
    pub gap_limit: Option<u32>,
    /// True to only get the amounts: nothing is signed or sent.
    #[serde(default)]
    pub dry_run: bool,
}

/// A sweep.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SweepBody {
    /// The transaction's id; null in a dry run.
    pub txid: Option<HashHex>,
    /// The wallet's address that receives the coins.
    pub address: String,
    /// The amount received.
    pub amount_sat: AmountSat,
    /// The fee.
    pub fee_sat: AmountSat,
    /// The number of coins that are swept.
    pub coins: u32,
    /// The number of coins that stay: immature, worth less than their fee, or too many for one transaction.
    pub coins_left: u32,
    /// True if the scan stopped at 100,000 addresses of a descriptor. Later ones may hold coins, so keep the keys. Absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub scan_incomplete: bool,
}

// Security: passphrases and keys never reach a log.
impl std::fmt::Debug for CreateBackup {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CreateBackup").finish_non_exhaustive()
    }
}

impl std::fmt::Debug for RestoreBackup {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RestoreBackup").finish_non_exhaustive()
    }
}

impl std::fmt::Debug for SweepKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SweepKeys").finish_non_exhaustive()
    }
}
