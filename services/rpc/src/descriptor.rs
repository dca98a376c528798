//! Output descriptors: those of the miniscript crate, and Core's `addr`, `raw`, `rawtr` and `combo`.

use bitcoin::key::{Secp256k1, TweakedPublicKey};
use bitcoin::secp256k1::All;
use bitcoin::{ScriptBuf, XOnlyPublicKey};
use miniscript::DescriptorPublicKey;
use miniscript::descriptor::checksum::desc_checksum;

use crate::error::{Code, Result, RpcError};
use crate::json::{parse_address, parse_hex};

type WithKeys = miniscript::Descriptor<DescriptorPublicKey>;

/// A parsed descriptor.
pub(crate) struct Descriptor {
    /// The script and the text of a descriptor without keys to derive.
    fixed: Option<(ScriptBuf, String)>,
    /// One descriptor, or those of `combo`, the one to pay to first.
    derived: Vec<WithKeys>,
    secp: Secp256k1<All>,
}

/// Appends the checksum, if the descriptor's characters allow one.
pub(crate) fn with_checksum(descriptor: &str) -> String {
    match desc_checksum(descriptor) {
        Ok(checksum) => format!("{descriptor}#{checksum}"),
        Err(_) => descriptor.to_owned(),
    }
}

/// Security: the message does not repeat the descriptor, which may have private keys.
fn invalid(reason: impl std::fmt::Display) -> RpcError {
    Code::INVALID_ADDRESS_OR_KEY.error(format!("Invalid descriptor: {reason}"))
}

impl Descriptor {
    /// Parses a descriptor with or without a checksum.
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let body = text.split_once('#').map_or(text, |it| it.0);
        if body != text && with_checksum(body) != text {
            return Err(invalid("the checksum does not match"));
        }
        let secp = Secp256k1::new();
        let with_keys = |text: &str| WithKeys::parse_descriptor(&secp, text).map(|it| it.0);
        let call = body.strip_suffix(')').and_then(|it| it.split_once('('));
        let (mut fixed, mut derived) = (None, Vec::new());
        match call {
            Some((function @ ("addr" | "raw" | "rawtr"), argument)) => {
                let script = fixed_script(function, argument);
                let script =
                    script.ok_or_else(|| invalid(format!("bad argument of {function}")))?;
                fixed = Some((script, with_checksum(body)));
            }
            Some(("combo", key)) => {
                // An uncompressed key has no segwit scripts.
                let segwit = [format!("wpkh({key})"), format!("sh(wpkh({key}))")];
                derived.extend(segwit.iter().flat_map(|it| with_keys(it)));
                for legacy in [format!("pkh({key})"), format!("pk({key})")] {
                    derived.push(with_keys(&legacy).map_err(invalid)?);
                }
            }
            _ => derived.push(with_keys(body).map_err(invalid)?),
        }
        if derived.iter().any(WithKeys::is_multipath) {
            return Err(invalid("multipath descriptors are not supported"));
        }
        Ok(Self {
            fixed,
            derived,
            secp,
        })
    }

    pub(crate) fn is_ranged(&self) -> bool {
        self.derived.iter().any(WithKeys::has_wildcard)
    }

    /// Returns the scripts at an index, the one to pay to first, each with a descriptor of it alone.
    pub(crate) fn scripts_at(&self, index: u32) -> Result<Vec<(ScriptBuf, String)>> {
        let derived = self.derived.iter().map(|descriptor| {
            let derived = descriptor.derived_descriptor(&self.secp, index);
            let derived = derived.map_err(invalid)?;
            Ok((derived.script_pubkey(), derived.to_string()))
        });
        self.fixed.iter().cloned().map(Ok).chain(derived).collect()
    }
}

fn fixed_script(function: &str, argument: &str) -> Option<ScriptBuf> {
    match function {
        "addr" => parse_address(argument).map(|it| it.script_pubkey()),
        "raw" => parse_hex(argument).map(ScriptBuf::from),
        _ => {
            let key: XOnlyPublicKey = argument.parse().ok()?;
            let key = TweakedPublicKey::dangerous_assume_tweaked(key);
            Some(ScriptBuf::new_p2tr_tweaked(key))
        }
    }
}
