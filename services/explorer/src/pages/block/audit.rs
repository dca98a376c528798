//! The audit section of a block page.

use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::BlockRecord;
use synod_explorer_index::text;
use synod_primitives::Txid;

use crate::pages::frame::html::{self, Html};
use crate::texts::Texts;
use crate::views::paths::ROWS;

/// A transaction in which a block differs from what the mempool would have made.
pub(crate) struct AuditRow {
    pub(crate) link: Html,
    pub(crate) state: Html,
    pub(crate) fee: String,
    pub(crate) rate: String,
}

impl AuditRow {
    fn new(txid: Txid, state: Html, fee_sat: i64, vsize: i64) -> Self {
        Self {
            link: html::link("tx", &txid.to_string()),
            state,
            fee: html::sats(fee_sat),
            rate: text::rate(fee_sat as f64 / vsize.max(1) as f64),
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
    /// Compares a block; nothing for one that the explorer did not see as it came.
    pub(crate) async fn of(
        snapshot: &mut Snapshot,
        record: &BlockRecord,
        t: &Texts,
    ) -> Result<Option<Self>, ExploreError> {
        let Some(audit) = snapshot.reader.audit(record.hash).await? else {
            return Ok(None);
        };
        let missing = audit.missing.iter().take(ROWS);
        let mut rows: Vec<AuditRow> = missing
            .map(|it| {
                let state = html::badge("stale", t.audit_missing);
                AuditRow::new(it.txid, state, it.fee_sat, it.vsize)
            })
            .collect();
        let early = audit.early.iter().map(|at| (*at, "pending", t.audit_early));
        let unseen = audit.unseen.iter().map(|at| (*at, "quiet", t.audit_unseen));
        for (at, class, words) in early.chain(unseen).take(ROWS - rows.len()) {
            for view in snapshot.block_txs(record, at, 1).await? {
                let vsize = i64::try_from(view.transaction.weight().vsize()).unwrap_or(i64::MAX);
                let state = html::badge(class, words);
                rows.push(AuditRow::new(
                    view.transaction.txid(),
                    state,
                    view.fee_sat,
                    vsize,
                ));
            }
        }
        let expected = u64::try_from(audit.expected_count).unwrap_or(0);
        let found = expected - audit.missing.len() as u64;
        let numbers = [("found", found), ("expected", expected)];
        let values = numbers.map(|(name, number)| (name, html::text(&text::grouped(number))));
        let all = audit.missing.len() + audit.early.len() + audit.unseen.len();
        Ok(Some(Self {
            summary: html::sentence(t.audit_summary, &values),
            more: all.saturating_sub(rows.len()),
            rows,
        }))
    }
}
