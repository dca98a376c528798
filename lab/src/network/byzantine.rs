//! Byzantine proposers. They run the production engine; the simulator withholds or rewrites what it emits.

use bytes::Bytes;
use synod_engine::{MemberSigner, Proposal};
use synod_engine_members::{Message, SignedMessage};
use synod_primitives::Block;
use synod_seal::UnsealedHeader;
use synod_testkit::anyone_can_spend;

use super::Network;
use crate::packet::Packet;
use crate::plan::Step;

/// What a Byzantine node does when it is its turn to propose. It votes and sends heartbeats as usual.
pub(crate) enum ByzantineProposer {
    /// It proposes nothing.
    Withholding,
    /// It is a member that sends its block to half of the honest members, and a rival to the others. Holds the
    /// last pair of them, encoded.
    Equivocating(Option<[Bytes; 2]>),
}

impl Network {
    /// From now on these nodes propose no blocks.
    pub(crate) fn withhold_proposals(&mut self, nodes: &[u32]) {
        for at in nodes {
            self.corrupt(*at, ByzantineProposer::Withholding);
        }
    }

    /// From now on these nodes propose two blocks for one slot, round or log index.
    pub(crate) fn propose_twice(&mut self, nodes: &[u32]) {
        if !self.base.spec.consensus.engine.kind().has_members {
            return self.apply(&Step::Equivocate(nodes.to_vec()));
        }
        for at in nodes {
            self.corrupt(*at, ByzantineProposer::Equivocating(None));
        }
    }

    fn corrupt(&mut self, at: u32, proposer: ByzantineProposer) {
        let machine = &mut self.machines[at as usize];
        machine.proposer = Some(proposer);
        machine.has_equivocated = true;
    }

    /// Returns whether a node builds the requested block. An equivocating node also prepares a conflicting one.
    pub(super) fn proposes(&mut self, at: u32, proposal: &Proposal) -> bool {
        let machine = &self.machines[at as usize];
        match (&machine.proposer, machine.keys.first()) {
            (Some(ByzantineProposer::Withholding), _) => false,
            (Some(ByzantineProposer::Equivocating(_)), Some(key)) => {
                // The first is the block that the node is about to build; the rival pays another script.
                let [own, rival] = [*key, key + 1].map(|it| self.member_block(at, proposal, it));
                let pair = own.zip(rival).map(<[Block; 2]>::from);
                let pair = pair.map(|pair| pair.map(|it| it.raw().clone()));
                self.corrupt(at, ByzantineProposer::Equivocating(pair));
                true
            }
            _ => true,
        }
    }

    fn member_block(&self, at: u32, proposal: &Proposal, payout: u8) -> Option<Block> {
        let signer = self.machines[at as usize].signers.first()?;
        let node = self.node(at)?;
        let built = node.proposal(proposal, anyone_can_spend(payout), Vec::new())?;
        let header = UnsealedHeader::of_block(&built.block, &proposal.seal).ok()?;
        let signature = signer.sign(header.digest(&self.base.spec.chain_id().0));
        header.seal_block(&built.block, signature).ok()
    }

    /// Returns the message that an equivocating member sends instead of this one, if any.
    ///
    /// Both blocks have the same length, so one replaces the other in the format of any protocol.
    pub(super) fn forged(&self, from: u32, to: u32, packet: &Packet) -> Option<Packet> {
        let machine = &self.machines[from as usize];
        let (Some(ByzantineProposer::Equivocating(Some([own, rival]))), Packet::Engine(bytes)) =
            (&machine.proposer, packet)
        else {
            return None;
        };
        let honest = (0..self.count()).filter(|it| !self.is_byzantine(*it));
        honest.skip(1).step_by(2).find(|it| *it == to)?;
        let Message::Protocol(message) = Message::decode(bytes)? else {
            return None;
        };
        let payload = &message.payload;
        let start = payload.windows(own.len()).position(|it| it == &own[..])?;
        let payload = [&payload[..start], &rival[..], &payload[start + own.len()..]].concat();
        let key = *machine.signers.first()?;
        let signer = MemberSigner::new(key.public, move |digest| key.sign(digest));
        let chain_id = self.base.spec.chain_id().0;
        let sealed = SignedMessage::seal(&signer, &chain_id, message.to, (message.sent, &payload));
        Some(Packet::Engine(sealed))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::sync::Arc;

    use crate::{BaseChain, Network, Setup};

    #[test]
    fn honest_bft_members_prevote_for_both_blocks_of_an_equivocating_proposer_and_finalize_one() {
        let bft = synod_registry::find("bft").expect("an engine");
        let mut setup = Setup::new(4, 1);
        (setup.payments, setup.tapped) = (4, 10_000);
        let mut network = Network::new(&Arc::new(BaseChain::new(bft, 4, 4)), setup);
        network.propose_twice(&[3]);
        let report = network.finish();
        assert!(report.broken.is_empty(), "{:?}", report.broken);

        let engine = network.node(0).expect("it is up").chain().engine();
        let labels = network.tapped().iter().filter_map(|it| engine.describe(it));
        let prevotes = labels.filter(|it| it.name == "prevote");
        let votes: HashSet<_> = prevotes
            .filter_map(|it| Some((it.detail, it.block?)))
            .collect();
        let rounds: HashSet<_> = votes.iter().map(|(round, _)| round).collect();
        assert!(votes.len() > rounds.len(), "{votes:?}");
    }
}
