//! Loads the facts of each action that needs a permit, and passes them to [`decide`] (ADR 55).

use futures_util::future::BoxFuture;
use synod_api::wallet::TokenName;
use synod_wallet_core::{
    bitcoin::{Address, Transaction, Txid},
    wallet::Wallet,
};
use synod_wallet_rules::{
    decide::{Cancel, Intent, IssueAddress, Permit, Resend, RunQueue, Sign, UseToken, decide},
    restore::Restore,
};

use super::claims::{common_script, outputs};
use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, LockedWallet, View},
    request::{Request, lost_spend::wanted},
    store::Standing,
};

/// What is decided of an order, apart from its transaction.
#[derive(Debug, Clone)]
pub(in crate::hot) struct Asked {
    pub(in crate::hot) request: Request,
    pub(in crate::hot) intent: Intent,
    pub(in crate::hot) fee_from_amount: bool,
}

/// The facts of an order. They are loaded in the wallet's turn, but without the state lock.
pub(in crate::hot) struct Facts {
    sign: Sign,
    standing: Standing,
    /// The number of the spends that were ever unexplained, if any still is.
    unexplained: Option<i64>,
}

impl Facts {
    pub(in crate::hot) fn restore(&self) -> Restore {
        self.standing.restore
    }

    /// Decides the order, even if its transaction could not be `built`: the spend that has paid it may have used up its funds.
    pub(in crate::hot) fn decide(
        &mut self,
        wallet: &Wallet,
        built: Option<&Transaction>,
    ) -> Result<Permit<Sign>, HotError> {
        if !self.sign.spends.is_empty() {
            self.sign.outputs = built.map(|it| outputs(wallet, it)).unwrap_or_default();
        }
        Ok(decide(&self.sign, self.standing.restore)?)
    }
}

/// Decides what a wallet may do.
#[derive(Debug, Clone, Copy)]
pub struct Permits<'w> {
    pub(super) hot: &'w HotWallet,
}

impl HotWallet {
    /// Returns its permits.
    pub fn permits(&self) -> Permits<'_> {
        Permits { hot: self }
    }
}

/// # Errors
/// [`HotError::Refused`] without a permit; when the database fails.
impl<'w> Permits<'w> {
    /// Locks: the caller has the turn. This takes and releases the state lock.
    pub(in crate::hot) fn facts<'a>(
        self,
        asked: &'a Asked,
        explorer: Option<&'a Explorer>,
    ) -> BoxFuture<'a, Result<Facts, HotError>>
    where
        'w: 'a,
    {
        Box::pin(async move {
            let (hot, request) = (self.hot, &asked.request);
            let standing = hot.store.standing().await?;
            let unexplained = self.count_unexplained(standing).await?;
            let mut sign = Sign {
                request: request.clone(),
                intent: asked.intent,
                fee_from_amount: asked.fee_from_amount,
                token: self.token_of(request).await?,
                ..Sign::default()
            };
            let compared = sign.compared_spends(standing.restore);
            if compared.since_copy {
                let wanted = wanted(request.purpose.payees());
                sign.spends = hot.lost_spends(common_script(&wanted, true), true).await?;
            }
            if compared.unexplained && standing.is_detected {
                let wanted = wanted(request.purpose.payees());
                sign.spends
                    .extend(hot.review_spends(common_script(&wanted, false)).await?);
            }
            if asked.intent == Intent::PayeeFile {
                sign.repeats = Box::pin(self.find_repeats(asked)).await?;
            }
            if let Some(txid) = request.purpose.bumped() {
                sign.bumped = Some(self.resend_facts(txid, standing).await?);
            }
            if sign.waits_for_restore(standing.restore) {
                sign.pays_itself = self.pays_itself(request).await?;
                sign.is_moved = Box::pin(hot.is_moved(explorer)).await?;
            }
            Ok(Facts {
                sign,
                standing,
                unexplained,
            })
        })
    }

    /// Returns whether no sync has found anything that bears on some facts since they were loaded.
    pub(in crate::hot) async fn are_current(
        self,
        facts: &Facts,
        locked: &LockedWallet<'_>,
    ) -> Result<bool, HotError> {
        if locked.state.revision == facts.standing.revision {
            return Ok(true);
        }
        let standing = self.hot.store.standing().await?;
        Ok(standing.restore == facts.standing.restore
            && self.count_unexplained(standing).await? == facts.unexplained)
    }

    async fn count_unexplained(self, standing: Standing) -> Result<Option<i64>, HotError> {
        if !standing.is_detected {
            return Ok(None);
        }
        Ok(Some(self.hot.store.count_unexplained().await?))
    }

    async fn pays_itself(self, request: &Request) -> Result<bool, HotError> {
        let payees = request.purpose.payees();
        let read = self.hot.read_recent(|wallet| {
            !payees.is_empty()
                && payees.iter().all(|(address, _)| {
                    let address = address.parse::<Address<_>>();
                    address.is_ok_and(|it| wallet.is_own(&it.assume_checked()))
                })
        });
        read.await
    }

    /// Decides a transaction that was built and signed without an order. Its coins keep it from being paid twice.
    pub(in crate::hot) async fn prebuilt(
        self,
        request: &Request,
    ) -> Result<Permit<Sign>, HotError> {
        let sign = Sign {
            request: request.clone(),
            intent: Intent::KnownNew,
            token: self.token_of(request).await?,
            ..Sign::default()
        };
        Ok(decide(&sign, self.hot.store.restore().await?)?)
    }

    /// Decides whether a stored transaction or PSBT is signed, bumped or sent.
    ///
    /// Locks: takes and releases the state lock.
    pub(in crate::hot) async fn resend(self, txid: Txid) -> Result<Permit<Resend>, HotError> {
        let standing = self.hot.store.standing().await?;
        Ok(decide(
            &self.resend_facts(txid, standing).await?,
            standing.restore,
        )?)
    }

    /// Returns whether a transaction or PSBT waits until it is repeated or approved.
    pub(super) async fn is_held_back(self, txid: Txid) -> Result<bool, HotError> {
        let facts = Resend {
            payer: None,
            unconfirmed: Box::pin(self.hot.find_unconfirmed(txid)).await?,
        };
        Ok(facts.is_held(self.hot.store.restore().await?))
    }

    async fn resend_facts(self, txid: Txid, standing: Standing) -> Result<Resend, HotError> {
        let mut facts = Resend::default();
        if standing.is_detected {
            facts.payer = self.hot.holding_spends(txid).await?.pop();
        }
        if standing.restore.is_open() {
            facts.unconfirmed = Box::pin(self.hot.find_unconfirmed(txid)).await?;
        }
        Ok(facts)
    }

    /// Decides whether the payout queue selects anything. The order of what it selects is decided again.
    pub(in crate::hot) async fn run_queue(self) -> Result<Permit<RunQueue>, HotError> {
        Ok(decide(&RunQueue, self.hot.store.restore().await?)?)
    }

    /// With an explorer, the caller has synced the wallet.
    pub(in crate::hot) async fn cancel(
        self,
        is_cancelled: bool,
        explorer: Option<&Explorer>,
    ) -> Result<Permit<Cancel>, HotError> {
        let restore = self.hot.store.restore().await?;
        let facts = Cancel {
            is_cancelled,
            is_moved: restore.is_open() && Box::pin(self.hot.is_moved(explorer)).await?,
        };
        Ok(decide(&facts, restore)?)
    }

    /// The lock keeps a sync from opening a restore before the address is stored.
    pub(in crate::hot) async fn issue_address(
        self,
        _locked: &LockedWallet<'_, impl View>,
    ) -> Result<Permit<IssueAddress>, HotError> {
        let facts = IssueAddress {
            custody: self.hot.custody,
            lacks_index: self.hot.store.lacks_index().await?,
        };
        Ok(decide(&facts, self.hot.store.restore().await?)?)
    }

    /// Decides a request of a wallet token that is no read.
    pub async fn use_token(self, id: &str) -> Result<Permit<UseToken>, HotError> {
        // The list of tokens has all that a restore means for them.
        Ok(decide(&self.hot.store.token(id).await?, Restore::None)?)
    }

    async fn token_of(self, request: &Request) -> Result<Option<UseToken>, HotError> {
        Ok(match &request.token {
            Some(token) => Some(self.hot.store.token(&token.id).await?),
            None => None,
        })
    }

    /// Lets a token that was just created do more than read. A repeated creation confirms none that was revoked or suspended.
    pub async fn add_token(self, id: &str) -> Result<(), HotError> {
        Ok(self.hot.store.add_token(id).await?)
    }

    /// Lets a token do more than read.
    pub async fn confirm_token(self, id: &str) -> Result<(), HotError> {
        Ok(self.hot.store.list_token(id).await?)
    }

    /// Lets a token only read, even if an older token file has it.
    pub async fn revoke_token(self, id: &str) -> Result<(), HotError> {
        Ok(self.hot.store.unlist_token(id).await?)
    }

    /// Takes the tokens of the wallet's file for valid, if it is from before the list of tokens.
    pub async fn adopt_tokens(self, tokens: &[TokenName]) -> Result<(), HotError> {
        let ids = Vec::from_iter(tokens.iter().map(|it| it.id.as_str()));
        Ok(self.hot.store.adopt_tokens(&ids).await?)
    }
}
