//! Encrypted key files: what the wallet's keystore and the validator's key files have in common.
//!
//! A file has a header in clear and a secret that is encrypted under a passphrase. Version by version the layout is
//! frozen by the golden tests of its users; all integers are little-endian:
//!
//! | bytes | content |
//! |---|---|
//! | 8 | magic bytes of the kind of file, and the version byte |
//! | 4 | length of the header |
//! | n | header, whose content is the user's own |
//! | 24 | nonce |
//! | rest | XChaCha20-Poly1305 of the secret, with all bytes before the nonce as associated data |
//!
//! The encryption key is Argon2id of the passphrase ([`KdfParams`]). Each file is written with a fresh random nonce, so
//! that one key may encrypt many versions of it. Data that does not fit into memory goes through a [`CipherStream`].
//!
//! May depend on: cryptography crates, `synod-input`, `synod-atomic-file`. Must never know: what the secret is for.

mod container;
mod kdf;
mod passphrase;
mod private_file;
mod stream;

pub use self::{
    container::{ContainerError, Format, NONCE_BYTES, SealedFile},
    kdf::{EncryptionKey, KdfError, KdfParams},
    passphrase::{
        MAX_PASSPHRASE_BYTES, Passphrase, PassphraseError, first_line, refuse_nul,
        with_byte_order_mark,
    },
    private_file::{
        PrivateFileError, create_private_file, lock_private_file, read_private_file,
        replace_private_file,
    },
    stream::{CHUNK_BYTES, CipherStream, TAG_BYTES},
};

/// The operating system gave no random bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("cannot get random bytes from the operating system")]
pub struct NoRandomness;

/// Draws random bytes from the operating system.
///
/// # Errors
/// When it has none.
pub fn random_bytes<const N: usize>() -> Result<[u8; N], NoRandomness> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|_| NoRandomness)?;
    Ok(bytes)
}
