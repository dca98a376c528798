//! Address search by prefix.
//!
//! An address encodes its script, so a prefix corresponds to one or a few ranges of scripts.

use std::collections::BTreeSet;

use synod_script::Address;

use super::ExploreError;
use crate::ADDRESSES;
use crate::pool::script_key;
use crate::snapshot::Snapshot;
use crate::store::HashPrefix;

/// Scripts that are looked at in each range.
const CANDIDATES: u32 = 100;
/// Scripts whose use is checked in one statement.
const STRIDE: usize = 32;
/// How witness addresses begin.
const WITNESS: &str = "bcrt1";
const BECH32: &[u8; 32] = b"qpzry9x8gf2tvdw0s3jn54khce6mua7l";
const BASE58: &[u8; 58] = b"123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
/// The standard witness programs, with anchors and stake: version, opcode and length.
const PROGRAMS: [(u8, u8, usize); 6] = [
    (0, 0, 20),
    (0, 0, 32),
    (1, 0x51, 32),
    (1, 0x51, 2),
    (2, 0x52, 40),
    (3, 0x53, 40),
];
/// Addresses in base 58: their first byte, their length as text, and how their scripts begin.
const HASHES: [(u16, usize, &[u8]); 2] = [(0x6f, 34, &[0x76, 0xa9, 20]), (0xc4, 35, &[0xa9, 20])];

/// The least and the greatest script of a range.
pub(crate) type BlockRange = (Vec<u8>, Vec<u8>);

impl Snapshot {
    /// Lists addresses of the active chain that begin with a text, in their order, and returns whether there may be more.
    pub async fn addresses_with(
        &mut self,
        prefix: &str,
        limit: usize,
    ) -> Result<(Vec<String>, bool), ExploreError> {
        let (mut found, mut is_truncated) = (BTreeSet::new(), false);
        for range in script_ranges(prefix) {
            let scripts = self.reader.scripts_between(&range, CANDIDATES + 1).await?;
            is_truncated |= scripts.len() > CANDIDATES as usize;
            for scripts in scripts.chunks(STRIDE) {
                let keys: Vec<[u8; 32]> = scripts.iter().map(script_key).collect();
                let used = self.reader.stats_of_scripts(&keys).await?;
                for (script, key) in scripts.iter().zip(&keys) {
                    let address = Address::from_script(script.as_bytes());
                    let address = address.map(|it| it.format(ADDRESSES));
                    if let Some(address) = address.filter(|it| it.starts_with(prefix))
                        && used.contains_key(&HashPrefix::of(key))
                    {
                        if found.len() == limit {
                            return Ok((found.into_iter().collect(), true));
                        }
                        found.insert(address);
                    }
                }
            }
        }
        Ok((found.into_iter().collect(), is_truncated))
    }
}

/// Finds where the scripts are whose addresses may begin with a text.
pub fn script_ranges(prefix: &str) -> Vec<BlockRange> {
    let witness = PROGRAMS
        .iter()
        .filter_map(|program| witness_range(prefix, *program));
    let hashes = HASHES.iter().filter_map(|kind| hash_range(prefix, *kind));
    witness.chain(hashes).collect()
}

fn witness_range(prefix: &str, (version, opcode, length): (u8, u8, usize)) -> Option<BlockRange> {
    let data = match prefix.strip_prefix(WITNESS) {
        Some(data) => data,
        None if WITNESS.starts_with(prefix) => "",
        None => return None,
    };
    let value = |byte: u8| BECH32.iter().position(|known| *known == byte);
    let values: Vec<usize> = data.bytes().map(value).collect::<Option<_>>()?;
    let (first, values) = values.split_first().unzip();
    if first.is_some_and(|first| *first != usize::from(version)) {
        return None;
    }
    let values = values.unwrap_or_default();
    // Five bits a character; bits that are not given are all zeros or all ones.
    let fill = |missing: bool| {
        let bit = |index: usize| {
            values
                .get(index / 5)
                .map_or(missing, |value| value >> (4 - index % 5) & 1 == 1)
        };
        let byte =
            |index: usize| (0..8).fold(0, |byte, i| byte << 1 | u8::from(bit(index * 8 + i)));
        let head = [opcode, u8::try_from(length).unwrap_or(u8::MAX)];
        head.into_iter()
            .chain((0..length).map(byte))
            .collect::<Vec<u8>>()
    };
    Some((fill(false), fill(true)))
}

fn hash_range(prefix: &str, (version, length, head): (u16, usize, &[u8])) -> Option<BlockRange> {
    let (low, high) = (base58(prefix, length, b'1')?, base58(prefix, length, b'z')?);
    let version_of = |number: &[u8; 26]| u16::from_be_bytes([number[0], number[1]]);
    if version_of(&low) > version || version_of(&high) < version {
        return None;
    }
    let script = |number: &[u8; 26], other: u8| {
        let is_inside = version_of(number) == version;
        let hash = if is_inside {
            &number[2..22]
        } else {
            &[other; 20][..]
        };
        [head, hash].concat()
    };
    let mut greatest = script(&high, 0xff);
    // Above whatever ends the script.
    greatest.extend([0xff; 2]);
    Some((script(&low, 0), greatest))
}

/// Reads a text in base 58 that is filled up to a length with a digit.
fn base58(prefix: &str, length: usize, fill: u8) -> Option<[u8; 26]> {
    if prefix.len() > length {
        return None;
    }
    let mut number = [0u8; 26];
    for character in prefix.bytes().chain(std::iter::repeat(fill)).take(length) {
        let digit = BASE58.iter().position(|known| *known == character)?;
        let mut carry = digit;
        for byte in number.iter_mut().rev() {
            carry += usize::from(*byte) * 58;
            *byte = (carry & 0xff) as u8;
            carry >>= 8;
        }
    }
    Some(number)
}

#[cfg(test)]
mod tests {
    use synod_primitives::Script;

    use super::*;

    fn scripts() -> Vec<Script> {
        let mut scripts = Vec::new();
        for tag in [0u8, 1, 0x7f, 0xa5, 0xff] {
            let hashes = [
                [tag; 20],
                std::array::from_fn(|i| tag ^ u8::try_from(i * 11).unwrap_or(0)),
            ];
            for hash in hashes {
                scripts.push(Address::P2pkh(hash).script_pubkey());
                scripts.push(Address::P2sh(hash).script_pubkey());
                scripts.push(Script::new([&[0, 20], &hash[..]].concat()));
                scripts.push(Script::new([&[0x51, 32], &hash[..], &[tag; 12]].concat()));
            }
        }
        scripts
    }

    #[test]
    fn every_beginning_of_an_address_leads_to_its_script() {
        for script in scripts() {
            let address = Address::from_script(script.as_bytes()).expect("an address");
            let text = address.format(ADDRESSES);
            for length in 1..=text.len() {
                let script_ranges = script_ranges(&text[..length]);
                let holds = |(low, high): &BlockRange| {
                    (low.as_slice()..=high.as_slice()).contains(&script.as_bytes())
                };
                assert!(script_ranges.iter().any(holds), "{}", &text[..length]);
            }
        }
    }

    #[test]
    fn a_text_that_begins_no_address_leads_nowhere() {
        for text in ["bc1q", "bcrt1b", "1", "3", "x", "é", "bcrt1qO", "0"] {
            assert!(script_ranges(text).is_empty(), "{text}");
        }
    }
}
