//! The text of a private proof: `zkr`, then these bytes in base64. Integers are little-endian, and hashes are in the byte order
//! of transactions.
//!
//! | bytes | field |
//! |---|---|
//! | 1 | version |
//! | 32 | block hash |
//! | 8 | amount in satoshis |
//! | 4 | N, the number of coins |
//! | 68 N | for each coin: output key, txid, output index |
//! | 64 N | the compact argument of `sigma-proofs` |

use bdk_wallet::bitcoin::{
    Amount, BlockHash,
    base64::Engine,
    consensus::{Decodable, serialize},
};

use super::{Claim, PREFIX, PrivateProofError, TaprootCoin, check_size};
use crate::{
    message::{MAX_PROOF_BYTES, encoding::BASE64},
    text::compact,
};

/// It must change whenever the library's arguments do.
pub(super) const VERSION: u8 = 1;
/// A challenge and a response.
const ARGUMENT_BYTES_PER_COIN: usize = 64;
const CORRUPT: PrivateProofError = PrivateProofError::Malformed("it is truncated or corrupt");

/// Returns whether a text is meant to be a private proof.
pub fn is_private_proof(text: &str) -> bool {
    compact(text).starts_with(PREFIX)
}

pub(super) fn encode_claim(claim: &Claim) -> Vec<u8> {
    let mut bytes = vec![VERSION];
    bytes.extend(serialize(&claim.block));
    bytes.extend(serialize(&claim.amount));
    bytes.extend(serialize(&(claim.coins.len() as u32)));
    for coin in &claim.coins {
        bytes.extend(coin.key);
        bytes.extend(serialize(&coin.outpoint));
    }
    bytes
}

pub(super) fn format(claim: &Claim, argument: &[u8]) -> String {
    let bytes = [encode_claim(claim).as_slice(), argument].concat();
    format!("{PREFIX}{}", BASE64.encode(bytes))
}

/// Splits a proof into its claim and its argument. White space is ignored.
pub(super) fn parse(text: &str) -> Result<(Claim, Vec<u8>), PrivateProofError> {
    let malformed = PrivateProofError::Malformed;
    if text.len() > MAX_PROOF_BYTES {
        return Err(malformed("it is too long"));
    }
    let text = compact(text);
    let base64 = text.strip_prefix(PREFIX);
    let base64 = base64.ok_or(malformed("it does not begin with zkr"))?;
    let bytes = BASE64.decode(base64);
    let bytes = bytes.map_err(|_| malformed("it is not valid base64"))?;
    let rest = &mut bytes.as_slice();
    let version: u8 = decode(rest)?;
    if version != VERSION {
        return Err(PrivateProofError::Version(version));
    }
    let block: BlockHash = decode(rest)?;
    let amount: Amount = decode(rest)?;
    let size = decode::<u32>(rest)? as usize;
    check_size(size)?;
    let mut coins = Vec::with_capacity(size);
    for _ in 0..size {
        let (key, outpoint) = (decode(rest)?, decode(rest)?);
        coins.push(TaprootCoin { key, outpoint });
    }
    if rest.len() != size * ARGUMENT_BYTES_PER_COIN {
        return Err(CORRUPT);
    }
    let claim = Claim {
        block,
        amount,
        coins,
    };
    Ok((claim, rest.to_vec()))
}

fn decode<T: Decodable>(rest: &mut &[u8]) -> Result<T, PrivateProofError> {
    T::consensus_decode(rest).map_err(|_| CORRUPT)
}
