//! Every method that `help` lists, read by `corepc-types`, which rejects missing and unknown fields.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use bitcoin::consensus::encode::serialize_hex;
use bitcoind::{BitcoinD, Conf};
use corepc_types::v28::*;
use serde::de::DeserializeOwned;
use serde_json::{json, Value};

/// Methods that Bitcoin Core does not have.
const OWN_METHODS: [&str; 1] = ["getsynodinfo"];

/// The private key 1, and its public key.
const PRIVATE_KEY: &str = "cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA";
const PUBLIC_KEY: &str = "0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798";

struct Checker {
    node: BitcoinD,
    called: BTreeSet<String>,
    failures: Vec<String>,
}

impl Checker {
    /// Calls a method, and records a failure if the result is not a valid `T`.
    fn read<T: DeserializeOwned>(
        &mut self,
        method: &str,
        params: Value,
        validate: fn(T) -> Result<(), String>,
    ) -> Value {
        self.called.insert(method.to_owned());
        let params = params.as_array().expect("a list");
        let result: Value = match self.node.client.call(method, params) {
            Ok(result) => result,
            Err(error) => panic!("{method} {params:?}: {error}\n{:#?}", self.failures),
        };
        let typed = T::deserialize(&result).map_err(|error| error.to_string());
        if let Err(error) = typed.and_then(validate) {
            self.failures.push(format!("{method}: {error} in {result}"));
        }
        result
    }
}

/// Reads a result as a type.
macro_rules! typed {
    ($checker:ident, $type:ty, $method:literal, $($params:tt)*) => {
        $checker.read::<$type>($method, json!($($params)*), |_| Ok(()))
    };
}

/// Also converts it to the crate's model, which parses hashes, amounts, scripts and addresses.
macro_rules! model {
    ($checker:ident, $type:ty, $method:literal, $($params:tt)*) => {
        $checker.read::<$type>($method, json!($($params)*), |result| {
            result.into_model().map(drop).map_err(|error| format!("{error:?}"))
        })
    };
}

#[test]
fn every_method_returns_the_fields_of_bitcoin_core_28() {
    let mut conf = Conf::default();
    conf.args.extend(["-txindex", "-blockfilterindex"]);
    conf.enable_zmq = true;
    let program = bitcoind::exe_path().expect("BITCOIND_EXE");
    let mut checker = Checker {
        node: BitcoinD::with_conf(program, &conf).expect("it starts"),
        called: OWN_METHODS.map(str::to_owned).into(),
        failures: Vec::new(),
    };
    let c = &mut checker;
    let address = model!(c, GetNewAddress, "getnewaddress", []);
    model!(c, GenerateToAddress, "generatetoaddress", [104, address]);
    let txid = payments(c, &address);
    mempool(c, &address);
    chain(c, &address, &txid);
    statistics(c, &txid);
    keys_and_scripts(c);
    psbt_roles(c, &address);
    mining(c, &address);
    descriptor_wallet(c, &address);
    wallet(c, &address, &txid);
    let help = control(c);

    let lines = help.lines().filter(|line| !line.starts_with("=="));
    let listed = lines.filter_map(|line| line.split_whitespace().next());
    let unchecked: Vec<_> = listed.filter(|it| !c.called.contains(*it)).collect();
    assert!(c.failures.is_empty(), "{}", c.failures.join("\n"));
    assert!(unchecked.is_empty(), "not checked: {unchecked:?}");
}

/// Returns a transaction that is in the mempool.
fn payments(c: &mut Checker, address: &Value) -> Value {
    let outputs = json!({ address.as_str().expect("text"): 0.5 });
    model!(c, SendMany, "sendmany", ["", outputs]);
    let first = model!(c, SendToAddress, "sendtoaddress", [address, 1]);
    let bumped = model!(c, BumpFee, "bumpfee", [first]);
    model!(c, GetTransaction, "gettransaction", [first]);
    model!(c, GetTransaction, "gettransaction", [bumped["txid"]]);
    bumped["txid"].clone()
}

/// Only complete results are checked: `corepc-types` lacks the field `witness` that Core has in `errors`.
fn sign(c: &mut Checker, hex: &Value) -> Value {
    model!(
        c,
        SignRawTransactionWithWallet,
        "signrawtransactionwithwallet",
        [hex]
    )["hex"]
        .clone()
}

fn mempool(c: &mut Checker, address: &Value) {
    let pay = |coins: f64| json!({ address.as_str().expect("text"): coins });
    let orphan = model!(c, CreateRawTransaction, "createrawtransaction", [[{ "txid": "11".repeat(32), "vout": 0 }], pay(1.0)]);
    model!(c, TestMempoolAccept, "testmempoolaccept", [[orphan]]);
    let unfunded = typed!(
        c,
        CreateRawTransaction,
        "createrawtransaction",
        [[], pay(1.0)]
    );
    let funded =
        model!(c, FundRawTransaction, "fundrawtransaction", [unfunded, { "changePosition": 1 }]);
    let parent = sign(c, &funded["hex"]);
    model!(c, TestMempoolAccept, "testmempoolaccept", [[parent]]);
    let txid = model!(c, DecodeRawTransaction, "decoderawtransaction", [parent])["txid"].clone();
    model!(c, SendRawTransaction, "sendrawtransaction", [parent]);
    let coin = json!([{ "txid": txid, "vout": 0 }]);
    let child = model!(
        c,
        CreateRawTransaction,
        "createrawtransaction",
        [coin, pay(0.9999)]
    );
    let child = sign(c, &child);
    model!(c, SubmitPackage, "submitpackage", [[parent, child]]);
    let spender = model!(c, GetTxSpendingPrevout, "gettxspendingprevout", [coin]);
    let child = &spender[0]["spendingtxid"];

    typed!(c, bool, "prioritisetransaction", [txid, 0, 100]);
    typed!(
        c,
        GetPrioritisedTransactions,
        "getprioritisedtransactions",
        []
    );
    model!(c, GetMempoolEntry, "getmempoolentry", [txid]);
    model!(c, GetMempoolAncestors, "getmempoolancestors", [child]);
    model!(
        c,
        GetMempoolAncestorsVerbose,
        "getmempoolancestors",
        [child, true]
    );
    model!(c, GetMempoolDescendants, "getmempooldescendants", [txid]);
    model!(
        c,
        GetMempoolDescendantsVerbose,
        "getmempooldescendants",
        [txid, true]
    );
    model!(c, GetMempoolInfo, "getmempoolinfo", []);
    model!(c, GetRawMempool, "getrawmempool", []);
    model!(c, GetRawMempoolVerbose, "getrawmempool", [true]);
    model!(c, GetRawMempoolSequence, "getrawmempool", [false, true]);
    model!(
        c,
        GetRawTransactionVerbose,
        "getrawtransaction",
        [txid, true]
    );
    model!(c, GetTxOut, "gettxout", [child, 0]);
    model!(c, EstimateSmartFee, "estimatesmartfee", [2]);
    model!(c, GetBlockTemplate, "getblocktemplate", [{ "rules": ["segwit"] }]);
}

fn chain(c: &mut Checker, address: &Value, txid: &Value) {
    model!(c, GenerateToAddress, "generatetoaddress", [1, address]);
    let tip = model!(c, GetBestBlockHash, "getbestblockhash", []);
    let genesis = model!(c, GetBlockHash, "getblockhash", [0]);
    typed!(c, GetBlockCount, "getblockcount", []);
    for hash in [&genesis, &tip] {
        model!(c, GetBlockVerboseZero, "getblock", [hash, 0]);
        model!(c, GetBlockVerboseOne, "getblock", [hash, 1]);
        model!(c, GetBlockHeader, "getblockheader", [hash, false]);
        model!(c, GetBlockHeaderVerbose, "getblockheader", [hash]);
        model!(c, GetBlockFilter, "getblockfilter", [hash]);
    }
    model!(c, GetBlockStats, "getblockstats", [tip]);
    model!(c, GetBlockchainInfo, "getblockchaininfo", []);
    model!(c, GetDeploymentInfo, "getdeploymentinfo", []);
    model!(c, GetRawTransaction, "getrawtransaction", [txid]);
    model!(
        c,
        GetRawTransactionVerbose,
        "getrawtransaction",
        [txid, true]
    );
    let descriptor = format!("addr({})", address.as_str().expect("text"));
    model!(
        c,
        ScanTxOutSetStart,
        "scantxoutset",
        ["start", [descriptor]]
    );
    model!(
        c,
        GenerateToDescriptor,
        "generatetodescriptor",
        [1, descriptor]
    );
    model!(c, ValidateAddress, "validateaddress", [address]);
    typed!(c, (), "invalidateblock", [tip]);
    model!(c, GetChainTips, "getchaintips", []);
    typed!(c, (), "reconsiderblock", [tip]);
}

fn statistics(c: &mut Checker, txid: &Value) {
    typed!(c, GetDifficulty, "getdifficulty", []);
    typed!(c, f64, "getnetworkhashps", []);
    model!(c, GetChainTxStats, "getchaintxstats", []);
    model!(c, GetTxOutSetInfo, "gettxoutsetinfo", []);
    let proof = typed!(c, String, "gettxoutproof", [[txid]]);
    model!(c, VerifyTxOutProof, "verifytxoutproof", [proof]);
}

fn keys_and_scripts(c: &mut Checker) {
    let descriptor = format!("pkh({PRIVATE_KEY})");
    let info = typed!(c, GetDescriptorInfo, "getdescriptorinfo", [descriptor]);
    let addresses = model!(c, DeriveAddresses, "deriveaddresses", [info["descriptor"]]);
    let signature = model!(
        c,
        SignMessageWithPrivKey,
        "signmessagewithprivkey",
        [PRIVATE_KEY, "text"]
    );
    typed!(
        c,
        VerifyMessage,
        "verifymessage",
        [addresses[0], signature, "text"]
    );
    let multisig = model!(c, CreateMultisig, "createmultisig", [1, [PUBLIC_KEY]]);
    model!(c, DecodeScript, "decodescript", [multisig["redeemScript"]]);
    let script = format!("21{PUBLIC_KEY}ac");
    let coins = json!([{ "txid": "11".repeat(32), "vout": 0, "scriptPubKey": script }]);
    let raw = typed!(c, String, "createrawtransaction", [coins, { "data": "00" }]);
    model!(
        c,
        SignRawTransactionWithKey,
        "signrawtransactionwithkey",
        [raw, [PRIVATE_KEY], coins]
    );
}

fn psbt_roles(c: &mut Checker, address: &Value) {
    let coin = typed!(c, ListUnspent, "listunspent", [])[0].clone();
    let outputs = json!({ address.as_str().expect("text"): 0.1 });
    let paying = typed!(c, CreatePsbt, "createpsbt", [[], outputs]);
    let raw = typed!(c, String, "createrawtransaction", [[coin], []]);
    let spending = model!(c, ConvertToPsbt, "converttopsbt", [raw]);
    let joined = model!(c, JoinPsbts, "joinpsbts", [[paying, spending]]);
    let updated = model!(
        c,
        UtxoUpdatePsbt,
        "utxoupdatepsbt",
        [joined, [coin["desc"]]]
    );
    typed!(c, DecodePsbt, "decodepsbt", [updated]);
    model!(c, AnalyzePsbt, "analyzepsbt", [updated]);
    model!(c, CombinePsbt, "combinepsbt", [[joined, updated]]);
    model!(c, FinalizePsbt, "finalizepsbt", [updated]);
}

/// Connects a second instance, and disconnects it again.
fn peers(c: &mut Checker) {
    let mut conf = Conf::default();
    conf.p2p = bitcoind::P2P::Yes;
    let program = bitcoind::exe_path().expect("BITCOIND_EXE");
    let other = BitcoinD::with_conf(program, &conf).expect("it starts");
    let address = other.params.p2p_socket.expect("it listens").to_string();
    typed!(c, (), "addnode", [address, "add"]);
    let deadline = Instant::now() + Duration::from_secs(60);
    while typed!(c, GetConnectionCount, "getconnectioncount", []) == 0 {
        assert!(Instant::now() < deadline, "the peer does not connect");
        std::thread::sleep(Duration::from_millis(20));
    }
    typed!(c, GetAddedNodeInfo, "getaddednodeinfo", []);
    typed!(c, GetPeerInfo, "getpeerinfo", []);
    typed!(c, GetNetTotals, "getnettotals", []);
    typed!(c, (), "ping", []);
    typed!(c, (), "addnode", [address, "remove"]);
    typed!(c, (), "disconnectnode", [address]);
}

fn mining(c: &mut Checker, address: &Value) {
    typed!(c, GetMiningInfo, "getmininginfo", []);
    let tip = model!(c, GenerateBlock, "generateblock", [address, []]);
    let hash = tip["hash"].as_str().expect("text").parse().expect("a hash");
    let block = c.node.client.get_block(hash).expect("the block");
    let result = typed!(c, String, "submitblock", [serialize_hex(&block)]);
    assert_eq!(result, "duplicate");
    typed!(c, (), "setmocktime", [0]);
}

fn descriptor_wallet(c: &mut Checker, address: &Value) {
    let outputs = json!([{ address.as_str().expect("text"): 0.5 }]);
    model!(c, GetRawChangeAddress, "getrawchangeaddress", []);
    model!(c, GetReceivedByAddress, "getreceivedbyaddress", [address]);
    let legacy = model!(c, GetNewAddress, "getnewaddress", ["", "legacy"]);
    typed!(c, (), "setlabel", [legacy, "old"]);
    typed!(c, ListLabels, "listlabels", []);
    model!(c, GetAddressesByLabel, "getaddressesbylabel", ["old"]);
    typed!(c, RescanBlockchain, "rescanblockchain", []);
    model!(c, SignMessage, "signmessage", [legacy, "hello"]);
    let listed = typed!(c, ListDescriptors, "listdescriptors", [true]);
    typed!(
        c,
        ImportDescriptors,
        "importdescriptors",
        [[listed["descriptors"][0]]]
    );
    let funded = model!(
        c,
        WalletCreateFundedPsbt,
        "walletcreatefundedpsbt",
        [[], outputs]
    );
    model!(c, WalletProcessPsbt, "walletprocesspsbt", [funded["psbt"]]);
    model!(c, SendAll, "sendall", [[address], null, null, null, { "psbt": true }]);
    let waiting = model!(c, Send, "send", [outputs, null, null, null, { "locktime": 9999 }]);
    model!(c, PsbtBumpFee, "psbtbumpfee", [waiting["txid"]]);
    typed!(c, (), "abandontransaction", [waiting["txid"]]);
    model!(c, ListSinceBlock, "listsinceblock", []);
}

fn wallet(c: &mut Checker, address: &Value, txid: &Value) {
    model!(c, GetAddressInfo, "getaddressinfo", [address]);
    model!(c, GetBalance, "getbalance", []);
    model!(c, GetBalances, "getbalances", []);
    model!(c, GetTransaction, "gettransaction", [txid]);
    model!(c, GetWalletInfo, "getwalletinfo", []);
    model!(c, ListTransactions, "listtransactions", ["*", 200]);
    let coin = model!(c, ListUnspent, "listunspent", [])[0].clone();
    let coins = json!([{ "txid": coin["txid"], "vout": coin["vout"] }]);
    typed!(c, LockUnspent, "lockunspent", [false, coins]);
    model!(c, ListLockUnspent, "listlockunspent", []);
    typed!(c, GetReceivedByLabel, "getreceivedbylabel", [""]);
    typed!(c, ListReceivedByAddress, "listreceivedbyaddress", []);
    typed!(c, ListReceivedByLabel, "listreceivedbylabel", []);
    typed!(c, GetUnconfirmedBalance, "getunconfirmedbalance", []);
    typed!(c, SetTxFee, "settxfee", [0]);
    typed!(c, (), "keypoolrefill", []);
    let backup = c.node.workdir().join("wallet.bak");
    typed!(c, (), "backupwallet", [backup]);
    typed!(c, RestoreWallet, "restorewallet", ["restored", backup]);
    typed!(c, CreateWallet, "createwallet", ["other"]);
    typed!(c, ListWallets, "listwallets", []);
    typed!(c, ListWalletDir, "listwalletdir", []);
    typed!(c, UnloadWallet, "unloadwallet", ["default"]);
    typed!(c, LoadWallet, "loadwallet", ["default"]);
}

/// Returns the text of `help`, and stops the node.
fn control(c: &mut Checker) -> String {
    model!(c, GetNetworkInfo, "getnetworkinfo", []);
    typed!(c, GetPeerInfo, "getpeerinfo", []);
    peers(c);
    typed!(c, GetIndexInfo, "getindexinfo", []);
    typed!(c, Vec<GetZmqNotifications>, "getzmqnotifications", []);
    typed!(c, (), "syncwithvalidationinterfacequeue", []);
    typed!(c, Vec<String>, "echo", ["text"]);
    typed!(c, u32, "uptime", []);
    let help = typed!(c, String, "help", []);
    typed!(c, String, "stop", []);
    help.as_str().expect("text").to_owned()
}
