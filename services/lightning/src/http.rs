//! The service's REST.

mod balance;
mod channels;
mod events;
mod graph;
mod invoices;
mod node;
mod onchain;
mod payments;
mod peers;
pub(crate) mod problems;

use axum::extract::State as Extract;
use axum::response::Response;
use synod_service::{Token, docs, idempotent, idempotent_payment, routes};
use utoipa::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use crate::saved::Saved;
use crate::state::State;

/// The service's name and description in its document.
#[derive(OpenApi)]
#[openapi(
    modifiers(&GUIDE),
    info(
        title = "Synod Lightning",
        description = "A Lightning node: payment channels, invoices and payments, and the coins \
            on the chain that they begin and end with.",
        contact(name = "Synod")
    ),
    tags(
        (name = "node", description = "The node's identity, balances and events."),
        (name = "channels", description = "Other nodes, and the channels with them."),
        (name = "payments", description = "Invoices and payments through channels."),
        (name = "onchain", description = "The node's coins on the chain."),
        (name = "service", description = "Health and metrics, the same in every service."),
    )
)]
struct Document;

const GUIDE: docs::Guide = docs::Guide::new(
    include_str!("../../../openapi/guides/lightning.toml"),
    include_str!("../../../openapi/examples/lightning.json"),
);

/// Returns the document that the service's own routes are added to.
pub(crate) fn document() -> utoipa::openapi::OpenApi {
    Document::openapi()
}

/// Routes that answer at once. Who the node is and what was announced may be read by everybody; what it has and does is the
/// owner's.
pub(crate) fn routes(token: &Token) -> OpenApiRouter<State> {
    public().merge(token.protect(owners()))
}

/// Routes that wait for other nodes.
pub(crate) fn streams(token: &Token) -> OpenApiRouter<State> {
    token.protect(waiting())
}

/// Keeps an answer until the states that it may tell of are on the disk.
pub(crate) async fn when_saved(Extract(saved): Extract<Saved>, answer: Response) -> Response {
    saved.wait().await;
    answer
}

fn public() -> OpenApiRouter<State> {
    OpenApiRouter::new()
        .routes(routes!(node::node))
        .routes(routes!(graph::graph))
}

fn owners() -> OpenApiRouter<State> {
    OpenApiRouter::new()
        .routes(routes!(balance::balance))
        .routes(routes!(peers::list::list))
        .routes(routes!(peers::disconnect::disconnect))
        .routes(routes!(channels::list::list))
        .routes(idempotent(routes!(channels::close::close)))
        .routes(idempotent(routes!(channels::force_close::force_close)))
        .routes(routes!(invoices::create::create))
        .routes(idempotent(routes!(invoices::settle::settle)))
        .routes(routes!(invoices::cancel::cancel))
        .routes(routes!(payments::list::list))
        .routes(routes!(payments::show::show))
        .routes(routes!(onchain::address::address))
        .routes(idempotent_payment(routes!(onchain::pay::pay)))
}

fn waiting() -> OpenApiRouter<State> {
    OpenApiRouter::new()
        .routes(routes!(peers::connect::connect))
        .routes(idempotent_payment(routes!(channels::open::open)))
        .routes(idempotent(routes!(payments::pay::pay)))
        .routes(routes!(events::events))
}

/// Returns the OpenAPI document of the service, as `/openapi.json` serves it.
pub(crate) fn openapi() -> utoipa::openapi::OpenApi {
    let (_, own) = OpenApiRouter::with_openapi(document())
        .merge(public())
        .merge(owners())
        .merge(waiting())
        .split_for_parts();
    docs::complete(own)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn openapi_document_is_committed() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../openapi/lightning.json");
        let document = docs::to_json(&openapi()).expect("it is JSON");
        if std::env::var_os("SYNOD_UPDATE_OPENAPI").is_some() {
            std::fs::write(path, &document).expect("written");
        }
        let committed = std::fs::read_to_string(path).unwrap_or_default();
        let is_same = committed == document;
        assert!(
            is_same,
            "run with SYNOD_UPDATE_OPENAPI=1 and commit openapi/lightning.json"
        );
    }
}
