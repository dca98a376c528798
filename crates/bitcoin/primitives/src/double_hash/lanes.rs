//! Schedules a list of messages onto two interleaved SHA-256 lanes.

use super::Message;
use super::rounds::{Block, State, Words, compress, is_available, words_of};

/// The size of the length field at the end of the padding.
const LENGTH_SIZE: usize = 8;

/// The state of a message that is being hashed.
struct Lane<'a> {
    index: usize,
    state: State,
    rest: Message<'a>,
    length: usize,
    step: Step,
}

/// What the next block of a lane is.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    /// Bytes of the message, or its end.
    Body,
    /// An extra padding block, if the length field did not fit in the previous one.
    Length,
    /// The first digest, as input of the second hash.
    Second,
    /// No block is left; the digest is complete.
    Done,
}

impl<'a> Lane<'a> {
    #[target_feature(enable = "sha,ssse3,sse4.1")]
    #[inline]
    fn new((index, pieces): (usize, Message<'a>)) -> Self {
        let [first, second, third] = pieces;
        Self {
            index,
            state: State::initial(),
            rest: pieces,
            length: first.len() + second.len() + third.len(),
            step: Step::Body,
        }
    }

    /// Prepares the next block; a whole one within a piece is read in place.
    ///
    /// `after` is the step that follows the first hash.
    #[target_feature(enable = "sha,ssse3,sse4.1")]
    #[inline]
    fn next_block(&mut self, after: Step) -> Words {
        match self.step {
            Step::Body => {
                if let Some((block, rest)) = self.rest[0].split_first_chunk() {
                    self.rest[0] = rest;
                    return words_of(block);
                }
                self.next_of_pieces(after)
            }
            Step::Length => {
                let mut block = [0; 64];
                self.end(&mut block, after);
                words_of(&block)
            }
            Step::Second | Step::Done => {
                let block = self.state.second_message();
                self.state = State::initial();
                self.step = Step::Done;
                block
            }
        }
    }

    /// Puts a block together from what is left of the pieces, or from the end of the message.
    #[target_feature(enable = "sha,ssse3,sse4.1")]
    fn next_of_pieces(&mut self, after: Step) -> Words {
        let mut block = [0; 64];
        let mut used = 0;
        for piece in &mut self.rest {
            let count = piece.len().min(block.len() - used);
            let (taken, rest) = piece.split_at(count);
            block[used..used + count].copy_from_slice(taken);
            *piece = rest;
            used += count;
        }
        // Whole blocks are read from the first piece.
        while self.rest[0].is_empty() && !(self.rest[1].is_empty() && self.rest[2].is_empty()) {
            self.rest = [self.rest[1], self.rest[2], &[]];
        }
        if let Some(mark) = block.get_mut(used) {
            *mark = 0x80;
            if used < block.len() - LENGTH_SIZE {
                self.end(&mut block, after);
            } else {
                self.step = Step::Length;
            }
        }
        words_of(&block)
    }

    /// Writes the length: this is the last block of the message.
    #[inline]
    fn end(&mut self, block: &mut Block, after: Step) {
        let bits = self.length as u64 * 8;
        let start = block.len() - LENGTH_SIZE;
        block[start..].copy_from_slice(&bits.to_be_bytes());
        self.step = after;
    }
}

/// Hashes each message once, or twice where `is_double`; see [`super::sha256d_each`].
///
/// # Panics
/// Without SHA extensions.
pub(super) fn hash_each<'a>(
    messages: impl Iterator<Item = Message<'a>>,
    is_double: bool,
    sink: impl FnMut(usize, [u8; 32]),
) {
    assert!(is_available(), "the caller asked");
    let after = if is_double { Step::Second } else { Step::Done };
    #[expect(
        unsafe_code,
        reason = "vector instructions are called after the processor was asked"
    )]
    // SAFETY: the assertion above checked all CPU features that the callee requires.
    unsafe {
        hash_in_lanes(messages.enumerate(), after, sink);
    }
}

#[target_feature(enable = "sha,ssse3,sse4.1")]
fn hash_in_lanes<'a>(
    mut messages: impl Iterator<Item = (usize, Message<'a>)>,
    after: Step,
    mut sink: impl FnMut(usize, [u8; 32]),
) {
    let Some(first) = messages.next() else {
        return;
    };
    let mut left = Lane::new(first);
    if let Some(second) = messages.next() {
        let mut right = Lane::new(second);
        loop {
            let blocks = [left.next_block(after), right.next_block(after)];
            [left.state, right.state] = compress([left.state, right.state], blocks);
            if right.step == Step::Done {
                sink(right.index, right.state.to_bytes());
                match messages.next() {
                    Some(message) => right = Lane::new(message),
                    None => break,
                }
            }
            if left.step == Step::Done {
                sink(left.index, left.state.to_bytes());
                match messages.next() {
                    Some(message) => left = Lane::new(message),
                    None => {
                        left = right;
                        break;
                    }
                }
            }
        }
        if left.step == Step::Done {
            sink(left.index, left.state.to_bytes());
            return;
        }
    }
    while left.step != Step::Done {
        let block = left.next_block(after);
        [left.state] = compress([left.state], [block]);
    }
    sink(left.index, left.state.to_bytes());
}
