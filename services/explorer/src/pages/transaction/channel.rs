//! The sentence that describes a transaction's role in a payment channel.

use synod_explorer_index::explore::{ChannelStep, ExploreError, Outspend};
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::Transaction;

use crate::pages::frame::parts::{Fact, fact};
use crate::texts::Texts;

/// The outputs whose spenders are looked at for a channel that they closed.
const MAX_FUNDED: usize = 8;

/// Explains in one sentence what a transaction does to a channel, also one that began with it and is closed by now.
pub(crate) async fn explain(
    snapshot: &mut Snapshot,
    transaction: &Transaction,
    spends: &[Option<Outspend>],
    t: &Texts,
) -> Result<Option<Fact>, ExploreError> {
    if let Some(step) = ChannelStep::of(transaction) {
        return Ok(Some(fact(t.channel, sentence(step, t))));
    }
    for spend in spends.iter().take(MAX_FUNDED).flatten() {
        let Some(spender) = snapshot.tx(spend.txid).await? else {
            continue;
        };
        let spender = &spender.transaction;
        let input = spender.inputs().get(spend.vin as usize);
        let step = input.and_then(|it| ChannelStep::of_input(it, spender.lock_time()));
        if step == Some(ChannelStep::ForcedClose) {
            return Ok(Some(fact(t.channel, t.channel_funding)));
        }
    }
    Ok(None)
}

fn sentence(step: ChannelStep, t: &Texts) -> &'static str {
    match step {
        ChannelStep::Penalty => t.channel_penalty,
        ChannelStep::ForcedClose => t.channel_forced,
        ChannelStep::PaymentTaken => t.channel_taken,
        ChannelStep::PaymentReturned => t.channel_returned,
        ChannelStep::DelayOver => t.channel_delay_over,
        ChannelStep::OtherSide => t.channel_other_side,
        ChannelStep::HigherFee => t.channel_fee,
        ChannelStep::AgreedClose => t.channel_agreed,
    }
}
