//! Review and signing of contract inputs.
//!
//! Security: a signer needs no contract file. The script must hash to the coin's script and be sane miniscript, and the wallet
//! derives its own key, so the conditions shown are the ones that the network enforces.

use bdk_wallet::bitcoin::{
    Psbt, PublicKey, ScriptBuf, TxOut, ecdsa,
    psbt::PsbtSighashType,
    secp256k1::Message,
    sighash::{EcdsaSighashType, SighashCache},
};
use bdk_wallet::miniscript::ToPublicKey as _;
use serde::Serialize;

use super::{Finding, PsbtError, amounts::Coin, context::Context, signature::sign_ecdsa};
use crate::{
    contract::{AccountKey, Contract},
    keys::AccountKeys,
};

/// The spending conditions of a contract input.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ContractView {
    /// The input, counted from 0.
    pub input: usize,
    /// What has to be there, in words, for each way that the transaction's delays allow.
    pub needs: Vec<String>,
}

/// A contract input that this wallet has keys of.
#[derive(Debug, Clone)]
pub(super) struct OwnContract {
    script: ScriptBuf,
    /// The keys that the transaction needs, with their chains and indices.
    keys: Vec<(PublicKey, u32, u32)>,
    pub(super) view: ContractView,
    witness_weight: u64,
    /// Whether the transaction's lock time is exactly that of a branch.
    pub(super) requires_lock: bool,
    /// Whether the input's relative lock is exactly that of a branch.
    pub(super) requires_delay: bool,
}

/// Finds the contract inputs that this wallet has keys of, and what speaks against signing each of them.
pub(super) fn own_contracts(
    psbt: &Psbt,
    coins: &[Option<Coin>],
    is_known: impl Fn(usize) -> bool,
    context: Context<'_>,
    findings: &mut Vec<Finding>,
) -> Vec<Option<OwnContract>> {
    let mut contracts = vec![None; coins.len()];
    if (0..coins.len()).all(&is_known) {
        return contracts;
    }
    let Some(account) = context.descriptors.and_then(AccountKey::of) else {
        return contracts;
    };
    for (index, coin) in coins
        .iter()
        .enumerate()
        .filter(|(index, _)| !is_known(*index))
    {
        let Some(coin) = coin else { continue };
        match own_contract(psbt, index, coin, &account) {
            Ok(None) => continue,
            Ok(Some(contract)) => {
                let is_closed = contract.keys.is_empty();
                findings.extend(is_closed.then_some(Finding::ContractClosed(index)));
                contracts[index] = Some(contract);
            }
            Err(finding) => findings.push(finding),
        }
        // The claim to have a key of this wallet was true.
        findings.retain(|finding| *finding != Finding::FalseInput(index));
        let unproven = Finding::MissingPreviousTransaction(index);
        if !coin.is_proven && !findings.contains(&unproven) {
            findings.push(unproven);
        }
        findings.extend(sighash_finding(psbt, index));
    }
    if contracts.iter().any(Option::is_some) {
        findings.retain(|finding| !matches!(finding, Finding::ForeignInputs(_)));
        let foreign =
            (0..coins.len()).filter(|index| contracts[*index].is_none() && !is_known(*index));
        let foreign = foreign.count();
        findings.extend((foreign > 0).then_some(Finding::ForeignInputs(foreign)));
    }
    contracts
}

fn own_contract(
    psbt: &Psbt,
    index: usize,
    coin: &Coin,
    account: &AccountKey,
) -> Result<Option<OwnContract>, Finding> {
    let input = &psbt.inputs[index];
    let script = input.witness_script.as_ref();
    let Some(script) = script.filter(|it| it.to_p2wsh() == coin.output.script_pubkey) else {
        return Ok(None);
    };
    let claims = input.bip32_derivation.iter();
    let keys = claims.filter_map(|(key, source)| {
        let key = PublicKey::new(*key);
        let (chain, number) = account.place(&key, source)?;
        Some((key, chain, number))
    });
    let keys: Vec<(PublicKey, u32, u32)> = keys.collect();
    if keys.is_empty() {
        return Ok(None);
    }
    explain(psbt, index, script, keys).map(Some)
}

/// Reads what the script of an input requires, and which of this wallet's keys the transaction needs.
fn explain(
    psbt: &Psbt,
    index: usize,
    script: &ScriptBuf,
    keys: Vec<(PublicKey, u32, u32)>,
) -> Result<OwnContract, Finding> {
    let own: Vec<PublicKey> = keys.iter().map(|(key, ..)| *key).collect();
    let contract = Contract::of_script(script, &psbt.inputs[index].bip32_derivation, &own);
    let contract = contract.map_err(|_| Finding::ContractUnreadable(index))?;
    let transaction = &psbt.unsigned_tx;
    let sequence = transaction.input[index].sequence;
    let open = contract.branches().iter();
    let open = open.filter(|it| it.is_open_to(sequence, transaction.lock_time));
    let open: Vec<_> = open.collect();
    // Security: a signature that this transaction has no use for is not given out.
    let is_needed = |key: &PublicKey| {
        let mut needed = open.iter().flat_map(|branch| branch.keys());
        needed.any(|it| it.to_public_key() == *key)
    };
    let weights = open
        .iter()
        .filter_map(|it| contract.witness_weight(it).ok());
    Ok(OwnContract {
        script: script.clone(),
        requires_lock: open.iter().any(|it| it.has_lock(transaction.lock_time)),
        requires_delay: open.iter().any(|it| it.has_delay(sequence)),
        keys: keys
            .into_iter()
            .filter(|(key, ..)| is_needed(key))
            .collect(),
        view: ContractView {
            input: index,
            needs: open.iter().map(|branch| branch.needs()).collect(),
        },
        witness_weight: weights.min().unwrap_or(0),
    })
}

fn sighash_finding(psbt: &Psbt, index: usize) -> Option<Finding> {
    let wanted = psbt.inputs[index].sighash_type?;
    match wanted.ecdsa_hash_ty() {
        Ok(EcdsaSighashType::All) => None,
        Ok(other) => Some(Finding::UnusualSighash(index, other.to_string())),
        Err(_) => Some(Finding::UnknownSighash(index, wanted.to_u32())),
    }
}

/// Returns the size that the witnesses of contracts add, in virtual bytes. The marker and the flag of a witness
/// transaction are counted without them, and rounded up to one.
pub(super) fn witness_size_vb(contracts: &[Option<OwnContract>]) -> u64 {
    let known = contracts.iter().flatten();
    let weight: u64 = known.map(|it| it.witness_weight).sum();
    (weight + 2).div_ceil(4) - 1
}

/// Signs a contract input with the keys that this wallet has of it.
pub(super) fn sign_contract(
    psbt: &mut Psbt,
    index: usize,
    contract: &OwnContract,
    output: &TxOut,
    keys: &AccountKeys,
) -> Result<(), PsbtError> {
    let error = |reason: String| PsbtError::Signing {
        input: index,
        reason,
    };
    let wanted = psbt.inputs[index].sighash_type;
    let hash_type = wanted.map_or(Ok(EcdsaSighashType::All), PsbtSighashType::ecdsa_hash_ty);
    let hash_type = hash_type.map_err(|e| error(e.to_string()))?;
    let mut cache = SighashCache::new(&psbt.unsigned_tx);
    let hash = cache.p2wsh_signature_hash(index, &contract.script, output.value, hash_type);
    let message = Message::from(hash.map_err(|e| error(e.to_string()))?);
    let secp = keys.secp();
    for (public, chain, number) in &contract.keys {
        let keypair = keys.keypair_at(*chain, *number);
        let keypair = keypair.map_err(|e| error(e.to_string()))?;
        let signature = sign_ecdsa(secp, &message, &keypair, &public.inner)
            .map_err(|e| error(e.to_string()))?;
        let signature = ecdsa::Signature {
            signature,
            sighash_type: hash_type,
        };
        psbt.inputs[index].partial_sigs.insert(*public, signature);
    }
    Ok(())
}
