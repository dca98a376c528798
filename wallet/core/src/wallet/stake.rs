//! Building the PSBTs that bond, redelegate, unbond and withdraw stake.
//!
//! Consensus: a registration is output 0 and the stake that it registers is output 1; votes may be at any other position.
//! Stake inputs pass their liability on to the stake outputs in order (ADR 28), so slashable stake moves to one output per input.

use std::collections::{BTreeMap, BTreeSet};

use bdk_wallet::{
    Utxo, WeightedUtxo,
    bitcoin::{
        Amount, FeeRate, OutPoint, Psbt, PublicKey, ScriptBuf, Sequence, Transaction, TxIn, Weight,
        absolute::LockTime, psbt::Input, secp256k1::rand::rngs::OsRng,
    },
    coin_selection::{CoinSelectionAlgorithm, Excess, LargestFirstCoinSelection},
};

use super::{
    BuildError, Wallet,
    ancestry::Ancestry,
    assemble::{in_key_order, weighted, without_inputs},
    build::tip_lock,
    funding::output,
    view::Coin,
};
use crate::stake::{
    Delegate, Registration, StakeCoin, StakeKind, StakeOwner, StakeProgram, StakeTag, StakeTerms,
    WITNESS_WEIGHT, data_script, tag_field, terms_field,
};

/// Most stake outputs that one transaction spends.
pub const MAX_STAKE_INPUTS: usize = 500;

/// What is to be done with stake.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StakeAction {
    /// Locks coins for a key and registers it as a validator or candidate.
    Bond {
        /// The key, its anchor, its name.
        registration: Registration,
        /// How much.
        amount: Amount,
    },
    /// Locks coins for a key that others have registered.
    Delegate {
        /// The key.
        delegate: Delegate,
        /// How much.
        amount: Amount,
    },
    /// Starts the unbonding of stake of one delegate; the fee comes out of the last coin.
    Unbond(Vec<StakeCoin>),
    /// As `Unbond`, but this amount of the first coin stays bonded; the fee comes from the wallet.
    UnbondPart(Vec<StakeCoin>, Amount),
    /// Withdraws votes, except for this amount of the first; the fee comes out of what is withdrawn.
    WithdrawPart(Vec<StakeCoin>, Amount),
    /// Moves delegations or votes to another delegate; the fee comes from the wallet.
    Redelegate {
        /// The delegations or votes.
        coins: Vec<StakeCoin>,
        /// The new delegate.
        delegate: Delegate,
    },
    /// Takes coins out: unbonded ones whose time is over, and votes; the fee comes out of them.
    Withdraw(Vec<StakeCoin>),
    /// Registers a candidate anew; the fee comes from the wallet.
    Renew {
        /// The registration that is spent.
        coin: StakeCoin,
        /// The new one, of the same key.
        registration: Registration,
    },
}

impl StakeAction {
    /// Returns the stake outputs that are spent.
    pub fn coins(&self) -> &[StakeCoin] {
        match self {
            Self::Bond { .. } | Self::Delegate { .. } => &[],
            Self::Unbond(coins)
            | Self::UnbondPart(coins, _)
            | Self::WithdrawPart(coins, _)
            | Self::Withdraw(coins)
            | Self::Redelegate { coins, .. } => coins,
            Self::Renew { coin, .. } => std::slice::from_ref(coin),
        }
    }

    /// Returns how stake outputs are spent.
    pub fn tag(&self) -> Option<StakeTag> {
        match self {
            Self::Bond { .. } | Self::Delegate { .. } => None,
            Self::Unbond(_) | Self::UnbondPart(..) => Some(StakeTag::Unbond),
            Self::Redelegate { .. } => Some(StakeTag::Redelegate),
            Self::Withdraw(_) | Self::WithdrawPart(..) => Some(StakeTag::Withdraw),
            Self::Renew { .. } => Some(StakeTag::Renew),
        }
    }
}

/// A stake transaction to build.
#[derive(Debug, Clone)]
pub struct StakePlan {
    /// What is done.
    pub action: StakeAction,
    /// The wallet's owner of stake.
    pub owner: StakeOwner,
    /// The network's stake terms, which are included in the PSBT.
    pub terms: StakeTerms,
    /// The fee rate.
    pub fee_rate: FeeRate,
    /// Coins that must not be used (reserved by other payments).
    pub reserved: Vec<OutPoint>,
}

impl StakePlan {
    fn program(&self, kind: StakeKind, delegate: Delegate) -> StakeProgram {
        StakeProgram {
            kind,
            owner: self.owner.hash(),
            delegate,
        }
    }

    fn bonded(&self, delegate: Delegate) -> ScriptBuf {
        self.program(StakeKind::Bonded, delegate).script()
    }

    fn registered(&self, key: &Registration, amount: Amount) -> Vec<(ScriptBuf, Amount)> {
        let mut outputs = vec![
            (key.script(), Amount::ZERO),
            (self.bonded(key.delegate()), amount),
        ];
        outputs.extend(key.proof_script().map(|script| (script, Amount::ZERO)));
        outputs
    }

    /// Returns all outputs of a checked plan but the change, before any fee.
    fn outputs(&self) -> Result<Vec<(ScriptBuf, Amount)>, BuildError> {
        let each_to = |script: ScriptBuf| -> Vec<_> {
            let coins = self.action.coins().iter();
            coins
                .map(|coin| (script.clone(), Amount::from_sat(coin.amount_sat)))
                .collect()
        };
        Ok(match &self.action {
            StakeAction::Bond {
                registration,
                amount,
            } => self.registered(registration, *amount),
            StakeAction::Renew { coin, registration } => {
                self.registered(registration, Amount::from_sat(coin.amount_sat))
            }
            StakeAction::Delegate { delegate, amount } => vec![(self.bonded(*delegate), *amount)],
            StakeAction::Redelegate { coins, delegate }
                if self.terms.has_liquid_votes() || coins.len() == 1 =>
            {
                vec![(self.bonded(*delegate), sum(coins)?)]
            }
            StakeAction::Redelegate { delegate, .. } => {
                let mut outputs = each_to(self.bonded(*delegate));
                // Consensus: a bonded output at index 1 would be a registration.
                outputs.insert(1, (data_script(&[]), Amount::ZERO));
                outputs
            }
            StakeAction::Unbond(coins) => each_to(one_program(coins)?.unbonding().script()),
            StakeAction::UnbondPart(coins, kept) => {
                let program = one_program(coins)?;
                let mut leaving = each_to(program.unbonding().script());
                leaving[0].1 = leaving[0]
                    .1
                    .checked_sub(*kept)
                    .ok_or(BuildError::StakeCoins)?;
                let staying = match coins[0].registration() {
                    Some(key) => self.registered(&key, *kept),
                    None => vec![(program.script(), *kept)],
                };
                [staying, leaving].concat()
            }
            StakeAction::WithdrawPart(coins, kept) => vec![(one_program(coins)?.script(), *kept)],
            StakeAction::Withdraw(_) => Vec::new(),
        })
    }

    fn check(&self) -> Result<(), BuildError> {
        let coins = self.action.coins();
        if self.action.tag().is_some() && (coins.is_empty() || coins.len() > MAX_STAKE_INPUTS) {
            return Err(BuildError::StakeCoins);
        }
        if let Some(foreign) = coins
            .iter()
            .find(|it| it.program.owner != self.owner.hash())
        {
            return Err(BuildError::ForeignStake(foreign.outpoint()));
        }
        let terms = &self.terms;
        let can_move = terms.is_amended || terms.has_liquid_votes();
        let fits = |coin: &StakeCoin| match self.action {
            StakeAction::Bond { .. } | StakeAction::Delegate { .. } => false,
            StakeAction::Unbond(_) => coin.program.kind == StakeKind::Bonded,
            StakeAction::UnbondPart(..) => {
                terms.is_amended && coin.program.kind == StakeKind::Bonded
            }
            StakeAction::Redelegate { .. } => can_move && coin.is_delegation(),
            StakeAction::Withdraw(_) => {
                coin.program.kind == StakeKind::Unbonding || terms.is_vote(coin)
            }
            StakeAction::WithdrawPart(..) => terms.is_vote(coin),
            StakeAction::Renew { .. } => can_move && coin.is_registration(),
        };
        match coins.iter().find(|coin| !fits(coin)) {
            None => self.check_amount(),
            Some(coin) => Err(BuildError::StakeWay(coin.outpoint())),
        }
    }

    /// Refuses stake that the network would take and not count.
    fn check_amount(&self) -> Result<(), BuildError> {
        let (amount, least) = match &self.action {
            StakeAction::Bond { amount, .. } => (*amount, self.terms.min_bond_sat),
            StakeAction::UnbondPart(coins, kept) if coins[0].is_registration() => {
                (*kept, self.terms.min_bond_sat)
            }
            StakeAction::Delegate { amount, .. }
            | StakeAction::UnbondPart(_, amount)
            | StakeAction::WithdrawPart(_, amount) => (*amount, self.terms.min_delegation_sat),
            _ => return Ok(()),
        };
        if amount.to_sat() < least {
            return Err(BuildError::StakeTooSmall { least_sat: least });
        }
        Ok(())
    }
}

/// A stake transaction without its inputs.
struct Layout {
    outputs: Vec<(ScriptBuf, Amount)>,
    /// The script of a last output, which gets what the fee leaves.
    rest: ScriptBuf,
    lock: LockTime,
}

impl Wallet {
    /// Builds a stake transaction.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn build_stake(&self, plan: &StakePlan) -> Result<Psbt, BuildError> {
        let coins = self.spendable_coins(&plan.reserved);
        self.build_stake_from(plan, &[], &coins, self.ancestry())
    }

    /// Builds the retry of a stake transaction that was rejected or abandoned. It spends the wallet's coins of the earlier
    /// one, so that at most one of them can confirm.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn build_stake_retry(
        &self,
        plan: &StakePlan,
        earlier: &Transaction,
    ) -> Result<Psbt, BuildError> {
        let was_spent = |coin: &&Coin| {
            earlier
                .input
                .iter()
                .any(|it| it.previous_output == coin.outpoint)
        };
        let coins = self.spendable_coins(&plan.reserved).into_iter();
        let (required, optional): (Vec<&Coin>, Vec<&Coin>) = coins.partition(was_spent);
        self.build_stake_from(plan, &required, &optional, self.ancestry())
    }

    /// Builds a stake transaction that spends all of `required`, and of `optional` what it needs beside them.
    pub(super) fn build_stake_from(
        &self,
        plan: &StakePlan,
        required: &[&Coin],
        optional: &[&Coin],
        ancestry: Ancestry,
    ) -> Result<Psbt, BuildError> {
        plan.check()?;
        let mut psbt = match &plan.action {
            StakeAction::Unbond(coins) => {
                match self.build_moved(plan, Ancestry(ancestry.0.clone())) {
                    // The fee of many outputs can exceed what the stake may pay.
                    Err(error @ BuildError::StakeFee { .. }) if coins.len() > 1 => self
                        .build_locked(plan, required, optional, ancestry)
                        .or(Err(error))?,
                    built => built?,
                }
            }
            StakeAction::Withdraw(_) | StakeAction::WithdrawPart(..) => {
                self.build_moved(plan, ancestry)?
            }
            _ => {
                let built = self.build_locked(plan, required, optional, ancestry);
                built.map_err(|error| self.with_incoming(error))?
            }
        };
        order_inputs(&mut psbt, plan.action.coins());
        let (key, value) = terms_field(&plan.terms);
        psbt.proprietary.insert(key, value);
        Ok(psbt)
    }

    /// Unbonds or withdraws stake; the fee comes out of it.
    fn build_moved(&self, plan: &StakePlan, ancestry: Ancestry) -> Result<Psbt, BuildError> {
        let is_capped = plan.action.tag() == Some(StakeTag::Unbond);
        let mut outputs = plan.outputs()?;
        let to = outputs.pop_if(|_| is_capped).map(|(script, _)| script);
        // Rewards prove no recent height to an offline signer, which would warn about a lock at the tip.
        let has_rewards = plan
            .action
            .coins()
            .iter()
            .any(|coin| coin.previous.is_coinbase());
        let lock = if has_rewards {
            LockTime::ZERO
        } else {
            tip_lock(self.height())
        };
        let layout = Layout {
            outputs,
            rest: match to {
                Some(script) => script,
                None => self.change_address()?.1,
            },
            lock,
        };
        let selection = ancestry.selection(LargestFirstCoinSelection);
        let psbt = match self.fund_stake(plan, layout, (&[], &[]), &selection) {
            Err(BuildError::InsufficientFunds { .. }) => return Err(BuildError::StakeBelowFee),
            built => built?,
        };
        let fee = psbt.fee().map_err(|e| BuildError::Other(e.to_string()))?;
        if is_capped && fee.to_sat() > plan.terms.fee_cap_sat {
            return Err(BuildError::StakeFee {
                fee_sat: fee.to_sat(),
                cap_sat: plan.terms.fee_cap_sat,
            });
        }
        Ok(psbt)
    }

    /// Locks stake, new or moved; fee and new stake come from the wallet's coins.
    fn build_locked(
        &self,
        plan: &StakePlan,
        required: &[&Coin],
        optional: &[&Coin],
        ancestry: Ancestry,
    ) -> Result<Psbt, BuildError> {
        let layout = Layout {
            outputs: plan.outputs()?,
            rest: self.change_address()?.1,
            lock: tip_lock(self.height()),
        };
        let selection = ancestry.selection(self.least_waste());
        self.fund_stake(plan, layout, (required, optional), &selection)
    }

    /// Spends the plan's stake, all `required` coins, and the `optional` ones that are needed beside them.
    fn fund_stake(
        &self,
        plan: &StakePlan,
        layout: Layout,
        (required, optional): (&[&Coin], &[&Coin]),
        selection: &impl CoinSelectionAlgorithm,
    ) -> Result<Psbt, BuildError> {
        let outputs = layout.outputs.into_iter();
        let outputs = outputs.map(|(script, amount)| output(amount, script));
        let mut transaction = without_inputs(outputs.collect(), layout.lock)?;
        let fee = plan.fee_rate * transaction.weight();
        let mut values = transaction.output.iter().map(|it| it.value);
        let target = values.try_fold(fee, Amount::checked_add);
        let target = target.ok_or(BuildError::Recipients)?;
        let satisfaction = self.satisfaction_weight()?;
        let candidates =
            |coins: &[&Coin]| Vec::from_iter(coins.iter().map(|coin| weighted(coin, satisfaction)));
        let mut optional = in_key_order(optional);
        optional.retain(|coin| required.iter().all(|it| it.outpoint != coin.outpoint));
        let stake = stake_inputs(plan);
        let mut spent = candidates(required);
        spent.extend(stake.iter().map(|(outpoint, input)| WeightedUtxo {
            satisfaction_weight: Weight::from_wu(WITNESS_WEIGHT),
            utxo: Utxo::Foreign {
                outpoint: *outpoint,
                sequence: Sequence::ENABLE_RBF_NO_LOCKTIME,
                psbt_input: Box::new(input.clone()),
            },
        }));
        let (optional, rate) = (candidates(&optional), plan.fee_rate);
        let selected = selection
            .coin_select(spent, optional, rate, target, &layout.rest, &mut OsRng)
            .map_err(|lack| BuildError::InsufficientFunds {
                needed_sat: lack.needed.to_sat(),
                available_sat: lack.available.to_sat(),
            })?;
        let inputs = selected.selected.iter().map(|coin| TxIn {
            previous_output: coin.outpoint(),
            sequence: Sequence::ENABLE_RBF_NO_LOCKTIME,
            ..TxIn::default()
        });
        transaction.input.extend(inputs);
        match selected.excess {
            Excess::Change { amount, .. } => transaction.output.push(output(amount, layout.rest)),
            Excess::NoChange { .. } if transaction.output.is_empty() => {
                return Err(BuildError::StakeBelowFee);
            }
            Excess::NoChange { .. } => {}
        }
        self.describe_with(transaction, |outpoint| stake.get(&outpoint).cloned())
    }

    /// Returns the scripts of the owner's stake in the transactions that the wallet knows.
    pub fn stake_scripts(&self, owner: &StakeOwner) -> BTreeSet<ScriptBuf> {
        self.view()
            .stake_scripts
            .iter()
            .filter(|script| {
                StakeProgram::of_script(script).is_some_and(|program| program.owner == owner.hash())
            })
            .cloned()
            .collect()
    }

    /// Returns what the blocks after the checkpoint have paid this wallet, in satoshis. `allocated` returns the outputs of the
    /// coinbase at a height that are first balances, which do not count.
    pub fn earned_sat(&self, allocated: impl Fn(u32) -> std::ops::Range<u32>) -> u64 {
        let index = &self.graph.index;
        let known = self.view().transactions.values();
        let coinbases =
            known.filter(|it| it.transaction.is_coinbase() && self.is_recent(it.height));
        coinbases
            .flat_map(|known| {
                let allocated = known.height.map(&allocated).unwrap_or_default();
                (0_u32..)
                    .zip(&known.transaction.output)
                    .filter(move |(vout, _)| !allocated.contains(vout))
            })
            .filter(|(_, output)| index.index_of_spk(output.script_pubkey.clone()).is_some())
            .map(|(_, output)| output.value.to_sat())
            .fold(0, u64::saturating_add)
    }
}

/// Returns the scripts of the owner's stake that a transaction pays.
pub fn own_scripts(transaction: &Transaction, owner: &StakeOwner) -> BTreeSet<ScriptBuf> {
    let hash = owner.hash();
    let outputs = transaction
        .output
        .iter()
        .map(|output| &output.script_pubkey);
    outputs
        .filter(|script| StakeProgram::of_script(script).is_some_and(|it| it.owner == hash))
        .cloned()
        .collect()
}

/// Puts the stake inputs first, in the order of the plan.
fn order_inputs(psbt: &mut Psbt, coins: &[StakeCoin]) {
    let order: Vec<OutPoint> = coins.iter().map(StakeCoin::outpoint).collect();
    let mut inputs: Vec<_> = psbt
        .unsigned_tx
        .input
        .drain(..)
        .zip(psbt.inputs.drain(..))
        .collect();
    inputs.sort_by_cached_key(|(input, _)| {
        order
            .iter()
            .position(|it| *it == input.previous_output)
            .unwrap_or(usize::MAX)
    });
    (psbt.unsigned_tx.input, psbt.inputs) = inputs.into_iter().unzip();
}

fn one_program(coins: &[StakeCoin]) -> Result<StakeProgram, BuildError> {
    let mut programs = coins.iter().map(|coin| coin.program);
    let first = programs.next().ok_or(BuildError::StakeCoins)?;
    if programs.all(|program| program == first) {
        Ok(first)
    } else {
        Err(BuildError::StakeCoins)
    }
}

fn sum(coins: &[StakeCoin]) -> Result<Amount, BuildError> {
    let mut amounts = coins.iter().map(|coin| Amount::from_sat(coin.amount_sat));
    let sum = amounts.try_fold(Amount::ZERO, Amount::checked_add);
    sum.ok_or(BuildError::StakeCoins)
}

/// Describes the stake outputs that a plan spends.
fn stake_inputs(plan: &StakePlan) -> BTreeMap<OutPoint, Input> {
    let coins = plan.action.coins().iter();
    coins
        .filter_map(|coin| Some((coin.outpoint(), stake_input(coin, plan.action.tag()?, plan))))
        .collect()
}

fn stake_input(coin: &StakeCoin, tag: StakeTag, plan: &StakePlan) -> Input {
    let owner: PublicKey = plan.owner.key();
    let output = usize::try_from(coin.vout)
        .ok()
        .and_then(|vout| coin.previous.output.get(vout));
    Input {
        witness_utxo: output.cloned(),
        non_witness_utxo: Some(coin.previous.clone()),
        bip32_derivation: [(owner.inner, plan.owner.source().clone())].into(),
        proprietary: [tag_field(tag)].into(),
        ..Input::default()
    }
}
