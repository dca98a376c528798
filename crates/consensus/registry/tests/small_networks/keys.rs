//! The keys of a small network, and the blocks and votes that they make.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use k256::schnorr::SigningKey;
use synod_engine::Proposal;
use synod_primitives::{
    Amount, Block, Header, Height, MerkleRoot, OutPoint, Script, Transaction, TxIn, TxOut, Witness,
    sha256,
};
use synod_seal::{DelegateHash, SEALED_BITS, Seal, SealKey, UnsealedHeader, Vote, VoteLink};

/// Five founders and four later candidates.
pub(crate) static KEYS: LazyLock<Vec<Key>> = LazyLock::new(|| (1..=9).map(Key::new).collect());

/// Whether a key that seals also votes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Voting {
    Always,
    /// It has the watermarks of a restore (ADR 32): a height under `dpos`, and an epoch under `pos`.
    Restored {
        height: Height,
        epoch: u64,
    },
    /// It withholds its votes on purpose. Under `dpos`, each block declares its own height as sealed before.
    Never,
}

impl Voting {
    /// Returns the least `previously_sealed` that the key's `dpos` block of this height declares.
    pub(crate) fn declared(self, block: Height) -> Height {
        match self {
            Self::Always => Height::GENESIS,
            Self::Restored { height, .. } => height,
            Self::Never => block,
        }
    }

    /// Returns whether the key signs a `pos` vote from one epoch to another.
    pub(crate) fn signs(self, source: u64, target: u64) -> bool {
        match self {
            Self::Always => true,
            Self::Restored { epoch, .. } => source + 1 >= epoch && target > epoch,
            Self::Never => false,
        }
    }
}

pub(crate) struct Key {
    secret: SigningKey,
    pub(crate) public: SealKey,
    pub(crate) delegate: DelegateHash,
    pub(crate) anchor: [u8; 32],
    /// The reveal after each element of its hash chain.
    reveals: BTreeMap<[u8; 32], [u8; 32]>,
}

impl Key {
    fn new(seed: u8) -> Self {
        let secret = SigningKey::from_slice(&[seed; 32]).expect("a valid secret");
        let public = SealKey(secret.verifying_key().to_bytes().into());
        let mut reveals = BTreeMap::new();
        let anchor = (0..10_000).fold([seed; 32], |element, _| {
            let hash = sha256(&element);
            reveals.insert(hash, element);
            hash
        });
        Self {
            secret,
            public,
            delegate: public.delegate_hash(),
            anchor,
            reveals,
        }
    }

    pub(crate) fn vote(&self, link: VoteLink, chain_id: &[u8; 32]) -> Vote {
        let signature = self.secret.sign_raw(&link.digest(chain_id), &[0; 32]);
        Vote {
            link,
            key: self.public,
            signature: signature.expect("a valid key signs").to_bytes(),
        }
    }

    pub(crate) fn seal(&self, proposal: &Proposal, height: Height) -> Block {
        let mut proposal = proposal.clone();
        // A caretaker has no anchor, and starts a new hash chain.
        let mut renewed = [0; 32];
        renewed[..8].copy_from_slice(&proposal.seal.slot.0.to_le_bytes());
        proposal.seal.reveal = *self.reveals.get(&proposal.seal.reveal).unwrap_or(&renewed);
        block(&proposal, height)
    }
}

/// Returns the position of a key in [`KEYS`].
pub(crate) fn index_of(delegate: DelegateHash) -> usize {
    let index = KEYS.iter().position(|key| key.delegate == delegate);
    index.expect("one of the keys")
}

/// Builds a block with only a coinbase. Its seal has no signature, which engines check before a block is stored.
pub(crate) fn block(proposal: &Proposal, height: Height) -> Block {
    let [low, high, ..] = height.0.to_le_bytes();
    let script_sig = match height.0 {
        0..=16 => vec![0x50 + low],
        17..=127 => vec![1, low],
        _ => vec![2, low, high],
    };
    let input = TxIn {
        prevout: OutPoint::NULL,
        script_sig: Script::new(script_sig),
        sequence: u32::MAX,
        witness: Witness::EMPTY,
    };
    let commitment = TxOut {
        value: Amount::ZERO,
        script_pubkey: Script::new([&[0x6a, 0x24, 0xaa, 0x21, 0xa9, 0xed][..], &[0; 32]].concat()),
    };
    let header = Header {
        version: 0x2000_0000,
        previous_block_hash: proposal.parent,
        merkle_root: MerkleRoot::from_bytes([0; 32]),
        time: proposal.time,
        bits: SEALED_BITS,
        nonce: 0,
    };
    let coinbase = Transaction::new(2, vec![input], vec![commitment], 0);
    let seal: &Seal = &proposal.seal;
    let unsealed = UnsealedHeader::new(header, &coinbase, Vec::new(), seal).expect("a template");
    let (header, coinbase) = unsealed.seal([0; 64]).expect("a nonce");
    Block::new(header, vec![coinbase])
}
