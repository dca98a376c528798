//! Hands out receiving addresses, skipping those that may have been handed out before.

use synod_wallet_core::{
    bdk_wallet::KeychainKind, bitcoin::Address, labels::LabelKind, psbt::KeychainPosition,
    wallet::IndexedAddress,
};
use synod_wallet_rules::decide::{IssueAddress, Permit};

use crate::hot::{HotError, HotWallet, LockedWallet, PayoutError, RecentWallet};

/// How many addresses past the revealed ones are searched for labels. An import of labels looks equally far.
const LABEL_SEARCH: u32 = 1000;
/// The most addresses that one request skips. Each is derived, stored and watched.
const MAX_SKIPPED: u32 = 10_000;

impl HotWallet {
    /// Reveals a receiving address that has no label and is new on every network; it is durable before it is returned.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn new_address(&self) -> Result<IndexedAddress, HotError> {
        self.check_not_retired().await?;
        let mut locked = self.lock_recent().await?;
        let permit = self.permits().issue_address(&locked).await?;
        let new = self.reveal_address(&permit, &mut locked).await?;
        self.save(&mut locked).await?;
        Ok(new)
    }

    /// As [`Self::new_address`], without saving the address.
    pub(in crate::hot) async fn reveal_address(
        &self,
        _permit: &Permit<IssueAddress>,
        locked: &mut LockedWallet<'_, RecentWallet>,
    ) -> Result<IndexedAddress, HotError> {
        self.check_not_retired().await?;
        let elsewhere = self.store.revealed_elsewhere().await?;
        let mut new = locked.edit().new_address();
        while Some(new.index) <= elsewhere || self.label(&new.address.to_string()).await?.is_some()
        {
            new = locked.edit().new_address();
        }
        Ok(new)
    }

    /// Returns the first receiving address without a payment or label, which may have been issued; it is durable before it is returned.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn unused_address(&self) -> Result<IndexedAddress, HotError> {
        self.check_not_retired().await?;
        let mut locked = self.lock_recent().await?;
        let mut candidates = Vec::from_iter(
            locked
                .wallet()
                .unused_addresses()
                .map(|it| it.address.to_string()),
        );
        let mut labels = self.store.find_labels(&candidates).await?;
        let address = loop {
            let address = locked
                .edit()
                .unused_address(|it| labels.contains_key(&it.to_string()));
            // An address that was not revealed before can have a label too.
            candidates = vec![address.address.to_string()];
            match self.store.find_labels(&candidates).await?.pop_first() {
                Some((taken, label)) => labels.insert(taken, label),
                None => break address,
            };
        };
        self.save(&mut locked).await?;
        Ok(address)
    }

    /// Returns one address until it has a payment or a label, and then a new one. It is never one that was issued otherwise, or
    /// that the wallet's name stands for.
    ///
    /// # Errors
    /// As [`Self::new_address`].
    pub async fn unused_address_for_payer(&self) -> Result<IndexedAddress, HotError> {
        self.check_not_retired().await?;
        self.reserve_first_address().await?;
        let mut locked = self.lock_recent().await?;
        let permit = self.permits().issue_address(&locked).await?;
        let index = self.store.spare_address().await?;
        let spare = index.and_then(|index| {
            let address = self
                .descriptors
                .address_at(KeychainKind::External, index)
                .ok()?;
            let mut unused = locked.wallet().unused_addresses();
            unused.find(|it| it.address == address)
        });
        if let Some(spare) = spare
            && self.label(&spare.address.to_string()).await?.is_none()
        {
            return Ok(spare);
        }
        let mut new = self.reveal_address(&permit, &mut locked).await?;
        if new.index == 0 {
            new = self.reveal_address(&permit, &mut locked).await?;
        }
        self.save(&mut locked).await?;
        self.store.set_spare_address(new.index).await?;
        Ok(new)
    }

    /// Returns the key of one of the wallet's addresses.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn position_of(
        &self,
        address: &Address,
    ) -> Result<Option<KeychainPosition>, HotError> {
        let found = self
            .read_recent(|it| it.key_of(&address.script_pubkey()))
            .await?;
        Ok(found.map(|(position, _)| position))
    }

    /// Records that another copy of the wallet may have handed out addresses, as after a restore or an import.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn mark_used_elsewhere(&self) -> Result<(), HotError> {
        let is_unused = self.read_recent(RecentWallet::revealed).await?.external == 0;
        self.note_other_copy(is_unused).await
    }

    /// A wallet that has addresses already knows what became of its first one.
    async fn note_other_copy(&self, is_unused: bool) -> Result<(), HotError> {
        self.raise_gap_limit().await?;
        if is_unused {
            self.store.mark_first_address_unknown().await?;
        }
        Ok(())
    }

    /// Returns whether a payer was given the first address, to which payments by the wallet's name go; `None` if the keys come
    /// from elsewhere. Only stored wallets have `Some(true)`, since that address is never issued.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn is_first_address_issued(&self) -> Result<Option<bool>, HotError> {
        Ok(self.store.is_first_address_issued().await?)
    }

    /// Records that no payer has the first address if no address is in use yet, and returns whether that is so.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn reserve_first_address(&self) -> Result<bool, HotError> {
        let is_unused = self.read_recent(RecentWallet::revealed).await?.external == 0
            && self.store.revealed_elsewhere().await?.is_none();
        if is_unused {
            self.store.mark_first_address_reserved().await?;
        }
        Ok(is_unused)
    }

    /// Records that the receiving addresses below an index may have been issued, which a restored wallet cannot know.
    ///
    /// # Errors
    /// When the index is too far ahead, or the database fails.
    pub async fn resume_addresses(&self, index: u32) -> Result<(), HotError> {
        let limit = self.read_recent(RecentWallet::revealed).await?.external + MAX_SKIPPED;
        if index > limit {
            return Err(PayoutError::AddressIndex(limit).into());
        }
        self.skip_addresses(index).await?;
        Ok(self.store.mark_addresses_known().await?)
    }

    /// Marks the first `count` receiving addresses as handed out.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn skip_addresses(&self, count: u32) -> Result<(), HotError> {
        let mut locked = self.lock_recent().await?;
        if count > 0 && locked.wallet().revealed().external == 0 {
            self.note_other_copy(true).await?;
        }
        for _ in locked.wallet().revealed().external..count {
            locked.edit().new_address();
        }
        self.save(&mut locked).await
    }

    /// Marks the addresses up to the last labelled one as handed out: wallets hand them out in order.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn skip_labelled_addresses(&self) -> Result<(), HotError> {
        // Speed: deriving the addresses takes longer than the rest of a command. Labels of addresses sort first.
        let first = self.store.labels_from(("", ""), 1).await?;
        if !first.iter().any(|it| it.kind == LabelKind::Addr) {
            return Ok(());
        }
        let next = self.read_recent(RecentWallet::revealed).await?.external;
        let addresses = Vec::from_iter((next..next.saturating_add(LABEL_SEARCH)).map_while(
            |index| {
                let address = self.descriptors.address_at(KeychainKind::External, index);
                Some(address.ok()?.to_string())
            },
        ));
        let labels = self.store.find_labels(&addresses).await?;
        let labelled = (next..)
            .zip(&addresses)
            .filter(|(_, it)| labels.contains_key(*it));
        let count = labelled.map(|(index, _)| index + 1).max().unwrap_or(next);
        self.skip_addresses(count).await
    }
}
