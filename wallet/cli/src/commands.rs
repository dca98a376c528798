//! The commands that need a database or the explorer.

pub(crate) mod address;
pub(crate) mod amend;
mod attempts;
pub(crate) mod backup;
pub(crate) mod consolidate;
pub(crate) mod contract;
pub(crate) mod create;
pub(crate) mod export;
pub(crate) mod history;
pub(crate) mod label;
pub(crate) mod manage;
pub(crate) mod money;
mod obstacle;
pub(crate) mod payees;
pub(crate) mod payout;
pub(crate) mod psbt;
mod recipients;
pub(crate) mod reconcile;
pub(crate) mod record;
pub(crate) mod recover;
pub(crate) mod reserves;
pub(crate) mod retire;
mod row_limit;
pub(crate) mod send;
pub(crate) mod serve;
pub(crate) mod stake;
pub(crate) mod stamp;
pub(crate) mod submit;
pub(crate) mod sweep;
pub(crate) mod treasury;
pub(crate) mod tx;

use std::{
    io::IsTerminal as _,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use synod_wallet_core::{
    amount::{Ticker, parse_amount},
    bitcoin::{Amount, FeeRate},
    descriptors::Descriptors,
};
use synod_wallet_hot::{
    clock::Clock,
    explorer::Explorer,
    hot::{HotWallet, NetworkSource},
};
use synod_wallet_offline::{
    cli::CommonArgs,
    commands::Session,
    exit::Failure,
    hints::Invocation,
    home::WalletName,
    output::{Output, print_warning, shown_amount},
};

use crate::{
    failure::{explorer_failure, failure},
    network::{CLOCK_FILE, Network, copies::follow_chain, min_fee_of, ticker_of},
    opened::Opened,
};

/// What a hot command runs in.
#[derive(Debug, Clone)]
pub(crate) struct HotSession {
    pub(crate) session: Session,
    pub(crate) explorer: Explorer,
    /// The session of the user's wallet directory; `session` may be that of the network's.
    pub(crate) own: Session,
    /// The network according to its data directory.
    pub(crate) local: Network,
    pub(crate) offline: bool,
    pub(crate) as_json: bool,
    pub(crate) invocation: Invocation,
    /// The warnings that the JSON document has to repeat.
    pub(crate) warnings: Arc<Mutex<Vec<String>>>,
    pub(crate) opened: Opened,
}

impl HotSession {
    pub(crate) fn new(
        args: &CommonArgs,
        network: Network,
        timeout: Duration,
        invocation: Invocation,
    ) -> Result<Self, Failure> {
        // A URL alone means whichever network it serves.
        let files = network
            .files
            .as_deref()
            .filter(|_| network.expected.is_some());
        Ticker::select(files.and_then(ticker_of));
        let mut session = args.session()?;
        session.opened = Some(label::take_sealed);
        session.network = Some(network.name.clone());
        let explorer = Explorer::new(&network.explorer, timeout)
            .map_err(|e| explorer_failure(&e))?
            .expecting(network.expected.clone());
        Ok(Self {
            own: session.clone(),
            session,
            explorer,
            local: network,
            offline: false,
            as_json: args.json,
            invocation,
            warnings: Arc::default(),
            opened: Opened::default(),
        })
    }

    /// Prints a warning at once, so that it precedes a prompt.
    pub(crate) fn warn(&self, warning: String) {
        let _ = print_warning(&self.invocation.complete_text(&warning));
        if self.as_json {
            self.warnings
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .push(warning);
        }
    }

    pub(crate) fn warn_all(&self, warnings: impl IntoIterator<Item = String>) {
        for warning in warnings {
            self.warn(warning);
        }
    }

    /// Returns the warnings of [`Self::warn`], for a JSON result.
    pub(crate) fn take_warnings(&self) -> Vec<String> {
        let mut warnings = self.warnings.lock().unwrap_or_else(PoisonError::into_inner);
        let taken = warnings.drain(..);
        taken.map(|it| self.invocation.complete_text(&it)).collect()
    }

    /// On a terminal, adds to the txid of a payment what happened, and a link to the explorer.
    pub(crate) fn announce(&self, output: Output, what: &str) -> Output {
        let Some(txid) = output
            .sent_txid()
            .filter(|_| std::io::stdout().is_terminal())
        else {
            return output;
        };
        let headline = match output.data()["fee_sat"].as_u64() {
            _ if output.data()["is_repeat"] == true => {
                "This request was sent before; nothing was paid again".to_owned()
            }
            Some(fee) => format!("{what}, with a fee of {}", shown_amount(fee)),
            None => what.to_owned(),
        };
        let link = self
            .local
            .endpoints
            .as_ref()
            .map(|it| format!("\n{}/tx/{txid}", it.explorer.url));
        output.map_text(|text| format!("{headline}:\n{text}{}", link.unwrap_or_default()))
    }

    /// Returns the clock of the selected wallet. One of a network's wallet service shares its database with that service, and
    /// so its clock.
    pub(crate) fn clock(&self) -> Clock {
        match &self.local.files {
            Some(files) if self.is_network_wallet() => {
                Clock::of_network_file(files.join(CLOCK_FILE))
            }
            _ => Clock::system(),
        }
    }

    /// Opens the selected wallet.
    pub(crate) async fn wallet(&self) -> Result<HotWallet, Failure> {
        let public = self.session.public_wallet()?;
        self.open(&public.name, &public.descriptors, public.birthday)
            .await
    }

    /// Opens a wallet on the selected network.
    pub(crate) async fn open(
        &self,
        name: &WalletName,
        descriptors: &Descriptors,
        birthday: u32,
    ) -> Result<HotWallet, Failure> {
        let (directory, name) = (self.session.home.dir(), name.as_str());
        // Otherwise a database may be created: the first, or that of another network.
        let has_database = directory.join(format!(".{name}.sqlite.lock")).exists()
            && synod_wallet_hot::store::Store::path(directory, name).exists()
            && (self.is_network_wallet() || (self.offline && self.local.identity.is_none()));
        if !has_database {
            self.session.home.check_user()?;
        }
        follow_chain(directory).map_err(|error| self.session.home.broken(&error))?;
        let source = NetworkSource {
            explorer: &self.explorer,
            is_offline: self.offline,
            local: self.local.identity.as_ref(),
        };
        // The database of a network's wallet is reverted and deleted with it.
        let opened = if self.is_network_wallet() {
            HotWallet::open(directory, name, descriptors, birthday, self.clock()).await
        } else {
            HotWallet::open_on(
                directory,
                name,
                descriptors,
                birthday,
                source,
                Clock::system(),
            )
            .await
        };
        let wallet = opened.map_err(failure)?;
        self.opened.add(&wallet).await;
        // Such a wallet stores nothing that the explorer reports about its network.
        let files = self.local.files.as_deref();
        let files = files.filter(|_| self.is_network_wallet());
        Ticker::select(wallet.ticker().or_else(|| ticker_of(files?)));
        if let Some(files) = files.filter(|_| self.offline) {
            let sat_kvb = min_fee_of(files);
            wallet.set_min_fee(sat_kvb).await.map_err(failure)?;
        }
        Ok(wallet)
    }

    /// Asks the explorer for the name of the coin. Opening a wallet also finds it.
    pub(crate) async fn find_ticker(&self) {
        if let (None, Some(explorer)) = (Ticker::current(), self.network()) {
            Ticker::select(explorer.ticker().await);
        }
    }

    /// Parses an amount before a wallet is open.
    pub(crate) async fn amount(&self, text: &str) -> Result<Amount, Failure> {
        if parse_amount(text).is_err() || !text.contains(char::is_alphabetic) {
            self.find_ticker().await;
            if self.offline {
                // The wallet has stored the ticker. Without a wallet, the error is that of the amount.
                drop(Box::pin(self.wallet()).await);
            }
        }
        Ok(parse_amount(text)?)
    }

    /// As [`Self::amount`], for a command that goes on to open the wallet.
    pub(crate) async fn wallet_amount(&self, text: &str) -> Result<Amount, Failure> {
        if !text.contains(char::is_alphabetic) {
            // Correctness: an explorer that misses the request for the ticker must not turn coins into satoshis.
            drop(Box::pin(self.wallet()).await);
        }
        Box::pin(self.amount(text)).await
    }

    /// Returns the given fee rate, or else the network's.
    pub(crate) async fn fee_rate(
        &self,
        wallet: &HotWallet,
        given: Option<FeeRate>,
    ) -> Result<FeeRate, Failure> {
        match given {
            Some(rate) => Ok(rate),
            None => wallet
                .default_fee_rate(self.network())
                .await
                .map_err(failure),
        }
    }

    /// Opens the selected wallet and syncs it, unless `--offline` is given.
    pub(crate) async fn fresh_wallet(&self) -> Result<HotWallet, Failure> {
        let wallet = self.wallet().await?;
        self.refresh(&wallet).await?;
        Ok(wallet)
    }

    /// Syncs a wallet, unless `--offline` is given.
    pub(crate) async fn refresh(&self, wallet: &HotWallet) -> Result<(), Failure> {
        if !self.offline {
            wallet.refresh(&self.explorer).await.map_err(failure)?;
            self.show_notices(wallet).await;
        }
        Ok(())
    }

    /// The explorer that payments are sent to; none with `--offline`.
    pub(crate) fn network(&self) -> Option<&Explorer> {
        (!self.offline).then_some(&self.explorer)
    }

    /// Prints the warnings that syncs have collected.
    pub(crate) async fn show_notices(&self, wallet: &HotWallet) {
        for notice in wallet.take_notices().await {
            let _ = print_warning(&self.invocation.complete_text(&notice));
        }
        self.warn_all(retire::late_coins(wallet).await);
    }
}
