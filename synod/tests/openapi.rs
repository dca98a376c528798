//! The committed OpenAPI document of the control plane is the one that the routes make.

use std::path::Path;

use synod_service::docs;

#[test]
fn openapi_document_is_committed() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../openapi/control.json");
    let made = docs::to_json(&synod::rest::openapi()).expect("json");
    if std::env::var_os("SYNOD_UPDATE_OPENAPI").is_some() {
        std::fs::write(&path, &made).expect("written");
    }
    let committed = std::fs::read_to_string(&path).expect("the document is committed");
    assert!(
        made == committed,
        "run with SYNOD_UPDATE_OPENAPI=1 and commit openapi/control.json"
    );
}

#[test]
fn every_write_the_log_and_the_doctor_want_the_token() {
    let document = serde_json::to_value(synod::rest::openapi()).expect("json");
    for (path, methods) in document["paths"].as_object().expect("paths") {
        for (method, operation) in methods.as_object().expect("methods") {
            let wants_token =
                method != "get" || path.ends_with("/logs") || path.ends_with("/doctor");
            assert_eq!(
                operation["security"].is_array(),
                wants_token,
                "{method} {path}"
            );
            let summary = operation["summary"].as_str().unwrap_or_default();
            assert!((1..=60).contains(&summary.len()), "{method} {path}");
        }
    }
}
