//! `synod snapshot`: saves a whole network, and reverts to it.

use std::fmt::Write as _;

use clap::{Args, Subcommand};
use serde_json::json;
use synod_api::control::NetworkSnapshot;

use super::NetworkArgs;
use super::network::RunningNetwork;
use crate::failure::Failure;
use crate::output::CommandOutput;
use crate::unix_time::UnixTime;

const NO_SNAPSHOTS: &str = "there are no snapshots; `synod snapshot save NAME` saves one";
/// The warning after a revert of a network that has validators and an outside peer (ADR 17).
const NO_MORE_FINALITY: &str = "with an outside peer the validators keep sealing, but refuse votes that contradict those from before the revert: \
                                new blocks may never become final";

/// What to do with snapshots.
#[derive(Subcommand)]
pub enum SnapshotCommand {
    /// Save chains, mempools, index and wallets as they are now.
    Save(SnapshotArgs),
    /// Show all snapshots (the default).
    List(NetworkArgs),
    /// Revert the whole network to a snapshot; later changes are lost.
    Revert(SnapshotArgs),
    /// Delete a snapshot.
    Delete(SnapshotArgs),
}

/// Arguments of the commands for one snapshot.
#[derive(Args)]
pub struct SnapshotArgs {
    /// The snapshot's name: letters, digits, - and _.
    name: String,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Runs a snapshot command, and returns when all services are running again.
///
/// # Errors
/// No network runs, the name is taken or unknown, or an outside peer has seen what a revert would contradict.
pub async fn run(command: &SnapshotCommand) -> Result<CommandOutput, Failure> {
    let network = match command {
        SnapshotCommand::List(network) => network,
        SnapshotCommand::Save(args)
        | SnapshotCommand::Revert(args)
        | SnapshotCommand::Delete(args) => &args.network,
    };
    let services = RunningNetwork::find(network).await?.services;
    let control = services.control()?;
    match command {
        SnapshotCommand::List(_) => {
            let all = control.snapshots().await;
            let all =
                all.map_err(|error| Failure::of_request("cannot list the snapshots", &error))?;
            let mut text = String::new();
            for snapshot in &all.snapshots {
                // Writing to a string does not fail.
                let _ = writeln!(text, "{}", line(snapshot));
            }
            let note = all.snapshots.is_empty().then(|| NO_SNAPSHOTS.to_owned());
            Ok(CommandOutput::new(json!(all), text).warn(note))
        }
        SnapshotCommand::Save(args) => {
            let saved = control.save_snapshot(&args.name).await;
            let saved =
                saved.map_err(|error| Failure::of_request("saving the snapshot", &error))?;
            Ok(CommandOutput::new(
                json!(saved),
                format!("saved {}", line(&saved)),
            ))
        }
        SnapshotCommand::Revert(args) => {
            let has_validators = !services.endpoints.validators.is_empty();
            let keeps_history = has_validators && services.outside_peer().await?.is_some();
            let now = control.revert_to_snapshot(&args.name).await;
            let now =
                now.map_err(|error| Failure::of_request("reverting to the snapshot", &error))?;
            let output = CommandOutput::new(json!(now), format!("back at {}", line(&now)));
            Ok(output.warn(keeps_history.then(|| NO_MORE_FINALITY.to_owned())))
        }
        SnapshotCommand::Delete(args) => {
            let deleted = control.delete_snapshot(&args.name).await;
            deleted.map_err(|error| Failure::of_request("deleting the snapshot", &error))?;
            let text = format!("deleted {}", args.name);
            Ok(CommandOutput::new(json!({"name": args.name}), text))
        }
    }
}

fn line(snapshot: &NetworkSnapshot) -> String {
    let saved = u32::try_from(snapshot.saved).map(UnixTime);
    let saved = saved.map_or_else(|_| "later".to_owned(), |it| it.to_string());
    format!("{}: height {}, of {saved}", snapshot.name, snapshot.height)
}
