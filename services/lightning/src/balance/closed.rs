//! Finds out which claims on a closed channel are still pending: those whose output is unspent.
//!
//! A spent one has gone to the wallet, which counts it from the mempool on, or to the other side, as the penalty for an
//! old state does. The library keeps listing either until it has enough confirmations.

use esplora_client::Error;
use ldk_node::bitcoin::{OutPoint, Witness};
use lightning::ln::types::ChannelId;
use synod_api::lightning::PendingState;

use super::Lines;
use crate::chain::Chain;
use crate::state::State;

/// What the explorer shows of a closed channel.
pub(super) enum Closing {
    /// It has no closing transaction, or does not respond.
    Unknown,
    /// The closing transaction pays the wallet.
    InWallet,
    /// The amounts of the outputs that still lock funds of the channel.
    Unspent(Vec<u64>),
}

impl Closing {
    /// Looks a channel up.
    pub(super) async fn find(state: &State, channel: ChannelId, lines: &Lines) -> Self {
        let Some(funding) = state.store.funding(channel) else {
            return Self::Unknown;
        };
        let mut claims = lines.0.iter().filter(|it| it.channel == Some(channel));
        let is_revoked = claims.any(|it| it.state == PendingState::Penalty);
        let found = Self::of_funding(&state.chain, funding, is_revoked).await;
        found.unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot get the state of a closed channel from the explorer");
            Self::Unknown
        })
    }

    async fn of_funding(chain: &Chain, funding: OutPoint, is_revoked: bool) -> Result<Self, Error> {
        let Some(txid) = chain.spender(funding).await? else {
            return Ok(Self::Unknown);
        };
        if chain.is_in_wallet(txid) {
            return Ok(Self::InWallet);
        }
        let outputs = chain.esplora.get_tx_no_opt(&txid).await?.output;
        let statuses = chain.esplora.get_tx_outspends(&txid).await?;
        let mut unspent = Vec::new();
        for (output, status) in outputs.iter().zip(statuses) {
            let is_locked = match status.txid.zip(status.vin) {
                None => true,
                Some((txid, vin)) => {
                    // An HTLC transaction locks the amount again, in the output with its input's index.
                    let vout = u32::try_from(vin).unwrap_or(u32::MAX);
                    let inputs = chain.esplora.get_tx_no_opt(&txid).await?.input;
                    let input = inputs.get(vout as usize);
                    // This node's own has an input of the wallet for its fee. The peer's pays the peer, unless it is revoked.
                    input.is_some_and(|it| is_htlc_transaction(&it.witness))
                        && (is_revoked || inputs.len() == 1 || chain.is_in_wallet(txid))
                        && chain.spender(OutPoint { txid, vout }).await?.is_none()
                }
            };
            if is_locked {
                unspent.push(output.value.to_sat());
            }
        }
        Ok(Self::Unspent(unspent))
    }

    /// Removes the channel's lines that are not pending any more. The library names no outputs, so amounts identify them.
    pub(super) fn remove_spent(mut self, channel: ChannelId, lines: &mut Lines) {
        lines.0.retain(|line| match &mut self {
            _ if line.channel != Some(channel) => true,
            _ if line.sat == 0 || line.is_cooperative => false,
            Self::Unknown => true,
            Self::InWallet => false,
            // It includes payments that have outputs of their own.
            Self::Unspent(_) if line.is_whole_channel => true,
            Self::Unspent(amounts) => {
                let found = amounts.iter().position(|it| *it == line.sat);
                found.map(|it| amounts.swap_remove(it)).is_some()
            }
        });
    }
}

/// Returns whether an input is that of an HTLC-success or HTLC-timeout transaction: an empty item, two signatures, the
/// preimage or an empty item, and the script (BOLT 3). All other spends of a commitment's outputs have at most three items.
fn is_htlc_transaction(witness: &Witness) -> bool {
    witness.len() == 5
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::balance::Line;

    const CLOSED: ChannelId = ChannelId([1; 32]);

    fn line(sat: u64) -> Line {
        Line::new(Some(CLOSED), sat, PendingState::Waiting)
    }

    fn kept(closing: Closing, lines: Vec<Line>) -> Vec<u64> {
        let mut lines = Lines(lines);
        closing.remove_spent(CLOSED, &mut lines);
        lines.0.iter().map(|it| it.sat).collect()
    }

    #[test]
    fn each_unspent_output_keeps_one_line() {
        let lines = || vec![line(900), line(500), line(500)];
        let unspent = |amounts: &[u64]| kept(Closing::Unspent(amounts.to_vec()), lines());
        assert_eq!(unspent(&[330, 500, 500, 900]), [900, 500, 500]);
        assert_eq!(unspent(&[330, 500]), [500], "a penalty took the 900");
        assert_eq!(unspent(&[330]), [0; 0]);
        assert_eq!(kept(Closing::Unknown, lines()), [900, 500, 500]);
    }

    #[test]
    fn an_unconfirmed_close_is_pending_unless_it_pays_the_wallet() {
        let lines = || {
            let whole = Line {
                is_whole_channel: true,
                ..line(900)
            };
            vec![whole, Line::new(None, 7, PendingState::Sweeping)]
        };
        assert_eq!(kept(Closing::Unknown, lines()), [900, 7]);
        assert_eq!(kept(Closing::Unspent(vec![400, 500]), lines()), [900, 7]);
        assert_eq!(kept(Closing::InWallet, lines()), [7]);
    }

    #[test]
    fn a_confirmed_cooperative_close_is_not_pending_without_the_explorer_either() {
        let cooperative = Line {
            is_cooperative: true,
            ..line(900)
        };
        assert_eq!(kept(Closing::Unknown, vec![cooperative]), [0; 0]);
    }
}
