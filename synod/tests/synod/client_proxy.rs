//! The Rust client behind nginx with TLS, under a sub-path, and without forwarding headers.

use std::net::{TcpListener, TcpStream};
use std::process::{Command, Stdio};

use synod_client::Network;
use synod_harness::{Process, child_test, until};

const URL_VARIABLE: &str = "SYNOD_TEST_PROXY_URL";
const TOKEN_VARIABLE: &str = "SYNOD_TEST_PROXY_TOKEN";

#[tokio::test]
#[ignore = "the test below runs it in a process that trusts the proxy's certificate"]
async fn use_through_proxy() {
    let (Ok(url), Ok(token)) = (std::env::var(URL_VARIABLE), std::env::var(TOKEN_VARIABLE)) else {
        return;
    };
    let network = Network::connect(&url, &token).await.expect("attached");
    let paid = network.funded_wallet("shop", 50_000).await;
    paid.expect("a wallet");
    let node = network.node(0).expect("a node");
    assert_eq!(node.root(), format!("{url}/services/node-1"));
    assert!(node.peers().await.expect("the token").is_empty());
}

#[tokio::test]
async fn the_client_keeps_the_scheme_the_host_and_the_path_prefix() {
    let is_installed = |it: &&str| Command::new(it).arg("-v").output().is_ok();
    let Some(nginx) = ["nginx", "/usr/sbin/nginx"].into_iter().find(is_installed) else {
        return synod_prerequisites::skip("nginx is not installed");
    };
    let folder = tempfile::tempdir().expect("a folder");
    let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=one \
                   -addext subjectAltName=IP:127.0.0.1 -keyout host.key -out host.pem";
    let mut openssl = Command::new("openssl");
    openssl.args(request.split(' ')).current_dir(&folder);
    let Ok(made) = openssl.output() else {
        return synod_prerequisites::skip("openssl is not installed");
    };
    assert!(made.status.success(), "{made:?}");

    let builder = Network::for_test().program(env!("CARGO_BIN_EXE_synod"));
    let builder = builder.nodes(1).options(["--listen", "127.0.0.1:0"]);
    let owner = builder.start().await.expect("a network");
    let all = owner.control().endpoints().await.expect("its endpoints");
    let shared = all.compat.shared_url.expect("a shared port");
    let free = TcpListener::bind("127.0.0.1:0").and_then(|it| it.local_addr());
    let address = free.expect("a port");
    let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
    let temporary = temporary.map(|it| format!("{it}_temp_path {it};")).concat();
    let config = format!(
        "daemon off; master_process off; pid pid; error_log stderr; events {{}}
        http {{ access_log off; {temporary} server {{
            listen {address} ssl; ssl_certificate host.pem; ssl_certificate_key host.key;
            location /team/ledger/ {{ proxy_pass {shared}/; }}
        }} }}"
    );
    std::fs::write(folder.path().join("nginx.conf"), config).expect("written");
    let mut nginx = Command::new(nginx);
    nginx.args(["-e", "stderr", "-c", "nginx.conf", "-p"]);
    let _nginx = Process::spawn(nginx.arg(folder.path())).expect("nginx starts");
    until("nginx", || async { TcpStream::connect(address).is_ok() }).await;

    let done = child_test("client_proxy::use_through_proxy")
        .stdout(Stdio::piped())
        .env(URL_VARIABLE, format!("https://{address}/team/ledger"))
        .env(TOKEN_VARIABLE, &all.services.wallet.token)
        .env("SYNOD_CA_FILE", folder.path().join("host.pem"))
        .output()
        .expect("the test runs");
    assert!(done.status.success(), "{done:?}");
    let wallets = owner.wallets().expect("a client");
    let listed = wallets.wallets().await.expect("the wallets").wallets;
    assert!(listed.iter().any(|it| it.name.starts_with("shop")));
}
