//! Sweeping private keys into a wallet: finding their coins, the review, and sending.

mod error;

use std::collections::{BTreeMap, HashMap, HashSet};

use synod_api::wallet::SweepBody;
use synod_wallet_core::{
    bdk_wallet::{KeychainKind, miniscript::psbt::PsbtExt as _},
    bitcoin::{Amount, FeeRate, OutPoint, Psbt, ScriptBuf, Transaction, Txid},
    keystore::Revealed,
    psbt::{self, Context, Review},
    sweep::{KeyPlace, MAX_SWEEP_ADDRESSES, Sweep, SweepCoin, SweepError, SweepKeys},
};

pub use self::error::SweepingError;
use crate::{
    explorer::Explorer,
    hot::HotWallet,
    request::{Purpose, Request},
    responses::{amount, count},
};

/// Unused addresses after which the scan of a descriptor stops, unless another number is given.
pub const DEFAULT_GAP: u32 = psbt::RECOVERY_GAP;
/// The largest gap limit.
pub const MAX_GAP: u32 = 10_000;

/// A sweep that was reviewed and is not signed yet.
#[derive(Debug)]
pub struct PreparedSweep {
    keys: SweepKeys,
    sweep: Sweep,
    /// The review of the unsigned transaction.
    pub review: Review,
    /// The response, still without a txid.
    pub body: SweepBody,
    /// Whether it leaves coins that a later sweep can take. Those that are worth less than their own fee do not count.
    pub has_rest: bool,
}

impl PreparedSweep {
    /// Finds the coins of some keys and builds the transaction that pays them to a new address of the wallet, which
    /// a dry run does not reveal.
    pub async fn new(
        (wallet, explorer): (&HotWallet, &Explorer),
        keys: &str,
        fee_rate: FeeRate,
        gap: u32,
        is_dry_run: bool,
    ) -> Result<Self, SweepingError> {
        let keys = SweepKeys::parse(keys)?;
        let FoundCoins {
            coins: all,
            deferred,
            unconfirmed,
            is_cut_off,
        } = find_coins(explorer, &keys, gap).await?;
        wallet.check_fee_rate(Some(explorer), fee_rate).await?;
        let found = all.len() + deferred;
        let parents: Vec<Txid> = unconfirmed.keys().copied().collect();
        wallet
            .fetch_ancestors(Some(explorer), parents, false)
            .await?;
        // Anyone can send a small coin in a large transaction that pays little.
        let costly: Vec<Txid> = wallet
            .read_about(&[], |wallet| {
                let is_costly =
                    |txid: &Txid| unconfirmed[txid] <= wallet.ancestor_fee([*txid], fee_rate);
                unconfirmed.keys().copied().filter(is_costly).collect()
            })
            .await?;
        let mut coins = all.clone();
        coins.retain(|coin| !costly.contains(&coin.previous.compute_txid()));
        let descriptors = wallet.descriptors();
        let build = |index, ancestor_fee| -> Result<Sweep, SweepingError> {
            let script = descriptors.script_at(KeychainKind::External, index)?;
            Sweep::build(&keys, coins.clone(), script, fee_rate, ancestor_fee)
                .map_err(SweepingError::Keys)
        };
        let mut index = wallet.read_recent(|it| it.revealed().external).await?;
        let mut sweep = build(index, Amount::ZERO)?;
        let mut parents: Vec<Txid> = sweep
            .psbt()
            .unsigned_tx
            .input
            .iter()
            .map(|input| input.previous_output.txid)
            .collect();
        parents.retain(|txid| unconfirmed.contains_key(txid));
        let ancestor_fee = wallet
            .read_about(&[], |wallet| wallet.ancestor_fee(parents, fee_rate))
            .await?;
        sweep = build(index, ancestor_fee)?;
        if !is_dry_run {
            // Another operation may have revealed that address meanwhile.
            index = wallet.new_address().await?.index;
            sweep = build(index, ancestor_fee)?;
        }
        let address = descriptors.address_at(KeychainKind::External, index)?;
        let mut psbt = sweep.psbt().clone();
        let described =
            psbt.update_output_with_descriptor(0, &descriptors.at(KeychainKind::External, index)?);
        described.map_err(|error| SweepingError::Output(error.to_string()))?;
        let context = Context {
            descriptors: Some(descriptors),
            revealed: Revealed {
                external: index + 1,
                internal: 0,
            },
            ..Context::default()
        };
        let mut review = psbt::review(psbt, context);
        // The review guesses the size of other wallets' signatures from their output scripts.
        review.size_vb = sweep.size_vb;
        review.fee_rate_sat_per_kvb = Some(sweep.fee.to_sat().saturating_mul(1000) / sweep.size_vb);
        review.effective_fee_rate_sat_per_kvb =
            (ancestor_fee > Amount::ZERO).then_some(fee_rate.to_sat_per_kwu().saturating_mul(4));
        let body = SweepBody {
            txid: None,
            address: address.to_string(),
            amount_sat: amount(review.returned_sat)?,
            fee_sat: amount(review.fee_sat.unwrap_or_default())?,
            coins: count(review.inputs.len()),
            coins_left: count(found - review.inputs.len()),
            scan_incomplete: is_cut_off,
        };
        Ok(Self {
            has_rest: deferred > 0 || leaves_value(&sweep, &keys, all, fee_rate),
            keys,
            sweep,
            review,
            body,
        })
    }

    fn sign(&self) -> Result<Transaction, SweepingError> {
        Ok(self.sweep.sign(&self.keys)?)
    }

    /// Signs the transaction that was reviewed, and returns it as a finalized PSBT, which also has the spent outputs.
    pub fn finalized(&self) -> Result<Psbt, SweepingError> {
        let mut psbt = self.sweep.psbt().clone();
        for (input, signed) in psbt.inputs.iter_mut().zip(self.sign()?.input) {
            // The spent output is enough for the fee, and a whole previous transaction can be large.
            let previous = input.non_witness_utxo.take();
            let vout = signed.previous_output.vout as usize;
            input.witness_utxo = previous.and_then(|it| it.output.into_iter().nth(vout));
            input.final_script_sig = Some(signed.script_sig).filter(|it| !it.is_empty());
            input.final_script_witness = Some(signed.witness).filter(|it| !it.is_empty());
        }
        Ok(psbt)
    }

    /// Signs the transaction that was reviewed, and sends it. `deadline` is called once it is signed.
    pub async fn send<D: Future<Output = ()>>(
        &self,
        wallet: &HotWallet,
        explorer: &Explorer,
        deadline: impl FnOnce() -> D,
    ) -> Result<Txid, SweepingError> {
        let paid = wallet
            .pay_signed(
                explorer,
                Request::new(None, Purpose::Sweep(String::new())),
                self.sign()?,
                deadline(),
            )
            .await?;
        match paid.unsent {
            None => Ok(paid.txid),
            Some(error) => Err(SweepingError::Unsent(paid.txid, error)),
        }
    }
}

/// Returns whether the coins that a sweep does not take would pay for another one.
fn leaves_value(sweep: &Sweep, keys: &SweepKeys, mut coins: Vec<SweepCoin>, rate: FeeRate) -> bool {
    let Transaction { input, output, .. } = &sweep.psbt().unsigned_tx;
    let swept: HashSet<_> = input.iter().map(|it| it.previous_output).collect();
    coins.retain(|it| !swept.contains(&OutPoint::new(it.previous.compute_txid(), it.vout)));
    let to = output[0].script_pubkey.clone();
    Sweep::build(keys, coins, to, rate, Amount::ZERO).is_ok()
}

/// Returns a text that identifies some keys and reveals nothing secret: the first script of each.
pub fn public_identity(keys: &str) -> Result<String, SweepingError> {
    let keys = SweepKeys::parse(keys)?;
    let places = (0..keys.ranged().len()).map(|branch| KeyPlace { branch, index: 0 });
    let scripts: Result<Vec<ScriptBuf>, _> = places.map(|place| keys.script(place)).collect();
    let scripts = scripts?;
    Ok(serde_json::json!({"sweep": scripts}).to_string())
}

/// The unspent coins of the swept keys.
struct FoundCoins {
    /// The mature coins, confirmed or not.
    coins: Vec<SweepCoin>,
    /// The number of other coins: immature ones, and rewards that are too many for one sweep.
    deferred: usize,
    /// The value of the coins of each unconfirmed transaction.
    unconfirmed: HashMap<Txid, Amount>,
    is_cut_off: bool,
}

async fn find_coins(
    explorer: &Explorer,
    keys: &SweepKeys,
    gap: u32,
) -> Result<FoundCoins, SweepingError> {
    let next_height = explorer.height().await?.saturating_add(1);
    let maturity = explorer.coinbase_maturity().await?;
    let is_mature = |height: u32| height.saturating_add(maturity) <= next_height;
    let (mut coins, mut deferred, mut is_cut_off) = (BTreeMap::new(), 0, false);
    let mut unconfirmed: HashMap<Txid, Amount> = HashMap::new();
    for (branch, is_ranged) in keys.ranged().into_iter().enumerate() {
        let mut start = 0;
        let mut end = if is_ranged {
            keys.min_addresses(branch, gap)
        } else {
            1
        };
        while start < end {
            let batch_end = end.min(start + MAX_GAP);
            let places = (start..batch_end).map(|index| KeyPlace { branch, index });
            let places = places.map(|place| Ok((keys.script(place)?, place)));
            let places: Result<HashMap<ScriptBuf, KeyPlace>, SweepError> = places.collect();
            let places = places?;
            let scripts: Vec<ScriptBuf> = places.keys().cloned().collect();
            let read = explorer.history_and_rewards(&scripts).await;
            let (mut history, rewards) = read?;
            let lacking = explorer.add_rewards(&mut history, &rewards, is_mature);
            deferred += lacking.await?;
            for (outpoint, output) in history.unspent() {
                let known = places
                    .get(&output.script_pubkey)
                    .zip(history.0.get(&outpoint.txid));
                let Some((place, (previous, height))) = known else {
                    continue;
                };
                if previous.is_coinbase() && !height.is_some_and(is_mature) {
                    deferred += 1;
                    continue;
                }
                let (place, previous, vout) = (*place, previous.clone(), outpoint.vout);
                // Two entries may derive the same script.
                if height.is_none() && !coins.contains_key(&outpoint) {
                    let sum = unconfirmed.entry(outpoint.txid).or_default();
                    *sum = sum.checked_add(output.value).unwrap_or(Amount::MAX);
                }
                coins.insert(
                    outpoint,
                    SweepCoin {
                        place,
                        previous,
                        vout,
                    },
                );
            }
            let used = history
                .outputs()
                .map(|(_, it)| it)
                .chain(rewards.iter().map(|it| &it.output))
                .filter_map(|it| places.get(&it.script_pubkey));
            let last = used.map(|place| place.index).max().filter(|_| is_ranged);
            start = batch_end;
            is_cut_off |= last.is_some_and(|last| last + 1 + gap > MAX_SWEEP_ADDRESSES);
            end = last.map_or(end, |last| (last + 1 + gap).clamp(end, MAX_SWEEP_ADDRESSES));
        }
    }
    Ok(FoundCoins {
        coins: coins.into_values().collect(),
        deferred,
        unconfirmed,
        is_cut_off,
    })
}
