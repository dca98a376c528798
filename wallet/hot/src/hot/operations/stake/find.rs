//! Finding a wallet's stake through the explorer.
//!
//! A stake output's script names the delegate too, so it cannot be derived from the owner alone.
//! The search starts from the stake in the transactions that the wallet knows (it paid for every
//! bond) and goes on along the scripts: what unbonds, moves or slashes a stake output is in the
//! history of its script, and what it pays the same owner is looked up in turn. The exception is the script of
//! rewards and remainders, whose history grows with every block; the explorer sums it up.

use std::collections::{BTreeMap, BTreeSet};

use synod_wallet_core::{
    bitcoin::{
        OutPoint, ScriptBuf, Transaction, TxIn, Txid, hashes::Hash as _, hex::DisplayHex as _,
    },
    stake::{
        Delegate, REGISTRATION_INDEX, Registration, StakeCoin, StakeOwner, StakeProgram, StakeTag,
    },
    wallet::{own_scripts, stake_tag},
};

use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet},
};

/// Most transactions that are looked at.
pub const MAX_STAKE_TRANSACTIONS: usize = 10_000;
/// The last witness item of a slashing.
pub(in crate::hot) const SLASH_TAG: &[u8] = &[2];
/// The magic and version of a seal.
const SEAL_START: &[u8] = b"SEAL\x01";
/// The position of the key in a seal, in bytes.
const SEAL_KEY_OFFSET: usize = 58;

/// A stake output that is unspent.
#[derive(Debug, Clone)]
pub struct StakeEntry {
    /// The output, ready to be spent.
    pub coin: StakeCoin,
    /// The height of its block; `None` in the mempool.
    pub height: Option<u32>,
    /// What its transaction registers, for a registration.
    pub registration: Option<Registration>,
    /// Like `height`, but for what stays after a partial unbonding, that of the original output.
    pub first_height: Option<u32>,
    /// Whether the block at `first_height` has moved it from another key.
    pub is_redelegated: bool,
}

/// A stake output that was slashed.
#[derive(Debug, Clone)]
pub struct SlashedStake {
    /// The output.
    pub outpoint: OutPoint,
    /// The transaction that slashed it.
    pub txid: Txid,
    /// The delegate against whom the evidence was reported.
    pub delegate: Delegate,
    /// What it held, in satoshis.
    pub amount_sat: u64,
    /// What is lost of it, in satoshis.
    pub lost_sat: u64,
    /// The height of the slashing; `None` in the mempool.
    pub height: Option<u32>,
}

/// A wallet's stake.
#[derive(Debug, Clone, Default)]
pub struct Stake {
    /// The height of the chain when the search began.
    pub height: u32,
    /// Unspent stake outputs, oldest first.
    pub entries: Vec<StakeEntry>,
    /// The validators that the wallet has ever bonded, in confirmed transactions.
    pub validators: BTreeSet<Delegate>,
    /// Slashed outputs, oldest first.
    pub slashed: Vec<SlashedStake>,
    /// What blocks paid the wallet, in satoshis.
    pub earned_sat: u64,
    /// The rewards of delegated stake that are not withdrawn yet, in satoshis.
    pub rewards_sat: u64,
    /// The rewards that are earned and not yet paid, where they accrue.
    pub accrued_sat: Option<u64>,
    /// The first block that can pay some of the accrued rewards.
    pub accrued_due_height: Option<u32>,
    /// The oldest rewards that are not withdrawn yet, each with the height of its block.
    pub oldest_rewards: Vec<(OutPoint, u32)>,
}

type Found = BTreeMap<Txid, (Transaction, Option<u32>)>;

impl HotWallet {
    /// Finds the wallet's stake, and records those of its spends that are unexplained.
    ///
    /// # Errors
    /// When a request to the explorer fails, or there are too many transactions.
    pub async fn find_stake(
        &self,
        explorer: &Explorer,
        owner: &StakeOwner,
    ) -> Result<Stake, HotError> {
        let height = explorer.height().await?;
        let allocation = self.allocation(Some(explorer)).await?;
        let start = self.read_recent(|it| it.stake_scripts(owner)).await?;
        let earned_sat = self.earned_sat(allocation).await?;
        let (stake, found) = look_up(explorer, owner, start).await?;
        Box::pin(self.record_stake_spends(spends(&found, owner))).await?;
        Ok(Stake {
            height,
            earned_sat: earned_sat.saturating_add(stake.earned_sat),
            ..stake
        })
    }

    /// Returns the owner of the wallet's stake and the stake scripts in its transactions; `None` if it never had any.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn stake_scripts(
        &self,
    ) -> Result<Option<(StakeOwner, BTreeSet<ScriptBuf>)>, HotError> {
        let Ok(owner) = self.descriptors.stake_owner() else {
            return Ok(None);
        };
        let scripts = self.lock_recent().await?.wallet().stake_scripts(&owner);
        Ok((!scripts.is_empty()).then_some((owner, scripts)))
    }
}

/// Returns the sum of an owner's unspent stake and rewards, in satoshis, that is found from these scripts on.
///
/// # Errors
/// As [`HotWallet::find_stake`].
pub async fn stake_sat(
    explorer: &Explorer,
    owner: &StakeOwner,
    start: BTreeSet<ScriptBuf>,
) -> Result<u64, HotError> {
    let (stake, _) = look_up(explorer, owner, start).await?;
    let amounts = stake.entries.iter().map(|entry| entry.coin.amount_sat);
    Ok(amounts
        .chain(stake.accrued_sat)
        .fold(stake.rewards_sat, u64::saturating_add))
}

/// Finds stake and its rewards, without the chain's height, and the transactions that show it.
async fn look_up(
    explorer: &Explorer,
    owner: &StakeOwner,
    start: BTreeSet<ScriptBuf>,
) -> Result<(Stake, Found), HotError> {
    if start.is_empty() {
        return Ok(Default::default());
    }
    let found = search(explorer, owner, start).await?;
    let rewards = explorer.rewards(owner).await?;
    let oldest = rewards.oldest.iter().map(|reward| {
        let txid = Txid::from_byte_array(reward.output.txid.to_internal());
        (OutPoint::new(txid, reward.output.vout), reward.height)
    });
    let mut stake = Stake {
        validators: validators(&found, owner),
        slashed: slashed(&found, owner),
        earned_sat: rewards.received_sat.to_sat(),
        rewards_sat: rewards.unspent_sat.to_sat(),
        accrued_sat: rewards.accrued_sat.map(synod_api::AmountSat::to_sat),
        accrued_due_height: rewards.accrued_due_height,
        oldest_rewards: oldest
            .filter(|(outpoint, _)| !found.contains_key(&outpoint.txid))
            .collect(),
        ..Stake::default()
    };
    for (transaction, _) in found.values() {
        stake.earned_sat = stake
            .earned_sat
            .saturating_sub(sum_sat(transaction, owner, |it| {
                it.delegate == Delegate::NOBODY
            }));
    }
    for entry in unspent(&found, owner) {
        if entry.coin.program.delegate == Delegate::NOBODY {
            if explorer.spender(entry.coin.outpoint()).await?.is_some() {
                continue;
            }
            stake.rewards_sat = stake.rewards_sat.saturating_sub(entry.coin.amount_sat);
        }
        stake.entries.push(entry);
    }
    Ok((stake, found))
}

async fn search(
    explorer: &Explorer,
    owner: &StakeOwner,
    start: BTreeSet<ScriptBuf>,
) -> Result<Found, HotError> {
    let mut found = Found::new();
    let mut waiting: Vec<ScriptBuf> = start.iter().cloned().collect();
    let mut known = start;
    while let Some(script) = waiting.pop() {
        if StakeProgram::of_script(&script)
            .is_some_and(|program| program.delegate == Delegate::NOBODY)
        {
            continue;
        }
        let room = MAX_STAKE_TRANSACTIONS.saturating_sub(found.len());
        for (transaction, height) in explorer.script_transactions(&script, room).await? {
            for script in own_scripts(&transaction, owner) {
                if known.insert(script.clone()) {
                    waiting.push(script);
                }
            }
            found.insert(transaction.compute_txid(), (transaction, height));
        }
    }
    Ok(found)
}

/// Returns the transactions that spend stake with the owner's signature, each with its height.
fn spends(found: &Found, owner: &StakeOwner) -> Vec<(Transaction, Option<u32>)> {
    let is_signed = |input: &TxIn| {
        let OutPoint { txid, vout } = input.previous_output;
        let coin = found.get(&txid).and_then(|(it, _)| StakeCoin::of(it, vout));
        input.witness.last() != Some(SLASH_TAG)
            && coin.is_some_and(|it| it.program.owner == owner.hash())
    };
    let all = found.values();
    all.filter(|(it, _)| it.input.iter().any(is_signed))
        .cloned()
        .collect()
}

fn validators(found: &Found, owner: &StakeOwner) -> BTreeSet<Delegate> {
    found
        .values()
        .filter(|(_, height)| height.is_some())
        .filter_map(|(transaction, _)| StakeCoin::of(transaction, REGISTRATION_INDEX))
        .filter(|coin| coin.is_registration() && coin.program.owner == owner.hash())
        .map(|coin| coin.program.delegate)
        .collect()
}

fn unspent(found: &Found, owner: &StakeOwner) -> Vec<StakeEntry> {
    let inputs = found
        .values()
        .flat_map(|(transaction, _)| &transaction.input);
    let spent: BTreeSet<OutPoint> = inputs.map(|input| input.previous_output).collect();
    let mut entries = Vec::new();
    for (transaction, height) in found.values() {
        for vout in 0..u32::try_from(transaction.output.len()).unwrap_or(u32::MAX) {
            let coin = StakeCoin::of(transaction, vout);
            let Some(coin) = coin.filter(|coin| coin.program.owner == owner.hash()) else {
                continue;
            };
            if spent.contains(&coin.outpoint()) {
                continue;
            }
            let registration = coin.registration();
            let (first, first_height) = origin(found, transaction, *height, &coin.program);
            entries.push(StakeEntry {
                first_height,
                is_redelegated: first.input.iter().find_map(stake_tag)
                    == Some(StakeTag::Redelegate),
                coin,
                height: *height,
                registration,
            });
        }
    }
    entries.sort_by_key(|it| (it.height.unwrap_or(u32::MAX), it.coin.outpoint()));
    entries
}

/// Follows a transaction's output back through the inputs with the same program; returns the first transaction and its height.
fn origin<'a>(
    found: &'a Found,
    mut transaction: &'a Transaction,
    mut height: Option<u32>,
    program: &StakeProgram,
) -> (&'a Transaction, Option<u32>) {
    let source = |input: &TxIn| {
        let OutPoint { txid, vout } = input.previous_output;
        let (parent, height) = found.get(&txid)?;
        (StakeCoin::of(parent, vout)?.program == *program).then_some((parent, *height))
    };
    while let Some(parent) = transaction.input.iter().find_map(source) {
        (transaction, height) = parent;
    }
    (transaction, height)
}

fn slashed(found: &Found, owner: &StakeOwner) -> Vec<SlashedStake> {
    let mut slashed = Vec::new();
    for (transaction, height) in found.values() {
        let mut own = Vec::new();
        for input in &transaction.input {
            let previous = found.get(&input.previous_output.txid);
            let coin = previous.and_then(|(it, _)| StakeCoin::of(it, input.previous_output.vout));
            let is_slash = input.witness.last() == Some(SLASH_TAG);
            let coin = coin.filter(|it| is_slash && it.program.owner == owner.hash());
            own.extend(coin.map(|coin| (coin, input.witness.nth(0).and_then(signer))));
        }
        let is_rest = |program: StakeProgram| {
            !program.delegate.is_key() || own.iter().any(|(coin, _)| coin.program == program)
        };
        let kept = sum_sat(transaction, owner, is_rest);
        let total: u64 = own.iter().map(|(coin, _)| coin.amount_sat).sum();
        for (coin, offender) in own {
            // What the slashing leaves to the owner is divided by amount, and each loss is rounded up.
            let share = u128::from(kept) * u128::from(coin.amount_sat) / u128::from(total.max(1));
            let share = u64::try_from(share).unwrap_or(u64::MAX);
            slashed.push(SlashedStake {
                outpoint: coin.outpoint(),
                txid: transaction.compute_txid(),
                delegate: offender.unwrap_or(coin.program.delegate),
                amount_sat: coin.amount_sat,
                lost_sat: coin.amount_sat.saturating_sub(share),
                height: *height,
            });
        }
    }
    slashed.sort_by_key(|it| (it.height.unwrap_or(u32::MAX), it.outpoint));
    slashed
}

/// Reads the key of a statement in evidence. After a redelegation, that is not the key in the stake's script.
fn signer(statement: &[u8]) -> Option<Delegate> {
    // The kind is followed by 80 bytes: a block's header, or a vote's two checkpoints.
    let rest = statement.get(81..)?;
    let start = match statement.first()? {
        1 => {
            rest.windows(SEAL_START.len())
                .position(|it| it == SEAL_START)?
                + SEAL_KEY_OFFSET
        }
        _ => 0,
    };
    Delegate::parse(&rest.get(start..start + 32)?.to_lower_hex_string()).ok()
}

/// Adds up those of the owner's stake outputs whose programs match.
fn sum_sat(
    transaction: &Transaction,
    owner: &StakeOwner,
    is_match: impl Fn(StakeProgram) -> bool,
) -> u64 {
    let outputs = transaction.output.iter().filter(|output| {
        StakeProgram::of_script(&output.script_pubkey)
            .is_some_and(|it| it.owner == owner.hash() && is_match(it))
    });
    outputs
        .map(|output| output.value.to_sat())
        .fold(0, u64::saturating_add)
}
