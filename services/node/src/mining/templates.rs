//! Templates that miners work on.

mod issued_work;

use std::sync::{Arc, Mutex};

use bytes::Bytes;
use synod_node_core::{BlockTemplate, ChosenTransactions};

use self::issued_work::IssuedWork;
use crate::locks::lock;

/// The last issued templates by id, and their JSON.
#[derive(Default)]
pub struct Templates {
    recent: Mutex<IssuedWork>,
    /// The last list of transactions in JSON, for all templates that share it.
    transaction_list: Mutex<Option<(Arc<ChosenTransactions>, Bytes)>>,
    /// The last response with a list of transactions, and its template. Only one is kept, since it
    /// may have eight megabytes.
    full: Mutex<Option<(Arc<IssuedTemplate>, CachedResponse)>>,
}

/// A template that miners work on.
pub struct IssuedTemplate {
    /// Its id for miners.
    pub id: String,
    /// The template.
    pub template: BlockTemplate,
    /// The last response without transactions.
    response: Mutex<Option<CachedResponse>>,
}

/// A response in JSON.
struct CachedResponse {
    /// The id of the long poll in the response.
    longpoll_id: String,
    json: Bytes,
}

impl Templates {
    /// Keeps a template that pays to an address. Returns an earlier one instead if it is identical.
    pub fn insert(&self, payout: &str, template: BlockTemplate) -> Arc<IssuedTemplate> {
        lock(&self.recent).insert(payout, template)
    }

    /// Finds the template with an id, or one that differs from it only in the suggested time.
    #[must_use]
    pub fn find(&self, id: &str) -> Option<Arc<IssuedTemplate>> {
        lock(&self.recent).find(id)
    }

    /// Returns the JSON list of a template's transactions; `write` makes it the first time.
    ///
    /// # Errors
    /// As `write`.
    pub fn transaction_list<E>(
        &self,
        chosen: &Arc<ChosenTransactions>,
        write: impl FnOnce() -> Result<Bytes, E>,
    ) -> Result<Bytes, E> {
        // Other requests for the same list wait here for it.
        let mut transaction_list = lock(&self.transaction_list);
        if let Some((known, json)) = transaction_list.as_ref()
            && Arc::ptr_eq(known, chosen)
        {
            return Ok(json.clone());
        }
        let json = write()?;
        *transaction_list = Some((Arc::clone(chosen), json.clone()));
        Ok(json)
    }

    /// Returns the response with transactions for this `longpoll_id`; `write` makes it the first
    /// time.
    ///
    /// # Errors
    /// As `write`.
    pub fn full_response<E>(
        &self,
        issued: &Arc<IssuedTemplate>,
        longpoll_id: &str,
        write: impl FnOnce() -> Result<Bytes, E>,
    ) -> Result<Bytes, E> {
        let mut cached = lock(&self.full);
        if let Some((known, response)) = cached.as_ref()
            && Arc::ptr_eq(known, issued)
            && response.longpoll_id == longpoll_id
        {
            return Ok(response.json.clone());
        }
        let json = write()?;
        *cached = Some((Arc::clone(issued), CachedResponse::new(longpoll_id, &json)));
        Ok(json)
    }
}

impl IssuedTemplate {
    /// Returns the response without transactions for this `longpoll_id`; `write` makes it the first
    /// time, so all long polls for the same work share it.
    ///
    /// # Errors
    /// As `write`.
    pub fn response<E>(
        &self,
        longpoll_id: &str,
        write: impl FnOnce() -> Result<Bytes, E>,
    ) -> Result<Bytes, E> {
        // Other requests for the same response wait here for it.
        let mut cached = lock(&self.response);
        if let Some(known) = cached.as_ref()
            && known.longpoll_id == longpoll_id
        {
            return Ok(known.json.clone());
        }
        let json = write()?;
        *cached = Some(CachedResponse::new(longpoll_id, &json));
        Ok(json)
    }
}

impl CachedResponse {
    fn new(longpoll_id: &str, json: &Bytes) -> Self {
        Self {
            longpoll_id: longpoll_id.to_owned(),
            json: json.clone(),
        }
    }
}
