//! The transactions that fill blocks.
//!
//! They are standard, and get their size from data in a tapscript, as inscriptions do. So a few of them fill a block,
//! and they add neither signatures to verify nor many outputs to index.
//!
//! A block template takes the highest fee rates first, and then whatever still fits. So there are four sizes, each paying
//! marginally more than the next smaller one and numerous enough to fill the gap that the larger one leaves. The last
//! gap is smaller than any payment.

use anyhow::{Context as _, Result};
use synod_wallet_core::bitcoin::hashes::Hash as _;
use synod_wallet_core::bitcoin::opcodes::all::{OP_DROP, OP_PUSHNUM_1};
use synod_wallet_core::bitcoin::script::{Builder, PushBytes};
use synod_wallet_core::bitcoin::secp256k1::constants::GENERATOR_X;
use synod_wallet_core::bitcoin::secp256k1::{Secp256k1, VerifyOnly, XOnlyPublicKey};
use synod_wallet_core::bitcoin::taproot::{LeafVersion, TaprootBuilder};
use synod_wallet_core::bitcoin::{
    Amount, OutPoint, ScriptBuf, Transaction, TxIn, TxOut, WPubkeyHash, Witness, absolute,
    transaction,
};

use crate::control::funding::MAX_DESCENDANTS;

/// The bytes of one push of padding.
const PUSH_BYTES: usize = 500;
/// The pushes of each size, and how many of it a block gets: about 95, 980, 9,800 and 97,800 vB.
const SIZES: [(usize, u32); 4] = [(0, 12), (7, 11), (77, 11), (775, 10)];
/// The most virtual bytes that descend from one funding transaction, which has up to 1,200 itself.
const MAX_GROUP_VB: u64 = 99_500;
/// The value of a filler's output, above the dust limit.
const OUTPUT: Amount = Amount::from_sat(400);

/// A transaction that still needs its coin.
pub(super) struct Filler {
    transaction: Transaction,
    /// The script of its coin.
    script: ScriptBuf,
    pub(super) size_vb: u64,
    fee: Amount,
}

impl Filler {
    /// Builds one without a fee; `number` makes its script unique.
    fn new(curve: &Secp256k1<VerifyOnly>, number: u16, pushes: usize) -> Result<Self> {
        let padding = [0; PUSH_BYTES];
        let padding = <&PushBytes>::try_from(&padding[..])?;
        let mut leaf = Builder::new().push_slice(number.to_le_bytes());
        for _ in 0..pushes {
            leaf = leaf.push_opcode(OP_DROP).push_slice(padding);
        }
        let leaf = leaf.push_opcode(OP_DROP).push_opcode(OP_PUSHNUM_1);
        let leaf = (leaf.into_script(), LeafVersion::TapScript);
        let tree = TaprootBuilder::new().add_leaf(0, leaf.0.clone())?;
        let tree = tree.finalize(curve, XOnlyPublicKey::from_slice(&GENERATOR_X)?);
        let tree = tree.ok().context("the script tree is incomplete")?;
        let control = tree.control_block(&leaf).context("the leaf is missing")?;
        let transaction = Transaction {
            version: transaction::Version::TWO,
            lock_time: absolute::LockTime::ZERO,
            input: vec![TxIn {
                witness: Witness::from_slice(&[leaf.0.into_bytes(), control.serialize()]),
                ..TxIn::default()
            }],
            output: vec![TxOut {
                value: OUTPUT,
                script_pubkey: ScriptBuf::new_p2wpkh(&WPubkeyHash::all_zeros()),
            }],
        };
        Ok(Self {
            size_vb: transaction.vsize() as u64,
            transaction,
            script: ScriptBuf::new_p2tr_tweaked(tree.output_key()),
            fee: Amount::ZERO,
        })
    }

    /// Returns the output that it spends.
    pub(super) fn coin(&self) -> TxOut {
        TxOut {
            value: self.fee + OUTPUT,
            script_pubkey: self.script.clone(),
        }
    }

    /// Completes it with the outpoint of [`Self::coin`].
    pub(super) fn spend(mut self, coin: OutPoint) -> Transaction {
        self.transaction.input[0].previous_output = coin;
        self.transaction
    }
}

/// Returns the fillers of some blocks, in groups that can each descend from one unconfirmed transaction.
///
/// # Errors
/// A script cannot be built, which would be a bug.
pub(super) fn plan(blocks: u32, sat_per_kvb: u64) -> Result<Vec<Vec<Filler>>> {
    let curve = Secp256k1::verification_only();
    let mut fillers = Vec::new();
    // The fee and the size whose ratio the next size exceeds.
    let mut lower = (sat_per_kvb, 1000);
    for (pushes, count) in SIZES {
        let (fee_sat, size_vb) = lower;
        for _ in 0..count * blocks {
            let mut filler = Filler::new(&curve, fillers.len().try_into()?, pushes)?;
            lower = (fee_sat * filler.size_vb / size_vb + 1, filler.size_vb);
            filler.fee = Amount::from_sat(lower.0);
            fillers.push(filler);
        }
    }
    let mut groups: Vec<Vec<Filler>> = Vec::new();
    for filler in fillers.into_iter().rev() {
        let has_space = |group: &&mut Vec<Filler>| {
            let size_vb: u64 = group.iter().map(|it| it.size_vb).sum();
            group.len() < MAX_DESCENDANTS && size_vb + filler.size_vb <= MAX_GROUP_VB
        };
        match groups.iter_mut().find(has_space) {
            Some(group) => group.push(filler),
            None => groups.push(vec![filler]),
        }
    }
    Ok(groups)
}
