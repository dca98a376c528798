//! A seeded random generator that gives the same numbers on every machine.
//!
//! Not `rand_chacha`: a replay line reproduces a failure only with this sequence, and the regression tests, the
//! manual and users' bug reports all quote seeds.

/// A stream of numbers: `SplitMix64` (Steele, Lea and Flood 2014).
#[derive(Clone, Debug)]
pub struct Random(u64);

impl Random {
    /// Starts the stream of a seed.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        // Consecutive seeds must not give correlated streams.
        let mut random = Self(seed);
        Self(random.next_u64())
    }

    /// Returns a uniformly distributed number.
    pub fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a number below `limit`, or 0 when that is 0.
    pub fn below(&mut self, limit: u64) -> u64 {
        let wide = u128::from(self.next_u64()) * u128::from(limit);
        (wide >> 64) as u64
    }

    /// Returns an index below `count`.
    pub fn index(&mut self, count: usize) -> usize {
        self.below(count as u64) as usize
    }

    /// Returns a number of at least 0 and less than 1.
    pub fn fraction(&mut self) -> f64 {
        (self.next_u64() >> 11) as f64 / (1_u64 << 53) as f64
    }

    /// Draws from the exponential distribution with this mean.
    ///
    /// Correctness: it avoids the standard library's logarithm, whose results may differ between
    /// machines.
    pub fn exponential(&mut self, mean: u64) -> u64 {
        let waited = -libm::log(1.0 - self.fraction()) * mean as f64;
        waited as u64
    }
}

#[cfg(test)]
mod tests {
    use super::Random;

    #[test]
    fn a_seed_gives_the_same_numbers_everywhere() {
        let mut random = Random::new(1);
        let first = [
            random.next_u64(),
            random.exponential(1_000_000),
            random.below(100),
        ];
        assert_eq!(first, [6_791_897_765_849_424_158, 2_874_652, 4]);
    }

    #[test]
    fn exponential_samples_have_the_requested_mean() {
        let mut random = Random::new(7);
        let sum: u64 = (0..100_000).map(|_| random.exponential(1_000)).sum();
        // The standard error of this mean is 3.2.
        assert!((990..1_010).contains(&(sum / 100_000)), "{sum}");
    }
}
