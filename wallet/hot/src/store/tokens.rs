//! The list of the tokens that may do more than read. Their secrets are in a file of the service.

use serde_json::json;
use synod_wallet_rules::decide::UseToken;

use super::{Store, StoreError};

impl Store {
    pub(crate) async fn token(&self, id: &str) -> Result<UseToken, StoreError> {
        let query = "SELECT EXISTS (SELECT 1 FROM tokens WHERE token = ? AND state = 'valid')";
        let is_listed = sqlx::query_scalar(query).bind(id);
        let is_listed = is_listed
            .fetch_one(&mut *self.main().connection().await?)
            .await?;
        Ok(UseToken {
            is_listed,
            is_revoked: self.is_revoked(id).await?,
        })
    }

    /// Lists a token as valid, unless it is known.
    pub(crate) async fn add_token(&self, id: &str) -> Result<(), StoreError> {
        let insert = sqlx::query("INSERT OR IGNORE INTO tokens VALUES (?, 'valid')").bind(id);
        self.main().run(insert).await.map(drop)
    }

    pub(crate) async fn list_token(&self, id: &str) -> Result<(), StoreError> {
        let replace = sqlx::query("REPLACE INTO tokens VALUES (?, 'valid')").bind(id);
        self.main().run(replace).await.map(drop)
    }

    pub(crate) async fn unlist_token(&self, id: &str) -> Result<(), StoreError> {
        let replace = sqlx::query("REPLACE INTO tokens VALUES (?, 'removed')").bind(id);
        self.main().run(replace).await.map(drop)
    }

    /// Lists the tokens of a wallet from before there was a list, once. Those that wait for a confirmation are suspended.
    pub(crate) async fn adopt_tokens(&self, ids: &[&str]) -> Result<(), StoreError> {
        let query = sqlx::query_scalar("SELECT adopts_tokens FROM key_use");
        let is_due: bool = query
            .fetch_one(&mut *self.main().connection().await?)
            .await?;
        if !is_due {
            return Ok(());
        }
        let query = "SELECT json_group_object(value, is_reconciling AND value NOT IN (SELECT id FROM confirmations WHERE kind = 'token')) \
             FROM json_each(?), restore";
        let query = sqlx::query_scalar(query).bind(json!(ids).to_string());
        let waiting: String = query.fetch_one(&mut *self.connection().await?).await?;
        let insert = "INSERT OR IGNORE INTO tokens SELECT key, iif(value OR lacks_index, 'suspended', 'valid') FROM json_each(?), key_use WHERE adopts_tokens; \
             UPDATE key_use SET adopts_tokens = 0";
        self.main()
            .run(sqlx::query(insert).bind(waiting))
            .await
            .map(drop)
    }
}
