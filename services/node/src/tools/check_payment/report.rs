//! What a valid proof shows, what it trusts, and what it does not show.

use jiff::Timestamp;
use synod_chainspec::ChainSpec;
use synod_payment_text::format_btc;
use synod_script::{Address, Network};

use super::Payment;
use super::own_node::Depth;

/// The result of verifying a valid proof.
#[derive(Debug)]
#[non_exhaustive]
pub struct Report {
    /// The lines to print.
    pub text: String,
    /// Whether a certificate or the checker's node shows that the block is on the network's chain.
    pub is_proven: bool,
}

impl Report {
    pub(super) fn new(
        spec: &ChainSpec,
        payment: &Payment,
        depth: Option<Depth>,
        has_named_members: bool,
    ) -> Self {
        // Security: a certificate does not sign the recoveries, so that of a discarded block stays valid if its signers stay members.
        let is_certified = payment.signers.is_some() && payment.recoveries_before(spec).is_empty();
        let is_proven = is_certified || depth.is_some();
        let mark = if is_proven { "" } else { "unproven " };
        let mut lines = vec![headline(spec, payment, depth)];
        lines.extend(facts(spec, payment).iter().map(|it| format!("{mark}{it}")));
        if depth.is_some() {
            lines.push("trusts: the node given by --node".to_owned());
        } else if is_proven {
            lines.extend(assumptions(spec, has_named_members));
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
        Self {
            text: lines.join("\n"),
            is_proven,
        }
    }
}

fn headline(spec: &ChainSpec, payment: &Payment, depth: Option<Depth>) -> String {
    let advice = "anyone could have made up this block and its payment; check it against your own node with --node URL";
    match (depth, payment.signers) {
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
        (None, Some(_)) if !payment.recoveries_before(spec).is_empty() => {
            "inclusion only: members have signed this block, but a recovery may have discarded it; check it against your own node with --node URL".to_owned()
        }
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
    let txid = payment.transaction.txid();
    for (vout, output) in payment.transaction.outputs().iter().enumerate() {
        let amount = format_btc(output.value.to_sat_unsigned());
        let payee = payee(output.script_pubkey.as_bytes());
        lines.push(format!("output: {txid}:{vout} pays {amount} to {payee}"));
    }
    lines
}

pub(super) fn payee(script: &[u8]) -> String {
    Address::from_script(script).map_or_else(
        || "a script without an address".to_owned(),
        |it| it.format(Network::Regtest),
    )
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
