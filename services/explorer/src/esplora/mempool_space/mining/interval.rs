//! The time period parameter of a path.

use serde::Deserialize;
use utoipa::IntoParams;

/// A time period that ends with the last block.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct IntervalPath {
    /// `24h`, `3d`, `1w`, `1m`, `3m`, `6m`, `1y`, `2y`, `3y` or `4y`; anything else is the whole chain.
    #[param(example = "1w")]
    pub(super) interval: String,
}
