//! `synod-node check-record`: verifies the proof of a record offline.

mod inclusion;
mod report;

use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use synod_api::HashHex;
use synod_api::records::{FullRecord, Record, RecordProof};
use synod_chainspec::ChainSpec;
use synod_node_core::TrustedMembers;
use synod_records::Payload;
use synod_script::{Address, Network};
use synod_seal::SealKey;

use self::inclusion::Included;
pub use self::report::{Effect, Report};
use super::check_finality::{decode_changes, named_members, read_response};
use super::doubt::Doubt;
use crate::config::NodeConfig;

/// The most bytes of a response: two previous transactions as large as a block, in hex, and the rest.
const MAX_BYTES: u64 = 20 << 20;

/// Verifies the response to a read with `proof=true`, for a store that `owner` is known to own.
///
/// # Errors
/// The file is no such response, or its proof is invalid under the network of the configuration.
pub fn run(config: &NodeConfig, owner: &str, file: &Path) -> Result<Report> {
    let owner =
        Address::parse(owner, Network::Regtest).with_context(|| format!("--owner {owner:?}"))?;
    let (spec, members) = (config.spec()?, named_members(config)?);
    let checked = read_response(file, MAX_BYTES).and_then(|text| {
        let record = serde_json::from_str(&text)
            .context("not a response of /v1/stores/{store}/record?proof=true")?;
        check(&spec, members.as_deref(), &owner, &record)
    });
    checked.with_context(|| file.display().to_string())
}

fn check(
    spec: &ChainSpec,
    members: Option<&[SealKey]>,
    owner: &Address,
    response: &FullRecord,
) -> Result<Report> {
    let record = &response.record;
    let changes = decode_changes(&response.member_changes)?;
    let from_spec = TrustedMembers::FromSpec(&changes);
    let members = members.map_or(from_spec, TrustedMembers::Named);
    let RecordProof { write, grant } = record
        .proof
        .as_deref()
        .context("the response has no proof: read the record again with proof=true")?;
    let write = Included::verify(spec, members, write).context("the write")?;
    // The grant may be older than the membership change that `members` follows.
    let mut grant = Included::verify(spec, members, grant)
        .or_else(|error| Included::verify(spec, from_spec, grant).map_err(|_| error))
        .context("the grant")?;
    if matches!(members, TrustedMembers::Named(_)) && grant.doubt == Some(Doubt::SingleKey) {
        grant.doubt = Some(Doubt::EarlyGrant);
    }
    check_write(record, &write)?;
    check_grant(&record.store, owner, &grant, &write)?;
    Ok(Report::new(spec, owner, record, &write, &grant))
}

/// Checks that the response describes the transaction.
fn check_write(record: &Record, write: &Included) -> Result<()> {
    let Payload::Batch { store, changes, .. } = &write.payload else {
        bail!("the write changes no keys");
    };
    let change = changes.iter().find(|it| it.key == record.key);
    let writer = Address::from_script(write.author.as_bytes());
    let version = HashHex::from_internal(write.txid.to_bytes());
    let fields = [
        ("version", record.version == version),
        ("store", record.store == *store),
        ("key", change.is_some()),
        ("value", change.is_some_and(|it| it.value == record.value)),
        (
            "writer",
            writer.is_some_and(|it| it.format(Network::Regtest) == record.writer),
        ),
        ("height", record.height == Some(write.height)),
        ("time", record.time == Some(write.header.time.into())),
    ];
    if let Some((field, _)) = fields.iter().find(|(_, matches)| !matches) {
        bail!("the response's {field} is not that of the proven write");
    }
    Ok(())
}

/// Checks that the owner had allowed the author to write to the store.
fn check_grant(store: &str, owner: &Address, grant: &Included, write: &Included) -> Result<()> {
    let (Payload::Create { writers, .. } | Payload::SetWriters { writers, .. }) = &grant.payload
    else {
        bail!("the grant neither creates a store nor sets its writers");
    };
    ensure!(
        grant.payload.store() == Some(store),
        "the grant is for another store"
    );
    ensure!(
        grant.author == owner.script_pubkey(),
        "the grant was not written by the address given by --owner"
    );
    let is_in_same_block = grant.header == write.header;
    ensure!(
        grant.height < write.height || (is_in_same_block && grant.position < write.position),
        "the grant does not precede the write"
    );
    ensure!(
        write.author == grant.author || writers.iter().any(|it| it == write.author.as_bytes()),
        "the grant does not name the writer"
    );
    Ok(())
}
