//! The limits of tokens, the holds that they cause, and the fees that count toward them (ADR 33).

use std::collections::HashMap;

use serde_json::json;
use sqlx::{Row as _, SqliteConnection};
use synod_api::wallet::{PayoutDecision, PayoutHold, TokenLimits};
use synod_wallet_core::bitcoin::Txid;

use super::{PayoutRow, Store, StoreError, row};
use crate::{clock::Times, request::limits::excess};

/// The most queued payouts of one limited token, so that it cannot fill the queue.
pub(crate) const MAX_TOKEN_PAYOUTS: u32 = 1000;
/// The period of a daily limit, and the default duration of a hold, in seconds.
const DAY: u32 = 24 * 3600;
const REVOKED: &str = "its token was revoked";
/// The `refusal` of a batched payout whose approval does not extend to a retry.
const OUTDATED: &str = "it was approved before its token was revoked";
const UNCAPPED: &str = "its token's limits need the queue's `max_fee_rate_sat_vb`";

/// A payout's share of the fee of a new transaction, in satoshis.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Charge {
    /// Of a batch, which excludes its earlier attempts, and of that batch with a child at the queue's maximum fee rate.
    Attempt { share: u64, allowance: Option<u64> },
    /// Of what a child or a replacement adds.
    Raise(u64),
}

impl Store {
    /// Returns whether a token with limits has requested any of some payouts.
    pub(crate) async fn is_any_limited(&self, ids: &[i64]) -> Result<bool, StoreError> {
        let query = "SELECT EXISTS (SELECT 1 FROM json_each(?) CROSS JOIN payouts ON payouts.id = value WHERE limited_by IS NOT NULL)";
        Ok(sqlx::query_scalar(query)
            .bind(json!(ids).to_string())
            .fetch_one(&mut *self.connection().await?)
            .await?)
    }

    /// Counts a fee toward the limits of some payouts. If any needs approval for it, nothing is counted, the queued ones
    /// among those are held, and all those are returned with their reasons. A dry run only returns them.
    pub(crate) async fn charge(
        &self,
        charges: &HashMap<i64, Charge>,
        is_dry_run: bool,
    ) -> Result<Vec<(i64, String)>, StoreError> {
        let query = "SELECT *, limited_by IN revoked_tokens AS is_revoked FROM payouts WHERE id IN (SELECT value FROM json_each(?)) \
            AND limited_by IS NOT NULL AND decision IS NULL ORDER BY id";
        let update = "UPDATE payouts SET charged_sat = value ->> 1, allowance_sat = value ->> 2, charged_at = ?, refusal = NULL \
            FROM json_each(?) WHERE payouts.id = value ->> 0";
        let (ids, now) = (Vec::from_iter(charges.keys().copied()), self.clock.now());
        self.write_unversioned(async |connection| {
            let rows = sqlx::query(query)
                .bind(json!(ids).to_string())
                .fetch_all(&mut *connection)
                .await?;
            let (mut used, mut fees, mut refusals) = (HashMap::new(), Vec::new(), Vec::new());
            for row in rows {
                let (id, token): (i64, String) = (row.try_get("id")?, row.try_get("limited_by")?);
                let limits: TokenLimits = row::json("payouts", "limits", &row)?;
                let (earlier, allowed): (u64, u64) = match row.try_get::<&str, _>("stage")? {
                    "queued" => (0, 0),
                    _ => (row.try_get("charged_sat")?, row.try_get("allowance_sat")?),
                };
                let (fee, allowance, obstacle) = match charges[&id] {
                    Charge::Attempt { share, allowance } => {
                        let needs_cap = limits.per_payment_sat.or(limits.per_day_sat).is_some();
                        let obstacle = if row.try_get::<bool, _>("is_revoked")? {
                            Some(REVOKED)
                        } else {
                            (needs_cap && allowance.is_none()).then_some(UNCAPPED)
                        };
                        (
                            share.max(earlier),
                            allowance.unwrap_or(0).max(allowed),
                            obstacle,
                        )
                    }
                    Charge::Raise(share) => (share + earlier, allowed, None),
                };
                let counted = fee.max(allowance);
                let mut total = match used.get(&token) {
                    Some(total) => *total,
                    None => usage(connection, &token, &ids, now).await?.signed_sat,
                };
                let cost = row.try_get::<u64, _>("amount_sat")? + counted;
                let exceeded = excess(&limits, cost, total)
                    .map(|it| format!("with up to {counted} sat of fees {it}"));
                if let Some(reason) = obstacle.map(str::to_owned).or(exceeded) {
                    refusals.push((id, reason));
                } else {
                    total += cost;
                    fees.push((id, fee, allowance));
                }
                used.insert(token, total);
            }
            if is_dry_run {
                return Ok(refusals);
            }
            for (id, reason) in &refusals {
                hold(connection, *id, reason, now).await?;
                sqlx::query("UPDATE payouts SET refusal = ? WHERE id = ? AND stage = 'batched'")
                    .bind(reason)
                    .bind(id)
                    .execute(&mut *connection)
                    .await?;
            }
            if refusals.is_empty() && !fees.is_empty() {
                sqlx::query(update)
                    .bind(now.business.cast_signed())
                    .bind(json!(fees).to_string())
                    .execute(connection)
                    .await?;
            }
            Ok(refusals)
        })
        .await
    }

    /// Returns the first payout of each batch that [`Self::charge`] has last refused, with the reason.
    pub(crate) async fn refusals(&self) -> Result<Vec<(i64, String)>, StoreError> {
        let query = "SELECT min(id), refusal FROM payouts INDEXED BY refused_payouts \
            WHERE refusal IS NOT NULL AND decision IS NULL AND stage = 'batched' GROUP BY batch";
        Ok(sqlx::query_as(query)
            .fetch_all(&mut *self.connection().await?)
            .await?)
    }

    /// Clears the refusals of a payout's batch.
    pub(crate) async fn clear_refusals(&self, id: i64) -> Result<(), StoreError> {
        let update = "UPDATE payouts SET refusal = NULL WHERE batch = (SELECT batch FROM payouts WHERE id = ?)";
        self.run(sqlx::query(update).bind(id)).await?;
        Ok(())
    }

    /// Holds what a token has queued, also if it was approved, and all that it still queues.
    ///
    /// The payouts of a token without limits get empty ones, and so are approved and rejected like any others.
    pub(crate) async fn hold_token(&self, token: &str) -> Result<(), StoreError> {
        let statements = "INSERT OR IGNORE INTO revoked_tokens VALUES (?1); \
            UPDATE payouts SET limited_by = ?1, limits = '{}' WHERE stage = 'queued' AND limited_by IS NULL \
                AND (SELECT token FROM requests WHERE request = payouts.request) = ?1; \
            UPDATE payouts SET refusal = ?2 WHERE limited_by = ?1 AND stage = 'batched' AND decision IS NOT NULL; \
            SELECT id FROM payouts WHERE limited_by = ?1 AND stage = 'queued'";
        self.write_unversioned(async |connection| {
            let ids: Vec<i64> = sqlx::query_scalar(statements)
                .bind(token)
                .bind(OUTDATED)
                .fetch_all(&mut *connection)
                .await?;
            for id in ids {
                hold(connection, id, REVOKED, self.clock.now()).await?;
            }
            Ok(())
        })
        .await
    }

    /// Returns whether [`Self::hold_token`] was called for a token.
    pub(crate) async fn is_revoked(&self, token: &str) -> Result<bool, StoreError> {
        let query = sqlx::query_scalar("SELECT ? IN revoked_tokens").bind(token);
        Ok(query.fetch_one(&mut *self.connection().await?).await?)
    }

    /// Makes the retry of a payout's batch need approval for the payouts of revoked tokens that had no limits.
    pub(crate) async fn limit_revoked(&self, payout: i64) -> Result<(), StoreError> {
        let update = "UPDATE payouts SET limits = '{}', limited_by = (SELECT token FROM requests WHERE request = payouts.request) \
            WHERE batch = (SELECT batch FROM payouts WHERE id = ?) AND limited_by IS NULL \
            AND (SELECT token FROM requests WHERE request = payouts.request) IN revoked_tokens";
        self.run(sqlx::query(update).bind(payout)).await?;
        Ok(())
    }

    /// Takes back the approvals of some payouts that precede the revocation of their tokens.
    pub(crate) async fn withdraw_approvals(&self, ids: &[i64]) -> Result<(), StoreError> {
        let update = "UPDATE payouts SET decision = NULL, refusal = NULL WHERE id IN (SELECT value FROM json_each(?)) AND refusal = ?";
        self.run(
            sqlx::query(update)
                .bind(json!(ids).to_string())
                .bind(OUTDATED),
        )
        .await?;
        Ok(())
    }

    /// Returns the tokens that have requested payouts, and whose revocation is not recorded.
    pub(crate) async fn paying_tokens(&self) -> Result<Vec<String>, StoreError> {
        let query = "SELECT DISTINCT token FROM payouts CROSS JOIN requests USING (request) \
            WHERE token IS NOT NULL AND token NOT IN revoked_tokens";
        Ok(sqlx::query_scalar(query)
            .fetch_all(&mut *self.connection().await?)
            .await?)
    }

    /// Records the first decision on a limited payout, unless it has expired or is to be cancelled. Only a held one can be rejected.
    pub(crate) async fn decide(
        &self,
        id: i64,
        decision: &PayoutDecision,
    ) -> Result<(), StoreError> {
        let update = "UPDATE payouts SET decision = ?2, hold = iif(?3, NULL, hold) \
            WHERE id = ?1 AND limited_by IS NOT NULL AND decision IS NULL \
            AND iif(hold IS NULL OR stage = 'batched', ?3, coalesce(hold ->> 'ends_at', hold ->> 'expires_at') > ?4) \
            AND (SELECT instruction FROM requests WHERE request = payouts.request) != 'cancel'";
        self.run(
            sqlx::query(update)
                .bind(id)
                .bind(json!(decision).to_string())
                .bind(decision.approved)
                .bind(self.now(|it| it.business)),
        )
        .await?;
        Ok(())
    }

    /// Returns the held payouts that have expired or were rejected, and are yet to be cancelled.
    pub(crate) async fn ended_holds(&self) -> Result<Vec<i64>, StoreError> {
        let query = "SELECT id FROM payouts CROSS JOIN requests USING (request) WHERE stage = 'queued' AND hold IS NOT NULL \
            AND instruction != 'cancel' AND (decision IS NOT NULL OR coalesce(hold ->> 'ends_at', hold ->> 'expires_at') <= ?)";
        Ok(sqlx::query_scalar(query)
            .bind(self.now(|it| it.business))
            .fetch_all(&mut *self.connection().await?)
            .await?)
    }

    /// Records what a child pays for each of some batches.
    pub(crate) async fn link_child(
        &self,
        child: Txid,
        shares: &[(Txid, u64)],
    ) -> Result<(), StoreError> {
        for (parent, fee_sat) in shares {
            self.run(
                sqlx::query("REPLACE INTO fee_children (parent, child, fee_sat) VALUES (?, ?, ?)")
                    .bind(&parent[..])
                    .bind(&child[..])
                    .bind(fee_sat.cast_signed()),
            )
            .await?;
        }
        Ok(())
    }

    /// Returns the children that were built for a batch, each with what it pays for that batch.
    pub(crate) async fn fee_children(
        &self,
        parent: Txid,
    ) -> Result<HashMap<Txid, u64>, StoreError> {
        let query = sqlx::query_as("SELECT child, fee_sat FROM fee_children WHERE parent = ?")
            .bind(&parent[..]);
        let rows: Vec<(Vec<u8>, u64)> = query.fetch_all(&mut *self.connection().await?).await?;
        rows.iter()
            .map(|(child, fee)| Ok((row::hash("fee_children", "child", child)?, *fee)))
            .collect()
    }
}

/// What a token has used of its limits.
#[derive(Debug, Default)]
pub(super) struct Usage {
    /// The number of its queued payouts, including held ones.
    pub(super) queued: u32,
    /// The amount of those that need no approval.
    queued_sat: u64,
    /// The cost of its payouts for which anything was signed without approval in the last 24 hours.
    signed_sat: u64,
    is_revoked: bool,
}

/// Returns the usage of a new payout's token; without limits, only whether it was revoked.
pub(super) async fn usage_before(
    connection: &mut SqliteConnection,
    payout: &PayoutRow,
    now: Times,
) -> Result<Usage, StoreError> {
    match (&payout.limits, &payout.request.token) {
        (Some(_), Some(token)) => usage(connection, &token.id, &[], now).await,
        (None, Some(token)) => {
            let query = sqlx::query_scalar("SELECT ? IN revoked_tokens").bind(&token.id);
            Ok(Usage {
                is_revoked: query.fetch_one(connection).await?,
                ..Usage::default()
            })
        }
        (_, None) => Ok(Usage::default()),
    }
}

/// Applies its token's limits to a payout, in the transaction that has inserted it. Its fee is not known yet.
pub(super) async fn apply_limits(
    connection: &mut SqliteConnection,
    payout: &PayoutRow,
    usage: &Usage,
    now: Times,
) -> Result<Option<PayoutHold>, StoreError> {
    let limits = payout.limits.clone();
    let limits = limits.or_else(|| usage.is_revoked.then(TokenLimits::default));
    let (Some(mut limits), Some(token)) = (limits, &payout.request.token) else {
        return Ok(None);
    };
    let used = usage.queued_sat + usage.signed_sat;
    let reason = match limits.addresses.take() {
        _ if usage.is_revoked => Some(REVOKED.to_owned()),
        Some(allowed) if !allowed.contains(&payout.address.to_string()) => {
            Some("its token may not pay this address".to_owned())
        }
        _ => excess(&limits, payout.amount.to_sat(), used),
    };
    sqlx::query("UPDATE payouts SET limited_by = ?, limits = ?, charged_at = ? WHERE id = ?")
        .bind(&token.id)
        .bind(json!(limits).to_string())
        .bind(now.business.cast_signed())
        .bind(payout.id)
        .execute(&mut *connection)
        .await?;
    match reason {
        Some(reason) => hold(connection, payout.id, &reason, now).await,
        None => Ok(None),
    }
}

/// Returns a token's usage without some signed payouts. Single payouts are read only for the hour in which the period begins.
async fn usage(
    connection: &mut SqliteConnection,
    token: &str,
    except: &[i64],
    now: Times,
) -> Result<Usage, StoreError> {
    let query = "SELECT coalesce(sum(count), 0), coalesce(sum(sat), 0), \
        (SELECT coalesce(sum(sat), 0) FROM token_usage WHERE token = ?1 AND hour > ?2 / 3600) \
        + (SELECT coalesce(sum(sat), 0) FROM token_charges \
           WHERE token = ?1 AND stage = 'batched' AND charged_at >= ?2 AND charged_at < (?2 / 3600 + 1) * 3600) \
        - (SELECT coalesce(sum(sat), 0) FROM json_each(?3) CROSS JOIN token_charges ON token_charges.id = value \
           WHERE token = ?1 AND stage = 'batched' AND charged_at >= ?2), \
        ?1 IN revoked_tokens FROM token_usage WHERE token = ?1 AND hour = -1";
    let (queued, queued_sat, signed_sat, is_revoked): (u32, u64, u64, bool) = sqlx::query_as(query)
        .bind(token)
        .bind((now.business + 1).saturating_sub(DAY.into()).cast_signed())
        .bind(json!(except).to_string())
        .fetch_one(connection)
        .await?;
    Ok(Usage {
        queued,
        queued_sat,
        signed_sat,
        is_revoked,
    })
}

/// Holds a payout if it is queued. One that is held keeps its expiry, and a rejection.
///
/// `expires_at` is shown, and `ends_at` is the business time that decides. Holds of earlier releases have only the first.
async fn hold(
    connection: &mut SqliteConnection,
    id: i64,
    reason: &str,
    now: Times,
) -> Result<Option<PayoutHold>, StoreError> {
    let update = "UPDATE payouts SET decision = iif(hold IS NULL, NULL, decision), hold = json_object('reason', ?1, \
        'expires_at', coalesce(hold ->> 'expires_at', ?2 + coalesce(limits ->> 'hold_s', ?4)), \
        'ends_at', coalesce(hold ->> 'ends_at', hold ->> 'expires_at', ?3 + coalesce(limits ->> 'hold_s', ?4))) \
        WHERE id = ?5 AND stage = 'queued' RETURNING hold";
    let rows = sqlx::query(update)
        .bind(reason)
        .bind(now.network.cast_signed())
        .bind(now.business.cast_signed())
        .bind(DAY)
        .bind(id)
        .fetch_all(connection)
        .await?;
    rows.first()
        .map(|it| row::json("payouts", "hold", it))
        .transpose()
}
