//! The state of the nonce search, and which templates are still current.

use std::time::{Duration, Instant};

use synod_api::HashHex;
use tokio::sync::Notify;

use crate::throttle::CpuShare;
use crate::work::Work;

/// After the node accepts a block from this miner, how long to wait for the long poll to deliver
/// the next template before requesting one.
const NEXT_TEMPLATE: Duration = Duration::from_secs(2);

/// The state of the nonce search.
pub(crate) struct SearchState {
    pub(crate) parent: Option<HashHex>,
    pub(crate) since: Instant,
    /// A random factor from 0.8 to 1.2 for each tip, so that waiting miners do not all find a block at once.
    pub(crate) jitter: f64,
    /// The id of the template that the threads are searching, and their CPU share.
    pub(crate) assigned: Option<(String, CpuShare)>,
    pub(crate) is_submitting: bool,
    /// The parent of our last accepted block, and when that block was accepted. Templates that
    /// build on this parent are outdated.
    pub(crate) solved: Option<(HashHex, Instant)>,
    /// The id of an outdated template, and when it became outdated. The id is valid again if a
    /// later request returns it, as happens while the node's clock is stopped.
    pub(crate) outdated: Option<(String, Instant)>,
    /// The end of the pause after a rejected block.
    pub(crate) pause_until: Option<Instant>,
}

impl SearchState {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            parent: None,
            since: now,
            jitter: 1.0,
            assigned: None,
            is_submitting: false,
            solved: None,
            outdated: None,
            pause_until: None,
        }
    }

    /// Checks that a template is not outdated, and that no pause after a rejected block is in
    /// effect. The error is the time to check again, or `None` to wait for a new template.
    pub(crate) fn admit(
        &mut self,
        work: &Work,
        now: Instant,
        refresh: &Notify,
    ) -> Result<(), Option<Instant>> {
        if self.parent != Some(work.parent()) {
            // The first tip predates this run, so its age comes from the node's timestamps, in
            // whole seconds. Later tips are timed from their arrival.
            let age = self.parent.map_or(work.parent_age(), |_| Duration::ZERO);
            self.parent = Some(work.parent());
            self.since = now.checked_sub(age).unwrap_or(now);
            self.jitter =
                getrandom::u32().map_or(1.0, |it| 0.8 + 0.4 * f64::from(it) / f64::from(u32::MAX));
        }
        if let Some((parent, when)) = self.solved {
            if parent == work.parent() {
                if now < when + NEXT_TEMPLATE {
                    return Err(Some(when + NEXT_TEMPLATE));
                }
                // Our block is no longer the tip, or the notification was lost.
                self.outdated = Some((work.template().template_id.clone(), now));
                refresh.notify_one();
            }
            self.solved = None;
        }
        if let Some((id, since)) = &self.outdated
            && *id == work.template().template_id
            && work.asked() < *since
        {
            return Err(None);
        }
        match self.pause_until {
            Some(moment) if now < moment => Err(Some(moment)),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use synod_api::node::Template;

    use super::*;
    use crate::work::tests::{template, work as work_of};

    fn work(id: &str, parent: u8) -> Work {
        let template = Template {
            template_id: id.to_owned(),
            previous_block_hash: HashHex::from_bytes([parent; 32]),
            ..template()
        };
        work_of(template, Instant::now()).expect("a template")
    }

    #[test]
    fn templates_on_the_parent_of_our_own_block_are_outdated() {
        let (begin, refresh) = (Instant::now(), Notify::new());
        let mut tip = SearchState::new(begin);
        assert_eq!(tip.admit(&work("a", 1), begin, &refresh), Ok(()));
        tip.solved = Some((HashHex::from_bytes([1; 32]), begin));
        let later = begin + NEXT_TEMPLATE;
        assert_eq!(tip.admit(&work("b", 1), begin, &refresh), Err(Some(later)));
        assert_eq!(tip.admit(&work("c", 2), begin, &refresh), Ok(()));
        // A reorg removed our block, so its parent is the tip again.
        assert_eq!(tip.admit(&work("d", 1), begin, &refresh), Ok(()));
    }

    #[test]
    fn a_tip_that_does_not_move_on_is_asked_for_again() {
        let (begin, refresh) = (Instant::now(), Notify::new());
        let mut tip = SearchState::new(begin);
        tip.solved = Some((HashHex::from_bytes([1; 32]), begin));
        let later = begin + NEXT_TEMPLATE;
        assert_eq!(tip.admit(&work("a", 1), later, &refresh), Err(None));
        assert_eq!(tip.admit(&work("b", 1), later, &refresh), Ok(()));
    }

    #[test]
    fn a_spent_template_and_a_pause_hold_the_search() {
        let (begin, refresh) = (Instant::now(), Notify::new());
        let mut tip = SearchState::new(begin);
        let spent = work("a", 1);
        tip.outdated = Some(("a".to_owned(), spent.asked() + Duration::from_nanos(1)));
        assert_eq!(tip.admit(&spent, begin, &refresh), Err(None));
        let pause = begin + Duration::from_secs(1);
        tip.pause_until = Some(pause);
        assert_eq!(tip.admit(&work("b", 1), begin, &refresh), Err(Some(pause)));
        assert_eq!(tip.admit(&work("b", 1), pause, &refresh), Ok(()));
    }

    #[test]
    fn the_tip_is_as_old_at_the_start_as_the_node_says() {
        let (begin, refresh) = (Instant::now(), Notify::new());
        let mut tip = SearchState::new(begin);
        // The node's clock shows 2000, the parent's time is 990.
        assert_eq!(tip.admit(&work("a", 1), begin, &refresh), Ok(()));
        assert_eq!(tip.since + Duration::from_secs(1010), begin);
        assert_eq!(tip.admit(&work("b", 2), begin, &refresh), Ok(()));
        assert_eq!(tip.since, begin);
    }
}
