//! Finds what a visitor has typed.
//!
//! Security: anyone can choose the name of a validator or a store, the key of a record, a timestamp or a payment reference. So
//! these hide neither other results nor a warning, and references rank last.

mod hit;
mod ids;
pub(crate) mod input;
mod keys;
mod references;

use std::collections::HashSet;

use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::hex;

pub(crate) use self::hit::{Hit, HitKind};
use self::input::Input;
use self::keys::Keys;
pub(crate) use self::references::PaymentState;
use super::records;
use super::secrets::contains_secret;
use super::wallet_scan::GapLimit;
use crate::texts::Texts;
use crate::views::Views;

/// The matches that are listed, and the payments after them; a warning says when there are more.
const MAX_HITS: usize = 20;

/// The result of a search.
#[derive(Default)]
pub(crate) struct Outcome {
    /// The matches, the best first.
    pub(crate) hits: Vec<Hit>,
    /// What is wrong with the input, or that the list is incomplete.
    pub(crate) warning: Option<&'static str>,
    /// The reference of the payments among the matches.
    pub(crate) reference: String,
    /// Whether the only match is surely what the visitor means.
    is_certain: bool,
}

impl Outcome {
    /// The outcome for input with seed words or a private key.
    pub(crate) fn of_secret(t: &Texts) -> Self {
        Self {
            warning: Some(t.search_secret),
            ..Self::default()
        }
    }

    /// Returns the page that the search leads to without a list.
    pub(crate) fn destination(&self) -> Option<&str> {
        match self.hits.as_slice() {
            [only] if self.is_certain && self.warning.is_none() => Some(&only.page),
            _ => None,
        }
    }

    /// Drops repetitions, and the matches past the limit.
    fn shorten(&mut self, t: &Texts) {
        let mut pages = HashSet::new();
        self.hits
            .retain(|hit| pages.insert((hit.page.clone(), hit.id.clone())));
        if self.hits.len() > MAX_HITS {
            self.hits.truncate(MAX_HITS);
            self.warning = Some(t.lists.more_matches);
        }
    }
}

/// Searches for ids, wallets, keys, names, records and payment references.
pub(crate) async fn resolve(
    explorer: &Views,
    typed: &str,
    t: &Texts,
) -> Result<Outcome, ExploreError> {
    if contains_secret(typed) {
        return Ok(Outcome::of_secret(t));
    }
    let input = Input::new(typed);
    if let Some(wallet) = input::wallet(&input) {
        return Ok(Outcome {
            hits: vec![Hit::wallet(wallet, GapLimit::of_file(&input.text))],
            is_certain: true,
            ..Outcome::default()
        });
    }
    let mut snapshot = explorer.snapshot().await?;
    let mut outcome = ids::find(explorer, &mut snapshot, &input, t).await?;
    let store = records::find(&mut snapshot, &input.id).await?;
    let (mut records, mut payments) = (Vec::new(), Vec::new());
    for text in input.literal_texts() {
        records.extend(find_records(&mut snapshot, text).await?);
        if payments.is_empty() {
            payments = references::find(explorer, &mut snapshot, text).await?;
            text.clone_into(&mut outcome.reference);
        }
    }
    let timestamps = match hex::decode_array(&input.id) {
        Ok(hash) if outcome.hits.is_empty() => {
            snapshot.timestamps_of(&hash, MAX_HITS as u32 + 1).await?
        }
        _ => Vec::new(),
    };
    drop(snapshot);
    let mut labels = Vec::new();
    if outcome.hits.is_empty() || input.may_be_name() {
        labels = add_keys_and_names(explorer, &input, &mut outcome, t).await?;
    }
    if outcome.hits.is_empty() {
        outcome.warning = outcome.warning.or(input::refusal(&input.id, t));
        let label = explorer.names.of(&input.id);
        labels.extend(label.map(|_| Hit::new(HitKind::Name, input.id.clone())));
    }
    let store = store.map(|_| Hit::new(HitKind::Store, input.id.clone()));
    outcome.is_certain = !outcome.hits.is_empty() || store.is_some();
    outcome
        .hits
        .extend(labels.into_iter().chain(store).chain(records));
    if !timestamps.is_empty() {
        outcome.warning = Some(t.search_page.timestamps);
    }
    outcome.hits.extend(
        timestamps
            .iter()
            .map(|it| Hit::new(HitKind::Transaction, it.transaction.txid().to_string())),
    );
    outcome.shorten(t);
    if payments.len() > MAX_HITS {
        outcome.warning = outcome.warning.or(Some(t.search_page.more_payments));
    }
    outcome.hits.extend(payments.into_iter().take(MAX_HITS));
    if outcome.hits.is_empty() {
        outcome.warning = outcome.warning.or(input.why_not_found(t));
    }
    for hit in &mut outcome.hits {
        hit.add_name(&explorer.names);
    }
    Ok(outcome)
}

/// Adds the wallets, validators and members that match, and returns what has a matching label.
async fn add_keys_and_names(
    explorer: &Views,
    input: &Input,
    outcome: &mut Outcome,
    t: &Texts,
) -> Result<Vec<Hit>, ExploreError> {
    let keys = Keys::fetch(explorer).await;
    let wallet = explorer.names.wallet(&input.text);
    let wallet = wallet.map(|_| Hit::new(HitKind::Wallet, input.text.clone()));
    outcome.hits.extend(wallet);
    if let Some(part) = &input.part {
        outcome.hits.extend(keys.matching(explorer, part));
    }
    let namesakes = keys.validators_named(&input.text);
    let has_namesakes = !namesakes.is_empty();
    outcome.hits.extend(namesakes);
    let labels = keys
        .labeled(explorer, &input.text, outcome.hits.is_empty())
        .await?;
    let all = outcome.hits.iter().chain(&labels);
    if has_namesakes && all.map(|hit| &hit.page).collect::<HashSet<_>>().len() > 1 {
        outcome.warning = Some(t.staking.unverified_names);
    }
    Ok(labels)
}

async fn find_records(snapshot: &mut Snapshot, key: &str) -> Result<Vec<Hit>, ExploreError> {
    let stores = snapshot.stores_with_key(key, MAX_HITS as u32).await?;
    Ok(stores.iter().map(|store| Hit::record(store, key)).collect())
}
