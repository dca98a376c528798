//! `synod logs`: what the services of a network in the background have logged.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, ErrorKind, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use clap::{Args, ValueEnum as _};
use serde_json::json;
use synod_api::control::{LogLine, NetworkLog};

use super::NetworkArgs;
use super::network::{connect, unreadable};
use crate::data_dir::layout::{LOG_FILE, OLD_LOG_FILE};
use crate::data_dir::log_file::LoggedService;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// Arguments of `synod logs`.
#[derive(Args)]
pub struct LogsArgs {
    /// Show the lines of one service.
    #[arg(value_enum)]
    service: Option<LoggedService>,
    /// Show new lines as they come, until the network stops.
    #[arg(long, short)]
    follow: bool,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Prints the log, also of a network that does not run any more.
///
/// # Errors
/// There is no network or no log.
pub async fn run(args: &LogsArgs) -> Result<CommandOutput, Failure> {
    let data = args.network.data_directory()?;
    let process = if args.follow {
        let mut process = connect(&data).await?;
        // Subscribe first, so that no line written after the log was read is missed.
        let _ = process.follow_log().await;
        Some(process)
    } else {
        None
    };
    let mut log = Log::open(&data, args).map_err(|error| unopened(&data, &error))?;
    let mut printed = log.print_new_lines(&data);
    if let Some(mut process) = process {
        while printed.is_ok() && process.next().await.is_some() {
            printed = log.print_new_lines(&data);
        }
        printed = printed.and_then(|()| log.print_new_lines(&data));
    }
    match printed {
        // A closed pipe, as with `head`, is not a failure.
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(unreadable(&data, &error)),
        _ => Ok(CommandOutput::printed()),
    }
}

/// Returns the newest lines, the oldest of them first.
///
/// # Errors
/// There is no log, or it cannot be read.
pub(crate) fn newest(
    data: &Path,
    service: Option<LoggedService>,
    count: usize,
) -> Result<NetworkLog, Failure> {
    let mut lines = VecDeque::new();
    for file in [OLD_LOG_FILE, LOG_FILE] {
        let text = match synod_input::read(data.join(file)) {
            Err(error) if error.kind() == ErrorKind::NotFound && file == OLD_LOG_FILE => continue,
            text => text.map_err(|error| unopened(data, &error))?,
        };
        for line in String::from_utf8_lossy(&text).lines() {
            let (from, event) = parse(line);
            if service.is_none() || service == from {
                lines.push_back(LogLine {
                    service: from.map(|it| it.name().to_owned()),
                    event: event.to_owned(),
                });
            }
            if lines.len() > count {
                lines.pop_front();
            }
        }
    }
    Ok(NetworkLog {
        lines: lines.into(),
    })
}

fn unopened(data: &Path, error: &io::Error) -> Failure {
    if error.kind() != ErrorKind::NotFound {
        return unreadable(data, error);
    }
    let message = format!("there is no log in {}", data.display());
    Failure::new(Exit::NotFound, "no-log", message)
        .hint("`synod up --detach` writes one, `synod up` logs to its terminal")
}

/// Parses a line into the service, none for a panic, and the event.
fn parse(line: &str) -> (Option<LoggedService>, &str) {
    let (name, event) = line.split_once(' ').unwrap_or_default();
    let mut services = LoggedService::value_variants().iter().copied();
    match services.find(|service| service.name() == name) {
        None => (None, line),
        service => (service, event.trim_start()),
    }
}

/// A log reader and its position.
struct Log {
    file: BufReader<File>,
    /// An incomplete last line.
    begun: Vec<u8>,
    service: Option<LoggedService>,
    as_json: bool,
}

impl Log {
    /// Opens the older file where there is one, else the present one.
    fn open(data: &Path, args: &LogsArgs) -> io::Result<Self> {
        let present = File::open(data.join(LOG_FILE))?;
        let file = File::open(data.join(OLD_LOG_FILE)).unwrap_or(present);
        Ok(Self {
            file: BufReader::new(file),
            begun: Vec::new(),
            service: args.service,
            as_json: args.network.json,
        })
    }

    /// Prints what has come since the last call.
    fn print_new_lines(&mut self, data: &Path) -> io::Result<()> {
        loop {
            self.print_file()?;
            let present = File::open(data.join(LOG_FILE))?;
            if present.metadata()?.ino() == self.file.get_ref().metadata()?.ino() {
                return Ok(());
            }
            // Lines may have come before the file was replaced, and none come after that.
            self.print_file()?;
            self.file = BufReader::new(present);
        }
    }

    fn print_file(&mut self) -> io::Result<()> {
        let mut output = io::stdout().lock();
        while self.file.read_until(b'\n', &mut self.begun)? > 0 {
            if !self.begun.ends_with(b"\n") {
                continue;
            }
            let line = String::from_utf8_lossy(&self.begun);
            self.print_line(&mut output, line.trim_end())?;
            self.begun.clear();
        }
        output.flush()
    }

    fn print_line(&self, output: &mut impl io::Write, line: &str) -> io::Result<()> {
        let (service, event) = parse(line);
        if self.service.is_some() && self.service != service {
            return Ok(());
        }
        if !self.as_json {
            return writeln!(output, "{line}");
        }
        let service = service.map(LoggedService::name);
        writeln!(output, "{}", json!({"service": service, "event": event}))
    }
}
