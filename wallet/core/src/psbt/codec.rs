//! Encoding and decoding of PSBTs; the encoding is detected from the first bytes.

use bdk_wallet::bitcoin::{
    Psbt,
    base64::{
        Engine, alphabet,
        engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
    },
    hex::FromHex,
};

use super::{
    PsbtError,
    version2::{check_version_0, to_version_0},
};
use crate::{codes, text};

/// Longest PSBT that is read, in bytes of any encoding.
pub const MAX_PSBT_BYTES: usize = 4 * 1024 * 1024;

pub(super) const MAGIC: &[u8] = b"psbt\xff";
pub(super) const MAGIC_BASE64: &str = "cHNidP";
const MAGIC_HEX: &str = "70736274ff";

/// Base64 whose last signs may have got lost in copying.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Reads a PSBT of version 0 or 2 in binary, base64 or hex; white space around and within text is skipped.
/// JSON that other programs and this one output is read too, from its field `psbt`. So are the texts of scanned
/// QR codes, and images of them.
///
/// # Errors
/// See [`PsbtError`].
pub fn decode(bytes: &[u8]) -> Result<Psbt, PsbtError> {
    if codes::is_image(bytes) {
        return decode(codes::read_image(bytes)?.as_bytes());
    }
    if bytes.len() > MAX_PSBT_BYTES {
        return Err(PsbtError::TooLarge);
    }
    if bytes.starts_with(MAGIC) {
        return read(bytes);
    }
    let text = text::decode(bytes).map_err(|_| PsbtError::NoMagic)?;
    if codes::is_scanned(&text) {
        return read(&codes::read(&text)?);
    }
    let inner = text.trim_start().starts_with('{');
    let inner = inner.then(|| text::json_text(&text, "psbt")).flatten();
    let text = text::compact(inner.unwrap_or(&text)).replace(['"', '\'', '\\'], "");
    if text.starts_with(MAGIC_BASE64) {
        let binary = BASE64.decode(&text);
        return read(&binary.map_err(|_| PsbtError::Encoding("base64"))?);
    }
    let start = text.get(..MAGIC_HEX.len());
    if start.is_some_and(|start| start.eq_ignore_ascii_case(MAGIC_HEX)) {
        let binary = Vec::<u8>::from_hex(&text);
        return read(&binary.map_err(|_| PsbtError::Encoding("hex"))?);
    }
    Err(PsbtError::NoMagic)
}

fn read(binary: &[u8]) -> Result<Psbt, PsbtError> {
    let brought = to_version_0(binary)?;
    let psbt = Psbt::deserialize(brought.as_deref().unwrap_or(binary))
        .map_err(|e| PsbtError::Malformed(e.to_string()))?;
    check_version_0(&psbt)?;
    Ok(psbt)
}

/// Writes a PSBT in base64, one line.
pub fn encode_base64(psbt: &Psbt) -> String {
    psbt.to_string()
}

/// Writes a PSBT in binary.
pub fn encode_binary(psbt: &Psbt) -> Vec<u8> {
    psbt.serialize()
}

#[cfg(test)]
mod tests {
    use super::{super::tests::payment, *};
    use crate::keys::ScriptKind;

    #[test]
    fn text_is_read_however_it_was_saved() {
        let psbt = payment(ScriptKind::Wpkh);
        let base64 = encode_base64(&psbt);
        let units = base64.encode_utf16().flat_map(u16::to_le_bytes);
        for bytes in [
            format!("\u{feff}{base64}\r\n").into_bytes(),
            [0xff, 0xfe].into_iter().chain(units).collect(),
            format!("\"{base64}\"").into_bytes(),
            base64.trim_end_matches('=').as_bytes().to_vec(),
            format!("{{\"ok\": true, \"data\": {{\"psbt\": \"{base64}\", \"fee\": 1}}}}")
                .into_bytes(),
        ] {
            assert_eq!(decode(&bytes).expect("readable"), psbt);
        }
    }
}
