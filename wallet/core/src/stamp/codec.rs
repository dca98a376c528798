//! Receipts as OpenTimestamps files.
//!
//! ```text
//! pending   MAGIC 01 08 DIGEST PATH    00 LOCATOR
//! complete  MAGIC 01 08 DIGEST PATH ff 00 LOCATOR PATH 00 BLOCK
//! ```
//!
//! `LOCATOR` is an attestation of our own, which other readers skip; `BLOCK` is the Bitcoin block header attestation.
//!
//! Security: the library's reader is not used beyond single fields. It allocates whatever length an unknown attestation claims,
//! overflows a shift on a long number, and doubles the message at each of up to 255 `hexlify` operations. This reader accepts
//! only the two shapes above with append, prepend and SHA-256, and checks each length before it allocates.

use bdk_wallet::bitcoin::{
    consensus::{deserialize_partial, serialize},
    hashes::{Hash as _, sha256},
};
use opentimestamps::{
    attestation::Attestation,
    error::Error,
    op::Op,
    ser::{Deserializer, DigestType, Serializer},
};

use super::{
    BlockProof, Locator, MAX_MESSAGE_BYTES, MAX_OPERATIONS, MAX_RECEIPT_BYTES, Receipt, Stamp,
    StampError, check_limits, hash_of,
};

const VERSION: u8 = 1;
const ATTESTATION: u8 = 0x00;
const FORK: u8 = 0xff;
const SHA256: u8 = 0x08;
const APPEND: u8 = 0xf0;
const PREPEND: u8 = 0xf1;
/// The payload is an outpoint in consensus encoding, followed by the chain id if that is known.
const LOCATOR_TAG: &[u8; 8] = b"SynodTx1";
const BLOCK_TAG: &[u8; 8] = b"\x05\x88\x96\x0d\x73\xd7\x19\x01";

type Reader<'a> = Deserializer<&'a [u8]>;

impl From<Error> for StampError {
    fn from(error: Error) -> Self {
        Self::Malformed(match error {
            Error::BadMagic(_) => "it is not an OpenTimestamps file",
            Error::TrailingBytes => "it has trailing bytes",
            _ => "it is truncated",
        })
    }
}

impl Receipt {
    /// Returns the content of the receipt's file.
    pub fn encode(&self) -> Vec<u8> {
        let mut writer = Serializer::new(Vec::new());
        self.write(&mut writer).expect("writing to memory succeeds");
        writer.into_inner()
    }

    fn write(&self, writer: &mut Serializer<Vec<u8>>) -> Result<(), Error> {
        writer.write_magic()?;
        writer.write_version()?;
        writer.write_byte(DigestType::Sha256.to_tag())?;
        writer.write_fixed_bytes(&self.digest[..])?;
        self.path.iter().try_for_each(|it| it.serialize(writer))?;
        if self.block.is_some() {
            writer.write_byte(FORK)?;
        }
        let (tag, locator) = (LOCATOR_TAG.to_vec(), self.stamp.locator);
        let mut data = serialize(&locator.input);
        data.extend(locator.chain_id.iter().flatten());
        writer.write_byte(ATTESTATION)?;
        Attestation::Unknown { tag, data }.serialize(writer)?;
        let Some(block) = &self.block else {
            return Ok(());
        };
        block
            .operations
            .iter()
            .try_for_each(|it| it.serialize(writer))?;
        writer.write_byte(ATTESTATION)?;
        let height = block.height as usize;
        Attestation::Bitcoin { height }.serialize(writer)
    }

    /// Reads the content of a receipt's file.
    ///
    /// # Errors
    /// When it is damaged, exceeds a limit, or is an OpenTimestamps proof of another shape, such as a calendar server's.
    pub fn decode(bytes: &[u8]) -> Result<Self, StampError> {
        if bytes.len() > MAX_RECEIPT_BYTES {
            return Err(StampError::TooLarge);
        }
        let mut reader = Reader::new(bytes);
        reader.read_magic()?;
        if reader.read_byte()? != VERSION || reader.read_byte()? != SHA256 {
            return Err(StampError::Unsupported("it is not version 1 with SHA-256"));
        }
        let digest = sha256::Hash::from_slice(&reader.read_fixed_bytes(sha256::Hash::LEN)?);
        let digest = digest.map_err(|_| StampError::Malformed("it is truncated"))?;
        let (path, end) = read_path(&mut reader)?;
        if end == FORK && reader.read_byte()? != ATTESTATION {
            return Err(StampError::Unsupported("it has several paths"));
        }
        let stamp = Stamp {
            root: hash_of(digest, &path)?,
            locator: decode_locator(&read_attestation(&mut reader, LOCATOR_TAG)?)?,
        };
        let block = (end == FORK).then(|| read_block(&mut reader, stamp.root));
        let block = block.transpose()?;
        reader.check_eof()?;
        Ok(Self {
            digest,
            path,
            stamp,
            block,
        })
    }
}

fn read_block(reader: &mut Reader<'_>, root: sha256::Hash) -> Result<BlockProof, StampError> {
    let (operations, ATTESTATION) = read_path(reader)? else {
        return Err(StampError::Unsupported("it has several paths"));
    };
    let payload = read_attestation(reader, BLOCK_TAG)?;
    let mut payload = Reader::new(&payload);
    let height = read_number(&mut payload)?;
    payload.check_eof()?;
    BlockProof::new(root, operations, height)
}

/// Reads operations, and the marker of the attestation or fork that ends them.
fn read_path(reader: &mut Reader<'_>) -> Result<(Vec<Op>, u8), StampError> {
    let mut operations = Vec::new();
    while operations.len() <= MAX_OPERATIONS {
        operations.push(match reader.read_byte()? {
            SHA256 => Op::Sha256,
            APPEND => Op::Append(read_bytes(reader)?),
            PREPEND => Op::Prepend(read_bytes(reader)?),
            end @ (ATTESTATION | FORK) => {
                check_limits(&operations)?;
                return Ok((operations, end));
            }
            _ => {
                return Err(StampError::Unsupported(
                    "it has an operation other than append, prepend and SHA-256",
                ));
            }
        });
    }
    Err(StampError::TooLarge)
}

/// Reads the payload of an attestation that must have this tag.
fn read_attestation(reader: &mut Reader<'_>, tag: &[u8; 8]) -> Result<Vec<u8>, StampError> {
    if reader.read_fixed_bytes(tag.len())? != tag {
        return Err(StampError::Unsupported(
            "it attests to something other than a Synod network",
        ));
    }
    read_bytes(reader)
}

fn decode_locator(payload: &[u8]) -> Result<Locator, StampError> {
    let invalid = || StampError::Malformed("its transaction locator has the wrong length");
    let (input, length) = deserialize_partial(payload).map_err(|_| invalid())?;
    let rest = &payload[length..];
    let chain_id = (!rest.is_empty()).then(|| rest.try_into()).transpose();
    Ok(Locator {
        input,
        chain_id: chain_id.map_err(|_| invalid())?,
    })
}

fn read_bytes(reader: &mut Reader<'_>) -> Result<Vec<u8>, StampError> {
    match read_number(reader)? as usize {
        0 => Err(StampError::Malformed("it has an empty field")),
        length @ ..=MAX_MESSAGE_BYTES => Ok(reader.read_fixed_bytes(length)?),
        _ => Err(StampError::TooLarge),
    }
}

/// Reads an unsigned LEB128 number of at most 32 bits.
fn read_number(reader: &mut Reader<'_>) -> Result<u32, StampError> {
    let too_large = StampError::Malformed("a number exceeds 32 bits");
    let mut number = 0_u64;
    for shift in (0..u32::BITS).step_by(7) {
        let byte = reader.read_byte()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return u32::try_from(number).map_err(|_| too_large);
        }
    }
    Err(too_large)
}
