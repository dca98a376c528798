//! A running network: clients of its services, and shortcuts for tests.

use std::path::PathBuf;

use synod_api::control::{
    FaucetPayment, MineNetworkBlocks, Reached, ReplaceBlocks, ReplacedBlocks, WaitFor,
};
use synod_api::endpoints::EndpointsFile;
use synod_api::wallet::CreateWallet;
use synod_api::{
    AmountSat, ControlClient, ExplorerClient, HashHex, MinerClient, NodeClient, WalletClient,
};
use tempfile::TempDir;

use crate::process::{self, NetworkProcess};
use crate::{NetworkBuilder, NetworkError};

/// The passphrase of wallets that [`Network::funded_wallet`] makes; their coins are worth nothing.
pub const WALLET_PASSPHRASE: &str = "a wallet for tests";

/// A wallet of the wallet service that can pay.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FundedWallet {
    /// Its name, for the routes of [`Network::wallets`].
    pub name: String,
    /// An address of it.
    pub address: String,
}

/// A network that runs as long as this value; also after a panic nothing of it is left, and when the test itself
/// is killed its process ends. A network of [`Network::connect`] goes on afterwards.
pub struct Network {
    endpoints: EndpointsFile,
    control: ControlClient,
    /// `None` for a network that runs elsewhere. The process ends before its files go.
    own: Option<(NetworkProcess, TempDir)>,
}

/// # Errors
/// Each request fails with the error of the service or of the connection.
impl Network {
    /// Returns a builder with the defaults for tests: regtest's rules, blocks only on request, and nothing kept on disk.
    /// Each option changes only its own default.
    #[must_use]
    pub fn for_test() -> NetworkBuilder {
        NetworkBuilder::for_test()
    }

    /// Returns a builder that has the defaults for tests only if no engine, block time or option is given.
    #[must_use]
    pub fn builder() -> NetworkBuilder {
        NetworkBuilder::default()
    }

    /// Attaches to a network of `synod up --listen` by its URL and token. It needs no `synod` program and no files.
    pub async fn connect(url: &str, token: &str) -> Result<Self, NetworkError> {
        let control = ControlClient::new(url)?.with_token(token)?;
        Self::new(control.endpoints().await?.services, None)
    }

    pub(crate) fn new(
        endpoints: EndpointsFile,
        own: Option<(NetworkProcess, TempDir)>,
    ) -> Result<Self, NetworkError> {
        let control = endpoints.control.as_ref();
        let control = control.ok_or(NetworkError::Missing("control plane"))?;
        Ok(Self {
            control: ControlClient::new(&control.url)?.with_token(&control.token)?,
            endpoints,
            own,
        })
    }

    /// The URLs and tokens of all services.
    #[must_use]
    pub fn endpoints(&self) -> &EndpointsFile {
        &self.endpoints
    }

    /// Its data directory, for `synod --data`; it is deleted with the network. After [`Network::connect`] it is an empty path.
    #[must_use]
    pub fn data_directory(&self) -> PathBuf {
        let folder = self.own.as_ref().map(|(_, folder)| folder.path());
        folder.map(process::data_directory).unwrap_or_default()
    }

    /// The control of the whole network: partitions, delays, stopped nodes, time, snapshots.
    #[must_use]
    pub fn control(&self) -> &ControlClient {
        &self.control
    }

    /// A node, counted from 0, with its operator's token.
    pub fn node(&self, index: usize) -> Result<NodeClient, NetworkError> {
        let node = self.endpoints.nodes.get(index);
        let node = node.ok_or(NetworkError::Missing("such node"))?;
        Ok(NodeClient::new(&node.url)?.with_token(&node.token)?)
    }

    /// The miner of a network with proof of work.
    pub fn miner(&self) -> Result<MinerClient, NetworkError> {
        let miner = self.endpoints.miner.as_ref();
        let miner = miner.ok_or(NetworkError::Missing("miner"))?;
        Ok(MinerClient::new(&miner.url)?.with_token(&miner.token)?)
    }

    /// The explorer, with the token that its webhooks and names need under `--listen`.
    pub fn explorer(&self) -> Result<ExplorerClient, NetworkError> {
        let token = self.endpoints.control.as_ref().map_or("", |it| &it.token);
        Ok(ExplorerClient::new(&self.endpoints.explorer.url)?.with_token(token)?)
    }

    /// The wallet service.
    pub fn wallets(&self) -> Result<WalletClient, NetworkError> {
        let wallet = &self.endpoints.wallet;
        Ok(WalletClient::new(&wallet.url)?.with_token(&wallet.token)?)
    }

    /// Pays an address; returns the txid.
    pub async fn faucet(&self, address: &str, sat: u64) -> Result<HashHex, NetworkError> {
        let payment = FaucetPayment {
            address: address.to_owned(),
            amount_sat: AmountSat::new(sat).map_err(|_| NetworkError::Amount(sat))?,
        };
        Ok(self.control.faucet(&payment).await?.txid)
    }

    /// Mines blocks; returns their hashes when all nodes and the explorer have them.
    pub async fn mine(&self, blocks: u32) -> Result<Vec<HashHex>, NetworkError> {
        let blocks = MineNetworkBlocks {
            blocks,
            to: None,
            node: None,
        };
        Ok(self.control.mine(&blocks).await?.blocks)
    }

    /// Mines until the next block is final, or under `pow` has six confirmations; returns the hashes of all blocks.
    pub async fn mine_until_final(&self) -> Result<Vec<HashHex>, NetworkError> {
        let first = MineNetworkBlocks {
            blocks: 1,
            to: None,
            node: None,
        };
        Ok(self.control.mine_until_final(&first).await?.blocks)
    }

    /// Waits for a height, a transaction or finality; by default until all have the same tip.
    pub async fn wait(&self, what: WaitFor) -> Result<Reached, NetworkError> {
        Ok(self.control.wait(&what).await?)
    }

    /// Replaces the last blocks by a branch with more work, which leaves out some payments.
    pub async fn reorg(
        &self,
        depth: u32,
        drop: &[HashHex],
    ) -> Result<ReplacedBlocks, NetworkError> {
        let blocks = ReplaceBlocks {
            depth,
            drop: drop.to_vec(),
            keep_mempool: false,
        };
        Ok(self.control.reorg(&blocks).await?)
    }

    /// Makes a wallet with confirmed coins, which can pay until the network stops.
    pub async fn funded_wallet(&self, name: &str, sat: u64) -> Result<FundedWallet, NetworkError> {
        let wallets = self.wallets()?;
        let wallet = CreateWallet {
            name: name.to_owned(),
            passphrase: Some(WALLET_PASSPHRASE.to_owned()),
            ..CreateWallet::default()
        };
        wallets.create(&wallet).await?;
        let address = wallets.new_address(name, None).await?.address;
        let txid = self.faucet(&address, sat).await?;
        self.mine(1).await?;
        let confirmed = WaitFor {
            txid: Some(txid),
            ..WaitFor::default()
        };
        self.wait(confirmed).await?;
        Ok(FundedWallet {
            name: name.to_owned(),
            address,
        })
    }

    /// Shuts all services down cleanly. Dropping a network does so too, but blocks and reports no error.
    /// Neither stops a network of [`Network::connect`].
    pub async fn stop(self) -> Result<(), NetworkError> {
        let Some((process, folder)) = self.own else {
            return Ok(());
        };
        let stopped = tokio::task::spawn_blocking(move || process.stop());
        stopped.await.map_err(std::io::Error::other)??;
        folder.close()?;
        Ok(())
    }
}
