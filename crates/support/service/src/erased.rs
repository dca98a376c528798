//! Type-erased handlers, which shorten compile times.
//!
//! axum compiles its routers, services and futures anew for each type of handler, and each function is a type of its
//! own. Behind [`ErasedHandler`] they are compiled once for each service.

use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;
use futures_util::future::BoxFuture;

type ResponseFuture = BoxFuture<'static, Response>;

/// Any function that handles requests with the state `S`.
pub struct ErasedHandler<S: 'static>(&'static (dyn Fn(Request, S) -> ResponseFuture + Send + Sync));

impl<S> Clone for ErasedHandler<S> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<S> Copy for ErasedHandler<S> {}

impl<S> Handler<(), S> for ErasedHandler<S> {
    type Future = ResponseFuture;

    fn call(self, request: Request, state: S) -> ResponseFuture {
        (self.0)(request, state)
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
    ErasedHandler(Box::leak(Box::new(call)))
}

/// As `utoipa_axum::routes!`, with each handler behind [`erase`]. See also [`App::deferred`](crate::App::deferred).
#[macro_export]
macro_rules! routes {
    ($($module:ident::$handler:ident),+ $(,)?) => {{
        // With a handler comes its description, which utoipa finds by the handler's name.
        $(#[allow(unused_imports, reason = "a module may have two of the handlers")] use $module::*;)+
        $crate::routes!($($handler),+)
    }};
    ($($handler:ident),+ $(,)?) => {{
        $(let $handler = $crate::erase($handler);)+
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
