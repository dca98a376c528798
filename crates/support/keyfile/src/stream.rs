//! Encrypts data of any length in chunks: STREAM (Hoang, Reyhanitabar, Rogaway and Vizár, 2015) over ChaCha20-Poly1305.
//!
//! Each chunk's nonce has its number, and a flag for the last one, so none can be moved, removed or appended. The last
//! chunk is the only one that is shorter than [`CHUNK_BYTES`], and may be empty.

use std::io::{self, ErrorKind, Read};

use aead_stream::{NewStream as _, StreamBE32, StreamPrimitive as _};
use chacha20poly1305::ChaCha20Poly1305;
use zeroize::Zeroizing;

use super::EncryptionKey;

/// The plaintext of a full chunk, in bytes.
pub const CHUNK_BYTES: usize = 64 * 1024;
/// The length of an authentication tag, in bytes.
pub const TAG_BYTES: usize = 16;

/// Reads another reader, and encrypts or decrypts it.
///
/// Speed: it is not generic, so that the cipher is compiled in this crate, which the dev profile optimizes.
pub struct CipherStream {
    cipher: StreamBE32<ChaCha20Poly1305>,
    direction: Direction,
    source: Box<dyn Read + Send>,
    state: State,
    chunk: Zeroizing<Vec<u8>>,
    /// How much of the chunk has been read.
    offset: usize,
}

#[derive(Clone, Copy)]
enum Direction {
    Encrypt,
    Decrypt,
}

#[derive(Clone, Copy)]
enum State {
    /// With the number of the next chunk.
    Open(u32),
    Ended,
    Failed,
}

impl CipherStream {
    /// Encrypts `plaintext`.
    ///
    /// Security: the nonces are fixed, so a key must encrypt only one stream.
    pub fn encrypt(key: &EncryptionKey, plaintext: Box<dyn Read + Send>) -> Self {
        Self::new(key, Direction::Encrypt, plaintext)
    }

    /// Decrypts `ciphertext`. A read fails with [`ErrorKind::InvalidData`] at the first chunk that is changed, moved or
    /// missing, so the plaintext is complete only once a read has returned 0.
    pub fn decrypt(key: &EncryptionKey, ciphertext: Box<dyn Read + Send>) -> Self {
        Self::new(key, Direction::Decrypt, ciphertext)
    }

    /// Returns the length of the ciphertext for a plaintext of this length.
    pub fn encrypted_bytes(plaintext_bytes: u64) -> u64 {
        plaintext_bytes + (plaintext_bytes / CHUNK_BYTES as u64 + 1) * TAG_BYTES as u64
    }

    fn new(key: &EncryptionKey, direction: Direction, source: Box<dyn Read + Send>) -> Self {
        Self {
            cipher: StreamBE32::new((&**key).into(), &[0; 7].into()),
            direction,
            source,
            state: State::Open(0),
            chunk: Zeroizing::new(Vec::with_capacity(CHUNK_BYTES + TAG_BYTES)),
            offset: 0,
        }
    }

    fn next_chunk(&mut self, number: u32) -> io::Result<State> {
        let full = match self.direction {
            Direction::Encrypt => CHUNK_BYTES,
            Direction::Decrypt => CHUNK_BYTES + TAG_BYTES,
        };
        let chunk: &mut Vec<u8> = &mut self.chunk;
        chunk.clear();
        self.offset = 0;
        let is_last = (&mut self.source).take(full as u64).read_to_end(chunk)? < full;
        let done = match self.direction {
            Direction::Encrypt => self.cipher.encrypt_in_place(number, is_last, &[], chunk),
            Direction::Decrypt => self.cipher.decrypt_in_place(number, is_last, &[], chunk),
        };
        done.map_err(|_| {
            let intact = u64::from(number) * CHUNK_BYTES as u64;
            let message = format!("it was cut short or changed after {intact} bytes of its data");
            io::Error::new(ErrorKind::InvalidData, message)
        })?;
        if is_last {
            return Ok(State::Ended);
        }
        let next = number.checked_add(1).ok_or(ErrorKind::FileTooLarge)?;
        Ok(State::Open(next))
    }
}

impl Read for CipherStream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.state {
            State::Failed => return Err(io::Error::other("an earlier read has failed")),
            State::Open(number) if self.offset == self.chunk.len() => {
                // Security: after an error, no later read may return unauthenticated bytes or a clean end.
                self.state = State::Failed;
                self.state = self.next_chunk(number)?;
            }
            State::Open(_) | State::Ended => {}
        }
        let count = (&self.chunk[self.offset..]).read(buffer)?;
        self.offset += count;
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;

    fn run(direction: Direction, bytes: &[u8]) -> io::Result<Vec<u8>> {
        let source = Box::new(Cursor::new(bytes.to_vec()));
        let mut stream = CipherStream::new(&Zeroizing::new([7; 32]), direction, source);
        let mut output = Vec::new();
        let read = stream.read_to_end(&mut output);
        assert_eq!(stream.read(&mut [0]).is_err(), read.is_err());
        read.map(|_| output)
    }

    #[test]
    fn lengths_around_a_chunk_are_predicted_and_round_trip() {
        for length in [0, 1, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1] {
            let plaintext = vec![1; length];
            let sealed = run(Direction::Encrypt, &plaintext).expect("encrypted");
            let predicted = CipherStream::encrypted_bytes(length as u64);
            assert_eq!(sealed.len() as u64, predicted);
            assert_eq!(run(Direction::Decrypt, &sealed).ok(), Some(plaintext));
        }
    }

    #[test]
    fn every_other_sequence_of_the_chunks_is_refused() {
        let sealed = run(Direction::Encrypt, &vec![1; 2 * CHUNK_BYTES]).expect("encrypted");
        let chunks = Vec::from_iter(sealed.chunks(CHUNK_BYTES + TAG_BYTES));
        assert_eq!(chunks.len(), 3);
        for length in 0..=4 {
            for choice in 0..3_usize.pow(length) {
                let order = Vec::from_iter((0..length).map(|at| choice / 3_usize.pow(at) % 3));
                let file = Vec::from_iter(order.iter().map(|it| chunks[*it])).concat();
                let is_accepted = run(Direction::Decrypt, &file).is_ok();
                assert_eq!(is_accepted, order == [0, 1, 2], "{order:?}");
            }
        }
    }
}
