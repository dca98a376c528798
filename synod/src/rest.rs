//! The commands that control a network, over REST: `/control/v1` of the process that runs it.
//!
//! Handlers read a request, let the command run, and respond with what it prints with `--json`.

mod chain;
mod checks;
mod effects;
mod endpoints;
mod explorer;
mod faucet;
mod faults;
mod fees;
mod lease;
mod load;
mod logs;
mod members;
mod nodes;
mod partition;
mod problems;
mod snapshots;
mod state;
mod status;
mod step;
mod stop;
mod time;
mod transactions;
mod wait;

use std::time::Duration;

use anyhow::Result;
use axum::Extension;
use synod_service::{
    AccessPolicy, App, Limits, Shutdown, Token, docs, idempotent, idempotent_payment, routes, serve,
};
use tokio::net::TcpListener;
use utoipa::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use self::effects::Effects::{Adds, Reconnects, Removes, Restarts};
use self::step::step;
pub(crate) use faults::ServiceFaults;
pub(crate) use state::{ControlState, Reply, SnapshotOperation, SuiteCommand};

/// The time that open requests have to end when the network has ended.
const GRACE: Duration = Duration::from_secs(1);

/// The name and description in the document.
#[derive(OpenApi)]
#[openapi(
    modifiers(&GUIDE),
    info(
        title = "Synod control",
        description = "Controls a whole network: blocks, payments, competing branches, time, nodes, \
            partitions, snapshots.",
        contact(name = "Synod")
    ),
    tags(
        (name = "network", description = "Status and control of the whole network."),
        (name = "nodes", description = "Control of individual nodes."),
        (name = "snapshots", description = "Snapshots of the whole network."),
        (name = "service", description = "Health and metrics, the same in every service."),
    )
)]
struct Document;

const GUIDE: docs::Guide = docs::Guide::new(
    include_str!("../../openapi/guides/control.toml"),
    include_str!("../../openapi/examples/control.json"),
);

/// Serves until shutdown is requested and open requests have ended.
///
/// # Errors
/// The listener failed.
pub(crate) async fn run(
    state: ControlState,
    (token, access): (Token, AccessPolicy),
    listener: TcpListener,
    shutdown: Shutdown,
) -> Result<()> {
    let limits = Limits {
        // Requests that are still pending wait for a network that has stopped.
        grace: GRACE,
        ..Limits::default()
    };
    let route_limits = limits.clone();
    let router = App::deferred(move || {
        App::new(Document::openapi(), &route_limits)
            .route_words(&[
                ("down", "stop"),
                ("env", "endpoints"),
                ("net", "partition"),
                ("heal", "partition"),
                ("fail", "faults"),
                ("tx", "transactions"),
                ("generate", "mine"),
                ("send", "faucet"),
            ])
            .routes(reads().with_state(state.clone()))
            .streams(
                token
                    .protect(writes())
                    .layer(Extension(state.clone()))
                    .with_state(state.clone()),
            )
            .access(access.clone())
    });
    Ok(serve(listener, router, shutdown, limits).await?)
}

fn reads() -> OpenApiRouter<ControlState> {
    OpenApiRouter::new()
        .routes(routes!(status::status))
        .routes(routes!(endpoints::spec))
        .routes(routes!(nodes::list))
        .routes(routes!(explorer::show))
        .routes(routes!(time::show))
        .routes(routes!(members::list))
        .routes(routes!(snapshots::list))
}

/// Routes that need the token. One that changes the network responds once the whole network has applied the change.
fn writes() -> OpenApiRouter<ControlState> {
    OpenApiRouter::new()
        .routes(idempotent(step(Adds, routes!(chain::mine))))
        .routes(idempotent(step(Removes, routes!(chain::reorg))))
        .routes(idempotent_payment(step(Adds, routes!(faucet::pay))))
        .routes(idempotent(routes!(load::send)))
        .routes(routes!(wait::wait))
        .routes(step(Adds, routes!(members::change)))
        .routes(routes!(logs::show))
        .routes(step(Removes, routes!(time::set)))
        .routes(idempotent(step(Removes, routes!(time::advance))))
        .routes(idempotent(step(
            Removes,
            routes!(transactions::double_spend),
        )))
        .routes(step(Removes, routes!(transactions::remove)))
        .routes(step(Adds, routes!(fees::set)))
        .routes(idempotent(step(Removes, routes!(fees::fill))))
        .routes(step(Reconnects, routes!(nodes::add)))
        .routes(step(Reconnects, routes!(nodes::set_state)))
        .routes(step(Reconnects, routes!(nodes::set_link)))
        .routes(step(Reconnects, routes!(explorer::follow)))
        .routes(step(Reconnects, routes!(partition::part, partition::heal)))
        .routes(routes!(faults::add))
        .routes(step(Restarts, routes!(snapshots::save)))
        .routes(step(Restarts, routes!(snapshots::revert)))
        .routes(step(Adds, routes!(snapshots::delete)))
        .routes(lease::if_free(step(Restarts, routes!(lease::take))))
        .routes(routes!(lease::renew, lease::release))
        .routes(routes!(endpoints::show))
        .routes(routes!(checks::doctor))
        .routes(idempotent(routes!(checks::scenario)))
        .routes(routes!(stop::stop))
}

/// Returns the OpenAPI document, as `/openapi.json` serves it.
#[must_use]
pub fn openapi() -> utoipa::openapi::OpenApi {
    let (_, own) = OpenApiRouter::with_openapi(Document::openapi())
        .merge(reads())
        .merge(writes())
        .split_for_parts();
    docs::complete(own)
}
