//! No debug assertion of ours is switched off.
//!
//! The profile `dev` builds some of our crates without debug assertions, which is faster and loses
//! nothing as long as such a crate has neither one of them nor unsafe code.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::metadata;

/// What does its work only with debug assertions; unsafe code has its preconditions checked by them.
const WORDS: [&str; 5] = [
    "debug_assert!",
    "debug_assert_eq!",
    "debug_assert_ne!",
    "debug_assertions",
    "unsafe_code",
];

/// Returns a sentence for every file that needs debug assertions and is built without.
///
/// # Errors
/// `cargo metadata` fails, or a file cannot be read.
pub fn violations() -> Result<Vec<String>> {
    let manifest: toml::Table = fs::read_to_string(metadata::root().join("Cargo.toml"))?.parse()?;
    let settings = &manifest["profile"]["dev"]["package"];
    let metadata = metadata::load(false)?;
    let mut found = Vec::new();
    for package in metadata["packages"].as_array().into_iter().flatten() {
        let name = package["name"].as_str().context("a package has a name")?;
        let setting = settings.get(name).and_then(|it| it.get("debug-assertions"));
        if setting.and_then(toml::Value::as_bool) != Some(false) {
            continue;
        }
        let path = package["manifest_path"].as_str().map(Path::new);
        let folder = path.and_then(Path::parent).context("it has a folder")?;
        for (file, word) in uses(folder)? {
            let file = file.display();
            found.push(format!(
                "{file} has {word}: take `debug-assertions = false` from {name} in Cargo.toml"
            ));
        }
    }
    Ok(found)
}

/// Finds the Rust files at or below a path that have one of the words, but for those of other packages.
fn uses(path: &Path) -> Result<Vec<(PathBuf, &'static str)>> {
    let mut found = Vec::new();
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            let below = entry?.path();
            if !below.join("Cargo.toml").exists() {
                found.extend(uses(&below)?);
            }
        }
    } else if path.extension().is_some_and(|it| it == "rs") {
        let text = fs::read_to_string(path)?;
        let word = WORDS.into_iter().find(|word| text.contains(word));
        found.extend(word.map(|word| (path.to_owned(), word)));
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_assertion_is_found_in_any_folder_of_the_package_and_a_method_of_that_name_is_none() {
        let folder = tempfile::tempdir().expect("a folder");
        let inner = folder.path().join("src/inner");
        fs::create_dir_all(&inner).expect("made");
        fs::write(inner.join("a.rs"), "debug_assert_eq!(1, 1);").expect("written");
        fs::write(inner.join("b.rs"), "command.debug_assert();").expect("written");
        let package = folder.path().join("package");
        fs::create_dir(&package).expect("made");
        fs::write(package.join("Cargo.toml"), "").expect("written");
        fs::write(package.join("c.rs"), "debug_assert!(true);").expect("written");
        let found = uses(folder.path()).expect("read");
        assert_eq!(found, [(inner.join("a.rs"), "debug_assert_eq!")]);
    }
}
