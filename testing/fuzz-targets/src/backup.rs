//! The fuzz target for a wallet's backup. It tries each layer by itself, because a key derivation takes too long.

use std::io::{self, Cursor, Read};

use synod_keyfile::{CipherStream, EncryptionKey};
use synod_wallet_offline::backup::{Backup, SealedBackup};

use crate::Input;

/// Reads the input as the head of a file, as a decrypted backup, and as the plaintext of a stream.
pub(crate) fn check(bytes: &[u8]) {
    if let Ok(sealed) = SealedBackup::read(reader(bytes)) {
        assert!(bytes.starts_with(sealed.head()));
    }
    payload(bytes);
    stream(bytes);
}

/// The files are exactly what follows the manifest, and none can leave its directory.
fn payload(bytes: &[u8]) {
    let Ok(backup) = Backup::from_payload(reader(bytes)) else {
        return;
    };
    let mut contents = Vec::new();
    let read = backup.read_files(&mut |ending, file| {
        assert!(ending.starts_with('.') && !ending.contains(['/', '\\', '\0']));
        file.read_to_end(&mut contents).expect("it is in memory");
        Ok(())
    });
    if read.is_ok() {
        let after_manifest = bytes.splitn(2, |byte| *byte == b'\n').nth(1);
        assert_eq!(contents, after_manifest.unwrap_or_default());
    }
}

/// A stream round-trips, and is refused after a change, a cut or an addition.
fn stream(bytes: &[u8]) {
    let key = EncryptionKey::new([7; 32]);
    let decrypt = |sealed: &[u8]| read_all(CipherStream::decrypt(&key, reader(sealed))).ok();
    let mut sealed = read_all(CipherStream::encrypt(&key, reader(bytes))).expect("encrypted");
    assert_eq!(decrypt(&sealed).as_deref(), Some(bytes));
    let mut input = Input(bytes);
    let at = u32::from_le_bytes(input.array()) as usize % sealed.len();
    match input.byte() % 3 {
        0 => sealed[at] ^= input.byte().max(1),
        1 => sealed.truncate(at),
        _ => sealed.push(input.byte()),
    }
    assert_eq!(decrypt(&sealed), None);
}

fn reader(bytes: &[u8]) -> Box<dyn Read + Send> {
    Box::new(Cursor::new(bytes.to_vec()))
}

fn read_all(mut stream: CipherStream) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).map(|_| bytes)
}
