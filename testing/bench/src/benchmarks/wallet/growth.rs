//! What a request costs a busy wallet, against what it costs a quiet one.

use std::iter::zip;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::{
    AMOUNT_SAT, MANUAL_MINING, PASSPHRASE, PAYMENTS_PER_BLOCK, Shop, recipient, with_token,
};
use crate::benchmarks::{PAYOUT, Workload};
use crate::http::Call;
use crate::programs::{Programs, TICKS_PER_SECOND, cpu_seconds, scratch, stop};
use crate::stats::{Table, grouped};

pub(crate) const METHOD: &str = "Each row measures the same request before and after a wallet becomes busy, as CPU time of a whole durable `synod up`.\n\
A deposit includes the sender's payment and a read of the account events. Each figure is the median of several samples.";

/// The most recipients of a payment, and the most queued payouts of a limited token.
const BATCH: u32 = 1000;
/// The confirmations that settle a deposit.
const SETTLED: u32 = 6;
/// How many payouts or reads a sample has in place of one payment.
const CHEAP_REQUESTS: u32 = 20;

pub(crate) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    let (size, data) = (&workload.size, scratch()?);
    let shop = Shop::start(programs.command("synod"), data.path(), MANUAL_MINING)?;
    let mut growth = Growth {
        shop: &shop,
        table,
        samples: size.repeats,
        repeats: size.timed_payments.min(PAYMENTS_PER_BLOCK),
    };
    growth.withdrawals(size.deposits.min(100))?;
    growth.payouts(size.deposits / 2)?;
    growth.deposits(size.deposits)?;
    growth.coins(size.deposits * 5)?;
    stop(shop.process)
}

struct Growth<'a> {
    shop: &'a Shop,
    table: &'a mut Table,
    /// How often each figure is measured. One sample has few ticks of CPU time, and may include a checkpoint.
    samples: usize,
    /// The payments of a sample.
    repeats: u32,
}

impl Growth<'_> {
    fn withdrawals(&mut self, count: u32) -> Result<()> {
        let address = self.create("payer")?;
        let row = format!("deposit, with {count} pending withdrawals against none");
        for _ in 0..self.samples {
            self.fund(&address, count)?;
            let quiet = self.deposit_ms("payer", &address)?;
            self.cpu_ms(&[self.payment("payer", PAYOUT)?], count)?;
            let busy = self.deposit_ms("payer", &address)?;
            self.add(&row, [(quiet, busy)]);
        }
        Ok(())
    }

    fn payouts(&mut self, count: u32) -> Result<()> {
        let (shop, timed) = (self.shop, CHEAP_REQUESTS * self.repeats);
        let settings = json!({"paused": true, "max_fee_rate_sat_vb": 50});
        self.send(&shop.post("/shop/payout-queue", &settings)?.into_put())?;
        let token = json!({"scope": "spend", "limits": {"per_day_sat": 4_000_000_000_u64}});
        let token = self.send(&shop.post("/shop/tokens", &token)?)?;
        let payout = || shop.post("/shop/payouts", &recipient());
        let limited = [with_token(
            payout()?,
            token["token"].as_str().context("no token")?,
        )?];
        let flush = shop.post("/shop/payout-queue/flush", &json!({}))?;
        let batch_ms = |calls: &[Call], times: u32| -> Result<f64> {
            let cost = self.cpu_ms(calls, times)?;
            self.send(&flush)?;
            shop.mine()?;
            Ok(cost)
        };
        for done in (0..count).step_by(BATCH as usize) {
            batch_ms(&limited, BATCH.min(count - done))?;
        }
        let pairs =
            self.sample(|| Ok((batch_ms(&[payout()?], timed)?, batch_ms(&limited, timed)?)))?;
        self.add(
            &format!(
                "payout, after {} of a limited token against the operator's",
                grouped(count)
            ),
            pairs,
        );
        Ok(())
    }

    fn deposits(&mut self, count: u32) -> Result<()> {
        let address = self.create("till")?;
        let (deposit, page) = (
            [self.payment("shop", &address)?],
            [self.shop.get("/till/coins")?],
        );
        let page_ms = |added: u32| -> Result<Vec<f64>> {
            for done in (0..added).step_by(PAYMENTS_PER_BLOCK as usize) {
                self.cpu_ms(&deposit, PAYMENTS_PER_BLOCK.min(added - done))?;
                self.shop.mine()?;
                // One request that indexes all deposits could time out.
                if done.is_multiple_of(BATCH) {
                    self.shop.read("/till/account-events?limit=1")?;
                }
            }
            self.settle()?;
            self.cpu_ms(&page, 2)?;
            self.sample(|| self.cpu_ms(&page, CHEAP_REQUESTS * self.repeats))
        };
        let (quiet, busy) = (page_ms(count / 10)?, page_ms(count - count / 10)?);
        let count = grouped(count);
        self.add(
            &format!("page of coins, with {count} against a tenth"),
            zip(quiet, busy),
        );
        let quiet = self.sample(|| self.deposit_ms("till", &address))?;
        self.shop.read(&format!("/till/addresses/{address}"))?;
        let busy = self.sample(|| self.deposit_ms("till", &address))?;
        self.add(
            &format!("deposit after {count} others, with an address lookup against without"),
            zip(quiet, busy),
        );
        Ok(())
    }

    fn coins(&mut self, count: u32) -> Result<()> {
        let (address, few) = (self.create("vault")?, count.div_ceil(100));
        let payment = [self.payment("vault", PAYOUT)?];
        let funded_ms = |added: u32| -> Result<Vec<f64>> {
            self.fund(&address, added)?;
            self.sample(|| self.payment_ms(&payment))
        };
        let (quiet, busy) = (funded_ms(few)?, funded_ms(count - few)?);
        self.add(
            &format!(
                "payment, with {} coins against {}",
                grouped(count),
                grouped(few)
            ),
            zip(quiet, busy),
        );
        Ok(())
    }

    /// Creates a wallet, and returns its first address.
    fn create(&self, name: &str) -> Result<String> {
        let wallet = self.send(
            &self
                .shop
                .post("", &json!({"name": name, "passphrase": PASSPHRASE}))?,
        )?;
        Ok(wallet["first_address"]
            .as_str()
            .context("no address")?
            .to_owned())
    }

    /// Pays settled coins of different amounts to an address. Each is good for about four payments.
    fn fund(&self, address: &str, coins: u32) -> Result<()> {
        // A payment hashes the transactions of its coins, so these have the same size in a small and a large wallet.
        const OUTPUTS: u32 = 100;
        for done in (0..coins).step_by(OUTPUTS as usize) {
            let outputs = (done..coins.min(done + OUTPUTS)).map(|it| json!({"address": address, "amount_sat": 4 * AMOUNT_SAT + u64::from(it) % AMOUNT_SAT}));
            let body = json!({"recipients": Vec::from_iter(outputs)});
            self.send(&self.shop.post("/shop/payments", &body)?)?;
            self.shop.mine()?;
        }
        self.settle()
    }

    fn settle(&self) -> Result<()> {
        (0..SETTLED).try_for_each(|_| self.shop.mine())
    }

    fn payment(&self, wallet: &str, address: &str) -> Result<Call> {
        let body = json!({"recipients": [{"address": address, "amount_sat": AMOUNT_SAT}]});
        self.shop.post(&format!("/{wallet}/payments"), &body)
    }

    fn deposit_ms(&self, wallet: &str, address: &str) -> Result<f64> {
        let events = self
            .shop
            .get(&format!("/{wallet}/account-events?limit=1"))?;
        self.payment_ms(&[self.payment("shop", address)?, events])
    }

    /// Returns the CPU time of calls that make one payment, and then settles all payments.
    fn payment_ms(&self, calls: &[Call]) -> Result<f64> {
        // The first repetition syncs and indexes all that has happened before.
        self.cpu_ms(calls, 1)?;
        let cost = self.cpu_ms(calls, self.repeats)?;
        self.settle()?;
        Ok(cost)
    }

    fn sample<T>(&self, measure: impl Fn() -> Result<T>) -> Result<Vec<T>> {
        (0..self.samples).map(|_| measure()).collect()
    }

    fn send(&self, call: &Call) -> Result<Value> {
        Ok(serde_json::from_slice(&self.shop.client()?.send(call)?)?)
    }

    /// Repeats some calls, and returns the CPU time of one repetition. All together count as at least one tick.
    fn cpu_ms(&self, calls: &[Call], times: u32) -> Result<f64> {
        let (mut client, before) = (self.shop.client()?, cpu_seconds(&self.shop.process)?);
        for call in (0..times).flat_map(|_| calls) {
            client.send(call)?;
        }
        let used = cpu_seconds(&self.shop.process)? - before;
        Ok(used.max(1.0 / TICKS_PER_SECOND) * 1e3 / f64::from(times))
    }

    fn add(&mut self, row: &str, pairs: impl IntoIterator<Item = (f64, f64)>) {
        for (quiet_ms, busy_ms) in pairs {
            self.table.add(row, "quiet, ms", quiet_ms);
            self.table.add(row, "busy, ms", busy_ms);
            self.table.add(row, "ratio", busy_ms / quiet_ms);
        }
    }
}
