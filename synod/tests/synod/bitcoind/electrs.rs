//! `electrs` in front of `bitcoind`.

use std::process::Command;

use serde_json::{Value, json};
use synod_harness::{Process, Signal, in_time, until_some};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

use super::{ELSEWHERE, Folder};

fn electrs(folder: &Folder, line: &str) -> Command {
    let url = folder.url_of("JSON-RPC");
    let mut command = Command::new(folder.file("bin/electrs"));
    command.current_dir(folder.path());
    command.args(["--daemon-rpc-addr", url.trim_start_matches("http://")]);
    command.args(["--electrum-rpc-addr", "127.0.0.1:0"]);
    command.args(line.split_whitespace());
    command
}

async fn address_of(process: &mut Process, service: &str) -> String {
    until_some(service, || {
        assert!(process.is_running(), "{}", process.log());
        let log = process.log();
        let rest = log.split_once(&format!("{service} on "));
        let address = rest.and_then(|(_, rest)| rest.lines().next());
        std::future::ready(address.map(str::to_owned))
    })
    .await
}

#[tokio::test]
async fn electrs_serves_the_chain_of_bitcoind_and_repeats_the_tip_on_sigusr1() {
    let folder = Folder::new();
    let (_bitcoind, rpc) = folder.start("").await;
    rpc.call("generatetoaddress", json!([30, ELSEWHERE])).await;
    for (line, expected) in [
        ("--network bitcoin --daemon-dir .", "regtest"),
        ("--network regtest --cookie a:b", "refused the credentials"),
        ("--network regtest --cookie-file none", "cookie file none"),
        (
            "--network regtest --daemon-dir . --lightmode",
            "--lightmode",
        ),
    ] {
        let output = electrs(&folder, line).output().expect("electrs starts");
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && text.contains(expected),
            "{text}"
        );
    }

    let line = "-vvv --db-dir index --network regtest --cookie-file regtest/.cookie --jsonrpc-import \
        --daemon-p2p-addr 127.0.0.1:0 --monitoring-addr 127.0.0.1:0 --http-addr 127.0.0.1:0 \
        --timestamp --cors http://localhost:5000";
    let mut process = Process::spawn(&mut electrs(&folder, line)).expect("electrs starts");
    let esplora = address_of(&mut process, "Esplora").await;
    let height = super::get(&format!("http://{esplora}/blocks/tip/height")).await;
    assert_eq!(height, 30);
    for (origin, is_allowed) in [
        ("http://localhost:5000", true),
        ("http://localhost:5001", false),
    ] {
        let request = rpc.http.get(format!("http://{esplora}/blocks/tip/height"));
        let response = request.header("origin", origin).send().await.expect("sent");
        let header = response.headers().get("access-control-allow-origin");
        assert_eq!(header.is_some(), is_allowed, "{origin}");
    }

    rpc.mine().await;
    let connected = TcpStream::connect(address_of(&mut process, "Electrum").await).await;
    let (reader, mut writer) = connected.expect("connected").into_split();
    let request = b"{\"id\":1,\"method\":\"blockchain.headers.subscribe\"}\n";
    writer.write_all(request).await.expect("sent");
    let mut lines = BufReader::new(reader).lines();
    let mut read = async || -> Value {
        let line = in_time(lines.next_line()).await.expect("read");
        serde_json::from_str(&line.expect("a line")).expect("JSON")
    };
    assert_eq!(read().await["result"]["height"], 31);
    let pid = rustix::process::Pid::from_raw(process.id().cast_signed()).expect("a process id");
    rustix::process::kill_process(pid, Signal::USR1).expect("signaled");
    assert_eq!(read().await["params"][0]["height"], 31);
    assert!(process.stop(Signal::INT).success(), "{}", process.log());
}
