//! `synod-node check-payment`: verifies the proof of a payment, whose format `wallet/FORMATS.md` describes.

mod expectation;
mod find;
mod outcome;
mod own_node;
mod report;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use synod_api::ClientError;
use synod_api::proof::PaymentProof;
use synod_chainspec::{ChainSpec, Recovery};
use synod_node_core::{Signers, TrustedMembers};
use synod_payment_text::Ticker;
use synod_primitives::{Header, Transaction};
use synod_seal::{Certificate, SealKey};

use self::expectation::Expectations;
pub use self::find::find_proof;
use self::outcome::{Failure, Outcome};
use self::report::Report;
use super::check_finality::{decode_changes, named_members, read_response, verify_certificate};
use super::inclusion;
use crate::config::NodeConfig;

/// The most bytes of a file: twice the largest transaction without witnesses, in hex and UTF-16.
const MAX_BYTES: u64 = 8 << 20;

/// What to check.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Fail unless this address gets exactly this amount, such as bcrt1q...=0.1btc; may be repeated. A number without a
    /// unit is in satoshis, and is refused under a ticker.
    #[arg(long, value_name = "ADDRESS=AMOUNT")]
    expect: Vec<String>,
    /// Fail unless the output of the one --expect has exactly this reference, such as an invoice number.
    #[arg(long, value_name = "TEXT", requires = "expect")]
    expect_reference: Option<String>,
    /// A node that you trust, to look up the block; needed under pow, pos and dpos. The URL may have a login, as
    /// https://USER:PASSWORD@HOST:PORT; the variable hides it from other users of this machine.
    #[arg(
        long = "node",
        value_name = "URL",
        env = "SYNOD_PROOF_NODE",
        hide_env_values = true
    )]
    node_url: Option<String>,
    /// Accept a block with this many confirmations [default: a final block, or under pow 6 confirmations].
    #[arg(long, value_name = "N", requires = "node_url", value_parser = clap::value_parser!(u32).range(1..))]
    require_confirmations: Option<u32>,
    /// Exit with 4 unless the block is final; the default except under pow.
    #[arg(long)]
    require_final: bool,
    /// Print the result, the warnings and any error as one JSON document.
    #[arg(long)]
    json: bool,
    /// The proof, or a text that contains it, such as a mail; - is standard input.
    file: PathBuf,
}

/// A transaction in a block. Without signers, anyone could have made up that block.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Payment {
    /// The transaction; its witnesses are not verified.
    pub transaction: Transaction,
    /// The block's header.
    pub header: Header,
    /// The block's height; without signers it is only what the file states.
    pub height: u32,
    /// The members whose certificate makes the block final.
    pub signers: Option<Signers>,
}

impl Payment {
    /// Returns the recoveries below the block, oldest first. Any of them may have discarded it.
    fn recoveries_before<'a>(&self, spec: &'a ChainSpec) -> &'a [Recovery] {
        let count = spec
            .recoveries
            .partition_point(|it| it.height.0 < self.height);
        &spec.recoveries[..count]
    }
}

/// Checks a proof under the network of a configuration, prints the result, and returns the exit code.
pub async fn run(config: Result<NodeConfig>, options: &Options) -> ExitCode {
    let mut outcome = Outcome::default();
    outcome.failure = check(config, options, &mut outcome).await.err();
    outcome.print(options.json)
}

/// Verifies a proof, looks up its block if a node is given, and compares both with what the options require.
async fn check(
    config: Result<NodeConfig>,
    options: &Options,
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    let (spec, members) = config
        .and_then(|config| Ok((config.spec()?, named_members(&config)?)))
        .map_err(Failure::of("invalid-option"))?;
    let expected = Ticker::with(spec.ticker, || {
        Expectations::parse(&options.expect, &mut outcome.warnings)?
            .with_reference(options.expect_reference.as_deref())
    })
    .map_err(Failure::of("invalid-option"))?;
    let file = || options.file.display().to_string();
    let proof = read_response(&options.file, MAX_BYTES)
        .and_then(|text| find_proof(&text))
        .with_context(file)
        .map_err(Failure::of("unreadable-proof"))?;
    let payment = verify(&spec, members.as_deref(), &proof)
        .with_context(file)
        .map_err(Failure::of("invalid-proof"))?;
    let depth = match &options.node_url {
        Some(url) => Some(
            own_node::look_up(url, &spec, &payment)
                .await
                .map_err(node_failure)?,
        ),
        None => None,
    };
    let report = Report {
        spec: &spec,
        payment: &payment,
        expected: &expected,
        depth,
        has_named_members: members.is_some(),
    };
    Ticker::with(spec.ticker, || {
        expected
            .check(&payment.transaction)
            .map_err(Failure::of("amount-mismatch"))?;
        expected
            .check_reference(&payment.transaction)
            .map_err(Failure::of("reference-mismatch"))?;
        report.write_to(outcome);
        report.require(options.require_confirmations, options.require_final)
    })
}

fn node_failure(error: anyhow::Error) -> Failure {
    match error.is::<ClientError>() {
        true => Failure::of("node-unavailable")(error),
        false => Failure::of("not-on-chain")(error),
    }
}

/// Verifies a proof offline. `members` replace those of the spec.
///
/// # Errors
/// The proof is invalid for this network.
pub fn verify(
    spec: &ChainSpec,
    members: Option<&[SealKey]>,
    proof: &PaymentProof,
) -> Result<Payment> {
    // Security: this only names the cause. It is the certificate or the node that ties a block to the network.
    ensure!(
        proof.chain_id.to_bytes() == spec.chain_id().0,
        "the proof is from another network: its chain id is {}, but {} has {}; specify your own chain spec with --network",
        proof.chain_id,
        spec.name,
        spec.chain_id()
    );
    let transaction =
        inclusion::decode(proof.transaction.as_bytes()).context("its transaction is malformed")?;
    let header = inclusion::verify(
        &transaction,
        proof.position,
        &proof.merkle_path,
        &proof.header,
    )?;
    Ok(Payment {
        transaction,
        signers: verify_signers(spec, members, proof, &header)?,
        header,
        height: proof.height,
    })
}

/// Returns who has signed; `None` for a block that cannot have a certificate.
fn verify_signers(
    spec: &ChainSpec,
    members: Option<&[SealKey]>,
    proof: &PaymentProof,
    header: &Header,
) -> Result<Option<Signers>> {
    let Some(certificate) = &proof.certificate else {
        ensure!(
            !spec.consensus.engine.kind().has_members || proof.height <= spec.bootstrap_height().0,
            "its block has no finality certificate; ask the payer for a new proof"
        );
        return Ok(None);
    };
    let certificate = Certificate::decode(certificate.as_bytes())
        .ok()
        .context("its certificate is malformed")?;
    let changes = decode_changes(&proof.member_changes)?;
    let members = members.map_or(TrustedMembers::FromSpec(&changes), TrustedMembers::Named);
    let block = (header.block_hash(), proof.height);
    verify_certificate(spec, members, block, &proof.later_headers, &certificate)
        .context("its certificate is invalid under this chain spec (after a recovery, use the recovered one)")
        .map(Some)
}
