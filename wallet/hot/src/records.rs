//! Writing key-value records, for the command line and the service: check, send, wait for the outcome.

mod request;

use synod_api::{
    ClientError, ExplorerClient, HashHex,
    records::{
        Consistency, MAX_WAIT_MS, RecordListQuery, RecordQuery, RecordState, RecordWrite,
        WriteOutcome, WriteQuery,
    },
};
use synod_records::{Access, Outcome, Payload};
use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    bitcoin::{Address, FeeRate},
    psbt::{Overrides, Signer},
};
use synod_wallet_offline::exit::{Exit, Failure};
use tokio::time::{Instant, timeout_at};

pub use self::request::{batch, check_key, check_name, scripts};
use self::request::{limit, version};
use crate::{
    explorer::{Explorer, ExplorerError},
    failure::{explorer_failure, failure},
    hot::{HotWallet, Intent, Paid, RecordOrder},
    responses::txid_hex,
};

/// The code of a write that was stored, and whose outcome is not known yet.
pub const UNDECIDED: &str = "write-undecided";

/// A write, and how it is made.
#[derive(Debug)]
pub struct WriteRequest {
    /// The operations to write.
    pub payload: Payload,
    /// The state to wait for.
    pub wait: Option<RecordState>,
    /// The fee rate.
    pub fee_rate: FeeRate,
    /// The fee rate unless it is an estimate; it is compared when the request id is reused.
    pub given_fee_rate: Option<FeeRate>,
    /// The safety rules that are waived.
    pub overrides: Overrides,
    /// The idempotency key.
    pub request_id: Option<String>,
}

/// A write in progress.
pub struct Writing<'a> {
    wallet: &'a HotWallet,
    explorer: &'a Explorer,
    client: &'a ExplorerClient,
    payload: Payload,
    order: RecordOrder,
    wait: RecordState,
}

/// What a write would do on the state that the explorer shows.
struct Prediction {
    outcome: WriteOutcome,
    /// The pending creation or change of writers by another wallet that the outcome rests on.
    needs: Option<HashHex>,
}

/// Returns the address as which a wallet writes.
pub fn writer(wallet: &HotWallet) -> Result<Address, Failure> {
    Ok(wallet.descriptors().address_at(KeychainKind::External, 0)?)
}

impl<'a> Writing<'a> {
    /// Checks a request against the limits of the format.
    pub fn new(
        wallet: &'a HotWallet,
        explorer: &'a Explorer,
        request: WriteRequest,
    ) -> Result<Self, Failure> {
        let payload = request.payload;
        let order = RecordOrder {
            script: payload.to_script().map_err(limit)?.into(),
            fee_rate: request.fee_rate,
            given_fee_rate: request.given_fee_rate,
            overrides: request.overrides,
            request_id: request.request_id,
        };
        let wait = request.wait.unwrap_or(match payload.conditions() {
            [] => RecordState::Pending,
            _ => RecordState::Confirmed,
        });
        let client = explorer.records();
        Ok(Self {
            wallet,
            explorer,
            client: client.map_err(|error| read_failure(explorer, error))?,
            payload,
            order,
            wait,
        })
    }

    /// Returns what identifies this request when it is repeated.
    pub fn intent(&self) -> Intent {
        self.order.intent()
    }

    /// Replaces the fee rate.
    pub fn set_fee_rate(&mut self, fee_rate: FeeRate) {
        self.order.fee_rate = fee_rate;
    }

    /// Sends the write, unless it would be ignored or was sent before under its request id. It waits for the network
    /// until a future of `deadline` ends.
    pub async fn send<D: Future<Output = ()>>(
        &self,
        keys: &impl Signer,
        deadline: impl Fn() -> D,
    ) -> Result<Paid, Failure> {
        let wallet = self.wallet;
        let intent = self.intent();
        loop {
            let checked = self.check().await;
            if let Ok(Prediction { needs: None, .. }) = checked {
                let sent = wallet.send_record(keys, self.explorer, &self.order, deadline);
                return sent.await.map_err(failure);
            }
            // Correctness: the check may have failed because this very request has taken effect.
            if let Some(earlier) = wallet
                .repeat(self.explorer, &intent, deadline())
                .await
                .map_err(failure)?
            {
                return Ok(earlier);
            }
            if let Some(grant) = checked?.needs {
                self.wait_for_grant(grant, deadline()).await?;
            }
        }
    }

    /// Waits for the block of a pending list of writers. A miner could put this write before it, where it would be ignored.
    async fn wait_for_grant(
        &self,
        grant: HashHex,
        deadline: impl Future<Output = ()>,
    ) -> Result<(), Failure> {
        let query = WriteQuery {
            wait: Some(RecordState::Confirmed),
            wait_ms: Some(MAX_WAIT_MS),
        };
        tokio::select! {
            response = self.client.record_write(grant, &query) => self.found(response).map(drop),
            () = deadline => {
                let message = format!(
                    "nothing was written: the writers of store '{}' are set by transaction {grant}, which needs a block first",
                    self.store()
                );
                Err(Failure::new(Exit::Refused, "writers-pending", message))
            }
        }
    }

    /// Waits until a sent write has been applied in the requested state.
    pub async fn outcome(&self, paid: &Paid, deadline: Instant) -> Result<RecordWrite, Failure> {
        let version = txid_hex(paid.txid);
        if let Some(reason) = &paid.unsent {
            return Err(undecided(paid, Exit::Unsent, reason));
        }
        let query = WriteQuery {
            wait: Some(self.wait),
            wait_ms: Some(MAX_WAIT_MS),
        };
        loop {
            let asked = timeout_at(deadline, self.client.record_write(version, &query));
            let write = match asked.await {
                Ok(Ok(write)) => write,
                Ok(Err(error)) => return Err(undecided(paid, Exit::Timeout, &error)),
                Err(_) => return Err(undecided(paid, Exit::Timeout, &self.missing())),
            };
            match (write.outcome, write.state) {
                (_, state) if state < self.wait => {}
                (WriteOutcome::Applied, _) => return Ok(write),
                (_, RecordState::Pending) => {
                    let reason =
                        "it lost against another pending write, and the next block decides";
                    return Err(undecided(paid, Exit::Timeout, &reason));
                }
                (outcome, _) => return Err(with_version(paid, self.refusal(outcome))),
            }
        }
    }

    fn missing(&self) -> &'static str {
        match self.wait {
            RecordState::Pending => "the explorer did not respond in time",
            RecordState::Confirmed => "no block has included it yet",
            RecordState::Final => "no final block has included it yet",
        }
    }

    /// Refuses a write that would be ignored, so that it costs no fee.
    async fn check(&self) -> Result<Prediction, Failure> {
        if self.wait == RecordState::Final {
            let query = WriteQuery {
                wait: Some(self.wait),
                wait_ms: Some(0),
            };
            let probe = self
                .client
                .record_write(HashHex::from_bytes([0; 32]), &query)
                .await;
            if probe.is_err_and(|error| error.code() == Some("engine-without-finality")) {
                let message = "this network's engine makes no block final; wait for `confirmed`";
                return Err(Failure::new(Exit::Refused, "no-finality", message));
            }
        }
        let mut prediction = self.predict(Consistency::Latest).await?;
        // Correctness: a refusal is a read. Where reads can be linearizable, it must not rest on stale or uncommitted state.
        if prediction.outcome != WriteOutcome::Applied && self.catch_up().await? {
            let consistency = match self.wait {
                RecordState::Pending => Consistency::Latest,
                _ => Consistency::Confirmed,
            };
            prediction = self.predict(consistency).await?;
        }
        match prediction.outcome {
            WriteOutcome::Applied => Ok(prediction),
            outcome => Err(self.refusal(outcome)),
        }
    }

    /// Waits until the explorer has all that the network has committed; `false` under an engine that cannot tell.
    async fn catch_up(&self) -> Result<bool, Failure> {
        let query = RecordListQuery {
            consistency: Some(Consistency::Linearizable),
            limit: Some(1),
            ..RecordListQuery::default()
        };
        match self.client.records(self.store(), &query).await {
            Ok(_) => Ok(true),
            Err(error) if error.code() == Some("store-not-found") => Ok(true),
            Err(error) if error.is_transient() => Err(read_failure(self.explorer, error)),
            Err(_) => Ok(false),
        }
    }

    async fn predict(&self, consistency: Consistency) -> Result<Prediction, Failure> {
        let store = self.found(self.client.store(self.store()).await)?;
        let pending = store.as_ref().filter(|it| it.state == RecordState::Pending);
        let pending = pending.map(|it| it.version);
        let access = match store {
            Some(store) => Some(Access {
                owner: scripts(&[store.owner])?.concat(),
                writers: scripts(&store.writers)?,
            }),
            None => None,
        };
        let mut versions = std::collections::BTreeMap::new();
        for condition in self.payload.conditions() {
            let query = RecordQuery {
                key: condition.key.clone(),
                consistency: Some(consistency),
                proof: None,
            };
            let record = self.found(self.client.record(self.store(), &query).await)?;
            versions.extend(record.map(|it| (it.key, version(it.version))));
        }
        let author = writer(self.wallet)?.script_pubkey();
        let version_of = |key: &str| versions.get(key).copied();
        let (author, access) = (author.as_bytes(), access.as_ref());
        Ok(Prediction {
            // The owner's own writes are ordered by its marker.
            needs: pending.filter(|_| access.is_some_and(|it| it.owner != author)),
            outcome: match self.payload.outcome(author, access, version_of) {
                Outcome::Applied => WriteOutcome::Applied,
                Outcome::Conflict => WriteOutcome::Conflict,
                Outcome::Unauthorized => WriteOutcome::Unauthorized,
                Outcome::NoStore => WriteOutcome::NoStore,
                Outcome::StoreExists => WriteOutcome::StoreExists,
            },
        })
    }

    fn found<T>(&self, response: Result<T, ClientError>) -> Result<Option<T>, Failure> {
        match response {
            Err(error)
                if matches!(
                    error.code(),
                    Some("store-not-found" | "record-not-found" | "write-not-found")
                ) =>
            {
                Ok(None)
            }
            response => response
                .map(Some)
                .map_err(|error| read_failure(self.explorer, error)),
        }
    }

    fn store(&self) -> &str {
        self.payload.store().unwrap_or_default()
    }

    fn refusal(&self, outcome: WriteOutcome) -> Failure {
        let store = self.store();
        let refused = |code, message: String| Failure::new(Exit::Refused, code, message);
        match (outcome, &self.payload) {
            (WriteOutcome::NoStore, _) => Failure::new(
                Exit::NotFound,
                "store-not-found",
                format!("store '{store}' not found"),
            ),
            (WriteOutcome::StoreExists, _) => {
                refused("store-exists", format!("store '{store}' already exists"))
            }
            (WriteOutcome::Unauthorized, Payload::SetWriters { .. }) => refused(
                "not-owner",
                format!("only the owner of store '{store}' can change its writers"),
            ),
            (WriteOutcome::Unauthorized, _) => {
                let address = writer(self.wallet)
                    .map(|it| it.to_string())
                    .unwrap_or_default();
                refused(
                    "not-a-writer",
                    format!("{address} is not a writer of store '{store}'; its owner can add it"),
                )
            }
            (WriteOutcome::Conflict | WriteOutcome::Applied, _) => refused(
                "record-conflict",
                "a key does not have the expected version, so nothing was changed; read it again"
                    .to_owned(),
            ),
        }
    }
}

/// Reports a write that is stored, and whose outcome is not known.
pub fn undecided(paid: &Paid, exit: Exit, reason: &dyn std::fmt::Display) -> Failure {
    let message = format!("write {} may still take effect: {reason}", paid.txid);
    let hint = "a repeat with the same --request-id waits for it, and does not write again";
    with_version(paid, Failure::new(exit, UNDECIDED, message).hint(hint))
}

fn with_version(paid: &Paid, failure: Failure) -> Failure {
    let data = serde_json::json!({"version": paid.txid});
    failure.with_output(data, paid.txid.to_string())
}

/// Converts the error of a request to the explorer's record routes.
pub fn read_failure(explorer: &Explorer, error: ClientError) -> Failure {
    let url = explorer.origin().to_owned();
    match error {
        ClientError::Problem(problem) => {
            let exit = match problem.status {
                404 => Exit::NotFound,
                400 | 422 => Exit::InvalidData,
                500.. => Exit::Unreachable,
                _ => Exit::Refused,
            };
            Failure::new(exit, &problem.code, &problem.detail).maybe_hint(problem.hint.as_deref())
        }
        ClientError::Timeout => explorer_failure(&ExplorerError::Timeout(url)),
        ClientError::Connect(reason) | ClientError::Transport(reason) => {
            explorer_failure(&ExplorerError::Unreachable { url, reason })
                .hint("set the URL with --explorer or SYNOD_EXPLORER")
        }
        error => explorer_failure(&ExplorerError::Invalid(format!(
            "{url} serves no records: {error}"
        ))),
    }
}
