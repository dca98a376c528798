//! A network with few file descriptors.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::Command;

use synod_api::endpoints::AllEndpoints;
use synod_harness::{Process, Signal};

use crate::support::TIMEOUT;
use crate::support::cli::ask;

#[test]
fn electrum_and_zmq_clients_leave_descriptors_for_the_databases() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut command = Command::new("prlimit");
    command
        .args(["--nofile=320", env!("CARGO_BIN_EXE_synod"), "up", "--ci"])
        .args(["--ports=auto", "--nodes=1", "--mine=manual", "--data"])
        .arg(folder.path().join(".synod"));
    let mut process = Process::spawn(&mut command).expect("synod starts");
    let line = process.first_output_line().expect("the ready line");
    let endpoints = AllEndpoints::parse("the ready line", &line)
        .expect("it comes up")
        .compat;
    let zmq = endpoints.zmq.values().map(|url| (url, 32, ""));
    let ping = "{\"id\":1,\"method\":\"server.ping\"}\n";
    let electrum = (endpoints.electrum.as_ref().expect("Electrum"), 256, ping);
    let mut clients = Vec::new();
    for (url, count, request) in zmq.chain([electrum]) {
        for _ in 0..count {
            let mut client =
                TcpStream::connect(url.trim_start_matches("tcp://")).expect("connected");
            client.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
            // Each is either served or closed.
            let response = client
                .write_all(request.as_bytes())
                .and_then(|()| client.read(&mut [0]));
            assert!(!response.is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock));
            clients.push(client);
        }
    }
    ask(folder.path(), "mine");
    assert!(process.stop(Signal::INT).success());
}
