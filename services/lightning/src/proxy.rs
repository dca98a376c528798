//! Keeps loopback requests away from `http_proxy`. The HTTP client of `ldk-node` takes that setting only from the
//! environment.

use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::{env, io};

const PROXY_VARIABLES: [&str; 4] = ["http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"];
const LOOPBACK: &str = "localhost,127.0.0.0/8,::1";

/// If a proxy is set, executes this program again with loopback added to `NO_PROXY`: changing the environment in
/// place would need unsafe code.
pub(crate) fn exempt_loopback() -> io::Result<()> {
    let exempt = env::var("NO_PROXY").or_else(|_| env::var("no_proxy"));
    let exempt = exempt.unwrap_or_default();
    let has_proxy = PROXY_VARIABLES
        .iter()
        .any(|name| env::var_os(name).is_some());
    if !has_proxy || exempt.starts_with(LOOPBACK) {
        return Ok(());
    }
    Err(Command::new(env::current_exe()?)
        .args(env::args_os().skip(1))
        .env("NO_PROXY", format!("{LOOPBACK},{exempt}"))
        .exec())
}
