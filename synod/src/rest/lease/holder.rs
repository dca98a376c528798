//! Which test has the network, and until when.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use synod_api::control::NetworkLease;

use crate::failure::{Exit, Failure};

/// The last lease that was given and not released. It may have expired.
#[derive(Default)]
pub(super) struct Holder(Mutex<Option<Lease>>);

struct Lease {
    id: String,
    ttl: Duration,
    ends: Instant,
}

impl Holder {
    /// Starts a lease.
    ///
    /// # Errors
    /// Another one has not expired.
    pub(super) fn take(&self, id: &str, ttl: Duration, now: Instant) -> Result<(), Failure> {
        let mut lease = self.lock();
        check_expired(lease.as_ref(), now)?;
        let (id, ends) = (id.to_owned(), now + ttl);
        *lease = Some(Lease { id, ttl, ends });
        Ok(())
    }

    /// Checks that a lease could start.
    ///
    /// # Errors
    /// Another one has not expired.
    pub(super) fn check_free(&self, now: Instant) -> Result<(), Failure> {
        check_expired(self.lock().as_ref(), now)
    }

    /// Lets a lease last for its whole time from `now`.
    ///
    /// # Errors
    /// It is not the last one.
    pub(super) fn renew(&self, id: &str, now: Instant) -> Result<NetworkLease, Failure> {
        let mut lease = self.lock();
        let lease = lease.as_mut().filter(|it| it.id == id).ok_or_else(lost)?;
        lease.ends = now + lease.ttl;
        let ttl_ms = u64::try_from(lease.ttl.as_millis()).unwrap_or(u64::MAX);
        Ok(NetworkLease::new(lease.id.clone(), ttl_ms))
    }

    /// Ends a lease.
    ///
    /// # Errors
    /// It is not the last one.
    pub(super) fn release(&self, id: &str) -> Result<(), Failure> {
        self.lock()
            .take_if(|it| it.id == id)
            .map(drop)
            .ok_or_else(lost)
    }

    fn lock(&self) -> MutexGuard<'_, Option<Lease>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn check_expired(lease: Option<&Lease>, now: Instant) -> Result<(), Failure> {
    let Some(other) = lease.filter(|it| now < it.ends) else {
        return Ok(());
    };
    let left_s = (other.ends - now).as_millis().div_ceil(1_000);
    let message = "another test is using the network";
    Err(Failure::new(Exit::Refused, "leased", message).hint(format!(
        "try again when it has ended; if that test was killed, its lease expires in {left_s} s"
    )))
}

fn lost() -> Failure {
    let message = "the lease has ended: another test took the network after it expired, or the network has restarted";
    Failure::new(Exit::Refused, "lease-lost", message)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TTL: Duration = Duration::from_secs(30);
    const MS: Duration = Duration::from_millis(1);

    fn code<T>(outcome: Result<T, Failure>) -> Option<String> {
        outcome.err().map(|it| it.code().to_owned())
    }

    #[test]
    fn a_lease_excludes_others_until_it_expires_and_is_lost_only_when_another_is_taken() {
        let (holder, start) = (Holder::default(), Instant::now());
        holder.take("first", TTL, start).expect("free");
        assert_eq!(
            code(holder.take("second", TTL, start + TTL - MS)).as_deref(),
            Some("leased")
        );
        let late = start + 2 * TTL;
        holder.renew("first", late).expect("expired, but not taken");
        assert_eq!(
            code(holder.take("second", TTL, late + TTL - MS)).as_deref(),
            Some("leased")
        );
        holder.take("second", TTL, late + TTL).expect("expired");
        assert_eq!(
            code(holder.renew("first", late + TTL)).as_deref(),
            Some("lease-lost")
        );
        assert_eq!(code(holder.release("first")).as_deref(), Some("lease-lost"));
        holder.release("second").expect("its own");
        holder.take("third", TTL, late + TTL).expect("released");
    }
}
