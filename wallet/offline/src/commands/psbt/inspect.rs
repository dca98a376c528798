//! `psbt inspect`: the review of `psbt sign`, without a signature. What only a locked keystore could decide is reported as unchecked.

use serde_json::json;
use synod_wallet_core::{
    bitcoin::Psbt,
    keystore::{Revealed, SignedRecord},
    psbt::{self, ChainState, Context, Finding, Overrides, Review},
};

use super::{
    InspectArgs, PublicWallet, Session, adopt_ticker, batch, missing_signatures, missing_text,
    name_paid_wallets, render, render_batch, shared, sign_shared::known_revealed, wallet_for,
};
use crate::{
    exit::{Exit, Failure},
    home::WalletKind,
    output::Output,
};

const UNCHECKED_HISTORY: &str = "whether this replaces or repeats a transaction that was signed before: the keystore is locked, \
    and `psbt sign` unlocks it";

/// What the signers' keystores have recorded: the transactions that they signed, and the addresses in use.
#[derive(Debug, Default)]
struct Memory {
    signed: Vec<SignedRecord>,
    revealed: Revealed,
}

/// Runs `psbt inspect` on a decoded PSBT or batch.
///
/// # Errors
/// When the wallet that was named cannot be read, or signatures are missing that `args` require.
pub fn inspect(
    session: &Session,
    args: &InspectArgs,
    psbts: Vec<Psbt>,
    chain_state: ChainState,
) -> Result<Output, Failure> {
    adopt_ticker(&psbts);
    let public = wallet_for(session, &psbts[0])?;
    let is_complete = match &psbts[..] {
        [only] => psbt::finalize(only.clone()).is_ok(),
        all => batch::check_complete(all, args.require_complete)?,
    };
    if args.require_complete && !is_complete {
        let message = "the PSBT is not fully signed";
        return Err(Failure::new(Exit::Incomplete, "psbt-incomplete", message));
    }
    let (reviews, unchecked) = review_all(session, public.as_ref(), psbts, chain_state);
    let (mut data, mut text) = match &reviews[..] {
        [only] => (json!(only), render(session, only)),
        all => (json!({"reviews": all}), render_batch(session, all)),
    };
    data["is_complete"] = json!(is_complete);
    data["wallet"] = json!(public.as_ref().map(|public| public.name.as_str()));
    data["unchecked"] = json!(unchecked);
    for line in unchecked {
        text = format!("{text}\nunchecked    {line}");
    }
    if let Some(missing) = reviews.iter().filter_map(Review::missing_signatures).max() {
        data["missing_signatures"] = json!(missing);
        text = format!("{text}\n{}", missing_text(missing, is_complete));
    }
    if public.is_none() {
        text.push_str("\nno wallet is selected: all inputs and outputs count as foreign");
    }
    Ok(Output::new(data, text))
}

/// Returns the reviews, and what could not be checked.
fn review_all(
    session: &Session,
    public: Option<&PublicWallet>,
    psbts: Vec<Psbt>,
    chain_state: ChainState,
) -> (Vec<Review>, Vec<String>) {
    let memory = match public {
        Some(public) => recall(session, public, &psbts[0]),
        None => Some(Memory::default()),
    };
    let is_locked = memory.is_none();
    let Memory { signed, revealed } = memory.unwrap_or_default();
    let review = |psbts: Vec<Psbt>, revealed: Revealed| {
        let context = Context {
            descriptors: public.map(|public| &public.descriptors),
            signed: &signed,
            revealed: revealed.max_each(chain_state.revealed),
        };
        match <[Psbt; 1]>::try_from(psbts) {
            Ok([only]) => {
                let mut review = psbt::review(only, context);
                review.set_chain_state(chain_state);
                vec![review]
            }
            Err(all) => psbt::review_batch(all, context, chain_state),
        }
    };
    let (mut reviews, mut unchecked) = (review(psbts, revealed), Vec::new());
    if is_locked {
        unchecked.push(UNCHECKED_HISTORY.to_owned());
        if let Some(index) = farthest_index(&reviews) {
            let psbts = reviews.iter().map(|it| it.psbt().clone()).collect();
            let (external, internal) = (index, index);
            reviews = review(psbts, Revealed { external, internal });
            unchecked.push(format!(
                "whether this wallet's address {index} is too far ahead to be found again: `psbt sign` counts from the last \
                 one that it has signed for, and may refuse it"
            ));
        }
    }
    for review in &mut reviews {
        let is_foreign = public.is_some() && review.inputs.iter().all(|it| !it.is_own);
        if is_foreign && review.refusals(Overrides::default()).is_empty() {
            review.findings.push(Finding::NothingToSign);
        }
    }
    name_paid_wallets(session, &mut reviews);
    (reviews, unchecked)
}

/// Reads the keystores that `psbt sign` would open, if their password needs no prompt; `None` if they stay locked.
fn recall(session: &Session, public: &PublicWallet, psbt: &Psbt) -> Option<Memory> {
    let shared = shared::find(session, psbt).ok()?;
    let has_keystore = match &shared {
        Some(shared) => !shared.signers.is_empty(),
        None => public.wallet_kind == WalletKind::Keys && session.seeded.is_none(),
    };
    if !has_keystore {
        return Some(Memory::default());
    }
    if session.password.is_prompted() {
        return None;
    }
    let Some(shared) = shared else {
        let keystore = session.keystore().ok()?;
        return Some(Memory {
            signed: keystore.payload().signed().to_vec(),
            revealed: keystore.payload().revealed(),
        });
    };
    let missing = missing_signatures(psbt, &shared).max(1);
    let keystores = shared
        .without_signed(psbt)
        .unlock(session, missing)
        .ok()?
        .keystores;
    let signed = keystores.iter().flat_map(|it| it.payload().signed());
    Some(Memory {
        signed: signed.cloned().collect(),
        revealed: known_revealed(&public.descriptors, &keystores),
    })
}

/// Returns the highest index of the wallet's outputs that seem too far ahead.
fn farthest_index(reviews: &[Review]) -> Option<u32> {
    let findings = reviews.iter().flat_map(|it| &it.findings);
    let indexes = findings.filter_map(|it| match it {
        Finding::FarIndex(_, index) | Finding::BeyondScan(_, index) => Some(*index),
        _ => None,
    });
    indexes.max()
}
