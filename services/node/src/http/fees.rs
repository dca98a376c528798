//! Fee estimates.

mod estimator;
mod show;

use axum::Extension;
use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

use crate::state::AppState;
pub(super) use estimator::Estimator;

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(show::get_fees))
        .layer(Extension(Estimator::default()))
}
