//! Error responses.

use ldk_node::NodeError;
use ldk_node::bitcoin::Txid;
use synod_api::problem::code;
use synod_service::ApiError;

synod_service::problems! {
    /// Why something about a channel is refused.
    ChannelProblem {
        /// There is no open channel with this id
        NotFound = 404 => code::NOT_FOUND,
        /// The other node refused the channel, or closed it before it was funded; `detail` has its reason
        Refused = 409 => "channel-refused",
        /// A channel is closed in agreement while both sides are connected
        Offline = 409 => "peer-offline",
        /// The other side was not connected since the node started, so the node's state of the channel may be an old one
        Unconfirmed = 409 => "state-unconfirmed",
        /// The peer is reconnecting or a payment is being added, so a close cannot begin at this moment
        Busy = 409 => "channel-busy",
    }

    /// Why it is not known whether a transaction takes effect.
    BroadcastProblem {
        /// The node has sent the transaction, but the explorer does not show it; the node keeps sending it
        Unseen = 409 => "broadcast-pending",
    }

    /// Why a repeated request has no result to show.
    RepeatProblem {
        /// The key was used before a restart, and its payment or channel is not found; nothing new was spent
        Interrupted = 409 => "request-interrupted",
    }

    /// Why a node is not reached.
    PeerProblem {
        /// A peer is written `NODE_ID@HOST:PORT`
        Malformed = 422 => code::BAD_BODY,
        /// The other node does not answer, or is another one than the address says
        Unreachable = 409 => "peer-unreachable",
    }

    /// Why there is not enough money.
    FundsProblem {
        /// The coins on the chain do not suffice for the amount, its fee and the reserve of 25000 satoshis for each channel
        Insufficient = 409 => "insufficient-funds",
    }

    /// Why an invoice or a payment is refused.
    InvoiceProblem {
        /// There is no payment with this id
        NotFound = 404 => code::NOT_FOUND,
        /// The text is no invoice of this network, has expired, or has a description that is too long
        Malformed = 422 => code::BAD_BODY,
        /// An amount is given for an invoice that has one, is missing for one that has none, or is not from 1 msat to 21 million coins
        BadAmount = 422 => "bad-amount",
        /// The invoice is paid already, or a payment of it is under way
        Paid = 409 => "already-paid",
        /// There is no way to the receiver with enough money in its channels
        NoRoute = 409 => "no-route",
        /// The secret is another one than the hash's, or no payment is held
        NotHeld = 409 => "not-held",
        /// It is no hold invoice, or its payment is in a closed channel
        NotCancellable = 409 => "not-cancellable",
        /// The hash belongs to a payment, or to an invoice other than an unpaid hold invoice
        HashInUse = 409 => "hash-in-use",
        /// A node cannot pay its own invoice
        OwnInvoice = 409 => "own-invoice",
    }

    /// Why a payment on the chain is refused.
    OnchainProblem {
        /// The text is no address of this network
        BadAddress = 422 => "bad-address",
        /// The amount is too small for an output, is missing, or is given together with `all`
        BadAmount = 422 => "bad-amount",
    }
}

/// Describes an error of the node's library that no route expects.
pub(crate) fn unexpected(error: NodeError) -> ApiError {
    match error {
        NodeError::NotRunning => ApiError::unavailable("The node is stopping."),
        other => ApiError::internal(other),
    }
}

/// Says that nothing can be spent on the chain without the explorer.
pub(crate) fn no_explorer() -> ApiError {
    ApiError::unavailable("The explorer is not ready, so no transaction can be sent.")
}

/// Says that a transaction was sent and has not arrived.
pub(crate) fn unseen(txid: Txid) -> ApiError {
    let detail = format!("The transaction {txid} was sent, but the explorer does not show it yet.");
    BroadcastProblem::Unseen
        .error(detail)
        .with_hint("The node sends it again until the explorer takes or refuses it; look it up before you try again.")
}

/// Says why a key that was used before a restart has no result.
pub(crate) fn interrupted(detail: impl Into<String>) -> ApiError {
    let hint = "This key spends nothing more. Check GET /v1/payments and GET /v1/channels before you use a new one.";
    RepeatProblem::Interrupted
        .error(detail.into())
        .with_hint(hint)
}

/// Says that the coins on the chain do not suffice.
pub(crate) fn insufficient() -> ApiError {
    let detail = "The node does not have enough confirmed on-chain funds: a channel needs its amount, a fee, and 25000 \
                  satoshis that are kept for closing it.";
    FundsProblem::Insufficient
        .error(detail)
        .with_hint("Pay to an address of POST /v1/onchain/addresses, and wait for a block.")
}
