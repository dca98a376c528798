//! Type-erased handlers, which shorten compile times.
//!
//! axum compiles its routers, services and futures anew for each type of handler, and each function is a type of its
//! own. Behind [`ErasedHandler`] they are compiled once for each service.

use std::sync::LazyLock;

use axum::body::HttpBody as _;
use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;
use futures_util::future::BoxFuture;

use crate::query::QueryRules;

type ResponseFuture = BoxFuture<'static, Response>;

/// Any function that handles requests with the state `S`.
pub struct ErasedHandler<S: 'static> {
    call: &'static (dyn Fn(Request, S) -> ResponseFuture + Send + Sync),
    rules: Option<&'static LazyLock<QueryRules>>,
}

impl<S> ErasedHandler<S> {
    /// For `routes!`: checks queries. The rules are built for the first request that has a query or a body.
    #[doc(hidden)]
    #[must_use]
    pub fn checking(mut self, rules: &'static LazyLock<QueryRules>) -> Self {
        self.rules = Some(rules);
        self
    }
}

impl<S> Clone for ErasedHandler<S> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<S> Copy for ErasedHandler<S> {}

impl<S: Send> Handler<(), S> for ErasedHandler<S> {
    type Future = ResponseFuture;

    fn call(self, request: Request, state: S) -> ResponseFuture {
        let needs_check = request.uri().query().is_some() || !request.body().is_end_stream();
        let Some(rules) = self.rules.filter(|_| needs_check) else {
            return (self.call)(request, state);
        };
        Box::pin(rules.run(request, move |request| (self.call)(request, state)))
    }
}

/// Hides the type of a function that handles requests.
pub fn erase<H, T, S>(handler: H) -> ErasedHandler<S>
where
    H: Handler<T, S, Future = ResponseFuture>,
{
    // A function item is zero-sized, so nothing is allocated or leaked.
    const { assert!(size_of::<H>() == 0) };
    let call = move |request, state| handler.clone().call(request, state);
    ErasedHandler {
        call: Box::leak(Box::new(call)),
        rules: None,
    }
}

/// As `utoipa_axum::routes!`, with each handler behind [`erase`] and the check of its query, so `params(...)` must list
/// every parameter that the handler reads, and `request_body` its body. See also [`App::deferred`](crate::App::deferred).
#[macro_export]
macro_rules! routes {
    ($parent:ident::$module:ident::$handler:ident) => {{
        use $parent::$module::*;
        $crate::routes!($handler)
    }};
    ($($module:ident::$handler:ident),+ $(,)?) => {{
        // With a handler comes its description, which utoipa finds by the handler's name.
        $(#[allow(unused_imports, reason = "a module may have two of the handlers")] use $module::*;)+
        $crate::routes!($($handler),+)
    }};
    ($($handler:ident),+ $(,)?) => {{
        $(let $handler = $crate::erase($handler).checking({
            static RULES: std::sync::LazyLock<$crate::QueryRules> = std::sync::LazyLock::new(|| {
                $crate::QueryRules::of(&utoipa_axum::paste!([<__path_ $handler>]))
            });
            &RULES
        });)+
        if $crate::docs::describes_routes() {
            utoipa_axum::routes!($($handler),+)
        } else {
            let routes = (Vec::new(), utoipa::openapi::Paths::new(), axum::routing::MethodRouter::new());
            $(
                let operation = utoipa_axum::paste!([<__path_ $handler>]);
                let routes = $crate::docs::add_undescribed(routes, &operation, $handler);
            )+
            routes
        }
    }};
}
