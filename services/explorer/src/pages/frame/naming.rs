//! The form that names the subject of a page.

use super::page::Visit;

/// What the form of a page has.
pub(crate) struct Naming {
    pub(crate) is_editable: bool,
    /// `addr`, `tx` or `pubkey`.
    pub(crate) kind: &'static str,
    pub(crate) reference: String,
    /// The name that it has.
    pub(crate) label: String,
    /// The page to come back to.
    pub(crate) back: String,
}

impl Naming {
    pub(crate) fn new(
        visit: &Visit,
        kind: &'static str,
        reference: &str,
        name: Option<String>,
    ) -> Self {
        let section = match kind {
            "addr" => "address",
            "tx" => "tx",
            _ => "validator",
        };
        Self {
            is_editable: visit.may_edit(),
            kind,
            reference: reference.to_owned(),
            label: name.unwrap_or_default(),
            back: format!("/{section}/{reference}"),
        }
    }
}
