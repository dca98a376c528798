//! What must hold for the workspace as a whole.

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
