//! The node's OpenAPI document.

use synod_service_testing::openapi::{assert_committed, assert_operations};

#[test]
fn openapi_document_is_committed() {
    assert_committed("node", &synod_node::http::openapi());
}

#[test]
fn every_operation_is_described_and_operator_routes_require_the_token() {
    let guarded = [
        "/v1/peers",
        "/v1/amendments",
        "/v1/outputs/scan",
        "/v1/outputs/stats",
        "/v1/mempool/priorities",
        "/v1/duties",
        "/v1/votes",
        "/v1/members/changes",
        "/dev/v1/time/forward",
        "/dev/v1/slot",
        "/dev/v1/decide",
        "/dev/v1/mempool",
        "/dev/v1/fees",
    ];
    assert_operations(&synod_node::http::openapi(), |_, path| {
        path.ends_with("/priority") || guarded.iter().any(|it| path.starts_with(it))
    });
}
