//! TLS for every HTTP client: the system's root certificates, and those in `SYNOD_CA_FILE`.

use std::path::Path;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_name;
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::{self, PemObject as _};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, SignatureScheme};
use rustls_platform_verifier::Verifier;
use yasna::{ASN1Result, Tag, parse_der};

/// The variable that names a PEM file with additional certificate authorities.
const CA_FILE_VARIABLE: &str = "SYNOD_CA_FILE";
/// The DER of the object identifiers `id-ce-extKeyUsage` and `id-kp-serverAuth` (RFC 5280, section 4.2.1.12).
const EXTENDED_KEY_USAGE: &[u8] = &[6, 3, 85, 29, 37];
const SERVER_AUTH: &[u8] = &[6, 8, 43, 6, 1, 5, 5, 7, 3, 1];

static VERIFIER: LazyLock<Arc<LazyVerifier>> = LazyLock::new(|| {
    #[expect(
        deprecated,
        reason = "the provider with post-quantum keys takes a C++ compiler and minutes to build"
    )]
    let provider = Arc::new(ring::default_provider());
    Arc::new(LazyVerifier {
        provider,
        loaded: Mutex::default(),
    })
});

static CONFIG: LazyLock<ClientConfig> = LazyLock::new(|| {
    ClientConfig::builder_with_provider(Arc::clone(&VERIFIER.provider))
        .with_safe_default_protocol_versions()
        .expect("ring supports the default TLS versions")
        .dangerous()
        .with_custom_certificate_verifier(Arc::<LazyVerifier>::clone(&VERIFIER))
        .with_no_client_auth()
});

pub(super) fn config() -> ClientConfig {
    CONFIG.clone()
}

pub(super) fn reload() -> Result<(), Error> {
    if VERIFIER.lock().is_some() {
        VERIFIER.read()?;
    }
    Ok(())
}

/// The platform's verifier, created at the first handshake. Reading the roots is slow and fails on a machine that has
/// none, which must not affect programs that use only plain HTTP.
#[derive(Debug)]
struct LazyVerifier {
    provider: Arc<CryptoProvider>,
    loaded: Mutex<Option<Arc<Trust>>>,
}

#[derive(Debug)]
struct Trust {
    verifier: Verifier,
    /// The certificates of `SYNOD_CA_FILE`.
    extra_roots: Vec<CertificateDer<'static>>,
}

impl LazyVerifier {
    /// A failure is not cached, so a running service recovers once the file is repaired.
    fn load(&self) -> Result<Arc<Trust>, Error> {
        let loaded = self.lock().clone();
        loaded.map_or_else(|| self.read(), Ok)
    }

    fn lock(&self) -> MutexGuard<'_, Option<Arc<Trust>>> {
        self.loaded.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn read(&self) -> Result<Arc<Trust>, Error> {
        let extra_roots = match std::env::var_os(CA_FILE_VARIABLE) {
            Some(path) if !path.is_empty() => read_roots(Path::new(&path)).map_err(|error| {
                Error::General(format!(
                    "cannot read certificates from {} ({CA_FILE_VARIABLE}): {error}",
                    path.display()
                ))
            })?,
            _ => Vec::new(),
        };
        let verifier = Verifier::new_with_extra_roots(extra_roots.clone(), Arc::clone(&self.provider))
            .map_err(|error| {
                Error::General(format!(
                    "cannot load root certificates ({error}); install the system's, or set {CA_FILE_VARIABLE} to a PEM file"
                ))
            })?;
        let trust = Arc::new(Trust {
            verifier,
            extra_roots,
        });
        *self.lock() = Some(Arc::clone(&trust));
        Ok(trust)
    }
}

fn read_roots(path: &Path) -> Result<Vec<CertificateDer<'static>>, pem::Error> {
    let path = synod_input::expand_home(path).map_err(std::io::Error::other);
    let text = path
        .and_then(synod_input::read_text)
        .map_err(pem::Error::Io)?;
    let roots = CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<Vec<_>, _>>()?;
    if roots.is_empty() {
        return Err(pem::Error::NoItemsFound);
    }
    Ok(roots)
}

/// `openssl req -x509` marks a self-signed certificate as an authority. webpki refuses that for a server, after it has
/// checked the dates; rustls has no variant for this error.
fn is_authority_as_server(error: &Error) -> bool {
    matches!(error, Error::InvalidCertificate(CertificateError::Other(cause)) if cause.to_string() == "CaUsedAsEndEntity")
}

/// Makes the checks that webpki has not reached when it refuses an authority as a server.
fn verify_self_signed(
    certificate: &CertificateDer<'_>,
    name: &ServerName<'_>,
) -> Result<ServerCertVerified, Error> {
    verify_server_name(&ParsedCertificate::try_from(certificate)?, name)?;
    match allows_server_auth(certificate) {
        Ok(true) => Ok(ServerCertVerified::assertion()),
        Ok(false) => Err(CertificateError::InvalidPurpose.into()),
        Err(_) => Err(CertificateError::BadEncoding.into()),
    }
}

/// Returns whether a certificate with extensions has no extended key usage, or one that includes TLS servers.
#[allow(
    clippy::redundant_closure_for_method_calls,
    reason = "the methods are not general over the reader's lifetime"
)]
fn allows_server_auth(certificate: &[u8]) -> ASN1Result<bool> {
    let elements = |der: &[u8]| parse_der(der, |list| list.collect_sequence_of(|it| it.read_der()));
    let signed = elements(certificate)?
        .into_iter()
        .next()
        .unwrap_or_default();
    let last_field = elements(&signed)?.pop().unwrap_or_default();
    let extensions = parse_der(&last_field, |field| {
        field.read_tagged(Tag::context(3), |it| it.read_der())
    })?;
    for extension in elements(&extensions)? {
        if let [id, .., value] = &elements(&extension)?[..]
            && id == EXTENDED_KEY_USAGE
        {
            let purposes = elements(&parse_der(value, |it| it.read_bytes())?)?;
            return Ok(purposes.iter().any(|purpose| purpose == SERVER_AUTH));
        }
    }
    Ok(true)
}

/// Adds the remedy to the errors that a certificate made with `openssl` commonly causes.
fn with_remedy(error: Error, name: &ServerName<'_>) -> Error {
    let Error::InvalidCertificate(cause) = &error else {
        return error;
    };
    let kind = if matches!(name, ServerName::IpAddress(_)) {
        "IP"
    } else {
        "DNS"
    };
    let alternative_name = format!("subjectAltName={kind}:{}", name.to_str());
    let extension = match cause {
        CertificateError::UnknownIssuer => return untrusted(&error.to_string()),
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            alternative_name.as_str()
        }
        // A certificate without any extension has version 1.
        CertificateError::Other(cause) if cause.to_string() == "UnsupportedCertVersion" => {
            alternative_name.as_str()
        }
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "extendedKeyUsage=serverAuth"
        }
        _ => return error,
    };
    Error::General(format!(
        "{error}; check the URL, or issue the server's certificate with `openssl req -addext {extension}`"
    ))
}

fn untrusted(cause: &str) -> Error {
    Error::General(format!(
        "{cause}; to trust this server, set {CA_FILE_VARIABLE} to a PEM file with its authority or its self-signed certificate"
    ))
}

impl ServerCertVerifier for LazyVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let Trust {
            verifier,
            extra_roots,
        } = &*self.load()?;
        match verifier.verify_server_cert(certificate, intermediates, name, ocsp_response, now) {
            Err(error) if is_authority_as_server(&error) => {
                if !extra_roots.contains(certificate) {
                    return Err(untrusted("the certificate is self-signed"));
                }
                verify_self_signed(certificate, name)
            }
            result => result,
        }
        .map_err(|error| with_remedy(error, name))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.load()?
            .verifier
            .verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.load()?
            .verifier
            .verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider
            .signature_verification_algorithms
            .supported_schemes()
    }
}
