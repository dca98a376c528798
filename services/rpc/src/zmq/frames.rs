//! As much of ZMTP's framing (ZeroMQ RFC 37) as a relay needs to respond to heartbeats.

/// The size of the greeting, after which frames follow.
pub(super) const GREETING_BYTES: u64 = 64;
/// The flag of a frame that is not the last of its message.
const MORE: u8 = 0b1;
/// The flag of a frame whose length has eight bytes instead of one.
pub(super) const LONG_FRAME: u8 = 0b10;
const COMMAND: u8 = 0b100;

/// Returns the response to a short frame if it is a PING, whose context follows two bytes of time-to-live.
pub(super) fn pong(frame: &[u8]) -> Option<Vec<u8>> {
    let [COMMAND, _, command @ ..] = frame else {
        return None;
    };
    let context = command.strip_prefix(b"\x04PING")?.get(2..)?;
    let body = [&b"\x04PONG"[..], context].concat();
    Some([vec![COMMAND, u8::try_from(body.len()).ok()?], body].concat())
}

/// A position in the stream to a subscriber.
pub(super) struct StreamPosition {
    /// The flags and the length of the next frame, as far as they have passed.
    header: Vec<u8>,
    /// The remaining bytes of the greeting or of a frame's body.
    remaining: u64,
    is_last_frame: bool,
}

impl StreamPosition {
    pub(super) fn start() -> Self {
        Self {
            header: Vec::new(),
            remaining: GREETING_BYTES,
            is_last_frame: false,
        }
    }

    pub(super) fn advance(&mut self, mut bytes: &[u8]) {
        loop {
            let skipped = self.remaining.min(bytes.len() as u64);
            self.remaining -= skipped;
            let Some((byte, rest)) = bytes[skipped as usize..].split_first() else {
                return;
            };
            bytes = rest;
            self.header.push(*byte);
            let (flags, length) = (self.header[0], &self.header[1..]);
            let length_bytes = if flags & LONG_FRAME == 0 { 1 } else { 8 };
            if length.len() == length_bytes {
                self.remaining = length
                    .iter()
                    .fold(0_u64, |sum, byte| (sum << 8) | u64::from(*byte));
                self.is_last_frame = flags & MORE == 0;
                self.header.clear();
            }
        }
    }

    /// Returns whether a command may be inserted here.
    pub(super) fn is_between_messages(&self) -> bool {
        self.is_last_frame && self.remaining == 0 && self.header.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_boundaries_are_found_with_any_chunk_size() {
        let handshake = [&[0xff; 64][..], b"\x04\x06\x05READY"].concat();
        let long = [&[MORE | LONG_FRAME][..], &300_u64.to_be_bytes(), &[0; 300]].concat();
        let stream = [&handshake[..], b"\x01\x02tx", &long, &[0, 0]].concat();
        for size in 1..=stream.len() {
            let (mut position, mut offset) = (StreamPosition::start(), 0);
            for chunk in stream.chunks(size) {
                position.advance(chunk);
                offset += chunk.len();
                let expected = [handshake.len(), stream.len()].contains(&offset);
                assert_eq!(position.is_between_messages(), expected, "at {offset}");
            }
        }
    }
}
