//! Rejections by chain limits, version 3 topology (BIP431) and replacement rules.

use synod_primitives::Txid;

use crate::fee_rate::FeeRate;

/// The ancestor or descendant limit that is exceeded.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ChainLimit {
    /// Too many ancestors.
    #[error("more than {0} unconfirmed ancestors")]
    AncestorCount(u64),
    /// The ancestors are too large.
    #[error("with its unconfirmed ancestors it is larger than {0} vbytes")]
    AncestorVsize(u64),
    /// An ancestor would have too many descendants.
    #[error("{ancestor} would have more than {limit} unconfirmed descendants")]
    DescendantCount {
        /// The ancestor.
        ancestor: Txid,
        /// The limit.
        limit: u64,
    },
    /// An ancestor's descendants would be too large.
    #[error("{ancestor} with its descendants would be larger than {limit} vbytes")]
    DescendantVsize {
        /// The ancestor.
        ancestor: Txid,
        /// The limit.
        limit: u64,
    },
}

/// Which rule of topologically restricted relay is broken (BIP431).
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TrucViolation {
    /// Version 3 and other versions do not spend each other's unconfirmed outputs.
    #[error("it spends from the unconfirmed {parent}, and only one of the two has version 3")]
    MixedVersions {
        /// The parent.
        parent: Txid,
    },
    /// It is too large.
    #[error("{vsize} vbytes exceed the version 3 limit of {limit}")]
    TooLarge {
        /// Its size.
        vsize: u64,
        /// The limit.
        limit: u64,
    },
    /// It would have more than one unconfirmed ancestor.
    #[error("a version 3 transaction may have only one unconfirmed ancestor")]
    TooManyAncestors,
    /// Its parent would have more than one descendant.
    #[error("the version 3 transaction {parent} already has a child")]
    TooManyDescendants {
        /// The parent.
        parent: Txid,
    },
}

/// In what way a replacement pays too little.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum InsufficientFee {
    /// Its fee rate is not above that of each entry that it conflicts with.
    #[error(
        "its fee rate of {rate} is not above the {conflict_rate} of {conflict}, which it would replace"
    )]
    Rate {
        /// Its rate.
        rate: FeeRate,
        /// The entry.
        conflict: Txid,
        /// The entry's rate.
        conflict_rate: FeeRate,
        /// Whether the replacement is a sibling eviction (BIP431).
        sibling_eviction: bool,
    },
    /// Its fee is below the sum of those that it would replace.
    #[error(
        "the fee of {fee_sat} sat is less than the {replaced_sat} sat of the transactions it would replace"
    )]
    Total {
        /// Its fee.
        fee_sat: i128,
        /// The sum.
        replaced_sat: i128,
        /// Whether the replacement is a sibling eviction (BIP431).
        sibling_eviction: bool,
    },
    /// The additional fee is below the incremental relay fee (BIP125 rule 4).
    #[error(
        "the additional fee of {additional_sat} sat does not pay for its relay, which costs {required_sat} sat"
    )]
    Relay {
        /// The additional fee.
        additional_sat: i128,
        /// The minimum additional fee.
        required_sat: i64,
        /// Whether the replacement is a sibling eviction (BIP431).
        sibling_eviction: bool,
    },
}

impl InsufficientFee {
    pub(super) const fn is_sibling_eviction(&self) -> bool {
        match self {
            Self::Rate {
                sibling_eviction, ..
            }
            | Self::Total {
                sibling_eviction, ..
            }
            | Self::Relay {
                sibling_eviction, ..
            } => *sibling_eviction,
        }
    }
}
