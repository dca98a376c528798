//! Founding a proof-of-work network.

use synod_ledger::Rules;
use synod_primitives::Height;

use crate::process::support::{Data, PAYOUT, Process, assert_fails, assert_succeeds, run};

#[tokio::test]
async fn a_founded_network_has_minute_blocks_and_emits_half_of_its_coins_in_four_years() {
    let data = Data::new();
    let file = data.beside("spec.toml");
    let file = file.to_str().expect("UTF-8");
    assert_succeeds(
        &data.path(),
        &["create-network", "--engine=pow", "--hash-rate=10", file],
    );
    let text = std::fs::read_to_string(file).expect("a file");
    assert!(text.contains("name = \"minenet\""), "{text}");
    assert!(text.contains("max_gap_s = 1800"), "{text}");
    let rules = Rules::from(&synod_registry::parse_spec(&text).expect("a spec"));
    assert_eq!(rules.halving_interval, 1461 * 24 * 60);
    assert_eq!(
        rules.subsidy(Height(1)).sat(),
        1_050_000_000_000_000 / (1461 * 24 * 60)
    );
    assert_eq!(rules.max_future_s(Height(1)), 30 * 60 / 4);

    let node = Process::start_with(&data.path(), &["--network", file]);
    let hashes = async || node.client.chain().await.expect("the chain").difficulty * 2_f64.powi(32);
    node.mine(1).await;
    assert!((599.0..601.0).contains(&hashes().await));
    // Thirty blocks at once are one half-life ahead of schedule.
    node.mine(31).await;
    assert!((1100.0..1201.0).contains(&hashes().await));
    let joined = Process::start_with(
        &data.beside("joined"),
        &["--network", file, "--peer", &node.url],
    );
    joined.until_height(32).await;
}

#[test]
fn a_network_that_cannot_work_is_refused_before_anything_is_written() {
    let data = Data::new();
    let path = data.beside("spec.toml");
    let file = path.to_str().expect("UTF-8");
    for (engine, option, value, reason) in [
        ("pow", "--block-time", "0", "at least 1s"),
        ("pow", "--half-life", "9m", "10 times"),
        ("pow", "--halving", "4h", "shorter than 256 blocks"),
        ("pow", "--payout", PAYOUT, "not for pow"),
        ("pow", "--activation", "csv@5", "does not use --activation"),
        ("pow", "--network", "regtest", "does not use --network"),
        ("raft", "--hash-rate", "1000", "are for pow"),
    ] {
        assert_fails(
            &data.path(),
            &["create-network", "--engine", engine, option, value, file],
            reason,
        );
        assert!(!path.exists());
    }
    std::fs::write(
        file,
        "base = \"devnet\"\n[pow]\ninterval = 2\nspacing_s = 1\n",
    )
    .expect("written");
    let refusal = Process::try_spawn(&mut run(&data.path(), &["--network", file])).err();
    assert!(refusal.expect("it is refused").contains("unreachable"));
    assert!(!data.path().exists());
}

#[test]
fn a_stake_spec_without_a_rules_version_begins_no_chain() {
    let data = Data::new();
    let path = data.beside("spec.toml");
    let file = path.to_str().expect("UTF-8");
    std::fs::write(file, "base = 'sealed'\nname = 'ours'\n").expect("written");
    let refusal = Process::try_spawn(&mut run(&data.path(), &["--network", file])).err();
    let refusal = refusal.expect("it is refused");
    for advice in ["`rules_version = 1` under [pos]", "rules_version = 3"] {
        assert!(refusal.contains(advice), "{refusal}");
    }
    assert!(!data.path().exists());
}
