//! The script that an input must satisfy, and its satisfaction from the signatures of a PSBT.

use bitcoin::psbt::Input;
use bitcoin::script::{Builder, Instruction, PushBytes, read_scriptint};
use bitcoin::secp256k1::Message;
use bitcoin::sighash::SighashCache;
use bitcoin::{
    Amount, EcdsaSighashType, Psbt, PublicKey, Script, ScriptBuf, Transaction, TxOut, Witness,
    XOnlyPublicKey,
};
use miniscript::psbt::PsbtInputSatisfier;
use miniscript::{
    BareCtx, ExtParams, Miniscript, ScriptContext, Segwitv0, SigType, Tap, ToPublicKey,
};

use super::{is_final, prevout};
use crate::render::multisig;

/// The deepest script that is satisfied; the miniscript crate recurses over it.
const MAX_NESTING: usize = 64;

/// The `scriptSig` and the witness of an input.
pub(crate) type Unlocking = (ScriptBuf, Witness);
type Stack = Vec<Vec<u8>>;

/// A prevout with its script hashes resolved.
pub(crate) struct Spend {
    pub(crate) kind: Kind,
    /// The script that checks the signatures; under taproot, the output script.
    pub(crate) code: ScriptBuf,
    redeem_script: Option<ScriptBuf>,
    value: Amount,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Legacy,
    WitnessKey,
    WitnessScript,
    Taproot,
}

/// The hash of a script that an input lacks.
pub(crate) enum MissingScript {
    Redeem(Vec<u8>),
    Witness(Vec<u8>),
}

/// Returns the data that a script pushes.
pub(crate) fn pushes(script: &Script) -> impl Iterator<Item = &[u8]> {
    script
        .instructions()
        .filter_map(|instruction| match instruction {
            Ok(Instruction::PushBytes(data)) => Some(data.as_bytes()),
            _ => None,
        })
}

impl Spend {
    pub(crate) fn resolve(input: &Input, prevout: &TxOut) -> Result<Self, MissingScript> {
        let hash = |script: &Script| pushes(script).last().unwrap_or_default().to_vec();
        let (mut code, mut redeem_script) = (prevout.script_pubkey.clone(), None);
        if code.is_p2sh() {
            redeem_script = input
                .redeem_script
                .clone()
                .filter(|script| script.to_p2sh() == code);
            code = redeem_script
                .clone()
                .ok_or_else(|| MissingScript::Redeem(hash(&code)))?;
        }
        let (kind, code) = match code.p2wpkh_script_code() {
            Some(code) => (Kind::WitnessKey, code),
            None if code.is_p2wsh() => {
                let script = input
                    .witness_script
                    .clone()
                    .filter(|script| script.to_p2wsh() == code);
                (
                    Kind::WitnessScript,
                    script.ok_or_else(|| MissingScript::Witness(hash(&code)))?,
                )
            }
            None if prevout.script_pubkey.is_p2tr() => (Kind::Taproot, code),
            None => (Kind::Legacy, code),
        };
        Ok(Self {
            kind,
            code,
            redeem_script,
            value: prevout.value,
        })
    }

    /// Resolves an input, if the PSBT has its prevout and scripts.
    pub(crate) fn at(psbt: &Psbt, index: usize) -> Option<Self> {
        Self::resolve(&psbt.inputs[index], prevout(psbt, index)?).ok()
    }

    /// Returns the keys that the script contains.
    pub(crate) fn keys(&self) -> impl Iterator<Item = PublicKey> {
        pushes(&self.code).flat_map(PublicKey::from_slice)
    }

    /// Returns what an ECDSA signature of the input at `index` signs.
    pub(crate) fn message(
        &self,
        cache: &mut SighashCache<&Transaction>,
        index: usize,
        sighash_type: EcdsaSighashType,
    ) -> Message {
        let message = match self.kind {
            Kind::Legacy => cache
                .legacy_signature_hash(index, &self.code, sighash_type.to_u32())
                .map(Message::from),
            _ => cache
                .p2wsh_signature_hash(index, &self.code, self.value, sighash_type)
                .map(Message::from),
        };
        message.expect("the transaction has this input")
    }

    /// Unlocks a multisig with an empty item for each missing signature, which is how Core passes a raw
    /// transaction from one signer to the next.
    pub(crate) fn partial_multisig(&self, input: &Input) -> Option<Unlocking> {
        let (required, _) = multisig(&self.code)?;
        let signatures = self
            .keys()
            .filter_map(|key| Some(input.partial_sigs.get(&key)?.to_vec()));
        let mut stack: Stack = std::iter::once(Vec::new()).chain(signatures).collect();
        stack.resize(required + 1, Vec::new());
        self.unlock(stack)
    }

    /// Adds the scripts to the arguments of `code`.
    fn unlock(&self, mut stack: Stack) -> Option<Unlocking> {
        if self.kind == Kind::WitnessScript {
            stack.push(self.code.to_bytes());
        }
        let (mut pushed, witness) = match self.kind {
            Kind::Legacy => (stack, Witness::new()),
            _ => (Vec::new(), Witness::from_slice(&stack)),
        };
        pushed.extend(self.redeem_script.as_deref().map(Script::to_bytes));
        let mut script_sig = Builder::new();
        for item in &pushed {
            script_sig = match read_scriptint(item) {
                Ok(number) => script_sig.push_int(number),
                Err(_) => script_sig.push_slice(<&PushBytes>::try_from(item.as_slice()).ok()?),
            };
        }
        Some((script_sig.into_script(), witness))
    }
}

/// Returns an input's final scripts, or builds them if it has enough signatures. Nothing is verified.
pub(crate) fn satisfy(psbt: &Psbt, index: usize) -> Option<Unlocking> {
    let input = &psbt.inputs[index];
    if is_final(input) {
        return Some((
            input.final_script_sig.clone().unwrap_or_default(),
            input.final_script_witness.clone().unwrap_or_default(),
        ));
    }
    let (spend, satisfier) = (
        Spend::at(psbt, index)?,
        PsbtInputSatisfier::new(psbt, index),
    );
    let stack = match (spend.kind, input.tap_key_sig) {
        (Kind::Taproot, Some(signature)) => vec![signature.to_vec()],
        (Kind::Taproot, None) => smallest_script_path(input, &satisfier)?,
        (Kind::Legacy, _) => decode_miniscript::<BareCtx>(&spend.code)?
            .satisfy(satisfier)
            .ok()?,
        _ => decode_miniscript::<Segwitv0>(&spend.code)?
            .satisfy(satisfier)
            .ok()?,
    };
    spend.unlock(stack)
}

pub(crate) fn decode_miniscript<Context: ScriptContext>(
    script: &Script,
) -> Option<Miniscript<Context::Key, Context>> {
    let decoded =
        Miniscript::<Context::Key, Context>::parse_with_ext(script, &ExtParams::allow_all())
            .ok()?;
    (decoded.ext.tree_height <= MAX_NESTING).then_some(decoded)
}

fn smallest_script_path(input: &Input, satisfier: &PsbtInputSatisfier<'_>) -> Option<Stack> {
    let stacks = input
        .tap_scripts
        .iter()
        .filter_map(|(control_block, (script, _))| {
            let mut stack = decode_leaf(input, script)?.satisfy(satisfier).ok()?;
            stack.extend([script.to_bytes(), control_block.serialize()]);
            Some(stack)
        });
    stacks.min_by_key(|stack| Witness::from_slice(stack).size())
}

/// Decodes a leaf with keys in place of key hashes, which the miniscript crate cannot satisfy under taproot.
/// Its `substitute_raw_pkh` does not reach nested fragments.
fn decode_leaf(input: &Input, script: &Script) -> Option<Miniscript<XOnlyPublicKey, Tap>> {
    let leaf = decode_miniscript::<Tap>(script)?;
    if !leaf.contains_raw_pkh() {
        return Some(leaf);
    }
    let mut text = leaf.to_string();
    for key in input.tap_key_origins.keys() {
        let hash = key.to_pubkeyhash(SigType::Schnorr);
        for fragment in ["pkh", "pk_h"] {
            text = text.replace(
                &format!("expr_raw_{fragment}({hash})"),
                &format!("{fragment}({key})"),
            );
        }
    }
    Miniscript::from_str_insane(&text).ok()
}
