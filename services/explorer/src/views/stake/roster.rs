//! The names of the largest validators.

use synod_api::ClientError;
use synod_api::node::{ValidatorPage, ValidatorsQuery};

use super::named_validators;
use crate::state::Explorer;
use crate::views::blocks::proposer_ids::Roster;

/// Validators on one page.
pub(crate) const PAGE: u32 = 50;

pub(crate) fn roster(found: &ValidatorPage) -> Roster {
    let validators = found.validators.iter();
    validators
        .map(|it| (it.delegate.to_string(), it.name.clone()))
        .collect()
}

pub(crate) const FIRST_PAGE: ValidatorsQuery = ValidatorsQuery {
    cursor: None,
    limit: Some(PAGE),
};

/// Fetches the names of the largest validators.
pub(crate) async fn fetch_validator_roster(explorer: &Explorer) -> Result<Roster, ClientError> {
    Ok(roster(&named_validators(explorer, &FIRST_PAGE).await?))
}
