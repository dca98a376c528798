//! TLS to PostgreSQL, with libpq's rules for `sslmode` and `sslrootcert`.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, Result, bail, ensure};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme,
};
use sqlx::postgres::PgSslMode;

use crate::store::connection_string::{SYSTEM_ROOTS, TlsFiles};

/// Builds the configuration of one connection. The files are read each time, so they can be renewed.
pub(super) fn config(mode: PgSslMode, files: &TlsFiles) -> Result<ClientConfig> {
    #[expect(
        deprecated,
        reason = "ring is the only provider that the workspace builds"
    )]
    let provider = Arc::new(crypto::ring::default_provider());
    let verifier = Verifier {
        roots: roots(mode, files.root.as_deref())?,
        checks_name: matches!(mode, PgSslMode::VerifyFull),
        algorithms: provider.signature_verification_algorithms,
    };
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    match (&files.certificate, &files.key) {
        (None, None) => Ok(builder.with_no_client_auth()),
        (Some(certificate), Some(key)) => {
            let key = PrivateKeyDer::from_pem_file(key)
                .with_context(|| format!("cannot read sslkey {key}"))?;
            Ok(builder.with_client_auth_cert(certificates(Path::new(certificate))?, key)?)
        }
        _ => bail!("sslcert and sslkey must be given together"),
    }
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>> {
    let found: Vec<_> = CertificateDer::pem_file_iter(path)
        .and_then(Iterator::collect)
        .with_context(|| format!("cannot read the certificate file {}", path.display()))?;
    ensure!(
        !found.is_empty(),
        "{} has no PEM certificate",
        path.display()
    );
    Ok(found)
}

#[derive(Debug)]
struct Roots {
    store: RootCertStore,
    /// Those that a server may also present as its own certificate.
    certificates: Vec<CertificateDer<'static>>,
}

/// Returns the only trusted roots; `None` if the server's certificate is not verified.
fn roots(mode: PgSslMode, given: Option<&str>) -> Result<Option<Roots>> {
    let must_verify = matches!(mode, PgSslMode::VerifyCa | PgSslMode::VerifyFull);
    let default = || Some(std::env::home_dir()?.join(".postgresql/root.crt"));
    let mut store = RootCertStore::empty();
    let certificates = match given.map(PathBuf::from).or_else(default) {
        _ if given == Some(SYSTEM_ROOTS) => rustls_native_certs::load_native_certs().certs,
        Some(path) if path.exists() || (must_verify && given.is_some()) => certificates(&path)?,
        _ if must_verify => {
            store.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned());
            Vec::new()
        }
        _ => return Ok(None),
    };
    store.add_parsable_certificates(certificates.iter().cloned());
    Ok(Some(Roots {
        store,
        certificates,
    }))
}

#[derive(Debug)]
struct Verifier {
    roots: Option<Roots>,
    checks_name: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let Some(roots) = &self.roots else {
            return Ok(ServerCertVerified::assertion());
        };
        let parsed = ParsedCertificate::try_from(end_entity)?;
        let is_root = roots
            .certificates
            .iter()
            .any(|root| root[..] == end_entity[..]);
        match verify_server_cert_signed_by_trust_anchor(
            &parsed,
            &roots.store,
            intermediates,
            now,
            self.algorithms.all,
        ) {
            // `openssl req -x509` marks a self-signed certificate as an authority, which webpki refuses for a server
            // after it has checked the dates.
            Err(rustls::Error::InvalidCertificate(CertificateError::Other(_))) if is_root => {}
            result => result?,
        }
        if self.checks_name {
            verify_server_name(&parsed, server_name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls12_signature(message, certificate, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls13_signature(message, certificate, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_given_root_replaces_the_public_ones() {
        let root = rcgen::generate_simple_self_signed(["db".to_owned()]).unwrap();
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), root.cert.pem()).unwrap();
        for mode in [
            PgSslMode::Require,
            PgSslMode::VerifyCa,
            PgSslMode::VerifyFull,
        ] {
            let trusted = roots(mode, file.path().to_str()).unwrap().unwrap();
            assert_eq!(trusted.store.len(), 1);
        }
    }
}
