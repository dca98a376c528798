//! `synod members`: shows and changes the members of a permissioned network.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use reqwest::Method;
use serde_json::json;
use synod_api::node::{ApprovedChange, ChangeMembers, MemberRole, MemberStatus};
use synod_api::{HashHex, NodeClient};
use synod_node::peers::own_member_key;
use tokio::time::sleep;

use super::network::{RunningNetwork, Services};
use super::{NetworkArgs, quorum, step};
use crate::data_dir::layout::NODES;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// The timeout for a change to be decided.
const CHANGE_LIMIT: Duration = Duration::from_secs(30);
/// How often the member list is polled during that wait.
const POLL: Duration = Duration::from_millis(100);

/// Arguments of `synod members`.
#[derive(Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct MembersArgs {
    #[command(subcommand)]
    change: Option<Change>,
    #[command(flatten)]
    network: NetworkArgs,
}

/// What is to change.
#[derive(Subcommand)]
enum Change {
    /// Add a member; `synod-node member` prints its key.
    Add {
        /// Its key, or the name of a node of this network, such as node-5.
        #[arg(value_parser = parse_member)]
        key: Member,
        #[command(flatten)]
        options: ChangeArgs,
    },
    /// Remove a member.
    Remove {
        /// Its key, or the name of a node of this network, such as node-5.
        #[arg(value_parser = parse_member)]
        key: Member,
        #[command(flatten)]
        options: ChangeArgs,
    },
    /// Replace one member with another.
    Replace {
        /// The key or node name of the member that leaves.
        #[arg(value_parser = parse_member)]
        old: Member,
        /// The key or node name of the member that joins.
        #[arg(value_parser = parse_member)]
        new: Member,
        #[command(flatten)]
        options: ChangeArgs,
    },
}

/// Options of every membership change.
#[derive(Args)]
struct ChangeArgs {
    /// Make the change even if too few members respond to form a quorum after it. The network then halts until
    /// they do.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    network: NetworkArgs,
}

/// A member as the command line names it.
#[derive(Clone, Copy)]
enum Member {
    Key(HashHex),
    /// The number of a node of this network: 5 for `node-5`.
    Node(u16),
}

fn parse_member(text: &str) -> Result<Member, String> {
    match text.strip_prefix("node-").map(str::parse::<u16>) {
        Some(Ok(number)) => Ok(Member::Node(number)),
        _ => HashHex::parse(text)
            .map(Member::Key)
            .map_err(|error| format!("{error}; a node's name, such as node-5, is accepted too")),
    }
}

/// Returns a member's key. That of a node is in its data directory, so the node need not run.
async fn key_of(member: Member, args: &NetworkArgs) -> Result<HashHex, Failure> {
    let number = match member {
        Member::Key(key) => return Ok(key),
        Member::Node(number) => number,
    };
    let services = RunningNetwork::find(args).await?.services;
    // Correctness: `own_member_key` creates a missing key, so the network must have members, and this node.
    members(services.first_node()?).await?;
    let name = format!("node-{number}");
    if !services.all_nodes.iter().any(|node| node.name == name) {
        let message = format!("there is no node {name}");
        return Err(Failure::new(Exit::Usage, "usage", message)
            .hint("`synod node list` shows all, and `synod node add` starts another"));
    }
    let give_key =
        "give the member's key in place of its name; `synod members` lists the present ones";
    let data = services.place.directory().map_err(|it| it.hint(give_key))?;
    let directory = data.join(NODES).join(number.to_string());
    Ok(HashHex::from_bytes(own_member_key(&directory)?.id().0))
}

/// Lists the members, or changes them.
///
/// # Errors
/// No network runs, it is not permissioned, or the change is invalid.
pub async fn run(args: &MembersArgs) -> Result<CommandOutput, Failure> {
    let (options, joins, leaves) = match &args.change {
        None => return list(&args.network).await,
        Some(Change::Add { key, options }) => (options, Some(*key), None),
        Some(Change::Remove { key, options }) => (options, None, Some(*key)),
        Some(Change::Replace { old, new, options }) => (options, Some(*new), Some(*old)),
    };
    let path = format!("members/changes?force={}", options.force);
    let mut change = ChangeMembers {
        joins: None,
        leaves: None,
    };
    if let Some(member) = joins {
        change.joins = Some(key_of(member, &options.network).await?);
    }
    if let Some(member) = leaves {
        change.leaves = Some(key_of(member, &options.network).await?);
    }
    let approved: ApprovedChange =
        step::request(&options.network, Method::POST, &path, &change).await?;
    Ok(to_output(&approved.status).warn(approved.warnings))
}

/// Lists the members.
///
/// # Errors
/// No network runs, or it is not permissioned.
pub(crate) async fn list(network: &NetworkArgs) -> Result<CommandOutput, Failure> {
    let network = RunningNetwork::find(network).await?;
    let mut status = members(network.services.first_node()?).await?;
    quorum::mark_unreachable(&network.services, &mut status).await;
    Ok(to_output(&status).warn(quorum::warning(&network.services).await))
}

/// Has all nodes of the network approve a change, and returns when it is decided.
///
/// # Errors
/// No network runs, it is not permissioned, or the change is invalid.
pub(crate) async fn change(
    network: &NetworkArgs,
    change: &ChangeMembers,
    force: bool,
) -> Result<ApprovedChange, Failure> {
    let network = RunningNetwork::find(network).await?;
    let services = &network.services;
    let before = members(services.first_node()?).await?;
    quorum::check(services).await?;
    let warnings = approve(services, change, force).await?;
    let started = Instant::now();
    loop {
        let now = members(services.first_node()?).await?;
        if now.changes > before.changes {
            return Ok(ApprovedChange::new(now, warnings));
        }
        if started.elapsed() > CHANGE_LIMIT {
            let cause = super::obstacle::to_blocks(services).await;
            let message = format!(
                "the members have not decided in {} s",
                CHANGE_LIMIT.as_secs()
            );
            return Err(Failure::new(Exit::Timeout, "timeout", message).hint(
                cause
                    .as_deref()
                    .unwrap_or("`synod members` shows who approves the change"),
            ));
        }
        sleep(POLL).await;
    }
}

async fn members(node: &NodeClient) -> Result<MemberStatus, Failure> {
    let members = node.members().await;
    members.map_err(|error| Failure::of_request("the members cannot be read", &error))
}

/// Has each node that is a member approve the change, and returns their warnings.
async fn approve(
    network: &Services,
    change: &ChangeMembers,
    force: bool,
) -> Result<Vec<String>, Failure> {
    let mut refusal = None;
    let mut has_approved = false;
    let mut warnings = BTreeSet::new();
    for node in &network.nodes {
        match node.client.approve_change(change, force).await {
            Ok(approved) => {
                has_approved = true;
                warnings.extend(approved.warnings);
            }
            // The change may be decided before the last approvals, and some nodes are not members.
            Err(error) => refusal = refusal.or(Some(error)),
        }
    }
    match refusal {
        Some(error) if !has_approved => {
            let failure = Failure::of_request("the membership change was rejected", &error);
            Err(match error.code() {
                Some("no-live-quorum") => {
                    failure.hint("start the missing members first, or pass --force")
                }
                _ => failure,
            })
        }
        _ => Ok(Vec::from_iter(warnings)),
    }
}

fn to_output(status: &MemberStatus) -> CommandOutput {
    let faults = match (status.tolerated, status.tolerates_lies) {
        (0, _) => "none of them may fail".to_owned(),
        (count, true) => format!("{count} may fail or be Byzantine"),
        (count, false) => format!("{count} may fail"),
    };
    let mut text = format!(
        "{} members decide by {}: the quorum is {}, {faults}\n",
        status.members.len(),
        status.engine,
        status.quorum
    );
    for member in &status.members {
        let role = match member.role {
            MemberRole::Leader => "leader",
            MemberRole::Follower => "follower",
            MemberRole::Silent => "silent",
        };
        // Writing to a string does not fail.
        let _ = write!(text, "\n  {}  {role:<8}", member.key);
        if let Some(height) = member.height {
            let _ = write!(text, "  height {height}");
        }
    }
    if status.needs_new_key {
        text.push_str("\n\nthis member has lost votes that it had cast; give it a new key");
    }
    for change in &status.proposed {
        let key =
            |it: &Option<HashHex>| it.map_or_else(|| "nobody".to_owned(), |it| it.to_string());
        let _ = write!(
            text,
            "\n\nproposed: {} joins, {} leaves; {} of {} approve",
            key(&change.joins),
            key(&change.leaves),
            change.approvals.len(),
            status.quorum
        );
    }
    CommandOutput::new(json!(status), text)
}
