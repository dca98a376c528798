//! The pool of hashing threads.
//!
//! All threads work on the same assignment, each with its own extra nonces, in short chunks of
//! nonces. An assignment is solved at most once: the first thread with a solution clears it for
//! all. Threads check for a new assignment after each chunk, so they react within milliseconds.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use synod_api::HexBytes;
use synod_api::node::SubmitWork;
use tokio::sync::mpsc;

use crate::kernel::Kernel;
use crate::throttle::{CpuShare, Throttle};
use crate::work::{Start, Work};

/// A solved assignment.
#[derive(Debug)]
pub(crate) struct Solution {
    /// The template that was solved.
    pub(crate) work: Arc<Work>,
    /// What the node needs to build the block.
    pub(crate) submission: SubmitWork,
}

struct Shared {
    current: Mutex<SharedAssignment>,
    changed: Condvar,
    /// A counter that increases with each change of the assignment, so that threads can detect one
    /// without the lock.
    generation: AtomicU64,
    extra_nonce: AtomicU64,
    extra_nonce_step: u64,
    hashes: AtomicU64,
    kernel: Kernel,
    found: mpsc::Sender<Solution>,
}

struct SharedAssignment {
    work: Option<Arc<Work>>,
    cpu_share: CpuShare,
    generation: u64,
    threads: u16,
}

/// A thread's copy of the current assignment.
struct Assignment {
    work: Arc<Work>,
    cpu_share: CpuShare,
    generation: u64,
    threads: u16,
}

/// The pool of threads.
pub(crate) struct SearchThreads {
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
}

impl SearchThreads {
    /// Creates a pool with no threads yet. Solutions are sent to `found`.
    ///
    /// `extra_nonces` is the first extra nonce and the increment. The first is normally random, so
    /// that two miners with the same payout address do not search the same headers.
    #[must_use]
    pub(crate) fn new(
        kernel: Kernel,
        extra_nonces: (u64, u64),
        found: mpsc::Sender<Solution>,
    ) -> Self {
        let (extra_nonce, extra_nonce_step) = extra_nonces;
        let shared = Shared {
            current: Mutex::new(SharedAssignment {
                work: None,
                cpu_share: CpuShare::Full,
                generation: 0,
                threads: 0,
            }),
            changed: Condvar::new(),
            generation: AtomicU64::new(0),
            extra_nonce: AtomicU64::new(extra_nonce),
            extra_nonce_step,
            hashes: AtomicU64::new(0),
            kernel,
            found,
        };
        Self {
            shared: Arc::new(shared),
            threads: Vec::new(),
        }
    }

    /// Starts or stops threads until the pool has `threads` of them.
    ///
    /// # Errors
    /// The system cannot spawn more threads; the existing ones continue.
    pub(crate) fn set_threads(&mut self, threads: u16) -> std::io::Result<()> {
        self.shared.lock().threads = threads;
        self.shared.changed.notify_all();
        while self.threads.len() > usize::from(threads) {
            if let Some(thread) = self.threads.pop() {
                join(thread);
            }
        }
        for index in self.threads.len()..usize::from(threads) {
            let shared = Arc::clone(&self.shared);
            let builder = std::thread::Builder::new().name(format!("search-{index}"));
            self.threads.push(builder.spawn(move || shared.run(index))?);
        }
        Ok(())
    }

    /// Assigns a template to all threads; `None` idles them.
    pub(crate) fn assign(&self, work: Option<(Arc<Work>, CpuShare)>) {
        let mut current = self.shared.lock();
        current.work = None;
        if let Some((work, cpu_share)) = work {
            current.work = Some(work);
            current.cpu_share = cpu_share;
        }
        self.shared.next_generation(&mut current);
        drop(current);
        self.shared.changed.notify_all();
    }

    /// Advances the extra nonce, even if it is configured as fixed, so that a rejected block is not
    /// found again.
    pub(crate) fn skip_extra_nonce(&self) {
        // The miners of `synod up` have consecutive fixed extra nonces. Adding 1 would give this
        // miner another's extra nonce, so add 2^16.
        self.shared
            .extra_nonce
            .fetch_add(1 << 16, Ordering::Relaxed);
    }

    /// Returns the hashes made so far.
    #[must_use]
    pub(crate) fn hashes(&self) -> u64 {
        self.shared.hashes.load(Ordering::Relaxed)
    }
}

impl Drop for SearchThreads {
    fn drop(&mut self) {
        self.shared.lock().threads = 0;
        self.shared.changed.notify_all();
        self.threads.drain(..).for_each(join);
    }
}

fn join(thread: JoinHandle<()>) {
    if thread.join().is_err() {
        tracing::error!("a search thread panicked");
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, SharedAssignment> {
        // Correctness: every change under the lock is a few assignments that cannot panic.
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn next_generation(&self, current: &mut SharedAssignment) {
        current.generation += 1;
        self.generation.store(current.generation, Ordering::Release);
    }

    fn run(&self, index: usize) {
        let mut throttle = Throttle::new();
        while let Some(assignment) = self.wait(index) {
            self.search(index, &assignment, &mut throttle);
        }
    }

    /// Blocks until there is an assignment; `None` if the pool has shrunk and this thread must
    /// exit.
    fn wait(&self, index: usize) -> Option<Assignment> {
        let mut current = self.lock();
        loop {
            if index >= usize::from(current.threads) {
                return None;
            }
            if let Some(work) = &current.work {
                return Some(Assignment {
                    work: Arc::clone(work),
                    cpu_share: current.cpu_share,
                    generation: current.generation,
                    threads: current.threads,
                });
            }
            current = self
                .changed
                .wait(current)
                .unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Searches until a solution is found, the assignment changes, or this thread must exit.
    fn search(&self, index: usize, assignment: &Assignment, throttle: &mut Throttle) {
        let work = &assignment.work;
        let hashes = work.expected_hashes();
        let mut start = self.next_start(work);
        let mut first = 0_u32;
        loop {
            let (chunk, begin) = (throttle.chunk(), Instant::now());
            let found = self.kernel.search(&start.job, first, chunk);
            let tried = found.map_or(chunk, |nonce| nonce.wrapping_sub(first) + 1);
            self.hashes.fetch_add(tried.into(), Ordering::Relaxed);
            if let Some(nonce) = found {
                return self.solve(assignment, &start, nonce);
            }
            throttle.record_chunk(begin.elapsed());
            let rest = throttle.rest(assignment.cpu_share, hashes, assignment.threads);
            let begin = Instant::now();
            let holds = self.rest(index, assignment.generation, rest);
            throttle.record_rest(begin.elapsed());
            if !holds {
                return;
            }
            let (next, is_over) = first.overflowing_add(chunk);
            first = next;
            // Build a new header when the nonces are exhausted or the timestamp has advanced.
            if is_over || work.time_at(Instant::now()) != start.time {
                start = self.next_start(work);
                first = 0;
            }
        }
    }

    /// Sleeps for `time`, or until the assignment changes; returns whether this thread should
    /// continue with its assignment.
    fn rest(&self, index: usize, generation: u64, time: Duration) -> bool {
        if self.generation.load(Ordering::Acquire) != generation {
            return false;
        }
        let holds = |current: &mut SharedAssignment| {
            current.generation == generation && index < usize::from(current.threads)
        };
        let mut current = self.lock();
        if !time.is_zero() {
            let rested = self.changed.wait_timeout_while(current, time, holds);
            current = rested.unwrap_or_else(PoisonError::into_inner).0;
        }
        holds(&mut current)
    }

    fn next_start(&self, work: &Work) -> Start {
        let step = self.extra_nonce_step;
        let extra_nonce = self.extra_nonce.fetch_add(step, Ordering::Relaxed);
        work.start(extra_nonce, Instant::now())
    }

    /// Clears the assignment for all threads and reports the solution, unless the assignment has
    /// already been solved or replaced.
    fn solve(&self, assignment: &Assignment, start: &Start, nonce: u32) {
        let work = &assignment.work;
        let mut current = self.lock();
        if current.generation != assignment.generation {
            return;
        }
        current.work = None;
        self.next_generation(&mut current);
        drop(current);
        let submission = SubmitWork {
            template_id: work.template().template_id.clone(),
            extra_nonce: HexBytes(start.extra_nonce.to_vec()),
            time: start.time,
            nonce,
            version: None,
        };
        // Correctness: this must not block, since the receiver may be joining this thread and would
        // deadlock. The queue never fills, because the receiver makes the next assignment.
        if self
            .found
            .try_send(Solution {
                work: Arc::clone(work),
                submission,
            })
            .is_err()
        {
            tracing::debug!("dropped a solution: the miner is stopping");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use synod_api::node::Template;
    use synod_api::{HashHex, NumberHex};
    use tokio::time::timeout;

    use super::*;
    use crate::kernel::Target;
    use crate::work::tests::{template, work as work_of};

    fn work(target: [u8; 32]) -> Arc<Work> {
        let template = Template {
            target: NumberHex::from_bytes(target),
            ..template()
        };
        Arc::new(work_of(template, Instant::now()).expect("a template"))
    }

    #[tokio::test]
    async fn an_assignment_is_solved_once_by_all_threads_together() {
        let (sender, mut found) = mpsc::channel(8);
        let mut searchers = SearchThreads::new(Kernel::fastest(), (7, 1), sender);
        searchers.set_threads(4).expect("threads");
        for _ in 0..20 {
            searchers.assign(Some((work([0xff; 32]), CpuShare::Full)));
            let solved = timeout(Duration::from_secs(20), found.recv())
                .await
                .expect("in time");
            let solved = solved.expect("found");
            let extra_nonce = solved.submission.extra_nonce.0.try_into().expect("8 bytes");
            let mut header = solved.work.header(extra_nonce, solved.submission.time);
            header[76..].copy_from_slice(&solved.submission.nonce.to_le_bytes());
            let hash = synod_primitives::hash::sha256d(&header);
            assert!(Target::from_be_bytes([0xff; 32]).is_met_by(&hash));
        }
        drop(searchers);
        assert!(found.recv().await.is_none());
    }

    #[tokio::test]
    async fn threads_come_go_and_drop_their_work() {
        let (sender, mut found) = mpsc::channel(8);
        let mut searchers = SearchThreads::new(Kernel::Portable, (0, 1), sender);
        // With this share a thread sleeps for hours, but must still react to a change at once.
        let lazy = CpuShare::Part {
            share: 1e-9,
            max_block_time: None,
        };
        searchers.assign(Some((work([0; 32]), lazy)));
        for threads in [3, 1, 0, 2] {
            searchers.set_threads(threads).expect("threads");
            assert_eq!(searchers.threads.len(), usize::from(threads));
        }
        // Replace the unsolvable assignment with one that any hash solves.
        let easy = Template {
            previous_block_hash: HashHex::from_bytes([9; 32]),
            target: NumberHex::from_bytes([0xff; 32]),
            ..template()
        };
        let easy = Arc::new(work_of(easy, Instant::now()).expect("a template"));
        searchers.assign(Some((Arc::clone(&easy), lazy)));
        let solved = timeout(Duration::from_secs(20), found.recv())
            .await
            .expect("in time");
        assert_eq!(solved.expect("found").work.parent(), easy.parent());
        assert!(searchers.hashes() > 0);
    }
}
