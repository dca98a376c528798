//! `POST /v1/wallets/{name}/psbts`.

use axum::{
    Extension,
    extract::State,
    response::{IntoResponse, Response},
};
use synod_api::wallet::{PaymentRequest, PsbtBody};
use synod_service::{ApiError, Path, Query};
use synod_wallet_hot::request::Caller;
use utoipa::{
    PartialSchema, ToSchema,
    openapi::{RefOr, Schema},
};

use crate::{
    AppState,
    bodies::noted_draft_body,
    contracts::TimelockQuery,
    dry_run::{SpendBody, preview},
    error::of_hot,
    http::payments::{parse_payment, payment_order},
    idempotency::Key,
    problems::{
        LabelProblem, PaymentProblem, ReferenceProblem, RestoredPaymentProblem, WalletProblem,
    },
};

/// Requests an unsigned payment: `POST /v1/wallets/{name}/psbts`.
#[derive(Debug, serde::Deserialize)]
pub(crate) struct CreatePsbt(PaymentRequest);

// A derived schema would be an `allOf`, which cannot be given the field `dry_run`.
impl PartialSchema for CreatePsbt {
    fn schema() -> RefOr<Schema> {
        let mut schema = PaymentRequest::schema();
        if let RefOr::T(Schema::Object(object)) = &mut schema {
            object.description = Some("Requests an unsigned payment.".to_owned());
        }
        schema
    }
}

impl ToSchema for CreatePsbt {
    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        PaymentRequest::schemas(schemas);
    }
}

/// Create an unsigned PSBT
///
/// Sign it elsewhere, for example with the cold wallet. Its coins are reserved for a day. It is a withdrawal like any other: its
/// key pays these recipients once, by whichever route.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/psbts",
    operation_id = "createPsbt",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), TimelockQuery),
    request_body = CreatePsbt,
    responses(
        (status = 201, description = "The PSBT.", body = PsbtBody),
        WalletProblem,
        PaymentProblem,
        RestoredPaymentProblem,
        LabelProblem,
        ReferenceProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    Extension(caller): Extension<Caller>,
    key: Key,
    Path(name): Path<String>,
    Query(timelocks): Query<TimelockQuery>,
    SpendBody(CreatePsbt(body), is_dry_run): SpendBody<CreatePsbt>,
) -> Result<Response, ApiError> {
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    let payment = parse_payment(&body, key.as_ref().map(|key| key.id.clone()), &caller)?;
    wallet.refresh(explorer).await?;
    timelocks.check_funding(&state, &wallet, &payment).await?;
    let mut order = Box::pin(payment_order(&wallet, explorer, payment)).await?;
    if is_dry_run {
        return preview(&wallet, explorer, &order).await;
    }
    order.response_key = key.map(|key| key.0);
    let (draft, _) = wallet
        .hot()
        .draft_order(Some(explorer), &order)
        .await
        .map_err(of_hot)?;
    Ok(noted_draft_body(&wallet, &draft.review)?.into_response())
}
