//! Explorers that lie, people who guess, and addresses that want to be copied.

use std::fs;

use futures_util::future::join_all;
use synod_api::wallet::{CreateWallet, PaymentRequest, Recipient, UnlockWallet};
use synod_wallet_core::{
    NETWORK,
    bdk_wallet::KeychainKind,
    bitcoin::{
        Amount, OutPoint, ScriptBuf, Transaction, TxIn, TxOut, absolute, bip32::Xpriv,
        transaction::Version,
    },
    keys::{AccountKeys, ScriptKind},
};

use crate::hot_program::HotProgram;
use crate::running::{Running, code};
use crate::support::ELSEWHERE;

/// K20: an answer without an end.
#[test]
fn k20_an_endless_explorer_response_is_rejected() {
    let program = HotProgram::funded(&[100_000]);
    program.ok(&["sync"]);
    program.mock.chain().floods = true;
    assert_eq!(program.fails(&["sync"], 10), "explorer-invalid-answer");
    program.mock.chain().floods = false;
    assert_eq!(program.ok(&["balance"])["spendable_sat"], 100_000);
}

/// K20: the wallet believes its explorer which coins there are and how deep they lie; the network does not.
#[test]
fn k20_made_up_coins_are_shown_and_a_payment_of_them_is_refused() {
    let program = HotProgram::funded(&[100_000]);
    assert_eq!(program.ok(&["balance"])["spendable_sat"], 100_000);
    program.mock.chain().refuses = true;
    let to = format!("{ELSEWHERE}:60000");
    // A node may keep a transaction with missing inputs as an orphan, so the result is undecided.
    let (exit, unsent) = program.run(program.command(&["send", "--to", &to]));
    assert_eq!(exit, 11);
    assert!(unsent["error"].to_string().contains("missingorspent"));
    program.follow(&unsent["error"]["hint"], "tx drop");
    assert!(program.mock.chain().posted.is_empty());
    assert_eq!(program.ok(&["balance"])["held_sat"], 0);
}

/// K13: somebody sends dust in a transaction that pays an address like one of the owner's recipients too.
#[test]
fn k13_an_address_poisoning_attackers_address_is_never_displayed() {
    let program = HotProgram::funded(&[100_000]);
    let own = program.new_address("shop");
    let other = AccountKeys::from_seed(&[9; 32], ScriptKind::Wpkh, 0).expect("keys");
    let alike = other.descriptors().address_at(KeychainKind::External, 0);
    let alike = alike.expect("an address");
    let parent = program.mock.pay(&alike, &[10_000]);
    let output = |sat, script_pubkey: ScriptBuf| TxOut {
        value: Amount::from_sat(sat),
        script_pubkey,
    };
    let poisoned = Transaction {
        version: Version::TWO,
        lock_time: absolute::LockTime::ZERO,
        input: vec![TxIn {
            previous_output: OutPoint::new(parent, 0),
            ..TxIn::default()
        }],
        output: vec![
            output(546, own.script_pubkey()),
            output(9_000, alike.script_pubkey()),
        ],
    };
    let txid = program.mock.chain().accept(poisoned).expect("accepted");
    program.mock.mine();
    let history = program.ok(&["history"]).to_string();
    assert!(history.contains(&txid.to_string()), "the dust has arrived");
    for words in [
        &["history"][..],
        &["history", "--csv"],
        &["utxo", "list"],
        &["address", "list"],
        &["balance"],
        &["label", "list"],
    ] {
        let text = program.command(words).output().expect("runs").stdout;
        let shown = format!("{}{}", String::from_utf8_lossy(&text), program.ok(words));
        assert!(!shown.contains(&alike.to_string()), "{words:?}: {shown}");
    }
}

/// K21: the right passphrase is of no use either, until the guesses are old.
#[tokio::test(flavor = "multi_thread")]
async fn k21_passphrases_cannot_be_guessed_quickly_over_rest() {
    let running = Running::start().await;
    let client = running.client();
    let wanted = CreateWallet {
        name: "shop".to_owned(),
        passphrase: Some("right".to_owned()),
        ..CreateWallet::default()
    };
    client.create(&wanted).await.expect("made");
    let unlock = async |name: &str, passphrase: &str| {
        let passphrase = passphrase.to_owned();
        client
            .unlock(
                name,
                &UnlockWallet {
                    passphrase,
                    timeout_s: None,
                },
            )
            .await
    };
    let at_once = join_all((0..8).map(|_| unlock("shop", "right"))).await;
    assert!(at_once.iter().all(Result::is_ok), "right ones never count");
    for _ in 0..4 {
        let wrong = unlock("shop", "wrong").await;
        assert_eq!(code(wrong), (409, "bad-password".to_owned()));
    }
    unlock("shop", "right")
        .await
        .expect("a right one ends the count");
    for _ in 0..5 {
        assert_eq!(code(unlock("shop", "wrong").await).0, 409);
    }
    for passphrase in ["wrong", "right"] {
        let refused = code(unlock("shop", passphrase).await);
        assert_eq!(refused, (429, "too-many-attempts".to_owned()));
    }
    // What is unlocked stays so: the owner's programs go on.
    let payment = payment();
    let paid = client.send_payment("shop", &payment, None).await;
    assert_eq!(code(paid), (422, "insufficient-funds".to_owned()));
    running.stop().await;
}

fn payment() -> PaymentRequest {
    PaymentRequest {
        recipients: vec![Recipient {
            address: ELSEWHERE.to_owned(),
            amount_sat: synod_api::AmountSat::new(5_000).expect("an amount"),
        }],
        ..PaymentRequest::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wallet_that_is_unlocked_for_a_time_locks_itself() {
    let running = Running::start().await;
    let client = running.client();
    let wanted = CreateWallet {
        name: "shop".to_owned(),
        passphrase: Some("right".to_owned()),
        ..CreateWallet::default()
    };
    client.create(&wanted).await.expect("made");
    let pay = async || code(client.send_payment("shop", &payment(), None).await).1;
    let unlock = async |timeout_s| {
        let passphrase = "right".to_owned();
        let unlock = UnlockWallet {
            passphrase,
            timeout_s,
        };
        client.unlock("shop", &unlock).await.expect("unlocked");
    };
    let unlocked = "insufficient-funds";
    assert_eq!(pay().await, unlocked, "a new wallet is unlocked");
    for (timeout_s, answer) in [
        (Some(0), "wallet-locked"),
        (Some(u64::MAX), unlocked),
        (Some(0), "wallet-locked"),
        (None, unlocked),
    ] {
        unlock(timeout_s).await;
        assert_eq!(pay().await, answer, "{timeout_s:?}");
    }
    unlock(Some(1)).await;
    while pay().await == unlocked {}
    assert_eq!(pay().await, "wallet-locked");
    running.stop().await;
}

/// K23: there is nothing on the machine that a watch-only wallet could sign with, and none is let in.
#[tokio::test(flavor = "multi_thread")]
async fn k23_a_watch_only_service_has_no_key_to_sign_with() {
    let running = Running::start().await;
    let client = running.client();
    let keys = AccountKeys::from_seed(&[8; 32], ScriptKind::Wpkh, 0).expect("keys");
    let private = Xpriv::new_master(NETWORK, &[8; 32])
        .expect("a key")
        .to_string();
    let wanted = |name: &str, external: String, internal: String| CreateWallet {
        name: name.to_owned(),
        external_descriptor: Some(external),
        internal_descriptor: Some(internal),
        ..CreateWallet::default()
    };
    let [external, internal] = [0, 1].map(|chain| format!("wpkh({private}/84h/1h/0h/{chain}/*)"));
    let refused = client.create(&wanted("keys", external, internal)).await;
    assert_eq!(code(refused).0, 422);
    let public = keys.descriptors();
    let watch = wanted("watch", public.external(), public.internal());
    assert!(client.create(&watch).await.expect("made").watch_only);
    let payment = payment();
    let paid = client.send_payment("watch", &payment, None).await;
    assert_eq!(code(paid), (409, "wallet-locked".to_owned()));
    let passphrase = "any".to_owned();
    let unlocked = client
        .unlock(
            "watch",
            &UnlockWallet {
                passphrase,
                timeout_s: None,
            },
        )
        .await;
    assert_eq!(code(unlocked).0, 404);
    for folder in ["wallets", "data"] {
        for entry in fs::read_dir(running.directory.path().join(folder)).expect("a directory") {
            let bytes = fs::read(entry.expect("an entry").path()).expect("a file");
            assert!(!String::from_utf8_lossy(&bytes).contains("tprv"));
        }
    }
    running.stop().await;
}
