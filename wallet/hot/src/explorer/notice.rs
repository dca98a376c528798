//! The explorer's view of whether blocks arrive.

use serde::Deserialize;

use super::{Explorer, pool::Base};

#[derive(Deserialize)]
struct Condition {
    detail: Option<String>,
}

impl Explorer {
    /// Returns what the explorer's pages warn of, such as a halted network; `None` if nothing, or if it does not say.
    pub async fn notice(&self) -> Option<String> {
        let response = self.http.get_from(Base::Origin, "/v1/network/condition");
        let condition: Condition = response.await.ok()?.json().ok()?;
        Some(synod_wallet_core::text::displayable(&condition.detail?))
    }
}
