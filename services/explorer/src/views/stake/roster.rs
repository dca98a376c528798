//! The largest validators.

use synod_api::ClientError;
use synod_api::node::{ValidatorPage, ValidatorsQuery};

use crate::views::Views;
use crate::views::blocks::proposer_ids::Roster;

/// Validators on one page.
pub(crate) const PAGE: u32 = 50;

pub(crate) fn roster(found: &ValidatorPage) -> Roster {
    let validators = found.validators.iter();
    validators.map(|it| it.delegate.to_string()).collect()
}

pub(crate) const FIRST_PAGE: ValidatorsQuery = ValidatorsQuery {
    cursor: None,
    limit: Some(PAGE),
};

pub(crate) async fn fetch_validator_roster(explorer: &Views) -> Result<Roster, ClientError> {
    Ok(roster(&explorer.state.node.validators(&FIRST_PAGE).await?))
}
