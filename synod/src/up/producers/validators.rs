//! The validators of a network: each with its key file, its protection and a listener.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use synod_api::endpoints::TokenEndpoint;
use synod_primitives::hex;
use synod_service::DataDir;
use synod_service::atomic_file::private;
use synod_validator::keys::{KeyFile, Passphrase, SealingKey, passphrase};
use synod_validator::protection::{
    Protection, ProtectionError, ProtectionOptions, ProtectionPaths,
};
use synod_validator::signer::{LocalSigner, Signer};
use synod_validator::{Clock, NodeEndpoint, ValidatorConfig};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

use super::context::ProducersContext;
use crate::data_dir::layout::{PASSPHRASE_FILE, VALIDATORS};
use crate::data_dir::{secrets, token};
use crate::up::network::sealing::{Sealing, validator_name};
use crate::up::ports::listeners::url;
use crate::up::services::group::Group;

/// Where `synod-validator` has its key files in a data directory.
const KEYS: &str = "keys";
/// Random bytes of the passphrase.
const PASSPHRASE_BYTES: usize = 16;

/// Starts a validator for each key of the network; returns their URLs and tokens.
///
/// # Errors
/// A key or its protection is missing or of another network, or a directory cannot be used.
pub(in crate::up) async fn start(
    context: &ProducersContext<'_>,
    sealing: &Sealing,
    listeners: Vec<TcpListener>,
    group: &mut Group,
) -> Result<Vec<TokenEndpoint>> {
    let folder = context.data.join(VALIDATORS);
    private::create_directory(&folder).with_context(|| format!("creating {}", folder.display()))?;
    let passphrase = load_passphrase(&folder.join(PASSPHRASE_FILE))?;
    let at_once = std::thread::available_parallelism().map_or(1, usize::from);
    let permits = Arc::new(Semaphore::new(at_once));
    let mut opening = Vec::new();
    for (number, key) in (1..).zip(&sealing.validators) {
        let files = ValidatorFiles {
            folder: folder.join(number.to_string()),
            chain_id: context.network.spec.chain_id().0,
            key: key.clone(),
            passphrase: passphrase.clone(),
            is_new_chain: context.is_new_chain,
            is_ephemeral: context.args.ephemeral,
        };
        opening.push(tokio::spawn(files.open(Arc::clone(&permits))));
    }
    let mut endpoints = Vec::new();
    for ((number, opened), listener) in (1..).zip(opening).zip(listeners) {
        let name = validator_name(number);
        let (data, signer) = opened.await?.with_context(|| name.clone())?;
        let token = token::of_service(context.data.path(), &data.join("token"))?;
        endpoints.push(TokenEndpoint {
            url: url(&listener)?,
            token: token.reveal().to_owned(),
        });
        let closing = signer.clone();
        let saved = &context.network.memory.saved.validators;
        let config = ValidatorConfig {
            resumes: saved.get(endpoints.len() - 1).cloned(),
            clock: Clock::from_wall(synod_node::clock::now_ms),
            data: (!context.args.ephemeral).then(|| data.path().to_owned()),
            payout: Some(context.payout.clone()),
            http: context.args.http_settings(),
            // The keys are of this directory alone, which is locked, and under protection that
            // goes with it.
            watch_slots: Some(0),
            // Else it would carry blocks and votes past a partition or a slow link.
            first_node_only: Arc::clone(&context.node_control.has_faults),
            // No host can be lost here, and a busy machine should not look like it.
            probe_interval: 2 * synod_service::upstreams::PROBE_INTERVAL,
            ..ValidatorConfig::new(nodes(context.nodes, number), Signer::Local(signer), token)
        };
        let stop = group.stop.clone();
        group.spawn(async move {
            let ended = synod_validator::run(config, listener, stop).await;
            // A snapshot copies its files next.
            let closed = closing.close().await;
            drop(data);
            ended.context(name.clone()).and(closed.context(name))
        });
    }
    Ok(endpoints)
}

/// All nodes, a different one first for each validator.
fn nodes(nodes: &[TokenEndpoint], number: usize) -> Vec<NodeEndpoint> {
    let mut endpoints: Vec<_> = nodes
        .iter()
        .map(|TokenEndpoint { url, token }| NodeEndpoint::with_token(url.clone(), token.clone()))
        .collect();
    let first = (number - 1) % endpoints.len().max(1);
    endpoints.rotate_left(first);
    endpoints
}

/// Reads the passphrase of the key files, or makes it.
fn load_passphrase(path: &Path) -> Result<Passphrase> {
    if !path.exists() {
        let mut random = [0; PASSPHRASE_BYTES];
        getrandom::fill(&mut random)
            .map_err(|error| anyhow::anyhow!("cannot get random bytes: {error}"))?;
        secrets::write_private(path, &hex::encode(random))?;
    }
    Ok(passphrase::read(Some(path))?)
}

/// A validator's data directory, and the key to store in it.
struct ValidatorFiles {
    folder: PathBuf,
    chain_id: [u8; 32],
    key: SealingKey,
    passphrase: Passphrase,
    is_new_chain: bool,
    /// Whether no key file is written, which saves the key derivation: the key follows from the seed.
    is_ephemeral: bool,
}

impl ValidatorFiles {
    /// Opens the keys under their protection; makes both before the first slot.
    async fn open(self, permits: Arc<Semaphore>) -> Result<(DataDir, LocalSigner)> {
        // A key derivation takes a processor and much memory.
        let _permit = permits.acquire().await?;
        let data = DataDir::open(&self.folder)?;
        let folder = data.join(KEYS);
        let paths = ProtectionPaths::of_data(data.path());
        let files = KeyFile::read_all(&folder)?;
        let is_new = files.is_empty();
        let has_key = !is_new || self.is_ephemeral;
        // Security: once slots were sealed, keys without the record of what they signed could sign
        // it again.
        ensure!(
            self.is_new_chain || (has_key && Protection::chain_of(&paths)?.is_some()),
            "its key or slashing protection database is missing from {}; restore both, or start a new network",
            data.path().display()
        );
        let options = ProtectionOptions::default();
        let protection = Protection::open(&paths, self.chain_id, options).await?;
        if is_new {
            match protection.register(&self.key.public()).await {
                // A start was interrupted between the two.
                Ok(()) | Err(ProtectionError::KnownKey(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        let (own, passphrase) = (self.key, self.passphrase);
        let keys = tokio::task::spawn_blocking(move || -> Result<Vec<SealingKey>> {
            if is_new {
                if !has_key {
                    KeyFile::create(&folder, &own, &passphrase)?;
                }
                return Ok(vec![own]);
            }
            let is_own = |file: &KeyFile| file.header().public() == own.public();
            // Our own key follows from the seed; opening its file would cost a key derivation.
            let others = files.iter().filter(|file| !is_own(file));
            let others = others.map(|file| file.open(&passphrase));
            let mut keys = others.collect::<Result<Vec<_>, _>>()?;
            keys.extend(files.iter().any(is_own).then_some(own));
            Ok(keys)
        });
        Ok((data, LocalSigner::new(keys.await??, protection).await?))
    }
}
