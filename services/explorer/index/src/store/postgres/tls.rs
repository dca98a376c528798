//! TLS to PostgreSQL, with libpq's rules for `sslmode` and `sslrootcert`.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, Result, anyhow, bail};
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
            let key = PrivateKeyDer::from_pem_slice(&read_pem(key)?)
                .ok()
                .context("sslkey has no unencrypted PEM key")?;
            builder
                .with_client_auth_cert(certificates(certificate)?, key)
                .map_err(explain)
        }
        _ => bail!("sslcert and sslkey must be given together"),
    }
}

/// Describes an error of rustls.
pub(super) fn explain(error: impl std::fmt::Display) -> anyhow::Error {
    // `openssl x509 -req` issues these before OpenSSL 3.2, and rustls has no variant for them.
    if error.to_string().contains("UnsupportedCertVersion") {
        anyhow!("X.509 version 1 is not supported; reissue the certificate with a subjectAltName")
    } else {
        anyhow!("TLS failed: {error}")
    }
}

/// Returns whether a setting holds PEM text instead of a path. Errors must not quote it.
fn is_inline(setting: &str) -> bool {
    setting.contains("-----BEGIN")
}

fn read_pem(setting: &str) -> Result<Vec<u8>> {
    if is_inline(setting) {
        return Ok(setting.trim().into());
    }
    let text = synod_input::read_text(synod_input::expand_home(setting)?)
        .with_context(|| format!("cannot read the certificate or key {setting}"))?;
    Ok(text.into_bytes())
}

fn certificates(setting: &str) -> Result<Vec<CertificateDer<'static>>> {
    let name = if is_inline(setting) {
        "the given text"
    } else {
        setting
    };
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&read_pem(setting)?).collect();
    found
        .ok()
        .filter(|found| !found.is_empty())
        .with_context(|| format!("{name} has no valid PEM certificate"))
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
    let default = std::env::home_dir().map(|home| home.join(".postgresql/root.crt"));
    let exists = |root: &str| is_inline(root) || Path::new(root).exists();
    let mut store = RootCertStore::empty();
    let certificates = match given.or(default.as_deref().and_then(Path::to_str)) {
        // With a wrong root libpq connects too, but in plain text.
        _ if matches!(mode, PgSslMode::Prefer) => return Ok(None),
        Some(SYSTEM_ROOTS) => rustls_native_certs::load_native_certs().certs,
        Some(root) if exists(root) || (must_verify && given.is_some()) => certificates(root)?,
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

    #[test]
    fn inline_pem_is_accepted_and_never_quoted() {
        let issued = rcgen::generate_simple_self_signed(["db".to_owned()]).unwrap();
        let (certificate, key) = (issued.cert.pem(), issued.signing_key.serialize_pem());
        assert!(
            roots(PgSslMode::Require, Some(&certificate))
                .unwrap()
                .is_some()
        );
        let configure = |client: &str, key: &str| {
            let files = TlsFiles {
                root: Some(certificate.clone()),
                certificate: Some(client.to_owned()),
                key: Some(key.to_owned()),
            };
            config(PgSslMode::VerifyFull, &files).map_err(|error| format!("{error:#}"))
        };
        assert!(
            configure(&certificate, &key)
                .unwrap()
                .client_auth_cert_resolver
                .has_certs()
        );
        assert_eq!(
            configure(&key, &key).unwrap_err(),
            "the given text has no valid PEM certificate"
        );
        assert_eq!(
            configure(&certificate, &key.replace('\n', " ")).unwrap_err(),
            "sslkey has no unencrypted PEM key"
        );
    }
}
