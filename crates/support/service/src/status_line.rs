//! A status line in the terminal, redrawn in place.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};

use crate::Shutdown;

/// How often the line is redrawn.
const INTERVAL: Duration = Duration::from_millis(500);

/// Returns a line on standard error that shows its message, cut to the terminal's width. Dropping it erases it.
///
/// It is hidden unless standard error is a terminal.
#[must_use]
pub fn status_line() -> ProgressBar {
    let style = ProgressStyle::with_template("{wide_msg}").expect("a valid template");
    ProgressBar::no_length().with_style(style)
}

/// Shows the line until shutdown, and leaves its last state on the screen.
pub async fn show_status_line(line: impl Fn() -> String, shutdown: Shutdown) {
    let status = status_line();
    let mut tick = tokio::time::interval(INTERVAL);
    loop {
        tokio::select! {
            () = shutdown.stopping() => break,
            _ = tick.tick() => status.set_message(line()),
        }
    }
    status.println(line());
}
