//! The recent income of validators.

use std::collections::HashMap;

use synod_api::KeyHashHex;
use synod_api::node::ValidatorHistory;

use crate::explore::ExploreError;
use crate::snapshot::Snapshot;

const DAY_S: u32 = 86_400;

impl Snapshot {
    /// Reads the totals of validators with their income of 1, 7 and 31 days, without whether they are online.
    pub async fn validator_histories(
        &mut self,
        delegates: &[KeyHashHex],
    ) -> Result<HashMap<KeyHashHex, ValidatorHistory>, ExploreError> {
        let mut starts = [0; 3];
        for (start, days) in starts.iter_mut().zip([1, 7, 31]) {
            *start = self.begin_of_last(Some(days * DAY_S - 1)).await?;
        }
        Ok(self.reader.validator_histories(delegates, starts).await?)
    }
}
