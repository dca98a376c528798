//! Checks the nodes' chain events against the safety invariants, and tracks payments.

use synod_node_core::Event;
use synod_primitives::{BlockHash, Height};

use super::Network;
use crate::report::{Arrival, CONFIRMATIONS};
use crate::violation::Violation;

impl Network {
    /// Checks the events of a node; returns whether its tip has moved.
    pub(super) fn check_events(&mut self, at: u32) -> bool {
        let Some(node) = &mut self.machines[at as usize].node else {
            return false;
        };
        let mut has_moved = false;
        for event in node.take_events() {
            match event {
                Event::BlockConnected { hash, height, .. } => {
                    has_moved = true;
                    self.note_connected(at, hash, height);
                }
                Event::BlockDisconnected { height, .. } => self.note_disconnected(at, height),
                Event::Finalized { height, .. } => self.note_final(at, height),
                _ => {}
            }
        }
        has_moved
    }

    fn note_connected(&mut self, at: u32, hash: BlockHash, height: Height) {
        if Some(height) == self.followed {
            self.timeline.push(Arrival {
                node: at,
                connected: self.now,
                final_at: None,
            });
        }
        if !self.base.spec.consensus.engine.kind().is_sealed() {
            self.note_payments(at, hash, height);
            let deep = height.0.saturating_sub(CONFIRMATIONS - 1);
            return self.settle_payments(at, Height(deep));
        }
        self.note_payments(at, hash, height);
    }

    fn note_payments(&mut self, at: u32, hash: BlockHash, height: Height) {
        let open = &self.machines[at as usize].open_payments;
        if open.is_empty() {
            return;
        }
        let block = self.blocks.get(&hash).and_then(|it| it.prepared.block());
        for transaction in block.map_or(&[][..], |it| it.transactions()) {
            let payment = self.payments.by_txid.get(&transaction.txid());
            if let Some(payment) = payment.filter(|it| open.contains(it)) {
                let included = Some((height, self.now));
                self.payments.all[*payment as usize].included = included;
            }
        }
    }

    fn note_disconnected(&mut self, at: u32, height: Height) {
        self.reverted += 1;
        let machine = &self.machines[at as usize];
        for payment in &machine.open_payments {
            let included = &mut self.payments.all[*payment as usize].included;
            *included = included.filter(|(it, _)| *it < height);
        }
        if machine.last_final.is_some_and(|(last, _)| last >= height) {
            self.record_violation(Violation::FinalBlockLeft { node: at, height });
        }
    }

    /// Compares what is final now with what other nodes have finalized.
    fn note_final(&mut self, at: u32, height: Height) {
        let first = Height(self.base.blocks.len() as u32 + 1);
        let is_byzantine = self.is_byzantine(at);
        let machine = &mut self.machines[at as usize];
        let Some(node) = &machine.node else { return };
        let from = machine
            .last_final
            .map_or(first, |(last, _)| last.next())
            .max(first);
        let count = height.next().0.saturating_sub(from.0);
        let records = node
            .chain()
            .active_headers(from, count)
            .expect("memory does not fail");
        let blocks: Vec<_> = records
            .iter()
            .map(|record| (record.height, record.hash))
            .collect();
        machine.last_final = blocks.last().copied().or(machine.last_final);
        if !is_byzantine {
            for (height, hash) in blocks {
                let (first, known) = *self.finals.entry(height).or_insert((at, hash));
                if known != hash {
                    self.record_violation(Violation::TwoFinalBlocks {
                        height,
                        nodes: [first, at],
                        hashes: [known, hash],
                    });
                }
            }
        }
        self.settle_payments(at, height);
    }

    /// Marks a node's payments up to this height as final.
    fn settle_payments(&mut self, at: u32, height: Height) {
        if self.followed.is_some_and(|it| it <= height) {
            let now = self.now;
            let of_node = self.timeline.iter_mut().rfind(|it| it.node == at);
            if let Some(arrival) = of_node {
                arrival.final_at.get_or_insert(now);
            }
        }
        let (now, payments) = (self.now, &mut self.payments.all);
        self.machines[at as usize].open_payments.retain(|payment| {
            let payment = &mut payments[*payment as usize];
            let is_final = payment.included.is_some_and(|(it, _)| it <= height);
            if is_final {
                payment.final_at = Some(now);
            }
            !is_final
        });
    }
}
