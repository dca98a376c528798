//! Creates, reads and saves a wallet, whose journal the wallet service stores.

use serde_json::{Value, json};
use synod_api::wallet::journal::SharedWalletState;
use synod_api::wallet::raw::TestWallet;
use synod_api::{NodeClient, WalletClient};

use super::entry::{Entry, Flags, Import, VERSION};
use super::ledger::Ledger;
use super::ownership::Reported;
use super::scan::now;
use super::{AddressType, WALLET_ERROR, typed_hash};
use crate::call::blocking;
use crate::error::Result;

/// The unused addresses that are watched on each descriptor that the wallet generates, without `-keypool`.
const LOOKAHEAD: u32 = 100;
/// The bytes of entries after which an append ends.
const APPEND_BYTES: usize = 1 << 20;
/// The blocks after which the tip is saved although nothing else has changed. A pruned node keeps twice as many.
const MAX_UNSAVED_BLOCKS: u32 = 144;
const DEFAULT_MATURITY: u32 = 100;
/// Core's timestamp for keys of unknown age.
pub(super) const UNKNOWN_TIME: u64 = 1;

/// An open wallet.
pub(super) struct Wallet {
    pub(super) node: NodeClient,
    pub(super) client: WalletClient,
    /// Its name in JSON-RPC.
    pub(super) alias: String,
    /// Its name in the wallet service.
    pub(super) name: String,
    pub(super) ledger: Ledger,
    /// The state of its account at the start of the call.
    pub(super) shared: SharedWalletState,
    /// The ends of the account's watched ranges when it last reported the addresses that it has issued.
    pub(super) synced_range_ends: Option<[u32; 2]>,
    pub(super) journal_end: u64,
    /// The number of transactions that were checked for being fee bumps of the account.
    pub(super) checked_for_bumps: usize,
    pub(super) reported: Reported,
    saved_height: u32,
}

impl Wallet {
    pub(super) fn new(node: &NodeClient, client: &WalletClient, listed: &TestWallet) -> Self {
        Self {
            node: node.clone(),
            client: client.clone(),
            alias: listed.alias.clone(),
            name: listed.name.clone(),
            ledger: Ledger::default(),
            shared: SharedWalletState::default(),
            synced_range_ends: None,
            journal_end: 0,
            checked_for_bumps: 0,
            reported: Reported::default(),
            saved_height: 0,
        }
    }

    /// Starts the journal of a new wallet at the node's tip.
    pub(super) async fn create(&mut self, flags: Flags, keypool: Option<u32>) -> Result<()> {
        let (chain, now) = (self.node.chain().await?, now(&self.node).await);
        self.generate_descriptors(Some(flags), now, keypool.unwrap_or(LOOKAHEAD))
            .await?;
        self.ledger.maturity = chain.coinbase_maturity.unwrap_or(DEFAULT_MATURITY);
        self.ledger.tip = Some(typed_hash(chain.best_block_hash));
        self.ledger.height = chain.height;
        self.sync_account().await?;
        self.save().await
    }

    /// Reads the journal and scans what is new. A wallet without one begins with the history of its account.
    pub(super) async fn load(&mut self) -> Result<()> {
        let mut part = self.client.read_journal(&self.name, 0).await?;
        while !part.entries.is_empty() {
            let entries = std::mem::take(&mut part.entries);
            self.compute(|ledger| replay(ledger, entries)).await?;
            part = self.client.read_journal(&self.name, part.end).await?;
        }
        self.journal_end = part.end;
        if self.ledger.tip.is_none() {
            self.generate_descriptors(None, UNKNOWN_TIME, LOOKAHEAD)
                .await?;
            self.sync_account().await?;
            self.import_account_history().await?;
        }
        self.sync_account().await?;
        self.ledger.maturity = self
            .node
            .chain()
            .await?
            .coinbase_maturity
            .unwrap_or(DEFAULT_MATURITY);
        self.resync().await?;
        self.save().await
    }

    /// Catches up without the node's events, and submits the pending transactions that it lacks.
    pub(super) async fn resync(&mut self) -> Result<()> {
        self.skip_pruned_blocks().await?;
        self.ledger.reconcile(&self.node).await?;
        self.settle_missing(true).await
    }

    /// Adds the receiving and change descriptors of all address types, those of the account first.
    async fn generate_descriptors(
        &mut self,
        flags: Option<Flags>,
        timestamp: u64,
        lookahead: u32,
    ) -> Result<()> {
        let keys = self.client.test_wallet_keys(&self.name).await?;
        let has_account = keys.master_key.is_some();
        let default = Flags {
            blank: !has_account,
            ..Flags::default()
        };
        let flags = Flags {
            has_account,
            ..flags.unwrap_or(default)
        };
        self.ledger.record(Entry::Created {
            version: VERSION,
            flags,
        })?;
        let mut types = AddressType::ALL;
        types.sort_by_key(|kind| Some(kind.kind()) != keys.kind.as_deref());
        let Some(master_key) = keys.master_key else {
            return Ok(());
        };
        self.compute(move |ledger| {
            for (kind, internal) in types
                .into_iter()
                .flat_map(|kind| [(kind, false), (kind, true)])
            {
                let text = kind.descriptor(&master_key, internal);
                ledger.record(Entry::Descriptor(Import {
                    text,
                    timestamp,
                    active: true,
                    internal,
                    range: 0..0,
                    next: 0,
                    lookahead,
                }))?;
            }
            Ok(())
        })
        .await
    }

    /// Runs a change that derives many keys, off the runtime's threads.
    pub(super) async fn compute(
        &mut self,
        change: impl FnOnce(&mut Ledger) -> Result<()> + Send + 'static,
    ) -> Result<()> {
        let mut ledger = std::mem::take(&mut self.ledger);
        let (result, ledger) = blocking(move || Ok((change(&mut ledger), ledger))).await?;
        self.ledger = ledger;
        result
    }

    /// Appends the unsaved entries and the tip. After a failure the wallet must be read again.
    pub(super) async fn save(&mut self) -> Result<()> {
        let hash = self
            .ledger
            .tip
            .ok_or_else(|| WALLET_ERROR.error("The wallet call was aborted"))?;
        if let Err(error) = self.report_siblings().await {
            tracing::debug!(%error, "the account learns of new coins at the next save");
        }
        if let Err(error) = self.release_ended_locks().await {
            tracing::debug!(%error, "spent coins are unlocked at the next save");
        }
        let height = self.ledger.height;
        if self.ledger.unsaved.is_empty() && height.abs_diff(self.saved_height) < MAX_UNSAVED_BLOCKS
        {
            return Ok(());
        }
        let (mut entries, mut bytes) = (Vec::new(), 0);
        for entry in std::mem::take(&mut self.ledger.unsaved) {
            bytes += entry.to_string().len();
            entries.push(entry);
            if bytes >= APPEND_BYTES {
                self.append(std::mem::take(&mut entries)).await?;
                bytes = 0;
            }
        }
        entries.push(json!(Entry::Tip { hash, height }));
        self.saved_height = height;
        self.append(entries).await
    }

    /// Correctness: the error is never -28, after which a client would repeat a payment.
    async fn append(&mut self, entries: Vec<Value>) -> Result<()> {
        self.journal_end = self.client.append_journal(&self.name, self.journal_end, entries).await.map_err(|error| {
            WALLET_ERROR.error(format!("The wallet cannot be saved, but a payment of this call may have been sent: {error}"))
        })?;
        Ok(())
    }
}

pub(super) fn replay(ledger: &mut Ledger, entries: Vec<Value>) -> Result<()> {
    for entry in entries {
        // Security: the parser's message may quote a key.
        let entry = serde_json::from_value(entry).map_err(|_| {
            WALLET_ERROR.error("The wallet's journal is damaged, or needs a newer Synod")
        })?;
        ledger.apply(entry)?;
    }
    Ok(())
}
