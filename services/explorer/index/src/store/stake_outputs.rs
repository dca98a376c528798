//! Reads stake outputs: those of an owner, a validator's delegators, and its registrations.

use synod_api::KeyHashHex;
use synod_api::node::StakeTerms;
use synod_primitives::{Amount, Height, Transaction};
use synod_seal::{DelegateHash, OwnerHash, StakeKind, StakeProgram};

use super::query::query;
use super::stake_read::{hash, key_hash, number, optional_delegate};
use super::value::Row;
use super::{Reader, StoreError, TxNumber};
use crate::stake::commissions::{BondedOutput, replay};
use crate::stake::{
    CommissionChange, CommissionRules, Delegator, KeyOwner, OwnedStake, OwnedStakeKind,
    REGISTRATION, SealedRange,
};

fn owned(row: &Row, range: &SealedRange, terms: StakeTerms) -> Result<OwnedStake, StoreError> {
    let height = TxNumber::from_column(row.try_get("tx_id")?).height();
    let (vout, delegate) = (number::<u32>(row, "vout")?, optional_delegate(row)?);
    let is_bonded = number::<i64>(row, "is_bonded")? == 1;
    let kind = match (is_bonded, delegate) {
        (false, None) => OwnedStakeKind::Remainder,
        (false, Some(_)) => OwnedStakeKind::Unbonding,
        _ if vout == REGISTRATION => OwnedStakeKind::Bond,
        _ if terms.has_liquid_votes == Some(true) => OwnedStakeKind::Vote,
        _ => OwnedStakeKind::Delegation,
    };
    let dated = DelegateHash(key_hash(row, "delegate")?.to_bytes()).release();
    let release = dated.map_or(height.saturating_add(terms.unbonding_blocks), |it| it.0);
    Ok(OwnedStake {
        kind,
        txid: hash(row, "txid")?,
        vout,
        height,
        delegate,
        amount_sat: number(row, "amount_sat")?,
        release: (!is_bonded).then(|| range.release(release)),
    })
}

fn delegator(row: &Row) -> Result<Delegator, StoreError> {
    Ok(Delegator {
        owner: key_hash(row, "owner")?,
        bonded_sat: number(row, "bonded_sat")?,
        bond_sat: number(row, "bond_sat")?,
        rewards_sat: number(row, "rewards_sat")?,
        accrued_sat: None,
        since_height: TxNumber::from_column(row.try_get("oldest")?).height(),
    })
}

fn bonded(row: &Row) -> Result<BondedOutput, StoreError> {
    let (id, raw): (i64, Vec<u8>) = (row.try_get("tx_id")?, row.try_get("raw")?);
    Ok(BondedOutput {
        number: TxNumber::from_column(id),
        transaction: Transaction::decode(&raw.into())
            .map_err(|_| StoreError::bad_row("transactions", "raw", id))?,
        vout: number(row, "vout")?,
        program: StakeProgram {
            kind: StakeKind::Bonded,
            owner: OwnerHash(key_hash(row, "owner")?.to_bytes()),
            delegate: DelegateHash(key_hash(row, "delegate")?.to_bytes()),
        },
        amount: Amount::from_sat(row.try_get("amount_sat")?),
        spent_by: row
            .try_get::<Option<i64>>("spent_by")?
            .map(TxNumber::from_column),
    })
}

/// # Errors
/// Each of them fails when the database does.
impl Reader {
    /// Lists an owner's unspent stake without its rewards, newest first.
    pub async fn owned_stake(
        &mut self,
        owner: KeyHashHex,
        terms: StakeTerms,
    ) -> Result<Vec<OwnedStake>, StoreError> {
        let range = self.sealed_range().await?;
        let sql = "SELECT tx_id, txid, vout, delegate, is_bonded, amount_sat FROM stake_outputs CROSS JOIN transactions
                   WHERE owner = $1 AND spent_by IS NULL AND transactions.id = tx_id ORDER BY tx_id DESC, vout DESC";
        let rows = query(sql)
            .bind(owner.to_bytes().to_vec())
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter().map(|row| owned(row, &range, terms)).collect()
    }

    /// Lists the owners whose stake counts for a validator, largest first.
    pub async fn delegators(
        &mut self,
        delegate: KeyHashHex,
        terms: StakeTerms,
    ) -> Result<Vec<Delegator>, StoreError> {
        let sql = "SELECT owner, min(tx_id) AS oldest, CAST(sum(amount_sat) AS BIGINT) AS bonded_sat,
                       CAST(sum(CASE vout WHEN 1 THEN amount_sat ELSE 0 END) AS BIGINT) AS bond_sat,
                       coalesce((SELECT amount_sat FROM stake_earnings WHERE delegate = $1 AND owner = own.owner), 0) AS rewards_sat
                   FROM stake_outputs AS own
                   WHERE delegate = $1 AND spent_by IS NULL AND is_bonded = 1 AND (vout = 1 OR amount_sat >= $2)
                   GROUP BY owner ORDER BY bonded_sat DESC, owner";
        let rows = query(sql)
            .bind(delegate.to_bytes().to_vec())
            .bind(terms.min_delegation_sat.to_sat().cast_signed())
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter().map(delegator).collect()
    }

    /// Lists the commissions that a validator declared from height `start` to before `end`, newest first.
    pub async fn commissions(
        &mut self,
        delegate: KeyHashHex,
        rules: CommissionRules,
        (start, end): (u32, u32),
    ) -> Result<Vec<CommissionChange>, StoreError> {
        let (mut changes, _) = self.replay_registrations(delegate, rules).await?;
        changes.retain(|change| (start..end).contains(&change.height));
        Ok(changes)
    }

    /// Returns the owner of a validator's key, if it has one.
    pub async fn key_owner(
        &mut self,
        delegate: KeyHashHex,
        rules: CommissionRules,
    ) -> Result<Option<KeyOwner>, StoreError> {
        Ok(self.replay_registrations(delegate, rules).await?.1)
    }

    async fn replay_registrations(
        &mut self,
        delegate: KeyHashHex,
        rules: CommissionRules,
    ) -> Result<(Vec<CommissionChange>, Option<KeyOwner>), StoreError> {
        let first_height = self.sealed_range().await?.first_height;
        let bootstrap_height = Height(first_height.checked_sub(1).unwrap_or(u32::MAX));
        // Delegations matter only if they precede the first registration under the amendment, whose rate they delay.
        let sql = "SELECT tx_id, raw, vout, owner, delegate, amount_sat, spent_by FROM stake_outputs CROSS JOIN transactions
                   WHERE delegate = $1 AND is_bonded = 1 AND transactions.id = tx_id AND (vout = 1 OR (
                       amount_sat >= $2 AND coalesce(spent_by, $3) >= $3 AND tx_id < (
                           SELECT min(tx_id) FROM stake_outputs WHERE delegate = $1 AND is_bonded = 1 AND vout = 1 AND tx_id >= $3)))
                   ORDER BY tx_id, vout";
        let rows = query(sql)
            .bind(delegate.to_bytes().to_vec())
            .bind(rules.terms.min_delegation_sat.to_sat().cast_signed())
            .bind(TxNumber::new(rules.amendment_height.unwrap_or(u32::MAX), 0))
            .fetch_all(&mut self.tx)
            .await?;
        let outputs = rows.iter().map(bonded).collect::<Result<Vec<_>, _>>()?;
        replay(
            DelegateHash(delegate.to_bytes()),
            &outputs,
            bootstrap_height,
            &rules,
        )
        .ok_or_else(|| StoreError::bad_row("stake_outputs", "spent_by", delegate))
    }
}
