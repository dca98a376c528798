//! The list of a wallet's networks, and what their databases share through the main one (ADR 29).

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use sqlx::{
    Connection, Row, SqliteConnection,
    sqlite::{SqliteConnectOptions, SqliteRow},
};
use synod_service::atomic_file::{self, Mode};
use synod_wallet_core::{
    bdk_wallet::{chain::DescriptorExt as _, descriptor::ExtendedDescriptor},
    bitcoin::{BlockHash, Txid, hashes::Hash as _},
    descriptors::Descriptors,
    labels::{Label, LabelKind},
    wallet::Wallet,
};
use synod_wallet_offline::home::is_network_key;

use super::{OnExisting, Store, StoreError, row, wal};
use crate::explorer::{
    Explorer,
    identity::{Instance, NetworkIdentity},
};

/// A network that the wallet was used on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NetworkRow {
    /// Empty for the network of the main database.
    pub(crate) key: String,
    pub(crate) identity: NetworkIdentity,
    /// The hash of its explorer's URL.
    pub(crate) explorer: String,
}

/// Connects the database of a further network to the main one.
#[derive(Debug)]
pub(super) struct Link {
    main: Store,
    main_path: PathBuf,
    key: String,
    /// The id of the receiving descriptor.
    receiving: Vec<u8>,
}

impl Link {
    /// Opens another connection to the network's database, with the main one attached as `origin`.
    pub(super) async fn connect_to_both(&self) -> Result<SqliteConnection, StoreError> {
        let mut connection = connect(&network_path(&self.main_path, &self.key)).await?;
        let main = self.main_path.to_string_lossy().into_owned();
        let attach = sqlx::query("ATTACH ? AS origin").bind(main);
        attach.execute(&mut connection).await?;
        Ok(connection)
    }
}

/// Picks the network that was last used with an explorer, or else the last one of all.
pub(crate) fn last_used<'n>(
    networks: &'n [NetworkRow],
    explorer: &Explorer,
) -> Option<&'n NetworkRow> {
    let url = explorer.url_hash();
    networks
        .iter()
        .rfind(|it| it.explorer == url)
        .or(networks.last())
}

impl Store {
    /// Returns the file of the database that a closed wallet last used with an explorer.
    pub async fn last_path(directory: &Path, name: &str, explorer: &Explorer) -> PathBuf {
        let main = Self::path(directory, name);
        let networks = async {
            let mut connection = connect(&main).await?;
            let networks = load(&mut connection).await;
            connection.close().await?;
            networks
        };
        // The main database may be missing, or be of an earlier version.
        let networks = networks.await.unwrap_or_default();
        network_path(
            &main,
            last_used(&networks, explorer).map_or("", |it| &it.key),
        )
    }

    /// Opens a network's database through the main one, which is at `path`. The caller holds the wallet's lock. `was_used` is true
    /// if the main database has listed the network before.
    pub(crate) async fn open_network(
        &self,
        path: &Path,
        (key, was_used): (&str, bool),
        descriptors: &Descriptors,
    ) -> Result<Self, StoreError> {
        if key.is_empty() {
            return Ok(self.clone());
        }
        let mut store = self.open_unlinked(path, key, descriptors).await?;
        if store.revision().await? == 0 {
            if was_used || self.has_past().await? != Some(false) || self.restore().await?.is_open()
            {
                store.begin_watching().await?;
            }
            store.reserve_numbers(self).await?;
            // The revealed addresses of a database are not loaded before it has a wallet.
            let changes = Wallet::create(descriptors)?.take_changes();
            store.save(changes.as_ref()).await?;
        }
        let receiving = receiving_id(descriptors)?;
        if let Some(index) = self.last_revealed(&receiving).await? {
            store.raise_revealed(&receiving, index).await?;
        }
        store.mirror_labels(self).await?;
        let (main, key) = (self.clone(), key.to_owned());
        store.link = Some(Arc::new(Link {
            main,
            main_path: path.to_owned(),
            key,
            receiving,
        }));
        Ok(store)
    }

    /// Opens a further network's database by itself. The caller holds the wallet's lock.
    pub(crate) async fn open_unlinked(
        &self,
        main: &Path,
        key: &str,
        descriptors: &Descriptors,
    ) -> Result<Self, StoreError> {
        let path = network_path(main, key);
        // A backup of version 1 has these databases inside the main one.
        let packed = sqlx::query_scalar("SELECT contents FROM packed_databases WHERE key = ?");
        let packed: Option<Vec<u8>> = packed
            .bind(key)
            .fetch_optional(&mut *self.main().connection().await?)
            .await?;
        if let Some(bytes) = packed {
            atomic_file::replace(&path, &bytes, Mode::Private).map_err(sqlx::Error::Io)?;
            let delete = sqlx::query("DELETE FROM packed_databases WHERE key = ?");
            self.main().run(delete.bind(key)).await?;
        }
        Self::open(&path, descriptors, 0, self.clock.clone()).await
    }

    pub(super) fn main(&self) -> &Self {
        self.link.as_ref().map_or(self, |link| &link.main)
    }

    /// Lists the wallet's networks; the one that was used last is last.
    pub(crate) async fn networks(&self) -> Result<Vec<NetworkRow>, StoreError> {
        load(&mut *self.main().connection().await?).await
    }

    /// Returns the network of this database, once that is known.
    pub(crate) async fn network(&self) -> Result<Option<NetworkRow>, StoreError> {
        let key = self.link.as_ref().map_or("", |link| &link.key);
        Ok(self.networks().await?.into_iter().find(|it| it.key == key))
    }

    /// Stores a network as the one that was used last.
    pub(crate) async fn put_network(&self, network: &NetworkRow) -> Result<(), StoreError> {
        let replace = "REPLACE INTO networks (key, chain_id, first_block, instance, reverts, explorer, ticker, last_use) \
             VALUES (?, ?, ?, ?, ?, ?, ?, (SELECT coalesce(max(last_use), 0) + 1 FROM networks))";
        let identity = &network.identity;
        self.main()
            .run(
                sqlx::query(replace)
                    .bind(&network.key)
                    .bind(&identity.chain_id)
                    .bind(&identity.first_block)
                    .bind(identity.instance_id())
                    .bind(identity.instance.as_ref().map_or(0, |it| it.reverts))
                    .bind(&network.explorer)
                    .bind(&identity.ticker),
            )
            .await?;
        Ok(())
    }

    /// Returns the lowest known block after the genesis block.
    pub(crate) async fn lowest_block(&self) -> Result<Option<(u32, BlockHash)>, StoreError> {
        let query = sqlx::query_as(
            "SELECT height, hash FROM blocks WHERE height > 0 ORDER BY height LIMIT 1",
        );
        let found: Option<(u32, Vec<u8>)> =
            query.fetch_optional(&mut *self.connection().await?).await?;
        found
            .map(|(height, hash)| Ok((height, row::hash("blocks", "hash", &hash)?)))
            .transpose()
    }

    /// Returns the transactions that the wallet has learned of last.
    pub(crate) async fn newest_txids(&self, limit: u32) -> Result<Vec<Txid>, StoreError> {
        let query =
            sqlx::query_scalar("SELECT txid FROM payment_list ORDER BY position DESC LIMIT ?");
        let found: Vec<Vec<u8>> = query
            .bind(limit)
            .fetch_all(&mut *self.connection().await?)
            .await?;
        found
            .iter()
            .map(|txid| row::hash("payment_list", "txid", txid))
            .collect()
    }

    /// Returns the index of the last receiving address that another network's database has revealed.
    pub(crate) async fn revealed_elsewhere(&self) -> Result<Option<u32>, StoreError> {
        match &self.link {
            Some(link) => link.main.last_revealed(&link.receiving).await,
            None => Ok(None),
        }
    }

    /// Passes the revealed addresses on to the main database. Its file always changes, which a service watches for.
    pub(crate) async fn update_main(&self) -> Result<(), StoreError> {
        let Some(link) = &self.link else {
            return Ok(());
        };
        if let Some(index) = self.last_revealed(&link.receiving).await? {
            link.main.raise_revealed(&link.receiving, index).await?;
        }
        link.main.run(sqlx::query(
            "UPDATE networks SET last_use = (SELECT max(last_use) + 1 FROM networks) WHERE key = ?",
        )
        .bind(&link.key)).await?;
        Ok(())
    }

    pub(super) async fn last_revealed(&self, descriptor: &[u8]) -> Result<Option<u32>, StoreError> {
        let query = sqlx::query_scalar("SELECT last_index FROM revealed WHERE descriptor_id = ?");
        Ok(query
            .bind(descriptor)
            .fetch_optional(&mut *self.connection().await?)
            .await?)
    }

    async fn raise_revealed(&self, descriptor: &[u8], index: u32) -> Result<(), StoreError> {
        if self.last_revealed(descriptor).await? >= Some(index) {
            return Ok(());
        }
        let raise = "INSERT INTO revealed (descriptor_id, last_index) VALUES (?, ?) \
             ON CONFLICT (descriptor_id) DO UPDATE SET last_index = max(last_index, excluded.last_index); \
             UPDATE wallet SET revision = revision + 1";
        self.write_unversioned(async |connection| {
            sqlx::query(raise)
                .bind(descriptor)
                .bind(index)
                .execute(connection)
                .await?;
            Ok(())
        })
        .await
    }

    /// Returns the main database if it has the original of a label that this one only mirrors.
    pub(super) fn label_owner(&self, kind: LabelKind) -> Option<&Self> {
        self.link
            .as_ref()
            .filter(|_| is_shared(kind))
            .map(|link| &link.main)
    }

    /// Stores labels, and those of addresses and keys in the main database too.
    pub(crate) async fn put_labels(
        &self,
        labels: &[Label],
        known: OnExisting,
    ) -> Result<(), StoreError> {
        if let Some(link) = &self.link {
            let shared = Vec::from_iter(labels.iter().filter(|it| is_shared(it.kind)).cloned());
            link.main.put_own_labels(&shared, known).await?;
        }
        self.put_own_labels(labels, known).await
    }

    pub(super) async fn mirror_labels(&self, main: &Self) -> Result<(), StoreError> {
        let wanted = main.shared_labels().await?;
        if wanted == self.shared_labels().await? {
            return Ok(());
        }
        let replace = "DELETE FROM labels WHERE kind IN ('addr', 'pubkey', 'xpub'); \
             INSERT INTO labels (kind, reference, label) SELECT value ->> 0, value ->> 1, value ->> 2 FROM json_each(?)";
        self.write_unversioned(async |connection| {
            sqlx::query(replace)
                .bind(&wanted)
                .execute(connection)
                .await?;
            Ok(())
        })
        .await
    }

    /// Returns the labels of addresses and keys as JSON.
    async fn shared_labels(&self) -> Result<String, StoreError> {
        let query = "SELECT json_group_array(json_array(kind, reference, label)) FROM labels \
             WHERE kind IN ('addr', 'pubkey', 'xpub')";
        Ok(sqlx::query_scalar(query)
            .fetch_one(&mut *self.connection().await?)
            .await?)
    }

    /// Closes this database and the main one.
    pub(crate) async fn close_with_main(&self) {
        self.close().await;
        self.main().close().await;
    }
}

/// Returns the id of the receiving descriptor.
pub(super) fn receiving_id(descriptors: &Descriptors) -> Result<Vec<u8>, StoreError> {
    let receiving = descriptors.external().parse::<ExtendedDescriptor>();
    let id = receiving
        .map_err(|_| StoreError::OtherWallet)?
        .descriptor_id();
    Ok(id.0.to_byte_array().to_vec())
}

fn is_shared(kind: LabelKind) -> bool {
    !matches!(kind, LabelKind::Tx | LabelKind::Input | LabelKind::Output)
}

fn network_path(main: &Path, key: &str) -> PathBuf {
    match key {
        "" => main.to_owned(),
        _ => main.with_extension(format!("{key}.sqlite")),
    }
}

async fn connect(path: &Path) -> Result<SqliteConnection, StoreError> {
    wal::connect(&SqliteConnectOptions::new().filename(path)).await
}

async fn load(connection: &mut SqliteConnection) -> Result<Vec<NetworkRow>, StoreError> {
    let query = "SELECT * FROM networks ORDER BY last_use";
    sqlx::query(query)
        .fetch_all(connection)
        .await?
        .iter()
        .map(read)
        .collect()
}

fn read(row: &SqliteRow) -> Result<NetworkRow, StoreError> {
    let key: String = row.try_get("key")?;
    // Security: it becomes part of a path, and may come from a backup.
    if !key.is_empty() && !is_network_key(&key) {
        return Err(StoreError::Broken {
            table: "networks",
            what: "key",
        });
    }
    let (instance, reverts): (Option<String>, u32) =
        (row.try_get("instance")?, row.try_get("reverts")?);
    Ok(NetworkRow {
        key,
        identity: NetworkIdentity {
            chain_id: row.try_get("chain_id")?,
            first_block: row.try_get("first_block")?,
            instance: instance.map(|id| Instance { id, reverts }),
            // A closed wallet is read without being migrated.
            ticker: row.try_get("ticker").unwrap_or_default(),
            allocation: None,
            min_fee_sat_kvb: None,
        },
        explorer: row.try_get("explorer")?,
    })
}
