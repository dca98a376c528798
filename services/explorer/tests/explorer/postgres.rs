//! Connecting to PostgreSQL: connection strings, TLS, `PG*` variables, outages.

use std::process::Command;

use synod_explorer::ExplorerConfig;
use synod_explorer_index::store::{IndexLocation, Store};
use tempfile::TempDir;
use tokio::net::{TcpSocket, TcpStream};
use tokio::task::{JoinHandle, JoinSet};
use tokio_util::sync::CancellationToken;
use url::Url;

use crate::support::{Chain, FakeNode, database_for, p2wpkh, start_with};

/// A new database; `None` where there is no server.
async fn database() -> Option<(Url, TempDir)> {
    let data = tempfile::tempdir().expect("a folder");
    let Some(url) = database_for(data.path()).await else {
        synod_prerequisites::skip("runs with the tests on PostgreSQL (SYNOD_POSTGRES)");
        return None;
    };
    Some((url.parse().expect("a URL"), data))
}

fn host_and_port(url: &Url) -> (String, u16) {
    let host = url.host_str().expect("a host");
    (host.to_owned(), url.port().unwrap_or(5432))
}

async fn read(address: &str) -> Result<(), String> {
    let opened = Store::open(IndexLocation::Server(address)).await;
    let (store, _writer) = opened.map_err(|error| error.to_string())?;
    let mut reader = store.begin().await.expect("a reader");
    assert_eq!(reader.tip().await.expect("read"), None);
    Ok(())
}

/// Reserves a port, which refuses connections while nothing listens on it.
fn reserve(port: u16) -> (TcpSocket, u16) {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.set_reuseport(true).expect("set");
    socket.bind(([127, 0, 0, 1], port).into()).expect("bound");
    let port = socket.local_addr().expect("an address").port();
    (socket, port)
}

/// Forwards a reserved port to the server until the task is aborted.
fn relay(port: u16, url: &Url) -> JoinHandle<()> {
    freezing_relay(port, url, CancellationToken::new())
}

/// Once frozen, it accepts connections and keeps them open without ever responding.
fn freezing_relay(port: u16, url: &Url, freeze: CancellationToken) -> JoinHandle<()> {
    let listener = reserve(port).0.listen(64).expect("listening");
    let server = host_and_port(url);
    tokio::spawn(async move {
        let mut connections = JoinSet::new();
        while let Ok((mut client, _)) = listener.accept().await {
            let mut server = TcpStream::connect(server.clone()).await.expect("connected");
            let freeze = freeze.clone();
            connections.spawn(async move {
                let copy = tokio::io::copy_bidirectional(&mut client, &mut server);
                if freeze.run_until_cancelled(copy).await.is_none() {
                    // Another host would not have the locks of this session.
                    drop(server);
                    std::future::pending::<()>().await;
                }
            });
        }
    })
}

#[tokio::test]
async fn a_refused_connection_is_reported_with_its_server_and_cause() {
    let (_socket, port) = reserve(0);
    let address = format!("postgres://ann:hunter2@127.0.0.1:{port}/shop");
    let error = read(&address).await.expect_err("refused");
    let expected =
        format!("cannot connect to PostgreSQL at ann@127.0.0.1:{port}/shop: Connection refused");
    assert!(error.starts_with(&expected), "{error}");
}

#[tokio::test]
async fn keywords_and_lists_of_hosts_connect() {
    let Some((url, _data)) = database().await else {
        return;
    };
    let ((host, port), (_socket, closed)) = (host_and_port(&url), reserve(0));
    let (user, name) = (url.username(), &url.path()[1..]);
    for address in [
        format!("host={host} port={port} user={user} dbname='{name}'"),
        format!("postgresql://{user}@/{name}?host={host}&port={port}&sslmode=disable"),
        format!("postgres://{user}@127.0.0.1:{closed},{host}:{port}/{name}"),
    ] {
        assert_eq!(read(&address).await, Ok(()), "{address}");
    }
}

#[tokio::test]
async fn tls_verifies_the_certificate_as_libpq_does() {
    let Some((url, data)) = database().await else {
        return;
    };
    let Ok(certificate) = std::env::var("SYNOD_POSTGRES_CERTIFICATE") else {
        synod_prerequisites::skip("needs the server's certificate (SYNOD_POSTGRES_CERTIFICATE)");
        return;
    };
    assert_eq!(read(&format!("{url}?sslmode=require")).await, Ok(()));
    let verified = format!("{url}?sslmode=verify-full");
    let error = read(&verified).await.expect_err("an unknown issuer");
    assert!(error.contains("certificate"), "{error}");
    let trusted = format!("{verified}&sslrootcert={certificate}");
    assert_eq!(read(&trusted).await, Ok(()));

    let other = rcgen::generate_simple_self_signed(["db.invalid".to_owned()]).expect("a root");
    let wrong = format!("{}/wrong.pem", data.path().display());
    std::fs::write(&wrong, other.cert.pem()).expect("written");
    let ((address, port), missing) = (host_and_port(&url), format!("{wrong}.missing"));
    let (user, name) = (url.username(), &url.path()[1..]);
    for (host, mode, root, connects) in [
        ("db.invalid", "verify-full", &certificate, true),
        ("other.invalid", "verify-full", &certificate, false),
        ("other.invalid", "verify-ca", &certificate, true),
        ("other.invalid", "require", &certificate, true),
        ("db.invalid", "verify-ca", &wrong, false),
        ("db.invalid", "require", &wrong, false),
        ("db.invalid", "prefer", &wrong, true),
        ("db.invalid", "verify-ca", &missing, false),
        ("db.invalid", "require", &missing, true),
    ] {
        let tls = format!("host={host} sslmode={mode} sslrootcert={root}");
        match read(&format!(
            "hostaddr={address} port={port} user={user} dbname={name} {tls}"
        ))
        .await
        {
            Ok(()) => assert!(connects, "{tls}"),
            Err(error) => assert!(!connects && error.contains("certificate"), "{tls}: {error}"),
        }
    }
}

#[tokio::test]
async fn pg_variables_complete_the_address_and_the_servers_error_is_shown() {
    let Some((url, data)) = database().await else {
        return;
    };
    let ((host, port), (_socket, node)) = (host_and_port(&url), reserve(0));
    let output = Command::new(env!("CARGO_BIN_EXE_synod-explorer"))
        .args(["--listen", "127.0.0.1:0", "--esplora-listen", "127.0.0.1:0"])
        .args(["--node", &format!("http://127.0.0.1:{node}")])
        .args(["--database", "postgres://", "--data"])
        .arg(data.path())
        .envs([("PGHOST", host), ("PGPORT", port.to_string())])
        .envs([("PGUSER", url.username()), ("PGDATABASE", "misspelled")])
        .output()
        .expect("it runs");
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success());
    let expected = "database \"misspelled\" does not exist";
    assert!(printed.contains(expected), "{printed}");
}

#[tokio::test]
async fn reads_fail_during_an_outage_and_indexing_resumes_after_it() {
    let Some((url, data)) = database().await else {
        return;
    };
    let (_socket, port) = reserve(0);
    let forwarding = relay(port, &url);
    let mut chain = Chain::genesis();
    let node = FakeNode::serve(chain.clone()).await;
    let mut config = ExplorerConfig::new(node.url(), data.path());
    let (user, path) = (url.username(), url.path());
    config.database = Some(format!("postgres://{user}@127.0.0.1:{port}{path}"));
    let explorer = start_with(config).await;
    explorer.wait_ready().await;

    forwarding.abort();
    assert!(forwarding.await.is_err());
    let unreachable = (503, "the index database is unreachable".to_owned());
    explorer
        .wait_until("reads name the database", |it| async {
            it.refusal("/api/blocks").await == unreachable
        })
        .await;

    let forwarding = relay(port, &url);
    chain.mine_many(2, &p2wpkh(1));
    node.set_chain(chain.clone());
    explorer.wait_tip(&chain.tip().hash().to_string()).await;
    explorer.wait_ready().await;
    explorer.stop().await.expect("a clean stop");
    forwarding.abort();
}

#[tokio::test]
async fn the_writer_moves_to_the_second_host_when_the_first_freezes() {
    let Some((url, data)) = database().await else {
        return;
    };
    let ((_socket, first), freeze) = (reserve(0), CancellationToken::new());
    let forwarding = freezing_relay(first, &url, freeze.clone());
    let mut chain = Chain::genesis();
    let node = FakeNode::serve(chain.clone()).await;
    let mut config = ExplorerConfig::new(node.url(), data.path());
    let (user, path, (host, port)) = (url.username(), url.path(), host_and_port(&url));
    config.database = Some(format!(
        "postgres://{user}@127.0.0.1:{first},{host}:{port}{path}?connect_timeout=5"
    ));
    let explorer = start_with(config).await;
    explorer.wait_ready().await;

    freeze.cancel();
    chain.mine_many(2, &p2wpkh(1));
    node.set_chain(chain);
    explorer
        .wait_until("the new blocks are served", |explorer| async {
            explorer.refusal("/api/block-height/2").await.0 == 200
        })
        .await;
    explorer.wait_ready().await;
    explorer.stop().await.expect("a clean stop");
    forwarding.abort();
}
