//! The programs read their input through `synod-input`. Clippy's `disallowed-methods` would also bind the tests.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Calls that read a file of any size, or decode text in another way, and what to use instead.
const FORBIDDEN: [(&str, &str); 7] = [
    ("fs::read(", "synod_input::read"),
    ("fs::read_to_string(", "synod_input::read_text"),
    ("from_pem_file(", "synod_input::read_text"),
    ("pem_file_iter(", "synod_input::read_text"),
    ("decode_utf16(", "synod_input::decode"),
    ("from_utf16", "synod_input::decode"),
    ("encoding_rs::", "synod_input::decode"),
];
/// Directories and files that are no part of a program, and the one crate that decodes.
const EXEMPT: [&str; 9] = [
    "benches",
    "build.rs",
    "examples",
    "support/input",
    "target",
    "testing",
    "testkit",
    "tests",
    "tests.rs",
];

fn sources(path: PathBuf) -> Vec<PathBuf> {
    if EXEMPT.iter().any(|it| path.ends_with(it)) {
        return Vec::new();
    }
    match fs::read_dir(&path) {
        Ok(entries) => entries
            .flat_map(|entry| sources(entry.expect("an entry").path()))
            .collect(),
        Err(_) if path.extension().is_some_and(|it| it == "rs") => vec![path],
        Err(_) => Vec::new(),
    }
}

#[test]
fn no_program_reads_a_file_without_a_limit_or_decodes_on_its_own() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let folders = ["crates", "lab", "services", "synod", "wallet"];
    let files = Vec::from_iter(folders.iter().flat_map(|it| sources(root.join(it))));
    assert!(files.len() > 500, "only {} source files", files.len());
    let mut violations = Vec::new();
    for file in files {
        let text = fs::read_to_string(&file).expect("a source file");
        let program = text.split("mod tests {").next().unwrap_or_default();
        for (call, instead) in FORBIDDEN {
            if program.contains(call) {
                violations.push(format!("{}: {call}; use {instead}", file.display()));
            }
        }
    }
    assert!(violations.is_empty(), "{violations:#?}");
}
