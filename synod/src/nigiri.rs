//! The API that scripts written for Nigiri expect: Esplora's, a faucet, and a block for each payment that is sent.
//!
//! Everything that it does not do itself it passes on to the explorer. Any page in a browser may read it, as with Nigiri;
//! only pages that this machine serves may pay, mine or create addresses.

use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use anyhow::Result;
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri, header};
use axum::middleware::{Next, from_fn, map_response};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use bytes::Bytes;
use serde::Deserialize;
use serde_json::json;
use synod_api::{AmountSat, HashHex, WalletClient};
use synod_service::{Limits, Shutdown, serve};
use tokio::net::TcpListener;

use crate::control::faucet::{self, FaucetArgs};
use crate::control::mine::{self, MineArgs};
use crate::control::{NetworkArgs, endpoints_of};
use crate::defaults::FAUCET_WALLET;
use crate::failure::{Exit, Failure};

/// The default amount of a faucet payment, in bitcoin.
const USUAL_BTC: f64 = 1.0;
const SAT_PER_BTC: f64 = 100_000_000.0;
/// The longest response to a broadcast that is read.
const MAX_TXID_BYTES: usize = 128;
/// Headers that belong to one connection, or that the server writes itself.
const OF_CONNECTION: [header::HeaderName; 3] = [
    header::CONNECTION,
    header::TRANSFER_ENCODING,
    header::CONTENT_LENGTH,
];

#[derive(Clone)]
struct Network {
    args: NetworkArgs,
    client: reqwest::Client,
}

/// The recipient of a faucet payment.
#[derive(Deserialize)]
struct FaucetRequest {
    address: String,
    amount: Option<f64>,
}

/// Serves the network of a data directory until shutdown.
///
/// # Errors
/// The listener failed.
pub(crate) async fn run(data: Arc<Path>, listener: TcpListener, shutdown: Shutdown) -> Result<()> {
    let network = Network {
        args: NetworkArgs::of(&data),
        // It passes on the requests of applications, which a test's faults must not spare.
        client: synod_api::client::http_builder()
            .user_agent("synod-nigiri")
            .no_proxy()
            .build()?,
    };
    let router = Router::new()
        .route("/faucet", post(pay).options(preflight))
        .route("/getnewaddress", get(address).options(preflight))
        .route("/address", get(address).options(preflight))
        .route("/tx", post(broadcast).options(preflight))
        .route_layer(from_fn(local_pages_only))
        .fallback(pass_on)
        .layer(map_response(allow_pages))
        .with_state(network);
    Ok(serve(listener, router, shutdown, Limits::default()).await?)
}

/// Security: these routes need no token, so any site that the user visits could empty the faucet or mine blocks. Browsers
/// name the page in `Origin`; scripts send none.
async fn local_pages_only(request: Request, next: Next) -> Response {
    let origin = request.headers().get(header::ORIGIN);
    if origin.is_none_or(|it| it.to_str().is_ok_and(is_local)) {
        return next.run(request).await;
    }
    let text = "Forbidden origin: only pages served from localhost may use this route";
    (StatusCode::FORBIDDEN, text).into_response()
}

fn is_local(origin: &str) -> bool {
    let url = reqwest::Url::parse(origin).ok();
    url.as_ref()
        .and_then(|it| it.host_str())
        .is_some_and(|host| {
            let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
            host == "localhost"
                || host.ends_with(".localhost")
                || address.is_ok_and(|it| it.is_loopback())
        })
}

/// Lets pages of any origin read a response.
async fn allow_pages(mut response: Response) -> Response {
    let any = HeaderValue::from_static("*");
    let headers = response.headers_mut();
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, any.clone());
    headers.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, any);
    response
}

async fn preflight() -> StatusCode {
    StatusCode::NO_CONTENT
}

/// Pays an address, and responds when the payment is in a block.
async fn pay(State(network): State<Network>, headers: HeaderMap, body: Bytes) -> Response {
    let Ok(request) = serde_json::from_slice::<FaucetRequest>(&body) else {
        let text = "Malformed Request: send {\"address\": \"bcrt1...\", \"amount\": 1}, the amount in bitcoin";
        return (StatusCode::BAD_REQUEST, text).into_response();
    };
    let sat = (request.amount.unwrap_or(USUAL_BTC) * SAT_PER_BTC).round();
    #[allow(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "an invalid amount saturates to 0 or exceeds the supply"
    )]
    let Some(amount) = AmountSat::new(sat as u64).ok().filter(|it| it.to_sat() > 0) else {
        return (StatusCode::BAD_REQUEST, "Invalid amount").into_response();
    };
    let mut args = FaucetArgs::new(request.address, amount, network.args.clone());
    let key = headers.get("idempotency-key");
    args.key = key.map(|it| String::from_utf8_lossy(it.as_bytes()).into_owned());
    let paid = async {
        let paid = faucet::pay(&args).await?.into_data();
        network
            .confirm(paid["txid"].as_str().unwrap_or_default())
            .await?;
        Ok(paid["txid"].clone())
    };
    match paid.await {
        Ok(txid) => axum::Json(json!({"txId": txid})).into_response(),
        Err(failure) => refusal(&failure),
    }
}

/// Responds with a new address of the faucet's own wallet.
async fn address(State(network): State<Network>) -> Response {
    let made = async {
        let wallet = endpoints_of(&network.args)?.wallet;
        let client = WalletClient::new(&wallet.url).and_then(|it| it.with_token(&wallet.token));
        let client =
            client.map_err(|error| Failure::new(Exit::Internal, "bad-endpoints", error))?;
        let made = client.new_address(FAUCET_WALLET, None).await;
        made.map_err(|error| Failure::of_request("no address", &error))
    };
    match made.await {
        Ok(made) => axum::Json(json!({"address": made.address})).into_response(),
        Err(failure) => refusal(&failure),
    }
}

/// Passes a transaction on, and mines a block with it.
async fn broadcast(
    State(network): State<Network>,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let response = forward(&network, Method::POST, &uri, &headers, body).await;
    if !response.status().is_success() {
        return response;
    }
    let (head, body) = response.into_parts();
    let txid = to_bytes(body, MAX_TXID_BYTES).await.unwrap_or_default();
    match network.confirm(&String::from_utf8_lossy(&txid)).await {
        Ok(()) => (head, txid).into_response(),
        Err(failure) => refusal(&failure),
    }
}

/// Forwards a request to the explorer, for the routes that both APIs share.
async fn pass_on(
    State(network): State<Network>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    forward(&network, method, &uri, &headers, body).await
}

async fn forward(
    network: &Network,
    method: Method,
    uri: &Uri,
    headers: &HeaderMap,
    body: Bytes,
) -> Response {
    let root = match endpoints_of(&network.args) {
        Ok(endpoints) => endpoints.explorer.esplora_root,
        Err(failure) => return refusal(&failure),
    };
    let path = uri.path_and_query().map_or("/", |it| it.as_str());
    let mut request = network
        .client
        .request(method, format!("{root}{path}"))
        .body(body);
    if let Some(kind) = headers.get(header::CONTENT_TYPE) {
        request = request.header(header::CONTENT_TYPE, kind);
    }
    let response = match request.send().await {
        Ok(response) => response,
        Err(error) => {
            let text = format!("the explorer does not respond: {error}");
            return (StatusCode::BAD_GATEWAY, text).into_response();
        }
    };
    let (status, mut headers) = (response.status(), response.headers().clone());
    for name in OF_CONNECTION {
        headers.remove(name);
    }
    (status, headers, Body::from_stream(response.bytes_stream())).into_response()
}

impl Network {
    /// Returns when all nodes and the explorer have a block with a transaction; mines it unless validators seal blocks.
    async fn confirm(&self, txid: &str) -> Result<(), Failure> {
        let args = MineArgs {
            blocks: 1,
            to: None,
            node: None,
            until_final: false,
            network: self.args.clone(),
        };
        match mine::run(&args).await {
            Err(failure) if failure.code() == "not-mined" => {
                let txid: HashHex = txid.parse().map_err(anyhow::Error::from)?;
                faucet::wait_for_confirmation(&self.args, txid).await
            }
            mined => mined.map(drop),
        }
    }
}

/// Returns the error as plain text, which is all that such scripts read.
fn refusal(failure: &Failure) -> Response {
    let status = match failure.exit() {
        Exit::Usage | Exit::Refused => StatusCode::BAD_REQUEST,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    };
    let text = match failure.code() {
        "bad-address" | "address-other-network" => {
            format!("Invalid address: {}", failure.message())
        }
        _ => failure.message().to_owned(),
    };
    (status, text).into_response()
}
