//! What must hold for the workspace as a whole.

use std::{fs, path::Path};

#[test]
fn crate_dependencies_follow_the_layers_and_every_permitted_one_is_used() {
    let violations = xtask::layers::violations().expect("cargo metadata");
    assert!(violations.is_empty(), "{violations:#?}");
}

#[test]
fn every_linked_dependency_has_a_compatible_licence() {
    let violations = xtask::licences::violations().expect("cargo metadata");
    assert!(violations.is_empty(), "{violations:#?}");
}

#[test]
fn every_attack_in_the_list_has_a_test_that_exists() {
    let violations = xtask::attacks::violations().expect("the list");
    assert!(violations.is_empty(), "{violations:#?}");
}

#[test]
fn every_program_is_built_by_a_black_box_test_of_its_own() {
    let violations = xtask::programs::violations().expect("cargo metadata");
    assert!(violations.is_empty(), "{violations:#?}");
}

#[test]
fn every_program_is_packaged_for_users() {
    let missing = xtask::programs::unpackaged().expect("cargo metadata");
    assert!(missing.is_empty(), "{missing:#?}");
}

#[test]
fn imports_within_the_wallet_library_point_one_way() {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../wallet/hot/src");
    for (module, forbidden) in [("store", "hot"), ("history", "hot"), ("explorer", "hot")] {
        let mut paths = vec![source.join(module), source.join(format!("{module}.rs"))];
        while let Some(path) = paths.pop() {
            if let Ok(entries) = fs::read_dir(&path) {
                paths.extend(entries.map(|entry| entry.expect("a file").path()));
                continue;
            }
            let text = fs::read_to_string(&path).expect("a source file");
            let mut code = text.lines().filter(|line| !line.trim().starts_with("//"));
            let import = code.find(|line| {
                let mut words = line.split(|c: char| !c.is_alphanumeric() && !"_:".contains(c));
                words.any(|word| word.contains("::") && word.split("::").any(|it| it == forbidden))
            });
            assert_eq!(import, None, "{} uses `{forbidden}`", path.display());
        }
    }
}
