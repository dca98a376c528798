//! Conversion of version 2 PSBTs (BIP370) to version 0.
//!
//! Version 2 spreads the unsigned transaction over the input and output maps. This module reassembles it and copies all other
//! fields unchanged.

use bdk_wallet::bitcoin::{
    Amount, OutPoint, Psbt, ScriptBuf, Sequence, TxIn, TxOut, Txid,
    absolute::LOCK_TIME_THRESHOLD,
    consensus::{encode, serialize},
    hashes::Hash,
    transaction::Version,
};

use super::{PsbtError, codec::MAGIC};

/// The number of a field within its map, where the field has no other key data.
mod field {
    pub(super) const UNSIGNED_TX: u8 = 0x00;
    pub(super) const TX_VERSION: u8 = 0x02;
    pub(super) const FALLBACK_LOCK_TIME: u8 = 0x03;
    pub(super) const INPUT_COUNT: u8 = 0x04;
    pub(super) const OUTPUT_COUNT: u8 = 0x05;
    pub(super) const TX_MODIFIABLE: u8 = 0x06;
    pub(super) const VERSION: u8 = 0xfb;
    pub(super) const PREVIOUS_TXID: u8 = 0x0e;
    pub(super) const OUTPUT_INDEX: u8 = 0x0f;
    pub(super) const SEQUENCE: u8 = 0x10;
    pub(super) const REQUIRED_TIME: u8 = 0x11;
    pub(super) const REQUIRED_HEIGHT: u8 = 0x12;
    pub(super) const AMOUNT: u8 = 0x03;
    pub(super) const SCRIPT: u8 = 0x04;
}

/// Returns a PSBT of version 2 in the form of version 0; `None` for one that is of version 0 already.
pub(super) fn to_version_0(psbt: &[u8]) -> Result<Option<Vec<u8>>, PsbtError> {
    let mut rest = psbt.strip_prefix(MAGIC).ok_or(PsbtError::NoMagic)?;
    let mut global = Map::read(&mut rest)?;
    match global.take(field::VERSION)? {
        None => return Ok(None),
        Some(version) => match u32::from_le_bytes(exactly(version)?) {
            0 => return Ok(None),
            2 => {}
            version => return Err(PsbtError::UnknownVersion(version)),
        },
    }
    if global.take(field::UNSIGNED_TX)?.is_some() {
        return Err(malformed(
            "version 2 must not have an unsigned transaction field",
        ));
    }
    let version = i32::from_le_bytes(exactly(needed(global.take(field::TX_VERSION)?)?)?);
    let fallback = global.take(field::FALLBACK_LOCK_TIME)?;
    let fallback = fallback.map_or(Ok(0), |it| exactly(it).map(u32::from_le_bytes))?;
    let input_count = count(needed(global.take(field::INPUT_COUNT)?)?)?;
    let output_count = count(needed(global.take(field::OUTPUT_COUNT)?)?)?;
    global.take(field::TX_MODIFIABLE)?;

    let (mut inputs, mut outputs, mut maps) = (Vec::new(), Vec::new(), Vec::new());
    let mut lock = LockTime::default();
    // Each map takes a byte at least, so a false count fails at the end of the input.
    for _ in 0..input_count {
        let mut map = Map::read(&mut rest)?;
        inputs.push(input(&mut map)?);
        lock.add(&mut map)?;
        map.write(&mut maps);
    }
    for _ in 0..output_count {
        let mut map = Map::read(&mut rest)?;
        outputs.push(output(&mut map)?);
        map.write(&mut maps);
    }
    if !rest.is_empty() {
        return Err(malformed("more maps than inputs and outputs"));
    }
    let transaction = [
        serialize(&Version(version)),
        serialize(&inputs),
        serialize(&outputs),
        serialize(&lock.or(fallback)?),
    ];
    let mut written = MAGIC.to_vec();
    written.extend_from_slice(&[1, field::UNSIGNED_TX]);
    written.extend(serialize(&transaction.concat()));
    global.write(&mut written);
    written.extend(maps);
    Ok(Some(written))
}

/// Refuses the fields that BIP370 excludes from version 0. Another program could read a different transaction from them.
pub(super) fn check_version_0(psbt: &Psbt) -> Result<(), PsbtError> {
    let global = (&psbt.unknown, field::TX_VERSION..=field::TX_MODIFIABLE);
    let inputs = psbt.inputs.iter().map(|input| {
        (
            &input.unknown,
            field::PREVIOUS_TXID..=field::REQUIRED_HEIGHT,
        )
    });
    let outputs = psbt
        .outputs
        .iter()
        .map(|output| (&output.unknown, field::AMOUNT..=field::SCRIPT));
    for (fields, excluded) in inputs.chain(outputs).chain([global]) {
        // With key data it is another field, as in a valid test vector of BIP174.
        if fields
            .keys()
            .any(|it| it.key.is_empty() && excluded.contains(&it.type_value))
        {
            return Err(malformed(
                "it is version 0 but has a field of version 2; export it again",
            ));
        }
    }
    Ok(())
}

fn input(map: &mut Map<'_>) -> Result<TxIn, PsbtError> {
    let txid = exactly(needed(map.take(field::PREVIOUS_TXID)?)?)?;
    let vout = exactly(needed(map.take(field::OUTPUT_INDEX)?)?)?;
    let sequence = map.take(field::SEQUENCE)?;
    let sequence = sequence.map(|it| exactly(it).map(u32::from_le_bytes));
    Ok(TxIn {
        previous_output: OutPoint::new(Txid::from_byte_array(txid), u32::from_le_bytes(vout)),
        sequence: sequence.transpose()?.map_or(Sequence::MAX, Sequence),
        ..TxIn::default()
    })
}

fn output(map: &mut Map<'_>) -> Result<TxOut, PsbtError> {
    let amount = exactly(needed(map.take(field::AMOUNT)?)?)?;
    let script = needed(map.take(field::SCRIPT)?)?;
    Ok(TxOut {
        value: Amount::from_sat(u64::from_le_bytes(amount)),
        script_pubkey: ScriptBuf::from_bytes(script.to_vec()),
    })
}

/// The lock time that the inputs require, by height and by time.
#[derive(Default)]
struct LockTime {
    height: u32,
    time: u32,
    needs_height: bool,
    needs_time: bool,
}

impl LockTime {
    fn add(&mut self, map: &mut Map<'_>) -> Result<(), PsbtError> {
        let mut asked = |number| match map.take(number)? {
            Some(value) => Ok(Some(u32::from_le_bytes(exactly(value)?))),
            None => Ok::<_, PsbtError>(None),
        };
        let (time, height) = (asked(field::REQUIRED_TIME)?, asked(field::REQUIRED_HEIGHT)?);
        if time.is_some_and(|time| time < LOCK_TIME_THRESHOLD)
            || height.is_some_and(|height| height == 0 || height >= LOCK_TIME_THRESHOLD)
        {
            return Err(malformed("a lock time is out of range"));
        }
        self.needs_time |= time.is_some() && height.is_none();
        self.needs_height |= height.is_some() && time.is_none();
        self.time = self.time.max(time.unwrap_or(0));
        self.height = self.height.max(height.unwrap_or(0));
        Ok(())
    }

    /// BIP370: the greatest of the kind that all inputs take, of heights where they take both.
    fn or(&self, fallback: u32) -> Result<u32, PsbtError> {
        match (self.needs_height, self.needs_time) {
            (true, true) => Err(malformed("the inputs require incompatible lock times")),
            (false, true) => Ok(self.time),
            _ if self.height > 0 => Ok(self.height),
            _ => Ok(fallback),
        }
    }
}

/// A map: the bytes of each pair's key and value.
struct Map<'b>(Vec<(&'b [u8], &'b [u8])>);

impl<'b> Map<'b> {
    fn read(rest: &mut &'b [u8]) -> Result<Self, PsbtError> {
        let mut pairs = Vec::new();
        loop {
            let key = piece(rest)?;
            if key.is_empty() {
                return Ok(Self(pairs));
            }
            pairs.push((key, piece(rest)?));
        }
    }

    /// Takes a field out; one that is there twice is refused.
    fn take(&mut self, number: u8) -> Result<Option<&'b [u8]>, PsbtError> {
        let at = self.0.iter().position(|(key, _)| *key == [number]);
        let value = at.map(|at| self.0.remove(at).1);
        if self.0.iter().any(|(key, _)| *key == [number]) {
            return Err(malformed("duplicate field"));
        }
        Ok(value)
    }

    fn write(&self, written: &mut Vec<u8>) {
        for (key, value) in &self.0 {
            written.extend(serialize(&key.to_vec()));
            written.extend(serialize(&value.to_vec()));
        }
        written.push(0);
    }
}

/// Takes a length and so many bytes off the front.
fn piece<'b>(rest: &mut &'b [u8]) -> Result<&'b [u8], PsbtError> {
    let cut = || malformed("cut short");
    let (length, taken) = encode::deserialize_partial::<encode::VarInt>(rest).map_err(|_| cut())?;
    let length = usize::try_from(length.0).map_err(|_| cut())?;
    let (piece, after) = rest[taken..].split_at_checked(length).ok_or_else(cut)?;
    *rest = after;
    Ok(piece)
}

fn count(value: &[u8]) -> Result<u64, PsbtError> {
    let count = encode::deserialize::<encode::VarInt>(value);
    count.map(|it| it.0).map_err(|_| malformed("a count"))
}

fn exactly<const N: usize>(value: &[u8]) -> Result<[u8; N], PsbtError> {
    let value = value.try_into();
    value.map_err(|_| malformed("a field has the wrong length"))
}

fn needed(value: Option<&[u8]>) -> Result<&[u8], PsbtError> {
    value.ok_or_else(|| malformed("a required version 2 field is missing"))
}

fn malformed(what: &str) -> PsbtError {
    PsbtError::Malformed(what.to_owned())
}

#[cfg(test)]
mod tests {
    use bdk_wallet::bitcoin::{absolute, psbt::raw::Key};

    use super::{
        super::{decode, encode_binary, tests::payment},
        *,
    };
    use crate::keys::ScriptKind;

    /// Writes a PSBT in version 2, as other programs do.
    fn in_version_2(psbt: &Psbt, lock: &[(u8, u32)]) -> Vec<u8> {
        let binary = encode_binary(psbt);
        let mut rest = binary.strip_prefix(MAGIC).expect("magic");
        let mut bytes = MAGIC.to_vec();
        let mut global = Map::read(&mut rest).expect("a map");
        global.take(field::UNSIGNED_TX).expect("once");
        let tx = &psbt.unsigned_tx;
        let lock_time = tx.lock_time.to_consensus_u32().to_le_bytes();
        let counts = [tx.input.len(), tx.output.len()].map(|it| [u8::try_from(it).expect("few")]);
        let version = tx.version.0.to_le_bytes();
        global.0.extend([
            ([field::TX_VERSION].as_slice(), version.as_slice()),
            (&[field::FALLBACK_LOCK_TIME], &lock_time),
            (&[field::INPUT_COUNT], &counts[0]),
            (&[field::OUTPUT_COUNT], &counts[1]),
            (&[field::TX_MODIFIABLE], &[3]),
            (&[field::VERSION], &[2, 0, 0, 0]),
        ]);
        global.write(&mut bytes);
        let lock = lock.iter().map(|(name, at)| ([*name], at.to_le_bytes()));
        let lock: Vec<_> = lock.collect();
        for input in &tx.input {
            let mut map = Map::read(&mut rest).expect("a map");
            let txid = input.previous_output.txid.to_byte_array();
            let vout = input.previous_output.vout.to_le_bytes();
            let sequence = input.sequence.0.to_le_bytes();
            map.0.extend([
                ([field::PREVIOUS_TXID].as_slice(), txid.as_slice()),
                (&[field::OUTPUT_INDEX], &vout),
                (&[field::SEQUENCE], &sequence),
            ]);
            let lock = lock
                .iter()
                .map(|(name, at)| (name.as_slice(), at.as_slice()));
            map.0.extend(lock);
            map.write(&mut bytes);
        }
        for output in &tx.output {
            let mut map = Map::read(&mut rest).expect("a map");
            let amount = output.value.to_sat().to_le_bytes();
            map.0.extend([
                ([field::AMOUNT].as_slice(), amount.as_slice()),
                (&[field::SCRIPT], output.script_pubkey.as_bytes()),
            ]);
            map.write(&mut bytes);
        }
        bytes
    }

    #[test]
    fn version_two_is_read_like_version_0() {
        for kind in ScriptKind::ALL {
            let psbt = payment(kind);
            let bytes = in_version_2(&psbt, &[]);
            assert_eq!(decode(&bytes).expect("readable"), psbt, "{kind}");
            for length in 5..bytes.len() {
                assert!(decode(&bytes[..length]).is_err(), "cut at {length}");
            }
        }
    }

    #[test]
    fn the_lock_time_is_the_one_that_all_inputs_take() {
        let psbt = payment(ScriptKind::Wpkh);
        let lock = |asked: &[(u8, u32)]| {
            let read = decode(&in_version_2(&psbt, asked)).ok()?;
            Some(read.unsigned_tx.lock_time)
        };
        let (time, height) = (field::REQUIRED_TIME, field::REQUIRED_HEIGHT);
        assert_eq!(lock(&[]), Some(psbt.unsigned_tx.lock_time));
        let at = absolute::LockTime::from_consensus;
        assert_eq!(lock(&[(time, 500_000_000)]), Some(at(500_000_000)));
        assert_eq!(lock(&[(height, 7)]), Some(at(7)));
        assert_eq!(lock(&[(time, 500_000_000), (height, 7)]), Some(at(7)));
        for wrong in [(time, 499_999_999), (height, 500_000_000), (height, 0)] {
            assert_eq!(lock(&[wrong]), None, "{wrong:?}");
        }
        assert_eq!(lock(&[(height, 7), (height, 7)]), None, "twice");
    }

    #[test]
    fn versions_that_do_not_exist_yet_are_refused_by_their_number() {
        let bytes = [MAGIC, &[1, field::VERSION, 4, 3, 0, 0, 0, 0]].concat();
        let error = decode(&bytes).expect_err("version 3");
        assert!(error.to_string().contains("version 3"), "{error}");
    }

    #[test]
    fn version_0_is_refused_with_exactly_the_fields_of_version_2() {
        let original = payment(ScriptKind::Wpkh);
        let is_read = |map: &str, type_value: u8, key: &[u8]| {
            let mut psbt = original.clone();
            let fields = match map {
                "global" => &mut psbt.unknown,
                "input" => &mut psbt.inputs[0].unknown,
                _ => &mut psbt.outputs[1].unknown,
            };
            fields.insert(
                Key {
                    type_value,
                    key: key.to_vec(),
                },
                vec![2, 0, 0, 0],
            );
            decode(&encode_binary(&psbt)).is_ok()
        };
        for (map, excluded) in [
            ("global", 0x02..=0x06),
            ("input", 0x0e..=0x12),
            ("output", 0x03..=0x04),
        ] {
            for number in excluded {
                assert!(!is_read(map, number, &[]), "{map} {number}");
            }
            assert!(is_read(map, 0xf0, &[]), "{map}");
        }
        assert!(is_read("input", 0x0f, &[1, 2, 3]));
    }
}
