//! Applies the steps of a fault plan.

use std::fmt::Display;

use synod_engine::Input;
use synod_seal::MemberChange;

use super::Network;
use crate::disk::Disk;
use crate::plan::Step;

/// A copy of a node's disk.
pub struct Backup(Disk);

impl Network {
    /// Applies a step now. A step that does not apply, such as starting a running node or killing
    /// the leader during an election, has no effect.
    pub fn apply(&mut self, step: &Step) {
        if let Some(step) = step.resolve(self.count(), || self.leader()) {
            self.apply_resolved(&step);
        }
    }

    pub(super) fn apply_planned(&mut self, step: &Step) {
        let resolved = step.resolve(self.count(), || self.leader());
        let text = resolved.map(|resolved| {
            let mut text = self.describe_step(step, &resolved);
            self.trace_step(&text);
            let stakers = match &resolved {
                Step::Stake(nodes, _) => self.existing(nodes),
                _ => Vec::new(),
            };
            let before = Vec::from_iter(stakers.iter().map(|at| (*at, self.mempool_count(*at))));
            self.apply_resolved(&resolved);
            let idle = before
                .iter()
                .filter(|(at, count)| self.mempool_count(*at) == *count);
            let idle = Vec::from_iter(idle.map(|(at, _)| *at));
            if !idle.is_empty() {
                let marked = no_effect(&text, &idle, "it is down, or has nothing valid to send");
                self.correct_traced_step(&text, &marked);
                text = marked;
            }
            self.trace_nodes();
            text
        });
        self.applied_steps.push(text);
    }

    fn mempool_count(&self, at: u32) -> Option<usize> {
        let mempool = self.node(at)?.mempool();
        mempool.read().ok().map(|it| it.len())
    }

    /// Formats a step with the nodes that it was resolved to: `kill leader (kill 2)`.
    ///
    /// A search prints runs that start a running node or kill one twice, so those steps are marked, not refused.
    fn describe_step(&self, step: &Step, resolved: &Step) -> String {
        let nodes = self.existing(&resolved.nodes());
        let running = nodes.iter().filter(|at| self.node(**at).is_some()).count();
        let unable = Vec::from_iter(nodes.iter().copied().filter(|at| !self.can_pay(*at)));
        let is_member = |node: &u32| {
            let members = self.highest_node().and_then(|at| self.member_nodes(at));
            members.map(|it| it.contains(node))
        };
        match resolved {
            Step::Pay(_) if !unable.is_empty() => {
                no_effect(step, &unable, "it is down, silenced or Byzantine")
            }
            Step::Add(node) if is_member(node) == Some(true) => {
                format!("{step} (no effect, already a member)")
            }
            Step::Remove(node) if is_member(node) == Some(false) => {
                format!("{step} (no effect, not a member)")
            }
            Step::Start(_) if running == nodes.len() => {
                format!("{step} (no effect, already running)")
            }
            Step::Kill(_) | Step::FillDisk(_) if running == 0 => {
                format!("{step} (no effect, already down)")
            }
            _ if step == resolved => step.to_string(),
            _ => format!("{step} ({resolved})"),
        }
    }

    /// Describes a step of the plan; `None` before its time, or if it named a leader when there was none.
    pub(crate) fn applied_step(&self, index: usize) -> Option<&str> {
        self.applied_steps.get(index)?.as_deref()
    }

    fn apply_resolved(&mut self, step: &Step) {
        match step {
            Step::Split(groups) => {
                self.links.sides.fill(0);
                for (number, group) in groups.iter().enumerate() {
                    for node in self.existing(group) {
                        self.links.sides[node as usize] = number as u8;
                    }
                }
            }
            Step::Stake(nodes, step) => self.change_stake(&self.existing(nodes), *step),
            Step::Heal => self.heal(),
            Step::Kill(nodes) => {
                let nodes = self.existing(nodes);
                nodes
                    .into_iter()
                    .for_each(|at| self.machines[at as usize].kill());
            }
            Step::CutPower(nodes) => {
                for at in self.existing(nodes) {
                    let machine = &mut self.machines[at as usize];
                    machine.kill();
                    let kept = self.random.index(machine.disk.waiting() + 1);
                    machine.disk.cut_power(kept);
                }
            }
            Step::FillDisk(nodes) => {
                for at in self.existing(nodes) {
                    self.machines[at as usize].disk.set_full(true);
                }
            }
            Step::SlowDisk(nodes, by) => {
                for at in self.existing(nodes) {
                    self.machines[at as usize].disk.set_sync_time(*by);
                }
            }
            Step::FillBlock => self.fill_block(),
            Step::Start(nodes) => {
                let nodes = self.existing(nodes);
                nodes.into_iter().for_each(|at| self.start(at));
            }
            Step::Slow(nodes, by) => {
                for at in self.existing(nodes) {
                    self.links.slow.insert(at, *by);
                }
            }
            Step::Silence(nodes) => {
                for at in self.existing(nodes) {
                    self.machines[at as usize].is_silent = true;
                }
            }
            Step::Withhold(nodes) => {
                for at in self.existing(nodes) {
                    self.machines[at as usize].withheld.get_or_insert_default();
                }
            }
            Step::Equivocate(nodes) => {
                for at in self.existing(nodes) {
                    self.machines[at as usize].equivocate();
                }
            }
            Step::Lose(permille) => {
                self.links.lost = *permille;
                self.links.repeated = *permille;
            }
            Step::Clock(nodes, by) => self.set_clocks(nodes, 0_i64.saturating_add_unsigned(*by)),
            Step::ClockBehind(nodes, by) => {
                self.set_clocks(nodes, 0_i64.saturating_sub_unsigned(*by));
            }
            Step::Cut(senders, receivers) => {
                let pairs = senders
                    .iter()
                    .flat_map(|from| receivers.iter().map(|to| (*from, *to)));
                self.links.cut.extend(pairs);
            }
            Step::Wipe(nodes) => self
                .existing(nodes)
                .into_iter()
                .for_each(|at| self.wipe(at)),
            Step::LoseSignatures(nodes) => {
                for at in self.existing(nodes) {
                    self.machines[at as usize].validator.is_cut_off = true;
                }
            }
            Step::LoseDuties(nodes) => {
                for at in self.existing(nodes) {
                    self.machines[at as usize].validator.misses_duties = true;
                }
            }
            Step::LoseBlocks(nodes) => self.links.without_blocks.extend(nodes),
            Step::Remove(node) => self.change_members(*node, false),
            Step::Add(node) => self.change_members(*node, true),
            Step::Pay(nodes) => self
                .existing(nodes)
                .into_iter()
                .for_each(|at| self.pay_from(at)),
        }
    }

    fn set_clocks(&mut self, nodes: &[u32], ahead: i64) {
        for at in self.existing(nodes) {
            self.machines[at as usize].clock_ahead = ahead;
            self.reset_timers(at);
        }
    }

    /// Has all running nodes approve that a node's key joins or leaves.
    fn change_members(&mut self, node: u32, joins: bool) {
        let machine = self.machines.get(node as usize);
        let key = machine.and_then(|it| Some(it.signers.first()?.public));
        for at in 0..self.count() {
            if let Some(overview) = self.member_overview(at) {
                let change = MemberChange {
                    joins: key.filter(|_| joins),
                    leaves: key.filter(|_| !joins),
                    number: overview.changes,
                };
                self.input(at, Input::Approve(change));
            }
        }
    }

    fn existing(&self, nodes: &[u32]) -> Vec<u32> {
        nodes
            .iter()
            .copied()
            .filter(|it| *it < self.count())
            .collect()
    }

    /// Ends all link faults and reconnects the nodes.
    fn heal(&mut self) {
        self.links.sides.fill(0);
        self.links.cut.clear();
        self.links.without_blocks.clear();
        self.links.slow.clear();
        self.links.lost = 0;
        self.links.repeated = 0;
        for at in 0..self.count() {
            let machine = &mut self.machines[at as usize];
            machine.is_silent = false;
            machine.rival = None;
            machine.validator.is_cut_off = false;
            machine.validator.misses_duties = false;
            for (to, packet) in machine.withheld.take().unwrap_or_default() {
                self.send(at, to, packet);
            }
        }
        for at in 0..self.count() {
            self.heal_disk(at);
            self.resend_block(at);
            for place in 0..self.machines[at as usize].neighbours.len() {
                let to = self.machines[at as usize].neighbours[place];
                self.greet(at, to);
            }
        }
    }

    fn start(&mut self, at: u32) {
        if self.machines[at as usize].node.is_some() {
            return;
        }
        let now = self.clock(at);
        let machine = &mut self.machines[at as usize];
        machine.open(&self.base, now);
        machine.last_final = None;
        self.introduce(at);
        for place in 0..self.machines[at as usize].neighbours.len() {
            let other = self.machines[at as usize].neighbours[place];
            self.greet(at, other);
            self.greet(other, at);
        }
        self.resend_block(at);
        self.pay_again(at);
    }

    /// The validator of a running node sends the block again that the node did not get.
    fn resend_block(&mut self, at: u32) {
        let machine = &mut self.machines[at as usize];
        let is_reached = machine.node.is_some() && !machine.validator.is_cut_off;
        if let Some(block) = machine.validator.unsent.take_if(|_| is_reached) {
            // Its parent may no longer be on the active chain.
            let _ = self.submit_block(at, &block);
        }
    }

    /// Copies what a node has written to its disk.
    #[must_use]
    pub fn backup(&self, at: u32) -> Backup {
        Backup(self.machines[at as usize].disk.copy())
    }

    /// Stops a node and replaces its disk with a backup.
    pub fn restore(&mut self, at: u32, backup: Backup) {
        let machine = &mut self.machines[at as usize];
        machine.kill();
        machine.disk = backup.0;
    }

    /// Shuts a node down cleanly, so that it restarts from its saved state.
    pub fn close(&mut self, at: u32) {
        let machine = &mut self.machines[at as usize];
        if let Some(node) = &mut machine.node {
            node.flush().expect("memory does not fail");
        }
        machine.kill();
    }

    /// Erases a node's disk; it keeps its key.
    pub fn wipe(&mut self, at: u32) {
        let machine = &mut self.machines[at as usize];
        machine.kill();
        machine.disk = Disk::new(self.setup.can_lose_power);
        (machine.stored_height, machine.was_wiped) = (0, true);
    }
}

/// Marks a step that does nothing on some of its nodes.
fn no_effect(step: &impl Display, nodes: &[u32], cause: &str) -> String {
    let nodes = Vec::from_iter(nodes.iter().map(u32::to_string)).join(",");
    format!("{step} (no effect on {nodes}: {cause})")
}
