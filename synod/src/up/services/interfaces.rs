//! The interfaces of Bitcoin Core and Electrum: their ports, and the JSON-RPC service, which follows the first node.

use std::io::Write as _;
use std::net::SocketAddr;

use anyhow::{Context as _, Result};
use synod_api::endpoints::{CompatEndpoints, RpcEndpoint, TokenEndpoint};
use synod_api::{ControlClient, NodeClient, WalletClient};
use synod_primitives::{hex, tagged_hash};
use synod_rpc::{Config, Credential, FixedFeeRates, ZmqEndpoint, ZmqState, ZmqTopic};
use synod_service::atomic_file::{AtomicFile, Mode};
use synod_service::{DataDir, Shutdown};
use tokio::net::TcpListener;

use super::group::Group;
use crate::data_dir::bitcoin_conf::{CONF_FILE, HEADER, has_users_conf};
use crate::data_dir::saved_options::Ports;
use crate::up::options::args::UpArgs;
use crate::up::ports::listeners::{bind_preferred, bind_required, duplicate, port_of, url};
use crate::up::shared_port::from_here;

/// The preferred ports of JSON-RPC, ZMQ and Electrum. They leave those of a real `bitcoind` free.
const PORTS: [u16; 3] = [9337, 9338, 9329];
/// Nigiri's, with ZMQ's for blocks.
const NIGIRI_PORTS: [u16; 3] = [18_443, 28_332, 50_000];
/// Nigiri's ZMQ port for transactions.
const NIGIRI_TRANSACTIONS_PORT: u16 = 28_333;
const NIGIRI_LOGIN: (&str, &str) = ("admin1", "123");
const USER: &str = "synod";

/// The bound listeners, and what the JSON-RPC service needs besides the other services.
pub(in crate::up) struct Interfaces {
    pub(in crate::up) endpoints: CompatEndpoints,
    pub(in crate::up) electrum: TcpListener,
    pub(in crate::up) rpc: RpcService,
}

/// The JSON-RPC service before it starts.
pub(in crate::up) struct RpcService {
    listener: TcpListener,
    zmq: Vec<ZmqEndpoint>,
    zmq_state: ZmqState,
    login: RpcEndpoint,
    control: ControlClient,
    allowed_hosts: Vec<String>,
}

impl Interfaces {
    /// Binds on loopback; Electrum and ZMQ on the address of `--listen`, if there is one. `last` holds the endpoints of
    /// the previous run.
    ///
    /// # Errors
    /// A port of Nigiri's is taken.
    pub(in crate::up) async fn bind(
        args: &UpArgs,
        last: &CompatEndpoints,
        control: &TokenEndpoint,
        given_password: Option<&str>,
    ) -> Result<Self> {
        let [rpc_port, zmq_port, electrum_port] = if args.is_nigiri() {
            NIGIRI_PORTS
        } else {
            PORTS
        };
        let listener = bind(args, rpc_port, last.rpc.as_ref().map(|it| &it.url)).await?;
        let electrum = bind_public(args, electrum_port, last.electrum.as_ref()).await?;
        let mut publishers = vec![(zmq_port, ZmqTopic::ALL.to_vec())];
        if args.is_nigiri() {
            publishers[0].1 = vec![ZmqTopic::HashBlock, ZmqTopic::RawBlock];
            publishers.push((
                NIGIRI_TRANSACTIONS_PORT,
                vec![ZmqTopic::HashTx, ZmqTopic::RawTx],
            ));
        }
        let (mut endpoints, mut zmq) = (CompatEndpoints::default(), Vec::new());
        for (port, topics) in publishers {
            let listener = bind_public(args, port, last.zmq.get(topics[0].name())).await?;
            let address = tcp_url(&listener)?;
            endpoints.zmq.extend(
                topics
                    .iter()
                    .map(|it| (it.name().to_owned(), address.clone())),
            );
            zmq.push(ZmqEndpoint { listener, topics });
        }
        // Derived, so that it stays the same without a file of its own and does not reveal the token.
        let derived = hex::encode(tagged_hash("synod/up/rpc", &[control.token.as_bytes()]));
        let (user, password) = if args.is_nigiri() {
            NIGIRI_LOGIN
        } else {
            (USER, derived.as_str())
        };
        let login = RpcEndpoint {
            url: url(&listener)?,
            user: user.to_owned(),
            password: given_password.unwrap_or(password).to_owned(),
        };
        (endpoints.rpc, endpoints.electrum) = (Some(login.clone()), Some(tcp_url(&electrum)?));
        let control = ControlClient::new(&control.url)?.with_token(&control.token)?;
        let rpc = RpcService {
            listener,
            zmq,
            zmq_state: ZmqState::default(),
            login,
            control,
            allowed_hosts: args.http_settings().allowed_hosts,
        };
        Ok(Self {
            endpoints,
            electrum,
            rpc,
        })
    }

    /// Returns the same sockets for one run of the services.
    pub(in crate::up) fn duplicate(&self) -> Result<Self> {
        let zmq = self.rpc.zmq.iter().map(|endpoint| {
            Ok(ZmqEndpoint {
                listener: duplicate(&endpoint.listener)?,
                topics: endpoint.topics.clone(),
            })
        });
        Ok(Self {
            endpoints: self.endpoints.clone(),
            electrum: duplicate(&self.electrum)?,
            rpc: RpcService {
                listener: duplicate(&self.rpc.listener)?,
                zmq: zmq.collect::<Result<_>>()?,
                zmq_state: self.rpc.zmq_state.clone(),
                login: self.rpc.login.clone(),
                control: self.rpc.control.clone(),
                allowed_hosts: self.rpc.allowed_hosts.clone(),
            },
        })
    }
}

impl RpcService {
    /// Serves the node and the wallet service with these URLs and tokens. The method `stop` ends the network.
    ///
    /// # Errors
    /// `bitcoin.conf` cannot be written.
    pub(in crate::up) fn start(
        self,
        data: &DataDir,
        network: &Shutdown,
        [node, wallet]: [&TokenEndpoint; 2],
        fee_rates: FixedFeeRates,
        group: &mut Group,
    ) -> Result<()> {
        self.write_conf(data)
            .with_context(|| format!("writing {}", data.join(CONF_FILE).display()))?;
        let mut config = Config::new(NodeClient::new(&node.url)?.with_token(&node.token)?);
        config.wallet = Some(WalletClient::new(&wallet.url)?.with_token(&wallet.token)?);
        // Snapshots restart the services, which clients should not notice.
        config.wallet_settings.keeps_loaded = true;
        config.fixed_fee_rates = fee_rates;
        config.control = Some(self.control);
        config.credentials = vec![Credential::password(&self.login.user, &self.login.password)];
        config.http.allowed_hosts.extend(self.allowed_hosts);
        config.serves_rest = true;
        config.zmq = self.zmq;
        config.zmq_state = self.zmq_state;
        config.on_stop = Some(network.clone());
        let stop = group.stop.clone();
        group.spawn(async move { Ok(synod_rpc::run(config, self.listener, stop).await?) });
        Ok(())
    }

    /// The file is not synced, since every start writes it. One that the user wrote is kept.
    fn write_conf(&self, data: &DataDir) -> std::io::Result<()> {
        let path = data.join(CONF_FILE);
        if has_users_conf(data.path()) {
            return Ok(());
        }
        let (port, RpcEndpoint { user, password, .. }) =
            (self.listener.local_addr()?.port(), &self.login);
        let text = format!(
            "{HEADER}regtest=1\n[regtest]\nrpcport={port}\nrpcuser={user}\nrpcpassword={password}\n"
        );
        let mut file = AtomicFile::create(&path, ".tmp", Mode::Private)?;
        file.write_all(text.as_bytes())?;
        file.commit_without_sync().map(drop)
    }
}

/// Binds the usual port, or under `--ports auto` the last one. Only Nigiri's ports are required: a network that never uses
/// these interfaces must not fail for them.
async fn bind(args: &UpArgs, usual: u16, last: Option<&String>) -> Result<TcpListener> {
    let preferred = match args.ports() {
        Ports::Default if args.is_nigiri() => return bind_required(usual).await,
        Ports::Default => usual,
        Ports::Auto => last.and_then(|it| port_of(it)).unwrap_or(0),
    };
    bind_preferred(preferred).await
}

/// As [`bind`], for an interface that needs no token and cannot pass the shared port. Under `--listen` it has the usual
/// port even with `--ports auto`, since a container must know beforehand which ports to publish.
async fn bind_public(args: &UpArgs, usual: u16, last: Option<&String>) -> Result<TcpListener> {
    let Some(shared) = args.listen else {
        return bind(args, usual, last).await;
    };
    let bind = |port| synod_service::bind(SocketAddr::new(shared.ip(), port));
    // A shared port that the system chooses leaves the usual ones to other networks.
    match bind(if shared.port() == 0 { 0 } else { usual }).await {
        Ok(listener) => Ok(listener),
        Err(_) => Ok(bind(0).await?),
    }
}

fn tcp_url(listener: &TcpListener) -> Result<String> {
    Ok(format!("tcp://{}", from_here(listener.local_addr()?)))
}
