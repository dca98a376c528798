//! The history of one key, and the register that it is checked against.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};

use stateright::semantics::{ConsistencyTester, LinearizabilityTester, SequentialSpec};

/// An operation. No two write the same value, so a value stands for its version; `None` is an absent key.
#[derive(Clone, Copy, Debug)]
pub(super) enum Operation {
    Read,
    Put(u32),
    Swap { expected: Option<u32>, new: u32 },
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Outcome {
    Value(Option<u32>),
    Applied,
    Conflict,
}

#[derive(Clone, Debug, Default)]
struct Register(Option<u32>);

impl SequentialSpec for Register {
    type Op = Operation;
    type Ret = Outcome;

    fn invoke(&mut self, operation: &Operation) -> Outcome {
        match *operation {
            Operation::Read => Outcome::Value(self.0),
            Operation::Swap { expected, .. } if expected != self.0 => Outcome::Conflict,
            Operation::Put(new) | Operation::Swap { new, .. } => {
                self.0 = Some(new);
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
            (None, Operation::Read) => events().retain(|it| it.0 != number),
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
        let mut tester = LinearizabilityTester::new(Register::default());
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
