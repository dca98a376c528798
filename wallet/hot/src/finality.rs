//! Which blocks are irreversible. Deposits settle, withdrawals are cancelled and payments are retried by this one rule.

/// The confirmations from which a block is irreversible under an engine without finality.
const CONFIRMATIONS: u32 = 6;

/// What is known about the finality of a network.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Finality {
    /// Whether its engine makes blocks final; `None` until an explorer has responded.
    pub is_supported: Option<bool>,
    /// The height up to which blocks are known to be final.
    pub height: Option<u32>,
}

impl Finality {
    /// Returns the height up to which a chain that ends at `tip` is irreversible.
    ///
    /// Correctness: the engine decides whether confirmations count, and not whether a final block is known. The minority of a
    /// partition adds any number of blocks, and none of them becomes final.
    pub(crate) fn irreversible_height(self, tip: u32) -> Option<u32> {
        let deep = tip.checked_sub(CONFIRMATIONS - 1);
        self.height.max(deep.filter(|_| self.counts_blocks()))
    }

    /// Returns whether the block at a height is irreversible.
    pub(crate) fn is_irreversible(self, height: u32, tip: u32) -> bool {
        Some(height) <= self.irreversible_height(tip)
    }

    /// Returns whether the engine is known to have no finality.
    pub(crate) fn counts_blocks(self) -> bool {
        self.is_supported == Some(false)
    }

    /// Returns the rule that also counts blocks. Databases of earlier releases hold states that were reported by it under every
    /// engine, and applications have credited or refunded those.
    pub(crate) fn or_counted(self) -> Self {
        Self {
            is_supported: Some(false),
            ..self
        }
    }
}

/// Returns the height of the block that makes the one at `height` irreversible under an engine without finality.
pub(crate) fn settling_height(height: u32) -> u32 {
    height.saturating_add(CONFIRMATIONS - 1)
}

#[cfg(test)]
mod tests {
    use super::Finality;

    #[test]
    fn confirmations_count_only_under_an_engine_that_is_known_to_lack_finality() {
        for case @ (is_supported, height, tip, expected) in [
            (Some(false), None, 14, false),
            (Some(false), None, 15, true),
            (Some(true), None, 1000, false),
            (Some(true), Some(9), 1000, false),
            (Some(true), Some(10), 10, true),
            (None, None, 1000, false),
            (None, Some(10), 10, true),
        ] {
            let finality = Finality {
                is_supported,
                height,
            };
            assert_eq!(finality.is_irreversible(10, tip), expected, "{case:?}");
        }
    }
}
