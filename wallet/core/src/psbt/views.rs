//! The inputs and outputs of a PSBT, as a review shows them.

use bdk_wallet::bitcoin::OutPoint;
use serde::Serialize;

use super::{PaidWallet, Review};
use crate::{
    payment_text::PaymentText,
    references,
    stake::{Delegate, StakeKind, StakeTag},
};

/// Whose an output is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(tag = "role", rename_all = "lowercase")]
pub enum Role {
    /// A payment to someone else.
    Payment,
    /// Change of this wallet, derived here.
    Change {
        /// The change index.
        index: u32,
    },
    /// A receiving address of this wallet, derived here.
    Own {
        /// The address index.
        index: u32,
    },
    /// Stake that this wallet's owner key can take out again.
    Stake,
    /// The key registration of a bond in this transaction; it carries no coins.
    Registration,
    /// The references of the other outputs and nothing else; it carries no coins.
    References,
}

/// One input.
#[derive(Debug, Clone, Serialize)]
pub struct InputView {
    /// The coin that is spent.
    pub outpoint: OutPoint,
    /// Its address, where it has one.
    pub address: Option<String>,
    /// Its amount in satoshis; `None` when the PSBT does not include it.
    pub amount_sat: Option<u64>,
    /// Whether the amount is proven by the whole previous transaction.
    pub is_proven: bool,
    /// Whether the coin is this wallet's.
    pub is_own: bool,
    /// The number of signatures on it.
    pub signatures: usize,
    /// The number of signatures that it needs, where the coin belongs to several signers of this wallet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub required_signatures: Option<usize>,
    /// Whether it is finalized.
    pub is_final: bool,
    /// The stake that is spent, where it is this wallet's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stake: Option<StakeView>,
}

/// One output.
#[derive(Debug, Clone, Serialize)]
pub struct OutputView {
    /// The address, whole; `None` where the script has none.
    pub address: Option<String>,
    /// The script in hex.
    pub script: String,
    /// Satoshis.
    pub amount_sat: u64,
    /// Whose it is.
    #[serde(flatten)]
    pub role: Role,
    /// The stake that the output holds, whoever owns it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stake: Option<StakeView>,
    /// The position of its payee in the request, counted from 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payee: Option<usize>,
    /// The label of its payee.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// The public reference that its payee sees.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// The other wallet of the reviewer that it pays.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wallet: Option<PaidWallet>,
}

impl Review {
    /// Adds the references to their outputs.
    ///
    /// Security: data with anything beyond those references keeps its role, so that the signer sees its whole script.
    pub(super) fn show_references(&mut self) {
        let unsigned = &self.psbt.unsigned_tx;
        let Some(data) = references::data_output(&references::by_script(unsigned)) else {
            return;
        };
        for (vout, reference) in references::by_output(unsigned) {
            self.outputs[vout].reference = Some(reference.to_string());
        }
        if let Some(vout) = unsigned.output.iter().position(|it| *it == data) {
            self.outputs[vout].role = Role::References;
        }
        let note = "references are public: everyone who can read the chain sees them, forever";
        self.notes.push(note.to_owned());
    }

    /// Marks the outputs, which are in random order, with the positions and labels of the requested payees.
    pub fn set_payees(&mut self, payees: &[PaymentText]) {
        // The amounts may have been reduced by the fee, so payments to one address are paired by rank.
        let mut payees: Vec<_> = (1..).zip(payees).collect();
        payees.sort_by_key(|(_, payee)| payee.amount);
        for (position, payee) in payees {
            let address = Some(payee.address.to_string());
            let unmarked = self
                .outputs
                .iter_mut()
                .filter(|output| output.payee.is_none() && output.address == address);
            if let Some(output) = unmarked.min_by_key(|output| output.amount_sat) {
                output.payee = Some(position);
                output.label.clone_from(&payee.label);
            }
        }
    }
}

/// The stake of an output or of a coin that is spent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct StakeView {
    /// Whether it counts or is on its way out.
    pub kind: StakeKind,
    /// Its delegate; all zeros for what is left of slashed stake.
    pub delegate: Delegate,
    /// Whether it registers a validator or candidate.
    pub is_registration: bool,
    /// How it is spent, for an input that declares it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spent_by: Option<StakeTag>,
}
