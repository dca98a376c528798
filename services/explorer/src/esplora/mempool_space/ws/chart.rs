//! Updates of the mempool chart, one point a minute.

use serde_json::{Value, json};
use synod_explorer_index::clock::system_time;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::MempoolSample;

use super::client::{Client, Fields, put};
use crate::esplora::mempool_space::statistics::StatisticBody;
use crate::state::refusal::Refusal;

/// Seconds between two points.
const MINUTE: i64 = 60;

impl Client {
    /// Returns the message with the newest point, unless the client has it.
    pub(super) async fn chart_news(&mut self) -> Vec<Value> {
        let newest = async {
            let mut snapshot = self.explorer.snapshots.take().await?;
            self.newest_sample(&mut snapshot).await
        };
        match newest.await {
            Ok(Some(sample)) if sample.time > self.charted => {
                self.charted = sample.time;
                vec![json!({ "live-2h-chart": StatisticBody::of(&self.explorer, sample) })]
            }
            Ok(_) => Vec::new(),
            Err(refusal) => {
                tracing::debug!(
                    text = refusal.text,
                    "cannot read the mempool chart for a WebSocket client"
                );
                Vec::new()
            }
        }
    }

    /// Reports the incoming virtual bytes per second before the newest point.
    pub(super) async fn report_inflow(
        &self,
        snapshot: &mut Snapshot,
        fields: &mut Fields,
    ) -> Result<(), Refusal> {
        if !self.topics.stats {
            return Ok(());
        }
        let newest = self.newest_sample(snapshot).await?;
        put(
            fields,
            "vBytesPerSecond",
            &newest.map_or(0, |it| it.arrived / MINUTE),
        )
    }

    async fn newest_sample(
        &self,
        snapshot: &mut Snapshot,
    ) -> Result<Option<MempoolSample>, Refusal> {
        let since = system_time() - 2 * MINUTE;
        let samples = snapshot.reader.mempool_samples(since, MINUTE).await?;
        Ok(samples.into_iter().next())
    }
}
