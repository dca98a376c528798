//! The fields of a contract spend that its released types in `synod-api` cannot get: `recipients` and `warnings`.

use axum::extract::{FromRequest, Request};
use serde::{Deserialize, Serialize};
use synod_api::wallet::{Recipient, SpendContract, SpentContract};
use synod_service::ApiError;
use utoipa::{PartialSchema as _, ToSchema};
use utoipa_axum::router::OpenApiRouter;

use crate::{
    AppState,
    dry_run::{SpendBody, add_properties, take_field},
};

/// The given amounts of a spend.
#[derive(Debug, Default, Deserialize, ToSchema)]
pub(crate) struct Split {
    /// Addresses that get given amounts, such as an arbiter's ruling. `to` gets the rest, and pays the fee.
    #[serde(default)]
    #[schema(max_items = 100)]
    pub(super) recipients: Vec<Recipient>,
}

/// The notes on a spend.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Notes {
    /// Of a claim with a secret: that the other party's refund is open. A repeated request has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) warnings: Vec<String>,
}

/// The whole body of the request.
pub(crate) struct SplitBody(pub(super) SpendBody<SpendContract>, pub(super) Split);

/// The whole body of the response.
#[derive(Debug, Serialize)]
pub(crate) struct NotedSpend {
    #[serde(flatten)]
    pub(super) spent: SpentContract,
    #[serde(flatten)]
    pub(super) notes: Notes,
}

impl<S: Send + Sync> FromRequest<S> for SplitBody {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &S) -> Result<Self, ApiError> {
        let (split, request) = take_field(request, "recipients").await?;
        Ok(Self(SpendBody::from_request(request, state).await?, split))
    }
}

/// Adds the fields to the documented bodies.
pub(crate) fn document(mut routes: OpenApiRouter<AppState>) -> OpenApiRouter<AppState> {
    let components = routes.get_openapi_mut().components.get_or_insert_default();
    for (name, fields) in [
        (SpendContract::name(), Split::schema()),
        (SpentContract::name(), Notes::schema()),
    ] {
        add_properties(components.schemas.get_mut(&*name), fields);
    }
    routes
}
