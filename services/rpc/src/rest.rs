//! Bitcoin Core's `/rest` routes: public chain data without a login, served by the JSON-RPC methods.
//!
//! Security: a route may only read what the node serves without its token.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use axum::extract::{ConnectInfo, State};
use axum::http::{StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use bitcoin::consensus::serialize;
use bitcoin::{TxOut, VarInt};
use serde_json::{Value, json};
use synod_api::HashHex;
use synod_api::node::TipStatus;
use synod_service::off_runtime;

use crate::amount::{btc, is_large, write_json};
use crate::call::{Arguments, Call};
use crate::context::{Context, MAX_INLINE_ITEMS};
use crate::error::{Code, Found, Result, RpcError};
use crate::json::{Json, parse_hex};
use crate::methods::{block_header, find_unspent};
use crate::render::{decode_output, script_pubkey};
use crate::table;

/// Core's limits for one request.
const MAX_HEADERS: usize = 2000;
const MAX_OUTPOINTS: usize = 15;
/// The height that `getutxos` reports for an output in the mempool.
const MEMPOOL_HEIGHT: u32 = 0x7fff_ffff;

pub(crate) fn routes(context: Arc<Context>) -> Router {
    Router::new()
        .route("/rest/{*resource}", get(handle))
        .with_state(context)
}

async fn handle(
    State(context): State<Arc<Context>>,
    ConnectInfo(client): ConnectInfo<SocketAddr>,
    uri: Uri,
) -> Response {
    if !context.allows(client.ip()) {
        return StatusCode::FORBIDDEN.into_response();
    }
    let Some((path, format @ ("json" | "bin" | "hex"))) = uri.path().rsplit_once('.') else {
        return failure(&not_found(
            "output format not found (available: .bin, .hex, .json)",
        ));
    };
    let request = Request {
        context,
        query: uri.query().unwrap_or_default(),
        format,
    };
    let segments: Vec<_> = path.split('/').skip(2).collect();
    match request.answer(&segments).await {
        Ok(value) if is_large(&value) => {
            let format = format.to_owned();
            off_runtime(async move { success(&value, &format) }).await
        }
        Ok(value) => success(&value, format),
        Err(error) => failure(&error),
    }
}

fn success(value: &Value, format: &str) -> Response {
    let hex = value.as_str().unwrap_or_default();
    let (content_type, body) = match format {
        "bin" => (
            "application/octet-stream",
            parse_hex(hex).unwrap_or_default(),
        ),
        "hex" => ("text/plain", format!("{hex}\n").into_bytes()),
        _ => {
            let mut body = Vec::new();
            write_json(&mut body, value);
            body.push(b'\n');
            ("application/json", body)
        }
    };
    ([(header::CONTENT_TYPE, content_type)], body).into_response()
}

fn failure(error: &RpcError) -> Response {
    let status = match error.code {
        _ if error.is_overload => StatusCode::SERVICE_UNAVAILABLE,
        Code::INVALID_PARAMETER => StatusCode::BAD_REQUEST,
        Code::INVALID_ADDRESS_OR_KEY => StatusCode::NOT_FOUND,
        Code::IN_WARMUP => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    };
    (status, format!("{}\r\n", error.message)).into_response()
}

fn not_found(message: &str) -> RpcError {
    Code::INVALID_ADDRESS_OR_KEY.error(message)
}

fn parse_hash(text: &str) -> Result<HashHex> {
    HashHex::parse(&text.to_ascii_lowercase())
        .map_err(|_| Code::INVALID_PARAMETER.error(format!("Invalid hash: {text}")))
}

struct Request<'a> {
    context: Arc<Context>,
    query: &'a str,
    /// `json`, or `bin` or `hex`, for which an answer is a string of hex.
    format: &'a str,
}

impl Request<'_> {
    async fn answer(&self, path: &[&str]) -> Result<Value> {
        let verbosity = u8::from(self.format == "json");
        match *path {
            ["block", hash] => self.find("getblock", hash, 3 * verbosity).await,
            ["block", "notxdetails", hash] => self.find("getblock", hash, verbosity).await,
            ["blockhashbyheight", height] => self.block_hash(height).await,
            ["getutxos", "checkmempool", ref outpoints @ ..] => self.coins(outpoints, true).await,
            ["getutxos", ref outpoints @ ..] => self.coins(outpoints, false).await,
            ["headers", count, hash] => self.headers(hash, count).await,
            ["headers", hash] => {
                self.headers(hash, self.parameter("count").unwrap_or("5"))
                    .await
            }
            ["tx", txid] => self.find("getrawtransaction", txid, verbosity).await,
            _ if self.format != "json" => {
                Err(not_found("output format not found (available: json)"))
            }
            ["chaininfo"] => self.call("getblockchaininfo", json!([])).await,
            ["deploymentinfo"] => self.call("getdeploymentinfo", json!([])).await,
            ["deploymentinfo", hash] => self
                .call("getdeploymentinfo", json!([parse_hash(hash)?]))
                .await
                .map_err(|error| match error.code {
                    Code::INVALID_ADDRESS_OR_KEY => Code::INVALID_PARAMETER.error(error.message),
                    _ => error,
                }),
            ["mempool", "info"] => self.call("getmempoolinfo", json!([])).await,
            ["mempool", "contents"] => {
                let flags = [
                    self.flag("verbose", true)?,
                    self.flag("mempool_sequence", false)?,
                ];
                self.call("getrawmempool", json!(flags)).await
            }
            _ => Err(not_found("route not found")),
        }
    }

    fn parameter(&self, name: &str) -> Option<&str> {
        self.query
            .split('&')
            .find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
    }

    fn flag(&self, name: &str, default: bool) -> Result<bool> {
        self.parameter(name)
            .map_or(Ok(default), str::parse)
            .map_err(|_| {
                Code::INVALID_PARAMETER.error(format!(
                    r#"The "{name}" query parameter must be either "true" or "false"."#
                ))
            })
    }

    async fn call(&self, name: &str, params: Value) -> Result<Value> {
        let method = table::find(name, false).expect("the routes call methods of the table");
        let params = serde_json::value::to_raw_value(&params).expect("a value is JSON");
        let call = Call {
            context: Arc::clone(&self.context),
            wallet: None,
            arguments: Arguments::bind(method, Json::new("params", Some(&params)))?,
        };
        (method.handler)(call).await
    }

    /// Calls a method that looks up a hash.
    async fn find(&self, method: &str, hash: &str, verbosity: u8) -> Result<Value> {
        let params = json!([parse_hash(hash)?, verbosity]);
        self.call(method, params)
            .await
            .map_err(|error| match error.code {
                Code::INVALID_ADDRESS_OR_KEY => not_found(&format!("{hash} not found")),
                _ if error.message.starts_with("Block not available") => not_found(&error.message),
                _ => error,
            })
    }

    /// Returns the headers of the active chain from a block on; none for any other block.
    async fn headers(&self, hash: &str, count: &str) -> Result<Value> {
        let Ok(limit @ 1..=MAX_HEADERS) = count.parse::<usize>() else {
            return Err(Code::INVALID_PARAMETER.error(format!(
                "Header count is invalid or out of acceptable range (1-{MAX_HEADERS}): {count}"
            )));
        };
        let first = self.context.node.header(parse_hash(hash)?).await.found()?;
        let Some(first) = first.filter(|it| it.status == TipStatus::Active) else {
            return Ok(self.choose(json!([]), &[]));
        };
        let (node, count) = (self.context.node.clone(), limit as u32);
        let read = async move {
            let page = node.headers(first.height, count).await;
            let mut headers = page.map_err(RpcError::of_read)?.items;
            // A reorganization may have come between the two requests.
            if headers.first().is_some_and(|it| it.hash != first.hash) {
                headers.clear();
            }
            let decoded: Value = headers.iter().map(block_header).collect();
            let raw: Vec<u8> = headers.into_iter().flat_map(|it| it.header.0).collect();
            Ok::<_, RpcError>((decoded, raw))
        };
        let turns = &self.context.conversions;
        let (decoded, raw) = turns.run_if(limit > MAX_INLINE_ITEMS, read).await?;
        Ok(self.choose(decoded, &raw))
    }

    async fn block_hash(&self, height: &str) -> Result<Value> {
        let height = height
            .parse()
            .map_err(|_| Code::INVALID_PARAMETER.error(format!("Invalid height: {height}")))?;
        let page = self.context.node.headers(height, 1).await?;
        let hash = page
            .items
            .first()
            .ok_or_else(|| not_found("Block height out of range"))?
            .hash;
        // Only here is the hex not that of the binary form: it is in display order.
        Ok(match self.format {
            "hex" => json!(hash),
            _ => self.choose(json!({ "blockhash": hash }), &hash.to_internal()),
        })
    }

    /// Answers `getutxos` (BIP64).
    async fn coins(&self, outpoints: &[&str], includes_mempool: bool) -> Result<Value> {
        if !(1..=MAX_OUTPOINTS).contains(&outpoints.len()) {
            return Err(Code::INVALID_PARAMETER
                .error(format!("Error: expected 1 to {MAX_OUTPOINTS} outpoints")));
        }
        let (mut digits, mut bitmap) = (String::new(), vec![0_u8; outpoints.len().div_ceil(8)]);
        let (mut decoded, mut raw) = (Vec::new(), Vec::new());
        for (index, outpoint) in outpoints.iter().enumerate() {
            let coin = self.coin(outpoint, includes_mempool).await?;
            digits.push(if coin.is_some() { '1' } else { '0' });
            if let Some((height, output)) = coin {
                bitmap[index / 8] |= 1 << (index % 8);
                let (value, script) = (
                    btc(output.value.to_sat()),
                    script_pubkey(&output.script_pubkey),
                );
                decoded.push(json!({ "height": height, "value": value, "scriptPubKey": script }));
                raw.extend(serialize(&(0_u32, height, output)));
            }
        }
        let chain = self.context.node.chain().await?;
        let (height, tip) = (chain.height, chain.best_block_hash);
        let start = serialize(&(
            height,
            tip.to_internal(),
            bitmap,
            VarInt::from(decoded.len()),
        ));
        let shown = json!({ "chainHeight": height, "chaintipHash": tip, "bitmap": digits, "utxos": decoded });
        Ok(self.choose(shown, &[start, raw].concat()))
    }

    /// Returns the height and the output of `TXID-VOUT`, if it is unspent.
    async fn coin(&self, outpoint: &str, includes_mempool: bool) -> Result<Option<(u32, TxOut)>> {
        let (txid, vout) = outpoint
            .split_once('-')
            .and_then(|(txid, vout)| parse_hash(txid).ok().zip(vout.parse::<u32>().ok()))
            .ok_or_else(|| Code::INVALID_PARAMETER.error("Parse error"))?;
        let found = find_unspent(&self.context.node, txid, vout, includes_mempool).await?;
        Ok(found.and_then(|found| {
            Some((
                found.height.unwrap_or(MEMPOOL_HEIGHT),
                decode_output(found)?,
            ))
        }))
    }

    fn choose(&self, decoded: Value, raw: &[u8]) -> Value {
        match self.format {
            "json" => decoded,
            _ => const_hex::encode(raw).into(),
        }
    }
}
