//! A network in a project folder leaves the user's files alone.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use crate::support::cli::{StopAtEnd, ask, refused};

const UP: &str = "up --detach --test --no-ephemeral --nodes 1 --data .";

fn write(here: &Path, name: &str, text: &str) {
    let path = here.join(name);
    fs::create_dir_all(path.parent().expect("a folder")).expect("created");
    fs::write(path, text).expect("written");
}

#[test]
fn a_file_name_collision_is_reported_and_nothing_is_written() {
    for (file, taken) in [
        ("options.json", "options.json"),
        ("endpoints.json", "endpoints.json"),
        ("synod.log", "synod.log"),
        ("control.sock", "control.sock"),
        ("revert.incomplete/notes", "revert.incomplete"),
        ("nodes/1/peers.json", "nodes/1/peers.json"),
        ("wallet/wallets/faucet.sqlite", "wallets/faucet.sqlite"),
    ] {
        let folder = tempfile::tempdir().expect("a folder");
        let here = folder.path();
        let _end = StopAtEnd(here);
        write(here, file, "{}");
        let (_, text) = refused(here, UP);
        assert!(text.contains(&format!("{taken} already exists")), "{text}");
        assert_eq!(fs::read_to_string(here.join(file)).expect(file), "{}");
        assert_eq!(fs::read_dir(here).expect("listed").count(), 1, "{file}");
    }
}

#[test]
fn a_file_name_collision_is_reported_even_with_a_provided_seed_and_spec() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    for file in ["faucet.seed", "network.toml", "options.json"] {
        write(here, file, "{}");
    }
    let (_, text) = refused(here, UP);
    assert!(text.contains("options.json already exists"), "{text}");
}

#[test]
fn revert_and_delete_keep_files_that_were_edited_or_added_later() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    let early = [
        "wallet/app.py",
        "nodes/src/a.js",
        "snapshots/.base",
        "snapshots/ui/a.png",
        "lock",
    ];
    let late = [
        "wallet/new.py",
        "nodes/7/a.js",
        "validators/email.py",
        "lightning/a.py",
        "clock/a.py",
    ];
    for file in early {
        write(here, file, "first");
    }
    ask(here, UP);
    let saved = ask(here, "snapshot save base");
    for file in early.iter().chain(&late[..4]) {
        write(here, file, "edited");
    }
    ask(here, "mine");
    ask(here, "snapshot revert base");
    assert_eq!(ask(here, "wait --synced")["height"], saved["height"]);
    assert_eq!(
        ask(here, "node list")["nodes"].as_array().map(Vec::len),
        Some(1)
    );
    assert_eq!(ask(here, "snapshot list")["snapshots"][0], saved);
    write(here, late[4], "edited");
    ask(here, "down --delete");
    for file in early.into_iter().chain(late) {
        assert_eq!(fs::read_to_string(here.join(file)).expect(file), "edited");
    }
    let count = |name| fs::read_dir(here.join(name)).expect("it stays").count();
    assert_eq!(
        ["", "wallet", "nodes", "snapshots"].map(count),
        [7, 2, 2, 2]
    );
}

#[test]
fn delete_keeps_a_provided_seed_however_often_it_runs() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    let (path, seed) = (here.join("faucet.seed"), "07".repeat(32));
    fs::write(&path, &seed).expect("written");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).expect("private");
    ask(
        here,
        "up --detach --preset regtest --ports auto --nodes 1 --data .",
    );
    ask(here, "down --delete");
    refused(here, "down --delete");
    assert_eq!(fs::read_to_string(path).expect("it stays"), seed);
    assert_eq!(fs::read_dir(here).expect("listed").count(), 1);
}
