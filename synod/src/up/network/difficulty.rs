//! The difficulty of a new proof-of-work network.

use synod_engine_pow::Pow;
use synod_miner::kernel::Kernel;
use synod_primitives::CompactTarget;

use crate::defaults::HARDEST_BITS;
use crate::up::options::args::UpArgs;
use crate::up::producers::miners::THREADS;

/// The least work of a block in hashes.
const MIN_HASHES: u64 = 16;

/// Caps the difficulty, or with `--full-speed` calibrates it to this machine.
pub(in crate::up) fn adjust(pow: Pow, args: &UpArgs) -> Pow {
    if !args.full_speed {
        return Pow {
            start_bits: HARDEST_BITS,
            hardest_bits: Some(HARDEST_BITS),
            ..pow
        };
    }
    // A seed gives the same blocks on every machine, so there the preset's target holds.
    if args.seed.is_some() {
        return pow;
    }
    let threads = args.threads.unwrap_or(THREADS) * args.miners.unwrap_or(1);
    Pow {
        start_bits: start_bits(&pow, threads),
        ..pow
    }
}

/// Returns the target at which this machine's miner takes as long for a block as the network has
/// between two.
fn start_bits(pow: &Pow, threads: u16) -> CompactTarget {
    let speed = u128::from(Kernel::fastest().measure()) * u128::from(threads);
    let hashes = speed * u128::from(pow.spacing_s);
    bits_of(u64::try_from(hashes).unwrap_or(u64::MAX).max(MIN_HASHES))
}

/// Writes the target that takes a number of hashes on average: `2^256 / hashes`.
fn bits_of(hashes: u64) -> CompactTarget {
    // The mantissa has 16 to 23 bits, as compact targets are written.
    let mut shift = 16_u32;
    while (1_u128 << shift) / u128::from(hashes) < 0x8000 {
        shift += 8;
    }
    let mantissa = u32::try_from((1_u128 << shift) / u128::from(hashes)).unwrap_or(0x7f_ffff);
    CompactTarget((((256 - shift) / 8 + 3) << 24) | mantissa)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_takes_the_hashes_that_it_was_made_for() {
        for hashes in [
            MIN_HASHES,
            17,
            1000,
            1 << 20,
            123_456_789,
            1 << 40,
            u64::MAX,
        ] {
            let target = bits_of(hashes).to_target().expect("a target");
            let bytes = target.to_be_bytes();
            let number = bytes
                .iter()
                .fold(0.0, |sum, byte| sum * 256.0 + f64::from(*byte));
            let made = 2_f64.powi(256) / number;
            assert!(
                (made / hashes as f64 - 1.0).abs() < 1e-4,
                "{hashes}: {made}"
            );
        }
    }

    #[test]
    fn the_first_target_is_one_that_a_devnet_may_have() {
        let mut spec = synod_registry::preset("devnet").expect("a preset");
        let mut pow: Pow = *spec.consensus.engine.downcast().expect("devnet has work");
        for threads in [1, 256] {
            pow.start_bits = start_bits(&pow, threads);
            let (start, limit) = (pow.start_bits.to_target(), pow.limit.to_target());
            assert!(start.expect("a target") <= limit.expect("a target"));
        }
        spec.consensus.engine = synod_chainspec::EngineSpec::new(pow);
        let text = spec.format();
        assert_eq!(synod_registry::parse_spec(&text), Ok(spec));
    }
}
