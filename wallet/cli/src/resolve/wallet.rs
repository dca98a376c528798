//! A name is a wallet of the user's directory, or else of the local network's wallet service.

use std::{collections::BTreeSet, fs};

use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    bitcoin::Address,
    payment_text::{AddressError, parse_address},
};
use synod_wallet_hot::{
    clock::Clock,
    hot::{HotWallet, SyncScope},
    store::Store,
};
use synod_wallet_offline::{
    commands::{Session, seeded::FAUCET},
    exit::{Exit, Failure},
    home::{Home, Unpublished, WalletName},
};

use crate::{
    commands::HotSession,
    failure::failure,
    network::{SEED_FILE, SEEDED_FOLDER, SERVICE_WALLETS, copies::follow_chain, is_running},
};

/// How many wallets of each directory are searched for a transaction when none is selected.
const MAX_SEARCHED: usize = 100;

/// Returns whether a recipient is a wallet's name.
///
/// Security: an address is a valid name too, and no wallet may take the payments to one, even a mistyped one.
pub fn is_name(text: &str) -> bool {
    WalletName::parse(text).is_ok()
        && !text.starts_with("bcrt1")
        && !matches!(
            parse_address(text),
            Ok(_) | Err(AddressError::OtherNetwork(_))
        )
}

impl HotSession {
    /// Points the session at the wallet of the selected name.
    pub(crate) fn select_wallet(&mut self) -> Result<(), Failure> {
        let Some(name) = self.session.wallet.clone() else {
            return Ok(());
        };
        self.session = self.named(&name);
        // Correctness: its database must not sync with another network that has taken the port.
        if self.is_network_wallet() && !self.can_use_network_wallets() {
            let message = format!("the network of wallet '{name}' is not running");
            return Err(Failure::new(Exit::Unreachable, "no-network", message)
                .hint("start it with `synod up`, or add --offline"));
        }
        Ok(())
    }

    /// Returns whether the selected wallet is the network's.
    pub(crate) fn is_network_wallet(&self) -> bool {
        self.session.seeded.is_some() || self.session.home.dir() != self.own.home.dir()
    }

    /// Returns the wallet that a name stands for.
    pub(super) fn find_wallet(&self, name: &str) -> Option<Session> {
        self.in_directory(name).or_else(|| self.in_network(name))
    }

    /// Returns a warning if a wallet of the user hides one of the network.
    pub(crate) fn name_clash(&self, name: &str) -> Option<String> {
        let own = self.in_directory(name)?.public_wallet().ok()?;
        let hidden = self.in_network(name)?.public_wallet().ok()?;
        (own.descriptors.external() != hidden.descriptors.external()).then(|| format!(
            "two wallets are named '{name}': commands use the one in {}, and the network's REST API has another; `synod-wallet rename {name} NEW` renames the first",
            self.own.home.dir().display()
        ))
    }

    /// Returns the address that a name stands for, which is the wallet's first, and warnings for the payer. It is refused if
    /// a customer may have that address.
    ///
    /// Correctness: it depends on no state, so a repeated request has the same recipient, also after a restore.
    pub(crate) async fn address_of(&self, name: &str) -> Result<(Address, Vec<String>), Failure> {
        let Some(session) = self.find_wallet(name) else {
            let message = format!("'{name}' is not an address or the name of a wallet");
            return Err(Failure::new(Exit::InvalidData, "address-invalid", message)
                .hint("`synod-wallet list --all` shows the wallets"));
        };
        let (public, directory) = (session.public_wallet()?, session.home.dir());
        let address = public.descriptors.address_at(KeychainKind::External, 0)?;
        let warnings = Vec::from_iter(self.name_clash(name));
        if Store::path(directory, name).exists() {
            follow_chain(directory).map_err(|error| session.home.broken(&error))?;
            let wallet = HotWallet::open(
                directory,
                name,
                &public.descriptors,
                public.birthday,
                Clock::system(),
            )
            .await
            .map_err(failure)?;
            self.opened.add(&wallet).await;
            wallet.check_not_retired().await.map_err(failure)?;
            // Earlier versions issued the first address with a label, perhaps to a customer, who would be credited.
            if let Some(label) = wallet.label(&address.to_string()).await.map_err(failure)? {
                let message = format!(
                    "a payment to '{name}' would count as \"{label}\", the label of its first address {address}"
                );
                return Err(Failure::new(Exit::Refused, "address-labelled", message)
                    .hint(format!("pay an address instead; `synod-wallet address new -w {name}` prints a new one")));
            }
            let is_issued = wallet.is_first_address_issued().await.map_err(failure)?;
            wallet.close().await;
            let is_reserved = match is_issued {
                Some(is_issued) => !is_issued,
                None => Box::pin(self.reserve_first_address(session)).await?,
            };
            if !is_reserved {
                let message = format!(
                    "the first address of '{name}', {address}, may have been handed out to a customer, who would be credited with this payment"
                );
                return Err(Failure::new(Exit::Refused, "address-issued", message)
                    .hint(format!("pay an address instead; `synod-wallet address new -w {name}` prints a new one")));
            }
        }
        Ok((address, warnings))
    }

    /// Returns the unpublished secrets of the user's directory and of the network's.
    pub(crate) fn unpublished(&self) -> Unpublished {
        let files = self.local.files.iter();
        let network = files.map(|it| Home::new(it.join(SERVICE_WALLETS)));
        Unpublished::of(network.chain([self.own.home.clone()]))
    }

    /// Reserves the first address of a wallet whose keys come from elsewhere, unless the network shows that they are in use.
    async fn reserve_first_address(&self, session: Session) -> Result<bool, Failure> {
        let hot = Self {
            session,
            ..self.clone()
        };
        let wallet = hot.wallet().await?;
        if let Some(explorer) = hot.network() {
            let syncer = wallet.syncer();
            let synced = syncer.sync_scripts(explorer, SyncScope::Incremental);
            synced.await.map_err(failure)?;
        }
        wallet.reserve_first_address().await.map_err(failure)
    }

    /// Returns the names of the network's wallets, without the faucet's.
    pub(crate) fn network_names(&self) -> BTreeSet<String> {
        let Some(files) = &self.local.files else {
            return BTreeSet::new();
        };
        let seeded = fs::read_dir(files.join(SEEDED_FOLDER))
            .into_iter()
            .flatten();
        let seeded = seeded.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        seeded
            .chain(names(&Home::new(files.join(SERVICE_WALLETS))))
            .collect()
    }

    /// Returns those of them that no wallet of the user hides.
    pub(crate) fn network_wallets(&self) -> Vec<Session> {
        let visible = self
            .network_names()
            .into_iter()
            .filter(|name| self.in_directory(name).is_none());
        visible.filter_map(|name| self.in_network(&name)).collect()
    }

    /// Returns a session that also records contracts in the network's wallets.
    pub(crate) fn with_neighbors(&self) -> Box<Self> {
        let names = self.network_names().into_iter().chain([FAUCET.to_owned()]);
        let mut hot = Box::new(self.clone());
        hot.session.neighbors = names.filter_map(|it| self.in_network(&it)).collect();
        hot
    }

    /// Returns the wallets in which a transaction is looked up: the selected one, or else all that have a database.
    pub(crate) fn searched_wallets(&self) -> Vec<Self> {
        let mut sessions = Vec::new();
        if self.session.wallet.is_some() {
            sessions.push(self.session.clone());
        } else {
            if self.can_use_network_wallets() {
                sessions.extend(self.network_wallets().into_iter().take(MAX_SEARCHED));
                sessions.extend(self.in_network(FAUCET));
            }
            sessions.extend(
                names(&self.own.home)
                    .iter()
                    .take(MAX_SEARCHED)
                    .map(|name| self.named(name)),
            );
        }
        sessions.retain(|it| {
            it.wallet
                .as_ref()
                .is_some_and(|name| Store::path(it.home.dir(), name).exists())
        });
        sessions
            .into_iter()
            .map(|session| Self {
                session,
                ..self.clone()
            })
            .collect()
    }

    fn can_use_network_wallets(&self) -> bool {
        self.offline || self.local.files.as_deref().is_some_and(is_running)
    }

    /// An unknown name is left to the user's directory, which reports it.
    fn named(&self, name: &str) -> Session {
        self.find_wallet(name)
            .unwrap_or_else(|| self.with_name(name))
    }

    fn with_name(&self, name: &str) -> Session {
        Session {
            wallet: Some(name.to_owned()),
            ..self.own.clone()
        }
    }

    /// A directory that cannot be read may have the wallet, so no other takes its place.
    fn in_directory(&self, name: &str) -> Option<Session> {
        let kind = self.own.home.kind(&WalletName::parse(name).ok()?);
        (kind != Ok(None)).then(|| self.with_name(name))
    }

    fn in_network(&self, name: &str) -> Option<Session> {
        let (files, parsed) = (self.local.files.as_ref()?, WalletName::parse(name).ok()?);
        let (home, seed) = (
            Home::new(files.join(SERVICE_WALLETS)),
            files.join(SEED_FILE),
        );
        let is_seeded =
            (name == FAUCET && seed.exists()) || files.join(SEEDED_FOLDER).join(name).is_file();
        (is_seeded || matches!(home.kind(&parsed), Ok(Some(_)))).then(|| Session {
            home,
            seeded: is_seeded.then(|| (seed, name.to_owned())),
            ..self.with_name(name)
        })
    }
}

fn names(home: &Home) -> Vec<String> {
    let wallets = home.wallets().unwrap_or_default();
    wallets
        .iter()
        .map(|(name, _)| name.as_str().to_owned())
        .collect()
}
