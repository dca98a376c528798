//! Stores the names that visitors give.

use synod_explorer_index::store::NamedRef;
use synod_service::ApiError;

use super::Actions;
use crate::state::access::READ_ONLY_HINT;
use crate::state::refusal::Refusal;
use crate::views::names::has_valid_subject;
use crate::views::secrets::contains_secret;

/// Names in one request.
const MAX_NAMES: usize = 10_000;

synod_service::problems! {
    /// Why names are not taken.
    NameProblem {
        /// Visitors of this explorer may change nothing
        ReadOnly = 403 => "read-only",
        /// A label is not about an address, a transaction or a key, or holds a secret, or there are too many
        BadName = 422 => "bad-name",
    }
}

impl Actions {
    /// Keeps names that visitors give.
    pub(crate) async fn give_names(&self, names: Vec<NamedRef>) -> Result<(), ApiError> {
        if !self.role.may_edit() {
            let detail = "This explorer is read-only for visitors.";
            return Err(NameProblem::ReadOnly
                .error(detail)
                .with_hint(READ_ONLY_HINT));
        }
        if names.len() > MAX_NAMES {
            let detail = "A request may contain at most 10,000 names.";
            return Err(NameProblem::BadName.error(detail));
        }
        let has_secret =
            |it: &NamedRef| contains_secret(&it.name) || contains_secret(&it.reference);
        if names.iter().any(has_secret) {
            let detail =
                "A name contains a private key or seed phrase, which every visitor would see.";
            return Err(NameProblem::BadName.error(detail));
        }
        if let Some(name) = names.iter().find(|it| !has_valid_subject(it)) {
            let detail = format!(
                "The `ref` of the name {:?} is not a valid `{}` of this network.",
                name.name, name.kind
            );
            return Err(NameProblem::BadName.error(detail));
        }
        Ok(self
            .explorer
            .give_names(names)
            .await
            .map_err(Refusal::from)?)
    }
}
