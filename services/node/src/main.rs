//! `synod-node`.

use std::process::ExitCode;

use mimalloc::MiMalloc;

/// Blocks are allocated on one thread and freed on another, in millions of small pieces. mimalloc
/// does that in a third of the time of the system allocator.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    match synod_node::cli::run() {
        Ok(code) => code,
        Err(error) => synod_service::report_failure(format_args!("synod-node: {error:#}")),
    }
}
