use std::sync::Arc;

use synod_primitives::{Amount, OutPoint, Script, Transaction, TxIn, TxOut, Witness};

use super::*;
use crate::pool::PoolEntry;

fn entry(prevout: OutPoint, fee_sat: i64, padding: usize) -> PoolEntry {
    let output = |sat| TxOut {
        value: Amount::from_sat(sat),
        script_pubkey: Script::new(vec![0x51; 1 + padding]),
    };
    let input = TxIn {
        prevout,
        script_sig: Script::default(),
        sequence: u32::MAX,
        witness: Witness::EMPTY,
    };
    let spare = TxOut {
        value: Amount::from_sat(0),
        script_pubkey: Script::default(),
    };
    let outputs = vec![output(1_000_000), spare];
    let transaction = Transaction::new(2, vec![input], outputs, 0);
    PoolEntry::new(&transaction, vec![output(1_000_000 + fee_sat)], 0)
}

fn coin(tag: u16) -> OutPoint {
    let mut bytes = [7; 32];
    bytes[..2].copy_from_slice(&tag.to_le_bytes());
    OutPoint::new(Txid::from_bytes(bytes), 0)
}

#[test]
fn an_empty_mempool_makes_no_block() {
    let view = PoolView::default();
    assert!(view.projection().blocks.is_empty() && view.histogram().bins().is_empty());
}

#[test]
fn a_cpfp_child_raises_the_priority_of_its_parent() {
    let mut view = PoolView::default();
    let parent = entry(coin(1), 0, 0);
    let child = entry(parent.transaction.outpoint(0), 1000, 0);
    let middle = entry(coin(2), 200, 0);
    let ids = [&parent, &child, &middle].map(|entry| entry.transaction.txid());
    for entry in [middle, parent, child] {
        view.insert(entry);
    }
    assert_eq!(view.projection().order, ids);
}

#[test]
fn a_child_does_not_inherit_the_rate_of_its_parent() {
    let mut view = PoolView::default();
    let parent = entry(coin(1), 900, 0);
    let child = entry(parent.transaction.outpoint(0), 10, 0);
    let other = entry(coin(2), 300, 0);
    let ids = [&parent, &other, &child].map(|entry| entry.transaction.txid());
    for entry in [other, parent, child] {
        view.insert(entry);
    }
    assert_eq!(view.projection().order, ids);
}

#[test]
fn blocks_are_filled_from_the_highest_fee_rate_down() {
    let mut view = PoolView::default();
    for tag in 0..25 {
        // 25 transactions of about 90,000 vbytes: two full blocks and a part of a third.
        view.insert(entry(coin(tag), 90_000 * i64::from(tag + 2), 90_000));
    }
    let projection = view.projection();
    assert_eq!(projection.blocks.len(), 3);
    let is_dearer = |a: &ProjectedBlock, b: &ProjectedBlock| a.rate_range()[0] > b.rate_range()[6];
    assert!(projection.blocks.is_sorted_by(is_dearer));
    let bins = view.histogram().bins();
    let total: u64 = bins.iter().map(|(_, vsize)| vsize).sum();
    assert_eq!(total, view.vsize());
    assert!(bins.is_sorted_by(|a, b| a.0 > b.0));
    let blocks_of = view
        .entries()
        .map(|entry| projection.block_of(&entry.transaction.txid()));
    assert!(
        blocks_of
            .into_iter()
            .all(|block| block.is_some_and(|block| block < 3))
    );
}

/// Asserts that the entries are projected in this order although they arrive in the reverse one.
fn assert_order<const N: usize>(entries: [PoolEntry; N]) -> Arc<Projection> {
    let expected = entries.each_ref().map(|entry| entry.transaction.txid());
    let mut view = PoolView::default();
    for entry in entries.into_iter().rev() {
        view.insert(entry);
    }
    let projection = Arc::clone(view.projection());
    assert_eq!(projection.order, expected);
    projection
}

#[test]
fn descendant_fee_rates_are_recomputed_after_a_sibling_pays_for_their_ancestor() {
    let parent = entry(coin(1), 0, 0);
    let payer = entry(parent.transaction.outpoint(0), 2000, 0);
    let sibling = entry(parent.transaction.outpoint(1), 0, 0);
    // It pays 400 for each transaction with the parent, and 600 without.
    let grandchild = entry(sibling.transaction.outpoint(0), 1200, 0);
    assert_order([parent, payer, sibling, grandchild, entry(coin(2), 500, 0)]);
}

#[test]
fn a_package_that_does_not_fit_stays_whole_and_leaves_the_space_to_others() {
    let large = entry(coin(1), 90_000_000, 900_000);
    let parent = entry(coin(2), 0, 99_000);
    let child = entry(parent.transaction.outpoint(0), 6_000_000, 60_000);
    let blocks = assert_order([large, entry(coin(3), 100, 0), parent, child])
        .blocks
        .clone();
    assert_eq!((blocks[0].tx_count, blocks[1].tx_count), (2, 2));
}

#[test]
fn a_child_that_fits_waits_for_its_parent_that_does_not() {
    let large = entry(coin(1), 90_000_000, 900_000);
    let parent = entry(coin(2), 6_000_000, 150_000);
    let child = entry(parent.transaction.outpoint(0), 500, 0);
    let projection = assert_order([large, entry(coin(3), 100, 0), parent, child]);
    assert_eq!(projection.blocks[0].tx_count, 2);
}

#[test]
fn a_view_with_the_same_transactions_shares_the_projection() {
    let mut view = PoolView::default();
    view.insert(entry(coin(1), 100, 0));
    let mut next = view.clone();
    next.finalize(Some(1));
    assert!(Arc::ptr_eq(view.projection(), next.projection()));
}

/// Describes everything that is derived from a view.
fn describe(view: &PoolView) -> String {
    let projection = view.projection();
    let places = Vec::from_iter(
        projection
            .order
            .iter()
            .map(|it| (it, projection.place_of(it))),
    );
    let newest = Vec::from_iter(
        view.arrived_before(u64::MAX)
            .map(|it| it.transaction.txid()),
    );
    assert_eq!((places.len(), newest.len()), (view.len(), view.len()));
    format!(
        "{:?} {places:?} {newest:?} {:?}",
        projection.blocks,
        view.histogram()
    )
}

#[test]
fn results_that_are_updated_in_any_order_equal_fresh_ones() {
    let mut state = 7_u32;
    let mut random = |bound: usize| {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (state >> 8) as usize % bound
    };
    let mut made = vec![entry(coin(0), 0, 0)];
    let mut views = vec![PoolView::default()];
    for tag in 1..150 {
        let mut view = views[views.len() - 1].clone();
        let known = made[random(made.len())].clone();
        match random(8) {
            // It leaves without its children, or returns after them.
            0 => {
                view.remove(&known.transaction.txid());
            }
            1 => view.insert(known),
            kind => {
                // A second spend of an output replaces the first.
                let spent = known.transaction.outpoint(random(2) as u32);
                let prevout = if kind < 5 { spent } else { coin(tag) };
                let padding = [0, 60_000][random(2)];
                let fee_sat = i64::try_from(random(4) * (padding + 100)).expect("small");
                made.push(entry(prevout, fee_sat, padding));
                view.insert(made[made.len() - 1].clone());
            }
        }
        views.push(view);
        for view in [
            views[random(views.len())].clone(),
            views[views.len() - 1].clone(),
        ] {
            let mut entries = Vec::from_iter(view.entries());
            entries.sort_unstable_by_key(|it| it.arrival);
            let mut fresh = PoolView::default();
            for entry in entries {
                fresh.insert(PoolEntry::clone(entry));
            }
            assert_eq!(describe(&view), describe(&fresh));
        }
    }
    assert!(views[views.len() - 1].projection().blocks.len() > 1);
}
