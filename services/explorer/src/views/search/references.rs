//! Search by a payment reference.

use serde::Serialize;
use synod_explorer_index::explore::{ExploreError, TxStatus, TxView};
use synod_explorer_index::snapshot::Snapshot;
use synod_references::Reference;
use utoipa::ToSchema;

use super::{Hit, HitKind, MAX_HITS};
use crate::views::Views;
use crate::views::scripts::address_of;
use crate::views::transactions::references;

/// In the mempool, in a block, in a final block, beaten by a transaction that spends the same coins, or lost otherwise.
#[derive(Clone, Copy, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = ReferencedPaymentState)]
pub(crate) enum PaymentState {
    Unconfirmed,
    Confirmed,
    Final,
    Replaced,
    Dropped,
}

/// An output with a reference. Anyone can publish any reference, so check the recipient, the amount and the state.
#[derive(Serialize, ToSchema)]
pub(crate) struct ReferencedPayment {
    /// Its index in the transaction.
    vout: u32,
    /// The recipient; null for a script without an address.
    pub(crate) address: Option<String>,
    /// The recipient's name; null if it has none.
    pub(crate) name: Option<String>,
    /// The amount.
    pub(crate) amount_sat: i64,
    /// Where the transaction is.
    pub(crate) state: PaymentState,
}

/// Finds the outputs whose whole reference is a text.
pub(super) async fn find(
    explorer: &Views,
    snapshot: &mut Snapshot,
    text: &str,
) -> Result<Vec<Hit>, ExploreError> {
    let mut hits = Vec::new();
    let Ok(wanted) = text.parse::<Reference>() else {
        return Ok(hits);
    };
    for view in snapshot
        .txs_with_reference(&wanted, MAX_HITS as u32)
        .await?
    {
        let (state, given) = (state(snapshot, &view).await?, references(&view.transaction));
        for (vout, output) in (0_u32..).zip(view.transaction.outputs()) {
            if given.get(&(vout as usize)) == Some(&wanted) {
                let address = address_of(output.script_pubkey.as_bytes());
                let mut hit = Hit::output(HitKind::Payment, view.transaction.outpoint(vout));
                hit.payment = Some(ReferencedPayment {
                    vout,
                    name: address.as_deref().and_then(|it| explorer.names.of(it)),
                    address,
                    amount_sat: output.value.sat(),
                    state,
                });
                hits.push(hit);
            }
        }
        if hits.len() > MAX_HITS {
            break;
        }
    }
    Ok(hits)
}

async fn state(snapshot: &mut Snapshot, view: &TxView) -> Result<PaymentState, ExploreError> {
    Ok(match view.status {
        TxStatus::Mempool { .. } => PaymentState::Unconfirmed,
        TxStatus::Confirmed { number, .. } => match snapshot.pool.final_height {
            Some(last) if number.height() <= last => PaymentState::Final,
            _ => PaymentState::Confirmed,
        },
        TxStatus::Stale | TxStatus::Left { .. } => {
            match snapshot.conflict(&view.transaction).await? {
                Some(_) => PaymentState::Replaced,
                None => PaymentState::Dropped,
            }
        }
    })
}
