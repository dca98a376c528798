//! The signatures and public keys of an input, and the steps from those keys to its address.
//!
//! Correctness: previews show inputs that no node has validated. So items get a name only if the spend has the exact
//! form of a known script, and the computed steps arrive at the script of the spent output.

use askama::Template;
use bitcoin::secp256k1::{Secp256k1, XOnlyPublicKey};
use bitcoin::taproot::{ControlBlock, LeafVersion};
use synod_primitives::{TxIn, sha256};
use synod_script::{Instructions, Template as Form, hash160, is_push_only, solve};

use super::inputs_outputs::shown_hex;
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::parts::{Fact, digits, rich};
use crate::texts::Texts;
use crate::views::scripts::address_of;

/// The first byte of a taproot annex (BIP341).
const ANNEX_TAG: u8 = 0x50;
const OP_CHECKSIG: u8 = 0xac;
const OP_CHECKSIGADD: u8 = 0xba;
const OP_NUMEQUAL: u8 = 0x9c;

/// Who has signed an input.
struct Signers<'a> {
    signatures: Vec<&'a [u8]>,
    keys: Vec<&'a [u8]>,
    /// The signatures that a multisig script needs; `None` for a single key.
    required: Option<usize>,
    /// What is computed on the way from the keys to the address, with its result.
    steps: Vec<(&'static str, Vec<u8>)>,
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"{% if items.len() == 1 %}{{ items[0] }}{% else %}<ol class="items">{% for item in items %}<li>{{ item }}</li>{% endfor %}</ol>{% endif %}{% if let Some(note) = note %}<p class="hint">{{ note }}</p>{% endif %}"#
)]
struct Items {
    items: Vec<Html>,
    note: Option<Html>,
}

/// Explains an input that spends the script `locking`; nothing unless it has one of the known forms.
pub(crate) fn facts(input: &TxIn, locking: &[u8], t: &Texts) -> Vec<Fact> {
    let Some(signers) = read(input, locking, t) else {
        return Vec::new();
    };
    let e = &t.explain;
    let list = |name, values: &[&[u8]], note| {
        let items = values.iter().map(|it| digits(shown_hex(it))).collect();
        rich(name, Html::of(&Items { items, note }))
    };
    let number = |count: usize| html::text(&count.to_string());
    let mut facts = match signers.required {
        None => vec![
            list(
                e.signature,
                &signers.signatures,
                Some(html::text(e.signature_text)),
            ),
            list(e.public_key, &signers.keys, None),
        ],
        Some(required) => {
            let counts = [
                ("required", number(required)),
                ("count", number(signers.keys.len())),
            ];
            let note = html::sentence(e.multisig_text, &counts);
            vec![
                list(e.signatures, &signers.signatures, None),
                list(e.public_keys, &signers.keys, Some(note)),
            ]
        }
    };
    facts.extend(derivation(&signers, locking, t));
    facts
}

/// Lists the steps to the address. Bare multisig has no address.
fn derivation(signers: &Signers<'_>, locking: &[u8], t: &Texts) -> Option<Fact> {
    let address = address_of(locking)?;
    let encoding = match solve(locking) {
        Form::P2pkh(_) | Form::P2sh(_) => "Base58",
        Form::P2tr(_) => "Bech32m",
        _ => "Bech32",
    };
    let last = html::sentence(
        t.explain.step_address,
        &[("encoding", html::text(encoding))],
    );
    let steps = signers.steps.iter();
    let steps = steps.map(|(words, value)| html::labeled(words, digits(shown_hex(value))));
    let items = steps
        .chain([html::labeled(&last.to_text(), digits(address))])
        .collect();
    let steps = Html::of(&Items { items, note: None });
    Some(rich(t.explain.derivation, steps))
}

fn read<'a>(input: &'a TxIn, locking: &'a [u8], t: &Texts) -> Option<Signers<'a>> {
    let unlocking = input.script_sig.as_bytes();
    let pushes = Instructions::new(unlocking).map(|it| Some(it.ok()?.data));
    let pushes: Vec<&[u8]> = pushes.collect::<Option<_>>()?;
    let witness: Vec<&[u8]> = input.witness.iter().collect();
    if !is_push_only(unlocking) {
        return None;
    }
    match (solve(locking), &pushes[..], &witness[..]) {
        (Form::P2pkh(hash), _, []) => single_key(&pushes, hash, t),
        (Form::Multisig { .. }, _, []) => multisig(&pushes, locking, t),
        (Form::P2sh(hash), [stack @ .., redeem], _) if hash160(redeem) == *hash => {
            let signers = match (stack, &witness[..]) {
                (_, []) => multisig(stack, redeem, t)?,
                ([], _) => segwit(&witness, redeem, t)?.then(t.explain.step_wrapped, redeem),
                _ => return None,
            };
            Some(signers.then(t.explain.step_hash160, hash))
        }
        (Form::P2tr(key), [], _) => taproot(&witness, key, t),
        (_, [], _) => segwit(&witness, locking, t),
        _ => None,
    }
}

impl Signers<'_> {
    fn then(mut self, words: &'static str, value: &[u8]) -> Self {
        self.steps.push((words, value.to_vec()));
        self
    }
}

/// Reads the spend of a witness program of version 0.
fn segwit<'a>(witness: &[&'a [u8]], program: &[u8], t: &Texts) -> Option<Signers<'a>> {
    match (solve(program), witness) {
        (Form::P2wpkh(hash), _) => single_key(witness, hash, t),
        (Form::P2wsh(hash), [stack @ .., script]) if sha256(script) == *hash => {
            Some(multisig(stack, script, t)?.then(t.explain.step_sha256, hash))
        }
        _ => None,
    }
}

fn single_key<'a>(stack: &[&'a [u8]], hash: &[u8; 20], t: &Texts) -> Option<Signers<'a>> {
    let &[signature, key] = stack else {
        return None;
    };
    (!signature.is_empty() && hash160(key) == *hash).then(|| Signers {
        signatures: vec![signature],
        keys: vec![key],
        required: None,
        steps: vec![(t.explain.step_key_hash, hash.to_vec())],
    })
}

/// Reads the spend of an `OP_CHECKMULTISIG` script, which consumes an empty item before the signatures.
fn multisig<'a>(stack: &[&'a [u8]], script: &'a [u8], t: &Texts) -> Option<Signers<'a>> {
    let (Form::Multisig { required, keys }, [[], signatures @ ..]) = (solve(script), stack) else {
        return None;
    };
    let is_signed = signatures.iter().all(|it| !it.is_empty());
    (is_signed && signatures.len() == usize::from(required)).then(|| Signers {
        signatures: signatures.to_vec(),
        keys,
        required: Some(required.into()),
        steps: vec![(t.explain.step_multisig, script.to_vec())],
    })
}

/// Reads a spend by the output key, or by a multisig leaf (BIP341).
fn taproot<'a>(witness: &[&'a [u8]], key: &'a [u8; 32], t: &Texts) -> Option<Signers<'a>> {
    let witness = match witness {
        [rest @ .., [ANNEX_TAG, ..]] if !rest.is_empty() => rest,
        _ => witness,
    };
    match witness {
        [signature] if matches!(signature.len(), 64 | 65) => Some(Signers {
            signatures: vec![*signature],
            keys: vec![&key[..]],
            required: None,
            steps: vec![(t.explain.step_taproot_key, key.to_vec())],
        }),
        [stack @ .., script, control] => {
            let signers = multisig_leaf(stack, script, t)?;
            let internal_key = committing_key(control, script, key)?;
            let signers = signers.then(t.explain.step_internal_key, &internal_key);
            Some(signers.then(t.explain.step_tweaked_key, key))
        }
        _ => None,
    }
}

/// Reads the spend of a `multi_a` script (BIP387). The stack has an item for each key, the last key's first.
fn multisig_leaf<'a>(stack: &[&'a [u8]], script: &'a [u8], t: &Texts) -> Option<Signers<'a>> {
    let (mut keys, mut rest) = (Vec::new(), script);
    while let Some(([32, key @ .., opcode], after)) = rest.split_first_chunk::<34>() {
        let expected = match keys.is_empty() {
            true => OP_CHECKSIG,
            false => OP_CHECKSIGADD,
        };
        keys.push((*opcode == expected).then_some(&key[..])?);
        rest = after;
    }
    let signatures = Vec::from_iter(stack.iter().rev().copied().filter(|it| !it.is_empty()));
    let required = signatures.len();
    let count = bitcoin::script::Builder::new().push_int(required.try_into().ok()?);
    let is_multisig = rest.strip_suffix(&[OP_NUMEQUAL]) == Some(count.as_bytes());
    (is_multisig && required > 0 && stack.len() == keys.len()).then(|| Signers {
        signatures,
        keys,
        required: Some(required),
        steps: vec![(t.explain.step_multisig, script.to_vec())],
    })
}

/// Returns the internal key of a control block, if the block proves that the output key commits to the script.
fn committing_key(control: &[u8], script: &[u8], output_key: &[u8; 32]) -> Option<[u8; 32]> {
    let control = ControlBlock::decode(control).ok()?;
    let output_key = XOnlyPublicKey::from_slice(output_key).ok()?;
    let (context, script) = (
        Secp256k1::verification_only(),
        bitcoin::Script::from_bytes(script),
    );
    let commits = control.leaf_version == LeafVersion::TapScript
        && control.verify_taproot_commitment(&context, output_key, script);
    commits.then(|| control.internal_key.serialize())
}
