//! Bearer token authentication for operator routes.

use std::fmt;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::extract::{ConnectInfo, Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use subtle::ConstantTimeEq;
use synod_api::problem::code;
use synod_atomic_file::{Mode, with_suffix};
use utoipa_axum::router::OpenApiRouter;

use crate::log_once::LogOnce;
use crate::per_address::subscriber;
use crate::secret_file::{
    SecretFileError, create_secret, read_secret, read_secret_text, warn_if_public,
};
use crate::{ApiError, Reloadable};

/// The random bytes of a token.
const TOKEN_BYTES: usize = 32;
/// The minimum length of a token chosen by the operator.
const MIN_LENGTH: usize = 32;
/// The maximum length of a token.
const MAX_LENGTH: usize = 256;

/// Why a token could not be loaded or created.
#[derive(Debug, thiserror::Error)]
pub enum TokenError {
    /// Others than the owner may read the file.
    #[error("the token file {0} is readable by others; run chmod 600 on it")]
    Exposed(PathBuf),
    /// The file does not hold a token.
    #[error("the token file {0} must hold one line of 32 to 256 letters and digits")]
    Malformed(PathBuf),
    /// The file cannot be read or made.
    #[error("cannot use the token file {path}: {error}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The system's reason.
        error: io::Error,
    },
    /// The operating system has no randomness.
    #[error("cannot generate a random token: {0}")]
    Random(String),
}

/// The secret that operator routes require as `Authorization: Bearer`.
#[derive(Clone)]
pub struct Token {
    secret: Arc<str>,
    /// For a token from a file: that file's current secret, then the one of [`Token::share`], if any.
    stored: Option<Reloadable<Vec<Arc<str>>>>,
    /// The name of the file that holds it, without the directory.
    file: Option<Arc<str>>,
}

impl fmt::Debug for Token {
    /// Security: the secret never reaches a log.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(..)")
    }
}

impl Token {
    /// Makes a token of 32 random bytes, in hex.
    ///
    /// # Errors
    /// The operating system has no randomness.
    pub fn generate() -> Result<Self, TokenError> {
        let mut bytes = [0; TOKEN_BYTES];
        getrandom::fill(&mut bytes).map_err(|error| TokenError::Random(error.to_string()))?;
        Ok(Self {
            secret: const_hex::encode(bytes).into(),
            stored: None,
            file: None,
        })
    }

    /// Accepts a token chosen by the operator; `None` if it is shorter than 32 characters or not
    /// printable ASCII.
    #[must_use]
    pub fn from_text(text: &str) -> Option<Self> {
        let is_good = (MIN_LENGTH..=MAX_LENGTH).contains(&text.len())
            && text.bytes().all(|it| it.is_ascii_graphic());
        is_good.then(|| Self {
            secret: text.into(),
            stored: None,
            file: None,
        })
    }

    /// Reads the token from a file, which is created with mode 0600 if it is missing. A token that
    /// was shared with that file ([`Token::share`]) is accepted too.
    ///
    /// # Errors
    /// The file is readable by others, holds no token, or cannot be read or made.
    pub fn load_or_create(path: &Path) -> Result<Self, TokenError> {
        let (token, file) = (Self::load_or_generate(path)?, path.to_owned());
        let stored = Reloadable::new(move || {
            let own = Self::load(&file)?.ok_or_else(|| TokenError::Io {
                path: file.clone(),
                error: io::ErrorKind::NotFound.into(),
            })?;
            let all = std::iter::once(own).chain(Self::load(&shared_file(&file))?);
            Ok::<_, TokenError>(all.map(|it| it.secret).collect())
        })?;
        Ok(Self {
            stored: Some(stored),
            file: path.file_name().map(|it| it.to_string_lossy().into()),
            ..token
        })
    }

    /// Makes the service whose token file is `path` accept this token from its next start, and returns
    /// that service's token.
    ///
    /// A missing file gets this token. A file with another token stays valid, and this one is stored
    /// beside it with the suffix `.shared`.
    ///
    /// # Errors
    /// As [`Token::load_or_create`].
    pub fn share(&self, path: &Path) -> Result<Self, TokenError> {
        if !path.exists() {
            create_secret(path, self.reveal())?;
        }
        let own = Self::load_or_create(path)?;
        if own.accepted().last() == Some(&self.secret) {
            return Ok(own);
        }
        let (shared, line) = (shared_file(path), format!("{}\n", self.secret));
        synod_atomic_file::replace(&shared, line.as_bytes(), Mode::Private).map_err(|error| {
            TokenError::Io {
                path: shared,
                error,
            }
        })?;
        Self::load_or_create(path)
    }

    fn load_or_generate(path: &Path) -> Result<Self, TokenError> {
        if let Some(token) = Self::load(path)? {
            return Ok(token);
        }
        let token = Self::generate()?;
        if create_secret(path, token.reveal()).map_err(TokenError::from)? {
            return Ok(token);
        }
        // Another process created the file first; use its token.
        let malformed = || TokenError::Malformed(path.to_owned());
        Self::load(path)?.ok_or_else(malformed)
    }

    fn load(path: &Path) -> Result<Option<Self>, TokenError> {
        let malformed = || TokenError::Malformed(path.to_owned());
        let text = match read_secret(path, MAX_LENGTH) {
            Ok(Some(text)) => text,
            Ok(None) => return Ok(None),
            Err(SecretFileError::Io { error, .. })
                if matches!(
                    error.kind(),
                    io::ErrorKind::InvalidData | io::ErrorKind::FileTooLarge
                ) =>
            {
                return Err(malformed());
            }
            Err(error) => return Err(error.into()),
        };
        Self::from_text(&text).map(Some).ok_or_else(malformed)
    }

    fn accepted(&self) -> Vec<Arc<str>> {
        self.stored
            .as_ref()
            .map_or_else(|| vec![Arc::clone(&self.secret)], Reloadable::get)
    }

    /// Returns the secret from before any reload, for `endpoints.json` and clients.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.secret
    }

    /// Checks a request's `Authorization` header.
    ///
    /// Security: the comparison takes the same time wherever the first difference is. The token
    /// has 256 random bits, so wrong ones need no delay.
    ///
    /// # Errors
    /// 401 without the token.
    pub fn check(&self, headers: &HeaderMap) -> Result<(), ApiError> {
        let secret = bearer(headers);
        if self
            .accepted()
            .iter()
            .any(|it| secret.ct_eq(it.as_bytes()).into())
        {
            return Ok(());
        }
        let fault = if secret.is_empty() {
            "This route requires the operator's token as a bearer token."
        } else {
            "The bearer token does not match this service's operator token."
        };
        let detail = match &self.file {
            Some(file) => {
                format!(
                    "{fault} Send the content of the file `{file}` in its data directory; under `synod up`, `synod env` exports a token as SYNOD_TOKEN."
                )
            }
            None => fault.to_owned(),
        };
        Err(ApiError::new(
            StatusCode::UNAUTHORIZED,
            code::UNAUTHORIZED,
            detail,
        ))
    }

    /// Lets only requests with the token through to routes.
    #[must_use]
    pub fn protect<S: Clone + Send + Sync + 'static>(
        &self,
        routes: OpenApiRouter<S>,
    ) -> OpenApiRouter<S> {
        routes.route_layer(middleware::from_fn_with_state(self.clone(), guard))
    }
}

/// Reads the token of another service, for a client's `with_token_source`. SIGHUP reads it again.
///
/// # Errors
/// The file cannot be read, or is empty.
pub fn client_token(
    path: &Path,
) -> Result<impl Fn() -> String + Clone + Send + Sync + use<>, TokenError> {
    warn_if_public(path);
    let path = path.to_owned();
    let read = |path: &Path| read_secret_text(std::fs::File::open(path)?);
    let token = Reloadable::new(move || match read(&path) {
        Ok(text) if text.trim().is_empty() => Err(TokenError::Malformed(path.clone())),
        Ok(text) => Ok(text.trim().to_owned()),
        Err(error) => Err(TokenError::Io {
            path: path.clone(),
            error,
        }),
    })?;
    Ok(move || token.get())
}

/// Returns the bearer token of a request; empty unless it has exactly one.
#[must_use]
pub fn bearer(headers: &HeaderMap) -> &[u8] {
    let mut values = headers.get_all(header::AUTHORIZATION).iter();
    let sent = match (values.next(), values.next()) {
        (Some(value), None) => value.as_bytes(),
        _ => b"",
    };
    match sent.split_at_checked(7) {
        Some((scheme, rest)) if scheme.eq_ignore_ascii_case(b"bearer ") => rest,
        _ => b"",
    }
}

fn shared_file(token_file: &Path) -> PathBuf {
    with_suffix(token_file, ".shared")
}

async fn guard(State(token): State<Token>, request: Request, next: Next) -> Response {
    match token.check(request.headers()) {
        Ok(()) => next.run(request).await,
        Err(error) => {
            log_refusal(&request);
            error.into_response()
        }
    }
}

/// Logs a request without the operator's token: once per address for a missing token, and once for a
/// wrong one.
pub fn log_refusal(request: &Request) {
    static LOGGED: LogOnce<(Option<IpAddr>, bool)> = LogOnce::new();
    let address = request.extensions().get::<ConnectInfo<SocketAddr>>();
    let address = address.map(|it| subscriber(it.0.ip()));
    let has_token = request.headers().contains_key(header::AUTHORIZATION);
    if LOGGED.is_first((address, has_token)) {
        let why = if has_token {
            "its token is not the operator's"
        } else {
            "it has no token"
        };
        let from = address.map(|it| it.to_string());
        let path = request.uri().path();
        tracing::warn!(
            from,
            path,
            why,
            "refused a request without the operator's token"
        );
    }
}

impl From<SecretFileError> for TokenError {
    fn from(error: SecretFileError) -> Self {
        match error {
            SecretFileError::Exposed(path) => Self::Exposed(path),
            SecretFileError::Io { path, error } => Self::Io { path, error },
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn sent(values: &[&str]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for value in values {
            headers.append(header::AUTHORIZATION, value.parse().expect("a header"));
        }
        headers
    }

    #[test]
    fn only_the_exact_bearer_token_is_accepted() {
        let token = Token::generate().expect("randomness");
        let secret = token.reveal();
        let good = format!("Bearer {secret}");
        assert!(token.check(&sent(&[&good])).is_ok());
        assert!(
            token
                .check(&sent(&[&good.replace("Bearer", "bearer")]))
                .is_ok()
        );
        let shorter = &good[..good.len() - 1];
        let longer = format!("{good}0");
        let basic = format!("Basic {secret}");
        for bad in [
            &[][..],
            &["Bearer "],
            &["Bearer"],
            &[shorter],
            &[&longer],
            &[&basic],
            &[secret],
        ] {
            assert!(token.check(&sent(bad)).is_err(), "{bad:?}");
        }
        assert!(token.check(&sent(&[&good, &good])).is_err());
    }

    #[test]
    fn the_original_token_and_only_the_latest_shared_token_are_accepted() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("token");
        let [first, second, third] = [(); 3].map(|()| Token::generate().expect("randomness"));
        let accepted_after = |shared: &Token| {
            assert_eq!(
                shared.share(&path).expect("shared").reveal(),
                first.reveal()
            );
            let service = Token::load_or_create(&path).expect("read");
            let header = |it: &Token| sent(&[&format!("Bearer {}", it.reveal())]);
            [&first, &second, &third].map(|it| service.check(&header(it)).is_ok())
        };
        assert_eq!(accepted_after(&first), [true, false, false]);
        assert_eq!(accepted_after(&second), [true, true, false]);
        assert_eq!(accepted_after(&third), [true, false, true]);
        assert_eq!(accepted_after(&first), [true, false, false]);
    }

    #[cfg(unix)]
    #[test]
    fn the_token_file_has_mode_0600_and_wider_permissions_are_refused() {
        use std::os::unix::fs::PermissionsExt;
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("token");
        let made = Token::load_or_create(&path).expect("made");
        let mode = fs::metadata(&path).expect("a file").permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        assert_eq!(
            Token::load_or_create(&path).expect("read").reveal(),
            made.reveal()
        );
        assert_eq!(fs::read_dir(folder.path()).expect("listed").count(), 1);
        for exposed in [0o640, 0o604, 0o620] {
            fs::set_permissions(&path, fs::Permissions::from_mode(exposed)).expect("set");
            assert!(matches!(
                Token::load_or_create(&path),
                Err(TokenError::Exposed(_))
            ));
        }
    }

    #[cfg(unix)]
    #[test]
    fn a_file_without_a_token_is_refused() {
        use std::os::unix::fs::PermissionsExt;
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("token");
        let write = |text: &[u8]| {
            fs::write(&path, text).expect("written");
            fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).expect("set");
            Token::load_or_create(&path)
        };
        let longest = "a".repeat(MAX_LENGTH);
        assert!(write(format!("{longest}\n").as_bytes()).is_ok());
        assert!(write(&[b'a'; MIN_LENGTH]).is_ok());
        for bad in [
            &b""[..],
            &[b'a'; MIN_LENGTH - 1],
            &[b'a'; MAX_LENGTH + 1],
            &[0xff; 64],
        ] {
            assert!(matches!(write(bad), Err(TokenError::Malformed(_))));
        }
    }
}
