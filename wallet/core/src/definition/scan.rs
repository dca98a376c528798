//! Finds descriptors and extended public keys in free-form text.

use bdk_wallet::{
    bitcoin::{PrivateKey, bip32::Fingerprint},
    miniscript::descriptor::checksum::desc_checksum,
};

use super::{
    DefinitionError,
    accounts::{Account, Accounts, kind_of_purpose},
    key, shared,
};
use crate::{
    descriptors::{DescriptorError, MAX_DESCRIPTOR_BYTES},
    extended_key::on_this_network,
    keys::ScriptKind,
    text::compact,
    typing_error::in_descriptor,
};

/// What a descriptor can begin with (BIP381 to BIP386, and silent payments).
const FUNCTIONS: [&str; 13] = [
    "wpkh",
    "pkh",
    "tr",
    "sh",
    "wsh",
    "combo",
    "pk",
    "multi",
    "sortedmulti",
    "addr",
    "raw",
    "rawtr",
    "sp",
];
/// The descriptors of one key, which a wallet can be made of: what is before and behind the key.
const ONE_KEY: [(&str, &str, ScriptKind); 4] = [
    ("wpkh(", ")", ScriptKind::Wpkh),
    ("tr(", ")", ScriptKind::Tr),
    ("sh(wpkh(", "))", ScriptKind::ShWpkh),
    ("pkh(", ")", ScriptKind::Pkh),
];
/// A fault in one of these refuses the whole file; other scripts are skipped where it has an account of one key.
const PLAIN_MULTISIG: [&str; 2] = ["wsh(sortedmulti(", "wsh(multi("];
/// A word that begins like a key, such as with `tpub`, is ordinary text if it is shorter than this.
const LEAST_KEY_CHARS: usize = 20;

/// Reads the descriptors of a text, or the keys where there are none; lines that begin with # are comments.
pub(super) fn read(text: &str, accounts: &mut Accounts) -> Result<(), DefinitionError> {
    let lines = text
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'));
    let lines = lines.collect::<Vec<_>>().join("\n");
    read_descriptors(&lines, true, accounts)?;
    if accounts.is_empty() && !accounts.has_unsupported() {
        read_keys(text, &lines, accounts)?;
    }
    Ok(())
}

/// Reads the descriptors of a text.
pub(super) fn read_descriptors(
    text: &str,
    is_active: bool,
    accounts: &mut Accounts,
) -> Result<(), DefinitionError> {
    let mut rest = text;
    while let Some(at) = rest.find('(') {
        let before = &rest[..at];
        let start = before
            .trim_end_matches(|c: char| c.is_ascii_alphanumeric())
            .len();
        let function = before[start..].to_ascii_lowercase();
        if !FUNCTIONS.contains(&function.as_str()) {
            rest = &rest[at + 1..];
            continue;
        }
        let (descriptor, after) = take(function, &rest[at..])?;
        let annotations = annotations(after);
        let gap = annotations
            .split(['?', '&'])
            .find_map(|it| it.strip_prefix("gl="));
        accounts.add_used_index(gap.and_then(|gap| gap.parse().ok()));
        rest = &after[annotations.len()..];
        if let Some(sum) = rest.strip_prefix('#') {
            let end = sum.find(|c: char| !c.is_ascii_alphanumeric());
            let sum = &sum[..end.unwrap_or(sum.len())];
            // A space behind # begins a comment.
            if !sum.is_empty() {
                check(&format!("{descriptor}{annotations}"), sum)?;
            }
        }
        // Coldcard's export has templates beside its descriptors: `wsh(sortedmulti(M,KEY,...))`.
        if descriptor.contains(",...)") {
            accounts.add_unsupported();
        } else if let Some(account) = account(&descriptor)? {
            accounts.add(Account {
                is_active,
                ..account
            });
        } else {
            match shared::of_descriptor(&descriptor) {
                Ok(Some(descriptors)) => accounts.add_shared(descriptors, is_active),
                Err(error) if PLAIN_MULTISIG.iter().any(|it| descriptor.starts_with(it)) => {
                    return Err(error);
                }
                other => accounts.add_unsupported_descriptor(
                    on_this_network(&descriptor).into_owned(),
                    other.err(),
                ),
            }
        }
    }
    Ok(())
}

/// Takes a descriptor off the front of a text, from its first parenthesis to the one that closes it. White
/// space within, which mails add, and the quotes that editors make of ' are put right.
fn take(function: String, text: &str) -> Result<(String, &str), DefinitionError> {
    let (mut taken, mut depth) = (function, 0_usize);
    for (at, c) in text.char_indices() {
        match c {
            '(' => depth += 1,
            ')' => depth -= 1,
            _ => {}
        }
        match c {
            '’' | '‘' | '′' | '´' => taken.push('\''),
            _ => taken.push_str(&compact(c.encode_utf8(&mut [0; 4]))),
        }
        if depth == 0 {
            return Ok((taken, &text[at + c.len_utf8()..]));
        }
        if taken.len() > MAX_DESCRIPTOR_BYTES {
            break;
        }
    }
    let start = taken.split_inclusive('(').next().unwrap_or_default();
    let message = format!("{start}...) is truncated: the closing parenthesis is missing");
    Err(DescriptorError::Malformed(message).into())
}

/// Returns the annotations that Sparrow writes between a descriptor and its checksum, such as `?bh=800000&gl=50` for the
/// birth height and the gap limit. The checksum covers them.
fn annotations(text: &str) -> &str {
    let is_part = |c: char| c.is_ascii_alphanumeric() || "?&=".contains(c);
    let annotations = text.split(|c| !is_part(c)).next();
    annotations.filter(|it| it.starts_with('?')).unwrap_or("")
}

pub(super) fn check(descriptor: &str, sum: &str) -> Result<(), DescriptorError> {
    match desc_checksum(descriptor) {
        Ok(right) if right == sum => Ok(()),
        Ok(_) => Err(DescriptorError::Mistyped(in_descriptor(descriptor, sum))),
        Err(e) => Err(DescriptorError::Malformed(e.to_string())),
    }
}

/// Reads a descriptor of one extended key; `None` for all others.
fn account(descriptor: &str) -> Result<Option<Account>, DefinitionError> {
    for (before, behind, kind) in ONE_KEY {
        let inner = descriptor.strip_prefix(before);
        let Some(inner) = inner.and_then(|inner| inner.strip_suffix(behind)) else {
            continue;
        };
        if inner.contains('(') || inner.replace("{0,1}", "").contains(',') {
            return Ok(None);
        }
        let account = key::read(inner)?;
        return Ok(Some(Account {
            kind: Some(kind),
            ..account
        }));
    }
    Ok(None)
}

/// Reads the extended public keys of a text, each with its origin or with the path that its line names.
fn read_keys(whole: &str, text: &str, accounts: &mut Accounts) -> Result<(), DefinitionError> {
    let master = fingerprint(whole);
    for line in text.lines() {
        let mut from = 0;
        while let Some(at) = line[from..].find("pub").map(|at| at + from) {
            from = at + 3;
            let start = line[..at]
                .trim_end_matches(|c: char| c.is_ascii_alphanumeric())
                .len();
            let end = line[at..].find(|c: char| !c.is_ascii_alphanumeric());
            let end = end.map_or(line.len(), |end| at + end);
            if at != start + 1 || end - start < LEAST_KEY_CHARS {
                continue;
            }
            from = end;
            let before = line[..start].trim_end();
            let origin = before.ends_with(']').then(|| before.rfind('[')).flatten();
            let origin = origin.map(|at| compact(&before[at..]));
            let written = format!(
                "{}{}{}",
                origin.unwrap_or_default(),
                &line[start..end],
                path_behind(&line[end..])
            );
            let mut account = match key::read(&written) {
                Err(DefinitionError::Descriptor(DescriptorError::Kind)) => {
                    accounts.add_unsupported();
                    continue;
                }
                read => read?,
            };
            let mut words = before.split_whitespace();
            let path = words
                .find(|word| word.starts_with("m/"))
                .and_then(key::read_path);
            if let (None, Some(path)) = (&account.origin, path) {
                let source = (master.unwrap_or_default(), path);
                account.kind = account.kind.or_else(|| kind_of_purpose(&source));
                account.origin = master.map(|_| source);
            }
            if account.is_cosigner() {
                accounts.add_unsupported();
            } else {
                accounts.add(account);
            }
        }
    }
    Ok(())
}

/// Returns the derivation steps with which the text behind a key begins.
fn path_behind(text: &str) -> &str {
    let is_step = |c: char| c.is_ascii_digit() || "/*<>;{},'hH".contains(c);
    let path = text.split(|c| !is_step(c)).next().unwrap_or_default();
    let path = path.trim_end_matches([',', ';', '\'', '/']);
    if path.starts_with('/') { path } else { "" }
}

/// Finds the fingerprint of the master key that a text names in words.
fn fingerprint(text: &str) -> Option<Fingerprint> {
    let lower = text.to_ascii_lowercase();
    let (_, rest) = lower.split_once("fingerprint")?;
    let word = rest.trim_start_matches(|c: char| !c.is_ascii_alphanumeric());
    word.get(..8)?.parse().ok()
}

/// Returns whether a private key is in the text.
pub(super) fn has_private_key(text: &str) -> bool {
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric());
    words.any(|word| {
        let is_extended = word.len() > LEAST_KEY_CHARS && word.get(1..4) == Some("prv");
        is_extended || PrivateKey::from_wif(word).is_ok()
    })
}
