//! A real wallet in memory, with its signers and a mempool that shares no code with the selection.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use synod_wallet_core::{
    NETWORK,
    bdk_wallet::{
        KeychainKind, Update,
        chain::{BlockId, CheckPoint, ConfirmationBlockTime, Merge as _},
    },
    bitcoin::{
        Address, Amount, BlockHash, FeeRate, OutPoint, Psbt, ScriptBuf, Sequence, Transaction,
        TxIn, TxOut, Txid, absolute::LockTime, constants::genesis_block, hashes::Hash as _,
        transaction::Version,
    },
    descriptors::Descriptors,
    keys::{AccountKeys, ScriptKind},
    psbt::{self, Context, Overrides, Review, Signer},
    signers::{SharedKeys, signer_key},
    wallet::{BuildError, ChangeSet, Funding, Package, Payment, Recipient, Wallet},
};

/// What payouts.md promises: of a chain of 25 transactions and 101,000 vB, 5 and 5,000 stay free.
pub(super) const ROOM: (usize, u64) = (25 - 5, 101_000 - 5000);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Hot(ScriptKind),
    WatchOnly(ScriptKind),
    /// Two of three.
    Multisig(ScriptKind),
}

/// Confirmed coins: groups of a count, a value and the number of outputs of each transaction.
pub(super) type Coins = &'static [(usize, u64, usize)];

/// The unconfirmed or frozen coins that the wallet has besides its `Coins`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Extra {
    Nothing,
    /// Change at the end of so many unconfirmed payments, each of about this size, at the queue's rate.
    Chain(usize, usize),
    /// The output of an unconfirmed consolidation at 1 sat/vB.
    Consolidation,
    /// The same, and the smaller change of a small payment at that rate.
    ConsolidationAndChange,
    Incoming,
    Frozen,
}

/// The fee rate and the cap, in sat/vB.
pub(super) type Fees = (u32, Option<u32>);

#[derive(Debug, Clone, Copy)]
pub(super) struct Setup {
    pub(super) kind: Kind,
    pub(super) coins: Coins,
    pub(super) extra: Extra,
    pub(super) fees: Fees,
}

pub(super) struct World {
    pub(super) wallet: Wallet,
    pub(super) setup: Setup,
    descriptors: Descriptors,
    stored: ChangeSet,
    frozen: Vec<OutPoint>,
    mempool: BTreeMap<Txid, Transaction>,
    /// The number of deposits, which makes their txids differ.
    deposits: u32,
}

impl World {
    pub(super) fn new(setup: Setup) -> Self {
        let descriptors = match setup.kind {
            Kind::Hot(kind) | Kind::WatchOnly(kind) => keys(kind).descriptors(),
            Kind::Multisig(kind) => {
                let keys = [1, 2, 3].map(|seed| signer_key(&[seed; 32], kind, 0).unwrap());
                Descriptors::of_signers(kind, 2, &keys).unwrap()
            }
        };
        let mut world = Self {
            wallet: Wallet::create(&descriptors).unwrap(),
            setup,
            descriptors,
            stored: ChangeSet::default(),
            frozen: Vec::new(),
            mempool: BTreeMap::new(),
            deposits: 0,
        };
        let script = world.own_address().script_pubkey();
        for &(count, sat, outputs) in setup.coins {
            for coins in vec![output(sat, &script); count].chunks(outputs) {
                world.deposit(coins.to_vec());
            }
        }
        world.add_extra(&script);
        world
    }

    fn add_extra(&mut self, script: &ScriptBuf) {
        let (extra, rate) = (self.setup.extra, u64::from(self.setup.fees.0));
        // The number of transactions, the size and fee rate of each, and the value of the last change.
        let chains = match extra {
            Extra::Nothing | Extra::Incoming => vec![],
            Extra::Frozen => vec![(0, 0, 0, 5_000_000)],
            Extra::Chain(count, size) => vec![(count, size, rate, 5_000_000)],
            Extra::Consolidation => vec![(1, 22_000, 1, 50_000_000)],
            Extra::ConsolidationAndChange => vec![(1, 22_000, 1, 50_000_000), (1, 141, 1, 400_000)],
        };
        let change = self
            .descriptors
            .script_at(KeychainKind::Internal, 0)
            .unwrap();
        let mut unconfirmed = Vec::new();
        for (count, size, rate, last_sat) in chains {
            let mut spend = transaction(
                OutPoint::null(),
                vec![output(0, &change), output(0, &ScriptBuf::new())],
            );
            spend.output[1].script_pubkey = vec![0x6a; size.saturating_sub(spend.vsize())].into();
            let fee = spend.vsize() as u64 * rate;
            let mut coin = self.deposit(vec![output(last_sat + count as u64 * fee, script)]);
            self.frozen.extend((extra == Extra::Frozen).then_some(coin));
            for left in (0..count as u64).rev() {
                spend.input[0].previous_output = coin;
                spend.output[0].value = Amount::from_sat(last_sat + left * fee);
                coin = OutPoint::new(spend.compute_txid(), 0);
                unconfirmed.push(spend.clone());
            }
        }
        self.mine();
        if extra == Extra::Incoming {
            unconfirmed.push(transaction(
                self.foreign_coin(),
                vec![output(5_000_000, script)],
            ));
        }
        for transaction in unconfirmed {
            self.broadcast(transaction);
        }
        self.wallet.set_frozen(self.frozen.clone());
    }

    fn foreign_coin(&mut self) -> OutPoint {
        self.deposits += 1;
        OutPoint::new(Txid::hash(&self.deposits.to_le_bytes()), 0)
    }

    /// Adds a deposit to the next block, and returns its first output.
    fn deposit(&mut self, outputs: Vec<TxOut>) -> OutPoint {
        let deposit = transaction(self.foreign_coin(), outputs);
        let txid = deposit.compute_txid();
        self.mempool.insert(txid, deposit);
        OutPoint::new(txid, 0)
    }

    pub(super) fn own_address(&self) -> Address {
        self.descriptors
            .address_at(KeychainKind::External, 0)
            .unwrap()
    }

    pub(super) fn broadcast(&mut self, transaction: Transaction) {
        self.mempool
            .insert(transaction.compute_txid(), transaction.clone());
        self.wallet.apply_unconfirmed(transaction, 1);
    }

    pub(super) fn mine(&mut self) {
        let block = |height: u32| BlockId {
            height,
            hash: match height {
                0 => genesis_block(NETWORK).block_hash(),
                _ => BlockHash::hash(&height.to_le_bytes()),
            },
        };
        let (mut update, height) = (Update::default(), self.wallet.height() + 1);
        let anchor = ConfirmationBlockTime {
            block_id: block(height),
            confirmation_time: 1,
        };
        for (txid, transaction) in std::mem::take(&mut self.mempool) {
            update.tx_update.anchors.insert((anchor, txid));
            update.tx_update.txs.push(Arc::new(transaction));
        }
        update.chain = CheckPoint::from_block_ids((0..=height).map(block)).ok();
        self.wallet.apply(update, 1).unwrap();
    }

    /// Returns a copy in which all is confirmed, with a further coin of this value.
    pub(super) fn after_block(&mut self, coin: Option<Amount>) -> Self {
        self.stored
            .merge(self.wallet.take_changes().unwrap_or_default());
        let mut copy = Self {
            wallet: Wallet::load(&self.descriptors, self.stored.clone()).unwrap(),
            descriptors: self.descriptors.clone(),
            stored: self.stored.clone(),
            frozen: self.frozen.clone(),
            mempool: self.mempool.clone(),
            ..*self
        };
        if let Some(value) = coin {
            copy.deposit(vec![output(
                value.to_sat(),
                &self.own_address().script_pubkey(),
            )]);
        }
        copy.mine();
        copy.wallet.set_frozen(self.frozen.clone());
        copy
    }

    pub(super) fn fee_rate(&self) -> FeeRate {
        FeeRate::from_sat_per_vb_u32(self.setup.fees.0)
    }

    pub(super) fn cap(&self) -> Option<FeeRate> {
        self.setup.fees.1.map(FeeRate::from_sat_per_vb_u32)
    }

    pub(super) fn is_psbt(&self) -> bool {
        !matches!(self.setup.kind, Kind::Hot(_))
    }

    pub(super) fn payment(&self, recipients: Vec<Recipient>) -> Payment {
        Payment {
            recipients,
            fee_rate: self.fee_rate(),
            reserved: Vec::new(),
            funding: Funding::default(),
        }
    }

    /// Applies the checks that an order applies before signing; returns the code of a refusal.
    pub(super) fn review(&self, built: Result<Psbt, BuildError>) -> Result<Review, &'static str> {
        let mut psbt = built.map_err(|it| it.code())?;
        self.descriptors.add_global_xpubs(&mut psbt);
        self.wallet
            .check_size(&psbt.unsigned_tx)
            .map_err(|it| it.code())?;
        if self.is_psbt() {
            self.wallet.check_psbt_size(&psbt).map_err(|it| it.code())?;
        }
        let context = Context {
            descriptors: Some(&self.descriptors),
            signed: &[],
            revealed: self.wallet.revealed(),
        };
        let mut review = psbt::review(psbt, context);
        self.wallet.review_ancestors(&mut review, false);
        match review.refusals(Overrides::default()).first() {
            Some(finding) => Err(finding.code()),
            None => Ok(review),
        }
    }

    pub(super) fn sign(&self, review: Review) -> Transaction {
        let approved = review.permit(Overrides::default()).unwrap();
        let signed = match self.setup.kind {
            Kind::Hot(kind) | Kind::WatchOnly(kind) => keys(kind).sign(approved),
            Kind::Multisig(_) => {
                let mut keys = SharedKeys::new(&self.descriptors);
                for seed in [1, 2] {
                    keys.add_seed(&[seed; 32]).unwrap();
                }
                keys.sign(approved)
            }
        };
        psbt::finalize(signed.unwrap().psbt).unwrap().1
    }

    fn ancestors(&self, transaction: &Transaction) -> BTreeSet<Txid> {
        let parents =
            BTreeSet::from_iter(transaction.input.iter().map(|it| it.previous_output.txid));
        let mut found = BTreeSet::new();
        for txid in parents
            .into_iter()
            .filter(|it| self.mempool.contains_key(it))
        {
            found.insert(txid);
            found.extend(self.ancestors(&self.mempool[&txid]));
        }
        found
    }

    /// Returns whether a transaction of this size leaves the promised room among its ancestors and their descendants.
    pub(super) fn leaves_room(&self, transaction: &Transaction, size_vb: u64) -> bool {
        let fits = |txids: BTreeSet<Txid>| {
            let sizes = txids.iter().map(|it| self.mempool[it].vsize() as u64);
            txids.len() < ROOM.0 && sizes.sum::<u64>() + size_vb <= ROOM.1
        };
        let ancestors = self.ancestors(transaction);
        let all = Vec::from_iter(
            self.mempool
                .iter()
                .map(|(txid, it)| (*txid, self.ancestors(it))),
        );
        let family = |root: &Txid| {
            let members = all
                .iter()
                .filter(|(txid, above)| txid == root || above.contains(root));
            members.map(|(txid, _)| *txid).collect()
        };
        ancestors.iter().map(family).all(fits) && fits(ancestors)
    }

    /// Returns what a transaction pays to lift its ancestors to the queue's rate.
    pub(super) fn ancestor_fee(&self, transaction: &Transaction) -> Amount {
        self.wallet
            .ancestor_fee(self.ancestors(transaction), self.fee_rate())
    }

    /// Returns an unconfirmed transaction with its unconfirmed ancestors.
    pub(super) fn package(&self, txid: Txid) -> Package {
        let txids = self
            .ancestors(&self.mempool[&txid])
            .into_iter()
            .chain([txid]);
        txids
            .map(|it| (it, self.wallet.cost(it).unwrap()))
            .collect()
    }
}

/// Returns an address of another wallet. Consecutive numbers give P2PKH, P2SH, P2WPKH, P2WSH and P2TR.
pub(super) fn foreign_address(number: usize) -> Address {
    let (prefix, length, suffix): (&[u8], _, &[u8]) = match number % 5 {
        0 => (&[0x76, 0xa9, 20], 20, &[0x88, 0xac]),
        1 => (&[0xa9, 20], 20, &[0x87]),
        2 => (&[0, 20], 20, &[]),
        3 => (&[0, 32], 32, &[]),
        _ => (&[0x51, 32], 32, &[]),
    };
    let script = ScriptBuf::from([prefix, &vec![7; length], suffix].concat());
    Address::from_script(&script, NETWORK).unwrap()
}

fn keys(kind: ScriptKind) -> AccountKeys {
    AccountKeys::from_seed(&[1; 32], kind, 0).unwrap()
}

fn output(sat: u64, script: &ScriptBuf) -> TxOut {
    TxOut {
        value: Amount::from_sat(sat),
        script_pubkey: script.clone(),
    }
}

fn transaction(previous_output: OutPoint, output: Vec<TxOut>) -> Transaction {
    Transaction {
        version: Version::TWO,
        lock_time: LockTime::ZERO,
        input: vec![TxIn {
            previous_output,
            sequence: Sequence::ENABLE_RBF_NO_LOCKTIME,
            ..TxIn::default()
        }],
        output,
    }
}
