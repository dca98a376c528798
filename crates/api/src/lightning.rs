//! The Lightning service's request and response bodies: channels, invoices and payments.
//!
//! Amounts within channels are in thousandths of a satoshi (`_msat`), as the Lightning protocol has them; amounts
//! on the chain are in satoshis (`_sat`).

mod event;
mod graph;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use self::event::{LightningEvent, LightningEventKind};
pub use self::graph::{ChannelPolicy, Graph, GraphChannel, GraphNode, MAX_GRAPH_CHANNELS};
use crate::{AmountSat, HashHex};

/// The longest time in seconds that `POST /v1/payments` waits for the end of a payment.
pub const MAX_PAYMENT_WAIT_S: u16 = 300;

/// The node's identity and sync height: `GET /v1/node`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LightningNode {
    /// Its public key, 66 hex digits.
    pub node_id: String,
    /// The name that it announces.
    pub alias: String,
    /// How others reach it: `NODE_ID@HOST:PORT`, to be given to `POST /v1/channels` of another node.
    pub address: String,
    /// The height up to which its channels have seen the chain.
    pub height: u32,
    /// The number of usable channels.
    pub usable_channels: u32,
    /// The number of connected peers.
    pub connected_peers: u32,
    /// The name of the network's coin; null for BTC.
    pub ticker: Option<String>,
}

/// The node's balances: `GET /v1/balance`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LightningBalance {
    /// The outbound capacity of all channels.
    pub payable_msat: u64,
    /// The inbound capacity of all channels.
    pub receivable_msat: u64,
    /// The on-chain balance that can be spent or used to fund a channel.
    pub spendable_sat: AmountSat,
    /// The on-chain reserve for the fees of closing channels.
    pub reserved_sat: AmountSat,
    /// The total on-chain balance, including unconfirmed coins.
    pub onchain_sat: AmountSat,
    /// Unclaimed payments, and funds still locked in closed channels.
    pub pending: Vec<PendingBalance>,
    /// This side's funds in open channels that it cannot pay with: the reserve of each channel, its anchor outputs, and
    /// settled payments that an offline peer has yet to acknowledge.
    pub channel_reserve_msat: u64,
}

/// A pending balance: neither usable in a channel nor in the on-chain wallet yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PendingBalance {
    /// The channel id that both sides use.
    pub channel_id: Option<HashHex>,
    /// The amount.
    pub amount_sat: AmountSat,
    /// The condition that the amount is waiting for.
    pub state: PendingState,
    /// The height from which the state can end.
    pub height: Option<u32>,
}

/// The condition that a pending amount is waiting for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PendingState {
    /// The other side's dispute period after a close, or confirmations.
    Waiting,
    /// An outgoing HTLC: it is refunded when it times out, unless the receiver claims it first.
    RefundAfterTimeout,
    /// An incoming HTLC whose preimage this node knows.
    ClaimBySecret,
    /// An incoming HTLC whose preimage this node does not know yet.
    SecretUnknown,
    /// The other side published a revoked state: this node claims all its funds.
    Penalty,
    /// An unconfirmed transaction sweeps it to the on-chain wallet.
    Sweeping,
}

/// The node's peers: `GET /v1/peers`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LightningPeers {
    /// The nodes.
    pub peers: Vec<LightningPeer>,
}

/// A peer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LightningPeer {
    /// Its public key.
    pub node_id: String,
    /// The peer's network address, `HOST:PORT`.
    pub address: String,
    /// True while there is a connection.
    pub connected: bool,
}

/// Connects to a node and keeps connected: `POST /v1/peers`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ConnectLightningPeer {
    /// The node, as `NODE_ID@HOST:PORT`.
    #[schema(max_length = 400)]
    pub peer: String,
}

/// Channels that are open or opening: `GET /v1/channels`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LightningChannels {
    /// The channels.
    pub channels: Vec<LightningChannel>,
}

/// A payment channel.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LightningChannel {
    /// This node's local id of the channel, 32 hex digits; it never changes.
    #[schema(pattern = "^[0-9a-f]{32}$")]
    pub id: String,
    /// The channel id that both sides use.
    pub channel_id: HashHex,
    /// The other side's public key.
    pub peer: String,
    /// Its state.
    pub state: ChannelState,
    /// Its funding output, `TXID:VOUT`; null before there is one.
    pub funding: Option<String>,
    /// Its capacity.
    pub capacity_sat: AmountSat,
    /// Its outbound capacity: what this side can send.
    pub payable_msat: u64,
    /// Its inbound capacity: what this side can receive.
    pub receivable_msat: u64,
    /// The largest single payment that this side can send now. The other side accepts a part of the channel at once, often a
    /// tenth.
    pub largest_payment_msat: u64,
    /// Confirmations of its funding transaction.
    pub confirmations: u32,
    /// Confirmations that it needs before it can be used.
    pub confirmations_required: u32,
    /// True when it is announced, so that other nodes may route through it.
    pub announced: bool,
    /// The blocks that this side waits for its funds after a force close, during which the other side can penalize a
    /// revoked state.
    pub delay_blocks: Option<u16>,
    /// True while a cooperative close waits for payments in flight or for the peer. `state` is `offline` then.
    pub closing: bool,
}

/// The state of a channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ChannelState {
    /// Its funding transaction does not have enough confirmations.
    Opening,
    /// It can send and receive payments.
    Ready,
    /// The other side is not connected.
    Offline,
}

/// Opens a channel: `POST /v1/channels`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OpenChannel {
    /// The other side, as `NODE_ID@HOST:PORT`.
    #[schema(max_length = 400)]
    pub peer: String,
    /// The amount that this side funds it with.
    pub amount_sat: AmountSat,
    /// The part of that amount that is pushed to the other side at opening.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub push_sat: Option<AmountSat>,
    /// Does not announce it, so that no other node routes through it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub private: bool,
}

/// Creates an invoice: `POST /v1/invoices`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"amount_msat": 21_000, "description": "A coffee"})))]
pub struct CreateInvoice {
    /// The amount; the payer chooses, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 2_100_000_000_000_000_000_u64)]
    pub amount_msat: Option<u64>,
    /// The description shown to the payer.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schema(max_length = 639)]
    pub description: String,
    /// Seconds until it expires; an hour, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 31_536_000)]
    pub expiry_s: Option<u32>,
    /// SHA-256 of a secret that a third party may know: a payment stays pending until the secret is given to
    /// `POST /v1/invoices/{payment_hash}/settle`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payment_hash: Option<HashHex>,
}

/// An invoice.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LightningInvoice {
    /// The encoded invoice (BOLT 11).
    pub invoice: String,
    /// The payment hash: SHA-256 of the preimage. It identifies the payment on both sides.
    pub payment_hash: HashHex,
    /// When it expires, in Unix seconds.
    pub expires: u64,
}

/// Settles a hold invoice: `POST /v1/invoices/{payment_hash}/settle`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SettleInvoice {
    /// The preimage: 32 bytes whose SHA-256 is the payment hash.
    pub preimage: HashHex,
}

impl std::fmt::Debug for SettleInvoice {
    /// Security: anyone who learns the preimage before the payment settles can claim it along the route.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SettleInvoice").finish_non_exhaustive()
    }
}

/// Pays an invoice: `POST /v1/payments`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PayInvoice {
    /// The invoice (BOLT 11).
    #[schema(max_length = 7089)]
    pub invoice: String,
    /// The amount, where the invoice leaves it to the payer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 2_100_000_000_000_000_000_u64)]
    pub amount_msat: Option<u64>,
    /// How long to wait for the end of the payment; 60 seconds, when absent. The payment continues after that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(maximum = 300)]
    pub wait_s: Option<u16>,
}

/// Payments from the newest on: `GET /v1/payments`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LightningPayments {
    /// The payments, at most a thousand.
    pub payments: Vec<LightningPayment>,
}

/// A payment through channels, or one on the chain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LightningPayment {
    /// Its id: the payment hash, or the txid of an on-chain payment.
    pub id: HashHex,
    /// True for an outgoing payment, false for an incoming one.
    pub outgoing: bool,
    /// True for an on-chain payment.
    pub onchain: bool,
    /// Its status.
    pub state: PaymentState,
    /// The amount; null while the payer has not chosen it.
    pub amount_msat: Option<u64>,
    /// The routing fee.
    pub fee_msat: Option<u64>,
    /// The preimage; only successful outgoing payments have one.
    pub preimage: Option<HashHex>,
    /// Why it failed, where that is known.
    pub reason: Option<String>,
    /// When it last changed, in Unix seconds.
    pub time: u64,
    /// The state of this node's invoice; null for other payments.
    pub invoice_state: Option<InvoiceState>,
}

/// The state of an invoice. Only `held` is money that is arriving.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum InvoiceState {
    /// No payment has arrived.
    Unpaid,
    /// A payment has arrived, and waits for the secret.
    Held,
    /// It was paid.
    Paid,
    /// It was cancelled, and payments of it are returned.
    Cancelled,
    /// It expired unpaid.
    Expired,
}

/// The status of a payment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PaymentState {
    /// In flight, or not started.
    Pending,
    /// The receiver was paid.
    Succeeded,
    /// It failed, and the payer keeps the funds.
    Failed,
}

/// An address on the chain that belongs to the node: `POST /v1/onchain/addresses`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OnchainAddress {
    /// The address.
    pub address: String,
}

/// Pays on the chain: `POST /v1/onchain/payments`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"address": "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080", "amount_sat": 10_000})))]
pub struct OnchainPayment {
    /// The recipient's address.
    #[schema(max_length = 100)]
    pub address: String,
    /// The amount; required unless `all` is true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount_sat: Option<AmountSat>,
    /// Sends everything but the reserve for closing channels, in place of `amount_sat`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all: bool,
}

/// A payment on the chain that was sent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OnchainPaid {
    /// The transaction's id.
    pub txid: HashHex,
}
