//! What one organization runs beside its member: an explorer and a wallet service.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Mutex;
use std::time::Duration;

use synod_api::records::{
    ChangeWriters, Consistency, PutRecord, Record, RecordCondition, RecordQuery, RecordState,
    StoreQuery, WriteRecords,
};
use synod_api::{ClientError, ExplorerClient, HashHex, WalletClient};
use synod_explorer::{ExplorerConfig, Listeners};
use synod_harness::until;
use synod_service::Token;
use synod_service_testing::Service;
use synod_wallet_core::keys::ScriptKind;
use synod_wallet_service::{self as service, Config};

use super::SITES;
use super::history::{History, Operation, Outcome};

pub(super) const STORE: &str = "registry";
pub(super) const WALLET: &str = "writer";
/// How long a client waits for a write.
const WRITE_TIMEOUT: Duration = Duration::from_secs(3);

/// A key with its history.
#[derive(Debug)]
pub(super) struct Key {
    pub(super) store: String,
    pub(super) name: String,
    pub(super) history: History,
}

impl Key {
    pub(super) fn new(name: impl Into<String>) -> Self {
        let (name, history) = (name.into(), History::default());
        Self {
            store: STORE.to_owned(),
            name,
            history,
        }
    }
}

/// The services of one member, and their client. They run until the test ends.
pub(super) struct Site {
    index: usize,
    explorer: ExplorerClient,
    pub(super) wallets: WalletClient,
    /// The value and version of each key as the client saw them last.
    seen: Mutex<BTreeMap<String, (u32, HashHex)>>,
}

impl Site {
    /// Starts the site whose number, from 1, is `seed`.
    pub(super) async fn start(node_url: &str, folder: &Path, seed: u8) -> Self {
        let config = ExplorerConfig::new(node_url, folder.join("explorer"));
        let explorer = Service::start(|main, stop| {
            let listeners = Listeners {
                main,
                esplora_root: None,
                electrum: None,
            };
            synod_explorer::run(config, listeners, stop)
        });
        let explorer = explorer.await.url;
        let mut config = Config::new(folder.join("wallets"), folder.to_owned());
        config.explorer = format!("{explorer}/api");
        let explorer = ExplorerClient::new(&explorer).expect("a root");
        until("the explorer", || async { explorer.ready().await.is_ok() }).await;
        let wallets = service::open_wallets(&config).await.expect("opened");
        let opened = wallets
            .open_from_seed(WALLET, &[seed; 32], ScriptKind::Wpkh)
            .await;
        opened.expect("a wallet");
        let token = Token::load_or_create(&folder.join(service::TOKEN_FILE)).expect("a token");
        let wallets = Service::start(|listener, stop| async move {
            service::run(&config, wallets, listener, stop).await
        });
        let wallets = WalletClient::new(&wallets.await.url).expect("a root");
        Self {
            index: usize::from(seed) - 1,
            explorer,
            wallets: wallets.with_token(token.reveal()).expect("a token"),
            seen: Mutex::default(),
        }
    }

    /// Reads a key with its proof or without, outside its history.
    pub(super) async fn fetch(
        &self,
        key: &Key,
        consistency: Consistency,
        proof: bool,
    ) -> Result<Record, ClientError> {
        let query = RecordQuery {
            key: key.name.clone(),
            consistency: Some(consistency),
            proof: Some(proof),
        };
        Ok(self.explorer.record(&key.store, &query).await?.record)
    }

    pub(super) async fn read(&self, key: &Key, consistency: Consistency) -> Option<Outcome> {
        let read = async {
            match self.fetch(key, consistency, false).await {
                Ok(record) => {
                    let value = record.value.and_then(|it| it.parse().ok());
                    self.remember(key, value.expect("a number"), record.version);
                    Some(Outcome::Value(value))
                }
                Err(error) => outcome_of(&error, "record-not-found", Outcome::Value(None)),
            }
        };
        key.history.record(Operation::Read, read).await
    }

    pub(super) async fn put(&self, key: &Key, timeout: Duration) -> Option<Outcome> {
        let new = key.history.fresh();
        let write = self.write(key, new, Vec::new(), timeout);
        key.history
            .record(
                Operation::Put {
                    site: self.index,
                    new,
                },
                write,
            )
            .await
    }

    /// Replaces the version that this client saw last.
    async fn swap(&self, key: &Key) -> Option<Outcome> {
        let seen = self.seen.lock().expect("no panic").get(&key.name).copied();
        let ((expected, version), new) = (seen.unzip(), key.history.fresh());
        let condition = RecordCondition {
            key: key.name.clone(),
            version,
        };
        let write = self.write(key, new, vec![condition], WRITE_TIMEOUT);
        let operation = Operation::Swap {
            site: self.index,
            expected,
            new,
        };
        key.history.record(operation, write).await
    }

    /// Adds or removes the writer of a site; this site must own the key's store.
    pub(super) async fn set_access(
        &self,
        key: &Key,
        site: usize,
        address: &str,
        may_write: bool,
    ) -> Option<Outcome> {
        let mut body = ChangeWriters::default();
        body.wait = Some(RecordState::Final);
        if may_write {
            body.add.push(address.to_owned());
        } else {
            body.remove.push(address.to_owned());
        }
        let change = async {
            let request = self.wallets.change_writers(WALLET, &key.store, &body, None);
            tokio::time::timeout(WRITE_TIMEOUT, request)
                .await
                .ok()?
                .ok()?;
            Some(Outcome::Applied)
        };
        key.history
            .record(Operation::SetAccess { site, may_write }, change)
            .await
    }

    /// Reads which of the sites' addresses may write to the key's store.
    pub(super) async fn read_access(
        &self,
        key: &Key,
        addresses: &[String; SITES],
    ) -> Option<Outcome> {
        let mut query = StoreQuery::default();
        query.consistency = Some(Consistency::Linearizable);
        let read = async {
            let store = self.explorer.store(&key.store, &query).await.ok()?;
            let may_write =
                |address: &String| store.owner == *address || store.writers.contains(address);
            Some(Outcome::Access(addresses.each_ref().map(may_write)))
        };
        key.history.record(Operation::ReadAccess, read).await
    }

    /// Runs the operation that a number below 5 selects.
    pub(super) async fn operate(&self, key: &Key, choice: u64) -> Option<Outcome> {
        match choice {
            0 => self.put(key, WRITE_TIMEOUT).await,
            1 | 2 => self.swap(key).await,
            _ => self.read(key, Consistency::Linearizable).await,
        }
    }

    async fn write(
        &self,
        key: &Key,
        value: u32,
        conditions: Vec<RecordCondition>,
        timeout: Duration,
    ) -> Option<Outcome> {
        let put = PutRecord {
            key: key.name.clone(),
            value: value.to_string(),
        };
        let body = WriteRecords {
            put: vec![put],
            conditions,
            wait: Some(RecordState::Final),
            ..WriteRecords::default()
        };
        let write = self.wallets.write_records(WALLET, &key.store, &body, None);
        match tokio::time::timeout(timeout, write).await.ok()? {
            Ok(write) if write.state == RecordState::Final => {
                self.remember(key, value, write.version);
                Some(Outcome::Applied)
            }
            Ok(_) => None,
            Err(error) if error.code() == Some("not-a-writer") => Some(Outcome::Unauthorized),
            Err(error) => outcome_of(&error, "record-conflict", Outcome::Conflict),
        }
    }

    fn remember(&self, key: &Key, value: u32, version: HashHex) {
        let mut seen = self.seen.lock().expect("no panic");
        seen.insert(key.name.clone(), (value, version));
    }
}

/// Returns the outcome that the problem `code` stands for; after any other error it is unknown.
fn outcome_of(error: &ClientError, code: &str, outcome: Outcome) -> Option<Outcome> {
    let is_known = error.code() == Some(code);
    if !is_known {
        eprintln!("no outcome: {error}");
    }
    is_known.then_some(outcome)
}
