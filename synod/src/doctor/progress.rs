//! Why nodes and validators make no progress, and what to do about it.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use serde::Serialize;
use synod_api::node::{KeyState, WarningCode};
use synod_api::validator::{ValidatorPhase, ValidatorStatus};
use synod_api::{ClientError, NodeClient, ValidatorClient};
use synod_cli_output::redact_passwords;

use super::voters;
use crate::control::outside_validators;

/// What keeps one service from making progress.
#[derive(Serialize)]
pub(super) struct Diagnosis {
    service: &'static str,
    pub(super) url: String,
    pub(super) problems: Vec<String>,
    /// What may need attention, but must not block a restart: it may be another operator's, or part of a rolling change.
    notes: Vec<String>,
}

/// The problems of a service, and the notes on it.
type Findings = (Vec<String>, Vec<String>);

impl Diagnosis {
    fn new(service: &'static str, url: &str, result: Result<Findings, ClientError>) -> Self {
        let (problems, notes) = result.unwrap_or_else(|error| {
            let remedy = if error.code() == Some("unavailable") {
                "it is running, and its log has the cause"
            } else {
                "start it, or check the URL"
            };
            let error = redact_passwords(&error.to_string());
            (
                vec![format!("Cannot read its status ({error}); {remedy}")],
                Vec::new(),
            )
        });
        Self {
            service,
            url: redact_passwords(url),
            problems,
            notes,
        }
    }
}

/// Examines the services at these URLs.
pub(super) async fn examine(nodes: &[String], validators: &[String]) -> Vec<Diagnosis> {
    let mut all = Vec::new();
    let results = join_all(nodes.iter().map(|url| node_findings(url))).await;
    for (url, result) in nodes.iter().zip(results) {
        all.push(Diagnosis::new("node", url, result));
    }
    let results = join_all(validators.iter().map(|url| validator_problems(url))).await;
    for (url, result) in validators.iter().zip(results) {
        all.push(Diagnosis::new(
            "validator",
            url,
            result.map(|it| (it, Vec::new())),
        ));
    }
    all
}

/// Lists the notes on services. One that several nodes have is listed once.
pub(super) fn notes(services: &[Diagnosis]) -> Vec<String> {
    let (mut seen, mut all) = (BTreeSet::new(), Vec::new());
    for Diagnosis {
        service,
        url,
        notes,
        ..
    } in services
    {
        let new = notes.iter().filter(|note| seen.insert(*note));
        all.extend(new.map(|note| format!("{service} {url}: {note}")));
    }
    all
}

async fn node_findings(url: &str) -> Result<Findings, ClientError> {
    let node = NodeClient::new(url)?;
    let chain = node.chain().await?;
    let syncing = chain.initial_sync.then(|| {
        format!(
            "It is at height {} and behind its peers; wait until it has synced",
            chain.height
        )
    });
    let mut problems = Vec::from_iter(chain.needs_trust.clone().or(syncing));
    let mut notes = Vec::new();
    for warning in chain.coded_warnings {
        match warning.code {
            // A chain has these whether or not it makes progress.
            WarningCode::LegacyRules | WarningCode::UnamendedRules => {}
            WarningCode::SettingMismatch => notes.push(warning.message),
            _ => problems.push(warning.message),
        }
    }
    if chain.stake.is_some() && !chain.initial_sync {
        let unchecked = |error| {
            vec![redact_passwords(&format!(
                "Cannot read its validators ({error})"
            ))]
        };
        notes.extend(voters::notes(&node).await.unwrap_or_else(unchecked));
    }
    Ok((problems, notes))
}

async fn validator_problems(url: &str) -> Result<Vec<String>, ClientError> {
    let status = ValidatorClient::new(url)?.status().await?;
    let code = status.last_error_code;
    let cause = status.last_error.as_deref().unwrap_or("it is starting");
    let moved;
    let remedy = match status.phase {
        ValidatorPhase::Active | ValidatorPhase::Watching
            if code == Some(WarningCode::SignedAhead) =>
        {
            return Ok(vec![cause.to_owned()]);
        }
        ValidatorPhase::Active => {
            // The error is about a key if one cannot seal or vote, and otherwise about the last seal or vote.
            let is_disabled = status.key_states.values().any(|state| {
                matches!(
                    state,
                    KeyState::Jailed | KeyState::Exhausted | KeyState::Excluded | KeyState::Slashed
                )
            });
            let problem = status.last_error.map(|error| {
                if is_disabled
                    || matches!(
                        code,
                        Some(WarningCode::WithheldVotes | WarningCode::BlockedKey)
                    )
                {
                    error
                } else {
                    failed_duty(&error, status.refused)
                }
            });
            return Ok(problem.into_iter().collect());
        }
        ValidatorPhase::Paused => {
            return Ok(vec![
                "It is paused; resume it with POST /v1/start".to_owned(),
            ]);
        }
        ValidatorPhase::WaitingForNode => "check its nodes with `synod doctor --node URL`",
        ValidatorPhase::Watching => "wait until it has finished",
        ValidatorPhase::ClockRefused if cause.contains("set back") => {
            "if the clock is right now, wait for that long, and signing resumes"
        }
        ValidatorPhase::ClockRefused => {
            moved = moved_clock(&status).await;
            moved
                .as_deref()
                .unwrap_or("synchronize its clock and its node's with NTP")
        }
    };
    Ok(vec![format!("It does not sign: {cause}; {remedy}")])
}

/// Explains the clock of a validator's node if that is a development node on this machine, where NTP cannot help.
async fn moved_clock(status: &ValidatorStatus) -> Option<String> {
    let node = NodeClient::new(status.node.as_deref()?).ok()?;
    let clock = node.dev_clock().await.ok()?;
    let is_ahead = status.nodes.iter().any(|it| it.ahead_ms > Some(0));
    (clock.is_fixed || is_ahead).then(|| outside_validators::explain(clock))
}

fn failed_duty(error: &str, refused: u64) -> String {
    let remedy = if refused == 0 {
        "if this stays, check its log, its disk and its nodes"
    } else {
        "if its node has lost blocks or votes, connect it to one that has them. If none has, \
         run `synod-node recover --resume-finality` under pos, or under dpos `synod-node recover --resume-sealing HEIGHT` \
         with the greatest height in the validators' reports. Do not reset the slashing protection"
    };
    format!("Its last duty failed: {error}; {remedy}")
}

/// Formats a service with its problems.
pub(super) fn text(diagnosis: &Diagnosis) -> String {
    let Diagnosis {
        service,
        url,
        problems,
        ..
    } = diagnosis;
    if problems.is_empty() {
        format!("{service} {url}  ok")
    } else {
        format!("{service} {url}\n  {}", problems.join("\n  "))
    }
}
