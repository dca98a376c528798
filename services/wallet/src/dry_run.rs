//! The field `dry_run`, which every spend takes beside those of its own body.

use axum::{
    body::Bytes,
    extract::{FromRequest, Request},
    response::{IntoResponse, Response},
};
use futures_util::future::BoxFuture;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Map, Value, json};
use synod_api::wallet::SpendPreview;
use synod_service::{ApiError, Json, extract::read_body};
use synod_wallet_hot::{explorer::Explorer, hot::Order};
use utoipa::{
    PartialSchema as _, ToSchema,
    openapi::{Content, Ref, RefOr, ResponseBuilder, Schema},
};
use utoipa_axum::router::OpenApiRouter;

use crate::{AppState, OpenWallet, error::of_hot};

const FIELD: &str = "dry_run";
/// The operations whose handlers take a [`SpendBody`].
const OPERATIONS: [&str; 18] = [
    "bondStake",
    "createMendingPsbt",
    "createPayment",
    "createPayout",
    "createPsbt",
    "createStakePsbts",
    "createStamp",
    "createStore",
    "delegateStake",
    "mendPayment",
    "redelegateStake",
    "renewStake",
    "sendWalletTransaction",
    "setWriters",
    "spendContract",
    "unbondStake",
    "withdrawStake",
    "writeRecords",
];

/// The options of every spend.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SpendOptions {
    /// Returns a preview with status 200, and signs, reserves and sends nothing. Only at the top level of a body.
    #[serde(default)]
    pub(crate) dry_run: bool,
}

impl SpendOptions {
    /// Returns whether a body asks for a dry run.
    pub(crate) fn is_dry_run(body: &[u8]) -> bool {
        mentions_field(body)
            && serde_json::from_slice::<AmongOthers>(body).is_ok_and(|it| it.dry_run)
    }
}

/// The field in a body whose other fields are read later.
#[derive(Deserialize)]
struct AmongOthers {
    #[serde(default)]
    dry_run: bool,
}

/// Takes the field out of a request's body. A body without it stays as it is.
fn take_field(request: Request) -> BoxFuture<'static, Result<(bool, Request), ApiError>> {
    Box::pin(async move {
        let (parts, body) = request.into_parts();
        let mut body = read_body(Request::from_parts(parts.clone(), body)).await?;
        let mut dry_run = false;
        if mentions_field(&body) {
            let whole = Request::from_parts(parts.clone(), body.clone().into());
            Json(AmongOthers { dry_run }) = Json::from_request(whole, &()).await?;
            body = without_field(&body).unwrap_or(body);
        }
        Ok((dry_run, Request::from_parts(parts, body.into())))
    })
}

fn mentions_field(body: &[u8]) -> bool {
    String::from_utf8_lossy(body).contains(FIELD)
}

/// Returns the rest of a body that has `dry_run`.
pub(crate) fn without_field(body: &[u8]) -> Option<Bytes> {
    let mut fields: Map<String, Value> = serde_json::from_slice(body).ok()?;
    fields.remove(FIELD)?;
    Some(Value::Object(fields).to_string().into())
}

/// The JSON body of a spend, and whether it is a dry run.
pub(crate) struct SpendBody<T>(pub(crate) T, pub(crate) bool);

impl<T: DeserializeOwned, S: Send + Sync> FromRequest<S> for SpendBody<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> Result<Self, ApiError> {
        let (dry_run, request) = take_field(request).await?;
        let Json(body) = Json::read_rest(request, &[FIELD]).await?;
        Ok(Self(body, dry_run))
    }
}

/// Responds with what the order of a synced wallet would do.
pub(crate) async fn preview(
    wallet: &OpenWallet,
    explorer: &Explorer,
    order: &Order,
) -> Result<Response, ApiError> {
    Ok(Json(
        wallet
            .hot()
            .dry_run(explorer, order)
            .await
            .map_err(of_hot)?,
    )
    .into_response())
}

/// Adds the field to the documented bodies of spends, and the preview to their responses.
pub(crate) fn document(mut routes: OpenApiRouter<AppState>) -> OpenApiRouter<AppState> {
    let document = routes.get_openapi_mut();
    let schemas = &mut document.components.get_or_insert_default().schemas;
    let posts = document
        .paths
        .paths
        .values_mut()
        .filter_map(|it| it.post.as_mut());
    for operation in
        posts.filter(|it| OPERATIONS.contains(&it.operation_id.as_deref().unwrap_or_default()))
    {
        let body = json!(operation.request_body);
        let reference = body["content"]["application/json"]["schema"]["$ref"].as_str();
        let schema = reference.and_then(|it| schemas.get_mut(it.rsplit('/').next()?));
        add_properties(schema, SpendOptions::schema());
        let responses = &mut operation.responses.responses;
        // OpenAPI Generator takes the lowest success status as the return type, and sorts the range after 201 and 202.
        if !responses.contains_key("200") {
            responses.insert("2XX".to_owned(), preview_response().into());
        }
    }
    routes
}

/// Adds the properties of one object to the schema of another.
fn add_properties(schema: Option<&mut RefOr<Schema>>, fields: RefOr<Schema>) {
    if let (Some(RefOr::T(Schema::Object(schema))), RefOr::T(Schema::Object(fields))) =
        (schema, fields)
    {
        schema.properties.extend(fields.properties);
    }
}

fn preview_response() -> ResponseBuilder {
    let mut content = Content::new(Some(Ref::from_schema_name(SpendPreview::name())));
    content.example = Some(json!({
        "fee_sat": 110,
        "vsize": 110,
        "inputs": ["4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b:0"],
        "outputs": [{"address": "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080", "amount_sat": 50_000}],
        "notes": [],
    }));
    ResponseBuilder::new()
        .description("Status 200, with `dry_run`: the transaction that the request would build.")
        .content("application/json", content)
}
