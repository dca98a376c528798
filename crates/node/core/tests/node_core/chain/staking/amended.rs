//! Builds the chains and transactions of the tests of the stake amendment.

use synod_engine::{Input, Millis, Output, Proposal, TimerId};
use synod_ledger::StakeTag;
use synod_primitives::{OutPoint, Transaction, TxOut};
use synod_seal::{Anchor, StakeTable};
use synod_testkit::{Owner, Payer, Signer, submit};

use super::{COIN, Chain, FEE, bonded, output, spec};

pub(super) const UNBONDING: u32 = 40;

pub(super) type Stake = (OutPoint, TxOut);

pub(super) fn nth(transaction: &Transaction, vout: u32) -> Stake {
    (
        transaction.outpoint(vout),
        transaction.outputs()[vout as usize].clone(),
    )
}

pub(super) fn staked(owner: u8, key: u8, coins: i64) -> TxOut {
    output(bonded(owner, key).script(), coins * COIN)
}

pub(super) fn unbonding(owner: u8, key: u8, coins: i64) -> TxOut {
    output(bonded(owner, key).unbonding().script(), coins * COIN)
}

/// Returns the outputs of a registration with 10 coins.
pub(super) fn registration(owner: u8, key: u8, commission_percent: u8) -> Vec<TxOut> {
    let anchor = Anchor {
        delegate: bonded(owner, key).delegate,
        anchor: Signer::new(key).reveals.anchor(),
    };
    vec![
        output(anchor.registration_script("", commission_percent), 0),
        staked(owner, key, 10),
    ]
}

impl Chain {
    /// Starts a chain of rules version 2 that has the amendment from a height on.
    pub(super) fn amended_at(engine: &'static str, height: u32) -> Self {
        let text = spec(engine, 2).format().replace(
            "unbonding_blocks = 8",
            &format!("unbonding_blocks = {UNBONDING}\namendment_height = {height}"),
        );
        Self::new(synod_registry::parse_spec(&text).expect("a valid spec"))
    }

    pub(super) fn table(&self) -> &StakeTable {
        self.node.chain().engine().stake_table().expect("stake")
    }

    pub(super) fn height(&self) -> u32 {
        self.node.view().height.0
    }

    pub(super) fn run_to(&mut self, height: u32) {
        self.run((height - self.height()).into());
        assert_eq!(self.height(), height);
    }

    pub(super) fn paying(&mut self, mut outputs: Vec<TxOut>) -> Transaction {
        let block = self.bootstrap.pop().expect("an unspent coinbase");
        let paid: i64 = outputs.iter().map(|output| output.value.sat()).sum();
        outputs.push(output(Payer::new().script(), 50 * COIN - paid - FEE));
        Payer::new().spend(&block.transactions()[0], 0, &outputs)
    }

    /// Confirms a delegation of 10 coins.
    pub(super) fn delegation(&mut self, owner: u8, key: u8) -> Stake {
        let transaction = self.paying(vec![staked(owner, key, 10)]);
        self.force(&[&transaction]).expect("a valid delegation");
        nth(&transaction, 0)
    }

    /// Confirms a move of stake, without a fee.
    pub(super) fn moving(
        &mut self,
        owner: u8,
        inputs: &[Stake],
        outputs: &[TxOut],
        tag: StakeTag,
    ) -> Result<Transaction, String> {
        let transaction = Owner::new(owner).spend(inputs, outputs, tag);
        self.force(&[&transaction]).map(|()| transaction)
    }

    fn next_proposal(&mut self) -> Option<Proposal> {
        self.slot += 1;
        let now = Millis::from_seconds(self.now());
        let inputs = [
            Input::Keys(self.author.keys()),
            Input::Timer(TimerId(0)),
            Input::Timer(TimerId(1)),
        ];
        let outputs = inputs.map(|input| self.node.handle(now, input).expect("storage works"));
        outputs
            .into_iter()
            .flatten()
            .find_map(|output| match output {
                Output::BuildBlock(proposal) => Some(*proposal),
                _ => None,
            })
    }

    /// Has the next proposer include transactions whatever the mempool's policy is; returns the code of a rejection.
    pub(super) fn force(&mut self, transactions: &[&Transaction]) -> Result<(), String> {
        let proposal = (0..20)
            .find_map(|_| self.next_proposal())
            .expect("an online proposer");
        let now = self.now();
        let first = transactions.iter().copied().cloned().collect();
        let unsealed = self
            .node
            .proposal(&proposal, Payer::new().script(), first)
            .expect("the same tip");
        let seal = self.author.reveal(&proposal.seal).expect("a known key");
        let signer = self.author.signer(&seal.key).expect("a known key");
        let block = signer.seal(&unsealed.block, &seal, &self.author.spec.chain_id().0);
        submit(&mut self.node, &block, now).map_err(|refusal| refusal.code)?;
        self.blocks.push(block);
        Ok(())
    }
}
