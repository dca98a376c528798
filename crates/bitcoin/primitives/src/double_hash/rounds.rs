//! The rounds of SHA-256 (FIPS 180-4, section 6.2.2) by SHA extensions, for one block or two
//! blocks of different messages with their rounds alternating.
//!
//! States and blocks stay in registers between compressions. Functions here require SHA extensions in their
//! signature and are safe to call from one another; [`sha256d_pairs`] and [`super::lanes::hash_each`] are the
//! entry points and check the CPU features first.

use std::arch::x86_64::{
    __m128i, _mm_add_epi32, _mm_alignr_epi8, _mm_blend_epi16, _mm_set_epi32, _mm_set_epi64x,
    _mm_sha256msg1_epu32, _mm_sha256msg2_epu32, _mm_sha256rnds2_epu32, _mm_shuffle_epi8,
    _mm_shuffle_epi32,
};

/// The input of one compression.
pub(super) type Block = [u8; 64];

/// The eight state words, in the order that the SHA instructions require.
#[derive(Clone, Copy)]
pub(super) struct State {
    abef: __m128i,
    cdgh: __m128i,
}

/// The 16 words of a block, the first lowest.
pub(super) type Words = [__m128i; 4];

const K: [[u32; 4]; 16] = [
    [0x428a_2f98, 0x7137_4491, 0xb5c0_fbcf, 0xe9b5_dba5],
    [0x3956_c25b, 0x59f1_11f1, 0x923f_82a4, 0xab1c_5ed5],
    [0xd807_aa98, 0x1283_5b01, 0x2431_85be, 0x550c_7dc3],
    [0x72be_5d74, 0x80de_b1fe, 0x9bdc_06a7, 0xc19b_f174],
    [0xe49b_69c1, 0xefbe_4786, 0x0fc1_9dc6, 0x240c_a1cc],
    [0x2de9_2c6f, 0x4a74_84aa, 0x5cb0_a9dc, 0x76f9_88da],
    [0x983e_5152, 0xa831_c66d, 0xb003_27c8, 0xbf59_7fc7],
    [0xc6e0_0bf3, 0xd5a7_9147, 0x06ca_6351, 0x1429_2967],
    [0x27b7_0a85, 0x2e1b_2138, 0x4d2c_6dfc, 0x5338_0d13],
    [0x650a_7354, 0x766a_0abb, 0x81c2_c92e, 0x9272_2c85],
    [0xa2bf_e8a1, 0xa81a_664b, 0xc24b_8b70, 0xc76c_51a3],
    [0xd192_e819, 0xd699_0624, 0xf40e_3585, 0x106a_a070],
    [0x19a4_c116, 0x1e37_6c08, 0x2748_774c, 0x34b0_bcb5],
    [0x391c_0cb3, 0x4ed8_aa4a, 0x5b9c_ca4f, 0x682e_6ff3],
    [0x748f_82ee, 0x78a5_636f, 0x84c8_7814, 0x8cc7_0208],
    [0x90be_fffa, 0xa450_6ceb, 0xbef9_a3f7, 0xc671_78f2],
];

/// Returns whether the CPU supports the instructions used here.
pub(super) fn is_available() -> bool {
    std::arch::is_x86_feature_detected!("sha")
        && std::arch::is_x86_feature_detected!("ssse3")
        && std::arch::is_x86_feature_detected!("sse4.1")
}

/// Hashes pairs of a row as [`super::sha256d_pairs`] does, two pairs at a time; returns the number
/// of pairs that are done.
///
/// # Panics
/// Without SHA extensions, see [`is_available`].
pub(super) fn sha256d_pairs(row: &mut [[u8; 32]]) -> usize {
    assert!(is_available(), "the caller asked");
    #[expect(
        unsafe_code,
        reason = "vector instructions are called after the processor was asked"
    )]
    // SAFETY: the assertion above checked all CPU features that the callee requires.
    unsafe {
        pairs(row)
    }
}

#[target_feature(enable = "sha,ssse3,sse4.1")]
fn pairs(row: &mut [[u8; 32]]) -> usize {
    let couples = row.len() / 4;
    for couple in 0..couples {
        let couple_at = 4 * couple;
        let words = [0, 2].map(|pair| {
            let (halves, _) = row[couple_at + pair..].split_at(2);
            halves
        });
        let hashes = sha256d_of_64(words.map(|pair| [&pair[0], &pair[1]]));
        row[2 * couple..][..2].copy_from_slice(&hashes);
    }
    2 * couples
}

/// Hashes two messages of 64 bytes, each given as its halves.
#[target_feature(enable = "sha,ssse3,sse4.1")]
#[inline]
fn sha256d_of_64(messages: [[&[u8; 32]; 2]; 2]) -> [[u8; 32]; 2] {
    let initial = [State::initial(); 2];
    let [a, b] = messages;
    let states = compress(initial, [words_of_halves(a), words_of_halves(b)]);
    let states = compress(states, [padding_of_64(); 2]);
    let [a, b] = states;
    let [a, b] = compress(initial, [a.second_message(), b.second_message()]);
    [a.to_bytes(), b.to_bytes()]
}

/// Loads four big-endian words.
#[target_feature(enable = "sha,ssse3,sse4.1")]
#[inline]
fn read(bytes: &[u8; 16]) -> __m128i {
    let (halves, _) = bytes.as_chunks::<8>();
    let half = |index: usize| i64::from_le_bytes(halves[index]);
    _mm_shuffle_epi8(_mm_set_epi64x(half(1), half(0)), big_endian())
}

/// The shuffle mask that reverses the bytes of each 32-bit word.
#[target_feature(enable = "sha,ssse3,sse4.1")]
#[inline]
fn big_endian() -> __m128i {
    _mm_set_epi64x(0x0c0d_0e0f_0809_0a0b, 0x0405_0607_0001_0203)
}

#[target_feature(enable = "sha,ssse3,sse4.1")]
#[inline]
pub(super) fn words_of(block: &Block) -> Words {
    let (quarters, _) = block.as_chunks::<16>();
    [
        read(&quarters[0]),
        read(&quarters[1]),
        read(&quarters[2]),
        read(&quarters[3]),
    ]
}

#[target_feature(enable = "sha,ssse3,sse4.1")]
#[inline]
fn words_of_halves([first, second]: [&[u8; 32]; 2]) -> Words {
    let (first, second) = (first.as_chunks::<16>().0, second.as_chunks::<16>().0);
    [
        read(&first[0]),
        read(&first[1]),
        read(&second[0]),
        read(&second[1]),
    ]
}

/// What follows a message of 64 bytes: the end mark and the length in bits.
#[target_feature(enable = "sha,ssse3,sse4.1")]
#[inline]
fn padding_of_64() -> Words {
    let zero = words([0; 4]);
    [
        words([0x8000_0000, 0, 0, 0]),
        zero,
        zero,
        words([0, 0, 0, 512]),
    ]
}

impl State {
    /// The initial hash value.
    #[target_feature(enable = "sha,ssse3,sse4.1")]
    #[inline]
    pub(super) fn initial() -> State {
        State {
            abef: words([0x9b05_688c, 0x510e_527f, 0xbb67_ae85, 0x6a09_e667]),
            cdgh: words([0x5be0_cd19, 0x1f83_d9ab, 0xa54f_f53a, 0x3c6e_f372]),
        }
    }

    /// The words `a` to `d` and `e` to `h`.
    #[target_feature(enable = "sha,ssse3,sse4.1")]
    #[inline]
    fn in_order(self) -> [__m128i; 2] {
        // FEBA becomes ABEF, HGDC becomes CDGH reversed: ABEF and GHCD, lowest first.
        let abef = _mm_shuffle_epi32::<0x1b>(self.abef);
        let dchg = _mm_shuffle_epi32::<0xb1>(self.cdgh);
        [
            _mm_blend_epi16::<0xf0>(abef, dchg),
            _mm_alignr_epi8::<8>(dchg, abef),
        ]
    }

    /// Returns the only block of the second hash: this state's digest, padded.
    #[target_feature(enable = "sha,ssse3,sse4.1")]
    #[inline]
    pub(super) fn second_message(self) -> Words {
        let [first, second] = self.in_order();
        [
            first,
            second,
            words([0x8000_0000, 0, 0, 0]),
            words([0, 0, 0, 256]),
        ]
    }

    /// Returns the state as a digest.
    #[target_feature(enable = "sha,ssse3,sse4.1")]
    #[inline]
    pub(super) fn to_bytes(self) -> [u8; 32] {
        let [first, second] = self.in_order();
        let mut bytes = [0; 32];
        bytes[..16].copy_from_slice(&to_bytes(_mm_shuffle_epi8(first, big_endian())));
        bytes[16..].copy_from_slice(&to_bytes(_mm_shuffle_epi8(second, big_endian())));
        bytes
    }
}

/// Compresses one block into each state, interleaving their rounds.
#[target_feature(enable = "sha,ssse3,sse4.1")]
#[inline]
pub(super) fn compress<const N: usize>(states: [State; N], blocks: [Words; N]) -> [State; N] {
    let mut lanes: [Lane; N] = [Lane {
        state: states[0],
        schedule: blocks[0],
    }; N];
    for (lane, (state, schedule)) in lanes.iter_mut().zip(states.iter().zip(blocks)) {
        *lane = Lane {
            state: *state,
            schedule,
        };
    }
    let [first, second, third, last] = *K.as_chunks::<4>().0 else {
        return states;
    };
    for constants in [first, second, third] {
        four_rounds::<N, 0>(&mut lanes, constants[0]);
        extend::<N, 0>(&mut lanes);
        four_rounds::<N, 1>(&mut lanes, constants[1]);
        extend::<N, 1>(&mut lanes);
        four_rounds::<N, 2>(&mut lanes, constants[2]);
        extend::<N, 2>(&mut lanes);
        four_rounds::<N, 3>(&mut lanes, constants[3]);
        extend::<N, 3>(&mut lanes);
    }
    four_rounds::<N, 0>(&mut lanes, last[0]);
    four_rounds::<N, 1>(&mut lanes, last[1]);
    four_rounds::<N, 2>(&mut lanes, last[2]);
    four_rounds::<N, 3>(&mut lanes, last[3]);
    let mut sums = states;
    for (sum, lane) in sums.iter_mut().zip(&lanes) {
        sum.abef = _mm_add_epi32(sum.abef, lane.state.abef);
        sum.cdgh = _mm_add_epi32(sum.cdgh, lane.state.cdgh);
    }
    sums
}

/// A compression in progress.
#[derive(Clone, Copy)]
struct Lane {
    state: State,
    /// The last 16 words of the message schedule, as a ring.
    schedule: Words,
}

/// Runs the four rounds of the words at `PLACE` of the ring.
///
/// Correctness: the index is a compile-time constant, so the ring stays in registers.
#[target_feature(enable = "sha,ssse3,sse4.1")]
#[inline]
fn four_rounds<const N: usize, const PLACE: usize>(lanes: &mut [Lane; N], constants: [u32; 4]) {
    let constants = words(constants);
    let mut sums = [constants; N];
    for (Lane { state, schedule }, sum) in lanes.iter_mut().zip(&mut sums) {
        *sum = _mm_add_epi32(schedule[PLACE], constants);
        state.cdgh = _mm_sha256rnds2_epu32(state.cdgh, state.abef, *sum);
    }
    for (Lane { state, .. }, sum) in lanes.iter_mut().zip(sums) {
        let high = _mm_shuffle_epi32::<0x0e>(sum);
        state.abef = _mm_sha256rnds2_epu32(state.abef, state.cdgh, high);
    }
}

/// Replaces the oldest four words of each schedule, at `PLACE`, by the next four.
#[target_feature(enable = "sha,ssse3,sse4.1")]
#[inline]
fn extend<const N: usize, const PLACE: usize>(lanes: &mut [Lane; N]) {
    for Lane { schedule, .. } in lanes {
        let (oldest, next) = (schedule[PLACE], schedule[(PLACE + 1) % 4]);
        let (third, last) = (schedule[(PLACE + 2) % 4], schedule[(PLACE + 3) % 4]);
        let sum = _mm_add_epi32(
            _mm_sha256msg1_epu32(oldest, next),
            _mm_alignr_epi8::<4>(last, third),
        );
        schedule[PLACE] = _mm_sha256msg2_epu32(sum, last);
    }
}

/// A vector of words, the lowest first.
#[target_feature(enable = "sha,ssse3,sse4.1")]
#[inline]
fn words([a, b, c, d]: [u32; 4]) -> __m128i {
    _mm_set_epi32(
        d.cast_signed(),
        c.cast_signed(),
        b.cast_signed(),
        a.cast_signed(),
    )
}

#[expect(
    unsafe_code,
    reason = "the standard library has no safe way from a vector to an array"
)]
fn to_bytes(vector: __m128i) -> [u8; 16] {
    // SAFETY: both types are 16 bytes without padding, and every bit pattern is a value of both.
    unsafe { std::mem::transmute::<__m128i, [u8; 16]>(vector) }
}
