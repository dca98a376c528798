//! What tests need from the machine, and how a test reports that it cannot run.
//!
//! Rust's test runner cannot skip a test that has started. Such a test calls [`skip`] or [`missing`] and returns.
//! The runner then shows it as passed, and `test.sh` counts it as skipped by the line that these functions print.
//!
//! Only tests depend on this crate.

use std::cell::Cell;
use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};

/// Names a file that receives the `SKIPPED` lines in place of standard error, which nextest hides.
const SKIP_LOG: &str = "SYNOD_SKIP_LOG";

/// Bitcoin Core's vectors have no subfolder, so this file shows that they are present.
const CORE_SET: &str = "script_tests.json";

thread_local! {
    /// Each test has its own thread, and is counted once.
    static IS_SKIPPED: Cell<bool> = const { Cell::new(false) };
}

/// Reports the current test as skipped, because this machine cannot run it.
pub fn skip(reason: &str) {
    if IS_SKIPPED.replace(true) {
        return;
    }
    let thread = std::thread::current();
    let line = format!("SKIPPED {}: {reason}\n", thread.name().unwrap_or("a test"));
    match std::env::var_os(SKIP_LOG) {
        Some(path) => File::options()
            .append(true)
            .create(true)
            .open(path)
            .and_then(|mut log| log.write_all(line.as_bytes())),
        // The runner hides what `eprintln!` prints in a test that passes.
        None => std::io::stderr().write_all(line.as_bytes()),
    }
    .expect("the skip is reported");
}

/// Reports the current test as skipped, because something is missing that continuous integration must have.
///
/// # Panics
/// When the variable `CI` is set.
pub fn missing(reason: &str) {
    let is_ci = std::env::var_os("CI").is_some_and(|value| !value.is_empty());
    assert!(!is_ci, "{reason} (a failure, because CI is set)");
    skip(reason);
}

/// Reads a file of test vectors from `$SYNOD_VECTORS`, else from `shared/vectors` beside the checkout, else from
/// `target/vectors`, which `testing/vectors.sh` fills.
///
/// Returns `None`, after calling [`skip`], if the file's set is absent. Each subfolder is a set, and so are Bitcoin Core's files.
///
/// # Panics
/// The set is present but the file cannot be read, or the named folder does not exist.
#[must_use]
pub fn vectors(name: &str) -> Option<Vec<u8>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let shared = Some(root.join("../shared")).filter(|it| it.join("vectors").exists());
    let shared = shared.unwrap_or_else(|| root.join("target"));
    let named = std::env::var_os("SYNOD_VECTORS").filter(|folder| !folder.is_empty());
    read_vectors(named.map(PathBuf::from), &shared, name)
}

fn read_vectors(named: Option<PathBuf>, shared: &Path, name: &str) -> Option<Vec<u8>> {
    let is_misspelled = named.as_ref().is_some_and(|folder| !folder.exists());
    let folder = named.unwrap_or_else(|| shared.join("vectors"));
    let set = name.split_once('/').map_or(CORE_SET, |(set, _)| set);
    if !is_misspelled && !folder.join(set).exists() {
        skip(&format!(
            "the test vectors lack {set}; testing/vectors.sh downloads those of Bitcoin Core, and SYNOD_VECTORS names another folder"
        ));
        return None;
    }
    let path = folder.join(name);
    match std::fs::read(&path) {
        Ok(bytes) => Some(bytes),
        Err(error) => panic!("cannot read {}: {error}", path.display()),
    }
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Output};

    use super::*;

    const CHILD: &str = "SYNOD_PREREQUISITES_CHILD";

    /// Runs the current test again in a child process, with this value of `CI`.
    fn run_as_child(ci: &str) -> Output {
        let thread = std::thread::current();
        let mut child = Command::new(std::env::current_exe().expect("this program"));
        child.args([thread.name().expect("the test's name"), "--exact"]);
        child.env(CHILD, "1").env("CI", ci).env_remove(SKIP_LOG);
        child.output().expect("it starts")
    }

    #[test]
    fn a_clone_without_vectors_reports_one_skip_even_in_ci() {
        if std::env::var_os(CHILD).is_some() {
            assert_eq!(read_vectors(None, Path::new("absent"), "1.json"), None);
            assert_eq!(read_vectors(None, Path::new("."), "2.json"), None);
            return;
        }
        let skipped = run_as_child("true");
        let printed = String::from_utf8_lossy(&skipped.stderr);
        assert!(skipped.status.success(), "{printed}");
        assert!(printed.starts_with("SKIPPED tests::a_clone_"), "{printed}");
        assert_eq!(printed.lines().count(), 1, "{printed}");
    }

    #[test]
    fn with_only_the_files_of_core_the_other_sets_are_skipped() {
        if std::env::var_os(CHILD).is_some() {
            let folder = tempfile::tempdir().expect("a folder");
            std::fs::write(folder.path().join(CORE_SET), "[]").expect("written");
            let read = |name| read_vectors(Some(folder.path().into()), Path::new("absent"), name);
            assert_eq!(read(CORE_SET), Some(b"[]".to_vec()));
            assert_eq!(read("inputs/export.json"), None);
            return;
        }
        let skipped = run_as_child("true");
        assert!(skipped.status.success(), "{skipped:?}");
        assert!(String::from_utf8_lossy(&skipped.stderr).contains("lack inputs"));
    }

    #[test]
    #[should_panic(expected = "absent.json")]
    fn a_file_missing_from_an_existing_folder_is_a_failure() {
        let shared = tempfile::tempdir().expect("a folder");
        std::fs::create_dir(shared.path().join("vectors")).expect("created");
        std::fs::write(shared.path().join("vectors").join(CORE_SET), "[]").expect("written");
        read_vectors(None, shared.path(), "absent.json");
    }

    #[test]
    #[should_panic(expected = "misspelled")]
    fn a_named_folder_that_does_not_exist_is_a_failure() {
        read_vectors(Some("misspelled".into()), Path::new("absent"), "1.json");
    }

    #[test]
    fn a_missing_prerequisite_fails_only_in_ci() {
        if std::env::var_os(CHILD).is_some() {
            return missing("a compiler");
        }
        assert!(run_as_child("").status.success());
        assert!(!run_as_child("true").status.success());
    }
}
