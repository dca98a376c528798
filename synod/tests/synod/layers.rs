//! The direction of imports in this crate: `up` may use `control`, and both may use `data_dir`.

use std::fs;
use std::path::Path;

/// The modules that any other may import.
const BASE: [&str; 8] = [
    "defaults",
    "duration",
    "failure",
    "output",
    "polling",
    "process",
    "text_file",
    "unix_time",
];

#[test]
fn the_data_directory_imports_no_command() {
    assert_imports_only("data_dir", &[]);
}

#[test]
fn control_does_not_import_what_runs_a_network() {
    assert_imports_only("control", &["data_dir", "wallet"]);
    assert_imports_only("wallet", &["control", "data_dir"]);
}

#[test]
fn the_base_modules_lead_to_neither_up_nor_control() {
    for module in BASE {
        assert_imports_only(module, &["data_dir"]);
    }
}

/// Checks that a top-level module names no others than [`BASE`] and those `below` it.
fn assert_imports_only(module: &str, below: &[&str]) {
    let allowed = [&[module], below, &BASE].concat();
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    check(&source.join(format!("{module}.rs")), 1, &allowed);
}

/// Checks a file that is `depth` modules below the crate's root, and its submodules.
fn check(file: &Path, depth: usize, allowed: &[&str]) {
    let text = fs::read_to_string(file).expect("a source file");
    // In an inline test module, `super` is one level lower.
    let code = text.split("mod tests {").next().unwrap_or_default();
    let code = code.replace(&"super::".repeat(depth), "crate::");
    for path in code.split("crate::").skip(1) {
        let mut words = path.split(|it: char| !it.is_alphanumeric() && it != '_');
        let module = words.next().unwrap_or_default();
        let line = path.lines().next().unwrap_or_default();
        assert!(
            allowed.contains(&module),
            "{} uses crate::{line}",
            file.display()
        );
    }
    for entry in fs::read_dir(file.with_extension("")).into_iter().flatten() {
        let path = entry.expect("an entry").path();
        if path.extension().is_some_and(|it| it == "rs") {
            check(&path, depth + 1, allowed);
        }
    }
}
