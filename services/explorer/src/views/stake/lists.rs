//! The lists of a validator and of an owner.

use std::collections::HashMap;

use synod_api::KeyHashHex;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::stake::{
    CommissionChange, CommissionRules, Delegator, DelegatorReward, IncomePeriod, MissedSlot,
    OwnedStake, StakeEvent, Staker, ValidatorBlock, Window,
};
use synod_seal::{OwnerHash, StakeProgram};
use synod_service::page::Page;

use super::History;
use crate::views::Views;
use crate::views::filter::Dates;
use crate::views::paging::{BATCH, Batches};
use crate::views::scripts::address_of;

type Read<T> = Result<T, ExploreError>;

/// What a validator's delegators have accrued, by the address of their rewards.
pub(crate) struct Accrued(Option<HashMap<String, u64>>);

impl Accrued {
    /// Asks the node. Call it before the history is opened, so that no database connection waits.
    pub(crate) async fn read(explorer: &Views, delegate: KeyHashHex) -> Self {
        let pool = explorer.state.node.accrued_by_delegators(delegate).await;
        Self(pool.map(|pool| {
            pool.accounts
                .into_iter()
                .map(|it| (it.address, it.amount_sat.to_sat()))
                .collect()
        }))
    }

    fn of(&self, owner: KeyHashHex) -> Option<u64> {
        let accounts = self.0.as_ref()?;
        let address = address_of(
            StakeProgram::reward(OwnerHash(owner.to_bytes()))
                .script()
                .as_bytes(),
        )?;
        Some(accounts.get(&address).copied().unwrap_or(0))
    }
}

impl History {
    pub(crate) fn tip_height(&self) -> u32 {
        self.snapshot.tip.height
    }

    /// Restricts a page to a period.
    pub(crate) async fn restrict(&mut self, window: Window, dates: &Dates) -> Read<Window> {
        Ok(Window {
            heights: self.heights(dates).await?,
            ..window
        })
    }

    pub(crate) async fn heights(&mut self, dates: &Dates) -> Read<(u32, u32)> {
        dates.heights(&mut self.snapshot).await
    }

    pub(crate) async fn blocks(
        &mut self,
        delegate: KeyHashHex,
        window: Window,
    ) -> Read<Page<ValidatorBlock>> {
        Ok(self
            .snapshot
            .reader
            .validator_blocks(delegate, window)
            .await?)
    }

    pub(crate) async fn missed_slots(
        &mut self,
        delegate: KeyHashHex,
        window: Window,
    ) -> Read<Page<MissedSlot>> {
        Ok(self.snapshot.reader.missed_slots(delegate, window).await?)
    }

    pub(crate) async fn slashings(
        &mut self,
        delegate: KeyHashHex,
        window: Window,
    ) -> Read<Page<StakeEvent>> {
        Ok(self.snapshot.reader.slashings(delegate, window).await?)
    }

    pub(crate) async fn events(
        &mut self,
        staker: Staker,
        window: Window,
    ) -> Read<Page<StakeEvent>> {
        Ok(self.snapshot.reader.stake_events(staker, window).await?)
    }

    pub(crate) async fn rewards(
        &mut self,
        owner: KeyHashHex,
        window: Window,
    ) -> Read<Page<DelegatorReward>> {
        Ok(self
            .snapshot
            .reader
            .delegator_rewards(owner, self.reward_blocks, window)
            .await?)
    }

    pub(crate) async fn income(
        &mut self,
        staker: Staker,
        heights: (u32, u32),
    ) -> Read<Vec<IncomePeriod>> {
        Ok(self.snapshot.reader.income(staker, heights).await?)
    }

    pub(crate) async fn commissions(
        &mut self,
        delegate: KeyHashHex,
        rules: CommissionRules,
        heights: (u32, u32),
    ) -> Read<Vec<CommissionChange>> {
        Ok(self
            .snapshot
            .reader
            .commissions(delegate, rules, heights)
            .await?)
    }

    pub(crate) async fn outputs(&mut self, owner: KeyHashHex) -> Read<Vec<OwnedStake>> {
        Ok(self.snapshot.reader.owned_stake(owner, self.terms).await?)
    }

    pub(crate) async fn delegators(
        &mut self,
        delegate: KeyHashHex,
        accrued: &Accrued,
    ) -> Read<Vec<Delegator>> {
        let mut delegators = self
            .snapshot
            .reader
            .delegators(delegate, self.terms)
            .await?;
        for delegator in &mut delegators {
            delegator.accrued_sat = accrued.of(delegator.owner);
        }
        Ok(delegators)
    }

    /// Reads all pages of a list in a period.
    pub(crate) async fn all<R, F>(
        mut self,
        explorer: &Views,
        dates: &Dates,
        read: impl Fn(Self, Window) -> F + Send + Sync + 'static,
    ) -> Read<Batches<R>>
    where
        R: Send + 'static,
        F: Future<Output = Read<Page<R>>> + Send + 'static,
    {
        let first = self
            .restrict(Window::new(None, BATCH as usize), dates)
            .await?;
        let Self {
            snapshot,
            terms,
            reward_blocks,
        } = self;
        let batch = move |snapshot: Snapshot, window: Window| {
            let page = read(
                Self {
                    snapshot,
                    terms,
                    reward_blocks,
                },
                window,
            );
            async move {
                let page = page.await?;
                let cursor = page.next_cursor.and_then(|cursor| cursor.parse().ok());
                Ok((page.items, cursor.map(|_| Window { cursor, ..window })))
            }
        };
        Batches::read(explorer, (snapshot, first), batch).await
    }
}
