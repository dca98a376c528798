//! `synod-node check-finality`: verifies a block's finality certificate offline.

use std::fs::File;
use std::io::{Read, stdin};
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail, ensure};
use synod_api::HexBytes;
use synod_api::node::{DecidedChange, FinalityProof};
use synod_api::problem::Problem;
use synod_chainspec::ChainSpec;
use synod_gossip::MemberId;
use synod_node_core::{NotCertified, Signers, TrustedMembers, check_certified};
use synod_primitives::{BlockHash, Header, Height};
use synod_seal::{ApprovedChange, Certificate, SealKey};

use super::doubt::Doubt;
use crate::config::NodeConfig;

/// The most bytes of a response.
const MAX_BYTES: u64 = 1 << 20;

/// How the user of a check without `--node` consults a node.
pub(super) const ON_A_NODE: &str = "look up the block on a node that you trust";

/// The result of verifying a valid certificate.
#[derive(Debug)]
pub struct Report {
    /// What it shows, or what is missing.
    pub text: String,
    /// Whether it proves that the block is final on the network's chain.
    pub is_final: bool,
}

/// Checks a response.
///
/// # Errors
/// The file is none, or its certificate is invalid under the network of the configuration.
pub fn run(config: &NodeConfig, file: &Path) -> Result<Report> {
    let checked = read_response(file, MAX_BYTES).and_then(|text| {
        let response: FinalityProof =
            serde_json::from_str(&text).context("not a response of /v1/blocks/{hash}/finality")?;
        let changes = decode_changes(&response.member_changes)?;
        let (spec, named) = (config.spec()?, named_members(config)?);
        let members = named
            .as_deref()
            .map_or(TrustedMembers::FromSpec(&changes), TrustedMembers::Named);
        let (signers, doubt) = verify(&spec, members, &response)?;
        Ok(Report {
            text: summary(&response, signers, doubt),
            is_final: doubt.is_none(),
        })
    });
    checked.with_context(|| file.display().to_string())
}

fn summary(response: &FinalityProof, signers: Signers, doubt: Option<Doubt>) -> String {
    let block = format!("block {} at height {}", response.hash, response.height);
    if let Some(doubt) = doubt {
        return format!("{}\nunproven {block}", doubt.headline(ON_A_NODE));
    }
    let later = response
        .certificate
        .as_ref()
        .filter(|it| !it.headers.is_empty());
    format!(
        "{block} is final: {} members have signed it{}",
        signers.count,
        later.map_or("", |_| ", or one above it"),
    )
}

/// Reads a file, or for `-` standard input, in UTF-8 or UTF-16.
pub(super) fn read_response(file: &Path, max_bytes: u64) -> Result<String> {
    let input: Box<dyn Read> = if file == Path::new("-") {
        Box::new(stdin())
    } else {
        Box::new(File::open(file)?)
    };
    let mut bytes = Vec::new();
    input.take(max_bytes + 1).read_to_end(&mut bytes)?;
    ensure!(
        bytes.len() as u64 <= max_bytes,
        "the file is larger than {} MiB, the limit for a proof",
        max_bytes >> 20
    );
    let text = synod_input::decode(&bytes)?;
    let text = text.trim_start_matches('\u{feff}');
    if let Ok(problem) = serde_json::from_str::<Problem>(text)
        && problem.status >= 400
    {
        bail!(
            "the response is an error, not a proof: {}",
            problem.detail.replace(char::is_control, " ")
        );
    }
    Ok(text.to_owned())
}

/// Returns the members that `--member` names instead of those of the spec.
pub(super) fn named_members(config: &NodeConfig) -> Result<Option<Vec<SealKey>>> {
    let members: Vec<SealKey> = config
        .member
        .iter()
        .map(|key| Ok(SealKey(key.parse::<MemberId>()?.0)))
        .collect::<Result<_>>()?;
    Ok((!members.is_empty()).then_some(members))
}

pub(super) fn decode_changes(changes: &[DecidedChange]) -> Result<Vec<(Height, ApprovedChange)>> {
    let decode = |change: &DecidedChange| {
        let approved = ApprovedChange::decode(change.approved.as_bytes())
            .context("a membership change is malformed")?;
        Ok((Height(change.height), approved))
    };
    changes.iter().map(decode).collect()
}

pub(super) fn decode_header(bytes: &HexBytes) -> Result<Header> {
    let bytes = bytes.as_bytes().try_into().ok();
    Ok(Header::decode(bytes.context("a header has 80 bytes")?))
}

pub(super) fn check_engine(spec: &ChainSpec, response: &FinalityProof) -> Result<()> {
    ensure!(
        response.engine == spec.consensus.engine.name(),
        "the proof is for engine {}, but network {} uses {}; specify its chain spec with --network",
        response.engine.escape_debug(),
        spec.name,
        spec.consensus.engine.name()
    );
    Ok(())
}

/// Verifies the certificate of a response. Returns who has signed, and what that leaves open.
pub(super) fn verify(
    spec: &ChainSpec,
    members: TrustedMembers<'_>,
    response: &FinalityProof,
) -> Result<(Signers, Option<Doubt>)> {
    check_engine(spec, response)?;
    ensure!(
        spec.consensus.engine.kind().has_members,
        "finality under {} cannot be verified offline, only under bft, raft and paxos; request GET /v1/finality from a node that you trust",
        response.engine
    );
    let bootstrap = spec.bootstrap_height().0;
    ensure!(
        response.certificate.is_some() || response.height > bootstrap,
        "the members did not sign the bootstrap blocks; check a block above height {bootstrap}"
    );
    let certificate = Certificate::decode(response.proof.as_bytes())
        .ok()
        .context("the response has no certificate: request it again shortly")?;
    let headers = response
        .certificate
        .as_ref()
        .map_or(&[][..], |it| it.headers.as_slice());
    let (hash, height) = (
        BlockHash::from_bytes(response.hash.to_internal()),
        response.height,
    );
    let signers = verify_certificate(spec, members, (hash, height), headers, &certificate)?;
    let is_named = matches!(members, TrustedMembers::Named(_));
    Ok((signers, Doubt::about(spec, height, signers, is_named)))
}

/// Verifies that a certificate makes a block final at its height. `headers` lead from the block to the one that was signed.
pub(super) fn verify_certificate(
    spec: &ChainSpec,
    members: TrustedMembers<'_>,
    (hash, stated_height): (BlockHash, u32),
    headers: &[HexBytes],
    certificate: &Certificate,
) -> Result<Signers> {
    let headers: Vec<Header> = headers.iter().map(decode_header).collect::<Result<_>>()?;
    let signers = check_certified(spec, members, (hash, &headers), certificate)
        .map_err(|error| with_advice(error, members))?;
    let above = u32::try_from(headers.len())?;
    let height = certificate.height.0.checked_sub(above);
    let height = height.context("there are more headers than blocks")?;
    ensure!(
        height == stated_height,
        "the block is at height {height}, not {stated_height}"
    );
    Ok(signers)
}

/// Security: a forged proof is refused in the same words as one of other members, so no advice may lead to its keys.
fn with_advice(error: NotCertified, members: TrustedMembers<'_>) -> anyhow::Error {
    match (&error, members) {
        (NotCertified::NotMember(_) | NotCertified::TooFew { .. }, TrustedMembers::Named(_)) => {
            anyhow!(
                "{error}, according to --member; the proof is forged, or from a time with other members. Never trust a key because a proof names it: look up the block on a node that you trust"
            )
        }
        (NotCertified::NotMember(_) | NotCertified::TooFew { .. }, _) => anyhow!(
            "{error}; if the members have changed, get their keys from the consortium, never from the proof or its sender, and name them with --member"
        ),
        _ => error.into(),
    }
}
