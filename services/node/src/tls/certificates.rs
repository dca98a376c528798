//! The certificates that a node presents and trusts.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::version::TLS13;
use rustls::{CertificateError, ClientConfig, RootCertStore, ServerConfig};
use synod_service::{Reloadable, warn_if_public};

use crate::config::TlsFiles;

/// Both sides of a node's TLS.
#[derive(Clone)]
pub(crate) struct Certificates {
    pub(super) server: Arc<ServerConfig>,
    pub(super) client: Arc<ClientConfig>,
    /// When the node's certificate, or an intermediate one, expires, in Unix seconds.
    pub(crate) expiry: Option<u64>,
}

impl Certificates {
    /// Reads the files, now and at each SIGHUP.
    ///
    /// # Errors
    /// A file is missing, is no PEM, or key and certificate do not belong together.
    pub(crate) fn load(files: TlsFiles) -> Result<Reloadable<Self>> {
        warn_if_public(&files.key);
        Reloadable::new(move || Self::read(&files))
    }

    fn read(files: &TlsFiles) -> Result<Self> {
        let mut roots = RootCertStore::empty();
        for certificate in certificates(&files.ca)? {
            let added = roots.add(certificate);
            added.with_context(|| format!("a certificate in {}", files.ca.display()))?;
        }
        let roots = Arc::new(roots);
        let chain = certificates(&files.cert)?;
        let key_name = || format!("the private key in {}", files.key.display());
        let key = synod_input::read_text(&files.key).with_context(key_name)?;
        let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).with_context(key_name)?;
        let belongs = || {
            let (key, cert) = (files.key.display(), files.cert.display());
            format!("the key in {key} with the certificate in {cert}")
        };
        #[expect(
            deprecated,
            reason = "the provider with post-quantum keys takes a C++ compiler and minutes to build"
        )]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider))
                .build()
                .with_context(|| files.ca.display().to_string())?;
        let expiry = expiry(&*verifier, &chain);
        let server = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain.clone(), key.clone_key())
            .with_context(belongs)?;
        let client = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])?
            .with_root_certificates(roots)
            .with_client_auth_cert(chain, key)
            .with_context(belongs)?;
        Ok(Self {
            server: Arc::new(server),
            client: Arc::new(client),
            expiry,
        })
    }
}

/// Finds the earliest `notAfter` of a chain: verification at a later time fails and reports it.
fn expiry(verifier: &dyn ClientCertVerifier, chain: &[CertificateDer<'_>]) -> Option<u64> {
    let (own, intermediates) = chain.split_first()?;
    let mut earliest = None;
    for _ in chain {
        let at = UnixTime::since_unix_epoch(Duration::from_secs(earliest.unwrap_or(u64::MAX)));
        match verifier.verify_client_cert(own, intermediates, at) {
            Err(rustls::Error::InvalidCertificate(CertificateError::ExpiredContext {
                not_after,
                ..
            })) => earliest = Some(not_after.as_secs()),
            _ => break,
        }
    }
    earliest
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>> {
    let name = || path.display().to_string();
    let text = synod_input::read_text(path).with_context(name)?;
    let read = CertificateDer::pem_slice_iter(text.as_bytes());
    let found: Vec<_> = read.collect::<Result<_, _>>().with_context(name)?;
    ensure!(!found.is_empty(), "{} has no certificate in PEM", name());
    Ok(found)
}
