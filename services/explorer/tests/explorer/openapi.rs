//! The committed OpenAPI document is the one that the routes give.

use synod_service_testing::openapi::assert_committed;

#[test]
fn the_committed_openapi_document_matches_the_routes() {
    assert_committed("explorer", &synod_explorer::openapi());
}

#[test]
fn every_operation_has_a_unique_id_a_summary_and_response_descriptions() {
    let document = serde_json::to_value(synod_explorer::openapi()).expect("json");
    let mut names = Vec::new();
    for (path, methods) in document["paths"].as_object().expect("paths") {
        for (method, operation) in methods.as_object().expect("methods") {
            let name = operation["operationId"].as_str().unwrap_or_default();
            assert!(!name.is_empty(), "{method} {path}");
            assert!(
                operation["summary"]
                    .as_str()
                    .is_some_and(|it| it.len() <= 60),
                "{path}"
            );
            for (status, response) in operation["responses"].as_object().expect("responses") {
                assert!(response["description"].is_string(), "{path} {status}");
            }
            names.push(name.to_owned());
        }
    }
    let count = names.len();
    names.sort();
    names.dedup();
    assert_eq!(names.len(), count, "operation ids are unique");
    assert!(count > 50);
}
