//! The implementation of `Engine` around a protocol.

mod changes;
mod heartbeats;
mod read_barrier;

use bytes::Bytes;
use synod_chainspec::ChainSpec;
use synod_engine::{
    Ancestry, BarrierNonce, BranchEnd, Engine, FinalBlock, Finality, HeaderError, Input,
    MemberOverview, MessageLabel, Millis, Output, Record, RecordKey, STATE_RECORD, StoredBlock,
    TimerId,
};
use synod_primitives::{
    Block, BlockHash, CompactTarget, Header, Height, PeerId, Target, Work, sha256,
};
use synod_seal::{Certificate, SEALED_BITS, SealedHeader};

use crate::approvals::{APPROVALS_RECORD, WITHDRAWAL};
use crate::barrier::{Barrier, BarrierMessage};
use crate::chain::MemberChain;
use crate::clock::SteadyClock;
use crate::context::{Context, LocalState};
use crate::heartbeat::Heartbeat;
use crate::label;
use crate::member_set::FaultModel;
use crate::message::{Message, SignedMessage};
use crate::overview;
use crate::protocol::Protocol;
use crate::rollback::WRITES_RECORD;
use crate::settings::Settings;
use crate::state_record;

/// The key of the record that holds the last final block's height and hash.
const FINAL_RECORD: RecordKey = RecordKey(0);
/// The key of the record that holds the latest certificate known when its block was connected.
const CERTIFICATE_RECORD: RecordKey = RecordKey(17);
/// The engine's only timer. It fires at the protocol's next deadline or the next heartbeat,
/// whichever is earlier.
const WAKE_TIMER: TimerId = TimerId(0);

/// The consensus engine of a permissioned network, generic over its protocol.
pub struct PermissionedEngine<P> {
    chain: MemberChain,
    protocol: P,
    local: LocalState,
    barrier: Barrier,
    finalized: Option<FinalBlock>,
    clock: SteadyClock,
    /// The monotonic time of the first input that carried a clock reading.
    started: Option<Millis>,
    /// When the next heartbeat is due.
    heartbeat_at: Millis,
    /// The wall clock time that the timer is set to.
    wake_at: Option<Millis>,
    /// The peers that the node treats as members.
    member_peers: Vec<PeerId>,
    /// The peers that the node announces no blocks to.
    skipped: Vec<PeerId>,
}

impl<P: Protocol> PermissionedEngine<P> {
    /// Creates the engine for a chain spec; `None` if the spec names another engine or lacks a
    /// bootstrap, which a valid spec of this engine always has.
    #[must_use]
    pub fn of_spec(spec: &ChainSpec) -> Option<Self> {
        let settings = Settings::of_spec(spec, P::FAULTS);
        settings.filter(|it| it.name == P::NAME).map(Self::new)
    }

    /// Creates an engine whose tip is the genesis block.
    #[must_use]
    pub fn new(settings: Settings) -> Self {
        Self {
            chain: MemberChain::new(settings),
            protocol: P::default(),
            local: LocalState::default(),
            barrier: Barrier::default(),
            finalized: None,
            clock: SteadyClock::default(),
            started: None,
            heartbeat_at: Millis::default(),
            wake_at: None,
            member_peers: Vec::new(),
            skipped: Vec::new(),
        }
    }

    /// Returns the chain of decided blocks.
    #[must_use]
    pub fn chain(&self) -> &MemberChain {
        &self.chain
    }

    /// Returns the protocol.
    #[must_use]
    pub fn protocol(&self) -> &P {
        &self.protocol
    }

    fn with_protocol(&mut self, act: impl FnOnce(&mut P, &mut Context<'_>)) {
        let mut context = Context {
            now: self.clock.now(),
            wall: self.clock.wall(),
            chain: &mut self.chain,
            local: &mut self.local,
        };
        act(&mut self.protocol, &mut context);
    }

    fn is_leader(&self) -> bool {
        let leader = self.protocol.leadership().leader;
        leader.is_some() && leader == self.local.own_key()
    }

    fn restore(&mut self, records: &[Record]) {
        for record in records {
            match record.key {
                STATE_RECORD => {
                    if let Some(chain) = state_record::decode(self.chain.settings(), &record.value)
                    {
                        self.finalized = self.finalized.max(Some(chain.tip()));
                        self.chain = chain;
                    }
                }
                FINAL_RECORD => {
                    let last = state_record::decode_block(&record.value);
                    self.finalized = self.finalized.max(last);
                }
                WRITES_RECORD => {
                    self.local.writes.restore(&record.value);
                }
                APPROVALS_RECORD => {
                    self.local.approvals.restore(&record.value);
                }
                _ => {}
            }
        }
        self.local.approvals.prune(&self.chain);
        // Greet peers with the last certificate. A member that missed the last block needs it to
        // catch up, and without that member the others may have no quorum.
        let record = records.iter().find(|it| it.key == CERTIFICATE_RECORD);
        if let Some(Ok(certificate)) = record.map(|it| Certificate::decode(&it.value)) {
            let greeting = Message::of_certificate(&certificate);
            self.local.outputs.push(Output::Greeting(greeting));
            // A rebuilt database may lack the block; marking it as decided lets the node connect it
            // once it is downloaded.
            self.chain
                .mark_decided(certificate.height, certificate.hash);
            self.chain
                .certificates
                .insert(certificate.height, certificate);
        }
        match self.chain.settings().reset_votes(records) {
            Some(mut records) => {
                records.extend(self.local.reset_for_recovery());
                self.local.outputs.push(Output::Persist {
                    records,
                    barrier: true,
                });
            }
            None => self.protocol.restore(records),
        }
    }

    fn receive(&mut self, from: PeerId, bytes: &Bytes) {
        match Message::decode(bytes) {
            Some(Message::Protocol(message)) => self.receive_signed(from, bytes, &message),
            Some(Message::Certificate(certificate)) => {
                self.check_certificate(bytes, &certificate);
                let is_collector = P::FAULTS == FaultModel::Crash && self.is_leader();
                self.with_protocol(|_, context| context.certify(&certificate, is_collector));
            }
            Some(Message::Change(approved)) => self.receive_approvals(approved),
            None => self.local.outputs.push(Output::Punish(from)),
        }
    }

    fn receive_signed(&mut self, from: PeerId, bytes: &Bytes, message: &SignedMessage) {
        let Some(own) = self.local.own_key() else {
            return;
        };
        let is_for_us = message.from != own && message.to.is_none_or(|it| it == own);
        // Messages from non-members are dropped without a penalty: a removed member may not know of
        // its removal yet, and a new one may have joined in a block that this node lacks.
        let is_member = self.chain.members().contains(&message.from);
        let is_known = is_member || self.local.candidate == Some(message.from);
        if !is_for_us || !is_known {
            return;
        }
        // Security: duplicates of recent messages are dropped, so that a peer cannot replay them.
        // Only signed messages are remembered, since forged ones would displace them.
        let digest = sha256(bytes);
        if self.local.is_duplicate(&digest) {
            return;
        }
        if !message.is_signed(&self.chain.settings().chain_id) {
            self.local.outputs.push(Output::Punish(from));
            return;
        }
        self.local.remember(digest);
        let now = self.clock.now();
        let is_first = self
            .local
            .peers
            .record_message(message.from, from, now, message.sent);
        if !is_member {
            return;
        }
        let heartbeat = Heartbeat::decode(&message.payload);
        // Correctness: the sender's response to a ping reveals whether this member has lost votes.
        // Until it arrives, the sender's protocol messages are dropped as if they were lost.
        let is_early = heartbeat.is_none()
            && self.sends_pings()
            && self.local.peers.awaits_response(&message.from);
        if is_early || (is_first && self.sends_pings()) {
            self.ping(Some(message.from));
        }
        match heartbeat {
            Some(heartbeat) => self.receive_heartbeat(message.from, bytes, heartbeat),
            None if message.payload == WITHDRAWAL => self.receive_withdrawal(&message.from),
            None if is_early => {}
            None => match BarrierMessage::decode(&message.payload) {
                Some(barrier) => self.receive_barrier(message.from, barrier),
                None => self.with_protocol(|protocol, context| {
                    protocol.receive(context, &message.from, &message.payload);
                }),
            },
        }
    }

    fn connect(&mut self, block: &StoredBlock) {
        if !self.chain.connect(block, self.clock.now()) {
            return;
        }
        let tip = self.chain.tip();
        self.local.transactions_since = None;
        self.local.approvals.prune(&self.chain);
        let members = self.chain.members();
        let candidate = self.local.candidate;
        self.local
            .peers
            .retain(|key| members.contains(key) || candidate == Some(*key));
        self.local.writes.retain(|key| members.contains(key));
        if self.finalized < Some(tip) {
            self.finalized = Some(tip);
            let certificate = self.chain.certificate(&tip);
            let proof = certificate.map_or_else(Bytes::new, |it| it.encode().into());
            let mut records = vec![Record {
                key: FINAL_RECORD,
                value: state_record::encode_block(&tip).into(),
            }];
            records.extend(certificate.map(|_| Record {
                key: CERTIFICATE_RECORD,
                value: proof.clone(),
            }));
            self.local.outputs.push(Output::Persist {
                records,
                barrier: false,
            });
            self.local.outputs.push(Output::Final { block: tip, proof });
        }
        self.with_protocol(P::tip_moved);
    }

    /// Tells the node which peers are members, if that has changed. The list is empty if this node
    /// is not a member itself.
    fn update_member_peers(&mut self) {
        let members = self.chain.members();
        let peers = match self.local.own_key() {
            Some(own) if members.contains(&own) => self.local.peers.routes(members),
            _ => Vec::new(),
        };
        if peers != self.member_peers {
            self.member_peers.clone_from(&peers);
            self.local.outputs.push(Output::MemberPeers(peers));
        }
    }

    /// Sets the timer, if it has changed.
    fn set_timer(&mut self) {
        if self.started.is_none() {
            return;
        }
        let next = self.protocol.next_wake();
        let next = next.map_or(self.heartbeat_at, |it| it.min(self.heartbeat_at));
        let at = self.clock.to_wall(next);
        if self.wake_at.replace(at) != Some(at) {
            self.local
                .outputs
                .push(Output::SetTimer { id: WAKE_TIMER, at });
        }
    }
}

impl<P: Protocol> Engine for PermissionedEngine<P> {
    fn name(&self) -> &'static str {
        P::NAME
    }

    fn proof_of(&self, block: &Block) -> Bytes {
        let sealed = SealedHeader::of_block(block);
        sealed.map_or_else(Bytes::new, |it| Bytes::from(it.encode_proof()))
    }

    fn is_voting_record(&self, key: RecordKey) -> bool {
        key != FINAL_RECORD
    }

    fn has_proofs(&self) -> bool {
        true
    }

    fn check_header_alone(&self, header: &Header, proof: &[u8]) -> Result<(), HeaderError> {
        let sealed = SealedHeader::decode_proof(*header, proof)?;
        let checked = sealed.check(&self.chain.settings().chain_id)?;
        self.chain.check_fields(checked.seal(), checked.height())
    }

    fn check_header(
        &self,
        header: &Header,
        proof: &[u8],
        height: Height,
        _ancestry: &dyn Ancestry,
    ) -> Result<(), HeaderError> {
        if header.bits != SEALED_BITS {
            return Err(HeaderError::BadDifficultyBits);
        }
        let (stated, seal) = SealedHeader::decode_proof(*header, proof)?.check_form()?;
        if stated != height {
            return Err(HeaderError::SealHeight);
        }
        if let Some(time) = self.required_time(height)
            && time != header.time
        {
            return Err(HeaderError::BadBootstrapTime);
        }
        // Security: the member set is known only for the block that extends the tip, so only its
        // key is checked here. Later blocks descend from it, and are checked when they are
        // connected.
        let is_next =
            self.chain.is_started() && header.previous_block_hash == self.chain.tip().hash;
        if is_next && !self.chain.members().contains(&seal.key) {
            return Err(HeaderError::Proposer);
        }
        Ok(())
    }

    fn check_proposer(&self, block: &StoredBlock) -> Result<(), HeaderError> {
        self.chain.check(block, P::sealer)
    }

    fn required_bits(&self, _height: Height, _ancestry: &dyn Ancestry) -> CompactTarget {
        SEALED_BITS
    }

    fn required_time(&self, height: Height) -> Option<u32> {
        let settings = self.chain.settings();
        (1..=settings.bootstrap_height.0)
            .contains(&height.0)
            .then(|| settings.bootstrap_time.saturating_add(height.0))
    }

    fn work(&self, header: &Header) -> Work {
        header.bits.to_target().map_or(Work::ZERO, Target::work)
    }

    fn prefers(&self, candidate: &BranchEnd, active: &BranchEnd) -> bool {
        candidate.height > active.height
    }

    fn is_worth_storing(&self, end: &BranchEnd, active: &BranchEnd) -> bool {
        end.height > active.height
    }

    fn decided_end(&self, leaf: &BlockHash) -> BlockHash {
        self.chain.decided_end(leaf)
    }

    fn has_finality(&self) -> bool {
        true
    }

    fn finalized(&self) -> Option<FinalBlock> {
        self.finalized
    }

    fn last_connected(&self) -> Option<FinalBlock> {
        Some(self.chain.tip())
    }

    fn members(&self, now: Millis) -> Option<MemberOverview> {
        let mut clock = self.clock;
        clock.advance(now);
        let chain = &self.chain;
        let local = &self.local;
        Some(overview::members(
            chain,
            local,
            &self.protocol,
            clock,
            self.started,
        ))
    }

    fn passed_barrier(&self) -> Option<(BarrierNonce, Height)> {
        self.barrier.passed(&self.chain)
    }

    fn certificate(&self, block: &FinalBlock) -> Option<Certificate> {
        self.chain.certificate(block).cloned()
    }

    fn may_contain_blocks(&self, message: &Bytes) -> bool {
        Message::is_protocol(message)
    }

    fn describe(&self, message: &Bytes) -> Option<MessageLabel> {
        label::describe::<P>(message)
    }

    fn finality(&self) -> Option<Finality> {
        let at = self.chain.tip();
        Some(Finality {
            at,
            finalized: self.finalized,
            finalized_epoch: None,
            justified: None,
            prevoted: None,
            unjustified_source: None,
            blocked_key: None,
            lag_blocks: 0,
            voters: Vec::new(),
            unjailed: Vec::new(),
            leaving: Vec::new(),
            slot_s: 0,
            links: Vec::new(),
        })
    }

    fn state_at_final(&self) -> Option<(FinalBlock, Bytes)> {
        let tip = self.chain.tip();
        let is_final = self.finalized == Some(tip);
        is_final.then(|| (tip, state_record::encode(&self.chain)))
    }

    fn confirms_state(&self, state: &Bytes) -> bool {
        state_record::decode(self.chain.settings(), state)
            .is_some_and(|it| state_record::agrees(&it, &self.chain))
    }

    fn handle(&mut self, now: Millis, input: Input) -> Vec<Output> {
        self.clock.advance(now);
        // The time is zero while the node replays its blocks at startup.
        if self.started.is_none() && now > Millis::default() {
            self.started = Some(self.clock.now());
            self.heartbeat_at = self.clock.now();
            self.local.writes.own.run = now.0;
        }
        match input {
            Input::Restart { records } => self.restore(&records),
            Input::Message { from, bytes } => self.receive(from, &bytes),
            Input::Timer(WAKE_TIMER) => {
                self.wake_at = None;
                self.send_heartbeat_if_due();
                self.with_protocol(P::wake);
            }
            Input::Template { request, block } if self.local.is_response(request) => {
                self.with_protocol(|protocol, context| {
                    protocol.block_built(context, *block);
                });
            }
            Input::Stored(block) => {
                if let Some(certificate) = self.chain.store(&block) {
                    self.local.outputs.push(Output::Connect(certificate.hash));
                }
            }
            Input::Rejected(hash) => {
                self.chain.reject(hash);
                self.with_protocol(|protocol, context| protocol.block_rejected(context, hash));
            }
            Input::Connected(connected) => self.connect(&connected.block),
            Input::Member(signer) => self.local.signer = Some(signer),
            Input::Tested { hash, is_valid } => self.with_protocol(|protocol, context| {
                protocol.block_tested(context, hash, is_valid);
            }),
            Input::Transactions(has_some) => {
                let since = self.local.transactions_since.unwrap_or(self.clock.now());
                self.local.transactions_since = has_some.then_some(since);
            }
            Input::Probe(candidate) => self.probe(candidate),
            Input::ReadBarrier(nonce) => self.request_barrier(nonce),
            Input::MinRoundTrip(milliseconds) => self.local.peers.min_round_trip_ms = milliseconds,
            Input::NoIdleBlocks => self.local.skips_idle_blocks = true,
            Input::TrustBlocks => self.chain.trust_blocks(),
            Input::Approve(change) => self.approve(change),
            Input::WithdrawApproval => self.withdraw_approval(),
            // Connected blocks are final, so none is ever disconnected. The other inputs are
            // outdated or meant for other engines.
            Input::Disconnected(_)
            | Input::Template { .. }
            | Input::Timer(_)
            | Input::Keys(_)
            | Input::Voted(_)
            | Input::Evidence(_) => {}
        }
        self.with_protocol(P::run);
        self.update_member_peers();
        self.update_skipped_peers();
        self.set_timer();
        std::mem::take(&mut self.local.outputs)
    }

    fn held_items(&self) -> usize {
        self.chain.held_items() + self.local.held_items() + self.protocol.held_items()
    }

    fn max_held_items(&self) -> usize {
        // The hashes of recent messages, the certificates, and 8 buffered messages for each of 64
        // members.
        1_024 + 256 + 64 * 8
    }
}
