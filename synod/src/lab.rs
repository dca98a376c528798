//! Runs the simulator's commands, and maps their results to exit codes.

use synod_lab::commands::{CommandError, Output};

use crate::caught_panics;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

pub(crate) fn run(
    command: impl FnOnce() -> Result<Output, CommandError>,
) -> Result<CommandOutput, Failure> {
    caught_panics::hide(command).map(convert).map_err(|error| {
        let message = error.to_string();
        match error {
            CommandError::Usage(_) => Failure::new(Exit::Usage, "usage", message),
            CommandError::NotWritten(..) => Failure::new(Exit::Refused, "not-written", message),
            CommandError::OutsideBand(_, output) => {
                Failure::new(Exit::Refused, "outside-band", message).with_output(convert(output))
            }
            CommandError::Violation(name, output) => {
                Failure::new(Exit::Refused, name, message).with_output(convert(output))
            }
        }
    })
}

/// Converts a result of the lab. A terminal also shows its `details`, a line each.
fn convert(output: Output) -> CommandOutput {
    let details = output.data["details"].as_array().into_iter().flatten();
    let lines = details.filter_map(|it| it.as_str());
    let full = Vec::from_iter([output.text.as_str()].into_iter().chain(lines)).join("\n");
    CommandOutput::new(output.data, output.text).on_terminal(|_| full)
}
