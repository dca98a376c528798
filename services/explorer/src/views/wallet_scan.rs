//! The scan behind a wallet's page and statement.

use serde::Deserialize;
use synod_explorer_index::explore::{ExploreError, ScanTurn, WalletError, WalletScan};
use synod_explorer_index::snapshot::Snapshot;

use super::search::input::descriptors_in_file;
use super::secrets::contains_secret;
use crate::texts::Texts;
use crate::views::Views;

/// The same default and maximum as in the wallet, so that both show the same figures.
const DEFAULT_GAP: u32 = 500;

const MAX_GAP: u32 = 10_000;

pub(crate) const BAD_GAP: &str = "expected a gap limit from 1 to 10000";

/// The unused addresses in a row after which the scan of a branch stops.
#[derive(Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct GapLimit(pub(crate) u32);

impl TryFrom<String> for GapLimit {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let gap = text.trim().parse().ok();
        gap.filter(|gap| (1..=MAX_GAP).contains(gap))
            .map(Self)
            .ok_or(BAD_GAP)
    }
}

impl GapLimit {
    /// Continues a link's query with the gap limit, if the visitor has chosen one.
    pub(crate) fn parameter(gap_limit: Option<Self>) -> String {
        gap_limit.map_or_else(String::new, |gap| format!("&gap_limit={}", gap.0))
    }

    /// Reads the gap limit that an exported wallet needs, if that is above the default.
    pub(super) fn of_file(text: &str) -> Option<Self> {
        let file: serde_json::Value = serde_json::from_str(text).ok()?;
        let gap = u32::try_from(file["gap_limit"].as_u64()?).unwrap_or(MAX_GAP);
        (gap > DEFAULT_GAP).then_some(Self(gap.min(MAX_GAP)))
    }
}

/// A scanned wallet, with the state that the scan saw.
pub(crate) struct Scanned {
    pub(super) snapshot: Snapshot,
    pub(crate) wallet: WalletScan,
    /// Kept while the wallet's history is read, which can cost as much as the scan.
    pub(super) turn: ScanTurn,
}

/// Scans a descriptor, an extended public key or a named wallet. The inner error says what is wrong with the query.
pub(crate) async fn scan(
    explorer: &Views,
    query: &str,
    gap_limit: Option<GapLimit>,
    t: &Texts,
) -> Result<Result<Scanned, String>, ExploreError> {
    if contains_secret(query) {
        return Ok(Err(t.search_secret.to_owned()));
    }
    let exported = descriptors_in_file(query);
    let mut turn = explorer.state.scanner.turn().await?;
    let branches = match explorer.names.wallet(query) {
        Some(wallet) => wallet.branches.clone(),
        None => match turn.read(exported.as_deref().unwrap_or(query)).await? {
            Ok(branches) => branches,
            Err(error) => return Ok(Err(explain(error, t).to_owned())),
        },
    };
    let mut snapshot = explorer.snapshot().await?;
    let gap_limit = gap_limit
        .or(GapLimit::of_file(query))
        .map_or(DEFAULT_GAP, |it| it.0);
    let found = turn.scan(&mut snapshot, &branches, gap_limit).await?;
    Ok(found.map(|wallet| Scanned {
        snapshot,
        wallet,
        turn,
    }))
}

fn explain(error: WalletError, t: &Texts) -> &'static str {
    let t = &t.search_page;
    match error {
        WalletError::Key => t.invalid_key,
        WalletError::CutOff => t.cut_off,
        WalletError::Descriptor => t.invalid_descriptor,
        WalletError::Hardened => t.hardened,
        WalletError::Branches => t.too_many_branches,
        WalletError::Depth => t.too_deep,
    }
}
