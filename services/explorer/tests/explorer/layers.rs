//! The direction of imports in this crate. The index is a crate of its own, and so imports none of it.

use std::fs;
use std::path::{Path, PathBuf};

/// The top-level modules from the bottom up. Each may import those of lower layers, and none of its own layer.
const LAYERS: [&[&str]; 7] = [
    &["error", "instance", "proxy", "texts", "truncation"],
    &["state"],
    &["views"],
    &["actions"],
    &["site"],
    &["electrum", "esplora", "export", "pages", "v1", "webhooks"],
    &ASSEMBLY,
];
/// What builds the service, and may import anything.
const ASSEMBLY: [&str; 7] = [
    "app",
    "document",
    "index_file",
    "lib",
    "main",
    "settings",
    "visitors",
];
/// Webhooks in the format `mempool` are defined as the messages of mempool.space's WebSocket.
const EXCEPTION: (&str, &str) = ("webhooks", "esplora::mempool_space::block_messages;");

#[test]
fn each_module_imports_only_lower_layers() {
    let mut faults = Vec::new();
    for (module, file, depth) in files() {
        let layer = LAYERS.iter().position(|it| it.contains(&module.as_str()));
        let layer = layer.unwrap_or_else(|| panic!("`{module}` belongs to no layer"));
        if ASSEMBLY.contains(&module.as_str()) {
            continue;
        }
        let allowed = [&LAYERS[..layer].concat()[..], &[module.as_str()]].concat();
        let text = fs::read_to_string(&file).expect("a source file");
        // In an inline test module, `super` is one level lower.
        let code = text.split("mod tests {").next().unwrap_or_default();
        let code = code.replace(&"super::".repeat(depth), "crate::");
        for path in code.split("crate::").skip(1) {
            let mut words = path.split(|it: char| !it.is_alphanumeric() && it != '_');
            let line = path.lines().next().unwrap_or_default();
            if !allowed.contains(&words.next().unwrap_or_default())
                && (module.as_str(), line) != EXCEPTION
            {
                faults.push(format!("{} uses crate::{line}", file.display()));
            }
        }
    }
    assert!(faults.is_empty(), "{faults:#?}");
}

#[test]
fn only_pages_render_html() {
    for (_, file, _) in files().iter().filter(|(module, ..)| module != "pages") {
        let text = fs::read_to_string(file).expect("a source file");
        assert!(!text.contains("askama"), "{}", file.display());
    }
}

/// Lists the source files, each with its top-level module and the number of modules between it and the crate's root.
fn files() -> Vec<(String, PathBuf, usize)> {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let (mut found, mut folders) = (Vec::new(), vec![source.clone()]);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).expect("a folder") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|it| it == "rs") {
                let relative = path.strip_prefix(&source).expect("below it");
                let relative = relative.with_extension("");
                let module = relative.iter().next().expect("a name").to_string_lossy();
                found.push((module.into_owned(), path, relative.iter().count()));
            }
        }
    }
    found
}
