//! Posts a webhook's messages in order, one at a time, until the receiver responds with 2xx.

use std::time::{Duration, Instant};

use jiff::fmt::rfc2822::DateTimeParser;
use reqwest::Client;
use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use synod_service::ApiError;

use crate::signature::SigningKey;
use crate::{Attempt, NewMessage, Outbox, OutboxState, Outcome};

/// The time that a receiver has to respond.
const TIMEOUT: Duration = Duration::from_secs(15);
/// The longest wait between two attempts, in seconds: by default, and if the receiver asks for more.
const MAX_BACKOFF_S: u64 = 300;
const MAX_RETRY_AFTER_S: u64 = 60 * 60;

/// The HTTP client for receivers. Clones share it.
#[derive(Clone, Debug)]
pub struct Sender(Client);

/// The next attempt for a message that was not delivered.
#[derive(Clone, Copy, Debug)]
pub struct Retry {
    sequence: i64,
    at: Instant,
}

impl Retry {
    /// Returns the time until it is due.
    pub fn remaining(&self) -> Duration {
        self.at.saturating_duration_since(Instant::now())
    }
}

impl Sender {
    /// Creates a client that follows no redirects and uses no proxy.
    ///
    /// # Errors
    /// The HTTP client cannot be initialized.
    pub fn new(user_agent: &str) -> Result<Self, ApiError> {
        let builder = synod_api::client::http_builder()
            .redirect(reqwest::redirect::Policy::none())
            .no_proxy()
            .timeout(TIMEOUT)
            .user_agent(user_agent);
        builder.build().map(Self).map_err(ApiError::internal)
    }

    /// Posts messages until none is due. Returns the retry to wait for, if any; pass it to the next call, which may come
    /// earlier to notice a resend or a skip.
    ///
    /// # Errors
    /// The outbox failed.
    pub async fn drain(
        &self,
        outbox: &impl Outbox,
        mut retry: Option<Retry>,
    ) -> Result<Option<Retry>, ApiError> {
        while outbox.may_deliver().await?
            && let Some(state) = outbox.state().await?
            && let Some(message) = outbox.message(state.finished + 1).await?
            && !message.is_paused()
        {
            let (now, sequence) = (outbox.now(), message.sequence);
            if retry.is_some_and(|retry| retry.sequence == sequence && !retry.remaining().is_zero())
            {
                return Ok(retry);
            }
            let (attempt, retry_after) = self.post(&state, &message.content, now).await;
            let outcome = match attempt.error {
                None => Outcome::Finished,
                Some(_) => Outcome::Pending,
            };
            outbox.record(&message, attempt, outcome).await?;
            let at = Instant::now() + backoff(message.attempts).max(retry_after);
            retry = Some(Retry { sequence, at });
        }
        Ok(None)
    }

    /// Posts a message once; also returns the wait that the receiver asks for.
    pub(crate) async fn post(
        &self,
        to: &OutboxState,
        message: &NewMessage,
        now: i64,
    ) -> (Attempt, Duration) {
        let mut request = self
            .0
            .post(&to.url)
            .header(CONTENT_TYPE, "application/json")
            .header("webhook-id", &message.id)
            .header("webhook-timestamp", now)
            .body(message.body.clone());
        if !to.header_secret.is_empty() {
            request = request.header("x-synod-secret", &to.header_secret);
        }
        if let Some(key) = SigningKey::parse(&to.signing_secret) {
            let signature = key.sign(&message.id, now, &message.body);
            request = request.header("webhook-signature", signature);
        }
        let response = request.send().await;
        // Security: the text of the client's errors contains the URL, which is a secret.
        let error = match response.as_ref().map(reqwest::Response::status) {
            Ok(status) if status.is_success() => None,
            Ok(status) => Some(format!("the receiver responded with {status}")),
            Err(error) if error.is_timeout() => Some(format!("no response within {TIMEOUT:?}")),
            Err(error) if error.is_connect() && to.url.starts_with("https") => {
                Some("cannot connect to the receiver, or its certificate is not trusted".to_owned())
            }
            Err(error) if error.is_connect() => Some("cannot connect to the receiver".to_owned()),
            Err(_) => Some("the connection ended without a valid response".to_owned()),
        };
        let response = response.as_ref().ok();
        let header =
            response.and_then(|response| response.headers().get(RETRY_AFTER)?.to_str().ok());
        let attempt = Attempt {
            at: now,
            response_status: response.map(|response| response.status().as_u16().into()),
            error,
        };
        (
            attempt,
            header
                .and_then(|text| parse_retry_after(text, now))
                .unwrap_or_default(),
        )
    }
}

/// Returns the wait after a failed attempt that had `earlier` attempts before it.
fn backoff(earlier: u32) -> Duration {
    Duration::from_secs(2u64.saturating_pow(earlier).min(MAX_BACKOFF_S))
}

/// Parses seconds or an HTTP date (RFC 9110, section 10.2.3).
fn parse_retry_after(text: &str, now: i64) -> Option<Duration> {
    let seconds = text.parse::<u64>().ok().or_else(|| {
        let date = DateTimeParser::new().parse_timestamp(text).ok()?;
        u64::try_from(date.as_second() - now).ok()
    })?;
    Some(Duration::from_secs(seconds.min(MAX_RETRY_AFTER_S)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backoff_doubles_from_a_second_to_five_minutes() {
        let waits = [0, 1, 8, 9, u32::MAX].map(|earlier| backoff(earlier).as_secs());
        assert_eq!(waits, [1, 2, 256, 300, 300]);
    }

    #[test]
    fn retry_after_is_seconds_or_a_date_and_at_most_an_hour() {
        for (text, seconds) in [
            ("120", Some(120)),
            ("3601", Some(3600)),
            ("Thu, 01 Jan 1970 00:03:00 GMT", Some(80)),
            ("Thu, 01 Jan 1970 00:01:00 GMT", None),
            ("-1", None),
            ("", None),
        ] {
            assert_eq!(
                parse_retry_after(text, 100),
                seconds.map(Duration::from_secs),
                "{text}"
            );
        }
    }
}
