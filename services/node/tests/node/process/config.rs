//! One precedence of settings: file, environment, flags.

use crate::process::support::{Data, program, stderr};

#[test]
fn config_prints_settings_with_precedence_flags_then_environment_then_file() {
    let data = Data::new();
    std::fs::create_dir_all(data.path()).expect("a directory");
    let file = data.path().join("node.toml");
    let text = "data = \"from-file\"\nnetwork = \"regtest\"\nprune = 5\nthreads = 1\n";
    std::fs::write(&file, text).expect("written");
    let mut command = program(&["config", "--threads", "3", "--config"]);
    command
        .arg(&file)
        .env("SYNOD_NODE_PRUNE", "7")
        .env("SYNOD_NODE_THREADS", "2")
        .env("SYNOD_NODE_STOP_AT_HEIGHT", "9");
    let output = command.output().expect("the program runs");
    assert!(output.status.success(), "{}", stderr(&output));
    let printed: toml::Table = String::from_utf8_lossy(&output.stdout)
        .parse()
        .expect("TOML");
    let number = |name: &str| printed[name].as_integer();
    assert_eq!(printed["data"].as_str(), Some("from-file"));
    assert_eq!(number("prune"), Some(7), "the environment before the file");
    assert_eq!(number("threads"), Some(3), "flags before the environment");
    assert_eq!(number("stop_at_height"), Some(9));
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let origin = |name: &str| {
        let line = text
            .lines()
            .find(|it| it.starts_with(&format!("{name} = ")));
        let line = line.unwrap_or_else(|| panic!("{name} is not in {text}"));
        line.split_once(" # ").expect("an origin").1.to_owned()
    };
    assert_eq!(origin("data"), format!("file {}", file.display()));
    assert_eq!(origin("prune"), "environment SYNOD_NODE_PRUNE");
    assert_eq!(origin("threads"), "command line");
    assert_eq!(origin("listen"), "default");

    let mut command = program(&["config", "--config"]);
    command.arg(&file).env("SYNOD_NODE_PRUNNE", "7");
    let refused = command.output().expect("the program runs");
    assert_eq!(refused.status.code(), Some(1));
    assert!(stderr(&refused).contains("prunne"), "{}", stderr(&refused));
}

#[test]
fn a_flag_or_a_variable_disables_the_batch_verifier() {
    let data = Data::new();
    let is_disabled = |flags: &[&str], variable: &str| {
        let mut command = program(&["verify", "--log", "info", "--data"]);
        command.arg(data.path()).args(flags);
        let output = command.env("SYNOD_NODE_NO_BATCH_VERIFY", variable).output();
        stderr(&output.expect("the program runs")).contains("batch verification is disabled")
    };
    assert!(!is_disabled(&[], "false"));
    assert!(is_disabled(&[], "true"));
    assert!(is_disabled(&["--no-batch-verify"], "false"));
}

#[test]
fn limits_of_the_routes_follow_the_same_precedence() {
    let data = Data::new();
    std::fs::create_dir_all(data.path()).expect("a directory");
    let file = data.path().join("node.toml");
    let text = "data = \"x\"\n[limits]\nsubmits = 5\nstreams = 6\nrequests_per_s = 7\n";
    std::fs::write(&file, text).expect("written");
    let mut command = program(&["config", "--limit", "requests_per_s=9", "--config"]);
    command.arg(&file).env("SYNOD_NODE_LIMITS__STREAMS", "8");
    let output = command.output().expect("the program runs");
    assert!(output.status.success(), "{}", stderr(&output));
    let printed: toml::Table = String::from_utf8_lossy(&output.stdout)
        .parse()
        .expect("TOML");
    let number = |name: &str| printed["limits"][name].as_integer();
    assert_eq!(number("submits"), Some(5));
    assert_eq!(number("streams"), Some(8));
    assert_eq!(number("requests_per_s"), Some(9));
    assert_eq!(number("heavy_reads"), Some(64), "the default");

    for wrong in ["submit=5", "submits", "submits=-1"] {
        let refused = program(&["config", "--data", "x", "--limit", wrong]).output();
        let refused = refused.expect("the program runs");
        assert!(!refused.status.success(), "{wrong}: {}", stderr(&refused));
    }
}

#[test]
fn peers_are_taken_from_one_variable_and_separated_by_commas() {
    for (value, expected) in [
        ("http://127.0.0.1:9330", &["http://127.0.0.1:9330"][..]),
        ("http://a:1,http://b:2", &["http://a:1", "http://b:2"]),
        ("['http://a:1']", &["http://a:1"]),
    ] {
        let mut command = program(&["config", "--data", "x"]);
        let output = command.env("SYNOD_NODE_PEER", value).output();
        let output = output.expect("the program runs");
        assert!(output.status.success(), "{value}: {}", stderr(&output));
        let printed: toml::Table = String::from_utf8_lossy(&output.stdout)
            .parse()
            .expect("TOML");
        let peers = printed["peer"].as_array().expect("a list");
        let peers: Vec<_> = peers.iter().filter_map(|it| it.as_str()).collect();
        assert_eq!(peers, expected);
    }
}

#[test]
fn an_invalid_setting_is_refused_with_its_file_line_variable_or_flag() {
    let data = Data::new();
    std::fs::create_dir_all(data.path()).expect("a directory");
    let file = data.path().join("node.toml");
    std::fs::write(&file, "data = 'x'\n\nthreads = 'many'\n").expect("written");
    let refusal = |arguments: &[&str], variables: &[(&str, &str)]| {
        let mut command = program(arguments);
        let output = command.envs(variables.iter().copied()).output();
        let output = output.expect("the program runs");
        assert_eq!(output.status.code(), Some(1), "{}", stderr(&output));
        stderr(&output)
    };
    let own = data.beside("own");
    let run = ["run", "--data", own.to_str().expect("UTF-8")];
    let path = file.to_str().expect("UTF-8");
    for (arguments, variable, expected) in [
        (
            &["config", "--config", path][..],
            None,
            "node.toml:3: threads: ",
        ),
        (
            &run,
            Some(("SYNOD_NODE_PRUNE", "all")),
            "the variable SYNOD_NODE_PRUNE: prune: ",
        ),
        (
            &run,
            Some(("SYNOD_NODE_PEER", "ftp://a:1")),
            "the variable SYNOD_NODE_PEER: peer: ftp://a:1: ",
        ),
        (
            &run,
            Some(("SYNOD_NODE_NETWORK", "nowhere")),
            "the variable SYNOD_NODE_NETWORK: network: ",
        ),
        (
            &[&run[..], &["--network", "nowhere"]].concat(),
            None,
            "the flag --network: network: ",
        ),
    ] {
        let error = refusal(arguments, variable.as_slice());
        assert!(error.contains(expected), "{expected}: {error}");
    }
}
