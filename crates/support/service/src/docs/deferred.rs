//! OpenAPI documents that are built when they are first read.
//!
//! Describing the operations and their schemas takes longer than building the router that serves them. So
//! [`App::deferred`](crate::App::deferred) builds the routes without descriptions first, and again with them when needed.

use std::cell::Cell;
use std::sync::{Arc, LazyLock};

use utoipa::openapi::OpenApi;
use utoipa_axum::PathItemExt as _;
use utoipa_axum::router::UtoipaMethodRouter;

use crate::ErasedHandler;

/// A completed document. Clones share it.
pub(crate) type LazyDocument = Arc<LazyLock<OpenApi, BuildDocument>>;

type BuildDocument = Box<dyn FnOnce() -> OpenApi + Send>;

thread_local! {
    /// Whether `routes!` describes its operations. It is not an argument, because every function that lists routes
    /// would have to pass it on.
    static DESCRIBES: Cell<bool> = const { Cell::new(true) };
}

/// Returns the completed form of a document, which is built on first use.
pub(crate) fn lazily(document: impl FnOnce() -> OpenApi + Send + 'static) -> LazyDocument {
    let build: BuildDocument = Box::new(move || super::complete(document()));
    Arc::new(LazyLock::new(build))
}

/// Runs a function in which `routes!` does not describe its operations.
pub(crate) fn without_descriptions<T>(build: impl FnOnce() -> T) -> T {
    struct Restore(bool);
    impl Drop for Restore {
        fn drop(&mut self) {
            DESCRIBES.set(self.0);
        }
    }
    let _restore = Restore(DESCRIBES.replace(false));
    build()
}

/// For `routes!`: returns whether it describes its operations.
#[doc(hidden)]
#[must_use]
pub fn describes_routes() -> bool {
    DESCRIBES.get()
}

/// For `routes!`: adds the handler of an operation, with its path but no description.
#[doc(hidden)]
pub fn add_undescribed<P: utoipa::Path, S: Clone + Send + Sync + 'static>(
    (schemas, mut paths, mut router): UtoipaMethodRouter<S>,
    _operation: &P,
    handler: ErasedHandler<S>,
) -> UtoipaMethodRouter<S> {
    paths.paths.entry(P::path()).or_default();
    for method in P::methods() {
        router = router.on(method.to_method_filter(), handler);
    }
    (schemas, paths, router)
}
