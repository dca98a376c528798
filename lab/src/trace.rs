//! The trace of a run: its messages, the states of its nodes and its faults, in the order of time.

mod page;
mod status;

use std::fmt;
use std::ops::RangeInclusive;

use serde::Serialize;
use synod_primitives::BlockHash;

use crate::queue::Micros;

pub(crate) use page::render_page;
pub(crate) use status::{NodeStatus, Role};

/// The most events of a trace, which ends when it has them. Their page takes about 10 MB.
const MAX_EVENTS: usize = 50_000;

/// What happened in a period of a run.
#[derive(Serialize)]
pub(crate) struct Trace {
    pub(crate) from_us: Micros,
    pub(crate) until_us: Micros,
    /// Says why the trace ends early, if it does.
    pub(crate) truncated: Option<String>,
    pub(crate) events: Vec<TimedEvent>,
}

#[derive(Serialize)]
pub(crate) struct TimedEvent {
    pub(crate) at_us: Micros,
    #[serde(flatten)]
    pub(crate) event: TraceEvent,
}

/// One line of a trace.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum TraceEvent {
    /// A node sends a message.
    Message(Message),
    /// The status of a node changes, as `text` describes.
    Node {
        node: u32,
        text: String,
        #[serde(flatten)]
        status: NodeStatus,
    },
    /// A step of the plan is applied.
    Step { text: String },
    /// A node has evidence of equivocation.
    Evidence { text: String },
    /// An invariant is violated.
    Violation { text: String },
}

/// A message from one node to another.
#[derive(Clone, Serialize)]
pub(crate) struct Message {
    pub(crate) from: u32,
    pub(crate) to: u32,
    pub(crate) name: &'static str,
    pub(crate) detail: String,
    /// It is a heartbeat, a relayed transaction or a copy for another member, which would bury the protocol.
    pub(crate) is_background: bool,
    /// When it reaches the receiver; `None` if it is lost on the way.
    pub(crate) arrival_us: Option<Micros>,
    /// Why the receiver does not process it.
    pub(crate) lost: Option<&'static str>,
}

impl Trace {
    pub(crate) fn new(period: &RangeInclusive<Micros>) -> Self {
        Self {
            from_us: *period.start(),
            until_us: *period.end(),
            truncated: None,
            events: Vec::new(),
        }
    }

    /// Returns whether an event at this time would be recorded.
    pub(crate) fn covers(&self, at: Micros) -> bool {
        self.truncated.is_none() && (self.from_us..=self.until_us).contains(&at)
    }

    /// Records an event and returns its index, unless it is outside the period or past the limit.
    pub(crate) fn add(&mut self, at_us: Micros, event: TraceEvent) -> Option<usize> {
        if !self.covers(at_us) {
            return None;
        }
        if self.events.len() == MAX_EVENTS {
            self.until_us = at_us;
            let at_ms = at_us / 1_000;
            self.truncated = Some(format!(
                "The trace ends at {:.3} s, where it reaches the limit of {MAX_EVENTS} events. \
                 Add `--from {at_ms}ms` to see what follows.",
                at_ms as f64 / 1e3
            ));
            return None;
        }
        self.events.push(TimedEvent { at_us, event });
        Some(self.events.len() - 1)
    }

    /// Formats one line for each event.
    pub(crate) fn to_text(&self, with_background: bool) -> String {
        let is_shown = |it: &&TimedEvent| {
            with_background || !matches!(&it.event, TraceEvent::Message(it) if it.is_background)
        };
        let events = self.events.iter().filter(is_shown);
        events.map(|it| it.to_string() + "\n").collect()
    }
}

impl fmt::Display for TimedEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:11.6} s  ", self.at_us as f64 / 1e6)?;
        match &self.event {
            TraceEvent::Message(message) => {
                write!(
                    f,
                    "    {} -> {}  {}",
                    message.from, message.to, message.name
                )?;
                if !message.detail.is_empty() {
                    write!(f, " ({})", message.detail)?;
                }
                if let Some(cause) = message.lost {
                    write!(f, "  LOST: {cause}")
                } else if let Some(arrival) = message.arrival_us {
                    write!(f, "  +{:.1} ms", (arrival - self.at_us) as f64 / 1e3)
                } else {
                    Ok(())
                }
            }
            TraceEvent::Node { node, text, .. } => write!(f, "node {node}: {text}"),
            TraceEvent::Step { text } => write!(f, "STEP {text}"),
            TraceEvent::Evidence { text } => write!(f, "EVIDENCE {text}"),
            TraceEvent::Violation { text } => write!(f, "VIOLATION {text}"),
        }
    }
}

/// Returns the last digits of a block's hash; under proof of work the first ones are alike.
pub(crate) fn short_hash(hash: BlockHash) -> String {
    let mut digits = hash.to_string();
    digits.split_off(digits.len() - 6)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trace_ends_at_its_limit_and_says_how_to_continue() {
        let step = || TraceEvent::Step {
            text: "heal".to_owned(),
        };
        let mut trace = Trace::new(&(0..=Micros::MAX));
        for index in 0..MAX_EVENTS {
            assert_eq!(trace.add(0, step()), Some(index));
        }
        assert_eq!(trace.truncated, None);
        assert_eq!(trace.add(1_234_567, step()), None);
        assert_eq!(
            (trace.events.len(), trace.until_us),
            (MAX_EVENTS, 1_234_567)
        );
        let notice = trace.truncated.expect("a notice");
        assert!(notice.contains("`--from 1234ms`"), "{notice}");
    }
}
