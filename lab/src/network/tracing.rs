//! Records the trace of a run. It only reads the network, so a traced run is the same as one that is not.

use std::collections::HashMap;
use std::ops::RangeInclusive;

use synod_engine::{Engine, MessageLabel, MessagePurpose};
use synod_node_core::engine_of;
use synod_primitives::BlockHash;

use super::Network;
use super::status::Campaign;
use crate::base_chain::BaseChain;
use crate::packet::Packet;
use crate::queue::Micros;
use crate::trace::{Message, NodeStatus, Trace, TraceEvent, short_hash};

/// Identifies a message in flight: arrival time, sender and receiver, and fingerprint.
type Delivery = (Micros, (u32, u32), u64);

/// A trace that is being recorded.
pub(super) struct Tracer {
    trace: Trace,
    /// Describes messages, also those of nodes that are down.
    engine: Box<dyn Engine>,
    /// Empty until the traced period begins.
    nodes: Vec<TracedNode>,
    campaigns: Vec<Campaign>,
    /// The trace event of each message in flight.
    in_flight: HashMap<Delivery, usize>,
    /// The slot in which all nodes were last observed.
    slot: Option<u64>,
    /// How much of the network's evidence and violations has been seen.
    seen: (usize, usize),
}

/// What was last recorded of a node.
#[derive(Default)]
struct TracedNode {
    status: Option<NodeStatus>,
    tip: Option<BlockHash>,
}

impl Tracer {
    pub(super) fn new(
        base: &BaseChain,
        count: usize,
        period: &RangeInclusive<Micros>,
    ) -> Box<Self> {
        Box::new(Self {
            trace: Trace::new(period),
            engine: engine_of(&base.spec).expect("the spec has all that its engine needs"),
            nodes: Vec::new(),
            campaigns: vec![Campaign::None; count],
            in_flight: HashMap::new(),
            slot: None,
            seen: (0, 0),
        })
    }

    fn label(&self, packet: &Packet) -> MessageLabel {
        let plain = |name| MessageLabel::new(name, String::new());
        match packet {
            Packet::Engine(bytes) => self
                .engine
                .describe(bytes)
                .unwrap_or_else(|| plain("malformed")),
            Packet::Block(block) => MessageLabel::new("block", short_hash(block.hash)),
            Packet::Ask(hash, _) => MessageLabel::new("block request", short_hash(*hash)),
            Packet::Branch(blocks) => {
                MessageLabel::new("blocks", format!("count {}", blocks.len()))
            }
            Packet::Transaction(_) => plain("transaction"),
        }
    }
}

impl Network {
    /// Lets `record` add to the trace, if the run is traced.
    #[inline]
    fn trace(&mut self, record: impl FnOnce(&Self, &mut Tracer)) {
        if let Some(mut tracer) = self.tracer.take() {
            record(self, &mut tracer);
            self.tracer = Some(tracer);
        }
    }

    /// Records the status of all nodes before an event, if the traced period or a slot has begun since the last one.
    pub(super) fn trace_time(&mut self) {
        self.trace(|network, tracer| {
            if tracer.nodes.is_empty() && network.now >= tracer.trace.from_us {
                tracer
                    .nodes
                    .resize_with(network.machines.len(), TracedNode::default);
                network.record_nodes(tracer, tracer.trace.from_us);
            }
            let has_slots = network.spec().consensus.engine.slot_s().is_some();
            let slot = has_slots.then(|| network.slot());
            if tracer.slot != slot {
                network.record_nodes(tracer, network.now);
                tracer.slot = slot;
            }
        });
    }

    /// Records what has changed in a node.
    pub(super) fn trace_node(&mut self, at: u32) {
        self.trace(|network, tracer| {
            network.record_node(tracer, at, network.now);
            network.record_findings(tracer);
        });
    }

    /// Records what has changed in any node.
    pub(super) fn trace_nodes(&mut self) {
        self.trace(|network, tracer| network.record_nodes(tracer, network.now));
    }

    pub(super) fn trace_step(&mut self, text: &str) {
        self.trace(|network, tracer| {
            let text = text.to_owned();
            tracer.trace.add(network.now, TraceEvent::Step { text });
        });
    }

    /// Replaces the text of the step that has just been recorded.
    pub(super) fn correct_traced_step(&mut self, former: &str, corrected: &str) {
        self.trace(|network, tracer| {
            let events = tracer.trace.events.iter_mut().rev();
            let mut recent = events.take_while(|it| it.at_us == network.now);
            let step = recent.find_map(|it| match &mut it.event {
                TraceEvent::Step { text } if *text == former => Some(text),
                _ => None,
            });
            if let Some(text) = step {
                corrected.clone_into(text);
            }
        });
    }

    /// Records a message that is sent now, and when it arrives if the link delivers it.
    pub(super) fn trace_message(
        &mut self,
        link: (u32, u32),
        packet: &Packet,
        arrival_us: Option<Micros>,
    ) {
        self.trace(|network, tracer| {
            let ((from, to), label) = (link, tracer.label(packet));
            let before = tracer.campaigns[from as usize];
            let purpose = matches!(packet, Packet::Engine(_)).then_some(label.purpose);
            let campaign = network.campaign(from, before, purpose);
            if campaign != before {
                tracer.campaigns[from as usize] = campaign;
                network.record_node(tracer, from, network.now);
            }
            // A member that knows no route to another sends to all peers, which ignore what is not for them.
            let receiver = &network.machines[to as usize];
            let is_stray = label.to.is_some_and(|key| receiver.signer(&key).is_none());
            let label = match is_stray {
                true => MessageLabel::new("copy", format!("{} for another member", label.name)),
                false => label,
            };
            let block = label.block.map(|it| format!("block {}", short_hash(it)));
            let details = [label.detail]
                .into_iter()
                .filter(|it| !it.is_empty())
                .chain(block);
            let is_payment = matches!(packet, Packet::Transaction(_));
            let message = Message {
                from,
                to,
                name: label.name,
                detail: details.collect::<Vec<_>>().join(", "),
                is_background: is_payment || is_stray || label.purpose == MessagePurpose::Heartbeat,
                arrival_us,
                lost: arrival_us.is_none().then(|| network.cause_of_loss(link)),
            };
            let index = tracer.trace.add(network.now, TraceEvent::Message(message));
            if let (Some(index), Some(at)) = (index, arrival_us) {
                tracer.in_flight.insert((at, link, packet.mark()), index);
            }
        });
    }

    fn cause_of_loss(&self, (from, to): (u32, u32)) -> &'static str {
        if self.machines[from as usize].is_silent {
            "the sender is silenced"
        } else if self.links.reaches(from, to) {
            "packet loss"
        } else {
            "the link is cut"
        }
    }

    /// Records whether a message that arrives now is lost.
    pub(super) fn trace_arrival(
        &mut self,
        link: (u32, u32),
        packet: &Packet,
        lost: Option<&'static str>,
    ) {
        self.trace(|network, tracer| {
            if let Some(index) = tracer.in_flight.remove(&(network.now, link, packet.mark()))
                && let TraceEvent::Message(message) = &mut tracer.trace.events[index].event
            {
                message.lost = lost;
            }
        });
    }

    /// Ends the trace and returns it; `None` if the run is not traced.
    pub(crate) fn take_trace(&mut self) -> Option<Trace> {
        self.trace_time();
        self.trace(Self::record_findings);
        let mut trace = self.tracer.take()?.trace;
        trace.until_us = trace.until_us.min(self.now);
        Some(trace)
    }

    fn record_nodes(&self, tracer: &mut Tracer, now: Micros) {
        (0..self.count()).for_each(|at| self.record_node(tracer, at, now));
    }

    fn record_node(&self, tracer: &mut Tracer, at: u32, now: Micros) {
        let campaign = &mut tracer.campaigns[at as usize];
        *campaign = self.campaign(at, *campaign, None);
        let node = tracer.nodes.get_mut(at as usize);
        let Some(node) = node.filter(|_| tracer.trace.covers(now)) else {
            return;
        };
        let status = self.status(at, *campaign, node.tip);
        let text = status.describe(node.status.as_ref(), self.spec().consensus.engine.kind());
        if text.is_empty() || (node.status.is_some() && campaign.is_outdated(status.term)) {
            return;
        }
        *node = TracedNode {
            status: Some(status.clone()),
            tip: self.tip(at),
        };
        tracer.trace.add(
            now,
            TraceEvent::Node {
                node: at,
                text,
                status,
            },
        );
    }

    fn record_findings(&self, tracer: &mut Tracer) {
        let (evidence, violations) = tracer.seen;
        for (at, _) in &self.evidence[evidence..] {
            let text = format!("node {at} has evidence of equivocation");
            tracer.trace.add(self.now, TraceEvent::Evidence { text });
        }
        for (_, violation) in &self.broken[violations..] {
            let text = format!("{}: {violation}", violation.name());
            tracer.trace.add(self.now, TraceEvent::Violation { text });
        }
        tracer.seen = (self.evidence.len(), self.broken.len());
    }
}
