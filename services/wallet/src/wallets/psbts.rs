//! Signing PSBTs with the keystores of a service's wallets.

use std::sync::Arc;

use synod_wallet_core::{
    bitcoin::Psbt,
    descriptors::SignerKey,
    keys::ScriptKind,
    keystore::{Keystore, KeystoreError, KeystoreKey},
    psbt::{self, ChainState, Finding, Overrides, PsbtError, Review, Signed},
};
use synod_wallet_hot::inputs::lacks_proof;
use synod_wallet_offline::{
    commands::{
        Session,
        psbt::{approve_unattended, missing_signatures, sign_shared, sign_with},
        shared::{self, Unlocked},
    },
    exit::{Exit, Failure},
    home::{Home, WalletName},
    password::PasswordArgs,
};

use super::{OpenWallet, Wallets, WalletsError, blocking};

/// A PSBT that was signed.
#[derive(Debug)]
pub(crate) struct SigningOutcome {
    pub(crate) signed: Signed,
    /// Whether nothing is missing to broadcast it.
    pub(crate) is_complete: bool,
    /// The shared wallet that it is for, and how many signatures that still needs.
    pub(crate) shared: Option<(String, u32)>,
}

impl Wallets {
    /// Signs a PSBT like `psbt sign` without a terminal.
    ///
    /// # Errors
    /// [`WalletsError::Locked`] without keys; when a rule refuses.
    pub(crate) async fn sign_psbt(
        &self,
        name: &str,
        mut psbt: Psbt,
        overrides: Overrides,
    ) -> Result<SigningOutcome, WalletsError> {
        let wallet = self.find(name).await?;
        wallet.keys()?;
        let key = wallet.keystore_key()?;
        self.prove_amounts(&wallet, &mut psbt).await?;
        let name = WalletName::parse(wallet.hot.name())?;
        let session = Session {
            home: self.home.clone(),
            wallet: Some(name.as_str().to_owned()),
            password: PasswordArgs::default(),
            yes: false,
            opened: None,
            network: None,
            seeded: None,
            neighbors: Vec::new(),
            position: None,
        };
        let owner = match shared::find(&session, &psbt)? {
            Some(shared) => self.find(shared.public.name.as_str()).await?,
            None => wallet,
        };
        let sync = owner.refresh(&self.explorer);
        Box::pin(
            owner
                .hot
                .check_psbt(&psbt.unsigned_tx, Some(&self.explorer), sync),
        )
        .await?;
        let chain_state = owner.hot.chain_state(Some(&self.explorer), &psbt).await?;
        let outcome =
            blocking(move || sign(&session, &name, &key, psbt, (chain_state, overrides))).await?;
        owner
            .hot
            .expect_signature(&outcome.signed.psbt.unsigned_tx)
            .await?;
        Ok(outcome)
    }

    /// Returns the public key that an unlocked wallet brings into a shared wallet of a kind, at an account number.
    ///
    /// # Errors
    /// [`WalletsError::Locked`] without keys.
    pub(crate) async fn signer_key(
        &self,
        name: &str,
        (kind, account): (ScriptKind, u32),
    ) -> Result<SignerKey, WalletsError> {
        let key = self.find(name).await?.keystore_key()?;
        let (home, name) = (self.home.clone(), WalletName::parse(name)?);
        blocking(move || Ok(reopen(&home, &name, &key)?.signer_key(kind, account)?)).await
    }

    /// Puts in the previous transactions that prove a PSBT's amounts, where they are missing and the wallet has them.
    pub(crate) async fn prove_amounts(
        &self,
        wallet: &OpenWallet,
        psbt: &mut Psbt,
    ) -> Result<(), WalletsError> {
        if lacks_proof(psbt) {
            // The review names what is missing still.
            if let Err(error) = wallet.refresh(&self.explorer).await {
                let name = wallet.hot.name();
                tracing::debug!(wallet = name, %error, "signing a PSBT without a sync");
            }
            wallet.hot.complete_psbt(psbt).await?;
        }
        Ok(())
    }
}

impl OpenWallet {
    /// Returns what opens the keystore again.
    fn keystore_key(&self) -> Result<Arc<KeystoreKey>, WalletsError> {
        let key = self.unlocked()?.keystore.ok_or_else(|| {
            let message = "this wallet has no keystore in which to record signed transactions";
            Failure::new(Exit::Refused, "keystore-missing", message)
        });
        Ok(key?)
    }
}

fn reopen(home: &Home, name: &WalletName, key: &KeystoreKey) -> Result<Keystore, WalletsError> {
    Keystore::reopen(&home.keystore(name), key).map_err(|error| match error {
        // Its password was changed since.
        KeystoreError::BadPassword => WalletsError::Locked,
        error => error.into(),
    })
}

fn sign(
    session: &Session,
    name: &WalletName,
    key: &KeystoreKey,
    psbt: Psbt,
    (chain_state, overrides): (ChainState, Overrides),
) -> Result<SigningOutcome, WalletsError> {
    let approve = |mut review: Review| {
        review.set_chain_state(chain_state);
        approve_unattended(review, overrides)
    };
    let mut keystore = reopen(&session.home, name, key)?;
    let Some(shared) = shared::find(session, &psbt)? else {
        let (signed, _) = sign_with(&mut keystore, psbt, chain_state.revealed, approve)?;
        return Ok(SigningOutcome {
            is_complete: psbt::finalize(signed.psbt.clone()).is_ok(),
            signed,
            shared: None,
        });
    };
    let mut unlocked = Unlocked::new(&shared.public.descriptors);
    unlocked.add(name, keystore)?;
    if unlocked.keystores.is_empty() {
        // Its fingerprint is like a signer's, and it is none.
        return Err(Failure::from(PsbtError::Refused(vec![Finding::NothingToSign])).into());
    }
    let (signed, _) = sign_shared(&shared, &psbt, &mut unlocked, chain_state.revealed, approve)?;
    let missing = missing_signatures(&signed.psbt, &shared);
    let missing = u32::try_from(missing).unwrap_or(u32::MAX);
    Ok(SigningOutcome {
        is_complete: psbt::finalize(signed.psbt.clone()).is_ok(),
        signed,
        shared: Some((shared.public.name.as_str().to_owned(), missing)),
    })
}
