//! Diagnoses files that contain no block or are truncated.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use crate::files::{KEY_FILE, read_key};
use crate::{FRAME_HEADER_SIZE, MAGIC, ReadError, Report};

/// The number of bytes inspected: the frame header and block header of the first block.
const HEAD_SIZE: usize = FRAME_HEADER_SIZE + 80;
/// The position of the first block's parent hash, which is all zeros in the genesis block.
const PARENT: std::ops::Range<usize> = FRAME_HEADER_SIZE + 4..FRAME_HEADER_SIZE + 36;

/// The signatures of archives and other file types, each with its description.
const KINDS: [(&[u8], &str); 8] = [
    (&[0x1f, 0x8b], "compressed with gzip: unpack it first"),
    (b"PK\x03\x04", "a zip archive: unpack it first"),
    (
        &[0x28, 0xb5, 0x2f, 0xfd],
        "compressed with zstd: unpack it first",
    ),
    (b"\xfd7zXZ", "compressed with xz: unpack it first"),
    (b"BZh", "compressed with bzip2: unpack it first"),
    (b"7z\xbc\xaf", "a 7z archive: unpack it first"),
    (
        b"SYNDSNAP",
        "a snapshot: import it with `synod-node snapshot load`",
    ),
    (
        b"SQLite format 3\0",
        "a database: to use a copy of a node's database, put it in its own data directory",
    ),
];

/// The magics of Bitcoin's public networks.
const NETWORKS: [([u8; 4], &str); 4] = [
    ([0xf9, 0xbe, 0xb4, 0xd9], "Bitcoin's main network"),
    ([0x0b, 0x11, 0x09, 0x07], "Bitcoin's testnet3"),
    ([0x1c, 0x16, 0x3f, 0x28], "Bitcoin's testnet4"),
    ([0x0a, 0x03, 0xcf, 0x40], "Bitcoin's signet"),
];

/// Why a file could not be read completely, as one sentence.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Fault {
    /// It has no bytes.
    #[error("{0} is empty")]
    Empty(PathBuf),
    /// It is a file of another kind.
    #[error("{path} is {kind}")]
    OtherKind {
        /// The file.
        path: PathBuf,
        /// What it is.
        kind: &'static str,
    },
    /// Its blocks belong to one of Bitcoin's public networks.
    #[error("{path} holds blocks of {network}, which is not supported")]
    OtherNetwork {
        /// The file.
        path: PathBuf,
        /// The network.
        network: &'static str,
    },
    /// Its blocks are obfuscated, and `xor.dat` is missing.
    #[error(
        "no block of {0} can be read: Bitcoin Core masks its block files with the key in xor.dat; \
         copy that file beside it"
    )]
    NoKey(PathBuf),
    /// Its blocks are masked with another key.
    #[error(
        "no block of {0} can be read with the key in xor.dat beside it: check that both are from the same node"
    )]
    OtherKey(PathBuf),
    /// Nothing in it is a block.
    #[error("{0} is not a block file")]
    NoBlocks(PathBuf),
    /// It ends within a block.
    #[error("{path} ends within a block that begins at byte {offset}: it was cut off")]
    Torn {
        /// The file.
        path: PathBuf,
        /// The position of the block's frame.
        offset: u64,
    },
}

/// Returns the fault of a fully read file. `is_alone` means that no other file had a block either.
///
/// Core preallocates block files, so one of several may still be empty.
pub(crate) fn of_report(
    path: &Path,
    report: &Report,
    is_alone: bool,
) -> Result<Option<Fault>, ReadError> {
    if let Some(torn) = report.torn {
        return Ok(Some(Fault::Torn {
            path: path.to_owned(),
            offset: torn.offset,
        }));
    }
    if report.blocks > 0 {
        return Ok(None);
    }
    let mut head = Vec::new();
    let read = File::open(path).and_then(|it| it.take(HEAD_SIZE as u64).read_to_end(&mut head));
    read.map_err(|source| ReadError::Io {
        path: path.to_owned(),
        source,
    })?;
    if !is_alone && head.iter().all(|byte| *byte == 0) {
        return Ok(None);
    }
    of_head(path, head).map(Some)
}

fn of_head(path: &Path, mut head: Vec<u8>) -> Result<Fault, ReadError> {
    let path = path.to_owned();
    if head.is_empty() {
        return Ok(Fault::Empty(path));
    }
    if let Some(&(_, kind)) = KINDS.iter().find(|(start, _)| head.starts_with(start)) {
        return Ok(Fault::OtherKind { path, kind });
    }
    let network = |head: &[u8]| NETWORKS.iter().find(|(magic, _)| head.starts_with(magic));
    let found = network(&head).copied();
    let key = if found.is_none() {
        read_key(&path)?
    } else {
        None
    };
    if let Some(key) = key {
        key.apply(0, &mut head);
    }
    if let Some((_, network)) = found.or_else(|| network(&head).copied()) {
        return Ok(Fault::OtherNetwork { path, network });
    }
    Ok(match key {
        Some(_) => Fault::OtherKey(path),
        None if is_masked(&path, &head) => Fault::NoKey(path),
        None => Fault::NoBlocks(path),
    })
}

/// Returns whether a file without a key looks like one of Core's that needs it: by its name, or because
/// the zeros of the first block's parent repeat the key.
fn is_masked(path: &Path, head: &[u8]) -> bool {
    let name = path.file_name().and_then(|name| name.to_str());
    let is_cores = name.is_some_and(|name| name.starts_with("blk") && name.ends_with(".dat"));
    let has_key_file = path.with_file_name(KEY_FILE).exists();
    let repeats = head.get(PARENT).is_some_and(|parent| {
        parent[..24] == parent[8..] && head[..MAGIC.len()].iter().any(|byte| *byte != 0)
    });
    !has_key_file && (is_cores || repeats) && head.iter().any(|byte| *byte != 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BlockFileWriter, BlockFiles, XorKey};

    /// Writes a file and reads it; returns how many blocks it gave and what was wrong.
    fn read(directory: &Path, name: &str, bytes: &[u8]) -> (usize, Vec<String>) {
        let path = directory.join(name);
        std::fs::write(&path, bytes).expect("written");
        let mut import = BlockFiles::find(&path).expect("found").read();
        let blocks = import.by_ref().filter(Result::is_ok).count();
        let faults = import.faults().expect("readable");
        (blocks, faults.iter().map(ToString::to_string).collect())
    }

    fn framed(key: Option<XorKey>) -> Vec<u8> {
        let mut writer = BlockFileWriter::new(Vec::new(), key);
        // A genesis block's parent is all zeros, and so is its count of transactions here.
        for byte in [0, 7] {
            let mut raw = vec![byte; 200];
            raw[..4].copy_from_slice(&[1, 0, 0, 0]);
            raw[80..].fill(0);
            raw.truncate(81);
            writer.write(&raw).expect("written");
        }
        writer.finish().expect("finished")
    }

    #[test]
    fn files_as_people_have_them_are_told_apart() {
        let dir = tempfile::tempdir().expect("a directory");
        let whole = framed(None);
        assert_eq!(read(dir.path(), "whole.dat", &whole), (2, Vec::new()));
        let masked = framed(XorKey::new([1, 2, 3, 4, 5, 6, 7, 8]));
        let main = [&[0xf9, 0xbe, 0xb4, 0xd9][..], &whole[4..81]].concat();
        for (name, bytes, blocks, expected) in [
            ("empty.dat", &[][..], 0, "is empty"),
            ("a.dat.gz", &[0x1f, 0x8b, 8, 0], 0, "gzip: unpack it first"),
            ("text", b"hello", 0, "is not a block file"),
            ("zeros", &[0; 300], 0, "is not a block file"),
            ("main.dat", &main, 0, "blocks of Bitcoin's main network"),
            ("masked", &masked, 0, "copy that file beside it"),
            ("blk00007.dat", &masked[91..], 0, "copy that file beside it"),
            (
                "cut.dat",
                &whole[..whole.len() - 1],
                1,
                "ends within a block that begins at byte 89: it was cut off",
            ),
        ] {
            let (found, faults) = read(dir.path(), name, bytes);
            assert_eq!((found, faults.len()), (blocks, 1), "{name}: {faults:?}");
            assert!(
                faults[0].contains(name) && faults[0].contains(expected),
                "{faults:?}"
            );
        }
        std::fs::write(dir.path().join(KEY_FILE), [9; 8]).expect("written");
        let (_, faults) = read(dir.path(), "masked", &masked);
        assert!(
            faults[0].contains("check that both are from the same node"),
            "{faults:?}"
        );
        std::fs::write(dir.path().join(KEY_FILE), [1, 2, 3, 4, 5, 6, 7, 8]).expect("written");
        assert_eq!(read(dir.path(), "masked", &masked), (2, Vec::new()));
    }

    #[test]
    fn space_that_is_set_aside_is_no_fault_beside_blocks() {
        let dir = tempfile::tempdir().expect("a directory");
        std::fs::write(dir.path().join("blk00000.dat"), framed(None)).expect("written");
        std::fs::write(dir.path().join("blk00001.dat"), [0; 500]).expect("written");
        let mut import = BlockFiles::find(dir.path()).expect("found").read();
        assert_eq!(import.by_ref().count(), 2);
        assert_eq!(import.faults().expect("readable"), []);
    }
}
