//! The Lightning service's client.

use std::time::Duration;

use reqwest::Method;
use serde::Deserialize;

use super::http::{Http, constructors};
use super::{ClientError, LONG_POLL_GRACE, SLOW_TIMEOUT};
use crate::HashHex;
use crate::lightning::{
    ConnectLightningPeer, CreateInvoice, Graph, LightningBalance, LightningChannel,
    LightningChannels, LightningInvoice, LightningNode, LightningPayment, LightningPayments,
    LightningPeers, MAX_PAYMENT_WAIT_S, OnchainAddress, OnchainPaid, OnchainPayment, OpenChannel,
    PayInvoice, SettleInvoice,
};

/// A client of the Lightning service's routes; all but `node` and `graph` need the token.
#[derive(Clone)]
pub struct LightningClient {
    http: Http,
}

constructors!(LightningClient, "Lightning service");

/// # Errors
/// Each request fails with the service's problem document, or with what broke on the way.
impl LightningClient {
    /// Calls `GET /health/ready`.
    pub async fn ready(&self) -> Result<(), ClientError> {
        let request = self.http.get(&["health", "ready"], &[]);
        self.http.empty(request).await
    }

    /// Reads `GET /v1/node`.
    pub async fn node(&self) -> Result<LightningNode, ClientError> {
        self.http.json(self.http.get(&["v1", "node"], &[])).await
    }

    /// Reads `GET /v1/graph`.
    pub async fn graph(&self) -> Result<Graph, ClientError> {
        self.http.json(self.http.get(&["v1", "graph"], &[])).await
    }

    /// Reads `GET /v1/balance`.
    pub async fn balance(&self) -> Result<LightningBalance, ClientError> {
        self.http.json(self.http.get(&["v1", "balance"], &[])).await
    }

    /// Reads `GET /v1/peers`.
    pub async fn peers(&self) -> Result<LightningPeers, ClientError> {
        self.http.json(self.http.get(&["v1", "peers"], &[])).await
    }

    /// Connects to `NODE_ID@HOST:PORT` by `POST /v1/peers`.
    pub async fn connect(&self, peer: &str) -> Result<LightningPeers, ClientError> {
        let body = ConnectLightningPeer {
            peer: peer.to_owned(),
        };
        self.http
            .json(self.http.post(&["v1", "peers"], &body))
            .await
    }

    /// Reads `GET /v1/channels`.
    pub async fn channels(&self) -> Result<LightningChannels, ClientError> {
        let request = self.http.get(&["v1", "channels"], &[]);
        self.http.json(request).await
    }

    /// Opens a channel by `POST /v1/channels`, and returns when its funding transaction was sent.
    pub async fn open_channel(
        &self,
        channel: &OpenChannel,
    ) -> Result<LightningChannel, ClientError> {
        let request = self.http.post(&["v1", "channels"], channel);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Closes a channel together with the other side by `POST /v1/channels/{id}/close`, or alone as
    /// [`LightningClient::force_close_channel`] without trust.
    pub async fn close_channel(&self, id: &str, is_forced: bool) -> Result<(), ClientError> {
        if is_forced {
            return self.force_close_channel(id, false).await;
        }
        let path = ["v1", "channels", id, "close"];
        self.http
            .empty(self.http.request(Method::POST, &path, &[]))
            .await
    }

    /// Closes a channel unilaterally by `POST /v1/channels/{id}/force-close`. `trusts_state`
    /// asserts that the service's data is not a stale copy, where the other side has not confirmed
    /// it.
    pub async fn force_close_channel(
        &self,
        id: &str,
        trusts_state: bool,
    ) -> Result<(), ClientError> {
        let path = ["v1", "channels", id, "force-close"];
        let trust: &[_] = if trusts_state {
            &[("trust_state", "true")]
        } else {
            &[]
        };
        self.http
            .empty(self.http.request(Method::POST, &path, trust))
            .await
    }

    /// Creates an invoice by `POST /v1/invoices`.
    pub async fn invoice(&self, invoice: &CreateInvoice) -> Result<LightningInvoice, ClientError> {
        let request = self.http.post(&["v1", "invoices"], invoice);
        self.http.json(request).await
    }

    /// Takes a held payment by `POST /v1/invoices/{payment_hash}/settle`.
    pub async fn settle(&self, hash: HashHex, preimage: HashHex) -> Result<(), ClientError> {
        let path = ["v1", "invoices", &hash.to_string(), "settle"];
        let request = self.http.post(&path, &SettleInvoice { preimage });
        self.http.empty(request).await
    }

    /// Gives a held payment back by `POST /v1/invoices/{payment_hash}/cancel`.
    pub async fn cancel(&self, hash: HashHex) -> Result<(), ClientError> {
        let path = ["v1", "invoices", &hash.to_string(), "cancel"];
        self.http
            .empty(self.http.request(Method::POST, &path, &[]))
            .await
    }

    /// Pays by `POST /v1/payments`, and waits for the end of the payment up to the request's
    /// timeout.
    pub async fn pay(&self, payment: &PayInvoice) -> Result<LightningPayment, ClientError> {
        let wait = Duration::from_secs(payment.wait_s.unwrap_or(MAX_PAYMENT_WAIT_S).into());
        let request = self.http.post(&["v1", "payments"], payment);
        self.http
            .json(request.timeout(wait + LONG_POLL_GRACE))
            .await
    }

    /// Reads all pages of `GET /v1/payments`.
    pub async fn payments(&self) -> Result<LightningPayments, ClientError> {
        #[derive(Deserialize)]
        struct Page {
            payments: Vec<LightningPayment>,
            next_cursor: Option<String>,
        }
        let (mut payments, mut cursor) = (Vec::new(), None::<String>);
        loop {
            let query = Vec::from_iter(cursor.as_deref().map(|it| ("cursor", it)));
            let request = self.http.get(&["v1", "payments"], &query);
            let page: Page = self.http.json(request).await?;
            payments.extend(page.payments);
            cursor = page.next_cursor;
            if cursor.is_none() {
                return Ok(LightningPayments { payments });
            }
        }
    }

    /// Reads `GET /v1/payments/{id}`.
    pub async fn payment(&self, id: HashHex) -> Result<LightningPayment, ClientError> {
        let request = self.http.get(&["v1", "payments", &id.to_string()], &[]);
        self.http.json(request).await
    }

    /// Requests an address on the chain by `POST /v1/onchain/addresses`.
    pub async fn new_address(&self) -> Result<OnchainAddress, ClientError> {
        let path = ["v1", "onchain", "addresses"];
        self.http
            .json(self.http.request(Method::POST, &path, &[]))
            .await
    }

    /// Pays on the chain by `POST /v1/onchain/payments`.
    pub async fn pay_onchain(&self, payment: &OnchainPayment) -> Result<OnchainPaid, ClientError> {
        let request = self.http.post(&["v1", "onchain", "payments"], payment);
        self.http.json(request).await
    }
}
