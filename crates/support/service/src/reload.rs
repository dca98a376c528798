//! Certificates and tokens that SIGHUP reads again.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use tokio::signal::unix::{SignalKind, signal};

type Reload = dyn Fn() -> Result<(), String> + Send + Sync;

/// The values of this process; dropped ones are removed when another is added.
static VALUES: Mutex<Vec<Weak<Reload>>> = Mutex::new(Vec::new());

/// A value from files. Clones share it, and a reload that fails keeps it.
#[derive(Clone)]
pub struct Reloadable<T> {
    value: Arc<Mutex<T>>,
    _reload: Arc<Reload>,
}

impl<T: Clone + Send + 'static> Reloadable<T> {
    /// Calls `read` now, and at each reload.
    ///
    /// # Errors
    /// The first call fails.
    pub fn new<E: fmt::Display>(
        read: impl Fn() -> Result<T, E> + Send + Sync + 'static,
    ) -> Result<Self, E> {
        let value = Arc::new(Mutex::new(read()?));
        let shared = Arc::clone(&value);
        let reload: Arc<Reload> = Arc::new(move || {
            let new = read().map_err(|error| format!("{error:#}"))?;
            *lock(&shared) = new;
            Ok(())
        });
        let mut values = lock(&VALUES);
        values.retain(|it| it.strong_count() > 0);
        values.push(Arc::downgrade(&reload));
        Ok(Self {
            value,
            _reload: reload,
        })
    }

    /// Returns the current value.
    #[must_use]
    pub fn get(&self) -> T {
        lock(&self.value).clone()
    }
}

impl<T> fmt::Debug for Reloadable<T> {
    /// Security: the value may be a secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Reloadable(..)")
    }
}

/// Makes SIGHUP reload every [`Reloadable`] and the clients' root certificates.
///
/// For the `main` of a service alone: the process then outlives its terminal.
///
/// # Errors
/// The operating system refuses a signal handler.
pub fn reload_on_sighup() -> std::io::Result<()> {
    let mut hangups = signal(SignalKind::hangup())?;
    tokio::spawn(async move {
        while hangups.recv().await.is_some() {
            // A panic has been printed, and the next signal tries again.
            let _ = tokio::task::spawn_blocking(reload_all).await;
        }
    });
    Ok(())
}

fn reload_all() {
    let values: Vec<_> = lock(&VALUES).iter().filter_map(Weak::upgrade).collect();
    let roots = synod_api::client::reload_root_certificates().map_err(|error| error.to_string());
    let results = values.iter().map(|reload| reload()).chain([roots]);
    let errors: std::collections::BTreeSet<_> = results.filter_map(Result::err).collect();
    for error in &errors {
        tracing::error!(
            error,
            "cannot reload a file; its previous content stays in use"
        );
    }
    tracing::info!(failed = errors.len(), "reloaded certificates and tokens");
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use axum::http::{HeaderMap, header::AUTHORIZATION};

    use crate::{Token, auth::client_token};

    #[test]
    fn service_and_client_switch_to_a_new_token_and_keep_it_if_the_file_is_emptied() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("token");
        let service = Token::load_or_create(&path).expect("created");
        let client = client_token(&path).expect("read");
        let accepts = |token: &str| {
            let value = format!("Bearer {token}").parse().expect("a header");
            service
                .check(&HeaderMap::from_iter([(AUTHORIZATION, value)]))
                .is_ok()
        };
        let (old, new) = (client(), "n".repeat(32));
        assert!(accepts(&old));
        for content in [new.as_str(), ""] {
            std::fs::write(&path, content).expect("written");
            super::reload_all();
            assert_eq!(client(), new);
            assert!(accepts(&new) && !accepts(&old) && !accepts(""));
        }
    }
}
