//! Single requests, and whether the response is what clients expect.

use reqwest::{Method, StatusCode, Url};
use serde_json::Value;

use super::server::{Sample, Server};

/// A request that clients send.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Route {
    TipHeight,
    /// The same at `/api` of the host, where some clients look regardless of the configured path.
    TipBelowApi,
    TipHash,
    Blocks,
    BlockAtHeight,
    BlockHeader,
    BlockStatus,
    ScriptHistory,
    Address,
    AddressUnspent,
    RawTransaction,
    OutputSpend,
    MerkleBlockProof,
    FeeEstimates,
    Broadcast,
}

/// What BDK reads of each block in a list.
const BLOCK_FIELDS: [&str; 12] = [
    "id",
    "height",
    "version",
    "timestamp",
    "tx_count",
    "size",
    "weight",
    "merkle_root",
    "previousblockhash",
    "mediantime",
    "nonce",
    "bits",
];

impl Route {
    /// Sends the request, and returns what is wrong with its response.
    pub(super) async fn fault(self, server: &Server, sample: &Sample) -> Option<String> {
        if self == Self::Broadcast {
            return broadcast_fault(server).await;
        }
        if self == Self::TipBelowApi {
            return api_fault(server).await;
        }
        let path = self.path(sample);
        let checked = match server.get(&path).await {
            Ok(body) => self.check_body(&body, sample),
            Err(error) => Err(error),
        };
        checked.err().map(|why| format!("GET {path}: {why}"))
    }

    fn path(self, sample: &Sample) -> String {
        let Sample {
            height,
            block,
            txid,
            address,
            script_hash,
            ..
        } = sample;
        match self {
            Self::TipHeight | Self::TipBelowApi => "/blocks/tip/height".to_owned(),
            Self::TipHash => "/blocks/tip/hash".to_owned(),
            Self::Blocks => "/blocks".to_owned(),
            Self::BlockAtHeight => format!("/block-height/{height}"),
            Self::BlockHeader => format!("/block/{block}/header"),
            Self::BlockStatus => format!("/block/{block}/status"),
            Self::ScriptHistory => format!("/scripthash/{script_hash}/txs"),
            Self::Address => format!("/address/{address}"),
            Self::AddressUnspent => format!("/address/{address}/utxo"),
            Self::RawTransaction => format!("/tx/{txid}/raw"),
            Self::OutputSpend => format!("/tx/{txid}/outspend/0"),
            Self::MerkleBlockProof => format!("/tx/{txid}/merkleblock-proof"),
            Self::FeeEstimates => "/fee-estimates".to_owned(),
            Self::Broadcast => "/tx".to_owned(),
        }
    }

    /// Validates the body of a response.
    fn check_body(self, body: &[u8], sample: &Sample) -> Result<(), String> {
        let text = || std::str::from_utf8(body).unwrap_or_default().trim();
        let json = || serde_json::from_slice::<Value>(body).map_err(|_| "no JSON".to_owned());
        let check = |is_right: bool, what: &str| is_right.then_some(()).ok_or(what.to_owned());
        // Clients refuse the prefix `0x`, which `decode` accepts.
        let is_hex = |length: usize| {
            const_hex::check_raw(text())
                && const_hex::decode(text()).is_ok_and(|it| it.len() >= length)
        };
        match self {
            Self::TipHeight | Self::TipBelowApi => {
                check(text().parse::<u32>().is_ok(), "no height")
            }
            Self::TipHash | Self::BlockAtHeight => check(is_hex(32), "no hash"),
            Self::BlockHeader => check(is_hex(80), "no header in hex"),
            Self::MerkleBlockProof => check(is_hex(80 + 4), "no proof in hex"),
            Self::RawTransaction => check(body.len() > 60, "no transaction"),
            Self::Blocks => {
                let blocks = json()?;
                let missing = BLOCK_FIELDS.iter().find(|it| blocks[0].get(it).is_none());
                missing.map_or(Ok(()), |field| Err(format!("its blocks have no {field}")))
            }
            Self::BlockStatus => check(json()?["in_best_chain"].is_boolean(), "no in_best_chain"),
            Self::ScriptHistory => {
                let history = json()?;
                let payments = history.as_array().ok_or("no list")?;
                let is_there = payments.iter().any(|it| it["txid"] == *sample.txid);
                check(
                    is_there || !sample.is_paid || payments.len() >= 25,
                    "its latest transaction is missing",
                )
            }
            Self::Address => check(json()?["chain_stats"].is_object(), "no chain_stats"),
            Self::AddressUnspent => check(json()?.is_array(), "no list"),
            Self::OutputSpend => check(json()?["spent"].is_boolean(), "no spent"),
            Self::FeeEstimates => check(json()?.is_object(), "no estimates"),
            Self::Broadcast => Ok(()),
        }
    }
}

/// Posts an invalid transaction, which a server that supports broadcasts reports as such.
async fn broadcast_fault(server: &Server) -> Option<String> {
    let url = format!("{}/tx", server.url());
    let why = match server.ask(Method::POST, &url, "00").await {
        Ok((StatusCode::BAD_REQUEST, _)) => return None,
        Ok((status, _)) => format!("status {status} for a malformed transaction, instead of 400"),
        Err(error) => error,
    };
    Some(format!("POST /tx: {why}"))
}

async fn api_fault(server: &Server) -> Option<String> {
    let path = "/api/blocks/tip/height";
    let url = Url::parse(server.url()).and_then(|url| url.join(path));
    let why = match server.ask(Method::GET, url.ok()?.as_str(), "").await {
        Ok((StatusCode::OK, body)) if body.iter().all(u8::is_ascii_digit) => return None,
        Ok((StatusCode::OK, _)) => "no height".to_owned(),
        Ok((status, _)) => format!("status {status}"),
        Err(error) => error,
    };
    Some(format!("GET {path} of the host: {why}"))
}
