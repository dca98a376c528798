//! Decides which templates are kept, so that no miner's requests expire the work of another.

use std::cmp::Reverse;
use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex};

use synod_node_core::BlockTemplate;
use synod_primitives::Height;

use super::IssuedTemplate;

/// The limit for the [`cost`] of all templates: about 16,000 empty or 250 full ones. Above it, the address with the
/// most templates loses its oldest.
const MAX_COST: u64 = 64 << 20;
/// How many of the last templates outlive their tip.
const MAX_STALE: u64 = 64;

/// The templates of each payout address, oldest first, with their serial numbers.
#[derive(Default)]
pub(super) struct IssuedWork {
    by_payout: HashMap<String, VecDeque<(u64, Arc<IssuedTemplate>)>>,
    count: u64,
    cost: u64,
    height: Height,
}

impl IssuedWork {
    pub(super) fn insert(&mut self, payout: &str, template: BlockTemplate) -> Arc<IssuedTemplate> {
        if template.height != self.height {
            self.height = template.height;
            self.drop_stale();
        }
        let own = self.by_payout.entry(payout.to_owned()).or_default();
        if let Some((number, last)) = own.back_mut()
            && last.template.is_same_work(&template)
        {
            if last.template.time != template.time {
                *last = issue(*number, template);
            }
            return Arc::clone(last);
        }
        self.count += 1;
        self.cost += cost(&template);
        let issued = issue(self.count, template);
        own.push_back((self.count, Arc::clone(&issued)));
        while self.cost > MAX_COST && self.evict().is_some() {}
        issued
    }

    pub(super) fn find(&self, id: &str) -> Option<Arc<IssuedTemplate>> {
        let without_time = &id[..=id.rfind('-')?];
        let number: u64 = without_time.split('-').nth(1)?.parse().ok()?;
        let (_, issued) = self
            .by_payout
            .values()
            .flatten()
            .find(|(it, _)| *it == number)?;
        issued
            .id
            .starts_with(without_time)
            .then(|| Arc::clone(issued))
    }

    fn drop_stale(&mut self) {
        self.by_payout.retain(|_, own| {
            own.retain(|(number, it)| {
                it.template.height >= self.height || number + MAX_STALE > self.count
            });
            !own.is_empty()
        });
        self.cost = self
            .by_payout
            .values()
            .flatten()
            .map(|(_, it)| cost(&it.template))
            .sum();
    }

    fn evict(&mut self) -> Option<()> {
        let all = self.by_payout.iter_mut();
        let (payout, own) =
            all.max_by_key(|(_, own)| (own.len(), Reverse(own.front().map(|it| it.0))))?;
        self.cost -= cost(&own.pop_front()?.1.template);
        if own.is_empty() {
            let payout = payout.clone();
            self.by_payout.remove(&payout);
        }
        Some(())
    }
}

/// The id ends with the time, since miners adopt a template only if its id is new.
fn issue(number: u64, template: BlockTemplate) -> Arc<IssuedTemplate> {
    let tip = template.previous_block_hash.to_string();
    Arc::new(IssuedTemplate {
        id: format!("{}-{number}-{}", &tip[tip.len() - 8..], template.time),
        template,
        response: Mutex::new(None),
    })
}

/// Estimates the bytes of a template without its transactions, which it shares with the mempool.
fn cost(template: &BlockTemplate) -> u64 {
    4096 + template.chosen.weight / 16
}

#[cfg(test)]
mod tests {
    use synod_node_core::{ChosenTransactions, TemplateParts};
    use synod_primitives::{Amount, BlockHash, CompactTarget, Script};

    use super::*;

    /// A full block, from a mempool that has changed since the last one.
    fn full(height: u32) -> BlockTemplate {
        let mut chosen = ChosenTransactions::default();
        chosen.weight = 4_000_000;
        BlockTemplate::new(TemplateParts {
            height: Height(height),
            previous_block_hash: BlockHash::ZERO,
            bits: CompactTarget(0x207f_ffff),
            time: 0,
            min_time: 0,
            fixed_time: None,
            subsidy: Amount::ZERO,
            payout: Script::new(Vec::new()),
            fixed_outputs: Vec::new(),
            chain_id: None,
            has_witness_commitment: true,
            chosen: Arc::new(chosen),
        })
    }

    #[test]
    fn each_of_100_miners_keeps_its_last_template_while_a_full_mempool_changes() {
        let mut work = IssuedWork::default();
        let slow = work.insert("slow", full(1));
        let polls = (0..3000).map(|poll| work.insert(&(poll % 100).to_string(), full(1)));
        let issued: Vec<_> = polls.collect();
        assert!(work.find(&slow.id).is_some());
        assert!(issued[2900..].iter().all(|it| work.find(&it.id).is_some()));
        assert!(work.find(&issued[0].id).is_none() && work.cost <= MAX_COST);
        work.insert("slow", full(2));
        assert!(work.find(&slow.id).is_none());
    }

    #[test]
    fn templates_that_differ_only_in_time_share_an_entry() {
        let (mut work, mut template) = (IssuedWork::default(), full(1));
        let first = work.insert("pool", template.clone());
        for time in 1..1000 {
            template.time = time;
            let issued = work.insert("pool", template.clone());
            assert!(issued.template.time == time && issued.id != first.id);
        }
        assert!(work.find(&first.id).is_some());
        for unknown in ["", "-", "00000000-1", "00000000-2-0", "ffffffff-1-0"] {
            assert!(work.find(unknown).is_none(), "{unknown}");
        }
    }
}
