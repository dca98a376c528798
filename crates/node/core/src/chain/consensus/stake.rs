//! Applies the ledger's rules that need the engine's stake table.

use synod_ledger::{StakeView, check_reward_pool, check_stake_history, needs_stake_history};
use synod_primitives::{Block, Height, Transaction, TxIn};
use synod_seal::StakeTable;

use crate::chain::Chain;
use crate::verdict::{NodeError, Refusal};

impl StakeView for Chain {
    fn stake_table(&self) -> Option<&StakeTable> {
        self.engine().stake_table()
    }

    /// Correctness: storage remembers a failed read, and reports it before a block is accepted or rejected.
    fn block_time(&self, height: Height) -> Option<u32> {
        Some(self.active_headers(height, 1).ok()?.first()?.header.time)
    }
}

impl Chain {
    /// Checks the reward pool, slashings and redelegations of a child of the tip. The ledger rejects inputs whose coins the tip lacks.
    pub(in crate::chain) fn check_stake_history(
        &mut self,
        block: &Block,
        height: Height,
    ) -> Result<(), NodeError> {
        if let Some(rules) = &self.rules.stake {
            check_reward_pool(block, height, &*self, rules)
                .map_err(|error| Refusal::invalid(error.code(), error.to_string()))?;
        }
        let Some(rules) = self
            .rules
            .stake
            .clone()
            .filter(|rules| rules.has_history(height))
        else {
            return Ok(());
        };
        let inputs: Vec<&TxIn> = block
            .transactions()
            .iter()
            .flat_map(Transaction::inputs)
            .filter(|input| needs_stake_history(input))
            .collect();
        self.fetch_coins(inputs.iter().map(|input| input.prevout).collect())?;
        for input in inputs {
            if let Some(coin) = self.find_coin(&input.prevout) {
                let checked = check_stake_history(input, &coin, height, &*self, &rules);
                self.storage.check_reads()?;
                checked.map_err(|error| {
                    Refusal::invalid(error.code(), format!("{}: {error}", input.prevout))
                })?;
            }
        }
        Ok(())
    }
}
