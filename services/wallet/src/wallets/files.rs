//! The names in the service's wallet directory.

use synod_wallet_offline::home::{
    CONTRACTS_ENDING, DATABASE_ENDING, HIDDEN_ENDINGS, KEYSTORE_ENDING, SCRATCH_ENDING,
    TOKENS_ENDING, UNPUBLISHED_ENDING, WATCH_ONLY_ENDING,
};

use super::{journal, summaries, test_wallets};

const ENDINGS: [&str; 11] = [
    KEYSTORE_ENDING,
    WATCH_ONLY_ENDING,
    DATABASE_ENDING,
    ".sqlite-mark",
    ".sqlite-mark.synced",
    CONTRACTS_ENDING,
    UNPUBLISHED_ENDING,
    TOKENS_ENDING,
    journal::ENDING,
    test_wallets::WALLET_ENDING,
    test_wallets::STARTUP_FILE,
];

/// Returns whether a file in the wallet directory is the service's. Snapshots of `synod up` copy only these,
/// and `synod down --delete` deletes only these.
pub fn is_wallet_file(name: &str) -> bool {
    let has_ending = |endings: &[&str]| endings.iter().any(|ending| name.ends_with(ending));
    let is_hidden = name.starts_with('.');
    has_ending(&ENDINGS)
        || (is_hidden
            && (has_ending(&HIDDEN_ENDINGS) || has_ending(&[summaries::FILE, SCRATCH_ENDING])))
}
