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
use synod_payment_text::encoding;
use synod_primitives::{BlockHash, Header, Height};
use synod_seal::{ApprovedChange, Certificate, SealKey};

use crate::config::NodeConfig;

/// The most bytes of a response.
const MAX_BYTES: u64 = 1 << 20;

/// Checks a response; returns a summary.
///
/// # Errors
/// The file is none, or what it holds proves nothing under the network of the configuration.
pub fn run(config: &NodeConfig, file: &Path) -> Result<String> {
    let checked = read_response(file, MAX_BYTES).and_then(|text| {
        let response: FinalityProof =
            serde_json::from_str(&text).context("not a response of /v1/blocks/{hash}/finality")?;
        let changes = decode_changes(&response.member_changes)?;
        let spec = config.spec()?;
        let summary = verify(
            &spec,
            named_members(config)?
                .as_deref()
                .map_or(TrustedMembers::FromSpec(&changes), TrustedMembers::Named),
            &response,
        )?;
        Ok(summary + recovery_caveat(&spec, response.height))
    });
    checked.with_context(|| file.display().to_string())
}

/// Returns a further line for the report on a block above a recovery, and otherwise nothing.
///
/// Security: a certificate does not sign the recoveries, so that of a discarded block stays valid if its signers stay members.
pub(super) fn recovery_caveat(spec: &ChainSpec, height: u32) -> &'static str {
    if spec.recoveries.iter().any(|it| it.height.0 < height) {
        "\nnot shown: that the block is still on the chain, since a recovery may have discarded it; look it up on a node that you trust"
    } else {
        ""
    }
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
    let text = encoding::decode(&bytes)?;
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

/// Verifies that the block of a response is final at its height; returns a summary.
pub(super) fn verify(
    spec: &ChainSpec,
    members: TrustedMembers<'_>,
    response: &FinalityProof,
) -> Result<String> {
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
    verify_certificate(spec, members, (hash, height), headers, &certificate)?;
    Ok(format!(
        "block {hash} at height {height} is final: {} members have signed it{}",
        certificate.signatures.len(),
        if headers.is_empty() {
            ""
        } else {
            ", or one above it"
        },
    ))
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
