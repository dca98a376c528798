//! Peers that speak TLS, with certificates on both sides.

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use tempfile::TempDir;

use super::support::until;
use crate::rest::support::{NodeBuilder, TestNode};

const DAY: Duration = Duration::from_hours(24);

/// A node's certificate files, and its TLS address.
struct Tls {
    cert: PathBuf,
    key: PathBuf,
    ca: PathBuf,
    listen: SocketAddr,
}

/// An authority that signs certificates for this machine.
struct Authority {
    folder: TempDir,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    fn new() -> Self {
        let folder = tempfile::tempdir().expect("a directory");
        let key = KeyPair::generate().expect("a key");
        let mut params = CertificateParams::new(Vec::new()).expect("no names");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let own = params.self_signed(&key).expect("a certificate");
        std::fs::write(folder.path().join("ca.pem"), own.pem()).expect("written");
        let issuer = Issuer::new(params, key);
        Self { folder, issuer }
    }

    fn ca(&self) -> PathBuf {
        self.folder.path().join("ca.pem")
    }

    /// Signs a certificate, and returns it with what a node needs beside it.
    fn files(&self, name: &str, trusted: &Self) -> Tls {
        self.files_until(name, trusted, SystemTime::now() + 365 * DAY)
    }

    fn files_until(&self, name: &str, trusted: &Self, expiry: SystemTime) -> Tls {
        let key = KeyPair::generate().expect("a key");
        let names = vec!["localhost".to_owned(), "127.0.0.1".to_owned()];
        let mut params = CertificateParams::new(names).expect("names");
        params.not_after = expiry.into();
        let signed = params.signed_by(&key, &self.issuer).expect("a certificate");
        let path = |kind: &str| self.folder.path().join(format!("{name}.{kind}"));
        std::fs::write(path("pem"), signed.pem()).expect("written");
        std::fs::write(path("key"), key.serialize_pem()).expect("written");
        Tls {
            cert: path("pem"),
            key: path("key"),
            ca: trusted.ca(),
            listen: SocketAddr::from(([127, 0, 0, 1], 0)),
        }
    }
}

fn free_address() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    listener.local_addr().expect("an address")
}

async fn start(tls: Tls, peer: Option<SocketAddr>) -> TestNode {
    let url = |at: SocketAddr| format!("https://localhost:{}", at.port());
    let builder = NodeBuilder::new()
        .with(|it| it.peer = peer.map(url).into_iter().collect())
        .with(|it| {
            it.peer_listen = Some(tls.listen);
            it.tls_cert = Some(tls.cert);
            it.tls_key = Some(tls.key);
            it.tls_ca = Some(tls.ca);
        });
    builder.start().await
}

#[tokio::test]
async fn only_peers_that_share_a_certificate_authority_can_connect() {
    let (ours, theirs) = (Authority::new(), Authority::new());
    let first_files = Tls {
        listen: free_address(),
        ..ours.files("first", &ours)
    };
    let address = first_files.listen;
    let first = start(first_files, None).await;
    first.mine(3).await;
    let second = start(ours.files("second", &ours), Some(address)).await;
    until(async || second.tip().await.0 == 3).await;
    // It trusts ours, and has a certificate of another authority.
    let stranger = start(theirs.files("stranger", &ours), Some(address)).await;
    // It has a certificate of ours, and does not trust it.
    let doubtful = start(ours.files("doubtful", &theirs), Some(address)).await;
    let plain = synod_service_testing::http_get(format!("http://{address}/p2p/v1/member")).await;
    assert!(plain.is_err(), "nobody speaks without TLS");
    first.mine(1).await;
    until(async || second.tip().await.0 == 4).await;
    for node in [&stranger, &doubtful] {
        assert_eq!(node.tip().await.0, 0);
    }
    for node in [first, second, stranger, doubtful] {
        node.stop().await;
    }
}

#[tokio::test]
async fn a_certificate_that_has_expired_or_expires_soon_is_reported() {
    let (authority, now) = (Authority::new(), SystemTime::now());
    for (expiry, warning, kind, status) in [
        (now - DAY, "has expired", "certificate_expired", 503),
        (
            now + 3 * DAY,
            "expires in 71 hours",
            "certificate_expiring",
            200,
        ),
    ] {
        let expiry = expiry - Duration::from_mins(10);
        let node = start(authority.files_until(kind, &authority, expiry), None).await;
        let warnings = node.client.chain().await.expect("the chain").warnings;
        assert!(
            matches!(&warnings[..], [it] if it.contains(warning)),
            "{warnings:?}"
        );
        let get = async |path| {
            let response = synod_service_testing::http_get(format!("{}{path}", node.url))
                .await
                .expect("a response");
            (response.status(), response.text().await.expect("text"))
        };
        until(async || get("/health/ready").await.1.contains(warning)).await;
        assert_eq!(get("/health/ready").await.0, status);
        let metric = format!("synod_warning{{kind=\"{kind}\"}} 1");
        assert!(get("/metrics").await.1.contains(&metric));
        node.stop().await;
    }
    let node = start(
        authority.files_until("valid", &authority, now + 15 * DAY),
        None,
    )
    .await;
    assert!(
        node.client
            .chain()
            .await
            .expect("the chain")
            .warnings
            .is_empty()
    );
    node.stop().await;
}
