//! What nodes do when their disks are full or slow.

use super::Network;
use crate::queue::Event;

impl Network {
    /// Returns whether a node waits for its disk, and so handles no message and no timer.
    pub(super) fn is_blocked(&self, at: u32) -> bool {
        self.now < self.machines[at as usize].blocked_until
    }

    /// Blocks a node for the time that its latest writes take.
    pub(super) fn wait_for_disk(&mut self, at: u32) {
        let machine = &mut self.machines[at as usize];
        let delay = machine.disk.take_delay();
        if delay > 0 {
            machine.blocked_until = machine.blocked_until.max(self.now) + delay;
            self.queue.add(machine.blocked_until, Event::Synced(at));
        }
    }

    /// Ends the faults of a disk. A node whose write had failed resumes.
    pub(super) fn heal_disk(&mut self, at: u32) {
        let now = self.clock(at).seconds();
        let machine = &mut self.machines[at as usize];
        machine.disk.set_full(false);
        machine.disk.set_sync_time(0);
        if let Some(node) = &mut machine.node
            && machine.disk.has_failed_write()
        {
            node.resume(now).expect("the disk has space");
            self.reset_timers(at);
            self.settle(at, None);
            self.pay_again(at);
        }
    }
}
