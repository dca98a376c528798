//! The fields that responses have besides those of `synod-api`, whose released types cannot grow.

use serde::{Deserialize, Serialize};
use synod_api::lightning::{LightningBalance, LightningChannel, LightningNode, LightningPayment};
use utoipa::ToSchema;
use utoipa::openapi::{Components, RefOr, Schema};

use crate::invoices::InvoiceState;

/// One JSON object with the fields of both parts.
#[derive(Serialize, Deserialize)]
pub(crate) struct Extended<B, M> {
    #[serde(flatten)]
    pub(crate) body: B,
    #[serde(flatten)]
    pub(crate) more: M,
}

pub(crate) type NodeBody = Extended<LightningNode, NodeFields>;
pub(crate) type BalanceBody = Extended<LightningBalance, BalanceFields>;
pub(crate) type ChannelBody = Extended<LightningChannel, ChannelFields>;
pub(crate) type PaymentBody = Extended<LightningPayment, PaymentFields>;

#[derive(Serialize, Deserialize, ToSchema)]
pub(crate) struct NodeFields {
    /// The name of the network's coin; null for BTC.
    pub(crate) ticker: Option<String>,
}

#[derive(Serialize, Deserialize, ToSchema)]
pub(crate) struct BalanceFields {
    /// This side's funds in open channels that it cannot pay with: the reserve of each channel, its anchor outputs, and
    /// settled payments that an offline peer has yet to acknowledge.
    #[serde(default)]
    pub(crate) channel_reserve_msat: u64,
}

#[derive(Serialize, Deserialize, ToSchema)]
pub(crate) struct ChannelFields {
    /// True while a cooperative close waits for payments in flight or for the peer. `state` is `offline` then.
    #[serde(default)]
    pub(crate) closing: bool,
}

#[derive(Serialize, Deserialize, ToSchema)]
pub(crate) struct PaymentFields {
    /// The state of this node's invoice; null for other payments.
    pub(crate) invoice_state: Option<InvoiceState>,
}

/// The body of `GET /v1/channels`.
#[derive(Serialize, Deserialize)]
pub(crate) struct ChannelsBody {
    pub(crate) channels: Vec<ChannelBody>,
}

/// The body of `GET /v1/payments`.
#[derive(Serialize, Deserialize)]
pub(crate) struct PaymentsBody {
    pub(crate) payments: Vec<PaymentBody>,
}

/// Describes the extended bodies under the names of the types that they extend, so that generated clients keep them.
pub(crate) fn describe(components: &mut Components) {
    extend::<LightningNode, NodeFields>(components);
    extend::<LightningBalance, BalanceFields>(components);
    extend::<LightningChannel, ChannelFields>(components);
    extend::<LightningPayment, PaymentFields>(components);
}

fn extend<B: ToSchema, M: ToSchema>(components: &mut Components) {
    let mut schema = B::schema();
    if let (RefOr::T(Schema::Object(body)), RefOr::T(Schema::Object(more))) =
        (&mut schema, M::schema())
    {
        body.properties.extend(more.properties);
    }
    let mut schemas = vec![(B::name().into_owned(), schema)];
    M::schemas(&mut schemas);
    components.schemas.extend(schemas);
}
