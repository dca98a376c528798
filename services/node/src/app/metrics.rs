//! The node's own metrics, collected when `/metrics` is requested.

use std::collections::BTreeSet;
use std::fmt;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use synod_engine::{Finality, MemberOverview, MemberRole, MemberSummary, Millis};
use synod_gossip::PeerState;
use synod_service::Metrics;

use crate::clock;
use crate::locks::{lock, read};
use crate::monitor::{self, consensus};
use crate::state::AppState;

struct NodeCollector(AppState);

impl fmt::Debug for NodeCollector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("NodeCollector")
    }
}

/// Registers the metrics of a node.
#[must_use]
pub(crate) fn register(state: &AppState) -> Metrics {
    let metrics = Metrics::default();
    let collector = NodeCollector(state.clone());
    metrics.register(|registry| registry.register_collector(Box::new(collector)));
    metrics
}

impl Collector for NodeCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), fmt::Error> {
        let of_members = self.0.chain.members().map(|it| member_gauges(&it));
        let of_voters = lock(&self.0.monitor.finality).as_ref().map(voter_gauges);
        let gauges = self.chain_gauges().into_iter().chain(self.peer_gauges());
        let gauges = gauges.chain(of_voters.into_iter().flatten());
        for (name, help, value) in gauges.chain(of_members.into_iter().flatten()) {
            let gauge = ConstGauge::new(value);
            let metric = encoder.encode_descriptor(name, help, None, gauge.metric_type())?;
            gauge.encode(metric)?;
        }
        self.encode_counters(&mut encoder)?;
        self.encode_warnings(&mut encoder)?;
        let Some(members) = self.0.peers.members() else {
            return Ok(());
        };
        let mut metric = encoder.encode_descriptor(
            "synod_members_refused",
            "Refused requests between members, by code",
            None,
            MetricType::Counter,
        )?;
        for (code, count) in members.refusals() {
            let counter = ConstCounter::new(count);
            counter.encode(metric.encode_family(&[("code", code)])?)?;
        }
        Ok(())
    }
}

/// Name, help text and value of a gauge.
type Gauge = (&'static str, &'static str, i64);

impl NodeCollector {
    fn encode_counters(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let syncs = self.0.reader.syncs();
        let mut counters = vec![
            (
                "synod_storage_syncs",
                "Commits that waited for the disk",
                syncs.count(),
            ),
            (
                "synod_storage_slow_syncs",
                "Commits that waited for the disk for a second or more",
                syncs.slow_count(),
            ),
            (
                "synod_reorganizations",
                "Times that blocks have left the active chain",
                self.0.reorganizations.count(),
            ),
        ];
        if self.0.chain.members().is_some() {
            let help = "Leader elections that this member has seen (raft and paxos)";
            let elections = lock(&self.0.monitor.stability).elections;
            counters.push(("synod_deciding_elections", help, elections));
        }
        for (name, help, value) in counters {
            let metric = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
            ConstCounter::new(value).encode(metric)?;
        }
        let (name, help) = (
            "synod_storage_sync_seconds",
            "Time that commits waited for the disk",
        );
        let metric = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        ConstCounter::new(syncs.total().as_secs_f64()).encode(metric)
    }

    fn encode_warnings(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let warnings = monitor::warnings(&self.0);
        let help = "1 while the node has a warning of this kind; /v1/chain has its cause";
        let mut metric =
            encoder.encode_descriptor("synod_warning", help, None, MetricType::Gauge)?;
        for kind in monitor::MONITORED {
            let gauge = ConstGauge::new(i64::from(warnings.iter().any(|(it, _)| *it == kind)));
            gauge.encode(metric.encode_family(&[("kind", kind.name())])?)?;
        }
        Ok(())
    }

    fn chain_gauges(&self) -> [Gauge; 7] {
        let view = self.0.chain.view();
        let interval_s = self.0.spec.consensus.engine.settings().block_interval_s();
        [
            (
                "synod_block_interval_seconds",
                "Expected time between blocks, 0 where the miners decide it",
                interval_s.unwrap_or(0).into(),
            ),
            (
                "synod_block_height",
                "Height of the active chain",
                i64::from(view.height.0),
            ),
            (
                "synod_tip_time_seconds",
                "Time of the tip's header",
                view.header.time.into(),
            ),
            (
                "synod_deep_reorganization_time_seconds",
                "Under pow, time of the last reorganization of six blocks or more; 0 if there was none since the start",
                i64::try_from(self.0.reorganizations.last_deep_s()).unwrap_or(i64::MAX),
            ),
            (
                "synod_mempool_transactions",
                "Transactions in the mempool",
                count(read(self.0.chain.mempool()).len()),
            ),
            (
                "synod_storage_full",
                "1 while the disk is full and nothing is accepted",
                self.0.chain.is_storage_full().into(),
            ),
            (
                "synod_prune_height",
                "Height below which blocks were pruned, 0 when none were",
                self.0.chain.prune_height().unwrap_or(0).into(),
            ),
        ]
    }

    fn peer_gauges(&self) -> [Gauge; 6] {
        let peers = self.0.peers.registry().list();
        let matching = |is_counted: fn(&PeerState) -> bool| {
            count(peers.iter().filter(|it| is_counted(it)).count())
        };
        let sum = |bytes: fn(&PeerState) -> u64| {
            i64::try_from(peers.iter().map(bytes).sum::<u64>()).unwrap_or(i64::MAX)
        };
        [
            (
                "synod_peers_outbound",
                "Connected peers that this node connected to",
                matching(|it| !it.is_inbound() && it.is_connected),
            ),
            (
                "synod_peers_inbound",
                "Peers that connected to this node",
                matching(|it| it.is_inbound() && it.is_connected),
            ),
            (
                "synod_peers_connected",
                "Connected peers in both directions",
                matching(|it| it.is_connected),
            ),
            (
                "synod_peers_clock_offset_seconds",
                "Median offset of the clocks of peers to this node's; 0 with too few peers",
                self.0.peers.registry().clock_offset_s().unwrap_or(0),
            ),
            (
                "synod_peers_received_bytes",
                "Bytes of bodies received from current peers",
                sum(|it| it.traffic.received()),
            ),
            (
                "synod_peers_sent_bytes",
                "Bytes of bodies sent to current peers",
                sum(|it| it.traffic.sent()),
            ),
        ]
    }
}

/// What networks with stake have.
fn voter_gauges(finality: &Finality) -> [Gauge; 2] {
    // During a handover, a validator can be in both sets.
    let voters = finality.voters.iter().flat_map(|set| &set.voters);
    let offline = BTreeSet::from_iter(voters.filter(|it| !it.is_online).map(|it| it.delegate));
    [
        (
            "synod_finality_voters_offline",
            "Validators that vote on finality and have not signed at their recent turns",
            count(offline.len()),
        ),
        (
            "synod_finality_voters_spare",
            "How many more validators, the heaviest first, can fail before finality stops; -1 without a quorum",
            finality.spare_voters().map_or(-1, count),
        ),
    ]
}

/// What networks have whose known members decide on blocks.
fn member_gauges(overview: &MemberOverview) -> [Gauge; 9] {
    let overdue_s = consensus::overdue_s(overview, Millis(clock::now_ms()));
    let members = &overview.members;
    let silent = members.iter().filter(|it| it.role == MemberRole::Silent);
    let leads = |it: &MemberSummary| it.is_self && it.role == MemberRole::Leader;
    let contradictions = members.iter().map(|it| i64::from(it.contradictions));
    [
        (
            "synod_deciding_members",
            "Members that decide on blocks",
            count(members.len()),
        ),
        (
            "synod_deciding_members_silent",
            "Members from which this node has received nothing for some time",
            count(silent.count()),
        ),
        (
            "synod_deciding_members_quorum",
            "How many members form a quorum",
            overview.quorum.into(),
        ),
        (
            "synod_deciding_members_contradictions",
            "How often members have contradicted themselves",
            contradictions.sum(),
        ),
        (
            "synod_deciding_term",
            "Term (raft), ballot (paxos) or round of the next block (bft)",
            i64::try_from(overview.term).unwrap_or(i64::MAX),
        ),
        (
            "synod_deciding_leader",
            "1 while this node proposes the next block",
            members.iter().any(leads).into(),
        ),
        (
            "synod_deciding_overdue_seconds",
            "For how long the next block is overdue; grows while the chain is halted",
            i64::try_from(overdue_s).unwrap_or(i64::MAX),
        ),
        (
            "synod_deciding_conflict",
            "1 once members have signed a block that conflicts with a final one of this node",
            overview.conflict.is_some().into(),
        ),
        (
            "synod_deciding_needs_new_key",
            "1 while this member does not vote because it has lost votes that it had cast",
            overview.needs_new_key().into(),
        ),
    ]
}

fn count(number: usize) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
