//! A log's destination that drops lines while its reader is stuck, since every task that logs would otherwise stop too.

use std::io::{self, ErrorKind, Write};
use std::os::fd::AsFd;
use std::sync::{Mutex, PoisonError};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::retry_on_intr;

/// How long the first line waits for a reader that has stopped, in seconds. Later ones do not wait.
const TIMEOUT_S: i64 = 1;
/// What a writable pipe takes without blocking: `PIPE_BUF`.
const CHUNK_BYTES: usize = if cfg!(target_os = "linux") { 4096 } else { 512 };

/// The lines that were dropped since the last written one. A process has one log.
static DROPPED: Mutex<u64> = Mutex::new(0);

/// Standard output or standard error, as the destination of a log.
#[derive(Debug)]
pub struct Lossy<W>(pub W);

impl<W: Write + AsFd> Lossy<W> {
    fn write_line(&mut self, line: &[u8], mut timeout_s: i64) -> io::Result<()> {
        for chunk in line.chunks(CHUNK_BYTES) {
            let timeout = Timespec {
                tv_sec: timeout_s,
                tv_nsec: 0,
            };
            let mut wanted = [PollFd::new(&self.0, PollFlags::OUT)];
            if retry_on_intr(|| poll(&mut wanted, Some(&timeout)))? == 0 {
                return Err(ErrorKind::TimedOut.into());
            }
            self.0.write_all(chunk)?;
            timeout_s = TIMEOUT_S;
        }
        Ok(())
    }
}

impl<W: Write + AsFd> Write for Lossy<W> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut dropped = DROPPED.lock().unwrap_or_else(PoisonError::into_inner);
        let written = match *dropped {
            0 => self.write_line(line, TIMEOUT_S),
            count => {
                // As JSON it can be read in a log of either format.
                let notice = format!(
                    "{{\"level\":\"WARN\",\"message\":\"lines of the log were dropped\",\"lines\":{count}}}\n"
                );
                self.write_line(&[notice.as_bytes(), line].concat(), 0)
            }
        };
        *dropped = if written.is_ok() { 0 } else { *dropped + 1 };
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}
