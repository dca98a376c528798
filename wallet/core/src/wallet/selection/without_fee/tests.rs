use std::collections::BTreeSet;

use bdk_wallet::bitcoin::{Amount, FeeRate, Psbt};

use crate::{
    keys::ScriptKind::{Pkh, Tr, Wpkh},
    wallet::{
        BuildError, Funding, Payment, Recipient, Wallet,
        tests::{foreign_address, funded},
    },
};

fn payment(sat: u64, funding: Funding) -> Payment {
    Payment {
        recipients: vec![Recipient {
            address: foreign_address(9),
            amount: Some(Amount::from_sat(sat)),
            reference: None,
        }],
        fee_rate: FeeRate::ZERO,
        reserved: Vec::new(),
        funding,
    }
}

fn pay(wallet: &Wallet, sat: u64) -> Result<Psbt, BuildError> {
    wallet.build_payment(&payment(sat, Funding::default()))
}

/// Returns the number and the sum of the coins of each subset.
fn subsets(coins: &[u64]) -> Vec<(usize, u64)> {
    coins.iter().fold(vec![(0, 0)], |without, coin| {
        let with = without.iter().map(|(count, sum)| (count + 1, sum + coin));
        with.chain(without.iter().copied()).collect()
    })
}

#[test]
fn a_payment_is_built_exactly_if_some_coins_leave_no_dust() {
    let wallets: [&[u64]; 7] = [
        &[1000],
        &[1000, 1000],
        &[1000, 600],
        &[5000, 1000, 600],
        // Block rewards can be below the dust limit.
        &[1000, 0],
        &[1000, 141, 100],
        &[1000, 200, 200],
    ];
    let fundings = [(false, false), (true, false), (false, true)].map(|(first, second)| Funding {
        fee_from_amount: first,
        is_repeatable: second,
        ..Funding::default()
    });
    let (mut wanted, mut outcomes) = (payment(0, Funding::default()), BTreeSet::new());
    for (kind, dust) in [(Wpkh, 294), (Tr, 330), (Pkh, 546)] {
        for coins in wallets {
            let (wallet, subsets) = (funded(kind, coins), subsets(coins));
            let amounts = subsets.iter().flat_map(|(_, sum)| {
                [0, 1, 2, dust, dust + 1].map(|less| (sum + 1).saturating_sub(less))
            });
            for &sat in BTreeSet::from_iter(amounts).range(294..) {
                let fitting = subsets
                    .iter()
                    .filter(|it| it.1 == sat || it.1 >= sat + dust);
                let fewest = fitting.map(|it| it.0).min();
                for funding in &fundings {
                    let case = format!("{kind:?} {coins:?} {sat} {funding:?}");
                    wanted.recipients[0].amount = Some(Amount::from_sat(sat));
                    wanted.funding = funding.clone();
                    let built = wallet.build_payment(&wanted);
                    outcomes.insert(
                        built
                            .as_ref()
                            .map(|it| it.outputs.len())
                            .map_err(BuildError::code),
                    );
                    match (built, fewest) {
                        (Ok(psbt), Some(fewest)) => {
                            assert_eq!(psbt.fee().ok(), Some(Amount::ZERO), "{case}");
                            assert!(psbt.inputs.len() <= fewest + 1, "{case}");
                            for output in psbt.unsigned_tx.output {
                                let paid = output.value.to_sat();
                                let is_change = wallet.is_change(&output.script_pubkey);
                                assert!(
                                    if is_change { paid >= dust } else { paid == sat },
                                    "{case}"
                                );
                            }
                        }
                        (
                            Err(BuildError::DustChange {
                                change_sat,
                                limit_sat,
                            }),
                            None,
                        ) => {
                            let total: u64 = coins.iter().sum();
                            assert_eq!((change_sat, limit_sat), (total - sat, dust), "{case}");
                        }
                        (
                            Err(BuildError::InsufficientFunds {
                                needed_sat,
                                available_sat,
                            }),
                            None,
                        ) => {
                            assert!(needed_sat == sat && available_sat < sat, "{case}");
                        }
                        (built, _) => panic!("{case}: {built:?}"),
                    }
                }
            }
        }
    }
    let expected = [Ok(1), Ok(2), Err("dust-change"), Err("insufficient-funds")];
    assert_eq!(outcomes, expected.into());
}

#[test]
fn named_coins_that_leave_dust_are_refused_although_others_would_help() {
    let wallet = funded(Wpkh, &[1000, 50_000]);
    let funding = Funding {
        from: vec![wallet.spendable_coins(&[])[1].outpoint],
        ..Funding::default()
    };
    let error = wallet
        .build_payment(&payment(900, funding))
        .expect_err("dust");
    let advice = "add a coin to the wallet, or pay those 100 sat too";
    assert!(error.to_string().ends_with(advice), "{error}");
}

#[test]
fn free_inputs_do_not_merge_coins_to_avoid_change() {
    let wallet = funded(Wpkh, &[[1000; 50].as_slice(), &[80_000]].concat());
    for (sat, inputs) in [
        (1000, 1),
        (2000, 2),
        (3000, 1),
        (50_000, 1),
        (79_900, 2),
        (130_000, 51),
    ] {
        assert_eq!(
            pay(&wallet, sat).expect("funds").inputs.len(),
            inputs,
            "{sat}"
        );
    }
}

#[test]
fn coins_beyond_those_offered_first_make_up_for_dust() {
    let wallet = funded(Wpkh, &[1000; 401]);
    assert_eq!(pay(&wallet, 399_900).expect("funds").inputs.len(), 401);
}
