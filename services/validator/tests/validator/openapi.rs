//! The OpenAPI document of the validator.

use synod_service_testing::openapi::{assert_committed, assert_operations};

#[test]
fn openapi_document_is_committed() {
    assert_committed("validator", &synod_validator::openapi());
}

#[test]
fn every_operation_is_described_and_all_but_public_reads_require_the_token() {
    assert_operations(&synod_validator::openapi(), |method, path| {
        method != "get" || path == "/v1/keys"
    });
}
