//! Output descriptors as Bitcoin Core reads and writes them.
//!
//! The miniscript crate checks the structure and builds the scripts. Keys are derived here and handed to it
//! one index at a time, because it has no hardened wildcards, `combo`, `rawtr` or `sortedmulti_a`.

mod key;

use std::ops::RangeInclusive;
use std::sync::LazyLock;

use bitcoin::key::{Secp256k1, TweakedPublicKey};
use bitcoin::secp256k1::All;
use bitcoin::{PrivateKey, PublicKey, ScriptBuf, psbt};
use miniscript::descriptor::checksum::desc_checksum;
use miniscript::psbt::{PsbtInputExt, PsbtOutputExt};
use miniscript::{AnalysisError, DefiniteDescriptorKey, DescriptorPublicKey};

use self::key::Key;
pub(crate) use self::key::{format_path, parse_private_key};
use crate::error::{Code, Result, RpcError};
use crate::json::{Json, parse_address, parse_hex};

pub(crate) static SECP: LazyLock<Secp256k1<All>> = LazyLock::new(Secp256k1::new);

const MAX_DESCRIPTOR_BYTES: usize = 200_000;
/// The miniscript crate recurses over up to 402 levels, with 12 KiB for each in a debug build.
const LARGE_STACK_BYTES: usize = 32 * 1024 * 1024;
/// The most brackets of a descriptor that is processed on the caller's stack.
const MAX_SHALLOW_BRACKETS: usize = 16;
/// The most indexes of a range, as in Core.
const MAX_RANGE: i64 = 1_000_000;
/// Any longer argument is a key or a hash.
const MAX_NUMBER_BYTES: usize = 20;

/// A parsed descriptor.
#[derive(Clone)]
pub(crate) struct Descriptor {
    /// The whole text, split after each list of keys.
    parts: Vec<Part>,
    /// The script of `addr` or `raw`.
    fixed: Option<ScriptBuf>,
}

/// Text without keys, and the comma-separated keys that follow it.
#[derive(Clone)]
struct Part {
    text: String,
    keys: Vec<Key>,
}

/// One script of a descriptor.
#[derive(Clone)]
pub(crate) struct Derived {
    pub(crate) script: ScriptBuf,
    /// Whether the miniscript crate knows how to spend it; not for `addr`, `raw` and `rawtr`.
    pub(crate) has_solution: bool,
    pub(crate) has_private_keys: bool,
    /// Whether it is a taproot script whose key path the descriptor can sign.
    pub(crate) signs_key_path: bool,
    body: String,
}

/// Appends the checksum, if the descriptor's characters allow one.
pub(crate) fn with_checksum(descriptor: &str) -> String {
    match desc_checksum(descriptor) {
        Ok(checksum) => format!("{descriptor}#{checksum}"),
        Err(_) => descriptor.to_owned(),
    }
}

/// Returns a descriptor without its checksum, and the checksum that it has or should have.
pub(crate) fn split_checksum(text: &str) -> Result<(&str, String)> {
    let body = text.split_once('#').map_or(text, |(body, _)| body);
    let computed = desc_checksum(body).map_err(|_| invalid("invalid characters in payload"))?;
    let message = match text[body.len()..].strip_prefix('#') {
        Some(given) if given.len() != computed.len() => {
            format!(
                "Expected 8 character checksum, not {} characters",
                given.len()
            )
        }
        Some(given) if given != computed => {
            format!("Provided checksum '{given}' does not match computed checksum '{computed}'")
        }
        _ => return Ok((body, computed)),
    };
    Err(invalid(message))
}

/// Security: the message does not repeat the descriptor, which may have private keys.
fn invalid(reason: impl std::fmt::Display) -> RpcError {
    Code::INVALID_ADDRESS_OR_KEY.error(format!("Invalid descriptor: {reason}"))
}

/// Reads `END` or `[BEGIN, END]`.
pub(crate) fn range(json: Json<'_>) -> Result<Option<RangeInclusive<u32>>> {
    let bounds: Vec<i64> = match json.kind() {
        "null" => return Ok(None),
        "number" => vec![0, json.get()?],
        "array" => json.get()?,
        _ => Vec::new(),
    };
    let message = match bounds[..] {
        [begin, end] if begin > end && json.kind() == "array" => {
            "Range specified as [begin,end] must not have begin after end"
        }
        [begin, end] => match (u32::try_from(begin), u32::try_from(end)) {
            _ if begin < 0 => "Range should be greater or equal than 0",
            _ if end >> 31 != 0 => "End of range is too high",
            (Ok(first), Ok(last)) if end - begin < MAX_RANGE => return Ok(Some(first..=last)),
            _ => "Range is too large",
        },
        _ => "Range must be specified as end or as [begin,end]",
    };
    Err(Code::INVALID_PARAMETER.error(message))
}

impl Descriptor {
    /// Parses a descriptor with or without a checksum.
    pub(crate) fn parse(text: &str) -> Result<Self> {
        if text.len() > MAX_DESCRIPTOR_BYTES {
            return Err(invalid(format!("longer than {MAX_DESCRIPTOR_BYTES} bytes")));
        }
        let (body, _) = split_checksum(text)?;
        let script = match outer_call(body) {
            ("addr", address) => parse_address(address).map(|address| address.script_pubkey()),
            ("raw", hex) => parse_hex(hex).map(ScriptBuf::from),
            _ => {
                let descriptor = Self {
                    parts: split_at_keys(body)?,
                    fixed: None,
                };
                with_stack(body, || descriptor.check_structure())?;
                return Ok(descriptor);
            }
        };
        Ok(Self {
            parts: vec![Part {
                text: body.to_owned(),
                keys: Vec::new(),
            }],
            fixed: Some(script.ok_or_else(|| invalid("the address or script is not valid"))?),
        })
    }

    pub(crate) fn parse_with_checksum(text: &str) -> Result<Self> {
        if !text.contains('#') {
            return Err(Code::INVALID_ADDRESS_OR_KEY.error("Missing checksum"));
        }
        Self::parse(text)
    }

    fn check_structure(&self) -> Result<()> {
        let public = self.format(|key| &key.public);
        let equivalent = match outer_call(&public) {
            ("combo", key) => format!("pkh({key})"),
            ("rawtr", key) if !key.contains(',') => format!("tr({key})"),
            _ => public.replace("sortedmulti_a(", "multi_a("),
        };
        let parsed: miniscript::Descriptor<DescriptorPublicKey> =
            equivalent.parse().map_err(invalid)?;
        match parsed.sanity_check() {
            // Core lets a multisig repeat a key.
            Err(miniscript::Error::AnalysisError(AnalysisError::RepeatedPubkeys)) => Ok(()),
            checked => checked.map_err(invalid),
        }
    }

    fn keys(&self) -> impl Iterator<Item = &Key> {
        self.parts.iter().flat_map(|part| &part.keys)
    }

    pub(crate) fn is_ranged(&self) -> bool {
        self.keys().any(Key::is_ranged)
    }

    pub(crate) fn is_solvable(&self) -> bool {
        self.fixed.is_none()
    }

    pub(crate) fn has_private_keys(&self) -> bool {
        self.keys().any(Key::is_private)
    }

    pub(crate) fn has_all_private_keys(&self) -> bool {
        self.is_solvable() && self.keys().all(Key::is_private)
    }

    /// Returns the number of keys that [`Self::derive`] derives.
    pub(crate) fn key_count(&self) -> usize {
        self.keys().count()
    }

    /// Returns the descriptor with public keys in place of private ones.
    pub(crate) fn to_public(&self) -> String {
        with_checksum(&self.format(|key| &key.public))
    }

    /// Like [`Self::to_public`], with hardened steps moved into the origins, so that it can be derived.
    pub(crate) fn to_normalized(&self) -> String {
        with_checksum(&self.format(|key| &key.normalized))
    }

    pub(crate) fn to_private(&self) -> String {
        with_checksum(&self.format(|key| &key.written))
    }

    fn format(&self, form: fn(&Key) -> &str) -> String {
        let mut body = String::new();
        for part in &self.parts {
            body += &part.text;
            body += &part.keys.iter().map(form).collect::<Vec<_>>().join(",");
        }
        body
    }

    /// Returns the scripts at an index, with how they are spent.
    pub(crate) fn derive(&self, index: u32) -> Result<Vec<Derived>> {
        let keys = self.public_keys(index)?;
        let scripts = self.scripts(&keys)?.into_iter().enumerate();
        let described =
            scripts.map(|(variant, script)| self.describe(index, &keys, variant, script));
        Ok(described.collect())
    }

    pub(crate) fn public_keys(&self, index: u32) -> Result<Vec<PublicKey>> {
        self.keys().map(|key| key.public_key(index)).collect()
    }

    pub(crate) fn private_keys(&self, index: u32) -> impl Iterator<Item = PrivateKey> {
        self.keys().filter_map(move |key| key.private_key(index))
    }

    /// Returns the script of the public keys at some index, or those of `combo`.
    pub(crate) fn scripts(&self, keys: &[PublicKey]) -> Result<Vec<ScriptBuf>> {
        if let Some(script) = &self.fixed {
            return Ok(vec![script.clone()]);
        }
        // Speed: the miniscript crate creates a secp256k1 context for each key with an origin, and for each `tr`.
        let script = |body: &String| match (outer_call(body), keys) {
            (("rawtr", _), [key]) => Ok(ScriptBuf::new_p2tr_tweaked(
                TweakedPublicKey::dangerous_assume_tweaked(key.inner.into()),
            )),
            (("tr", arguments), [key]) if !arguments.contains(',') => {
                Ok(ScriptBuf::new_p2tr(&SECP, key.inner.into(), None))
            }
            _ => with_stack(body, || {
                let plain = body.parse::<miniscript::Descriptor<PublicKey>>();
                Ok(plain.map_err(invalid)?.script_pubkey())
            }),
        };
        let bodies = self.bodies(keys, |_, public| public.to_string());
        bodies.iter().map(script).collect()
    }

    /// Describes the script that has the position `variant` among the [`Self::scripts`] of the keys at an index.
    pub(crate) fn describe(
        &self,
        index: u32,
        keys: &[PublicKey],
        variant: usize,
        script: ScriptBuf,
    ) -> Derived {
        let mut bodies = self.bodies(keys, |key, public| key.with_origin(index, public));
        let body = bodies.swap_remove(variant);
        let function = outer_call(&body).0;
        Derived {
            script,
            has_solution: self.is_solvable() && function != "rawtr",
            has_private_keys: self.has_private_keys(),
            signs_key_path: matches!(function, "tr" | "rawtr")
                && self.keys().next().is_some_and(Key::is_private),
            body,
        }
    }

    /// Returns the text with the public keys at some index. `combo` becomes P2PK, P2PKH, and for a compressed key also
    /// P2WPKH and P2SH-P2WPKH.
    fn bodies(&self, keys: &[PublicKey], form: impl Fn(&Key, PublicKey) -> String) -> Vec<String> {
        let (mut body, mut rest) = (String::new(), keys.iter().copied());
        for part in &self.parts {
            let mut listed = Vec::from_iter(part.keys.iter().zip(rest.by_ref()));
            if part.text.contains("sortedmulti") {
                listed.sort_by_cached_key(|(key, public)| key.hex(*public));
            }
            body += &part.text.replace("sortedmulti", "multi");
            body += &Vec::from_iter(listed.into_iter().map(|(key, public)| form(key, public)))
                .join(",");
        }
        let (("combo", text), [key]) = (outer_call(&body), keys) else {
            return vec![body];
        };
        let mut bodies = vec![format!("pk({text})"), format!("pkh({text})")];
        if key.compressed {
            bodies.extend([format!("wpkh({text})"), format!("sh(wpkh({text}))")]);
        }
        bodies
    }
}

/// Runs work that recurses over a descriptor, on a large stack if it may be deep. Wrappers (`:`) nest too.
fn with_stack<T: Send>(body: &str, work: impl FnOnce() -> T + Send) -> T {
    if !body.contains(':') && body.matches(['(', '{']).count() <= MAX_SHALLOW_BRACKETS {
        return work();
    }
    std::thread::scope(|scope| {
        std::thread::Builder::new()
            .stack_size(LARGE_STACK_BYTES)
            .spawn_scoped(scope, work)
            .expect("the system can start a thread")
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

/// Splits `function(arguments)`; both are empty for any other text.
fn outer_call(body: &str) -> (&str, &str) {
    body.strip_suffix(')')
        .and_then(|call| call.split_once('('))
        .unwrap_or_default()
}

fn split_at_keys(body: &str) -> Result<Vec<Part>> {
    const DELIMITERS: [char; 5] = ['(', ')', '{', '}', ','];
    let is_taproot = matches!(outer_call(body).0, "tr" | "rawtr");
    let (mut parts, mut text) = (Vec::<Part>::new(), String::new());
    for token in body.split_inclusive(DELIMITERS) {
        let word = token.trim_end_matches(DELIMITERS);
        let is_opening = token.ends_with(['(', '{']);
        let is_hash = text.ends_with("256(") || text.ends_with("160(");
        if is_opening || is_hash || word.len() <= MAX_NUMBER_BYTES {
            text += token;
            continue;
        }
        let key = Key::parse(word, is_taproot)?;
        match parts.last_mut() {
            Some(part) if text == "," => part.keys.push(key),
            _ => parts.push(Part {
                text,
                keys: vec![key],
            }),
        }
        text = token[word.len()..].to_owned();
    }
    parts.push(Part {
        text,
        keys: Vec::new(),
    });
    Ok(parts)
}

impl Derived {
    /// Runs a function on how the script is spent, if that is known.
    pub(crate) fn with_solution<T: Send>(
        &self,
        work: impl FnOnce(&miniscript::Descriptor<DefiniteDescriptorKey>) -> T + Send,
    ) -> Option<T> {
        let body = self.has_solution.then_some(&self.body)?;
        with_stack(body, || Some(work(&body.parse().ok()?)))
    }

    /// Returns a descriptor of this script alone, with the origins of its keys.
    pub(crate) fn text(&self) -> String {
        with_checksum(&self.body)
    }

    /// Adds the scripts and key origins to an input that spends this script, unless it is final.
    pub(crate) fn update_input(&self, input: &mut psbt::Input) {
        if !crate::psbt::is_final(input) {
            self.with_solution(|solution| {
                let updated = input.update_with_descriptor_unchecked(solution);
                updated.expect("its keys are already derived");
            });
        }
    }

    /// Adds the scripts and key origins to an output that pays this script.
    pub(crate) fn update_output(&self, output: &mut psbt::Output) {
        self.with_solution(|solution| {
            let updated = output.update_with_descriptor_unchecked(solution);
            updated.expect("its keys are already derived");
        });
    }
}
