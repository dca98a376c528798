//! The routes that wallet tokens may use. A route that is not listed here requires the operator's token.

use axum::http::Method;
use synod_api::wallet::TokenScope::{self, Approve, Read, Receive, Spend};
use synod_service::ApiError;
use utoipa::IntoResponses as _;
use utoipa_axum::router::OpenApiRouter;

use crate::{problems::ScopeProblem, wallets::tokens::Grant};

const WALLET: &str = "/v1/wallets/{name}";

/// The lowest scope for each method and path below `/v1/wallets/{name}`.
///
/// Security: `psbts/sign` is left out on purpose, because it also signs for multisig wallets that share this wallet's keys.
pub const SCOPED_ROUTES: &[(TokenScope, &str, &str)] = &[
    (Read, "GET", ""),
    (Read, "GET", "/account-events"),
    (Read, "GET", "/addresses"),
    (Read, "GET", "/addresses/{address}"),
    (Read, "GET", "/balance"),
    (Read, "GET", "/coins"),
    (Read, "GET", "/deposits"),
    (Read, "GET", "/deposits/{deposit}"),
    (Read, "GET", "/events"),
    (Read, "GET", "/history"),
    (Read, "GET", "/history/export"),
    (Read, "GET", "/history/statement"),
    (Read, "GET", "/labels"),
    (Read, "GET", "/labels/export"),
    (Read, "GET", "/outputs"),
    (Read, "GET", "/payments"),
    (Read, "GET", "/payments/{txid}"),
    (Read, "GET", "/payout-queue"),
    (Read, "GET", "/payouts"),
    (Read, "GET", "/payouts/{payout}"),
    (Read, "GET", "/stake"),
    (Read, "GET", "/transactions"),
    (Read, "GET", "/transactions/{txid}"),
    (Read, "GET", "/withdrawals"),
    (Read, "GET", "/withdrawals/{txid}"),
    (Receive, "POST", "/addresses"),
    (Spend, "POST", "/coins/consolidate"),
    (Spend, "DELETE", "/coins/consolidate"),
    (Spend, "POST", "/coins/freeze"),
    (Spend, "POST", "/coins/unfreeze"),
    (Spend, "PUT", "/labels"),
    (Spend, "POST", "/payments"),
    (Spend, "DELETE", "/payments/{txid}"),
    (Spend, "POST", "/payments/{txid}/{mending}"),
    (Spend, "POST", "/payments/{txid}/{mending}/psbt"),
    (Spend, "PUT", "/payout-queue"),
    (Spend, "POST", "/payout-queue/flush"),
    (Spend, "POST", "/payouts"),
    (Spend, "DELETE", "/payouts/{payout}"),
    (Spend, "POST", "/payouts/{payout}/retry"),
    (Spend, "POST", "/psbts"),
    (Spend, "DELETE", "/psbts/{payment}"),
    (Spend, "POST", "/stamps"),
    (Approve, "POST", "/payouts/{payout}/approve"),
    (Approve, "POST", "/payouts/{payout}/reject"),
];

/// The only routes of the scope `spend` that a token with limits may use.
const LIMITED: [(&str, &str); 2] = [("POST", "/payouts"), ("DELETE", "/payouts/{payout}")];

fn includes(scope: TokenScope, needed: TokenScope) -> bool {
    needed == scope || needed == Read || (scope, needed) == (Spend, Receive)
}

fn excludes_limited(method: &str, route: &str) -> bool {
    required(method, route) == Some(Spend)
        && !route
            .strip_prefix(WALLET)
            .is_some_and(|path| LIMITED.contains(&(method, path)))
}

fn required(method: &str, route: &str) -> Option<TokenScope> {
    let method = if method == "HEAD" { "GET" } else { method };
    let wanted = (method, route.strip_prefix(WALLET)?);
    SCOPED_ROUTES
        .iter()
        .find_map(|&(scope, method, path)| ((method, path) == wanted).then_some(scope))
}

/// Refuses a route that a scope does not include.
pub(super) fn check(grant: &Grant, method: &Method, route: &str) -> Result<(), ApiError> {
    let scope = grant.scope;
    let detail = match required(method.as_str(), route) {
        _ if grant.caller.limits().is_some() && excludes_limited(method.as_str(), route) => {
            "A token with limits pays only through POST /v1/wallets/{name}/payouts.".to_owned()
        }
        Some(needed) if includes(scope, needed) => return Ok(()),
        Some(needed) => {
            format!("This route requires the scope `{needed}`; the token has `{scope}`.")
        }
        None => "This route requires the operator's token.".to_owned(),
    };
    Err(ScopeProblem::Insufficient.error(detail))
}

/// Adds the scopes to the documentation of some routes.
pub(crate) fn document<S: Clone + Send + Sync + 'static>(
    mut routes: OpenApiRouter<S>,
) -> OpenApiRouter<S> {
    let paths = routes.get_openapi_mut().paths.paths.iter_mut();
    for (path, item) in paths.filter(|(path, _)| path.contains("/{name}")) {
        for (method, operation) in [
            ("GET", &mut item.get),
            ("POST", &mut item.post),
            ("PUT", &mut item.put),
            ("PATCH", &mut item.patch),
            ("DELETE", &mut item.delete),
        ] {
            let Some(operation) = operation else { continue };
            let scope = required(method, path);
            if let Some(scope) = scope {
                let limits = if excludes_limited(method, path) {
                    " and no limits"
                } else {
                    ""
                };
                let note = format!("\n\nA wallet token needs the scope `{scope}`{limits}.");
                operation
                    .description
                    .get_or_insert_default()
                    .push_str(&note);
            }
            if scope != Some(Read) {
                operation
                    .responses
                    .responses
                    .extend(ScopeProblem::responses());
            }
        }
    }
    routes
}
