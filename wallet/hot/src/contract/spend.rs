//! Building, signing and broadcasting a contract spend.

use std::collections::BTreeMap;

use synod_wallet_core::{
    bitcoin::{Address, Amount, FeeRate, Psbt, Transaction, TxOut, Txid},
    contract::{Branch, ContractCoin, ContractError, SpendPlan},
    descriptors::Descriptors,
    keys::AccountKeys,
    payment_text::PaymentText,
    psbt::{self, ApprovedPsbt, ChainState, Context, Review},
    wallet::Wallet,
};

use super::{ContractSpender, SpendError, publication::is_unconfirmed_dust};
use crate::{
    explorer::{Explorer, ExplorerError, Fee},
    hot::HotWallet,
    request::Request,
};

/// The highest dust limit of a standard output: the least that anyone can be sure to get relayed.
const DUST: Amount = Amount::from_sat(546);

/// Where the coins of a contract go.
#[derive(Debug, Clone)]
pub struct Destination {
    /// The address that gets the rest, less the fee.
    pub to: Address,
    /// The addresses that get given amounts.
    pub shares: Vec<(Address, Amount)>,
}

/// An unsigned contract spend.
#[derive(Debug)]
pub struct UnsignedSpend {
    /// The unsigned transaction.
    pub psbt: Psbt,
    /// How many coins stay in the contract for now.
    pub rest: usize,
    /// Whether all of those are dust, or unconfirmed and left out for their small value. Anyone can send such coins.
    pub is_rest_dust: bool,
    /// What a claim's signer should know about the other party's refund.
    pub notes: Vec<String>,
    /// The chain state for reviewing its timelocks.
    pub chain_state: ChainState,
    /// The requested rate, if the fee includes unconfirmed ancestors.
    effective_rate: Option<FeeRate>,
}

impl ContractSpender<'_, '_> {
    /// Builds the spend of a branch. An output to the wallet itself is marked as such for the review.
    pub async fn draft(
        &self,
        branch: &Branch,
        (destination, fee_rate): (&Destination, FeeRate),
        (wallet, explorer): (&HotWallet, &Explorer),
    ) -> Result<UnsignedSpend, SpendError> {
        wallet.check_fee_rate(Some(explorer), fee_rate).await?;
        let mut coins = self.state.next_inputs(branch);
        let mut skipped = Vec::from_iter(coins.iter().map(ContractCoin::outpoint));
        let mut shown = self.secrets.iter().filter(|it| branch.takes(it));
        if shown.any(|it| self.unpublished.contains(it.sha256()))
            && is_unconfirmed_dust(&self.state.coins)
        {
            coins.retain(|it| it.height.is_some());
        }
        let parents = unconfirmed_funding(&coins).into_keys().collect();
        wallet
            .fetch_ancestors(Some(explorer), parents, false)
            .await?;
        let (ancestor_fee, costly) = wallet
            .read_about(&[], |wallet| {
                let all = coins.len();
                remove_costly(&mut coins, wallet, fee_rate);
                let costly = all - coins.len();
                skipped.retain(|outpoint| coins.iter().all(|it| it.outpoint() != *outpoint));
                limit_ancestors(&mut coins, wallet);
                let parents = unconfirmed_funding(&coins).into_keys();
                (wallet.ancestor_fee(parents, fee_rate), costly)
            })
            .await?;
        if !destination.shares.is_empty()
            && coins.len() + costly < self.state.free_coins(branch).count()
        {
            return Err(ContractError::SplitCoins.into());
        }
        let mut psbt = self.party.contract.spend(&SpendPlan {
            branch,
            coins: &coins,
            to: &destination.to,
            shares: &destination.outputs(),
            fee_rate,
            ancestor_fee,
            secrets: self.secrets,
            height: self.state.clock.height,
        })?;
        self.check_repeat(&psbt.unsigned_tx, &coins)?;
        synod_wallet_core::stake::set_ticker(&mut psbt, wallet.ticker());
        let registered = wallet.register_spend(&mut psbt, self.party.contract, branch);
        registered.await?;
        let rest = self.state.coins.len() - coins.len();
        let mut spend = UnsignedSpend::again((psbt, rest), wallet).await?;
        let spent = Vec::from_iter(coins.iter().map(ContractCoin::outpoint));
        spend.is_rest_dust = self.state.coins.iter().all(|coin| {
            let outpoint = coin.outpoint();
            coin.amount() <= DUST || spent.contains(&outpoint) || skipped.contains(&outpoint)
        });
        spend.effective_rate = (ancestor_fee > Amount::ZERO).then_some(fee_rate);
        spend.notes = self.refund_notes(branch, &coins, wallet);
        Ok(spend)
    }

    /// Refuses a split after which the contract could pay its given amounts again, since a retry would do that.
    fn check_repeat(
        &self,
        spend: &Transaction,
        coins: &[ContractCoin],
    ) -> Result<(), ContractError> {
        let sum = |coins: &[ContractCoin]| coins.iter().map(ContractCoin::amount).sum::<Amount>();
        let script = self.party.contract.script_pubkey();
        let returned = spend.output.iter().filter(|it| it.script_pubkey == script);
        let staying =
            sum(&self.state.coins) - sum(coins) + returned.map(|it| it.value).sum::<Amount>();
        let given: Amount = spend.output.iter().skip(1).map(|it| it.value).sum();
        if given > Amount::ZERO && staying > given {
            return Err(ContractError::SplitRepeats(staying.to_sat()));
        }
        Ok(())
    }

    /// Returns a note for each refund of another party that competes with a claim of these coins.
    fn refund_notes(
        &self,
        claim: &Branch,
        coins: &[ContractCoin],
        wallet: &HotWallet,
    ) -> Vec<String> {
        if claim.hashes().is_empty() {
            return Vec::new();
        }
        let (refunds, now) = (
            self.party.foreign_refunds(),
            self.state.present(wallet.now()),
        );
        refunds
            .filter_map(|it| it.refund_note(coins, now))
            .collect()
    }
}

impl Destination {
    fn outputs(&self) -> Vec<TxOut> {
        let output = |(address, amount): &(Address, Amount)| TxOut {
            value: *amount,
            script_pubkey: address.script_pubkey(),
        };
        self.shares.iter().map(output).collect()
    }
}

impl UnsignedSpend {
    /// Takes one that was built before.
    pub async fn again(
        (psbt, rest): (Psbt, usize),
        wallet: &HotWallet,
    ) -> Result<Self, SpendError> {
        let mut chain_state = wallet.chain_state(None, &psbt).await?;
        // It was built here, so its lock is the tip or that of its branch.
        chain_state.height = Some(psbt.unsigned_tx.lock_time.to_consensus_u32());
        Ok(Self {
            psbt,
            rest,
            is_rest_dust: false,
            notes: Vec::new(),
            chain_state,
            effective_rate: None,
        })
    }

    /// Reviews the transaction for the wallet of these descriptors.
    pub fn review(&self, descriptors: &Descriptors) -> Review {
        let context = Context {
            descriptors: Some(descriptors),
            signed: &[],
            revealed: self.chain_state.revealed,
        };
        let mut review = psbt::review(self.psbt.clone(), context);
        review.set_chain_state(self.chain_state);
        review.effective_fee_rate_sat_per_kvb = self
            .effective_rate
            .map(|rate| rate.to_sat_per_kwu().saturating_mul(4));
        review
    }
}

/// Reads the address that gets the rest of the coins.
pub fn read_address(text: &str) -> Result<Address, SpendError> {
    let payment = PaymentText::parse(text)?;
    if payment.amount.is_some() {
        return Err(SpendError::RecipientAmount);
    }
    Ok(payment.address)
}

/// Signs as the last one and makes the transaction.
pub fn sign(permitted: ApprovedPsbt, keys: &AccountKeys) -> Result<Transaction, SpendError> {
    let signed = permitted.sign(keys)?;
    Ok(psbt::finalize(signed.psbt)?.1)
}

/// Stores and sends a spend.
///
/// Security: one with secrets is stored only once a node has it, or a later sync could be the first to reveal them.
pub async fn send(
    (wallet, explorer): (&HotWallet, &Explorer),
    request: Request,
    transaction: &Transaction,
    has_secrets: bool,
    deadline: impl Future<Output = ()>,
) -> Result<(), SpendError> {
    let txid = transaction.compute_txid();
    let mut deadline = std::pin::pin!(deadline);
    let explain = |error: ExplorerError, pending: fn(Txid, ExplorerError) -> SpendError| match error
    {
        ExplorerError::Rejected(_) => error.into(),
        _ => pending(txid, error),
    };
    if has_secrets {
        let sent = explorer
            .deliver(transaction, Fee::Checked, &mut deadline)
            .await;
        sent.map_err(|error| explain(error, SpendError::MaybeSent))?;
    }
    let paid = wallet
        .pay_signed(explorer, request, transaction.clone(), deadline)
        .await?;
    let sent = paid.delivered().map(drop);
    sent.map_err(|error| explain(error, SpendError::Unsent))
}

/// Returns what each unconfirmed transaction contributes to some coins.
fn unconfirmed_funding(coins: &[ContractCoin]) -> BTreeMap<Txid, Amount> {
    let mut funding = BTreeMap::<Txid, Amount>::new();
    for coin in coins.iter().filter(|coin| coin.height.is_none()) {
        let sum = funding.entry(coin.outpoint().txid).or_default();
        *sum = sum.checked_add(coin.amount()).unwrap_or(Amount::MAX);
    }
    funding
}

/// Removes the last unconfirmed coins until a mempool accepts the number of ancestors, and keeps at least one coin.
///
/// Security: the other party could otherwise block a claim with 25 unconfirmed payments to the contract.
fn limit_ancestors(coins: &mut Vec<ContractCoin>, wallet: &Wallet) {
    let parents = Vec::from_iter(
        coins
            .iter()
            .map(|coin| coin.height.is_none().then(|| coin.outpoint().txid)),
    );
    while coins.len() > 1 && !wallet.admits_child(parents[..coins.len()].iter().flatten().copied())
    {
        coins.pop();
    }
}

/// Removes the coins that are worth less than their ancestors cost, unless there are no others.
///
/// Security: the other party could otherwise block a claim with a small coin in a large transaction that pays little.
fn remove_costly(coins: &mut Vec<ContractCoin>, wallet: &Wallet, fee_rate: FeeRate) {
    let mut costly = unconfirmed_funding(coins);
    costly.retain(|txid, amount| *amount <= wallet.ancestor_fee([*txid], fee_rate));
    let is_economical = |coin: &ContractCoin| !costly.contains_key(&coin.outpoint().txid);
    if coins.iter().any(is_economical) {
        coins.retain(is_economical);
    }
}
