//! Determines which inputs and outputs belong to the wallet, by deriving their scripts.

use std::cell::LazyCell;

use bdk_wallet::{
    KeychainKind,
    bitcoin::{
        Address, Psbt, ScriptBuf, TxOut,
        bip32::KeySource,
        hex::DisplayHex,
        sighash::{EcdsaSighashType, TapSighashType},
    },
    miniscript::Descriptor,
};

use super::{
    Finding,
    amounts::Coin,
    context::{Context, KeychainPosition},
    limits::MAX_INDEX_AHEAD,
    search::FoundPositions,
    stake::{OwnStake, registration, stake_of},
    views::{InputView, OutputView, Role},
};
use crate::{
    NETWORK, descriptors::Descriptors, keys::ScriptKind, keystore::Revealed, stake::PROOF_INDEX,
};

/// Finds the place in the wallet that a set of key claims names and whose script is the given one; without
/// a claim, the place that a search found.
fn proven_position<'k>(
    claims: impl Iterator<Item = &'k KeySource>,
    output: &TxOut,
    descriptors: &Descriptors,
    found: &FoundPositions,
) -> (bool, Option<KeychainPosition>) {
    let mut claimed = false;
    for source in claims {
        if descriptors.is_named_by(source) {
            claimed = true;
        }
        let Some((keychain, index)) = descriptors.claimed_position(source) else {
            continue;
        };
        if descriptors
            .script_at(keychain, index)
            .is_ok_and(|script| script == output.script_pubkey)
        {
            return (true, Some(KeychainPosition { keychain, index }));
        }
    }
    let found = found.get(&output.script_pubkey).filter(|_| !claimed);
    (claimed, found.copied())
}

pub(super) fn input_positions(
    psbt: &Psbt,
    (coins, stakes): (&[Option<Coin>], &[Option<OwnStake>]),
    (context, found): (Context<'_>, &FoundPositions),
    findings: &mut Vec<Finding>,
) -> Vec<Option<KeychainPosition>> {
    let Some(descriptors) = context.descriptors else {
        return vec![None; coins.len()];
    };
    let mut places = Vec::with_capacity(coins.len());
    for (index, (input, coin)) in psbt.inputs.iter().zip(coins).enumerate() {
        let claims = input
            .bip32_derivation
            .values()
            .chain(input.tap_key_origins.values().map(|(_, source)| source));
        let (claimed, place) = match coin {
            Some(coin) => proven_position(claims, &coin.output, descriptors, found),
            None => (false, None),
        };
        if claimed && place.is_none() && stakes[index].is_none() {
            findings.push(Finding::FalseInput(index));
        }
        places.push(place);
    }
    let whose = places.iter().zip(stakes);
    let foreign = whose
        .filter(|(place, stake)| place.is_none() && stake.is_none())
        .count();
    if foreign > 0 && foreign < places.len() {
        findings.push(Finding::ForeignInputs(foreign));
    }
    places
}

pub(super) fn check_inputs(
    psbt: &Psbt,
    (coins, stakes): (&[Option<Coin>], &[Option<OwnStake>]),
    places: &[Option<KeychainPosition>],
    context: Context<'_>,
    findings: &mut Vec<Finding>,
) {
    let Some(descriptors) = context.descriptors else {
        return;
    };
    // Security: a taproot signature covers every input's amount (BIP341), so amounts need no proof
    // only where nothing but taproot is signed. The signature of a stake output covers its own only.
    let has_stake = stakes.iter().any(Option::is_some);
    let needs_proof = has_stake || descriptors.kind() != ScriptKind::Tr;
    for (index, coin) in coins.iter().enumerate() {
        if needs_proof && coin.as_ref().is_some_and(|coin| !coin.is_proven) {
            findings.push(Finding::MissingPreviousTransaction(index));
        }
        let Some(place) = places[index] else { continue };
        if !has_expected_scripts(psbt, index, place, descriptors) {
            findings.push(Finding::UnexpectedScript(index));
        }
        findings.extend(sighash_finding(psbt, index, descriptors.kind()));
    }
}

/// Returns whether the scripts and internal key that an input carries, as far as it does, are those of the address.
fn has_expected_scripts(
    psbt: &Psbt,
    index: usize,
    place: KeychainPosition,
    descriptors: &Descriptors,
) -> bool {
    let input = &psbt.inputs[index];
    let Ok(derived) = descriptors.at(place.keychain, place.index) else {
        return false;
    };
    let (redeem, witness) = match &derived {
        Descriptor::Sh(_) if descriptors.kind() == ScriptKind::ShWsh => {
            let script = derived.explicit_script().ok();
            (script.as_ref().map(|script| script.to_p2wsh()), script)
        }
        Descriptor::Sh(_) => (derived.explicit_script().ok(), None),
        Descriptor::Wsh(_) => (None, derived.explicit_script().ok()),
        _ => (None, None),
    };
    let fits = |given: &Option<ScriptBuf>, expected| given.is_none() || *given == expected;
    let taproot_fits = match &derived {
        Descriptor::Tr(taproot) => {
            let info = taproot.spend_info();
            let mut scripts = input.tap_scripts.iter();
            scripts.all(|(control, script)| info.control_block(script).as_ref() == Some(control))
                && (input.tap_merkle_root.is_none() || input.tap_merkle_root == info.merkle_root())
                && input
                    .tap_internal_key
                    .is_none_or(|key| key == info.internal_key())
        }
        _ => {
            input.tap_scripts.is_empty()
                && input.tap_merkle_root.is_none()
                && input.tap_internal_key.is_none()
        }
    };
    fits(&input.redeem_script, redeem) && fits(&input.witness_script, witness) && taproot_fits
}

fn sighash_finding(psbt: &Psbt, index: usize, kind: ScriptKind) -> Option<Finding> {
    let wanted = psbt.inputs[index].sighash_type?;
    if kind == ScriptKind::Tr {
        return match wanted.taproot_hash_ty() {
            Ok(TapSighashType::Default | TapSighashType::All) => None,
            Ok(other) => Some(Finding::UnusualSighash(index, other.to_string())),
            Err(_) => Some(Finding::UnknownSighash(index, wanted.to_u32())),
        };
    }
    match wanted.ecdsa_hash_ty() {
        Ok(EcdsaSighashType::All) => None,
        Ok(other) => Some(Finding::UnusualSighash(index, other.to_string())),
        Err(_) => Some(Finding::UnknownSighash(index, wanted.to_u32())),
    }
}

pub(super) fn output_views(
    psbt: &Psbt,
    (context, found): (Context<'_>, &FoundPositions),
    findings: &mut Vec<Finding>,
) -> Vec<OutputView> {
    let owner = LazyCell::new(|| Some(context.descriptors?.stake_owner().ok()?.hash()));
    let registration = registration(psbt);
    let has_proof = registration
        .as_ref()
        .is_some_and(|it| it.proof_script().is_some());
    let mut views = Vec::with_capacity(psbt.outputs.len());
    for (index, (output, hints)) in psbt
        .unsigned_tx
        .output
        .iter()
        .zip(&psbt.outputs)
        .enumerate()
    {
        let claims = hints
            .bip32_derivation
            .values()
            .chain(hints.tap_key_origins.values().map(|(_, source)| source));
        let (claimed, place) = match context.descriptors {
            Some(descriptors) => proven_position(claims, output, descriptors, found),
            None => (false, None),
        };
        let stake = stake_of(output, index);
        if stake.is_none() {
            findings.extend(script_finding(index, output));
        }
        let role = match place {
            Some(place) if is_far(place, context.revealed) => {
                findings.push(Finding::FarIndex(index, place.index));
                Role::Payment
            }
            Some(KeychainPosition {
                keychain: KeychainKind::Internal,
                index,
            }) => Role::Change { index },
            Some(KeychainPosition {
                keychain: KeychainKind::External,
                index,
            }) => Role::Own { index },
            None => {
                if claimed {
                    findings.push(Finding::FalseChange(index));
                }
                match stake {
                    Some((program, _)) if Some(program.owner) == *owner => Role::Stake,
                    None if index == 0 && registration.is_some() => Role::Registration,
                    None if index == PROOF_INDEX && has_proof => Role::Registration,
                    _ => Role::Payment,
                }
            }
        };
        views.push(OutputView {
            address: address_of(output),
            script: output.script_pubkey.as_bytes().to_lower_hex_string(),
            amount_sat: output.value.to_sat(),
            role,
            stake: stake.map(|(_, view)| view),
            payee: None,
            label: None,
            reference: None,
            wallet: None,
        });
    }
    views
}

/// Reports coins sent to a script that is not known to have an owner.
fn script_finding(index: usize, output: &TxOut) -> Option<Finding> {
    let (script, sat) = (&output.script_pubkey, output.value.to_sat());
    let is_standard = script.is_p2wpkh()
        || script.is_p2wsh()
        || script.is_p2tr()
        || script.is_p2sh()
        || script.is_p2pkh()
        || script.is_p2pk()
        || script.is_multisig();
    // Anyone can spend a fee anchor, so it should hold no more than relay requires.
    let is_anchor = *script == ScriptBuf::new_p2a() && output.value <= script.minimal_non_dust();
    if sat == 0 || is_standard || is_anchor {
        None
    } else if script.is_op_return() {
        Some(Finding::UnspendableOutput(index, sat))
    } else {
        Some(Finding::UnknownScript(index, sat))
    }
}

/// Reports a missing shared wallet in place of its symptoms: to a signer's own wallet, its inputs and change look forged.
pub(super) fn check_cosigner(psbt: &Psbt, inputs: &[InputView], findings: &mut Vec<Finding>) {
    if inputs.iter().any(|input| input.is_own) {
        return;
    }
    let is_shared = psbt.inputs.iter().enumerate().any(|(index, input)| {
        let is_script_of_coin = input.witness_script.as_ref().is_none_or(|script| {
            [
                Address::p2wsh(script, NETWORK),
                Address::p2shwsh(script, NETWORK),
            ]
            .map(|address| Some(address.to_string()))
            .contains(&inputs[index].address)
        });
        let keys = input.bip32_derivation.len() + input.tap_key_origins.len();
        keys > 1 && is_script_of_coin && findings.contains(&Finding::FalseInput(index))
    });
    if is_shared {
        findings.retain(|finding| {
            !matches!(
                finding,
                Finding::FalseInput(_)
                    | Finding::FalseChange(_)
                    | Finding::MissingPreviousTransaction(_)
            )
        });
        findings.insert(0, Finding::SharedWalletMissing);
    }
}

/// Security: change at an index that no scan reaches is money held to ransom.
fn is_far(place: KeychainPosition, revealed: Revealed) -> bool {
    let known = match place.keychain {
        KeychainKind::External => revealed.external,
        KeychainKind::Internal => revealed.internal,
    };
    place.index >= known.saturating_add(MAX_INDEX_AHEAD)
}

pub(super) fn input_views(
    psbt: &Psbt,
    (coins, stakes): (&[Option<Coin>], &[Option<OwnStake>]),
    places: &[Option<KeychainPosition>],
    context: Context<'_>,
) -> Vec<InputView> {
    let inputs = psbt.unsigned_tx.input.iter().zip(&psbt.inputs);
    let views = inputs.zip(coins.iter().zip(stakes).zip(places)).map(
        |((txin, input), ((coin, stake), place))| InputView {
            outpoint: txin.previous_output,
            address: coin.as_ref().and_then(|coin| address_of(&coin.output)),
            amount_sat: coin.as_ref().map(|coin| coin.output.value.to_sat()),
            is_proven: coin.as_ref().is_some_and(|coin| coin.is_proven),
            is_own: place.is_some() || stake.is_some(),
            signatures: input.partial_sigs.len()
                + usize::from(input.tap_key_sig.is_some())
                + input.tap_script_sigs.len(),
            required_signatures: place
                .and(context.descriptors)
                .and_then(|it| it.required_signatures(txin.sequence)),
            is_final: input.final_script_sig.is_some() || input.final_script_witness.is_some(),
            stake: stake.as_ref().map(OwnStake::view),
        },
    );
    views.collect()
}

fn address_of(output: &TxOut) -> Option<String> {
    Address::from_script(&output.script_pubkey, NETWORK)
        .ok()
        .map(|address| address.to_string())
}
