//! Why a valid certificate may still not prove that its block is on the network's chain. All offline checks decide that here.

use synod_chainspec::ChainSpec;
use synod_node_core::Signers;

/// What a valid certificate leaves open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Doubt {
    /// Security: a certificate does not sign the recoveries, so that of a discarded block stays valid if its signers stay members.
    Recovery,
    /// Security: a forger can leave out the change that removed it, so the one key may be that of a former member.
    SingleKey,
    /// As [`Self::SingleKey`], for the grant of a record, which the members that the caller has named did not sign.
    EarlyGrant,
}

impl Doubt {
    /// Returns the doubt about a block. Members that the caller has named are trusted, however few they are.
    pub(super) fn about(
        spec: &ChainSpec,
        height: u32,
        signers: Signers,
        has_named_members: bool,
    ) -> Option<Self> {
        if spec.recoveries.iter().any(|it| it.height.0 < height) {
            return Some(Self::Recovery);
        }
        (signers.smallest_quorum == 1 && !has_named_members).then_some(Self::SingleKey)
    }

    /// Returns the first line of a report. `on_a_node` says how to consult a node.
    pub(super) fn headline(self, on_a_node: &str) -> String {
        match self {
            Self::Recovery => format!(
                "inclusion only: members have signed this block, but a recovery may have discarded it; {on_a_node}"
            ),
            Self::SingleKey => format!(
                "inclusion only: a single key suffices to forge this proof, even that of a member who has left; name the members with --member, or {on_a_node}"
            ),
            Self::EarlyGrant => format!(
                "inclusion only: the named members signed the write but not its grant, which a single former member could have forged; {on_a_node}"
            ),
        }
    }
}
