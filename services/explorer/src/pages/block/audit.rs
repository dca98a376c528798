//! The audit section of a block page.

use synod_explorer_index::text;

use crate::pages::frame::html::{self, Html};
use crate::texts::Texts;
use crate::views::blocks::block::{BlockAudit, Difference, DifferenceKind};

/// A transaction in which a block differs from what the mempool would have made.
pub(crate) struct AuditRow {
    pub(crate) link: Html,
    pub(crate) state: Html,
    pub(crate) fee: String,
    pub(crate) rate: String,
}

impl AuditRow {
    fn new(it: &Difference, t: &Texts) -> Self {
        Self {
            link: html::link("tx", &it.txid.to_string()),
            state: match it.kind {
                DifferenceKind::Missing => html::badge("stale", t.audit_missing),
                DifferenceKind::Early => html::badge("pending", t.audit_early),
                DifferenceKind::Unseen => html::badge("quiet", t.audit_unseen),
            },
            fee: html::sats(it.fee_sat),
            rate: text::rate(it.fee_sat as f64 / it.vsize.max(1) as f64),
        }
    }
}

/// The part of a block's page.
pub(crate) struct AuditPart {
    pub(crate) summary: Html,
    pub(crate) rows: Vec<AuditRow>,
    /// Rows that have no place.
    pub(crate) more: usize,
}

impl AuditPart {
    pub(crate) fn of(audit: &BlockAudit, t: &Texts) -> Self {
        let numbers = [
            ("found", audit.found_count),
            ("expected", audit.expected_count),
        ];
        let values = numbers.map(|(name, number)| (name, html::text(&text::grouped(number))));
        Self {
            summary: html::sentence(t.audit_summary, &values),
            rows: audit
                .differences
                .iter()
                .map(|it| AuditRow::new(it, t))
                .collect(),
            more: audit.omitted_count,
        }
    }
}
