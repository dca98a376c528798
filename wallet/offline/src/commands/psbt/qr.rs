//! `psbt qr`: a PSBT as QR codes on the terminal, for signers with a camera.

use std::{
    io::{BufRead, IsTerminal, Write, stdin, stdout},
    sync::mpsc::{RecvTimeoutError, channel},
    time::Duration,
};

use clap::Args;
use rustix::termios::tcgetwinsize;
use serde_json::json;
use synod_wallet_core::{
    codes::{self, CodeFormat, Fountain},
    psbt::encode_binary,
};

use super::read_psbt;
use crate::{
    commands::address::draw,
    exit::{Exit, Failure},
    output::Output,
};

/// How long each code is shown: Coldcard Q is made for this rate, and slow cameras follow it.
const FRAME: Duration = Duration::from_millis(250);
/// Clears a terminal and its cursor's place.
const CLEAR: &str = "\x1b[2J\x1b[H";
/// The largest QR version that fits a terminal of 80 by 24 with its quiet zone and a caption.
const MIN_VERSION: usize = 5;
/// Alphanumeric capacity of the versions from [`MIN_VERSION`] on, at error correction level L (ISO/IEC 18004).
const CAPACITIES: [usize; 13] = [
    154, 195, 224, 279, 335, 395, 468, 535, 619, 667, 758, 854, 938,
];
/// Capacity that the encoder may lose by switching modes for a run of digits.
const SPARE_CHARS: usize = 4;

/// Options of `psbt qr`.
#[derive(Debug, Clone, Args)]
pub struct QrArgs {
    /// The PSBT, - for standard input
    pub file: String,
    /// Format of the codes: ur (Sparrow, SeedSigner and most others) or bbqr (Coldcard Q)
    #[arg(long, value_name = "FORMAT", default_value_t)]
    pub format: CodeFormat,
    /// Animate the codes until Enter is pressed
    #[arg(long)]
    pub animate: bool,
}

/// Draws a PSBT as codes, one below the other or one after the other.
///
/// # Errors
/// When the PSBT is invalid or too large for codes.
pub(super) fn run(args: &QrArgs) -> Result<Output, Failure> {
    let psbt = encode_binary(&read_psbt(&args.file)?);
    let max_chars = tcgetwinsize(stdout()).map_or(usize::MAX, |size| {
        capacity(size.ws_col.into(), size.ws_row.into())
    });
    let parts = codes::write_within(&psbt, args.format, max_chars).map_err(|error| {
        let hint = stdout()
            .is_terminal()
            .then_some("a larger terminal holds more in each code");
        Failure::from(error).maybe_hint(hint)
    })?;
    if args.animate {
        if args.file == "-" || !stdin().is_terminal() || !stdout().is_terminal() {
            let message = "--animate needs a terminal, and the PSBT from a file";
            return Err(Failure::new(Exit::Usage, "no-terminal", message));
        }
        animate(&psbt, &parts, args.format, max_chars)?;
        return Ok(Output::new(
            json!({"format": args.format.to_string(), "parts": parts}),
            "",
        ));
    }
    let total = parts.len();
    let drawn: Vec<String> = parts
        .iter()
        .map(|part| draw(part))
        .collect::<Result<_, _>>()?;
    let text = (1..)
        .zip(&drawn)
        .map(|(n, code)| format!("{code}\n{n} of {total}\n"));
    let text: Vec<String> = text.collect();
    let data = json!({"format": args.format.to_string(), "parts": parts, "qr": drawn});
    Ok(Output::new(data, text.join("\n")))
}

/// Returns how many characters the largest code holds that fits a terminal.
fn capacity(columns: usize, rows: usize) -> usize {
    // A row shows two modules. With its quiet zone, version N is 25 + 4N modules wide.
    let modules = columns.min(2 * rows.saturating_sub(1));
    let version = modules.saturating_sub(25) / 4;
    CAPACITIES
        .get(version.saturating_sub(MIN_VERSION))
        .map_or(usize::MAX, |chars| chars - SPARE_CHARS)
}

/// Shows the codes in turn; with UR mixtures follow the first round, so that a missed code is soon made up for.
fn animate(
    psbt: &[u8],
    parts: &[String],
    format: CodeFormat,
    max_chars: usize,
) -> Result<(), Failure> {
    let (sender, enter) = channel();
    std::thread::spawn(move || {
        let mut line = String::new();
        // Whatever was read, or nothing at all, ends the show.
        let _ = stdin().lock().read_line(&mut line);
        sender.send(())
    });
    let total = parts.len();
    let frames: Box<dyn Iterator<Item = String>> = match format {
        CodeFormat::Ur if total > 1 => Box::new(Fountain::within(psbt, max_chars)?),
        _ => Box::new(parts.iter().cloned().cycle()),
    };
    for frame in frames {
        let code = draw(&frame)?;
        let shown = write!(
            stdout(),
            "{CLEAR}{code}\n{total} codes; press Enter to stop"
        );
        let is_over = enter.recv_timeout(FRAME) != Err(RecvTimeoutError::Timeout);
        if is_over || shown.and_then(|()| stdout().flush()).is_err() {
            break;
        }
    }
    Ok(())
}
