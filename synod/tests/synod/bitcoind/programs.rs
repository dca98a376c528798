//! Options, configuration files and exit codes of the programs.

use std::process::Output;

use futures_util::future::join_all;
use serde_json::json;
use synod_harness::until;

use super::{ELSEWHERE, Folder};
use crate::support::cli::{ask, refused};

fn printed(output: &Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Returns the exit code and the error message.
fn failure(output: &Output) -> (Option<i32>, String) {
    (
        output.status.code(),
        String::from_utf8_lossy(&output.stderr).into_owned(),
    )
}

#[test]
fn links_are_replaced_and_other_files_are_not() {
    let folder = Folder::new();
    let linked = ask(folder.path(), "compat link bin");
    assert!(
        linked["electrs"]
            .as_str()
            .is_some_and(|it| it.ends_with("/bin/electrs"))
    );
    for program in ["bitcoind", "bitcoin-cli"] {
        assert!(printed(&folder.run(program, "--version")).starts_with("Synod "));
    }
    std::fs::write(folder.file("bitcoind"), "real").expect("written");
    assert!(
        refused(folder.path(), "compat link .")
            .1
            .contains("is not a link to synod")
    );
    assert_eq!(
        std::fs::read(folder.file("bitcoind")).expect("kept"),
        b"real"
    );
}

#[test]
fn other_networks_and_unsupported_or_invalid_options_are_refused() {
    let folder = Folder::new();
    let cases = [
        ("", "", "only regtest"),
        ("-signet", "regtest=1", "only regtest"),
        ("-chain=main", "", "only regtest"),
        ("-regtest -uacomment=a/b", "", "unsafe characters"),
        ("-regtest -prune=550", "", "-prune"),
        ("-regtest -persistmempool=0", "", "-persistmempool"),
        ("-regtest -frobnicate", "", "Invalid parameter -frobnicate"),
        ("-regtest getblockcount", "", "unexpected token"),
        ("-regtest -minrelaytxfee=1e-5", "", "-minrelaytxfee"),
        ("-regtest -zmqpubrawtx=ipc:///x", "", "tcp://HOST:PORT"),
        ("-regtest -rpcallowip=10.0.0.0/33", "", "-rpcallowip"),
        ("-regtest -conf=missing.conf", "", "missing.conf"),
        ("-regtest", "alertnotify=echo %s", "-alertnotify"),
        ("-regtest", "port=8333", "[regtest] section"),
    ];
    for (line, file, expected) in cases {
        std::fs::write(folder.file("bitcoin.conf"), file).expect("written");
        let (code, text) = failure(&folder.run("bitcoind", &format!("-rpcport=0 {line}")));
        assert!(
            code == Some(1) && text.contains(expected),
            "{line}: {code:?} {text}"
        );
    }
}

/// Stops a daemon, also when its test fails.
struct Daemon<'a>(&'a Folder, String);

impl Daemon<'_> {
    fn cli(&self, line: &str) -> Output {
        self.0
            .run("bitcoin-cli", &format!("-rpcport={} {line}", self.1))
    }
}

impl Drop for Daemon<'_> {
    fn drop(&mut self) {
        self.cli("stop");
    }
}

#[tokio::test]
async fn bitcoin_cli_controls_a_daemon_configured_by_bitcoin_conf() {
    let folder = Folder::new();
    let conf = "# regtest\r\nregtest=1\ndaemon=1\nserver = 1\ntxindex=1 # always\nprune=0\nrpcssl=0\n\
        includeconf=more.conf\n[main]\nprune=550\n[regtest]\nrpcport=0\nrpcuser=alice\nrpcpassword=se=cret\n";
    std::fs::write(folder.file("bitcoin.conf"), conf).expect("written");
    std::fs::write(
        folder.file("more.conf"),
        "regtest.minrelaytxfee=0.00005\ndatacarrier=0",
    )
    .expect("written");
    printed(&folder.run("bitcoind", ""));
    let url = folder.url_of("JSON-RPC");
    let daemon = Daemon(&folder, url.rsplit_once(':').expect("a port").1.to_owned());
    assert_eq!(printed(&daemon.cli("getblockcount")), "0\n");
    assert!(
        failure(&folder.run("bitcoind", ""))
            .1
            .contains("in use by another process")
    );
    assert_eq!(
        printed(&daemon.cli("createwallet a")),
        "{\n  \"name\": \"a\"\n}\n"
    );
    assert!(printed(&daemon.cli("-generate 101")).contains("\"blocks\": [\n    \""));
    assert_eq!(
        printed(&daemon.cli("-rpcwallet=a getbalance")),
        "50.00000000\n"
    );
    assert!(printed(&daemon.cli("getmempoolinfo")).contains("\"minrelaytxfee\": 0.00005000"));
    let txid = printed(&daemon.cli(&format!("-named sendtoaddress {ELSEWHERE} amount=1")));
    assert!(
        printed(&daemon.cli(&format!("getmempoolentry {txid}"))).contains("\"base\": 0.00000705")
    );
    let hex = printed(&daemon.cli(r#"createrawtransaction [] {"data":"aa"}"#));
    let hex_of = |output: Output| {
        printed(&output)
            .split("\"hex\": \"")
            .nth(1)
            .and_then(|it| Some(it.split_once('"')?.0.to_owned()))
    };
    let hex = hex_of(daemon.cli(&format!("fundrawtransaction {hex}"))).expect("funded");
    let hex = hex_of(daemon.cli(&format!("signrawtransactionwithwallet {hex}"))).expect("signed");
    let (code, text) = failure(&daemon.cli(&format!("sendrawtransaction {hex}")));
    assert!(
        code == Some(26) && text.starts_with("error code: -26\nerror message:\nscriptpubkey"),
        "{text}"
    );
    let (code, text) = failure(&daemon.cli("-rpcpassword=wrong getblockcount"));
    assert!(
        code == Some(1) && text.contains("Incorrect rpcuser or rpcpassword"),
        "{text}"
    );
    drop(daemon);
    let log = || std::fs::read_to_string(folder.file("regtest/debug.log")).expect("a log");
    until("the daemon has stopped", || {
        std::future::ready(log().contains("Shutdown: done"))
    })
    .await;
    assert!(
        log().contains("Synod")
            && log().contains("unknown configuration value rpcssl")
            && !log().contains("se=cret")
    );
}

#[tokio::test]
async fn directories_of_earlier_releases_and_of_core_keep_their_layout() {
    for existing in ["regtest/synod", "regtest/blocks"] {
        let folder = Folder::new();
        std::fs::create_dir_all(folder.file(existing)).expect("created");
        let (_bitcoind, rpc) = folder.start("").await;
        rpc.call("createwallet", json!(["shop"])).await;
        let paths = [
            "synod/node/node.sqlite",
            "synod/wallets",
            "chainstate",
            "wallets",
        ];
        let exist = paths.map(|path| folder.file("regtest").join(path).exists());
        assert_eq!(exist, [true, true, false, false], "{existing}");
    }
}

#[tokio::test]
async fn ten_instances_run_at_once_and_only_connected_ones_share_blocks() {
    let folders: Vec<Folder> = (0..10).map(|_| Folder::new()).collect();
    // No other test listens on this loopback address, so the port stays free.
    let peer = std::net::TcpListener::bind("127.0.0.39:0")
        .or_else(|_| std::net::TcpListener::bind("127.0.0.1:0"));
    let peer = peer.and_then(|it| it.local_addr()).expect("a free port");
    let lines = [format!("-bind={peer}"), format!("-connect={peer}")];
    let start = |(index, folder)| {
        Folder::start(folder, lines.get(index).map_or("-listen=0", String::as_str))
    };
    let instances = join_all(folders.iter().enumerate().map(start)).await;
    let first = &instances[0].1;
    first.call("generatetoaddress", json!([3, ELSEWHERE])).await;
    let second = &instances[1].1;
    until("the second has the blocks", || async {
        second.call("getblockcount", json!([])).await == 3
    })
    .await;
    let block = second.mine().await;
    until("the first has the block", || async {
        first.call("getbestblockhash", json!([])).await == block
    })
    .await;
    for (_, node) in &instances[2..] {
        node.call("createwallet", json!(["default"])).await;
        assert_eq!(node.call("getblockcount", json!([])).await, 0);
    }
}
