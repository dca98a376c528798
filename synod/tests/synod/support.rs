//! A network of its own for a test, as `synod up` brings it up.

pub(crate) mod cli;

use std::path::Path;
use std::process::Command;

use synod_api::endpoints::EndpointsFile;
use synod_api::{AmountSat, ControlClient, ExplorerClient, MinerClient, NodeClient, WalletClient};
use synod_harness::{Process, Signal};

pub(crate) use synod_harness::TIMEOUT;

/// A running network, which stops when it is dropped.
pub(crate) struct Network {
    process: Process,
    pub(crate) endpoints: EndpointsFile,
}

impl Network {
    pub(crate) fn start(data: &Path, arguments: &[&str]) -> Self {
        let mut command = Command::new(env!("CARGO_BIN_EXE_synod"));
        command.args(["up", "--ci", "--ports", "auto", "--data"]);
        let process = Process::spawn(command.arg(data).args(arguments)).expect("synod starts");
        let line = process.first_output_line().expect("the ready line");
        let endpoints = EndpointsFile::parse("the ready line", &line);
        Self {
            process,
            endpoints: endpoints.expect("it comes up"),
        }
    }

    /// Stops it as Ctrl-C does.
    pub(crate) fn stop(mut self) {
        let ended = self.process.stop(Signal::INT);
        assert!(ended.success(), "{ended}");
    }

    /// Waits until it has ended by itself.
    pub(crate) fn wait(mut self) {
        let ended = self.process.wait();
        assert!(ended.success(), "{ended}");
    }

    /// Ends its process at once, as a crash does.
    pub(crate) fn kill(mut self) {
        self.process.kill();
    }

    pub(crate) fn nodes(&self) -> Vec<NodeClient> {
        let nodes = self.endpoints.nodes.iter();
        nodes
            .map(|it| NodeClient::new(&it.url).expect("a root"))
            .collect()
    }

    pub(crate) fn miner(&self) -> MinerClient {
        let miner = self.endpoints.miner.as_ref().expect("a miner");
        let client = MinerClient::new(&miner.url).expect("a root");
        client.with_token(&miner.token).expect("a token")
    }

    pub(crate) fn wallets(&self) -> WalletClient {
        let wallet = &self.endpoints.wallet;
        let client = WalletClient::new(&wallet.url).expect("a root");
        client.with_token(&wallet.token).expect("a token")
    }

    pub(crate) fn control(&self) -> ControlClient {
        let control = self.endpoints.control.as_ref().expect("a control plane");
        let client = ControlClient::new(&control.url).expect("a root");
        client.with_token(&control.token).expect("a token")
    }

    pub(crate) fn explorer(&self) -> ExplorerClient {
        ExplorerClient::new(&self.endpoints.explorer.url).expect("a root")
    }

    /// The URLs of all services.
    pub(crate) fn urls(&self) -> Vec<&str> {
        let all = &self.endpoints;
        let nodes = all.nodes.iter().map(|it| it.url.as_str());
        let miner = all.miner.iter().map(|it| it.url.as_str());
        let others = [
            &all.explorer.url,
            &all.explorer.esplora_root,
            &all.wallet.url,
        ];
        let others = others.into_iter().map(String::as_str);
        nodes.chain(miner).chain(others).collect()
    }
}

pub(crate) fn amount(sat: u64) -> AmountSat {
    AmountSat::new(sat).expect("an amount")
}
