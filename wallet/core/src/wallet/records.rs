//! Record transactions. Their author is the address that the first input spends, so each one spends a *marker*, a small coin
//! at the wallet's first receiving address, and creates the next. That also keeps one wallet's writes in order.

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Amount, FeeRate, OutPoint, Psbt, Script, Transaction},
};
use synod_records::Payload;

use super::{
    BuildError, ChainSize, Funding, Wallet,
    assemble::{Fee, Parts},
    build::OFFERED,
    funding::output,
    view::Coin,
};

/// The amount of a marker: above the dust limit of every address type.
const MARKER_AMOUNT: Amount = Amount::from_sat(1000);
/// The marker's position; the payload is the output before it.
const MARKER_VOUT: u32 = 1;
/// The most writes that are searched for a change of writers; beyond them one is assumed.
const MAX_SEARCHED_WRITES: usize = 1000;

/// Returns whether a transaction's first output is a record payload.
pub(super) fn is_record(transaction: &Transaction) -> bool {
    let first = transaction.output.first();
    first.is_some_and(|output| Payload::from_script(output.script_pubkey.as_bytes()).is_some())
}

impl Wallet {
    /// Returns the coin that the next write spends; `None` until a [`Payload::Marker`] has created one.
    pub fn record_marker(&self) -> Option<OutPoint> {
        let markers = self
            .view()
            .coins
            .values()
            .filter(|coin| self.is_marker(coin));
        let newest = markers.max_by_key(|coin| (coin.height.unwrap_or(u32::MAX), coin.outpoint));
        newest.map(|coin| coin.outpoint)
    }

    /// Returns whether this wallet may have changed a store's writers since its marker was `earlier`.
    pub fn has_changed_writers(&self, store: &str, earlier: Option<OutPoint>) -> bool {
        let mut marker = self.record_marker();
        for _ in 0..MAX_SEARCHED_WRITES {
            if marker == earlier {
                return false;
            }
            let Some(write) = marker.and_then(|marker| self.transaction(marker.txid)) else {
                break;
            };
            let scripts = write
                .output
                .iter()
                .map(|output| output.script_pubkey.as_bytes());
            marker = match Payload::find(scripts) {
                Some(Payload::SetWriters { store: name, .. }) if name == store => break,
                Some(Payload::Marker) | None => None,
                Some(_) => write.input.first().map(|input| input.previous_output),
            };
        }
        true
    }

    /// Returns whether a coin is left out of payments: its owner has frozen it, or it is a marker.
    pub(super) fn is_frozen(&self, coin: &Coin) -> bool {
        self.frozen.contains(&coin.outpoint) || self.is_marker(coin)
    }

    fn is_marker(&self, coin: &Coin) -> bool {
        if (coin.keychain, coin.index, coin.outpoint.vout)
            != (KeychainKind::External, 0, MARKER_VOUT)
        {
            return false;
        }
        if let Some(settled) = self.settled_coins(coin.outpoint.txid) {
            return settled.spends_own_coins && is_record(&settled.transaction);
        }
        let known = self.view().get(coin.outpoint.txid);
        known.is_some_and(|it| self.spends_own_coins(&it.transaction) && is_record(&it.transaction))
    }

    /// Builds a transaction with a payload's script. It spends `marker` first; only a [`Payload::Marker`] needs none.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn build_record(
        &self,
        payload: &Script,
        marker: Option<OutPoint>,
        fee_rate: FeeRate,
    ) -> Result<Psbt, BuildError> {
        let other = |error: &dyn std::error::Error| BuildError::Other(error.to_string());
        let writer = self.descriptors.script_at(KeychainKind::External, 0);
        let writer = writer.map_err(|error| other(&error))?;
        // The author is public anyway, and a new address for each write would slow down every sync.
        let change = self.descriptors.script_at(KeychainKind::Internal, 0);
        let change = change.map_err(|error| other(&error))?;
        let marker = marker.as_slice();
        let (named, mut spendable) = (self.named_coins(marker)?, self.spendable_coins(&[]));
        let crowded = self.crowded_coins(ChainSize {
            count: 1,
            size_vb: payload.len() as u64,
        });
        spendable.sort_by_key(|coin| crowded.contains_key(&coin.outpoint));
        let adds_no_parent = |coin: &&Coin| {
            coin.height.is_some() || marker.iter().any(|it| it.txid == coin.outpoint.txid)
        };
        let preferred = spendable.iter().copied().find(adds_no_parent);
        // The largest such coin usually pays alone, and the fields of a PSBT are in the order given.
        let funding = Funding {
            is_repeatable: true,
            ..Funding::default()
        };
        let build = |optional| {
            let parts = Parts {
                required: named.clone(),
                foreign: Vec::new(),
                optional,
                outputs: vec![
                    output(Amount::ZERO, payload.to_owned()),
                    output(MARKER_AMOUNT, writer.clone()),
                ],
                change: change.clone(),
                fee: Fee::Rate(fee_rate),
            };
            self.assemble(parts, &funding)
        };
        let built = build(Vec::from_iter(preferred))
            .or_else(|_| build(spendable.iter().take(OFFERED).copied().collect()));
        built.map_err(|error| self.with_incoming(error))
    }
}
