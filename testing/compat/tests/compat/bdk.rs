//! The tests that BDK's crates ship, compiled from where Cargo has unpacked them; `run.sh` sets the variables.

mod bitcoind_rpc_emitter {
    include!(concat!(env!("BDK_BITCOIND_RPC"), "/tests/test_emitter.rs"));
}

mod bitcoind_rpc_filter_iter {
    include!(concat!(
        env!("BDK_BITCOIND_RPC"),
        "/tests/test_filter_iter.rs"
    ));
}

mod electrum {
    include!(concat!(env!("BDK_ELECTRUM"), "/tests/test_electrum.rs"));
}
