//! The arguments of `synod-node`.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};
use synod_service::config::ListenerArguments;
use synod_service::logging;

use crate::tools::create_network::NewNetwork;

/// A node of a Synod network: chain, mempool and peers over REST.
#[derive(Parser)]
#[command(name = "synod-node", version, about)]
pub(super) struct Cli {
    /// How much to log: error, warn, info, debug, trace, or a filter by module [default: info].
    #[arg(long, global = true, env = "SYNOD_LOG")]
    pub(super) log: Option<String>,
    /// The format of the log: text or json [default: text].
    #[arg(long, global = true, env = "SYNOD_LOG_FORMAT")]
    pub(super) log_format: Option<logging::LogFormat>,
    #[command(subcommand)]
    pub(super) command: Command,
}

#[derive(Subcommand)]
pub(super) enum Command {
    /// Run the node until it is stopped.
    Run {
        #[command(flatten)]
        node: NodeArgs,
        #[command(flatten)]
        run: RunArgs,
    },
    /// Import blocks from Bitcoin Core's files (blk*.dat, bootstrap.dat) and verify all of them.
    Import {
        #[command(flatten)]
        node: NodeArgs,
        /// A file, or a directory with blk*.dat.
        file: PathBuf,
        /// Print one line of JSON at the end.
        #[arg(long)]
        json: bool,
    },
    /// Export the active chain in the format of Bitcoin Core's bootstrap.dat.
    Export {
        #[command(flatten)]
        node: NodeArgs,
        /// The file to create; - is standard output.
        file: PathBuf,
    },
    /// Check the database. Level 1: its structure; 2: all blocks; 3: all coins and the index; 4:
    /// the last blocks against the consensus rules.
    Verify {
        #[command(flatten)]
        node: NodeArgs,
        /// How much to check; each level includes those below it.
        #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=4))]
        level: u8,
        /// How many blocks to connect again on level 4 [default: 6].
        #[arg(long)]
        blocks: Option<u32>,
    },
    /// Write the coins at the tip into a file, or start a new node from one.
    #[command(subcommand)]
    Snapshot(SnapshotCommand),
    /// Copy the database into a new directory, also while the node runs, and verify the copy.
    Backup {
        #[command(flatten)]
        node: NodeArgs,
        /// The directory to create; it can be given to --data.
        directory: PathBuf,
        /// Skip the verification, unless the node has found damaged blocks.
        #[arg(long)]
        no_verify: bool,
    },
    /// Shrink the database file of a stopped node after pruning. It needs free space for the data that remains.
    Compact(NodeArgs),
    /// Replace the damaged blocks of a stopped node with those of a backup.
    Repair {
        #[command(flatten)]
        node: NodeArgs,
        /// A backup, or the data directory of another node; it is only read.
        source: PathBuf,
        /// Rebuild the database, which also repairs damaged pages, headers and coins.
        #[arg(long)]
        reindex: bool,
    },
    /// Create a network of miners, members or founding validators: its chain spec and, except under pow, its first blocks.
    CreateNetwork {
        #[command(flatten)]
        node: NodeArgs,
        #[command(flatten)]
        network: Box<NewNetwork>,
        /// The chain spec to create; every node is started with a copy of it.
        file: PathBuf,
    },
    /// Change terms of a running network: write a chain spec that has them from a future height.
    ///
    /// The chain id stays the same. Restart the nodes with the new spec one at a time; `GET /v1/amendments` shows which
    /// peers still lack it.
    Amend(crate::tools::amend::NewAmendment),
    /// Recover a network that has lost its quorum for good: write a chain spec that removes the lost members or
    /// validators after this node's tip.
    ///
    /// Stop all nodes first, and run this on the one with the greatest height, with its --data and --network. Then
    /// start every node with the new spec.
    Recover {
        #[command(flatten)]
        node: NodeArgs,
        /// The key of a lost member, or the delegate hash of a lost validator, or its name in the chain spec.
        #[arg(long, value_name = "KEY", required_unless_present_any = ["keep_members", "renew_keys", "resume_finality", "resume_sealing"])]
        remove: Vec<String>,
        /// Remove no member, and only discard the votes: after all members were restored from backups (bft, raft
        /// and paxos).
        #[arg(long, conflicts_with = "remove")]
        keep_members: bool,
        /// Let validator keys renew themselves, even if they have already expired (pos and dpos with rules version 1).
        #[arg(long, conflicts_with = "keep_members")]
        renew_keys: bool,
        /// Justify the tip without votes, when nodes report missing votes (pos). No validator is removed or slashed.
        #[arg(long, conflicts_with = "keep_members")]
        resume_finality: bool,
        /// Continue after all nodes have lost signed blocks (dpos). HEIGHT is the greatest that a validator has sealed,
        /// as `synod doctor --validator` reports it. No validator is removed or slashed.
        #[arg(long, value_name = "HEIGHT", conflicts_with_all = ["keep_members", "resume_finality"])]
        resume_sealing: Option<u32>,
        /// The key of a new member (bft, raft and paxos).
        #[arg(long, value_name = "KEY")]
        add: Vec<String>,
        /// The chain spec to create.
        file: PathBuf,
    },
    /// Check the proof that a block is final, as `GET /v1/blocks/{hash}/finality` returns it, without any node.
    ///
    /// The exit code is 0 if the block is final, and 1 if the proof is invalid. It is 3 if a recovery may have discarded the
    /// block, or if a single key could have forged the proof and --member is not given.
    CheckFinality {
        #[command(flatten)]
        node: NodeArgs,
        /// The response in a file; - is standard input.
        file: PathBuf,
    },
    /// Check the proof of a payment, as `synod-wallet tx proof` writes it.
    ///
    /// The exit code is 0 if the payment is proven and matches --expect, and 3 if its block is unproven: without --node, under
    /// pow, pos and dpos, for a bootstrap block, for a block after a recovery, and if a single key could have forged it. It is
    /// 4 if the block is not final yet, or under pow has fewer than 6 confirmations, and 1 if the check fails.
    CheckPayment {
        #[command(flatten)]
        node: NodeArgs,
        #[command(flatten)]
        options: crate::tools::check_payment::Options,
    },
    /// Check the proof of a record, as the explorer returns it with `proof=true`, without any node.
    ///
    /// The exit code is 0 if the write is final and took effect, 1 if the proof is invalid, and 3 if it shows less. Only the
    /// effect of the owner's unconditional writes can be proven, and finality only under bft, raft and paxos.
    CheckRecord {
        #[command(flatten)]
        node: NodeArgs,
        /// The address that you know to own the store.
        #[arg(long, value_name = "ADDRESS")]
        owner: String,
        /// Exit with 3 unless the write provably took effect. This is the default.
        #[arg(long)]
        require_effect: bool,
        /// Exit with 0 for any write in a final block, although it may have had no effect.
        #[arg(long, conflicts_with = "require_effect")]
        inclusion_only: bool,
        /// The response in a file; - is standard input.
        file: PathBuf,
    },
    /// Print this node's key as a member of a permissioned network, and generate it the first time.
    Member(NodeArgs),
    /// Print the configuration that results from file, environment and arguments, and where each
    /// setting comes from.
    Config(NodeArgs),
}

/// Arguments of `run` alone.
#[derive(Args)]
pub(super) struct RunArgs {
    /// Rebuild the database from the stored blocks first.
    #[arg(long)]
    pub(super) reindex: bool,
    /// Start although acknowledged commits are missing, as after restoring an older copy, or a trusted checkpoint discards
    /// blocks; with --reindex, although the rebuilt chain is shorter or lacks final blocks.
    #[arg(long)]
    pub(super) accept_older: bool,
    /// Delete old blocks when the database exceeds this size in megabytes; 0 keeps as few as
    /// possible. The last 288 blocks always stay. Only `compact` shrinks the file.
    #[arg(long, value_name = "MB")]
    pub(super) prune: Option<u32>,
    /// Never prune blocks younger than this, so that peers can catch up after a downtime [default: 2d; 0 under regtest]
    #[arg(long, value_name = "TIME", value_parser = synod_service::seconds_in(0..=u32::MAX))]
    pub(super) prune_keep: Option<u32>,
    /// Stop when the chain has reached this height.
    #[arg(long, value_name = "HEIGHT")]
    pub(super) stop_at_height: Option<u32>,
}

#[derive(Subcommand)]
pub(super) enum SnapshotCommand {
    /// Write the coins at the tip into a file, and print what a chain spec needs to trust it.
    Write {
        #[command(flatten)]
        node: NodeArgs,
        /// The file to create.
        file: PathBuf,
    },
    /// Start a new node from a file that the chain spec trusts.
    Load {
        #[command(flatten)]
        node: NodeArgs,
        /// The file to read.
        file: PathBuf,
    },
}

/// Arguments of all commands.
#[derive(Args)]
pub(super) struct NodeArgs {
    /// The data directory.
    #[arg(long)]
    pub(super) data: Option<PathBuf>,
    /// A preset (devnet, regtest) or a chain spec file.
    #[arg(long, value_hint = clap::ValueHint::FilePath)]
    pub(super) network: Option<String>,
    /// Override an activation height, as NAME@HEIGHT (bip34, dersig, cltv, csv, segwit).
    #[arg(long)]
    pub(super) activation: Vec<String>,
    /// The address to listen on.
    #[arg(long)]
    pub(super) listen: Option<SocketAddr>,
    /// A second address, for peers only.
    #[arg(long)]
    pub(super) peer_listen: Option<SocketAddr>,
    /// The certificate that this node shows to peers (PEM). With --tls-key and --tls-ca, peers use TLS on
    /// --peer-listen, and both sides present certificates.
    #[arg(long, value_name = "FILE")]
    pub(super) tls_cert: Option<PathBuf>,
    /// The private key of the certificate (PEM).
    #[arg(long, value_name = "FILE")]
    pub(super) tls_key: Option<PathBuf>,
    /// The authorities that have signed the certificates of the peers (PEM).
    #[arg(long, value_name = "FILE")]
    pub(super) tls_ca: Option<PathBuf>,
    /// Where peers reach this node, as http://HOST:PORT.
    #[arg(long)]
    pub(super) announce: Option<String>,
    /// A peer, as http://HOST:PORT.
    #[arg(long)]
    pub(super) peer: Vec<String>,
    /// The key of a peer; if `run` has any, it refuses all others but the current members. The REST API stays open.
    #[arg(long, value_name = "KEY")]
    pub(super) member: Vec<String>,
    /// The payout address of the blocks that this node proposes under bft, raft and paxos.
    #[arg(long, value_name = "ADDRESS")]
    pub(super) payout: Option<String>,
    /// Accept addresses of private networks from peers.
    #[arg(long)]
    pub(super) allow_private: bool,
    /// Serve the routes for tests, on loopback only.
    #[arg(long)]
    pub(super) dev: bool,
    /// A block to trust, as HEIGHT:HASH from a trusted source. "tip" trusts the stored chain, for a
    /// network whose nodes were all down.
    #[arg(long, value_name = "HEIGHT:HASH")]
    pub(super) trust_checkpoint: Vec<String>,
    /// Threads that check scripts.
    #[arg(long)]
    pub(super) threads: Option<u32>,
    /// Verify every signature with libsecp256k1 instead of the batch verifier, at about half the speed.
    #[arg(long)]
    pub(super) no_batch_verify: bool,
    /// A TOML file with these settings.
    #[arg(long)]
    pub(super) config: Option<PathBuf>,
    #[command(flatten)]
    pub(super) listener: ListenerArguments,
}
