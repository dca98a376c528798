//! A retired wallet issues no receiving address. It still syncs and spends, since payers may use the addresses that they have.

use crate::hot::{HotError, HotWallet};

/// # Errors
/// When the database fails.
impl HotWallet {
    /// Returns the name of the wallet that has replaced this one, if it is retired.
    pub async fn successor(&self) -> Result<Option<String>, HotError> {
        Ok(self.store.successor().await?)
    }

    /// Retires the wallet in favor of another, or with `None` puts it back into use.
    pub async fn set_successor(&self, name: Option<&str>) -> Result<(), HotError> {
        Ok(self.store.set_successor(name).await?)
    }

    /// Fails with [`HotError::Retired`] if the wallet must not be paid any more.
    pub async fn check_not_retired(&self) -> Result<(), HotError> {
        match self.successor().await? {
            Some(successor) => Err(HotError::Retired(self.name.clone(), successor)),
            None => Ok(()),
        }
    }
}
