//! The history of one key and its store's writers, and the register that it is checked against.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};

use stateright::semantics::{ConsistencyTester, LinearizabilityTester, SequentialSpec};

use super::SITES;

/// An operation. No two write the same value, so a value stands for its version; `None` is an absent key.
#[derive(Clone, Copy, Debug)]
pub(super) enum Operation {
    Read,
    Put {
        site: usize,
        new: u32,
    },
    Swap {
        site: usize,
        expected: Option<u32>,
        new: u32,
    },
    /// The owner adds or removes the writer of a site.
    SetAccess {
        site: usize,
        may_write: bool,
    },
    ReadAccess,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Outcome {
    Value(Option<u32>),
    Applied,
    Conflict,
    Unauthorized,
    /// Whether each site may write.
    Access([bool; SITES]),
}

#[derive(Clone, Debug)]
struct Register {
    value: Option<u32>,
    access: [bool; SITES],
}

impl SequentialSpec for Register {
    type Op = Operation;
    type Ret = Outcome;

    fn invoke(&mut self, operation: &Operation) -> Outcome {
        match *operation {
            Operation::Read => Outcome::Value(self.value),
            Operation::ReadAccess => Outcome::Access(self.access),
            Operation::SetAccess { site, may_write } => {
                self.access[site] = may_write;
                Outcome::Applied
            }
            Operation::Put { site, .. } | Operation::Swap { site, .. } if !self.access[site] => {
                Outcome::Unauthorized
            }
            Operation::Swap { expected, .. } if expected != self.value => Outcome::Conflict,
            Operation::Put { new, .. } | Operation::Swap { new, .. } => {
                self.value = Some(new);
                Outcome::Applied
            }
        }
    }
}

#[derive(Clone, Copy, Debug)]
enum Event {
    Invoked(Operation),
    Returned(Outcome),
}

/// Invocations and returns in real-time order, each with the number of its operation.
#[derive(Debug, Default)]
pub(super) struct History {
    events: Mutex<Vec<(u32, Event)>>,
    numbers: AtomicU32,
}

impl History {
    /// Returns a number that no operation or value has yet.
    pub(super) fn fresh(&self) -> u32 {
        self.numbers.fetch_add(1, Ordering::Relaxed)
    }

    /// Runs an operation. A write without an outcome stays in flight, since it may still take effect; a read is dropped.
    pub(super) async fn record(
        &self,
        operation: Operation,
        run: impl Future<Output = Option<Outcome>>,
    ) -> Option<Outcome> {
        let (number, events) = (self.fresh(), || self.events.lock().expect("no panic"));
        events().push((number, Event::Invoked(operation)));
        let outcome = run.await;
        match (outcome, operation) {
            (Some(outcome), _) => events().push((number, Event::Returned(outcome))),
            (None, Operation::Read | Operation::ReadAccess) => events().retain(|it| it.0 != number),
            (None, _) => {}
        }
        outcome
    }

    /// Returns how many operations have returned, and how many are in flight.
    pub(super) fn counts(&self) -> (usize, usize) {
        let events = self.events.lock().expect("no panic");
        let returned = events
            .iter()
            .filter(|it| matches!(it.1, Event::Returned(_)));
        let returned = returned.count();
        (returned, events.len() - 2 * returned)
    }

    pub(super) fn is_linearizable(&self) -> bool {
        let events = self.events.lock().expect("no panic").clone();
        let has_returned = |number| events.iter().filter(|it| it.0 == number).count() == 2;
        let mut tester = LinearizabilityTester::new(Register {
            value: None,
            access: [true; SITES],
        });
        for (number, event) in events.iter().copied() {
            // The checker tries threads in order and backtracks, so it is faster with the writes in flight last.
            let thread = (!has_returned(number), number);
            match event {
                Event::Invoked(operation) => tester.on_invoke(thread, operation),
                Event::Returned(outcome) => tester.on_return(thread, outcome),
            }
            .expect("each operation is a thread of its own");
        }
        tester.is_consistent()
    }
}

#[tokio::test]
async fn a_lost_write_access_revocation_is_not_linearizable() {
    let put = Operation::Put { site: 1, new: 0 };
    for (operation, outcome, is_linearizable) in [
        (put, Outcome::Unauthorized, true),
        (put, Outcome::Applied, false),
        (
            Operation::ReadAccess,
            Outcome::Access([true, false, true]),
            true,
        ),
        (Operation::ReadAccess, Outcome::Access([true; SITES]), false),
    ] {
        let history = History::default();
        let removal = Operation::SetAccess {
            site: 1,
            may_write: false,
        };
        history
            .record(removal, async { Some(Outcome::Applied) })
            .await;
        history.record(operation, async { Some(outcome) }).await;
        assert_eq!(history.is_linearizable(), is_linearizable, "{history:?}");
    }
}
