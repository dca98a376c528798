//! PSBT review: what a transaction does, computed only from verifiable data.

use std::collections::BTreeSet;

use bdk_wallet::bitcoin::{Psbt, TxOut, Txid, hex::DisplayHex};
use serde::Serialize;

use super::{
    Finding, PsbtError, Severity,
    amounts::{Coin, coin},
    chain_state::{ChainState, lock_texts},
    context::{Context, KeychainPosition},
    contract::{ContractView, OwnContract, own_contracts, witness_size_vb},
    fees::{OutputSums, check_fee, expected_size_vb, fee},
    history::FeeBump,
    ownership::{check_cosigner, check_inputs, input_positions, input_views, output_views},
    record::RecordView,
    search::search,
    stake::{OwnStake, RegistrationView, check_outputs, check_stake, own_stakes, registration},
    views::{InputView, OutputView, Role},
};
use crate::{
    descriptors::Descriptors,
    keystore::{Revealed, SignedRecord},
    stake::{StakeTerms, find_terms},
    wallet::MAX_TRANSACTION_VB,
};

/// Refused findings that the user allows by name.
#[derive(Debug, Clone, Copy, Default)]
pub struct Overrides {
    /// `--allow-high-fee`.
    pub high_fee: bool,
    /// `--allow-unverified-change`.
    pub unverified_change: bool,
    /// `--allow-sighash`.
    pub sighash: bool,
    /// `--allow-replacement`.
    pub replacement: bool,
    /// `--allow-repeat`.
    pub repeat: bool,
    /// `--allow-unspendable`.
    pub unspendable: bool,
}

/// What a PSBT does and what speaks against it.
#[derive(Debug, Clone, Serialize)]
pub struct Review {
    /// Id of the unsigned transaction.
    pub txid: Txid,
    /// The inputs, in order.
    pub inputs: Vec<InputView>,
    /// The outputs, in order.
    pub outputs: Vec<OutputView>,
    /// The sum sent to others, in satoshis.
    pub sent_sat: u64,
    /// The sum that is locked as this wallet's stake, in satoshis.
    pub locked_sat: u64,
    /// The sum that comes back to this wallet, in satoshis.
    pub returned_sat: u64,
    /// The fee, computed here; `None` when an amount is missing.
    pub fee_sat: Option<u64>,
    /// The fee rate in satoshis per 1000 virtual bytes, at the expected size.
    pub fee_rate_sat_per_kvb: Option<u64>,
    /// The fee rate including unconfirmed ancestors, if they are known to lower it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub effective_fee_rate_sat_per_kvb: Option<u64>,
    /// Whether there are unconfirmed ancestors whose fees are unknown.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_unknown_ancestors: bool,
    /// The expected size with all signatures, in virtual bytes.
    pub size_vb: u64,
    /// The lock time as a number.
    pub lock_time: u32,
    /// The absolute and relative locks that are enforced, in words.
    pub locks: Vec<String>,
    /// Whether the transaction signals that it may be replaced (BIP125).
    pub is_replaceable: bool,
    /// The key registration of a bond in this transaction.
    pub registration: Option<RegistrationView>,
    /// The contracts that are spent and that this wallet has a key of.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub contracts: Vec<ContractView>,
    /// The record operation that the transaction carries.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub record_operation: Option<RecordView>,
    /// What the PSBT claims of the network's terms of stake; nothing proves it.
    pub claimed_terms: Option<StakeTerms>,
    /// The signed transaction of which this is a fee bump.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fee_bump: Option<FeeBump>,
    /// What speaks against signing.
    pub findings: Vec<Finding>,
    /// What the wallet that made the payment knows beside it, as sentences; nothing here has to be confirmed.
    pub notes: Vec<String>,
    #[serde(skip)]
    pub(super) psbt: Psbt,
    #[serde(skip)]
    pub(super) known: Revealed,
    /// The oldest signed transaction that it conflicts with.
    #[serde(skip)]
    pub(super) replaces: Option<Txid>,
    #[serde(skip)]
    coins: Vec<Option<Coin>>,
    #[serde(skip)]
    pub(super) places: Vec<Option<KeychainPosition>>,
    #[serde(skip)]
    stakes: Vec<Option<OwnStake>>,
    #[serde(skip)]
    pub(super) own_contracts: Vec<Option<OwnContract>>,
}

/// A PSBT that passed review and may be signed.
#[derive(Debug)]
pub struct ApprovedPsbt {
    pub(super) psbt: Psbt,
    pub(super) prevouts: Vec<TxOut>,
    pub(super) places: Vec<Option<KeychainPosition>>,
    pub(super) stakes: Vec<Option<OwnStake>>,
    pub(super) contracts: Vec<Option<OwnContract>>,
    record: SignedRecord,
    revealed: Revealed,
}

impl ApprovedPsbt {
    /// Returns what to remember once it is signed.
    pub fn record(&self) -> &SignedRecord {
        &self.record
    }

    /// Returns the numbers of addresses that are in use with this transaction.
    pub fn revealed(&self) -> Revealed {
        self.revealed
    }
}

/// Reviews a PSBT. It never fails: what is wrong is a finding.
pub fn review(psbt: Psbt, context: Context<'_>) -> Review {
    let record_operation = RecordView::decode(&psbt.unsigned_tx);
    let mut findings = Vec::from_iter(record_operation.as_ref().map(RecordView::warning));
    let coins: Vec<Option<Coin>> = (0..psbt.inputs.len())
        .map(|i| {
            coin(&psbt, i)
                .map_err(|finding| findings.push(finding))
                .ok()
        })
        .collect();
    let stakes = own_stakes(&psbt, &coins, context, &mut findings);
    let found = search(&psbt, (&coins, &stakes), context);
    let places = input_positions(&psbt, (&coins, &stakes), (context, &found), &mut findings);
    check_inputs(&psbt, (&coins, &stakes), &places, context, &mut findings);
    let is_known = |index: usize| places[index].is_some() || stakes[index].is_some();
    let contracts = own_contracts(&psbt, &coins, is_known, context, &mut findings);
    let outputs = output_views(&psbt, (context, &found), &mut findings);
    check_stake(&stakes, &outputs, &mut findings);
    check_outputs(&psbt, &outputs, &mut findings);
    let sums = OutputSums::of(&outputs, &mut findings);
    let fee_sat = fee(&coins, sums.total(), &mut findings);
    let shared = context.descriptors.and_then(Descriptors::shared_weight);
    let size_vb = expected_size_vb(&psbt, &coins, &places, shared) + witness_size_vb(&contracts);
    findings.extend((size_vb > MAX_TRANSACTION_VB).then_some(Finding::TooLarge(size_vb)));
    let fee_rate_sat_per_kvb = fee_sat.map(|fee| fee.saturating_mul(1000) / size_vb.max(1));
    check_fee(fee_sat, fee_rate_sat_per_kvb, sums, &stakes, &mut findings);
    let mut inputs = input_views(&psbt, (&coins, &stakes), &places, context);
    for (input, contract) in inputs.iter_mut().zip(&contracts) {
        input.is_own |= contract.is_some();
    }
    if shared.is_none() {
        check_cosigner(&psbt, &inputs, &mut findings);
    }
    let mut review = Review {
        txid: psbt.unsigned_tx.compute_txid(),
        inputs,
        outputs,
        sent_sat: sums.sent,
        locked_sat: sums.locked,
        returned_sat: sums.returned,
        fee_sat,
        fee_rate_sat_per_kvb,
        effective_fee_rate_sat_per_kvb: None,
        has_unknown_ancestors: false,
        size_vb,
        lock_time: psbt.unsigned_tx.lock_time.to_consensus_u32(),
        locks: lock_texts(&psbt.unsigned_tx),
        is_replaceable: psbt.unsigned_tx.is_explicitly_rbf(),
        registration: registration_view(&psbt),
        contracts: contracts
            .iter()
            .flatten()
            .map(|it| it.view.clone())
            .collect(),
        record_operation,
        claimed_terms: find_terms(&psbt),
        fee_bump: None,
        findings,
        notes: Vec::new(),
        psbt,
        known: context.revealed,
        replaces: None,
        coins,
        places,
        stakes,
        own_contracts: contracts,
    };
    review.show_references();
    review.check_history(context.signed);
    review.set_chain_state(ChainState::default());
    review
}

fn registration_view(psbt: &Psbt) -> Option<RegistrationView> {
    registration(psbt).map(|it| RegistrationView {
        delegate: it.delegate(),
        anchor: it.anchor().to_lower_hex_string(),
        name: it.name().map(str::to_owned),
        commission_percent: it.commission_percent(),
    })
}

/// Returns whether a PSBT spends coins of a wallet, by the scripts that the wallet derives.
pub fn spends_from(psbt: &Psbt, descriptors: &Descriptors) -> bool {
    let context = Context {
        descriptors: Some(descriptors),
        ..Context::default()
    };
    let review = review(psbt.clone(), context);
    review.places.iter().any(Option::is_some)
}

impl Review {
    /// Returns the findings that refuse signing, given what the user allows.
    pub fn refusals(&self, overrides: Overrides) -> Vec<Finding> {
        let allowed = |finding: &&Finding| match finding.flag() {
            Some("--allow-high-fee") => overrides.high_fee,
            Some("--allow-unverified-change") => overrides.unverified_change,
            Some("--allow-sighash") => overrides.sighash,
            Some("--allow-replacement") => overrides.replacement,
            Some("--allow-repeat") => overrides.repeat,
            Some("--allow-unspendable") => overrides.unspendable,
            _ => false,
        };
        let refused = self
            .findings
            .iter()
            .filter(|f| f.severity() == Severity::Refusal && !allowed(f));
        refused.cloned().collect()
    }

    /// Returns the findings that only warn.
    pub fn warnings(&self) -> Vec<Finding> {
        self.findings
            .iter()
            .filter(|f| f.severity() == Severity::Warning)
            .cloned()
            .collect()
    }

    /// Returns how many signatures the shared wallet's coins still lack: the most that any of them does. `None`
    /// where no coin is of a wallet with several signers.
    pub fn missing_signatures(&self) -> Option<usize> {
        let missing = self.inputs.iter().filter_map(|input| {
            let given = if input.is_final {
                usize::MAX
            } else {
                input.signatures
            };
            Some(input.required_signatures?.saturating_sub(given))
        });
        missing.max()
    }

    /// Returns what the fee is held against, in satoshis: what is sent, else what is locked, else
    /// what comes back.
    pub fn weighed_sat(&self) -> u64 {
        let sums = OutputSums {
            sent: self.sent_sat,
            locked: self.locked_sat,
            returned: self.returned_sat,
        };
        sums.weighed()
    }

    /// Returns the PSBT that was reviewed.
    pub fn psbt(&self) -> &Psbt {
        &self.psbt
    }

    /// Lets the PSBT pass to signing, or refuses it.
    ///
    /// # Errors
    /// [`PsbtError::Refused`] with every finding that is not allowed.
    pub fn permit(self, overrides: Overrides) -> Result<ApprovedPsbt, PsbtError> {
        let mut refused = self.refusals(overrides);
        if self.inputs.iter().all(|input| !input.is_own) {
            refused.push(Finding::NothingToSign);
        }
        if !refused.is_empty() {
            return Err(PsbtError::Refused(refused));
        }
        let (record, revealed) = (self.record(), self.revealed());
        let prevouts = self
            .coins
            .into_iter()
            .flatten()
            .map(|coin| coin.output)
            .collect();
        Ok(ApprovedPsbt {
            psbt: self.psbt,
            prevouts,
            places: self.places,
            stakes: self.stakes,
            contracts: self.own_contracts,
            record,
            revealed,
        })
    }

    /// The payment as it is remembered: own coins, and what others are paid with which references.
    pub(super) fn record(&self) -> SignedRecord {
        let own = self
            .inputs
            .iter()
            .filter(|input| input.is_own)
            .map(|input| input.outpoint);
        let paid = self
            .outputs
            .iter()
            .filter(|output| matches!(output.role, Role::Payment | Role::Stake));
        let references: Option<BTreeSet<_>> = paid
            .clone()
            .map(|it| {
                Some(SignedRecord::reference_hash(
                    &it.script,
                    it.reference.as_deref()?,
                ))
            })
            .collect();
        let mut payments: Vec<_> = paid
            .map(|output| (output.script.clone(), output.amount_sat))
            .collect();
        payments.sort();
        SignedRecord {
            txid: self.txid,
            inputs: own.collect(),
            payments,
            references: references.unwrap_or_default(),
            terms: self.terms(),
        }
    }

    fn revealed(&self) -> Revealed {
        let mut revealed = Revealed::default();
        for output in &self.outputs {
            match output.role {
                Role::Change { index } => {
                    revealed.internal = revealed.internal.max(index.saturating_add(1));
                }
                Role::Own { index } => {
                    revealed.external = revealed.external.max(index.saturating_add(1));
                }
                Role::Payment | Role::Stake | Role::Registration | Role::References => {}
            }
        }
        revealed
    }
}
