//! The explorer's list of validators, which is beside its Esplora API.

use serde::Deserialize;
use synod_api::{KeyHashHex, node::DelegateStatus};

use super::{Explorer, ExplorerError};

/// The most pages of 500 validators that are read.
const MAX_PAGES: usize = 200;

/// What the wallet needs to know about a validator.
#[derive(Debug, Deserialize)]
pub(crate) struct Validator {
    pub(crate) delegate: KeyHashHex,
    pub(crate) name: Option<String>,
    pub(crate) status: DelegateStatus,
}

#[derive(Deserialize)]
struct Page {
    validators: Vec<Validator>,
    next_cursor: Option<String>,
}

impl Explorer {
    /// Lists the registered and the slashed keys; none if the explorer lacks the route.
    pub(crate) async fn validators(&self) -> Result<Vec<Validator>, ExplorerError> {
        let first = format!("{}/v1/validators?limit=500", self.origin());
        let (mut url, mut all) = (first.clone(), Vec::new());
        for _ in 0..MAX_PAGES {
            let response = self.http.get_url(&url).await?;
            if response.status == 404 {
                return Ok(all);
            }
            let page: Page = response.json()?;
            all.extend(page.validators);
            let Some(cursor) = page.next_cursor else {
                return Ok(all);
            };
            url = format!("{first}&cursor={cursor}");
        }
        Err(ExplorerError::Invalid(format!(
            "more than {MAX_PAGES} pages of validators"
        )))
    }
}
