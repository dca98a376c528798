//! A harness for hand-written script cases.

use synod_primitives::{Amount, Script, TxOut, Witness};
use synod_script::Flags;

use crate::compare::{Case, Tally};
use crate::lock::{self, Lock, Unlock};
use crate::random::Random;
use crate::script::{Puzzle, Version};
use crate::signer::Signer;
use crate::spend;

/// The flag sets that each case is verified with.
pub const SETS: [Flags; 4] = [Flags::MANDATORY, Flags::STANDARD, Flags::NONE, Flags::ALL];

/// Compares individual cases under the usual flag sets.
pub struct Bench {
    /// The source of all values that a case does not specify.
    pub random: Random,
    /// The keys.
    pub signer: Signer,
    /// The results so far.
    pub tally: Tally,
}

impl Bench {
    /// Starts at a seed.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            random: Random::new(seed),
            signer: Signer::default(),
            tally: Tally::default(),
        }
    }

    /// Compares the results for a script with byte arguments.
    pub fn compare(&mut self, version: Version, script: Vec<u8>, arguments: Vec<Vec<u8>>) {
        self.compare_puzzle(version, Puzzle::new(script, arguments));
    }

    /// Compares the results for a script with its arguments.
    pub fn compare_puzzle(&mut self, version: Version, puzzle: Puzzle) {
        let lock = lock::of_version(&mut self.random, &self.signer, version, puzzle);
        let case = spend::spend(&mut self.random, &self.signer, &[lock]);
        self.tally.compare(&case, &SETS);
    }

    /// Makes a transaction of one input for a locking script that nothing was signed for.
    pub fn case(&mut self, script_pubkey: Script) -> Case {
        let unlock = Unlock::Script(Puzzle::new(vec![], vec![]), lock::Wrap::Bare);
        let value = Amount::from_sat(1);
        let output = TxOut {
            value,
            script_pubkey,
        };
        spend::spend(&mut self.random, &self.signer, &[Lock { output, unlock }])
    }
}

/// Gives the only input of a case its script and witness.
#[must_use]
pub fn with_input(case: &Case, script_sig: Script, witness: Witness) -> Case {
    let mut inputs = case.tx.inputs().to_vec();
    inputs[0].script_sig = script_sig;
    inputs[0].witness = witness;
    let outputs = case.tx.outputs().to_vec();
    let tx = &case.tx;
    let tx = synod_primitives::Transaction::new(tx.version(), inputs, outputs, tx.lock_time());
    Case {
        tx,
        spent: case.spent.clone(),
    }
}
