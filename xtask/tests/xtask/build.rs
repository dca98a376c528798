//! The settings that shorten builds neither hide a test nor cause a second build.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use xtask::metadata;

/// Returns the packages that a selection uses, each with its features.
fn resolved_features(selection: &str) -> BTreeSet<(String, String)> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--prefix=none", "--format={p}|{f}"])
        .arg(selection)
        .current_dir(metadata::root())
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout)
        .lines()
        .filter_map(|line| line.trim_end_matches(" (*)").split_once('|'))
        .map(|(package, features)| (package.to_owned(), features.to_owned()))
        .collect()
}

#[test]
fn testing_one_crate_uses_the_features_of_the_whole_workspace() {
    let workspace = resolved_features("--workspace");
    let selected = resolved_features("--package=synod-features");
    assert!(selected.iter().any(|(name, _)| name.starts_with("tokio ")));
    let different: Vec<_> = selected.difference(&workspace).collect();
    assert!(
        different.is_empty(),
        "testing/features/Cargo.toml enables too few features of {different:#?}"
    );
}

#[test]
fn the_programs_are_built_with_the_features_of_the_tests() {
    let tests = resolved_features("--workspace");
    let programs = resolved_features("--edges=no-dev");
    assert!(programs.iter().any(|(name, _)| name.starts_with("tokio ")));
    let different: Vec<_> = programs.difference(&tests).collect();
    assert!(
        different.is_empty(),
        "the [dependencies] of testing/features/Cargo.toml enable too few features of {different:#?}"
    );
}

/// Returns whether a line of a file, or of a file below a directory, starts with one of the prefixes.
fn has_line(path: &Path, prefixes: &[&str]) -> bool {
    if let Ok(mut entries) = path.read_dir() {
        return entries.any(|entry| has_line(&entry.expect("an entry").path(), prefixes));
    }
    let text = std::fs::read_to_string(path).unwrap_or_default();
    text.lines()
        .map(str::trim_start)
        .any(|line| prefixes.iter().any(|prefix| line.starts_with(prefix)))
}

#[test]
fn a_target_that_is_not_tested_has_no_tests() {
    let metadata = metadata::load(false).expect("cargo metadata");
    let packages = metadata["packages"].as_array().expect("packages");
    let targets = packages
        .iter()
        .flat_map(|package| package["targets"].as_array().expect("targets"));
    for target in targets {
        let root = Path::new(target["src_path"].as_str().expect("a path"));
        let is_library = target["kind"][0] == "lib";
        let sources = root.parent().filter(|_| is_library).unwrap_or(root);
        assert!(
            target["test"] == true || !has_line(sources, &["#[test]", "#[tokio::test"]),
            "{sources:?} has tests: remove `test = false` from its manifest"
        );
        assert!(
            !is_library || target["doctest"] == true || !has_line(sources, &["/// ```", "//! ```"]),
            "{sources:?} has examples: remove `doctest = false` from its manifest"
        );
    }
}
