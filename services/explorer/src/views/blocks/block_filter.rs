//! Selects the blocks of `/blocks`, `/blocks.csv` and `/v1/blocks`, where a number in `from` is a height.

use std::ops::Range;

use serde::Deserialize;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::BlockRecord;

use crate::views::filter::{DateBound, Dates, UncheckedDates, unless_empty};

#[derive(Deserialize)]
struct BlockQuery {
    #[serde(default, deserialize_with = "unless_empty")]
    from: Option<String>,
    #[serde(default, deserialize_with = "unless_empty")]
    since: Option<DateBound>,
    #[serde(default, deserialize_with = "unless_empty")]
    to: Option<String>,
    #[serde(default, deserialize_with = "unless_empty")]
    until: Option<DateBound>,
}

/// The blocks of a period, from a height down.
#[derive(Deserialize)]
#[serde(try_from = "BlockQuery")]
pub(crate) struct BlockFilter {
    pub(crate) highest: Option<u32>,
    pub(crate) dates: Dates,
}

impl TryFrom<BlockQuery> for BlockFilter {
    type Error = &'static str;

    fn try_from(query: BlockQuery) -> Result<Self, Self::Error> {
        let highest = query
            .from
            .as_deref()
            .and_then(|text| text.parse::<u32>().ok());
        let date = query.from.filter(|_| highest.is_none());
        // Releases ignored `to`, and beside a height a number is not meant as a year.
        let has_start = date.is_some() || query.since.is_some();
        let to = query
            .to
            .filter(|text| has_start || text.parse::<u32>().is_err());
        let dates = Dates::try_from(UncheckedDates {
            from: query.since.or(date.map(DateBound::try_from).transpose()?),
            to: query.until.or(to.map(DateBound::try_from).transpose()?),
        })?;
        Ok(Self { highest, dates })
    }
}

impl BlockFilter {
    pub(super) async fn heights(
        &self,
        snapshot: &mut Snapshot,
    ) -> Result<Range<u32>, ExploreError> {
        let (first, end) = self.dates.heights(snapshot).await?;
        Ok(first..end.min(self.highest.unwrap_or(end).saturating_add(1)))
    }
}

/// Reads the highest `limit` blocks of a range; also returns the rest of the range, if there is any.
pub(super) async fn read_blocks(
    snapshot: &mut Snapshot,
    heights: Range<u32>,
    limit: u32,
) -> Result<(Vec<BlockRecord>, Option<Range<u32>>), ExploreError> {
    let count = limit.min(heights.end.saturating_sub(heights.start));
    let highest = heights.end.saturating_sub(1);
    let records = snapshot.reader.blocks_down_from(highest, count).await?;
    let rest = heights.start..heights.end - count;
    Ok((records, (!rest.is_empty()).then_some(rest)))
}
