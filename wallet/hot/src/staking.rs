//! Staking as the command line and the service share it: the stake of a wallet, and the transaction of a request.

mod rewards;
mod risk;
mod status;

use serde_json::json;
use synod_wallet_core::{
    bitcoin::{Amount, FeeRate, OutPoint, hex::DisplayHex},
    psbt::Overrides,
    stake::{Delegate, Registration, StakeCoin, StakeError, StakeKind, StakeOwner, StakeTerms},
    wallet::{MAX_STAKE_INPUTS, StakeAction, StakePlan},
};
use synod_wallet_offline::exit::{Exit, Failure};

use crate::{
    explorer::Explorer,
    failure::{explorer_failure, failure},
    hot::{HotWallet, Order, Stake, StakeEntry},
};

/// What is to be done with stake, before its outputs are looked up.
#[derive(Debug, Clone)]
pub enum StakeRequest {
    /// Registers a validator with its own stake.
    Bond(Registration, Amount),
    /// Delegates an amount.
    Delegate(Delegate, Amount),
    /// Unbonds these outputs.
    Unbond(Vec<OutPoint>),
    /// Unbonds all stake with one delegate.
    UnbondAll(Delegate),
    /// Moves these outputs to another delegate.
    Redelegate(Vec<OutPoint>, Delegate),
    /// Without outputs, withdraws the stake and rewards whose unbonding period is over.
    Withdraw(Vec<OutPoint>),
    /// Registers again; what is absent stays as it was.
    Renew {
        /// The current registration.
        registration: OutPoint,
        /// The new anchor.
        anchor: Option<String>,
        /// The new name.
        name: Option<String>,
        /// The new commission in percent.
        commission: Option<u8>,
    },
}

impl StakeRequest {
    /// Returns the request as text, which is compared when its id is reused.
    pub fn canonical(&self) -> String {
        let request = match self {
            Self::Bond(key, amount) => json!({"bond": [key.script(), amount.to_sat()]}),
            Self::Delegate(to, amount) => json!({"delegate": [to, amount.to_sat()]}),
            Self::Unbond(outputs) => json!({"unbond": outputs}),
            Self::UnbondAll(delegate) => json!({"unbond": delegate}),
            Self::Redelegate(outputs, to) => json!({"redelegate": [outputs, to]}),
            Self::Withdraw(outputs) => json!({"withdraw": outputs}),
            Self::Renew {
                registration,
                anchor,
                name,
                commission,
            } => match commission {
                None => json!({"renew": [registration, anchor, name]}),
                Some(percent) => json!({"renew": [registration, anchor, name, percent]}),
            },
        };
        request.to_string()
    }
}

/// A wallet on a network with stake.
pub struct Staking<'a> {
    wallet: &'a HotWallet,
    explorer: &'a Explorer,
    owner: StakeOwner,
    terms: StakeTerms,
    /// Whether unknown and slashed keys are accepted.
    pub is_forced: bool,
}

impl<'a> Staking<'a> {
    /// Fetches the network's terms; fails for a multisig wallet, and under an engine without stake.
    pub async fn new(wallet: &'a HotWallet, explorer: &'a Explorer) -> Result<Self, Failure> {
        let owner = wallet.descriptors().stake_owner()?;
        let terms = explorer.stake_terms().await;
        let terms = terms.map_err(|e| explorer_failure(&e))?.ok_or_else(|| {
            let message = "this network has no stake: its consensus engine is neither pos nor dpos";
            Failure::new(Exit::Refused, "no-stake", message)
        })?;
        Ok(Self {
            wallet,
            explorer,
            owner,
            terms,
            is_forced: false,
        })
    }

    /// Looks up the outputs of a request, and returns the order that builds its transaction, with a description of
    /// its validator and risk.
    pub async fn order(
        &self,
        request: &StakeRequest,
        fee_rate: FeeRate,
        overrides: Overrides,
    ) -> Result<(Order, Option<String>), Failure> {
        let plan = StakePlan {
            action: self.action(request.clone()).await?,
            owner: self.owner.clone(),
            terms: self.terms.clone(),
            fee_rate,
            reserved: Vec::new(),
        };
        // The wallet does not know the fees of transactions that spend stake.
        let parents = plan
            .action
            .coins()
            .iter()
            .filter(|coin| coin.program.kind == StakeKind::Bonded)
            .map(|coin| coin.outpoint().txid)
            .collect();
        self.wallet
            .fetch_ancestors(Some(self.explorer), parents, false)
            .await
            .map_err(failure)?;
        let risk = self.assess(&plan.action).await?;
        let order = Order::of_stake(plan, overrides).with_request(request.canonical());
        Ok((order, risk))
    }

    async fn action(&self, request: StakeRequest) -> Result<StakeAction, Failure> {
        Ok(match request {
            StakeRequest::Bond(registration, amount) => StakeAction::Bond {
                registration,
                amount,
            },
            StakeRequest::Delegate(delegate, amount) => StakeAction::Delegate { delegate, amount },
            StakeRequest::Unbond(outputs) => self.release(named(&self.find().await?, &outputs)?)?,
            StakeRequest::UnbondAll(delegate) => {
                self.release(bonded(&self.find().await?, delegate)?)?
            }
            StakeRequest::Redelegate(outputs, delegate) => StakeAction::Redelegate {
                coins: named(&self.find().await?, &outputs)?,
                delegate,
            },
            StakeRequest::Withdraw(outputs) => {
                StakeAction::Withdraw(self.free(&self.find().await?, &outputs).await?)
            }
            StakeRequest::Renew {
                registration,
                anchor,
                name,
                commission,
            } => {
                let stake = self.find().await?;
                renewal(
                    entry(&stake, registration)?,
                    anchor,
                    name.as_deref(),
                    commission,
                )?
            }
        })
    }

    async fn find(&self) -> Result<Stake, Failure> {
        let found = self.wallet.find_stake(self.explorer, &self.owner).await;
        found.map_err(failure)
    }

    /// Returns the first block that can withdraw unbonding stake; `None` for other stake, and while the unbonding is
    /// unconfirmed.
    fn free_height(&self, entry: &StakeEntry) -> Option<u32> {
        let is_unbonding = entry.coin.program.kind == StakeKind::Unbonding;
        let height = entry.height.filter(|_| is_unbonding)?;
        Some(height.saturating_add(self.terms.unbonding_blocks))
    }

    fn is_free(&self, stake: &Stake, entry: &StakeEntry) -> bool {
        let next = stake.height.saturating_add(1);
        self.free_height(entry).is_some_and(|free| free <= next)
    }

    /// Selects what is withdrawn: the named outputs, or as many free ones as fit into a transaction.
    async fn free(&self, stake: &Stake, outputs: &[OutPoint]) -> Result<Vec<StakeCoin>, Failure> {
        for outpoint in outputs {
            let entry = entry(stake, *outpoint)?;
            if let Some(free) = self
                .free_height(entry)
                .filter(|_| !self.is_free(stake, entry))
            {
                let message =
                    format!("{outpoint} is unbonding and cannot be withdrawn before block {free}");
                return Err(Failure::new(Exit::Refused, "stake-locked", message));
            }
        }
        if !outputs.is_empty() {
            return named(stake, outputs);
        }
        let mut coins: Vec<StakeCoin> = stake
            .entries
            .iter()
            .filter(|entry| self.is_free(stake, entry))
            .take(MAX_STAKE_INPUTS)
            .map(|entry| entry.coin.clone())
            .collect();
        coins.extend(
            self.free_rewards(stake, MAX_STAKE_INPUTS - coins.len())
                .await?,
        );
        if coins.is_empty() {
            let failure = Failure::new(
                Exit::NotFound,
                "nothing-free",
                "no stake can be withdrawn yet",
            );
            return Err(failure.hint("`synod-wallet stake status` shows when unbonding ends"));
        }
        Ok(coins)
    }
}

/// Parses a sealing key or its hash.
pub fn parse_delegate(text: &str) -> Result<Delegate, Failure> {
    Delegate::parse(text).map_err(invalid)
}

/// Parses the registration of a key.
pub fn parse_registration(
    delegate: &str,
    anchor: &str,
    name: Option<&str>,
    commission_percent: u8,
) -> Result<Registration, Failure> {
    Registration::parse(parse_delegate(delegate)?, anchor, name)
        .and_then(|key| key.with_commission(commission_percent))
        .map_err(invalid)
}

fn named(stake: &Stake, outputs: &[OutPoint]) -> Result<Vec<StakeCoin>, Failure> {
    let coins = outputs.iter().map(|it| Ok(entry(stake, *it)?.coin.clone()));
    coins.collect()
}

fn bonded(stake: &Stake, delegate: Delegate) -> Result<Vec<StakeCoin>, Failure> {
    let coins = stake.entries.iter().map(|it| &it.coin);
    let coins =
        coins.filter(|it| it.program.kind == StakeKind::Bonded && it.program.delegate == delegate);
    let coins: Vec<StakeCoin> = coins.cloned().collect();
    if coins.is_empty() {
        return Err(unknown(format!(
            "this wallet has no bonded stake with {delegate}"
        )));
    }
    Ok(coins)
}

fn entry(stake: &Stake, outpoint: OutPoint) -> Result<&StakeEntry, Failure> {
    let mut entries = stake.entries.iter();
    let found = entries.find(|it| it.coin.outpoint() == outpoint);
    found.ok_or_else(|| {
        unknown(format!(
            "{outpoint} is not an unspent stake output of this wallet"
        ))
    })
}

fn renewal(
    entry: &StakeEntry,
    anchor: Option<String>,
    name: Option<&str>,
    commission: Option<u8>,
) -> Result<StakeAction, Failure> {
    let before = entry.registration.as_ref().ok_or_else(|| {
        let message = format!("{} is not a registration", entry.coin.outpoint());
        Failure::new(Exit::Refused, "stake-way", message)
    })?;
    let anchor = anchor.unwrap_or_else(|| before.anchor().to_lower_hex_string());
    let name = name.or(before.name());
    Ok(StakeAction::Renew {
        coin: entry.coin.clone(),
        registration: Registration::parse(before.delegate(), &anchor, name)
            .and_then(|key| key.with_commission(commission.unwrap_or(before.commission_percent())))
            .map_err(invalid)?,
    })
}

fn unknown(message: String) -> Failure {
    Failure::new(Exit::NotFound, "stake-unknown", message)
        .hint("`synod-wallet stake status` lists the stake")
}

fn invalid(error: StakeError) -> Failure {
    Failure::new(Exit::Usage, error.code(), error)
}
