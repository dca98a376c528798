//! What requests may change, for whichever interface they come through.

pub(crate) mod broadcast;
pub(crate) mod faucet;
pub(crate) mod names;
pub(crate) mod network;
pub(crate) mod outbox;
pub(crate) mod package;
pub(crate) mod webhooks;

use std::sync::Arc;

use axum::http::HeaderMap;
use axum::http::request::Parts;
use synod_api::node::TestTransaction;
use synod_api::{AmountSat, ClientError, HashHex};
use synod_primitives::{Transaction, Txid};
use synod_service::{ApiError, Token};

use crate::state::Explorer;
use crate::state::access::Role;
use crate::state::refusal::Refusal;

/// What a request to the pages or to `/v1` can change. Only this module and those below it see the [`Explorer`] inside.
#[derive(Clone)]
pub(crate) struct Actions {
    explorer: Arc<Explorer>,
    role: Role,
}

impl Actions {
    pub(crate) fn new(explorer: Arc<Explorer>) -> Self {
        Self {
            explorer,
            role: Role::Viewer,
        }
    }

    /// Returns the same actions with the role of a request.
    pub(crate) fn of_request(&self, request: &Parts) -> Self {
        Self {
            explorer: Arc::clone(&self.explorer),
            role: Role::new(&self.explorer, request),
        }
    }

    /// Refuses a request without the explorer's own token.
    pub(crate) fn check_token(&self, headers: &HeaderMap) -> Result<(), ApiError> {
        self.explorer.token.check(headers)?;
        Ok(())
    }

    pub(crate) fn sign_in(&self, headers: &HeaderMap) -> Result<Token, ApiError> {
        self.explorer.sign_in(headers)
    }

    pub(crate) fn sign_out(&self, headers: &HeaderMap) {
        self.explorer.sessions.close(headers);
    }

    pub(crate) async fn broadcast(&self, transaction: Transaction) -> Result<Txid, Refusal> {
        broadcast::submit(&self.explorer, transaction).await
    }

    /// Asks the node whether it would accept a transaction.
    pub(crate) async fn test(
        &self,
        transaction: &Transaction,
    ) -> Result<TestTransaction, ClientError> {
        self.explorer.node.test(transaction.raw().clone()).await
    }

    /// Has a development node mine blocks.
    pub(crate) async fn mine(
        &self,
        blocks: u32,
        payout: &str,
    ) -> Result<Vec<HashHex>, ClientError> {
        self.explorer.node.mine(blocks, payout).await
    }

    pub(crate) async fn request_coins(
        &self,
        address: &str,
        amount: AmountSat,
        key: Option<&str>,
    ) -> Result<HashHex, ApiError> {
        faucet::request_coins(&self.explorer, address, amount, key).await
    }
}
