//! The cold wallet's program on a directory of its own, and a payment for it to sign.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use assert_cmd::Command;
use serde_json::Value;
use synod_wallet_core::{
    NETWORK,
    bdk_wallet::{
        KeychainKind, Update,
        bitcoin::{
            Amount, BlockHash, FeeRate, OutPoint, Transaction, TxIn, TxOut, Txid, absolute,
            constants::genesis_block, hashes::Hash, transaction::Version,
        },
        chain::{BlockId, CheckPoint, ConfirmationBlockTime, TxUpdate},
    },
    descriptors::Descriptors,
    psbt,
    wallet::{Funding, Payment, Recipient, Wallet},
    watch_only::WatchOnly,
};

pub(crate) const ABOUT: &str =
    "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";

/// A wallet directory with one password file; the program runs without a terminal.
pub(crate) struct ColdProgram {
    directory: tempfile::TempDir,
}

impl ColdProgram {
    pub(crate) fn new() -> Self {
        let directory = tempfile::tempdir().expect("temporary directory");
        fs::write(directory.path().join("password"), "right\nignored").expect("file");
        fs::write(directory.path().join("seed"), ABOUT).expect("file");
        Self { directory }
    }

    pub(crate) fn with_wallet(kind: &str) -> Self {
        let program = Self::new();
        let seed = program.path("seed");
        program.ok(&[
            "create",
            "vault",
            "--type",
            kind,
            "--recover",
            "--seed-file",
            seed.to_str().expect("text"),
        ]);
        program
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub(crate) fn bare(&self, words: &[&str]) -> Command {
        let mut command = Command::cargo_bin("synod-wallet-cold").expect("built");
        command
            .env_clear()
            .current_dir(self.directory.path())
            .arg("--dir")
            .arg(self.path("wallets"))
            .args(words);
        command
    }

    pub(crate) fn command(&self, words: &[&str]) -> Command {
        let mut command = self.bare(words);
        command.arg("--password-file").arg(self.path("password"));
        command
    }

    /// Runs with `--json`, expects success and returns the data.
    pub(crate) fn ok(&self, words: &[&str]) -> Value {
        synod_wallet_testing::ok(self.command(words))
    }

    /// Runs with `--json`, expects this exit code and returns the error's code.
    pub(crate) fn fails(&self, words: &[&str], exit: i32) -> String {
        synod_wallet_testing::fails(self.command(words), exit)
    }
}

/// The hot side, in memory: a watching wallet with one confirmed coin.
fn funded(descriptors: &Descriptors) -> Wallet {
    let mut wallet = Wallet::create(descriptors).expect("wallet");
    let script = wallet.new_address().address.script_pubkey();
    let transaction = Transaction {
        version: Version::TWO,
        lock_time: absolute::LockTime::ZERO,
        input: vec![TxIn {
            previous_output: OutPoint::new(Txid::hash(b"x"), 0),
            ..TxIn::default()
        }],
        output: vec![TxOut {
            value: Amount::from_sat(1_000_000),
            script_pubkey: script,
        }],
    };
    let blocks = [
        BlockId {
            height: 0,
            hash: genesis_block(NETWORK).block_hash(),
        },
        BlockId {
            height: 10,
            hash: BlockHash::hash(b"10"),
        },
    ];
    let anchor = ConfirmationBlockTime {
        block_id: blocks[1],
        confirmation_time: 1,
    };
    let mut update = TxUpdate::default();
    update.anchors.insert((anchor, transaction.compute_txid()));
    update.txs.push(Arc::new(transaction));
    let chain = CheckPoint::from_block_ids(blocks).expect("ascending");
    let update = Update {
        tx_update: update,
        chain: Some(chain),
        ..Update::default()
    };
    wallet.apply(update, 1_700_000_000).expect("connects");
    wallet
}

/// Writes a payment of so many satoshis at so many sat/vB, as the hot side would.
pub(crate) fn write_payment(program: &ColdProgram, name: &str, (sat, rate): (u64, u32)) -> PathBuf {
    program
        .command(&["export", "watch-only", "--force", "-o", "watch.json"])
        .assert()
        .success();
    let watch = fs::read_to_string(program.path("watch.json")).expect("file");
    let descriptors = WatchOnly::parse(&watch)
        .expect("valid")
        .descriptors()
        .expect("valid");
    let wallet = funded(&descriptors);
    let address = descriptors
        .address_at(KeychainKind::External, 900)
        .expect("address");
    let foreign = synod_wallet_core::keys::AccountKeys::from_seed(&[9; 32], descriptors.kind(), 0)
        .expect("keys");
    let to = foreign
        .descriptors()
        .address_at(KeychainKind::External, 0)
        .expect("address");
    assert_ne!(to, address);
    let payment = Payment {
        recipients: vec![Recipient {
            address: to,
            amount: Some(Amount::from_sat(sat)),
            reference: None,
        }],
        fee_rate: FeeRate::from_sat_per_vb_u32(rate),
        reserved: Vec::new(),
        funding: Funding::default(),
    };
    let psbt = wallet.build_payment(&payment).expect("built");
    let path = program.path(name);
    fs::write(&path, psbt::encode_binary(&psbt)).expect("file");
    path
}

pub(crate) fn text(path: &Path) -> &str {
    path.to_str().expect("text")
}
