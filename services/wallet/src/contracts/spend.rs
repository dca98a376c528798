//! Idempotent contract spends: a repeated request gets the same transaction.

use serde_json::json;
use synod_service::ApiError;
use synod_wallet_core::psbt::Overrides;
use synod_wallet_core::{
    bitcoin::{Psbt, Transaction},
    contract::{AccountKey, Branch, Contract, Secret, shown_secrets},
};
use synod_wallet_hot::{
    contract::{self, ContractParty, ContractSpender, Destination, UnsignedSpend},
    explorer::Explorer,
    hot::{HotError, HotWallet},
    request::{Purpose, Request},
    store::StoredSpend,
};
use synod_wallet_offline::{commands::psbt::approve_unattended, home::Unpublished};

use super::{funding_check, publication};
use crate::{
    AppState, OpenWallet, WalletsError,
    bodies::{broadcast_deadline, fee_rate_or_estimate, given_fee_rate},
    error::{of_contract, of_contract_failure, of_hot, of_spend},
};

/// A request to spend from a contract.
pub(crate) struct SpendRequest {
    /// The caller's id.
    pub(crate) id: Option<String>,
    pub(crate) contract: Contract,
    pub(crate) destination: Destination,
    /// The name of the branch, where one was given.
    pub(crate) branch: Option<String>,
    pub(crate) secrets: Vec<Secret>,
    pub(crate) unpublished: Unpublished,
    pub(crate) fee_rate_sat_vb: Option<f64>,
    /// Whether coins that unconfirmed transactions spend are taken too.
    pub(crate) is_replacing: bool,
    /// Whether a secret is published although the other party can still take the coins back.
    pub(crate) allows_unsafe_claim: bool,
    /// Whether another contract is paid although its timelock does not protect the coins.
    pub(crate) allows_weak_timelock: bool,
    /// Whether the transaction is only built.
    pub(crate) is_dry_run: bool,
}

/// What came of a request.
pub(crate) struct Spent {
    /// The transaction before signing.
    pub(crate) unsigned: UnsignedSpend,
    /// The signed transaction, which the network has; none while others have to sign.
    pub(crate) transaction: Option<Transaction>,
    /// What others have to sign, and who they are.
    pub(crate) for_others: Option<(Psbt, Vec<Vec<String>>)>,
}

/// The transaction of a request.
struct Draft<'c> {
    branch: &'c Branch,
    unsigned: UnsignedSpend,
    /// Whether this call built it, in which case it cannot have been signed before.
    is_new: bool,
}

impl SpendRequest {
    /// Takes the coins out, or makes the wallet's part of it.
    ///
    /// Correctness: every repetition of the request signs the same transaction, so a lost response or a crash at any step
    /// never leads to a conflicting one.
    pub(crate) async fn run(
        &self,
        state: &AppState,
        wallet: &OpenWallet,
        account: &AccountKey,
    ) -> Result<Spent, ApiError> {
        self.unpublished
            .forget_learnt_by(wallet.hot().name(), &self.secrets);
        let party = ContractParty::new(&self.contract, account);
        if self.is_dry_run {
            let (_, unsigned) = self.build(&party, (wallet, state)).await?;
            self.check_claim(state, &party, &unsigned).await?;
            return Ok(Spent {
                unsigned,
                transaction: None,
                for_others: None,
            });
        }
        let draft = self.draft(&party, (wallet, state)).await?;
        let is_new = draft.is_new;
        let spent = finish(state, wallet, &party, draft, self).await;
        if is_new && let Err(refused) = &spent {
            self.forget_refused(wallet, refused).await;
        }
        spent
    }

    async fn check_claim(
        &self,
        state: &AppState,
        party: &ContractParty<'_>,
        unsigned: &UnsignedSpend,
    ) -> Result<(), ApiError> {
        if self.allows_unsafe_claim {
            return Ok(());
        }
        let guard = publication(state);
        let checked = Box::pin(guard.check_claim(party, &unsigned.psbt));
        checked.await.map_err(of_spend)
    }

    fn request(&self) -> Result<Request, ApiError> {
        let secrets = self.secrets.iter().map(Secret::sha256);
        let secrets: Vec<String> = secrets.map(|hash| hash.to_string()).collect();
        let (contract, Destination { to, shares }) = (self.contract.address(), &self.destination);
        let mut parts = vec![
            json!(contract.to_string()),
            json!(to.to_string()),
            json!(self.branch),
            json!(secrets),
        ];
        // Without shares, the text is the one that earlier releases have stored.
        parts.extend(
            shares
                .iter()
                .map(|(address, amount)| json!([address.to_string(), amount.to_sat()])),
        );
        let text = json!(parts).to_string();
        let request = Request::new(self.id.clone(), Purpose::Contract(text));
        Ok(request.with_fee_rate(given_fee_rate(self.fee_rate_sat_vb)?))
    }

    /// Returns the transaction that the request got before, or builds it; under an id it is durable before it is signed.
    async fn draft<'c>(
        &'c self,
        party: &ContractParty<'c>,
        (wallet, state): (&OpenWallet, &AppState),
    ) -> Result<Draft<'c>, ApiError> {
        if self.id.is_none() {
            let (branch, unsigned) = self.build(party, (wallet, state)).await?;
            return Ok(Draft {
                branch,
                unsigned,
                is_new: true,
            });
        }
        let hot = wallet.hot();
        let request = self.request()?;
        let kept = hot.find_spend(&request).await.map_err(of_hot)?;
        let mut notes = Vec::new();
        let (mut kept, is_new) = match kept {
            Some(kept) => (kept, false),
            None => match self.build(party, (wallet, state)).await {
                Ok((branch, unsigned)) => {
                    notes = unsigned.notes;
                    let spend = StoredSpend {
                        branch: branch.name().to_owned(),
                        psbt: unsigned.psbt,
                        coins_left: u32::try_from(unsigned.rest).map_err(ApiError::internal)?,
                    };
                    hot.store_spend(&request, spend).await.map_err(of_hot)?
                }
                // A concurrent copy of the request may have taken the coins. It was stored before that.
                Err(error) => {
                    let kept = hot.find_spend(&request).await.map_err(of_hot)?;
                    (kept.ok_or(error)?, false)
                }
            },
        };
        let branch = self.contract.branch(&kept.branch);
        let branch = branch.map_err(of_contract)?;
        branch.show_secrets(&self.secrets, &mut kept.psbt);
        let unsigned = UnsignedSpend::again((kept.psbt, kept.coins_left as usize), hot).await;
        let mut unsigned = unsigned.map_err(of_spend)?;
        unsigned.notes = notes;
        Ok(Draft {
            branch,
            unsigned,
            is_new,
        })
    }

    async fn build<'c>(
        &'c self,
        party: &ContractParty<'c>,
        (wallet, state): (&OpenWallet, &AppState),
    ) -> Result<(&'c Branch, UnsignedSpend), ApiError> {
        if !self.allows_weak_timelock {
            let check = funding_check(state, wallet);
            let checked = Box::pin(check.check_spend(&self.contract, &self.destination));
            checked.await.map_err(of_spend)?;
        }
        let explorer = state.wallets.explorer();
        let state = explorer
            .contract_before(&self.contract, |_| self.is_replacing)
            .await;
        let state = state.map_err(|error| of_spend(error.into()))?;
        let spender = ContractSpender {
            party,
            state: &state,
            secrets: &self.secrets,
            unpublished: &self.unpublished,
        };
        let branch = spender.choose(self.branch.as_deref());
        let branch = branch.map_err(of_spend)?;
        let fee_rate = fee_rate_or_estimate(self.fee_rate_sat_vb, explorer).await?;
        let unsigned = spender.draft(
            branch,
            (&self.destination, fee_rate),
            (wallet.hot(), explorer),
        );
        Ok((branch, unsigned.await.map_err(of_spend)?))
    }

    /// Frees the request id of a spend that was refused before it was signed.
    async fn forget_refused(&self, wallet: &OpenWallet, refused: &ApiError) {
        let Some(id) = &self.id else { return };
        if !refused.status().is_client_error() {
            return;
        }
        if let Err(error) = wallet.hot().delete_spend(id).await {
            tracing::warn!(%error, "could not delete a refused contract spend");
        }
    }
}

/// Signs with the wallet's keys if it has them, and broadcasts if no other signature is needed.
async fn finish(
    state: &AppState,
    wallet: &OpenWallet,
    party: &ContractParty<'_>,
    draft: Draft<'_>,
    wanted: &SpendRequest,
) -> Result<Spent, ApiError> {
    let Draft {
        branch,
        unsigned,
        is_new,
    } = draft;
    wanted.check_claim(state, party, &unsigned).await?;
    let secrets = shown_secrets(&unsigned.psbt);
    let signs = party.has_part(branch) && !wallet.is_watch_only();
    let mut spent = Spent {
        unsigned,
        transaction: None,
        for_others: None,
    };
    if signs && party.is_alone(branch) {
        let source = (wallet.hot(), state.wallets.explorer());
        let earlier = if is_new {
            None
        } else {
            find_signed(source, &spent.unsigned.psbt.unsigned_tx)
                .await
                .map_err(of_hot)?
        };
        let transaction = match earlier {
            Some(transaction) => transaction,
            None => sign_alone(wallet, &spent.unsigned)?,
        };
        wanted.unpublished.forget(&secrets);
        contract::send(
            source,
            wanted.request()?,
            &transaction,
            !wanted.secrets.is_empty(),
            broadcast_deadline(state),
        )
        .await
        .map_err(of_spend)?;
        spent.transaction = Some(transaction);
        return Ok(spent);
    }
    let mut psbt = spent.unsigned.psbt.clone();
    if signs {
        let signed = state
            .wallets
            .sign_psbt(wallet.hot().name(), psbt, Overrides::default())
            .await;
        psbt = signed.map_err(of_wallets)?.signed.psbt;
    }
    // A cold signer is no other party, so the broadcast of its PSBT is checked again.
    if !party.is_alone(branch) || wanted.allows_unsafe_claim {
        wanted.unpublished.forget(&secrets);
    }
    spent.for_others = Some((psbt, party.missing(branch, signs)));
    Ok(spent)
}

/// Finds the signed transaction of a repeated request, or its fee bump, without the wallet's keys.
async fn find_signed(
    (wallet, explorer): (&HotWallet, &Explorer),
    unsigned: &Transaction,
) -> Result<Option<Transaction>, HotError> {
    match wallet.current_attempt(unsigned).await? {
        Some(paid) => Ok(Some(paid.transaction)),
        None => Ok(explorer.transaction(unsigned.compute_txid()).await?),
    }
}

/// Signs as the only signer, without prompting.
fn sign_alone(wallet: &OpenWallet, unsigned: &UnsignedSpend) -> Result<Transaction, ApiError> {
    let keys = wallet.keys().map_err(of_wallets)?;
    let approved = approve_unattended(
        unsigned.review(wallet.hot().descriptors()),
        Overrides::default(),
    );
    let (permitted, _) = approved.map_err(|failure| of_contract_failure(&failure))?;
    contract::sign(permitted, &keys).map_err(of_spend)
}

fn of_wallets(error: WalletsError) -> ApiError {
    match error {
        WalletsError::Home(failure) => of_contract_failure(&failure),
        other => other.into(),
    }
}
