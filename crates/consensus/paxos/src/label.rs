//! Describes Paxos messages for traces.

use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::messages::Message;
use omnipaxos::messages::ballot_leader_election::HeartbeatMsg;
use omnipaxos::messages::sequence_paxos::PaxosMsg;
use synod_engine_members::MessageLabel;

use crate::storage::BlockEntry;

/// Formats a ballot as its number and the tie-breaker, which is the proposer's position among the members, from 1.
fn format_ballot(ballot: Ballot) -> String {
    format!("ballot {}.{}", ballot.n, ballot.pid)
}

/// Describes a message; `None` when it is malformed or of a type that members do not send.
pub(crate) fn describe(bytes: &[u8]) -> Option<MessageLabel> {
    let message = match postcard::from_bytes::<Message<BlockEntry>>(bytes).ok()? {
        Message::SequencePaxos(message) => message.msg,
        Message::BLE(heartbeat) => {
            let name = match heartbeat.msg {
                HeartbeatMsg::Request(_) => "heartbeat",
                HeartbeatMsg::Reply(_) => "heartbeat reply",
            };
            return Some(MessageLabel::heartbeat(name, String::new()));
        }
    };
    let (name, ballot, log) = match message {
        PaxosMsg::Prepare(it) => {
            let detail = format_ballot(it.n);
            return Some(MessageLabel::candidacy("prepare", detail));
        }
        PaxosMsg::PrepareReq(it) => ("prepare request", it.n, None),
        PaxosMsg::Promise(it) => ("promise", it.n, Some(("accepted", it.accepted_idx))),
        PaxosMsg::AcceptSync(it) => ("accept sync", it.n, Some(("decided", it.decided_idx))),
        PaxosMsg::AcceptDecide(it) => ("accept", it.n, Some(("decided", it.decided_idx))),
        PaxosMsg::Accepted(it) => ("accepted", it.n, Some(("accepted", it.accepted_idx))),
        PaxosMsg::NotAccepted(it) => ("not accepted", it.n, None),
        PaxosMsg::Decide(it) => ("decide", it.n, Some(("decided", it.decided_idx))),
        _ => return None,
    };
    let detail = match log {
        Some((state, index)) => format!("{}, {state} up to entry {index}", format_ballot(ballot)),
        None => format_ballot(ballot),
    };
    Some(MessageLabel::new(name, detail))
}
