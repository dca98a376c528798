//! The state of the pages and of `/v1`.
//!
//! It offers [`Views`] and [`Actions`], and no way to the index or the node. A handler that asks for more does not compile.

use std::convert::Infallible;
use std::sync::Arc;

use axum::extract::{FromRef, FromRequestParts};
use axum::http::request::Parts;
use synod_service::ApiError;

use crate::actions::Actions;
use crate::state::Explorer;
use crate::views::Views;

#[derive(Clone)]
pub(crate) struct Site {
    pub(crate) views: Views,
    actions: Actions,
}

impl Site {
    pub(crate) fn new(explorer: &Explorer) -> Self {
        let explorer = Arc::new(explorer.clone());
        Self {
            views: Views::new(Arc::clone(&explorer)),
            actions: Actions::new(explorer),
        }
    }
}

impl FromRef<Site> for Views {
    fn from_ref(site: &Site) -> Self {
        site.views.clone()
    }
}

impl FromRequestParts<Site> for Actions {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, site: &Site) -> Result<Self, Infallible> {
        Ok(site.actions.of_request(parts))
    }
}

/// The actions of a request with the explorer's token.
///
/// Security: the URLs of webhooks hold secrets, so no role gives access to them.
pub(crate) struct WithToken(pub(crate) Actions);

impl FromRequestParts<Site> for WithToken {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, site: &Site) -> Result<Self, ApiError> {
        site.actions.check_token(&parts.headers)?;
        Ok(Self(site.actions.of_request(parts)))
    }
}
