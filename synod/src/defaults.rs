//! What every network of `synod up` starts with, and the commands that control it rely on.

use synod_primitives::CompactTarget;

/// The wallet that the faucet pays from and the first blocks pay to.
pub(crate) const FAUCET_WALLET: &str = synod_wallet::network::seeded::FAUCET;
/// The blocks that pay the faucet.
pub(crate) const FAUCET_BLOCKS: u32 = 1_500;
/// The cap of the default network's difficulty: 4,096 hashes a block, so that blocks on request take no time.
pub(crate) const HARDEST_BITS: CompactTarget = CompactTarget(0x1f0f_ffff);
