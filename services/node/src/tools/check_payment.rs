//! `synod-node check-payment`: verifies the proof of a payment, whose format `docs/payment-proofs.md` describes.

mod expectation;
mod own_node;
mod report;

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use synod_api::proof::PaymentProof;
use synod_chainspec::{ChainSpec, Recovery};
use synod_node_core::TrustedMembers;
use synod_payment_text::Ticker;
use synod_primitives::{Header, Transaction};
use synod_seal::{Certificate, SealKey};

use self::expectation::Expectations;
pub use self::report::Report;
use super::check_finality::{decode_changes, named_members, read_response, verify_certificate};
use super::inclusion;
use crate::config::NodeConfig;

/// The most bytes of a file: twice the largest transaction without witnesses, in hex and UTF-16.
const MAX_BYTES: u64 = 8 << 20;

/// What to check.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Fail unless this address gets exactly this amount, such as bcrt1q...=0.1btc; may be repeated.
    #[arg(long, value_name = "ADDRESS=AMOUNT")]
    expect: Vec<String>,
    /// A node that you trust, to look up the block; needed under pow, pos and dpos.
    #[arg(long = "node", value_name = "URL")]
    node_url: Option<String>,
    /// The proof; - is standard input.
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
    /// The number of members whose certificate makes the block final.
    pub signers: Option<usize>,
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

/// Verifies a proof, looks up its block if a node is given, and compares its outputs with the expected ones.
///
/// # Errors
/// The proof is invalid under the network of the configuration, the node does not confirm it, or an amount differs.
pub async fn run(config: &NodeConfig, options: &Options) -> Result<Report> {
    let (spec, members) = (config.spec()?, named_members(config)?);
    let expected = Ticker::with(spec.ticker, || Expectations::parse(&options.expect))?;
    let payment = read_response(&options.file, MAX_BYTES)
        .and_then(|text| verify(&spec, members.as_deref(), &text))
        .with_context(|| options.file.display().to_string())?;
    let depth = match &options.node_url {
        Some(url) => Some(own_node::look_up(url, &spec, &payment).await?),
        None => None,
    };
    Ticker::with(spec.ticker, || {
        expected.check(&payment.transaction)?;
        Ok(Report::new(&spec, &payment, depth, members.is_some()))
    })
}

/// Verifies the text of a proof offline. `members` replace those of the spec.
///
/// # Errors
/// The text is no proof, or an invalid one for this network.
pub fn verify(spec: &ChainSpec, members: Option<&[SealKey]>, text: &str) -> Result<Payment> {
    let proof = parse(text)?;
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
        signers: verify_signers(spec, members, &proof, &header)?,
        header,
        height: proof.height,
    })
}

fn parse(text: &str) -> Result<PaymentProof> {
    // Mail programs break long lines and indent with no-break spaces. No value of a proof contains white space.
    let text: String = text.split_whitespace().collect();
    let proof: PaymentProof = serde_json::from_str(&text)
        .context("not a payment proof, as `synod-wallet tx proof` writes it")?;
    ensure!(
        proof.version == PaymentProof::VERSION,
        "unsupported proof version {} (expected {})",
        proof.version,
        PaymentProof::VERSION
    );
    Ok(proof)
}

/// Returns how many members have signed; `None` for a block that cannot have a certificate.
fn verify_signers(
    spec: &ChainSpec,
    members: Option<&[SealKey]>,
    proof: &PaymentProof,
    header: &Header,
) -> Result<Option<usize>> {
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
        .context("its certificate is invalid under this chain spec (after a recovery, use the recovered one)")?;
    Ok(Some(certificate.signatures.len()))
}
