//! `synod top`: a live view of `synod status` in the terminal.

mod page;

use std::io::{self, IsTerminal as _};
use std::time::Duration;

use clap::Args;
use ratatui::DefaultTerminal;
use ratatui::crossterm::event::{self, Event, KeyCode, KeyEvent, KeyModifiers};
use serde_json::Value;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;
use tokio::time::sleep;

use self::page::Page;
use crate::control::{NetworkArgs, status};
use crate::duration::parse_duration;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// Arguments of `synod top`.
#[derive(Args)]
pub struct TopArgs {
    /// The refresh interval.
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = parse_duration)]
    every: Duration,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Shows the page until `q` is pressed; with `--json` it prints once, as `synod status` does.
///
/// # Errors
/// There is no terminal, or no network runs.
pub async fn run(args: &TopArgs) -> Result<CommandOutput, Failure> {
    let first = status::show(&args.network).await?;
    if args.network.json {
        return Ok(first);
    }
    if !io::stdout().is_terminal() {
        let failure = Failure::new(Exit::Usage, "no-terminal", "the output is not a terminal");
        return Err(failure.hint("`synod status` prints the same once"));
    }
    let mut terminal = ratatui::try_init().map_err(anyhow::Error::from)?;
    let watched = watch(&mut terminal, args, first.into_data()).await;
    ratatui::restore();
    watched.map_err(anyhow::Error::from)?;
    Ok(CommandOutput::printed())
}

async fn watch(terminal: &mut DefaultTerminal, args: &TopArgs, first: Value) -> io::Result<()> {
    let mut events = read_events()?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut page = Page::new(first);
    let next_status = async || {
        sleep(args.every).await;
        status::show(&args.network)
            .await
            .map(CommandOutput::into_data)
    };
    // Key presses do not cancel it: a service may take long to respond.
    let mut asking = Box::pin(next_status());
    loop {
        terminal.draw(|frame| page.draw(frame))?;
        tokio::select! {
            status = &mut asking => {
                page.update(status);
                asking.set(next_status());
            }
            event = events.recv() => match event {
                Some(Event::Key(key)) if is_quit(key) => return Ok(()),
                Some(Event::Key(key)) => page.scroll(key.code),
                // A resize, which redraws the page.
                Some(_) => {}
                None => return Ok(()),
            },
            _ = terminate.recv() => return Ok(()),
        }
    }
}

fn is_quit(key: KeyEvent) -> bool {
    let is_interrupt = key.code == KeyCode::Char('c') && key.modifiers == KeyModifiers::CONTROL;
    is_interrupt || matches!(key.code, KeyCode::Char('q') | KeyCode::Esc)
}

/// Reads the terminal until it is gone.
fn read_events() -> io::Result<mpsc::Receiver<Event>> {
    let (sender, events) = mpsc::channel(1);
    let read = move || while event::read().is_ok_and(|it| sender.blocking_send(it).is_ok()) {};
    // Nothing waits for this thread: it may read until the process ends.
    std::thread::Builder::new()
        .name("keys".to_owned())
        .spawn(read)?;
    Ok(events)
}
