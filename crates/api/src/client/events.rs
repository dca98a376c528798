//! The event streams of nodes and wallets, which resume after a lost connection.

use std::collections::VecDeque;
use std::time::Duration;

use reqwest::Response;
use reqwest::header::ACCEPT;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::ClientError;
use super::http::{Http, check};
use super::sse::{MAX_EVENT_BYTES, Message, Parser};
use crate::node::{Event, Topic};

/// The idle timeout; a node sends a comment at least every 15 seconds.
const SILENCE: Duration = Duration::from_secs(45);
/// The longest time for a node to begin its response.
const ANSWER: Duration = Duration::from_secs(30);
/// How often a resuming stream reconnects in a row. A revert may reset the first new connection.
const RECONNECTS: u32 = 3;

/// Events of a node or a wallet, in order.
///
/// After an error the next call connects again and goes on after the last event that was
/// returned. How long to wait before that is the caller's choice.
pub struct EventStream<E = Event> {
    http: Http,
    path: Vec<String>,
    topics: String,
    last_event_id: Option<u64>,
    connection: Option<Connection>,
    ready: VecDeque<Arrival<E>>,
    is_resuming: bool,
}

/// A position to resume from, and the event at that position, if any.
struct Arrival<E> {
    id: Option<u64>,
    event: Option<E>,
}

/// The position that an event's data names, for a message without an `id` line.
#[derive(Deserialize)]
struct Position {
    id: u64,
}

struct Connection {
    response: Response,
    parser: Parser,
}

impl EventStream {
    pub(super) fn new(http: Http, topics: &[Topic], last_event_id: Option<u64>) -> Self {
        let names: Vec<_> = topics.iter().map(|it| it.name()).collect();
        Self {
            topics: names.join(","),
            ..Self::at(http, &["v1", "events"], last_event_id)
        }
    }
}

impl<E: DeserializeOwned> EventStream<E> {
    pub(super) fn at(http: Http, path: &[&str], last_event_id: Option<u64>) -> Self {
        Self {
            http,
            path: path.iter().map(|it| (*it).to_owned()).collect(),
            topics: String::new(),
            last_event_id,
            connection: None,
            ready: VecDeque::new(),
            is_resuming: false,
        }
    }

    /// Makes [`Self::next`] reconnect by itself when the connection ends, as it does for a snapshot. It still fails if
    /// the service is gone.
    #[must_use]
    pub fn resuming(mut self) -> Self {
        self.is_resuming = true;
        self
    }

    /// Returns the id of the last event that was returned.
    #[must_use]
    pub fn last_event_id(&self) -> Option<u64> {
        self.last_event_id
    }

    /// Connects unless it is connected, so that no later event is missed.
    ///
    /// # Errors
    /// The service refuses or does not respond.
    pub async fn connect(&mut self) -> Result<(), ClientError> {
        if self.connection.is_some() {
            return Ok(());
        }
        let mut query = Vec::new();
        if !self.topics.is_empty() {
            query.push(("topics", self.topics.as_str()));
        }
        let path: Vec<&str> = self.path.iter().map(String::as_str).collect();
        let mut request = self.http.get(&path, &query).timeout(Duration::MAX);
        request = request.header(ACCEPT, "text/event-stream");
        if let Some(id) = self.last_event_id {
            request = request.header("last-event-id", id.to_string());
        }
        let answer = tokio::time::timeout(ANSWER, request.send());
        let response = answer.await.map_err(|_| ClientError::Timeout)??;
        let response = check(response).await?;
        self.connection = Some(Connection {
            response,
            parser: Parser::default(),
        });
        Ok(())
    }

    /// Waits for the next event.
    ///
    /// Dropping the future loses no event.
    ///
    /// # Errors
    /// The connection failed, was interrupted, or was idle for 45 seconds.
    pub async fn next(&mut self) -> Result<E, ClientError> {
        let mut failures = 0;
        loop {
            while let Some(arrival) = self.ready.pop_front() {
                self.last_event_id = arrival.id.or(self.last_event_id);
                if let Some(event) = arrival.event {
                    return Ok(event);
                }
            }
            match self.read().await {
                Ok(()) => failures = 0,
                Err(error) => {
                    self.connection = None;
                    failures += 1;
                    let is_lost = matches!(error, ClientError::Transport(_));
                    if !(self.is_resuming && is_lost) || failures > RECONNECTS {
                        return Err(error);
                    }
                }
            }
        }
    }

    async fn read(&mut self) -> Result<(), ClientError> {
        self.connect().await?;
        let Some(connection) = &mut self.connection else {
            return Ok(());
        };
        let chunk = tokio::time::timeout(SILENCE, connection.response.chunk());
        let Some(chunk) = chunk.await.map_err(|_| ClientError::Timeout)?? else {
            return Err(ClientError::Transport("the stream ended".to_owned()));
        };
        let mut messages = Vec::new();
        connection
            .parser
            .push(&chunk, &mut messages)
            .map_err(|_| ClientError::TooLarge {
                limit: MAX_EVENT_BYTES,
            })?;
        for message in messages {
            self.ready.push_back(arrival(&message)?);
        }
        Ok(())
    }
}

fn arrival<E: DeserializeOwned>(message: &Message) -> Result<Arrival<E>, ClientError> {
    let body = |error: &dyn std::fmt::Display| ClientError::Body(error.to_string());
    let event: Option<E> = match message.data.as_str() {
        "" => None,
        json => Some(serde_json::from_str(json).map_err(|error| body(&error))?),
    };
    let sent = message
        .id
        .as_deref()
        .map(|it| it.parse().map_err(|error| body(&error)));
    let position = || {
        serde_json::from_str(&message.data)
            .ok()
            .map(|it: Position| it.id)
    };
    let id = sent.transpose()?.or_else(position);
    Ok(Arrival { id, event })
}
