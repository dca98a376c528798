use std::sync::Arc;

use bdk_wallet::{
    Update,
    bitcoin::{
        Amount, BlockHash, FeeRate, ScriptBuf, Sequence, TxIn, TxOut, absolute,
        constants::genesis_block, hashes::Hash, transaction::Version,
    },
    chain::{BlockId, CheckPoint, ConfirmationBlockTime, TxUpdate},
};

use super::*;
use crate::keys::{AccountKeys, ScriptKind};

pub(crate) fn keys(kind: ScriptKind) -> AccountKeys {
    AccountKeys::from_seed(&[0x42; 32], kind, 0).expect("keys")
}

pub(crate) fn foreign_address(n: u8) -> Address {
    let other = AccountKeys::from_seed(&[n; 32], ScriptKind::Wpkh, 0).expect("keys");
    other
        .descriptors()
        .address_at(KeychainKind::External, 0)
        .expect("address")
}

fn block(height: u32) -> BlockId {
    let hash = if height == 0 {
        genesis_block(NETWORK).block_hash()
    } else {
        BlockHash::hash(&height.to_le_bytes())
    };
    BlockId { height, hash }
}

/// A transaction from nowhere that pays these amounts to the script.
pub(crate) fn payment_to(script: &ScriptBuf, amounts: &[u64], salt: u32) -> Transaction {
    let input = TxIn {
        previous_output: OutPoint::new(Txid::hash(&salt.to_le_bytes()), 0),
        sequence: Sequence::MAX,
        ..TxIn::default()
    };
    let output = |sat: &u64| TxOut {
        value: Amount::from_sat(*sat),
        script_pubkey: script.clone(),
    };
    Transaction {
        version: Version::TWO,
        lock_time: absolute::LockTime::ZERO,
        input: vec![input],
        output: amounts.iter().map(output).collect(),
    }
}

pub(super) fn confirm(wallet: &mut Wallet, transactions: Vec<Transaction>, height: u32, tip: u32) {
    let mut update = TxUpdate::default();
    for transaction in transactions {
        let anchor = ConfirmationBlockTime {
            block_id: block(height),
            confirmation_time: 1_700_000_000,
        };
        update.anchors.insert((anchor, transaction.compute_txid()));
        update.txs.push(Arc::new(transaction));
    }
    let mut heights = vec![0, height, tip];
    heights.dedup();
    let chain = CheckPoint::from_block_ids(heights.into_iter().map(block)).expect("ascending");
    wallet
        .apply(
            Update {
                tx_update: update,
                chain: Some(chain),
                ..Update::default()
            },
            1_700_000_000,
        )
        .expect("connects");
}

/// A wallet with one confirmed coin of each amount.
pub(crate) fn funded(kind: ScriptKind, amounts: &[u64]) -> Wallet {
    funded_wallet(&keys(kind).descriptors(), amounts)
}

pub(crate) fn funded_wallet(descriptors: &Descriptors, amounts: &[u64]) -> Wallet {
    let mut wallet = Wallet::create(descriptors).expect("wallet");
    let script = wallet.new_address().address.script_pubkey();
    confirm(&mut wallet, vec![payment_to(&script, amounts, 1)], 10, 20);
    wallet
}

pub(crate) fn pay(wallet: &mut Wallet, sat: u64) -> Result<bdk_wallet::bitcoin::Psbt, BuildError> {
    wallet.build_payment(&Payment {
        recipients: vec![Recipient {
            address: foreign_address(9),
            amount: Some(Amount::from_sat(sat)),
            reference: None,
        }],
        fee_rate: FeeRate::from_sat_per_vb_u32(2),
        reserved: Vec::new(),
        funding: Funding::default(),
    })
}

#[test]
fn a_wallet_round_trips_through_its_change_set() {
    let descriptors = keys(ScriptKind::Wpkh).descriptors();
    let mut wallet = funded(ScriptKind::Wpkh, &[50_000]);
    let stored = wallet.take_changes().expect("changes");
    assert!(wallet.take_changes().is_none(), "nothing is staged twice");
    let loaded = Wallet::load(&descriptors, stored).expect("loads");
    assert_eq!(loaded.balance(), wallet.balance());
    assert_eq!(loaded.balance().confirmed_sat, 50_000);
    assert_eq!(loaded.addresses(), wallet.addresses());
    assert_eq!(loaded.height(), 20);
}

#[test]
fn loading_and_building_a_sync_query_stage_no_changes() {
    let descriptors = keys(ScriptKind::Wpkh).descriptors();
    let mut wallet = funded(ScriptKind::Wpkh, &[50_000]);
    let mut run = SyncRun::new();
    assert!(wallet.next_query(&mut run).is_some());
    let stored = wallet.take_changes().expect("changes");
    let mut loaded = Wallet::load(&descriptors, stored).expect("loads");
    assert_eq!(loaded.take_changes(), None);
    assert!(loaded.next_query(&mut SyncRun::new()).is_some());
    assert_eq!(loaded.take_changes(), None);
}

#[test]
fn stored_state_of_other_descriptors_is_refused() {
    let stored = funded(ScriptKind::Wpkh, &[1000])
        .take_changes()
        .expect("changes");
    let error = Wallet::load(&keys(ScriptKind::Tr).descriptors(), stored)
        .map(|_| ())
        .expect_err("another wallet");
    assert_eq!(error.code(), "wallet-state-broken");
}

#[test]
fn unused_address_returns_the_same_address_until_it_is_used() {
    let mut wallet = Wallet::create(&keys(ScriptKind::Wpkh).descriptors()).expect("wallet");
    let first = wallet.unused_address(|_| false);
    assert_eq!(wallet.unused_address(|_| false), first);
    confirm(
        &mut wallet,
        vec![payment_to(&first.address.script_pubkey(), &[1000], 1)],
        1,
        1,
    );
    assert_eq!(wallet.unused_address(|_| false).index, first.index + 1);
    assert!(wallet.addresses()[0].is_used);
}

#[test]
fn a_reorganization_unconfirms_a_transaction() {
    let mut wallet = funded(ScriptKind::Wpkh, &[50_000]);
    let other = BlockId {
        height: 10,
        hash: BlockHash::hash(b"other branch"),
    };
    let chain = CheckPoint::from_block_ids([block(0), other]).expect("ascending");
    wallet
        .apply(
            Update {
                chain: Some(chain),
                ..Update::default()
            },
            1_700_000_000,
        )
        .expect("connects");
    assert_eq!(wallet.balance().confirmed_sat, 0);
    assert_eq!(wallet.height(), 10);
}

#[test]
fn reserved_coins_are_not_used() {
    let wallet = funded(ScriptKind::Wpkh, &[50_000, 60_000]);
    let largest = wallet
        .coins()
        .into_iter()
        .find(|coin| coin.amount_sat == 60_000)
        .expect("coin")
        .outpoint;
    let mut payment = Payment {
        recipients: vec![Recipient {
            address: foreign_address(9),
            amount: Some(Amount::from_sat(40_000)),
            reference: None,
        }],
        fee_rate: FeeRate::from_sat_per_vb_u32(1),
        reserved: vec![largest],
        funding: Funding::default(),
    };
    let psbt = wallet
        .build_payment(&payment)
        .expect("the other coin suffices");
    assert!(
        psbt.unsigned_tx
            .input
            .iter()
            .all(|input| input.previous_output != largest)
    );
    payment.recipients[0].amount = Some(Amount::from_sat(55_000));
    assert_eq!(
        wallet
            .build_payment(&payment)
            .map(|_| ())
            .map_err(|e| e.code()),
        Err("insufficient-funds")
    );
}

#[test]
fn unconfirmed_payments_of_others_are_not_spent() {
    let mut wallet = Wallet::create(&keys(ScriptKind::Wpkh).descriptors()).expect("wallet");
    let script = wallet.new_address().address.script_pubkey();
    wallet.apply_unconfirmed(payment_to(&script, &[50_000], 1), 1);
    assert_eq!(wallet.balance().pending_sat, 50_000);
    assert_eq!(wallet.balance().spendable_sat, 0);
    assert_eq!(
        pay(&mut wallet, 10_000).map(|_| ()).map_err(|e| e.code()),
        Err("insufficient-funds")
    );
}

#[test]
fn a_coinbase_is_spendable_from_its_hundredth_confirmation_on() {
    for (tip, spendable) in [(108, false), (109, true)] {
        let mut wallet = Wallet::create(&keys(ScriptKind::Wpkh).descriptors()).expect("wallet");
        let script = wallet.new_address().address.script_pubkey();
        let mut coinbase = payment_to(&script, &[50_000], 1);
        coinbase.input[0].previous_output = OutPoint::null();
        confirm(&mut wallet, vec![coinbase], 10, tip);
        assert_eq!(wallet.coins()[0].is_spendable, spendable, "tip {tip}");
        assert_eq!(
            wallet.balance().immature_sat,
            if spendable { 0 } else { 50_000 }
        );
        assert_eq!(pay(&mut wallet, 10_000).is_ok(), spendable);
    }
}

#[test]
fn coinbase_maturity_follows_the_network_parameter() {
    for (maturity, tip, is_mature) in [(2, 10, false), (2, 11, true), (120, 128, false)] {
        let mut wallet = Wallet::create(&keys(ScriptKind::Wpkh).descriptors()).expect("wallet");
        let script = wallet.new_address().address.script_pubkey();
        let mut coinbase = payment_to(&script, &[50_000], 1);
        coinbase.input[0].previous_output = OutPoint::null();
        confirm(&mut wallet, vec![coinbase], 10, tip);
        wallet.set_position(SyncPosition {
            coinbase_maturity: Some(maturity),
            ..wallet.position()
        });
        let balance = wallet.balance();
        let expected = if is_mature { (50_000, 0) } else { (0, 50_000) };
        assert_eq!((balance.spendable_sat, balance.immature_sat), expected);
        let coin = wallet.coins()[0].outpoint;
        for (amount, from) in [(Some(10_000), vec![]), (None, vec![]), (None, vec![coin])] {
            let is_named = !from.is_empty();
            let built = wallet.build_payment(&Payment {
                recipients: vec![Recipient {
                    address: foreign_address(9),
                    amount: amount.map(Amount::from_sat),
                    reference: None,
                }],
                fee_rate: FeeRate::from_sat_per_vb_u32(2),
                reserved: Vec::new(),
                funding: Funding {
                    from,
                    ..Funding::default()
                },
            });
            assert_eq!(built.is_ok(), is_mature, "{maturity} at {tip}");
            match built {
                Ok(psbt) => {
                    let lock = psbt.unsigned_tx.lock_time.to_consensus_u32();
                    assert!(lock <= tip, "{lock}");
                }
                Err(error) if is_named => {
                    let text = format!(
                        "{maturity} confirmations; block {} is the first that can spend it",
                        10 + maturity
                    );
                    assert!(error.to_string().ends_with(&text), "{error}");
                }
                Err(_) => {}
            }
        }
    }
}

#[test]
fn everything_can_be_sent_without_change() {
    let wallet = funded(ScriptKind::Tr, &[50_000, 60_000]);
    let payment = Payment {
        recipients: vec![Recipient {
            address: foreign_address(9),
            amount: None,
            reference: None,
        }],
        fee_rate: FeeRate::from_sat_per_vb_u32(1),
        reserved: Vec::new(),
        funding: Funding::default(),
    };
    let psbt = wallet.build_payment(&payment).expect("built");
    assert_eq!(
        (psbt.unsigned_tx.input.len(), psbt.unsigned_tx.output.len()),
        (2, 1)
    );
}

#[test]
fn dust_and_empty_payments_fail_with_specific_error_codes() {
    let mut wallet = funded(ScriptKind::Wpkh, &[50_000]);
    assert_eq!(
        pay(&mut wallet, 293).map(|_| ()).map_err(|e| e.code()),
        Err("dust")
    );
    assert!(pay(&mut wallet, 294).is_ok());
    let code = wallet.build_payment(&Payment {
        recipients: Vec::new(),
        fee_rate: FeeRate::BROADCAST_MIN,
        reserved: Vec::new(),
        funding: Funding::default(),
    });
    assert_eq!(code.map(|_| ()).map_err(|e| e.code()), Err("recipients"));
}

#[test]
fn a_replacement_pays_more_and_spends_the_same_coin() {
    let mut wallet = funded(ScriptKind::Wpkh, &[50_000, 60_000]);
    let psbt = pay(&mut wallet, 10_000).expect("built");
    let signed = crate::psbt::tests::sign_with(&psbt, &keys(ScriptKind::Wpkh));
    let first = crate::psbt::finalize(signed).expect("complete").1;
    let txid = first.compute_txid();
    wallet.apply_unconfirmed(first.clone(), 100);
    let rate = FeeRate::from_sat_per_vb_u32(10);
    let bumped = wallet
        .build_bump(&Replacement::new(txid, rate))
        .expect("built");
    assert!(
        bumped
            .unsigned_tx
            .input
            .iter()
            .any(|input| input.previous_output == first.input[0].previous_output)
    );
    assert!(bumped.fee().expect("fee") > psbt.fee().expect("fee"));
    assert!(
        bumped
            .unsigned_tx
            .input
            .iter()
            .all(|input| input.previous_output.txid != txid)
    );
    let low = wallet
        .build_bump(&Replacement::new(txid, FeeRate::from_sat_per_vb_u32(1)))
        .map(|_| ());
    assert_eq!(low.map_err(|e| e.code()), Err("fee-too-low"));
    let unknown = wallet
        .build_bump(&Replacement::new(Txid::all_zeros(), rate))
        .map(|_| ());
    assert_eq!(unknown.map_err(|e| e.code()), Err("tx-unknown"));
}

#[test]
fn m11_a_payment_has_an_enabled_lock_time_at_or_below_the_tip_height() {
    let mut wallet = funded(ScriptKind::Wpkh, &[50_000]);
    for _ in 0..20 {
        let psbt = pay(&mut wallet, 10_000).expect("a payment");
        let lock = psbt.unsigned_tx.lock_time;
        assert!(lock.is_block_height());
        assert!(lock.to_consensus_u32() <= wallet.height(), "{lock}");
        // A lock only counts where a sequence number is not final.
        assert!(psbt.unsigned_tx.is_lock_time_enabled());
    }
}

/// Bitcoin Core 28 funds raw transactions the same way.
#[test]
fn raw_data_and_record_transactions_pay_for_their_unconfirmed_parent() {
    let mut wallet = funded(ScriptKind::Wpkh, &[900_000]);
    let parent = pay(&mut wallet, 100_000).expect("built");
    let fee_rate = FeeRate::from_sat_per_vb_u32(10);
    let missing = 10 * parent.unsigned_tx.vsize() as u64 - parent.fee().expect("a fee").to_sat();
    let mut raw = payment_to(&foreign_address(9).script_pubkey(), &[50_000], 0);
    raw.input.clear();
    let fees = |wallet: &Wallet| {
        let fund = |payers: &[usize]| {
            let funding = RawFunding {
                fee_rate,
                max_fee: Amount::ONE_BTC,
                fee_from_outputs: payers.iter().copied().collect(),
                adds_inputs: true,
                sequence: Sequence::MAX,
                unconfirmed: false,
                min_confirmations: 0,
                change_script: None,
                change_position: None,
            };
            wallet.fund_raw(raw.clone(), &funding).expect("funded").fee
        };
        let [data, record] = [
            wallet.build_data(&[7], fee_rate),
            wallet.build_record(&ScriptBuf::new_op_return([7]), None, fee_rate),
        ]
        .map(|built| built.expect("built").fee().expect("a fee"));
        [fund(&[]), fund(&[0]), data, record].map(Amount::to_sat)
    };
    let alone = fees(&wallet);
    wallet.apply_unconfirmed(parent.unsigned_tx, 1);
    assert_eq!(fees(&wallet), alone.map(|fee| fee + missing));
}

#[test]
fn known_blocks_do_not_grow_with_the_chain() {
    let mut wallet = funded(ScriptKind::Wpkh, &[50_000]);
    for height in 20..500 {
        confirm(&mut wallet, Vec::new(), height, height + 1);
    }
    assert_eq!(wallet.balance().confirmed_sat, 50_000);
    assert!(wallet.blocks.down_from(u32::MAX).count() < 50);
}

#[test]
fn a_scan_confirms_a_transaction_below_the_known_tip() {
    let mut wallet = funded(ScriptKind::Wpkh, &[50_000]);
    let script = wallet.new_address().address.script_pubkey();
    confirm(&mut wallet, vec![payment_to(&script, &[7_000], 2)], 15, 20);
    assert_eq!(wallet.balance().confirmed_sat, 57_000);
}
