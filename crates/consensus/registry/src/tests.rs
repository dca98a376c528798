mod amendments;

use synod_chainspec::{Bootstrap, Snapshot, genesis_block};
use synod_primitives::{BlockHash, Height};

use super::*;

#[test]
fn the_genesis_block_is_bitcoins_regtest_genesis() {
    let genesis = genesis_block();
    assert_eq!(
        genesis.hash().to_string(),
        "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206"
    );
    assert_eq!(
        &genesis.merkle_root().hash,
        genesis.header().merkle_root.as_bytes()
    );
    assert_eq!(genesis.size(), 285);
}

#[test]
fn every_preset_round_trips_through_text() {
    for name in ChainSpec::PRESETS {
        let spec = preset(name).expect("a preset");
        assert_eq!(parse_spec(&spec.format()), Ok(spec));
    }
    assert!(preset("mainnet").is_err());
}

#[test]
fn selecting_a_presets_default_engine_leaves_it_unchanged() {
    for name in ChainSpec::PRESETS {
        let spec = preset(name).expect("a preset");
        assert_eq!(preset_with(name, spec.consensus.engine.kind()), Ok(spec));
    }
}

#[test]
fn an_additional_pow_engine_is_selectable_and_leaves_the_presets_unchanged() {
    const OTHER: EngineKind = EngineKind {
        name: "other",
        preset: "[other]\nlimit = \"2000ffff\"\nretarget = false\ninterval = 2\nspacing_s = 1\ntimewarp_rule = false\n",
        ..synod_engine_pow::KIND
    };
    let engines = [ALL, &[&OTHER]].concat().leak();
    let spec = ChainSpec::parse("base = \"devnet\"\nengine = \"other\"", engines).expect("a spec");
    assert_eq!(spec.consensus.engine.settings().limit_bits().0, 0x2000_ffff);
    for name in ChainSpec::PRESETS {
        assert_eq!(ChainSpec::preset(name, engines), preset(name));
    }
}

#[test]
fn chain_ids_match_fixed_vectors() {
    let id = |name| preset(name).map(|spec| spec.chain_id().to_string());
    assert_eq!(
        id("regtest").as_deref(),
        Ok("b7717b38dd951f160ea24dad2a7062262b742b8d10df6254d5baa1c00af67cd1")
    );
    assert_eq!(
        id("devnet").as_deref(),
        Ok("e844488b1caf949a3edeea64c9f4ecd84c4c2300dc4815ef1a9d1defe88d3e04")
    );
}

#[test]
fn sealed_preset_chain_ids_match_fixed_vectors_under_pos_and_dpos() {
    let pos = preset("sealed").expect("a preset");
    assert_eq!(
        pos.chain_id().to_string(),
        "d43a10e7b20a38f26ee13bc088ecbd0c1b15471b67a452fa2ba9ab7a09b1f359"
    );
    let dpos = parse_spec("base = \"sealed\"\nengine = \"dpos\"\n").expect("a spec");
    assert_eq!(
        dpos.chain_id().to_string(),
        "1ebe78f2e88daf46ac6b37f2e27e042a35c308bac0a9f7466a1ee8fc9bdfb4d9"
    );
    assert_eq!(parse_spec(&dpos.format()), Ok(dpos));
}

#[test]
fn every_registered_engine_opens_and_its_spec_round_trips() {
    for kind in ALL {
        let base = if kind.is_sealed() { "sealed" } else { "devnet" };
        let spec = preset_with(base, kind).expect(kind.name);
        assert_eq!(spec.consensus.engine.kind(), *kind);
        assert!(open(&spec).is_some(), "{}", kind.name);
        assert_eq!(parse_spec(&spec.format()), Ok(spec));
    }
    let refused = parse_spec("base = \"sealed\"\nengine = \"dice\"\n").expect_err("dice");
    let names = EngineKind::list(ALL.iter().copied(), "");
    assert!(refused.to_string().ends_with(&names), "{refused}");
    let bare = preset("devnet").expect("a preset").format();
    let (head, rest) = bare.split_once("[pow]").expect("a table");
    let (_, tail) = rest.split_once("[bootstrap]").expect("another");
    let refused = parse_spec(&format!("{head}[bootstrap]{tail}")).expect_err("no table");
    assert_eq!(
        refused.to_string(),
        "chain spec: engine pow needs the table [pow]"
    );
}

#[test]
fn a_time_at_the_median_changes_the_chain_id_only_when_allowed() {
    let spec = |setting: &str| {
        let text = format!("base = \"sealed\"\nengine = \"raft\"\n[raft]\n{setting}");
        parse_spec(&text).expect("a spec")
    };
    let off = spec("allow_time_at_median = false");
    assert_eq!(off.chain_id(), spec("").chain_id());
    assert!(!off.format().contains("median"), "older releases read it");
    let on = spec("allow_time_at_median = true");
    assert_ne!(on.chain_id(), off.chain_id());
    assert_eq!(parse_spec(&on.format()), Ok(on));
}

#[test]
fn every_setting_of_stake_is_in_the_chain_id() {
    let spec = |text: &str| {
        parse_spec(&format!("base = \"sealed\"\n{text}"))
            .expect("a spec")
            .chain_id()
    };
    let mut ids = vec![spec(""), spec("engine = \"dpos\"")];
    for (table, settings) in [
        (
            "pos",
            "rules_version = 2\nslot_s = 3\nepoch_slots = 17\nmax_validators = 7\nmin_bond_sat = 20000\nmin_age_epochs = 5\nmax_age_epochs = 7\nunbonding_blocks = 3\nslash_percent = 7\nreporter_divisor = 7\nfee_cap_sat = 3",
        ),
        (
            "dpos",
            "rules_version = 2\nslot_s = 3\nseats = 4\nmin_vote_sat = 3\njail_window_slots = 25\njail_misses = 13\njail_rounds = 3\njail_needs_quorum = true\nmin_bond_sat = 4000000000\nunbonding_blocks = 3\nslash_percent = 7\nreporter_divisor = 7\nfee_cap_sat = 3",
        ),
    ] {
        for setting in settings.lines() {
            ids.push(spec(&format!(
                "engine = \"{table}\"\n[{table}]\n{setting}\n"
            )));
        }
    }
    ids.push(spec(
        "[bootstrap]\nkey = \"8842111cb8aed9f4aebb8ebd9bcf5268968735870c8222ac365730534e25cb48\"\n",
    ));
    for field in ["owner", "delegate", "anchor", "amount_sat", "name"] {
        ids.push(spec(&dpos_with_bond(field)));
    }
    let count = ids.len();
    ids.sort_unstable();
    ids.dedup();
    assert_eq!(ids.len(), count, "every setting makes another chain");
}

/// Returns a spec file with one bond, in which the field `changed` has a different value.
fn dpos_with_bond(changed: &str) -> String {
    let pick = |field: &str, here: String, other: String| {
        let value = if field == changed { other } else { here };
        format!("{field} = {value}\n")
    };
    let hex = |byte: &str, count: usize| format!("\"{}\"", byte.repeat(count));
    let mut text = "engine = \"dpos\"\n[[bootstrap.bonds]]\n".to_owned();
    text += &pick("owner", hex("01", 20), hex("02", 20));
    text += &pick("delegate", hex("01", 20), hex("02", 20));
    text += &pick("anchor", hex("01", 32), hex("02", 32));
    text += &pick(
        "amount_sat",
        "5000000000".to_owned(),
        "4999999999".to_owned(),
    );
    text += &pick("name", hex("a", 1), hex("b", 1));
    if changed == "amount_sat" {
        text += "[dpos]\nmin_bond_sat = 4999999999\n";
    }
    text
}

#[test]
fn sealed_specs_that_could_not_run_are_refused_with_the_reason() {
    let refused = |text: &str| {
        parse_spec(&format!("base = \"sealed\"\n{text}"))
            .expect_err(text)
            .to_string()
    };
    let pow = "[pow]\nlimit = \"207fffff\"\nretarget = true\ninterval = 36\nspacing_s = 5\ntimewarp_rule = true\n";
    assert!(refused(pow).contains("only for the engine pow"));
    assert!(refused("[bootstrap]\nbonds = []\n").contains("needs a valid bond"));
    assert!(refused("[pos]\nmin_bond_sat = 5000000001\n").contains("needs a valid bond"));
    assert!(refused("[subsidy]\ninitial_sat = 4999999999\n").contains("subsidy of its block"));
    assert!(refused("[pos]\nslot_s = 0\n").contains("slot_s"));
    assert!(refused("[pos]\nepoch_slots = 1\n").contains("epoch_slots"));
    assert!(refused("[pos]\nmax_validators = 129\n").contains("max_validators"));
    assert!(refused("[pos]\nmax_age_epochs = 9\n").contains("max_age_epochs"));
    assert!(refused("[pos]\nmax_age_epochs = 3\n").contains("max_age_epochs"));
    assert!(refused("[pos]\nslash_percent = 101\n").contains("slash_percent"));
    assert!(refused("[pos]\nreporter_divisor = 1\n").contains("reporter_divisor"));
    assert!(refused("[pos]\nfee_cap_sat = 1000000000\n").contains("fee_cap_sat"));
    assert!(refused("[pos]\ncolour = 1\n").contains("colour"));
    assert!(refused("engine = \"dpos\"\n[dpos]\nseats = 102\n").contains("seats"));
    assert!(refused("engine = \"dpos\"\n[dpos]\njail_misses = 25\n").contains("jail_misses"));
    assert!(refused("[activation]\nsegwit = 2\n").contains("segwit"));
    assert!(refused("[activation]\ncsv = 2\n").contains("csv"));
    assert!(refused("[bootstrap]\nkey = \"00\"\n").contains("64 hex digits"));
    assert!(refused("name = \"regtest\"\n").contains("engine pow"));
    let twice = "[[bootstrap.bonds]]\nowner = \"OWNER\"\ndelegate = \"OWNER\"\nanchor = \"ANCHOR\"\namount_sat = 5000000000\n"
        .replace("OWNER", &"01".repeat(20))
        .replace("ANCHOR", &"01".repeat(32))
        .repeat(2);
    assert!(refused(&twice).contains("same delegate"));
    let named = "base = \"devnet\"\n[bootstrap]\nkey = \"KEY\"\n".replace("KEY", &"01".repeat(32));
    let error = parse_spec(&named).expect_err("devnet has no seals");
    assert!(error.to_string().contains("engine pow has none"));
}

#[test]
fn the_chain_id_covers_consensus_and_nothing_else() {
    let spec = preset("devnet").expect("a preset");
    let mut renamed = spec.clone();
    renamed.name = "other".to_owned();
    renamed.peers.push("http://127.0.0.1:9330".to_owned());
    renamed.trust.checkpoints.push((Height(1), BlockHash::ZERO));
    renamed.trust.snapshots.push(Snapshot {
        height: Height(2),
        hash: BlockHash::ZERO,
        muhash: [3; 32],
        engine_state: None,
    });
    assert_eq!(renamed.chain_id(), spec.chain_id());
    let mut moved = spec.clone();
    moved.override_activation("segwit@7").expect("a known name");
    assert_ne!(moved.chain_id(), spec.chain_id());
}

#[test]
fn a_spec_file_inherits_omitted_values_from_its_base() {
    let text = "base = \"devnet\"\nname = \"ours\"\n[bootstrap]\ntime = 1800000000\n";
    let spec = parse_spec(text).expect("a spec");
    assert_eq!(
        spec.consensus.bootstrap,
        Some(Bootstrap {
            time: 1_800_000_000,
            blocks: 143
        })
    );
    assert_eq!(spec.name, "ours");
}

#[test]
fn spec_files_are_versioned_and_a_newer_version_is_rejected() {
    let spec = preset("devnet").expect("a preset");
    let text = spec.format();
    assert!(text.starts_with("version = 1\n"), "{text}");
    // Files of earlier releases have no `version`.
    let old = text.replace("version = 1\n", "");
    assert_eq!(parse_spec(&old), Ok(spec));
    let newer = text.replace("version = 1\n", "version = 2\ncolour = \"red\"\n");
    let refused = parse_spec(&newer).expect_err("newer").to_string();
    assert_eq!(
        refused,
        "the chain spec has version 2, this build supports versions up to 1: \
         use the newer program that wrote it"
    );
}

#[test]
fn files_with_unknown_or_contradicting_values_are_refused() {
    let refused = |text: &str| parse_spec(text).expect_err("refused").to_string();
    assert!(refused("base = \"devnet\"\ncolour = 1\n").contains("colour"));
    assert!(refused("base = \"devnet\"\nengine = \"dice\"\n").contains("dice"));
    assert!(refused("base = \"devnet\"\n[bootstrap]\nblocks = 142\n").contains("multiple"));
    assert!(refused("base = \"devnet\"\n[subsidy]\nhalving_interval = 210001\n").contains("21"));
    assert!(refused("base = \"devnet\"\n[pow]\nstart_bits = \"217fffff\"\n").contains("pow."));
    assert!(refused("base = \"regtest\"\nname = \"ours\"\n").contains("[bootstrap]"));
    assert!(refused("name = ").contains("chain spec"));
}

#[test]
fn activations_are_overridden_by_name_and_height() {
    let mut spec = preset("regtest").expect("a preset");
    spec.override_activation("bip34@2").expect("a known name");
    assert_eq!(spec.consensus.activations.bip34, Height(2));
    for bad in [
        "bip34",
        "bip34@",
        "bip34@-1",
        "bip34@4294967296",
        "taproot@1",
    ] {
        assert!(spec.override_activation(bad).is_err(), "{bad}");
    }
}

#[test]
fn trusted_snapshots_round_trip_through_the_spec_file() {
    let snapshot = Snapshot {
        height: Height(120),
        hash: BlockHash::from_bytes([7; 32]),
        muhash: core::array::from_fn(|index| u8::try_from(index).expect("small")),
        engine_state: None,
    };
    let sealed = Snapshot {
        engine_state: Some([9; 32]),
        ..snapshot
    };
    let entries = snapshot.to_toml() + &sealed.to_toml();
    let text = format!("base = \"regtest\"\n\n{entries}");
    let spec = parse_spec(&text).expect("a spec");
    assert_eq!(spec.trust.snapshots, [snapshot, sealed]);
    assert_eq!(parse_spec(&spec.format()), Ok(spec.clone()));
    let muhash = "muhash = \"1f1e1d1c1b1a191817161514131211100f0e0d0c0b0a09080706050403020100\"";
    assert!(text.contains(muhash), "{text}");
    let plain = preset("regtest").expect("a preset");
    assert_eq!(spec.chain_id(), plain.chain_id());
}

#[test]
fn a_spec_is_written_in_the_order_of_its_preset() {
    let text = include_str!("../../../chain/chainspec/presets/devnet.toml").replace('_', "");
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    let expected: String = lines.flat_map(|line| [line, "\n"]).collect();
    let written = preset("devnet").expect("a preset").format();
    assert_eq!(written.replace('_', ""), format!("version = 1\n{expected}"));
}

#[test]
fn a_parse_error_names_its_table_even_for_an_inactive_engine() {
    let spec = |text: &str| parse_spec(&format!("base = \"sealed\"\n{text}"));
    let refused = |text| spec(text).expect_err(text).to_string();
    assert!(refused("[pos]\nslot_s = \"2\"\n").contains("in `pos.slot_s`"));
    assert!(refused("[raft]\ncolour = 1\n").contains("in `raft`"));
    let alone = format!("[paxos]\nmembers = [\"{}\"]\n", "01".repeat(32));
    assert!(spec(&alone).is_ok());
    let in_force = format!("engine = \"paxos\"\n{alone}");
    assert!(refused(&in_force).contains("at least 2 members"));
}

#[test]
fn the_data_limit_is_outside_the_chain_id_and_is_cores_in_older_files() {
    let limit = |name| preset(name).expect("a preset").max_data_bytes;
    assert_eq!(ChainSpec::PRESETS.map(limit), [100_000, 83, 100_000]);
    let devnet = preset("devnet").expect("a preset");
    let older = devnet.format().replace("max_data_bytes = 100000\n", "");
    let spec = parse_spec(&older).expect("a spec");
    assert_eq!(spec.max_data_bytes, 83);
    assert_eq!(spec.chain_id(), devnet.chain_id());
    assert_eq!(spec.format(), older);
    let refused = parse_spec("base = \"devnet\"\nmax_data_bytes = 100001").expect_err("too high");
    assert!(refused.to_string().contains("at most 100000"), "{refused}");
}

#[test]
fn the_minimum_fee_rate_is_outside_the_chain_id_and_is_zero_only_with_members() {
    let members = ["01", "02"].map(|it| it.repeat(32));
    for engine in ["pow", "pos", "dpos", "bft", "raft", "paxos"] {
        let (rest, has_members) = match engine {
            "pow" => ("base = 'devnet'".to_owned(), false),
            "pos" | "dpos" => (format!("base = 'sealed'\nengine = '{engine}'"), false),
            _ => {
                let table = format!("[{engine}]\nmembers = {members:?}");
                (
                    format!("base = 'sealed'\nengine = '{engine}'\n{table}"),
                    true,
                )
            }
        };
        let unset = parse_spec(&rest).expect(engine);
        assert!(!unset.format().contains("min_fee"), "{engine}");
        assert!(!unset.format().contains("closed"), "{engine}");
        let closed = parse_spec(&format!("closed = true\n{rest}"));
        assert_eq!(closed.is_ok(), has_members, "{engine}");
        if let Ok(closed) = closed {
            assert_eq!(closed.network_id(), unset.network_id());
            assert!(parse_spec(&closed.format()).expect(engine).is_closed());
        }
        let opened = parse_spec(&format!("closed = false\n{rest}")).expect(engine);
        assert!(opened.format().contains("closed = false"), "{engine}");
        for rate in [0, 1, 1_000] {
            match parse_spec(&format!("min_fee_sat_kvb = {rate}\n{rest}")) {
                Ok(spec) => {
                    assert!(has_members || rate > 0, "{engine}");
                    assert_eq!(spec.chain_id(), unset.chain_id());
                    let read = parse_spec(&spec.format()).expect(engine);
                    assert_eq!(read.min_fee_sat_kvb, Some(rate));
                }
                Err(error) => assert!(!has_members && rate == 0, "{engine}: {error}"),
            }
        }
    }
}
