//! Blocks that may have been signed, but that no node has received.
//!
//! Correctness: a delegate may not seal a second block at the same height and prevoted height, so
//! the chain halts if all delegates lose their block for one height. A `dpos` block is therefore
//! stored before it is signed. After a restart, slashing protection returns the same signature for
//! it.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::{fs, io};

use bytes::Bytes;
use synod_api::node::{Duties, SealDuty};
use synod_api::validator::ValidatorKey;
use synod_api::{HashHex, NodeClient};
use synod_primitives::{Block, tagged_hash};
use synod_seal::Seal;
use synod_service::atomic_file::{self, Mode, private};

use crate::data_files::UNSENT;
use crate::signer::Signer;

/// The seal duties whose blocks no node has accepted yet, by file name.
pub(crate) struct UnsentBlocks {
    directory: Option<PathBuf>,
    duties: BTreeMap<String, SealDuty>,
}

/// Decodes a duty; `None` if it is malformed.
pub(crate) fn decode(duty: &SealDuty) -> Option<(Block, Seal)> {
    let seal = Seal::decode(duty.seal.as_bytes()).ok()?;
    let block = Block::decode(&Bytes::copy_from_slice(duty.block.as_bytes())).ok()?;
    (seal.key.0 == duty.key.to_bytes() && seal.slot.0 == duty.slot).then_some((block, seal))
}

impl UnsentBlocks {
    /// Loads the duties that the last run left in the data directory. Unreadable files are skipped:
    /// a block is signed only after its file is complete.
    pub(crate) fn open(data: Option<PathBuf>) -> Self {
        let directory = data.map(|data| data.join(UNSENT));
        let files = directory.iter().flat_map(fs::read_dir).flatten().flatten();
        let duties = files
            .filter_map(|file| {
                serde_json::from_slice::<SealDuty>(&synod_input::read(file.path()).ok()?).ok()
            })
            .map(|duty| (Self::file_name(&duty), duty))
            .collect();
        Self { directory, duties }
    }

    /// Names a duty's file by its slot and a hash of its content. Nodes can request different
    /// blocks for one slot, and only slashing protection knows which one was signed.
    fn file_name(duty: &SealDuty) -> String {
        let id = tagged_hash(
            "synod/unsent",
            &[duty.seal.as_bytes(), duty.block.as_bytes()],
        );
        format!("{}-{}.json", duty.slot, HashHex::from_bytes(id))
    }

    /// Records a block that is about to be signed.
    pub(crate) async fn insert(&mut self, duty: &SealDuty, seal: &Seal) -> io::Result<()> {
        let name = Self::file_name(duty);
        if self.duties.contains_key(&name) {
            return Ok(());
        }
        if let Some(directory) = self.directory.clone().filter(|_| seal.mode.has_heights()) {
            let (path, json) = (directory.join(&name), serde_json::to_vec(duty)?);
            let write = move || {
                private::create_directory(&directory)?;
                atomic_file::replace(&path, &json, Mode::Private)
            };
            tokio::task::spawn_blocking(write).await??;
        }
        self.duties.insert(name, duty.clone());
        Ok(())
    }

    pub(crate) fn remove(&mut self, duty: &SealDuty) {
        let name = Self::file_name(duty);
        self.duties.remove(&name);
        if let Some(directory) = &self.directory {
            // If the removal fails, the next start merely posts the block again.
            let _ = fs::remove_file(directory.join(name));
        }
    }

    /// Handles the stored duties that the node no longer lists in `open`. If one is its key's last
    /// signed block, posts that block again. A duty is then deleted, unless a transient error calls
    /// for a retry.
    pub(crate) async fn resend(
        &mut self,
        node: &NodeClient,
        signer: &Signer,
        keys: &[ValidatorKey],
        open: &Duties,
    ) {
        for duty in self.duties.clone().into_values() {
            let key_and_slot = (duty.key, duty.slot);
            if open
                .seals
                .iter()
                .any(|it| (it.key, it.slot) == key_and_slot)
            {
                continue;
            }
            let is_last =
                |key: &ValidatorKey| (key.key, key.last_slot) == (duty.key, Some(duty.slot));
            if keys.iter().any(is_last)
                && let Some((block, seal)) = decode(&duty)
            {
                let is_transient = match signer
                    .seal_block(&open.chain_id.to_bytes(), &block, &seal)
                    .await
                {
                    Ok(sealed) => node
                        .submit_block(sealed.raw().clone())
                        .await
                        .is_err_and(|error| error.is_transient()),
                    Err(error) => !error.is_refusal(),
                };
                if is_transient {
                    continue;
                }
            }
            self.remove(&duty);
        }
    }
}
