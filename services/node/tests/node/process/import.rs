//! Importing block files: what is wrong with a block, and what a kill leaves.

use std::path::Path;

use bytes::Bytes;
use serde_json::Value;
use synod_blockfile::{BlockFileWriter, XorKey};
use synod_fixtures::{Kind, Plan, build, with_transactions};
use synod_primitives::{Block, Height, Transaction, TxIn, Witness};

use crate::process::support::{Data, program, program_on, stderr, tool};

fn plan() -> Plan {
    Plan {
        keys: 5,
        fan_outs: 4,
        coins_per_fan_out: 60,
        payment_blocks: 6,
        payments_per_block: 84,
        ..Plan::reference(Kind::P2wpkh)
    }
}

fn blocks() -> Vec<Bytes> {
    let mut blocks = Vec::new();
    build(&plan(), |block| {
        blocks.push(block.raw().clone());
        Ok(())
    })
    .expect("the plan holds");
    blocks
}

fn write(file: &Path, blocks: &[Bytes]) {
    write_with(file, blocks, None);
}

fn write_with(file: &Path, blocks: &[Bytes], key: Option<XorKey>) {
    let output = std::fs::File::create_new(file).expect("a new file");
    let mut writer = BlockFileWriter::new(output, key);
    for block in blocks {
        writer.write(block).expect("written");
    }
    writer.finish().expect("written");
}

/// Imports a whole file with so many threads; returns the report and standard error.
fn import(data: &Path, file: &Path, threads: &str) -> (Value, String) {
    let (code, report, error) = try_import(data, file, threads);
    assert_eq!(code, Some(0), "{error}");
    (report, error)
}

/// Imports with so many threads; returns the exit code, the report and standard error.
fn try_import(data: &Path, file: &Path, threads: &str) -> (Option<i32>, Value, String) {
    let file = file.to_str().expect("UTF-8");
    let output = tool(data, &["import", file, "--json", "--threads", threads]);
    let report = serde_json::from_slice(&output.stdout).unwrap_or_default();
    (output.status.code(), report, stderr(&output))
}

/// The bytes of all files in a directory; none while it is not there.
fn size_of_files(directory: &Path) -> u64 {
    let files = std::fs::read_dir(directory).into_iter().flatten().flatten();
    files
        .filter_map(|file| file.metadata().ok())
        .map(|file| file.len())
        .sum()
}

/// The block with one bit of one signature changed, and a commitment and root that fit it.
fn with_wrong_signature(raw: &Bytes, height: u32) -> Bytes {
    let block = Block::decode(raw).expect("a block");
    let mut transactions = block.transactions()[1..].to_vec();
    let changed = &mut transactions[20];
    let mut inputs: Vec<TxIn> = changed.inputs().to_vec();
    let mut items: Vec<Vec<u8>> = inputs[0].witness.iter().map(<[u8]>::to_vec).collect();
    items[0][40] ^= 1;
    inputs[0].witness = Witness::from_items(&items);
    *changed = Transaction::new(2, inputs, changed.outputs().to_vec(), 0);
    let bad = with_transactions(&block, Height(height), transactions);
    bad.expect("a nonce").raw().clone()
}

#[test]
fn an_import_stops_at_the_invalid_block_with_any_number_of_threads() {
    let mut blocks = blocks();
    let place = blocks.len() - 3;
    let height = u32::try_from(place + 1).expect("a short chain");
    blocks[place] = with_wrong_signature(&blocks[place], height);
    let below = Block::decode(&blocks[place - 1]).expect("a block").hash();
    for threads in ["1", "2", "3"] {
        let data = Data::new();
        let file = data.beside("blk00000.dat");
        write(&file, &blocks);
        let (code, report, error) = try_import(&data.path(), &file, threads);
        assert_eq!(code, Some(1), "not all of the file is on the chain");
        assert!(
            error.contains(&format!("{place} blocks were imported and stay")),
            "{error}"
        );
        assert_eq!(report["height"], place, "{report}");
        assert_eq!(report["best_block_hash"], below.to_string());
        assert_eq!(report["blocks"], place);
        assert!(
            error.contains("mandatory-script-verify-flag-failed"),
            "{error}"
        );
    }
}

#[test]
fn an_import_that_is_killed_repeatedly_stays_consistent_and_completes() {
    let blocks = blocks();
    let tip = Block::decode(&blocks[blocks.len() - 1]).expect("a block");
    let data = Data::new();
    let file = data.beside("blk00000.dat");
    write(&file, &blocks);
    let mut command = program_on(&data.path(), &["import", file.to_str().expect("UTF-8")]);
    for written in [1, 300_000, 600_000, 900_000, 1_200_000] {
        let mut child = command.spawn().expect("the program starts");
        while size_of_files(&data.path()) < written
            && child.try_wait().expect("a process of this test").is_none()
        {
            std::thread::yield_now();
        }
        child.kill().expect("a process of this test");
        child.wait().expect("a process of this test");
        let verified = tool(&data.path(), &["verify"]);
        // It may have been killed before there was a database.
        let has_begun = !stderr(&verified).contains("there is no database");
        assert!(
            verified.status.success() || !has_begun,
            "{}",
            stderr(&verified)
        );
    }
    let (report, _) = import(&data.path(), &file, "2");
    assert_eq!(report["height"], blocks.len());
    assert_eq!(report["best_block_hash"], tip.hash().to_string());
}

#[test]
fn complete_blocks_of_a_truncated_file_are_imported_and_the_truncation_is_reported() {
    let blocks = blocks();
    let data = Data::new();
    let file = data.beside("blk00000.dat");
    write(&file, &blocks);
    let whole = std::fs::read(&file).expect("a file");
    std::fs::write(&file, &whole[..whole.len() - 10]).expect("written");
    let (code, report, error) = try_import(&data.path(), &file, "1");
    assert_eq!(code, Some(1));
    assert!(error.contains("ends within a block"), "{error}");
    let there = format!("{} blocks were imported and stay", blocks.len() - 1);
    assert!(error.contains(&there), "{error}");
    assert_eq!(report["height"], blocks.len() - 1, "{report}");

    // The whole file brings the rest; once more it has nothing new, and nothing is wrong.
    std::fs::write(&file, &whole).expect("written");
    assert_eq!(import(&data.path(), &file, "1").0["blocks"], 1);
    assert_eq!(import(&data.path(), &file, "1").0["blocks"], 0);

    let later = data.beside("blk00001.dat");
    write(&later, &blocks[50..]);
    let (code, report, error) = try_import(&data.beside("new"), &later, "1");
    assert_eq!((code, &report["height"]), (Some(1), &0.into()));
    assert!(error.contains("is an earlier file missing?"), "{error}");
}

#[test]
fn input_without_blocks_of_the_network_is_refused_and_creates_no_data_directory() {
    let blocks = blocks();
    let data = Data::new();
    let core = data.beside("core/blocks");
    std::fs::create_dir_all(&core).expect("a directory");
    let key = [1, 2, 3, 4, 5, 6, 7, 8];
    write_with(&core.join("blk00000.dat"), &blocks, XorKey::new(key));
    let file = |name: &str, bytes: &[u8]| {
        let path = data.beside(name);
        std::fs::write(&path, bytes).expect("written");
        path
    };
    let plain = data.beside("plain.dat");
    write(&plain, &blocks);
    let empty = data.beside("directory");
    std::fs::create_dir(&empty).expect("a directory");
    for (path, expected) in [
        (file("empty.dat", b""), "is empty"),
        (file("blocks.gz", &[0x1f, 0x8b, 8, 0, 0]), "unpack it first"),
        (file("letter.txt", b"Dear node"), "is not a block file"),
        (empty, "there is no blk*.dat"),
        (data.beside("absent"), "absent"),
        (data.beside("core"), "the key in xor.dat"),
    ] {
        let (code, _, error) = try_import(&data.path(), &path, "1");
        assert_eq!(code, Some(1), "{path:?}");
        assert!(error.contains(expected), "{path:?}: {error}");
        assert!(!data.path().exists(), "{path:?}");
    }
    let other = program(&["import", plain.to_str().expect("UTF-8")])
        .args(["--network", "devnet", "--data"])
        .arg(data.path())
        .output()
        .expect("the program starts");
    assert_eq!(other.status.code(), Some(1));
    assert!(
        stderr(&other).contains("another network"),
        "{}",
        stderr(&other)
    );
    assert!(!data.path().exists());

    // With its key, Core's own data directory is read.
    std::fs::write(core.join("xor.dat"), key).expect("written");
    let (report, _) = import(&data.path(), &data.beside("core"), "1");
    assert_eq!(report["height"], blocks.len());
}
