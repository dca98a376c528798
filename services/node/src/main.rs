//! `synod-node`.

use std::process::ExitCode;

use synod_allocator::Allocator;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

fn main() -> ExitCode {
    match synod_node::cli::run() {
        Ok(code) => code,
        Err(error) => {
            eprintln!("synod-node: {error:#}");
            ExitCode::FAILURE
        }
    }
}
