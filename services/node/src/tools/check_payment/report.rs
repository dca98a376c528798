//! What a valid proof shows, what it trusts, and what it does not show.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::{Value, json};
use synod_chainspec::ChainSpec;
use synod_node_core::Signers;
use synod_payment_text::format_btc;
use synod_primitives::{Transaction, TxOut};
use synod_references::Reference;
use synod_script::{Address, Network};

use super::Payment;
use super::expectation::Expectations;
use super::outcome::{Exit, Failure, Outcome};
use super::own_node::Depth;
use crate::tools::doubt::Doubt;

/// The confirmations that settle a payment under an engine without finality, as they do in the wallet.
const SETTLED_CONFIRMATIONS: u32 = 6;
const WITH_NODE: &str = "check it against your own node with --node URL";

/// A valid proof that has the expected amounts.
pub(super) struct Report<'a> {
    pub(super) spec: &'a ChainSpec,
    pub(super) payment: &'a Payment,
    pub(super) expected: &'a Expectations,
    /// What the checker's node has reported.
    pub(super) depth: Option<Depth>,
    pub(super) has_named_members: bool,
}

impl Report<'_> {
    pub(super) fn write_to(&self, outcome: &mut Outcome) {
        outcome.lines = self.lines();
        outcome.notes = self.notes();
        outcome.data = Some(self.data());
    }

    /// Fails unless the block is proven, and settled: as the arguments say, or else by the rule of the engine.
    pub(super) fn require(
        &self,
        confirmations: Option<u32>,
        finality: bool,
    ) -> Result<(), Failure> {
        let has_finality = self.spec.consensus.engine.kind().is_sealed();
        let (confirmations, finality) = match (confirmations, finality) {
            (None, false) if has_finality => (None, true),
            (None, false) => (Some(SETTLED_CONFIRMATIONS), false),
            given => given,
        };
        let (exit, code, message) = if !self.is_proven() {
            (Exit::Unproven, "unproven", self.headline())
        } else if let Some((depth, needed)) = self.depth.zip(confirmations)
            && depth.confirmations < needed
        {
            let found = depth.confirmations;
            let message = format!(
                "the payment has {found} of the {needed} required confirmations; check again later, or accept fewer with --require-confirmations"
            );
            (Exit::TooEarly, "too-few-confirmations", message)
        } else if finality && !self.is_final() {
            let message = match has_finality {
                true => "the block is not final yet; check again later",
                false => "mined blocks are never final; use --require-confirmations",
            };
            (Exit::TooEarly, "not-final", message.to_owned())
        } else {
            return Ok(());
        };
        Err(Failure {
            exit,
            code,
            message,
        })
    }

    /// Returns the signers if the result rests on them, and not on a node.
    fn trusted_signers(&self) -> Option<Signers> {
        let signers = self.payment.signers;
        signers.filter(|_| self.doubt().is_none() && self.depth.is_none())
    }

    fn doubt(&self) -> Option<Doubt> {
        let (height, signers) = (self.payment.height, self.payment.signers?);
        Doubt::about(self.spec, height, signers, self.has_named_members)
    }

    fn headline(&self) -> String {
        match self.doubt().filter(|_| self.depth.is_none()) {
            Some(doubt) => doubt.headline(WITH_NODE),
            None => headline(self.spec, self.payment, self.depth),
        }
    }

    /// Returns whether a certificate or the checker's node shows that the block is on the network's chain.
    fn is_proven(&self) -> bool {
        self.trusted_signers().is_some() || self.depth.is_some()
    }

    fn is_final(&self) -> bool {
        self.trusted_signers().is_some() || self.depth.is_some_and(|it| it.is_final)
    }

    fn lines(&self) -> Vec<String> {
        let Self {
            spec,
            payment,
            depth,
            ..
        } = *self;
        let is_proven = self.is_proven();
        let mark = if is_proven { "" } else { "unproven " };
        let mut lines = vec![self.headline()];
        lines.extend(facts(spec, payment).iter().map(|it| format!("{mark}{it}")));
        if depth.is_some() {
            lines.push("trusts: the node given by --node".to_owned());
        } else if is_proven {
            lines.extend(assumptions(spec, self.has_named_members));
        }
        if payment.transaction.is_coinbase() {
            let maturity = spec.consensus.coinbase_maturity;
            lines.push(format!(
                "note: this is a coinbase transaction, whose outputs mature after {maturity} blocks"
            ));
        }
        if is_proven {
            lines.push("not shown: who paid, and whether you have seen this payment before; credit each TXID:VOUT once".to_owned());
        }
        lines
    }

    fn notes(&self) -> Vec<String> {
        let signers = self.trusted_signers();
        let signers = signers.map(|it| format!("signers: {} of {} members", it.count, it.members));
        let mark = if self.is_proven() { "" } else { "unproven " };
        let outputs = self.payment.transaction.outputs().iter().enumerate();
        let matches = outputs
            .filter(|(_, output)| self.expected.includes(output))
            .map(|(vout, output)| {
                format!("{mark}matched: {}", describe(self.payment, vout, output))
            });
        signers.into_iter().chain(matches).collect()
    }

    fn data(&self) -> Value {
        let Self {
            spec,
            payment,
            depth,
            ..
        } = *self;
        let outputs = payment.transaction.outputs().iter().enumerate();
        let references = references(&payment.transaction);
        let outputs = outputs.map(|(vout, output)| {
            let mut data = json!({
                "vout": vout,
                "address": address(output.script_pubkey.as_bytes()),
                "amount_sat": output.value.to_sat_unsigned(),
                "matched": self.expected.includes(output),
            });
            if let Some(reference) = references.get(&vout) {
                data["reference"] = reference.as_str().into();
            }
            data
        });
        let signers = payment.signers.map(|it| {
            json!({"count": it.count, "members": it.members, "smallest_quorum": it.smallest_quorum})
        });
        json!({
            "proven": self.is_proven(),
            "final": self.is_final(),
            "confirmations": depth.map(|it| it.confirmations),
            "signers": signers,
            "chain_id": spec.chain_id().to_string(),
            "block_hash": payment.header.block_hash().to_string(),
            "block_height": payment.height,
            "block_time": payment.header.time,
            "txid": payment.transaction.txid().to_string(),
            "coinbase": payment.transaction.is_coinbase(),
            "outputs": Vec::from_iter(outputs),
        })
    }
}

fn headline(spec: &ChainSpec, payment: &Payment, depth: Option<Depth>) -> String {
    let advice = format!("anyone could have made up this block and its payment; {WITH_NODE}");
    match (depth, payment.signers.map(|it| it.count)) {
        (
            Some(Depth {
                confirmations,
                is_final,
            }),
            _,
        ) => format!(
            "verified: the transaction is on the node's chain with {confirmations} confirmation{}, {}",
            if confirmations == 1 { "" } else { "s" },
            if is_final {
                "and is final"
            } else {
                "but is not final: a reorganization can still remove it"
            }
        ),
        (None, Some(signers)) => format!(
            "verified: the transaction is in a final block, certified by {signers} member{}",
            if signers == 1 { "" } else { "s" }
        ),
        (None, None) if spec.consensus.engine.kind().has_members => {
            format!("inclusion only: members do not sign bootstrap blocks, so {advice}")
        }
        (None, None) => format!(
            "inclusion only: under {}, {advice}",
            spec.consensus.engine.name()
        ),
    }
}

fn facts(spec: &ChainSpec, payment: &Payment) -> Vec<String> {
    let time =
        Timestamp::from_second(payment.header.time.into()).expect("32 bits of seconds end in 2106");
    let engine = spec.consensus.engine.name();
    let mut lines = vec![
        format!(
            "network: {} ({engine}), chain id {}",
            spec.name,
            spec.chain_id()
        ),
        format!(
            "block: {} at height {}",
            payment.header.block_hash(),
            payment.height
        ),
        format!("time: {time}"),
    ];
    let (txid, references) = (payment.transaction.txid(), references(&payment.transaction));
    for (vout, output) in payment.transaction.outputs().iter().enumerate() {
        lines.push(format!("output: {}", describe(payment, vout, output)));
        let reference = references.get(&vout);
        lines.extend(reference.map(|it| format!("reference: {txid}:{vout} has \"{it}\"")));
    }
    lines
}

/// Returns the references of a transaction by output index.
pub(super) fn references(transaction: &Transaction) -> BTreeMap<usize, Reference> {
    let outputs = transaction.outputs().iter();
    synod_references::read(outputs.map(|it| it.script_pubkey.as_bytes()))
}

fn describe(payment: &Payment, vout: usize, output: &TxOut) -> String {
    let txid = payment.transaction.txid();
    let amount = format_btc(output.value.to_sat_unsigned());
    let payee = payee(output.script_pubkey.as_bytes());
    format!("{txid}:{vout} pays {amount} to {payee}")
}

fn address(script: &[u8]) -> Option<String> {
    Address::from_script(script).map(|it| it.format(Network::Regtest))
}

pub(super) fn payee(script: &[u8]) -> String {
    address(script).unwrap_or_else(|| "a script without an address".to_owned())
}

/// Lists what must hold for a certificate to prove finality.
fn assumptions(spec: &ChainSpec, has_named_members: bool) -> Vec<String> {
    let members = if has_named_members {
        "the members given by --member"
    } else {
        "current or former members"
    };
    let mut lines = vec![format!(
        "trusts: that no quorum of {members} has signed a false block"
    )];
    let engine = spec.consensus.engine.kind();
    if !engine.tolerates_lies {
        lines.push(format!(
            "trusts: that all members are honest, since {} tolerates only crashes",
            engine.name
        ));
    }
    lines.push("trusts: that this chain spec lists all of the network's recoveries".to_owned());
    lines
}
