//! `synod`.

use mimalloc::MiMalloc;

/// The allocator of `synod-node`. The system's takes a sixth of the CPU time of a start or a snapshot.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> std::process::ExitCode {
    synod::cli::run()
}
