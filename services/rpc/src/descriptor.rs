//! Output descriptors as Bitcoin Core reads and writes them.
//!
//! The miniscript crate checks the structure and builds the scripts. Keys are derived here and handed to it
//! one index at a time, because it has no hardened wildcards, `combo`, `rawtr` or `sortedmulti_a`.

mod key;

use std::ops::RangeInclusive;
use std::sync::LazyLock;

use bitcoin::key::{Secp256k1, TweakedPublicKey};
use bitcoin::secp256k1::All;
use bitcoin::{PrivateKey, ScriptBuf, psbt};
use miniscript::descriptor::checksum::desc_checksum;
use miniscript::psbt::{PsbtInputExt, PsbtOutputExt};
use miniscript::{AnalysisError, DefiniteDescriptorKey, DescriptorPublicKey};

use self::key::{DerivedKey, Key};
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
    /// How to spend it; `None` for `addr`, `raw` and `rawtr`.
    pub(crate) solution: Option<miniscript::Descriptor<DefiniteDescriptorKey>>,
    /// The private keys that the descriptor has for it.
    pub(crate) keys: Vec<PrivateKey>,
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

    /// Returns the script at an index, or those of `combo`: P2PK, P2PKH, and for a compressed key also P2WPKH
    /// and P2SH-P2WPKH.
    pub(crate) fn derive(&self, index: u32) -> Result<Vec<Derived>> {
        let (body, derived) = self.derive_keys(index)?;
        let keys: Vec<_> = derived.iter().filter_map(|key| key.private).collect();
        let signs_key_path = matches!(outer_call(&body).0, "tr" | "rawtr")
            && self.keys().next().is_some_and(Key::is_private);
        let script = match (outer_call(&body), &derived[..], &self.fixed) {
            (_, _, Some(script)) => script.clone(),
            (("rawtr", _), [key], _) => ScriptBuf::new_p2tr_tweaked(
                TweakedPublicKey::dangerous_assume_tweaked(key.public.inner.into()),
            ),
            (("combo", text), [key], _) => {
                let mut bodies = vec![format!("pk({text})"), format!("pkh({text})")];
                if key.public.compressed {
                    bodies.extend([format!("wpkh({text})"), format!("sh(wpkh({text}))")]);
                }
                return bodies
                    .iter()
                    .map(|body| Derived::solve(body, &keys))
                    .collect();
            }
            _ => {
                let solved = with_stack(&body, || Derived::solve(&body, &keys))?;
                return Ok(vec![Derived {
                    signs_key_path,
                    ..solved
                }]);
            }
        };
        Ok(vec![Derived {
            script,
            solution: None,
            keys,
            signs_key_path,
            body,
        }])
    }

    /// Returns the text with the keys at an index, and those keys.
    fn derive_keys(&self, index: u32) -> Result<(String, Vec<DerivedKey>)> {
        let (mut body, mut all) = (String::new(), Vec::new());
        for part in &self.parts {
            let mut keys = part
                .keys
                .iter()
                .map(|key| key.derive(index))
                .collect::<Result<Vec<_>>>()?;
            if part.text.contains("sortedmulti") {
                keys.sort_by(|left, right| left.hex.cmp(&right.hex));
            }
            body += &part.text.replace("sortedmulti", "multi");
            body += &keys
                .iter()
                .map(DerivedKey::text)
                .collect::<Vec<_>>()
                .join(",");
            all.extend(keys);
        }
        Ok((body, all))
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
    fn solve(body: &str, keys: &[PrivateKey]) -> Result<Self> {
        let solution: miniscript::Descriptor<DefiniteDescriptorKey> =
            body.parse().map_err(invalid)?;
        Ok(Self {
            script: solution.script_pubkey(),
            solution: Some(solution),
            keys: keys.to_vec(),
            signs_key_path: false,
            body: body.to_owned(),
        })
    }

    /// Returns a descriptor of this script alone, with the origins of its keys.
    pub(crate) fn text(&self) -> String {
        with_checksum(&self.body)
    }

    /// Adds the scripts and key origins to an input that spends this script, unless it is final.
    pub(crate) fn update_input(&self, input: &mut psbt::Input) {
        if let Some(solution) = &self.solution
            && !crate::psbt::is_final(input)
        {
            with_stack(&self.body, || {
                input.update_with_descriptor_unchecked(solution)
            })
            .expect("its keys are already derived");
        }
    }

    /// Adds the scripts and key origins to an output that pays this script.
    pub(crate) fn update_output(&self, output: &mut psbt::Output) {
        if let Some(solution) = &self.solution {
            with_stack(&self.body, || {
                output.update_with_descriptor_unchecked(solution)
            })
            .expect("its keys are already derived");
        }
    }
}
