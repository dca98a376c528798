//! One program for all targets: `FUZZ_TARGET` names the one that libFuzzer drives. `run.sh`
//! builds it with coverage and starts it.

#![no_main]
// The main workspace lints this file as an example of `synod-fuzz-targets`, without libFuzzer.
#![allow(unexpected_cfgs)]

use std::sync::OnceLock;

use synod_fuzz_targets::Target;

static TARGET: OnceLock<Target> = OnceLock::new();

fn target() -> Target {
    let name = std::env::var("FUZZ_TARGET").unwrap_or_default();
    #[cfg(feature = "differential")]
    if name == "core_interpreter" {
        return core_interpreter;
    }
    let Some(target) = synod_fuzz_targets::find(&name) else {
        let names: Vec<&str> = synod_fuzz_targets::TARGETS.iter().map(|it| it.0).collect();
        eprintln!("FUZZ_TARGET is one of: {}", names.join(" "));
        std::process::exit(2);
    };
    target
}

/// Bitcoin Core's own code has the same verdict on any spend.
#[cfg(feature = "differential")]
fn core_interpreter(bytes: &[u8]) {
    use synod_differential::compare::{Case, Tally};
    use synod_script::template::ANCHOR_PROGRAM;
    let (tx, spent, flags) = synod_fuzz_targets::spend(bytes);
    // The one rule that changed between Core 26, whose code is linked, and Core 28.
    if spent.script_pubkey.as_bytes().ends_with(&ANCHOR_PROGRAM) {
        return;
    }
    let case = Case {
        tx,
        spent: vec![spent],
    };
    Tally::default().compare(&case, &[flags]);
}

/// Runs the chosen target on one input.
pub fn run_target(bytes: &[u8]) {
    TARGET.get_or_init(target)(bytes);
}

#[cfg(fuzzing)]
libfuzzer_sys::fuzz_target!(|bytes: &[u8]| run_target(bytes));
