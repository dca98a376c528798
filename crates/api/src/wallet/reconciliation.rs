//! What the restore of a wallet needs from its operator: `/v1/wallets/{name}/reconciliation`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::HashHex;

/// The open steps of a restore: `GET /v1/wallets/{name}/reconciliation`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Reconciliation {
    /// Whether a restore is open.
    pub restored: bool,
    /// What has opened it; absent if none is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<RestoreCause>,
    /// Answers that settle many steps at once, each under its condition; absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shortcuts: Vec<StepRequest>,
    /// The first 1,000 open steps, in order. Settling one can add or remove others, so read the list again.
    pub steps: Vec<RestoreStep>,
}

/// What has opened a restore.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum RestoreCause {
    /// The wallet comes from a backup or from copied files.
    Copy,
    /// Its keys are older than its database, as after a recovery from seed words.
    Seed,
    /// The chain has a spend of its coins that it has not made.
    Spend,
    /// The operator has declared it, or the wallet was copied during a restore.
    Declared,
}

/// Something that keeps a restore from ending, or the end itself.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct RestoreStep {
    /// What it is about.
    pub kind: RestoreStepKind,
    /// The id of its token or payout, or the txid of its transaction.
    pub subject: Option<String>,
    /// What is open, for people.
    pub detail: String,
    /// The alternatives that settle it; empty if it only takes time.
    pub requests: Vec<StepRequest>,
}

/// The kinds of steps, in their order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum RestoreStepKind {
    /// The highest issued address is unknown.
    Addresses,
    /// A token may have been revoked.
    Token,
    /// An unsent payment or a PSBT may have been abandoned.
    Payment,
    /// Frozen coins are to be moved.
    Frozen,
    /// Coins are to be moved, so that no transaction of the old machine can confirm any more.
    Move,
    /// A move is not irreversible yet.
    Wait,
    /// A transaction has an output that no request has claimed.
    Spend,
    /// A payout may have been cancelled.
    Payout,
    /// Nothing else is open.
    #[default]
    End,
}

/// A request that settles a step. Words in capitals stand for what only the operator knows.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct StepRequest {
    /// When to choose this request; null if it is the only one.
    pub when: Option<String>,
    /// The HTTP method.
    pub method: String,
    /// The path with its query.
    pub path: String,
    /// The JSON body; null if there is none.
    #[schema(value_type = Option<Object>)]
    pub body: Option<serde_json::Value>,
    /// Whether it repeats a request of an application, and so needs that request's `Idempotency-Key` and body.
    pub is_repetition: bool,
    /// The same on the command line.
    pub command: String,
}

/// The operator's answers to the steps of a restore: `PUT /v1/wallets/{name}/reconciliation`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Reconcile {
    /// The ids of the tokens that were not revoked.
    pub confirm_tokens: Vec<String>,
    /// The unsent payments and PSBTs that are still to be paid.
    pub approve_payments: Vec<HashHex>,
    /// The ids of the payouts that are still to be paid.
    pub approve_payouts: Vec<i64>,
    /// The unmarked transactions that have paid payouts. Payouts can then claim their outputs.
    pub batches: Vec<HashHex>,
    /// The unexplained spends that have paid no request which an application could repeat.
    pub dismiss: Vec<HashHex>,
    /// Dismisses all spends that were confirmed before this UTC date or time, such as `2026-12-21`.
    pub dismiss_before: Option<String>,
    /// Skips the move of all coins. A transaction that the old machine has signed can then pay a request a second time.
    pub waive_move: bool,
    /// Whether another program spends the wallet's coins too. Its spends then open no restore, and one that they have opened ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys_used_elsewhere: Option<bool>,
    /// Ends the restore at once, because the original was not used after the copy, as in a planned move to another disk.
    pub nothing_newer: bool,
}
