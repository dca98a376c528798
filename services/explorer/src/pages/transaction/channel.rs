//! The sentence that describes a transaction's role in a payment channel.

use synod_explorer_index::explore::ChannelStep;

use crate::pages::frame::parts::{Fact, fact};
use crate::texts::Texts;
use crate::views::transactions::page::TransactionView;

/// Explains in one sentence what a transaction does to a channel, also one that began with it and is closed by now.
pub(crate) fn explain(found: &TransactionView, t: &Texts) -> Option<Fact> {
    let step = ChannelStep::of(&found.tx.view.transaction).map(|step| sentence(step, t));
    let words = step.or(found.funds_channel.then_some(t.channel_funding))?;
    Some(fact(t.channel, words))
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
