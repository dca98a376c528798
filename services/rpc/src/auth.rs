//! HTTP Basic authentication by cookie, password or `rpcauth`.

use std::fmt;
use std::path::{Path, PathBuf};

use axum::http::HeaderValue;
use bitcoin::base64::Engine as _;
use bitcoin::base64::engine::general_purpose::STANDARD;
use bitcoin::hashes::{Hash, HashEngine, Hmac, HmacEngine, sha256};
use subtle::ConstantTimeEq;
use synod_service::Token;
use synod_service::atomic_file::{AtomicFile, Mode};

use crate::ServiceError;

const COOKIE_USER: &str = "__cookie__";

/// A user and the salted hash of its password.
#[derive(Clone)]
pub struct Credential {
    user: String,
    salt: String,
    hash: [u8; 32],
}

/// An `rpcauth` value is malformed.
#[derive(Debug, thiserror::Error)]
#[error("invalid rpcauth value (expected USER:SALT$HASH, with a hash of 64 hex digits)")]
pub struct CredentialError;

impl Credential {
    /// Accepts a user with a password, like `rpcuser` and `rpcpassword`.
    #[must_use]
    pub fn password(user: &str, password: &str) -> Self {
        Self {
            user: user.to_owned(),
            salt: String::new(),
            hash: salted_hash("", password.as_bytes()),
        }
    }

    /// Parses `USER:SALT$HASH`, as Core's `rpcauth.py` prints it.
    ///
    /// # Errors
    /// The text has another form.
    pub fn from_rpcauth(text: &str) -> Result<Self, CredentialError> {
        let (user, rest) = text.split_once(':').ok_or(CredentialError)?;
        let (salt, hash) = rest.split_once('$').ok_or(CredentialError)?;
        Ok(Self {
            user: user.to_owned(),
            salt: salt.to_owned(),
            hash: const_hex::decode_to_array(hash).map_err(|_| CredentialError)?,
        })
    }

    fn accepts(&self, user: &[u8], password: &[u8]) -> bool {
        let is_user = self.user.as_bytes().ct_eq(user);
        (is_user & self.hash.ct_eq(&salted_hash(&self.salt, password))).into()
    }
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Credential({})", self.user)
    }
}

fn salted_hash(salt: &str, password: &[u8]) -> [u8; 32] {
    let mut engine = HmacEngine::<sha256::Hash>::new(salt.as_bytes());
    engine.input(password);
    Hmac::from_engine(engine).to_byte_array()
}

/// Returns whether an `Authorization` header names one of the users.
pub(crate) fn is_authorized(credentials: &[Credential], header: &HeaderValue) -> bool {
    let check = || {
        let (scheme, encoded) = header.to_str().ok()?.split_once(' ')?;
        let decoded = STANDARD.decode(encoded.trim()).ok()?;
        let (user, password) = decoded.split_at(decoded.iter().position(|it| *it == b':')?);
        let is_known = credentials
            .iter()
            .any(|it| it.accepts(user, &password[1..]));
        Some(scheme.eq_ignore_ascii_case("basic") && is_known)
    };
    check().unwrap_or(false)
}

/// A cookie file, which is deleted when this is dropped.
pub(crate) struct CookieFile(PathBuf);

impl CookieFile {
    /// Writes a new cookie, which appears at once and whole. It is not synced: no cookie outlives a run.
    pub(crate) fn create(path: &Path) -> Result<(Self, Credential), ServiceError> {
        let write = || {
            let secret = Token::generate().map_err(std::io::Error::other)?;
            let mut file = AtomicFile::create(path, ".tmp", Mode::Private)?;
            let line = format!("{COOKIE_USER}:{}", secret.reveal());
            std::io::Write::write_all(&mut file, line.as_bytes())?;
            file.commit_without_sync()?;
            Ok(Credential::password(COOKIE_USER, secret.reveal()))
        };
        let path = path.to_owned();
        match write() {
            Ok(credential) => Ok((Self(path), credential)),
            Err(error) => Err(ServiceError::Cookie { path, error }),
        }
    }
}

impl Drop for CookieFile {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_file(&self.0) {
            tracing::debug!(%error, path = %self.0.display(), "cannot delete the cookie file");
        }
    }
}
