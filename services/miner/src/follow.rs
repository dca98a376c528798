//! Fetches block templates from the node by long polling.

use std::sync::Arc;
use std::time::{Duration, Instant};

use synod_api::node::{Template, TemplateQuery};
use synod_api::{ClientError, HashHex, NodeClient, Payout};
use synod_service::{Backoff, Check, Shutdown};
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

use crate::policy::follows_mempool;
use crate::state::{Controls, State};
use crate::work::{Difficulty, TemplateError, Times, Work};

/// The first wait after a failure; it doubles up to [`MAX_BACKOFF`].
const MIN_BACKOFF: Duration = Duration::from_millis(100);
/// The longest wait between two attempts to reach the node.
const MAX_BACKOFF: Duration = Duration::from_secs(5);
/// The minimum age of a template with transactions before a mempool change replaces it. An empty
/// template is replaced at once, since a policy may be waiting for the first transaction. So is any
/// template at a new tip.
const MEMPOOL_PAUSE: Duration = Duration::from_secs(1);
/// The name of the network with trivial proof of work, where `bits` is always the limit.
const REGTEST: &str = "regtest";

/// The task that long-polls the node and publishes the newest template.
pub(crate) struct Follower {
    pub(crate) state: State,
    pub(crate) templates: watch::Sender<Option<Arc<Work>>>,
    /// Notified to fetch a new template at once, instead of waiting for the long poll.
    pub(crate) refresh: Arc<Notify>,
    pub(crate) check: Check,
    pub(crate) shutdown: Shutdown,
}

/// Why there is no template.
#[derive(Debug, thiserror::Error)]
enum TemplateUnavailable {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Template(#[from] TemplateError),
    #[error(
        "the node's chain uses the engine {0}: validators seal its blocks, so there is nothing to mine"
    )]
    Sealed(String),
    #[error("no payout address is set; set one with --payout or PUT /v1/payout")]
    NoPayout,
}

impl TemplateUnavailable {
    /// Returns whether the node is reachable, as far as this error shows.
    fn is_node_reachable(&self) -> bool {
        self.is_permanent() && !matches!(self, Self::NoPayout)
    }

    /// Returns whether the error persists until the operator acts.
    fn is_permanent(&self) -> bool {
        match self {
            Self::Client(error) => !error.is_transient(),
            Self::Template(_) | Self::Sealed(_) | Self::NoPayout => true,
        }
    }
}

/// What is cached about the node's chain. It is fetched again after an error or a switch to another
/// node.
#[derive(Debug, Clone, Copy)]
struct Chain {
    id: HashHex,
    difficulty: Difficulty,
    /// The height of the next block, as far as it is known.
    next_height: u32,
}

/// The template whose replacement the next long poll waits for.
struct Known {
    longpoll_id: String,
    received: Instant,
    is_empty: bool,
}

/// A template and when it was requested.
struct TemplateResponse {
    template: Template,
    asked: Instant,
}

impl Follower {
    /// Runs until shutdown.
    pub(crate) async fn run(self) {
        let mut controls = self.state.controls.subscribe();
        self.state.nodes.probed().await;
        let mut nodes = self.state.nodes.switches();
        let (mut chain, mut known) = (None, None);
        let mut backoff = Backoff::new(MIN_BACKOFF, MAX_BACKOFF);
        while !self.shutdown.is_stopping() {
            let wanted = controls.borrow_and_update().clone();
            if wanted.payout.is_empty() {
                self.report_unavailable(&TemplateUnavailable::NoPayout);
            }
            let controls_changed = controls.wait_for(|it| needs_other_template(it, &wanted));
            let result = tokio::select! {
                biased;
                () = self.shutdown.stopping() => return,
                _ = controls_changed => { known = None; continue }
                Ok(()) = nodes.changed() => {
                    // A node accepts work only for its own templates.
                    self.templates.send_replace(None);
                    (chain, known) = (None, None);
                    continue;
                }
                () = self.refresh.notified() => { known = None; continue }
                result = self.next(&wanted, &mut chain, known.as_ref()) => result,
            };
            match result.and_then(|response| self.accept(response, &mut chain)) {
                Ok(accepted) => {
                    known = Some(accepted);
                    backoff.reset();
                }
                Err(reason) => {
                    self.report_unavailable(&reason);
                    (chain, known) = (None, None);
                    let controls_changed =
                        controls.wait_for(|it| needs_other_template(it, &wanted));
                    tokio::select! {
                        () = self.shutdown.stopping() => return,
                        _ = controls_changed => {}
                        Ok(()) = nodes.changed() => {}
                        () = tokio::time::sleep(backoff.next_delay()) => {}
                    }
                }
            }
        }
    }

    /// Fetches the next template: at once if `known` is `None`, or else when the known one is
    /// outdated.
    async fn next(
        &self,
        wanted: &Controls,
        chain: &mut Option<Chain>,
        known: Option<&Known>,
    ) -> Result<TemplateResponse, TemplateUnavailable> {
        if wanted.payout.is_empty() {
            return std::future::pending().await;
        }
        let next_height = match *chain {
            Some(known) => known.next_height,
            None => chain.insert(self.fetch_chain().await?).next_height,
        };
        let payout = wanted.payout.at(next_height);
        if payout.is_empty() {
            return Err(TemplateUnavailable::NoPayout);
        }
        let response = self.ask(payout, follows_mempool(wanted.policy), known);
        let response = response.await?;
        // The payout address depends on the height, which is certain only now. Fetch again if the
        // template pays the wrong one.
        match other_payout(&wanted.payout, payout, &response.template) {
            Some(other) => Ok(self.ask(other, false, None).await?),
            None => Ok(response),
        }
    }

    async fn fetch_chain(&self) -> Result<Chain, TemplateUnavailable> {
        let status = self.state.node().chain().await?;
        if !status.is_mined() {
            return Err(TemplateUnavailable::Sealed(status.engine));
        }
        Ok(Chain {
            id: status.chain_id,
            difficulty: self.fetch_difficulty(&status.network).await?,
            next_height: status.height.saturating_add(1),
        })
    }

    async fn fetch_difficulty(&self, network: &str) -> Result<Difficulty, ClientError> {
        if network == REGTEST {
            return Ok(Difficulty::Trivial);
        }
        let parameters = self.state.node().chain_parameters().await?;
        Ok(match parameters.hardest_bits {
            Some(_) => Difficulty::Capped,
            None => Difficulty::Adjusting,
        })
    }

    /// Requests a template; if one is known, waits until it is outdated.
    async fn ask(
        &self,
        payout: &str,
        for_mempool: bool,
        known: Option<&Known>,
    ) -> Result<TemplateResponse, ClientError> {
        let mut query = TemplateQuery {
            payout: payout.to_owned(),
            longpoll: known.map(|it| it.longpoll_id.clone()),
            ..TemplateQuery::default()
        };
        let mut asked = Instant::now();
        if let Some(known) = known.filter(|_| for_mempool) {
            let pause = MEMPOOL_PAUSE.saturating_sub(known.received.elapsed());
            if !known.is_empty
                && !pause.is_zero()
                && let Ok(template) = timeout(pause, self.fetch_template(&query)).await
            {
                let template = template?;
                return Ok(TemplateResponse { template, asked });
            }
            query.longpoll_mempool = Some(true);
            asked = Instant::now();
        }
        let template = self.fetch_template(&query).await?;
        Ok(TemplateResponse { template, asked })
    }

    /// Requests a template through the node pool. A transient error counts as a failure of that
    /// node, so that the pool avoids it even if it has peers and the most blocks.
    async fn fetch_template(&self, query: &TemplateQuery) -> Result<Template, ClientError> {
        let send = |node: NodeClient| async move { node.template(query).await };
        let failure = |result: &Result<Template, ClientError>| {
            let error = result.as_ref().err()?;
            error.is_transient().then(|| error.to_string())
        };
        self.state.nodes.request(send, failure).await
    }

    fn accept(
        &self,
        response: TemplateResponse,
        chain: &mut Option<Chain>,
    ) -> Result<Known, TemplateUnavailable> {
        let times = Times {
            asked: response.asked,
            received: Instant::now(),
        };
        let known = Known {
            longpoll_id: response.template.longpoll_id.clone(),
            received: times.received,
            is_empty: response.template.transaction_count == 0,
        };
        let height = response.template.height;
        let (mut chain_id, mut difficulty) = (None, Difficulty::Adjusting);
        if let Some(chain) = chain {
            chain.next_height = height;
            (chain_id, difficulty) = (Some(chain.id), chain.difficulty);
        }
        let work = Work::new(response.template, times, difficulty)?;
        {
            let mut progress = self.state.progress();
            if !std::mem::replace(&mut progress.is_node_reachable, true) {
                tracing::info!(height, "receiving block templates");
            }
            progress.chain_id = chain_id;
            progress.height = Some(height);
            progress.last_error = None;
            progress.blocked_reason = None;
        }
        self.check.pass();
        self.templates.send_replace(Some(Arc::new(work)));
        Ok(known)
    }

    fn report_unavailable(&self, error: &TemplateUnavailable) {
        let reason = match error {
            TemplateUnavailable::Client(cause) if cause.code() == Some("bad-address") => format!(
                "{error}; --payout needs an address, such as the one that `synod-wallet address` prints"
            ),
            _ => error.to_string(),
        };
        {
            let mut progress = self.state.progress();
            let was_known = progress.last_error.as_ref() == Some(&reason);
            if !was_known && error.is_permanent() {
                tracing::error!(reason, "cannot mine");
            }
            progress.is_node_reachable = error.is_node_reachable();
            progress.blocked_reason = error.is_permanent().then(|| reason.clone());
            progress.height = None;
            progress.last_error = Some(reason.clone());
        }
        self.check.fail(reason);
        self.templates.send_replace(None);
    }
}

/// Returns whether the operator's settings require another template.
fn needs_other_template(now: &Controls, before: &Controls) -> bool {
    now.payout != before.payout || follows_mempool(now.policy) != follows_mempool(before.policy)
}

/// Returns the correct payout address if the template pays another one.
fn other_payout<'a>(wanted: &'a Payout, paid: &str, template: &Template) -> Option<&'a str> {
    Some(wanted.at(template.height)).filter(|it| *it != paid)
}
