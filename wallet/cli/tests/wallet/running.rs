//! A wallet service in this process, with a mock explorer.

use std::{path::Path, sync::Arc};

use synod_api::{ClientError, WalletClient};
use synod_harness::until_some;
use synod_service_testing::Service;
use synod_wallet_core::keys::ScriptKind;
use synod_wallet_service::{Config, ServiceError, TOKEN_FILE, Wallets, open_wallets, run};

use crate::{mock_explorer::MockExplorer, support::address};

/// A running service with its explorer.
pub(crate) struct Running {
    pub(crate) directory: tempfile::TempDir,
    pub(crate) mock: MockExplorer,
    pub(crate) wallets: Arc<Wallets>,
    pub(crate) url: String,
    client: WalletClient,
    service: Service<ServiceError>,
}

/// Runs the service until it is ready; returns it with a client that has its token.
pub(crate) async fn serve(
    config: Config,
    wallets: Arc<Wallets>,
) -> (Service<ServiceError>, WalletClient) {
    let file = config.data_dir.join(TOKEN_FILE);
    let run = |listener, shutdown| async move { run(&config, wallets, listener, shutdown).await };
    let service = Service::start(run).await;
    let client = until_some("the wallet service", || ready_client(&service.url, &file)).await;
    (service, client)
}

/// Returns a client with the token in a file, if the service has written it and is ready.
pub(crate) async fn ready_client(url: &str, file: &Path) -> Option<WalletClient> {
    // The file exists a moment before its content.
    let token = std::fs::read_to_string(file)
        .ok()
        .filter(|it| !it.is_empty())?;
    let client = WalletClient::new(url).expect("a URL");
    let client = client.with_token(token.trim()).ok()?;
    client.ready().await.is_ok().then_some(client)
}

impl Running {
    pub(crate) async fn start() -> Self {
        Self::start_with(|_| {}).await
    }

    /// Starts it with changed settings.
    pub(crate) async fn start_with(change: impl FnOnce(&mut Config)) -> Self {
        let directory = tempfile::tempdir().expect("temporary directory");
        let mock = MockExplorer::start();
        let mut config = Config::new(
            directory.path().join("wallets"),
            directory.path().join("data"),
        );
        config.explorer = mock.url().to_owned();
        change(&mut config);
        let wallets = open_wallets(&config).await.expect("opened");
        let (service, client) = serve(config, Arc::clone(&wallets)).await;
        Self {
            directory,
            mock,
            wallets,
            url: service.url.clone(),
            client,
            service,
        }
    }

    pub(crate) fn token(&self) -> String {
        let file = self.directory.path().join("data").join(TOKEN_FILE);
        let token = std::fs::read_to_string(file).expect("a token");
        token.trim().to_owned()
    }

    pub(crate) fn client(&self) -> WalletClient {
        self.client.clone()
    }

    pub(crate) async fn stop(self) {
        self.service.stop().await;
    }

    /// Opens and funds a wallet as the faucet does: from a seed, without a password.
    pub(crate) async fn faucet(&self, amounts: &[u64]) {
        self.wallets
            .open_from_seed("faucet", &[5; 32], ScriptKind::Wpkh)
            .await
            .expect("opened");
        let new = self.client.new_address("faucet", None).await;
        self.mock
            .fund(&address(&new.expect("an address").address), amounts);
        let faucet = self.wallets.find("faucet").await.expect("open");
        faucet
            .hot()
            .refresh(self.wallets.explorer())
            .await
            .expect("synced");
    }
}

/// Returns the status and code of a refusal.
pub(crate) fn code<T>(outcome: Result<T, ClientError>) -> (u16, String) {
    match outcome {
        Err(ClientError::Problem(problem)) => (problem.status, problem.code),
        Err(other) => panic!("no problem document: {other}"),
        Ok(_) => panic!("not refused"),
    }
}
