//! Relays blocks and transactions between nodes.

use std::collections::HashSet;
use std::sync::Arc;

use synod_engine::{Input, MAX_ENGINE_MESSAGE_BYTES};
use synod_mempool::Options;
use synod_node_core::{Admission, Blame, Durability, SubmittedTransaction};
use synod_primitives::{BlockHash, Height, PeerId, Transaction};

use super::Network;
use crate::disk::unless_full;
use crate::packet::{Packet, SentBlock};
use crate::queue::{Event, Micros};
use crate::report::Payment;

/// The most blocks in one response.
const MAX_BRANCH: usize = 2_000;
/// The timeout after which a node repeats a block request.
const ASK_AGAIN: Micros = 2_000_000;

impl Network {
    pub(super) fn send(&mut self, from: u32, to: u32, packet: Packet) {
        if self.machines[from as usize].is_silent {
            return self.trace_message((from, to), &packet, None);
        }
        let packet = self.forged(from, to, &packet).unwrap_or(packet);
        self.delay_if_leading(from);
        if !self.is_between_leaders(from, to)
            && let Some(withheld) = &mut self.machines[from as usize].withheld
        {
            return withheld.push((to, packet));
        }
        if let Packet::Engine(bytes) = &packet
            && self.tapped.len() < self.setup.tapped
        {
            self.tapped.push(bytes.clone());
        }
        let size = packet.size();
        self.traffic.add(&packet, size);
        let arrivals = self
            .links
            .arrivals(self.now, (from, to), size, &mut self.random);
        let mut arrivals = arrivals.peekable();
        if arrivals.peek().is_none() {
            self.trace_message((from, to), &packet, None);
        }
        for at in arrivals {
            self.trace_message((from, to), &packet, Some(at));
            let packet = packet.clone();
            self.queue.add(at, Event::Arrival { to, from, packet });
        }
    }

    /// Sends a packet to all peers but `except`.
    pub(super) fn broadcast(&mut self, from: u32, except: Option<u32>, packet: &Packet) {
        for place in 0..self.machines[from as usize].neighbours.len() {
            let to = self.machines[from as usize].neighbours[place];
            if Some(to) != except {
                self.send(from, to, packet.clone());
            }
        }
    }

    pub(super) fn relay_tip(&mut self, at: u32, except: Option<u32>) {
        let mut skipped = self.machines[at as usize].skipped.clone();
        skipped.extend(except.map(|it| PeerId(u64::from(it) + 1)));
        self.announce_tip(at, |to| !skipped.contains(&to));
    }

    pub(super) fn announce_tip(&mut self, at: u32, is_target: impl Fn(PeerId) -> bool) {
        let Some(tip) = self.tip_of(at) else { return };
        for to in self.machines[at as usize].neighbours.clone() {
            if is_target(PeerId(u64::from(to) + 1)) {
                self.send(at, to, Packet::Block(Arc::clone(&tip)));
            }
        }
    }

    pub(super) fn tip_of(&self, at: u32) -> Option<Arc<SentBlock>> {
        let view = self.machines[at as usize].node.as_ref()?.view();
        self.blocks.get(&view.hash).map(Arc::clone)
    }

    /// Sends a new peer the engine's greeting, the tip and the mempool.
    pub(super) fn greet(&mut self, from: u32, to: u32) {
        if let Some(bytes) = self.machines[from as usize].greeting.clone() {
            self.send(from, to, Packet::Engine(bytes));
        }
        if let Some(tip) = self.tip_of(from) {
            self.send(from, to, Packet::Block(tip));
        }
        for transaction in self.waiting(from) {
            self.send(from, to, Packet::Transaction(transaction));
        }
    }

    /// Returns the payments that wait in a node's mempool, oldest first.
    pub(super) fn waiting(&self, at: u32) -> Vec<Arc<Transaction>> {
        let Some(node) = &self.machines[at as usize].node else {
            return Vec::new();
        };
        let mempool = node.mempool();
        let Ok(mempool) = mempool.read() else {
            return Vec::new();
        };
        let all = self.payments.transactions.iter();
        let waiting = all.filter(|it| !mempool.is_empty() && mempool.find(&it.txid()).is_some());
        waiting.cloned().collect()
    }

    /// Resubmits a restarted node's unconfirmed payments, as its wallet would.
    pub(super) fn pay_again(&mut self, at: u32) {
        for payment in self.machines[at as usize].open_payments.clone() {
            let transaction = Arc::clone(&self.payments.transactions[payment as usize]);
            self.admit(at, None, &transaction);
        }
    }

    pub(super) fn receive(&mut self, at: u32, from: u32, packet: Packet) {
        let has_blocks = matches!(packet, Packet::Block(_) | Packet::Branch(_));
        let lost = if self.machines[at as usize].node.is_none() {
            Some("the receiver is down")
        } else if !self.links.reaches(from, at) {
            Some("the link is cut")
        } else if has_blocks && self.links.without_blocks.contains(&at) {
            Some("the receiver loses blocks")
        } else if matches!(&packet, Packet::Engine(bytes) if bytes.len() > MAX_ENGINE_MESSAGE_BYTES)
        {
            Some("it exceeds the size limit")
        } else {
            None
        };
        self.trace_arrival((from, at), &packet, lost);
        if lost.is_some() {
            return;
        }
        match packet {
            Packet::Engine(bytes) => {
                let from = PeerId(u64::from(from) + 1);
                self.input(at, Input::Message { from, bytes });
            }
            Packet::Block(block) => self.receive_block(at, from, &block),
            Packet::Branch(blocks) => self.submit(at, from, &blocks, Durability::Deferred),
            Packet::Ask(wanted, known) => {
                let branch = self.branch(at, wanted, &known);
                if !branch.is_empty() {
                    self.send(at, from, Packet::Branch(branch));
                }
            }
            Packet::Transaction(transaction) => self.admit(at, Some(from), &transaction),
        }
    }

    fn receive_block(&mut self, at: u32, from: u32, block: &Arc<SentBlock>) {
        if self.has_block(at, block.hash) {
            return;
        }
        if block.parent().is_some_and(|it| self.has_block(at, it)) {
            return self.submit(at, from, std::slice::from_ref(block), Durability::Synced);
        }
        // With stake, an announced branch has to pass the same test as a handshake.
        let has_stake = self.base.spec.consensus.engine.slot_s().is_some();
        if has_stake && self.node(from).is_some() && !self.should_fetch(at, from) {
            return;
        }
        let machine = &mut self.machines[at as usize];
        let asked = machine
            .asked
            .filter(|(_, when)| self.now < when + ASK_AGAIN);
        if asked.is_some_and(|(hash, _)| hash == block.hash) {
            return;
        }
        machine.asked = Some((block.hash, self.now));
        let known = self.locator(at);
        self.send(at, from, Packet::Ask(block.hash, known));
    }

    pub(super) fn has_block(&self, at: u32, hash: BlockHash) -> bool {
        self.machines[at as usize]
            .node
            .as_ref()
            .is_some_and(|node| node.chain().has_block(hash).expect("memory does not fail"))
    }

    /// Builds a block locator, from which a peer finds the fork point.
    fn locator(&self, at: u32) -> Arc<[BlockHash]> {
        let Some(node) = &self.machines[at as usize].node else {
            return Arc::new([]);
        };
        let tip = node.view().height.0;
        let mut back = 0;
        let mut hashes = Vec::new();
        while back < tip {
            hashes.extend(
                node.chain()
                    .active_hash(Height(tip - back))
                    .expect("memory does not fail"),
            );
            back = if hashes.len() < 10 {
                back + 1
            } else {
                back * 2
            };
        }
        hashes.into()
    }

    /// Returns the blocks from the requester's fork point to `wanted`, parents first.
    fn branch(&self, at: u32, wanted: BlockHash, known: &[BlockHash]) -> Vec<Arc<SentBlock>> {
        let known: HashSet<&BlockHash> = known.iter().collect();
        let mut branch = Vec::new();
        let mut next = Some(wanted).filter(|it| self.has_block(at, *it));
        while let Some(block) = next.and_then(|it| self.blocks.get(&it)) {
            if known.contains(&block.hash) {
                break;
            }
            branch.push(Arc::clone(block));
            next = block.parent();
        }
        branch.reverse();
        branch.truncate(MAX_BRANCH);
        branch
    }

    fn submit(&mut self, at: u32, from: u32, blocks: &[Arc<SentBlock>], durability: Durability) {
        let now = self.clock(at).seconds();
        let Some(node) = self.machines[at as usize].writable_node() else {
            return;
        };
        let before = node.view().tip();
        let mut prepared = blocks.iter().map(|it| it.prepared.clone());
        let verdicts = node.submit_prepared(&mut prepared, now, durability);
        let verdicts = unless_full(verdicts).unwrap_or_default();
        for refusal in verdicts.into_iter().filter_map(Result::err) {
            if matches!(refusal.blame, Blame::Invalid | Blame::Malformed) {
                self.note_refused(at, refusal.to_string());
            }
        }
        self.record_sync(at, from, &before);
        self.settle(at, Some(from));
    }

    /// Makes the next scheduled payment.
    pub(super) fn pay(&mut self) {
        let payment = self.payments.all.len() as u32;
        if payment >= self.setup.payments.min(self.base.payments()) {
            return;
        }
        self.queue
            .add(self.now + self.setup.payment_every, Event::Payment);
        let mut candidates = (0..self.count()).map(|it| (payment + it) % self.count());
        if let Some(sender) = candidates.find(|it| self.can_pay(*it)) {
            self.pay_from(sender);
        }
    }

    /// A node's wallet pays, if it can and a coin is left.
    pub(super) fn pay_from(&mut self, sender: u32) {
        let payment = self.payments.all.len() as u32;
        if !self.can_pay(sender) {
            return;
        }
        let Some(transaction) = self.base.payment(payment).map(Arc::new) else {
            return;
        };
        self.payments.by_txid.insert(transaction.txid(), payment);
        self.payments.transactions.push(Arc::clone(&transaction));
        self.payments.all.push(Payment {
            sender,
            at: self.now,
            included: None,
            final_at: None,
        });
        self.machines[sender as usize].open_payments.push(payment);
        self.admit(sender, None, &transaction);
    }

    pub(super) fn can_pay(&self, at: u32) -> bool {
        let machine = &self.machines[at as usize];
        machine.node.is_some() && !machine.is_silent && !self.is_byzantine(at)
    }

    pub(super) fn admit(&mut self, at: u32, from: Option<u32>, transaction: &Arc<Transaction>) {
        let now = self.clock(at).seconds();
        let Some(node) = self.machines[at as usize].writable_node() else {
            return;
        };
        let txid = transaction.txid();
        let is_known = node
            .mempool()
            .read()
            .is_ok_and(|it| it.find(&txid).is_some());
        if is_known {
            return;
        }
        let offer = SubmittedTransaction {
            transaction: Transaction::clone(transaction),
            options: Options::default(),
            from: PeerId(from.map_or(0, |it| u64::from(it) + 1)),
        };
        let admissions = node.submit_transactions(&[offer], now);
        let admission = admissions.expect("memory does not fail").remove(0);
        if matches!(admission, Admission::Accepted(_)) {
            self.broadcast(at, from, &Packet::Transaction(Arc::clone(transaction)));
        }
        self.settle(at, from);
    }
}
