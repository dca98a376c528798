//! The crates `bitcoind` and `electrsd`, used as their documentation shows.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use bitcoin::Amount;
use bitcoind::anyhow::Result;
use bitcoind::BitcoinD;
use electrsd::{Conf, ElectrsD};
use electrum_client::ElectrumApi as _;

fn start(bitcoind: &BitcoinD) -> Result<ElectrsD> {
    let mut conf = Conf::default();
    conf.http_enabled = true;
    ElectrsD::with_conf(electrsd::exe_path()?, bitcoind, &conf)
}

fn esplora(electrs: &ElectrsD, path: &str) -> Result<String> {
    let host = electrs.esplora_url.as_deref().expect("it was enabled");
    let mut stream = TcpStream::connect(host)?;
    write!(stream, "GET {path} HTTP/1.0\r\nHost: {host}\r\n\r\n")?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    let (_, body) = response.split_once("\r\n\r\n").expect("a body");
    Ok(body.to_owned())
}

#[test]
fn a_write_over_rpc_is_visible_over_electrum_and_esplora_without_a_wait() -> Result<()> {
    let bitcoind = BitcoinD::new(bitcoind::exe_path()?)?;
    let rpc = &bitcoind.client;
    assert_eq!(rpc.get_block_count()?.0, 0);
    let electrs = start(&bitcoind)?;
    // `electrsd` mines one block to end the initial block download.
    assert_eq!(esplora(&electrs, "/blocks/tip/height")?, "1");
    assert_eq!(electrs.client.block_headers_subscribe()?.height, 1);

    let (miner, shop) = (rpc.new_address()?, rpc.new_address()?);
    rpc.generate_to_address(100, &miner)?;
    assert_eq!(electrs.client.block_headers_subscribe()?.height, 101);
    let txid = rpc.send_to_address(&shop, Amount::ONE_BTC)?.txid()?;
    let history = || -> Result<Vec<_>> {
        let entries = electrs.client.script_get_history(&shop.script_pubkey())?;
        Ok(entries.iter().map(|it| (it.tx_hash, it.height)).collect())
    };
    assert_eq!(history()?, [(txid, 0)]);
    let block = rpc.generate_to_address(1, &miner)?.into_model()?.0[0];
    assert_eq!(history()?, [(txid, 102)]);
    assert_eq!(esplora(&electrs, "/blocks/tip/hash")?, block.to_string());
    rpc.invalidate_block(block)?;
    assert_eq!(history()?, [(txid, 0)]);
    Ok(())
}

#[test]
fn electrs_survives_a_trigger_and_runs_beside_another_one() -> Result<()> {
    let bitcoind = BitcoinD::new(bitcoind::exe_path()?)?;
    let mut first = start(&bitcoind)?;
    first.trigger()?;
    let second = start(&bitcoind)?;
    assert_eq!(first.client.block_headers_subscribe()?.height, 1);
    first.kill()?;
    assert!(first.client.ping().is_err());
    assert_eq!(second.client.block_headers_subscribe()?.height, 1);
    Ok(())
}
