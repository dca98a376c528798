//! `balance`, `delete` and recovery account for stake and contracts.

use serde_json::Value;

use crate::{
    hot_program::{HotProgram, text},
    served::Served,
    support::{ELSEWHERE, address},
};

const BOND: u64 = 2_000_000;
const VAULT: u64 = 300_000;

/// Makes `vault.json`, a contract with keys of the wallet `shop`, and returns its address.
pub(crate) fn vault(program: &HotProgram) -> String {
    let key = |name: &str| {
        let key = program.ok(&["contract", "key", "-w", "shop"]);
        format!("{name}={}", text(&key["key"]))
    };
    let (hot, recovery) = (key("hot"), key("recovery"));
    let compile = [
        "contract",
        "compile",
        "--template",
        "vault",
        "--delay",
        "10",
        "-o",
        "vault.json",
    ];
    let made = program.ok(&[&compile[..], &["--key", &hot, "--key", &recovery]].concat());
    text(&made["address"])
}

/// The wallet `shop` with a bond and a funded contract, beside another wallet.
fn invested() -> HotProgram {
    let program = HotProgram::funded(&[5_000_000]);
    program.mock.chain().has_stake = true;
    let (delegate, anchor) = (
        "79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798",
        "11".repeat(32),
    );
    program.ok(&[
        "stake",
        "bond",
        &BOND.to_string(),
        "--delegate",
        delegate,
        "--anchor",
        &anchor,
        "--yes",
    ]);
    program.mock.fund(&address(&vault(&program)), &[VAULT]);
    program.ok(&["create", "other"]);
    program
}

fn amounts(program: &HotProgram, words: &[&str]) -> (Value, Value) {
    let balance = program.ok(&[&["balance"], words].concat());
    (
        balance["stake_sat"].clone(),
        balance["contracts_sat"].clone(),
    )
}

#[test]
fn balance_lists_stake_and_contracts_until_they_are_spent() {
    let program = invested();
    assert_eq!(
        amounts(&program, &["-w", "shop"]),
        (BOND.into(), VAULT.into())
    );
    assert_eq!(
        amounts(&program, &["-w", "shop", "--offline"]),
        (Value::Null, Value::Null)
    );
    assert_eq!(
        amounts(&program, &["-w", "other", "--offline"]),
        (0.into(), 0.into())
    );
    let spend = [
        "contract",
        "spend",
        "vault.json",
        "--to",
        ELSEWHERE,
        "--branch",
        "recovery",
    ];
    program.ok(&[&spend[..], &["-w", "shop", "--yes"]].concat());
    assert_eq!(amounts(&program, &["-w", "shop"]), (BOND.into(), 0.into()));
}

#[test]
fn delete_names_stake_and_contracts_and_its_hint_works_as_printed() {
    let program = invested();
    let (_, offline) = program.run(program.command(&["delete", "shop", "--offline"]));
    assert!(text(&offline["error"]["message"]).contains("may have in stake"));
    let (exit, refused) = program.run(program.command(&["delete", "shop"]));
    assert_eq!(exit, 5);
    let message = text(&refused["error"]["message"]);
    for lost in [
        "0.02000000 BTC in stake",
        "0.00300000 BTC in contracts",
        "seed words do not restore",
    ] {
        assert!(message.contains(lost), "{message}");
    }
    program.follow(&refused["error"]["hint"], "backup");
    program.follow(&refused["error"]["hint"], "delete");
    assert!(!program.path("wallets/shop.contracts").exists());
    program.ok(&["restore", "shop.backup"]);
    assert_eq!(
        amounts(&program, &["-w", "shop"]),
        (BOND.into(), VAULT.into())
    );
}

#[test]
fn recovery_finds_stake_and_says_what_seed_words_do_not_restore() {
    let program = invested();
    program.write(
        "words",
        text(&program.ok(&["seed", "-w", "shop"])["seed_words"]),
    );
    let made = program.ok(&["create", "again", "--recover", "--seed-file", "words"]);
    assert_eq!(made["search"]["found"][0]["stake_sat"], BOND);
    assert!(text(&made["note"]).contains("do not restore contracts"));
    assert_eq!(amounts(&program, &["-w", "again"]), (BOND.into(), 0.into()));
    program.ok(&["contract", "status", "vault.json", "-w", "again"]);
    assert_eq!(
        amounts(&program, &["-w", "again"]),
        (BOND.into(), VAULT.into())
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_service_lists_stake_and_contracts_and_names_them_before_a_deletion() {
    let program = invested();
    let mut service = Served::start(&program, &[]);
    let client = service.client(&program).await.expect("it serves");
    let balance = client.balance("shop").await.expect("a balance");
    assert_eq!(
        [balance.stake_sat, balance.contracts_sat].map(|it| it.expect("listed").to_sat()),
        [BOND, VAULT]
    );
    let refused = client
        .delete("shop", false)
        .await
        .expect_err("not confirmed");
    assert!(
        refused.to_string().contains("0.02000000 BTC in stake"),
        "{refused}"
    );
    service.stop();
}
