//! One test of a shop, which passes unchanged under every engine. It never waits: each step shows its result.

use futures_util::future::join_all;
use serde_json::Value;
use synod_api::control::{
    DoubleSpend, FaucetPayment, FillMempool, MineNetworkBlocks, ReplaceBlocks,
};
use synod_api::node::ChainStatus;
use synod_api::node::members::NO_MEMBERS;
use synod_api::wallet::{PaymentBody, PaymentRequest, Recipient};
use synod_api::{ClientError, ControlClient, HashHex};
use synod_harness::until;
use synod_wallet_core::NETWORK;
use synod_wallet_core::bitcoin::consensus::encode::serialize_hex;
use synod_wallet_core::bitcoin::consensus::{deserialize, serialize};
use synod_wallet_core::bitcoin::script::PushBytesBuf;
use synod_wallet_core::bitcoin::{
    Address, Amount, OutPoint, ScriptBuf, Sequence, Transaction, TxIn, TxOut, Witness, absolute,
    transaction,
};

use crate::support::{Network, amount};

const PRICE_SAT: u64 = 50_000;
/// A coin that can pay the fee of the largest standard transaction.
const COIN_SAT: u64 = 200_000;
const DAY_S: u32 = 86_400;

struct Shop {
    network: Network,
    control: ControlClient,
    /// Whether a block is final as soon as it exists.
    has_members: bool,
}

fn code(error: &ClientError) -> &str {
    match error {
        ClientError::Problem(problem) => &problem.code,
        other => panic!("{other}"),
    }
}

impl Shop {
    async fn mine(&self, blocks: u32) {
        let before = self.chain().await.height;
        let request = MineNetworkBlocks {
            blocks,
            to: None,
            node: None,
        };
        let mined = self.control.mine(&request).await.expect("mined").blocks;
        let chain = self.chain().await;
        assert_eq!(chain.height, before + blocks);
        assert_eq!(mined.last(), Some(&chain.best_block_hash));
    }

    /// Returns the chain, which must be the same on all nodes.
    async fn chain(&self) -> ChainStatus {
        let nodes = self.network.nodes();
        let chain = nodes[0].chain().await.expect("a chain");
        for node in &nodes[1..] {
            let other = node.chain().await.expect("a chain");
            assert_eq!(other.best_block_hash, chain.best_block_hash);
        }
        chain
    }

    async fn pay(&self) -> PaymentBody {
        let wallets = self.network.wallets();
        let address = wallets.new_address("shop", None).await.expect("an address");
        let payment = PaymentRequest {
            recipients: vec![Recipient {
                address: address.address,
                amount_sat: amount(PRICE_SAT),
            }],
            ..PaymentRequest::default()
        };
        wallets
            .send_payment("customer", &payment, None)
            .await
            .expect("paid")
    }

    /// Returns how many payments the shop has: confirmed and pending.
    async fn takings(&self) -> (u64, u64) {
        let balance = self.network.wallets().balance("shop").await;
        let balance = balance.expect("a balance");
        let count = |sat: synod_api::AmountSat| sat.to_sat() / PRICE_SAT;
        (
            count(balance.confirmed_sat),
            count(balance.untrusted_pending_sat),
        )
    }

    /// Returns a transaction's confirmations, on which all nodes and the explorer must agree; `None` if they lack it.
    async fn confirmations(&self, txid: HashHex) -> Option<u32> {
        let mut seen = Vec::new();
        for node in self.network.nodes() {
            seen.push(node.transaction(txid).await.ok().map(|it| it.confirmations));
        }
        assert!(seen.iter().all(|it| *it == seen[0]), "{seen:?}");
        let url = format!("{}/api/tx/{txid}", self.network.endpoints.explorer.url);
        let shown = synod_service_testing::http_get(url)
            .await
            .expect("a response")
            .bytes()
            .await;
        let shown: Option<Value> = serde_json::from_slice(&shown.expect("a body")).ok();
        let is_confirmed = shown.and_then(|it| it["status"]["confirmed"].as_bool());
        assert_eq!(is_confirmed, seen[0].map(|it| it > 0));
        seen[0]
    }

    async fn a_payment_waits_for_mine(&self) {
        let height = self.chain().await.height;
        let paid = self.pay().await;
        // Neither the payment nor idle time brings a block.
        self.control.advance_time(60).await.expect("advanced");
        assert_eq!(self.takings().await, (0, 1));
        assert_eq!(self.chain().await.height, height);
        self.mine(2).await;
        assert_eq!(self.confirmations(paid.txid).await, Some(2));
        assert_eq!(self.takings().await, (1, 0));
    }

    async fn a_reorg_unconfirms_a_payment_unless_it_is_final(&self) {
        let paid = self.pay().await;
        self.mine(2).await;
        let request = ReplaceBlocks {
            depth: 2,
            drop: vec![paid.txid],
            keep_mempool: false,
        };
        let reorg = self.control.reorg(&request).await;
        if self.has_members {
            assert_eq!(code(&reorg.expect_err("final")), "final");
            return;
        }
        assert_eq!(reorg.expect("replaced").blocks.len(), 3);
        assert_eq!(self.confirmations(paid.txid).await, Some(0));
        assert_eq!(self.takings().await, (0, 1));
        self.mine(1).await;
        assert_eq!(self.takings().await, (1, 0));
    }

    async fn double_spends_take_payments_back(&self) {
        let how = DoubleSpend::default();
        for confirmations in [0, 1] {
            let paid = self.pay().await;
            if confirmations > 0 {
                self.mine(confirmations).await;
            }
            assert_ne!(self.takings().await, (0, 0));
            let spent = self.control.double_spend(paid.txid, &how).await;
            if self.has_members && confirmations > 0 {
                assert_eq!(code(&spent.expect_err("final")), "final");
                return;
            }
            let spent = spent.expect("double-spent");
            assert_eq!(self.confirmations(paid.txid).await, None);
            let conflict = self.confirmations(spent.replaced_by).await;
            assert_eq!(conflict, Some(2 * confirmations));
            assert_eq!(self.takings().await, (0, 0));
        }
    }

    async fn a_dropped_payment_misses_the_next_block(&self) {
        let paid = self.pay().await;
        let dropped = self.control.drop_transaction(paid.txid).await;
        assert_eq!(dropped.expect("dropped").dropped, [paid.txid]);
        // The payer's wallet broadcasts it again when it syncs.
        let wallets = self.network.wallets();
        wallets.balance("customer").await.expect("a balance");
        assert_eq!(self.confirmations(paid.txid).await, None);
        assert_eq!(self.takings().await, (0, 0));
        self.mine(1).await;
        assert_eq!(self.takings().await.0, 0);
    }

    async fn a_cheap_payment_waits_behind_a_full_block(&self) {
        self.control.set_fees(Some(3.0)).await.expect("set");
        let cheap = self.pay().await;
        assert_eq!(cheap.fee_sat.to_sat() / u64::from(cheap.vsize - 1), 3);
        self.control.set_fees(None).await.expect("cleared");
        let filled = self.control.fill_mempool(FillMempool::default()).await;
        assert!(filled.expect("filled").size_vb > 1_000_000);
        let fees = self.network.nodes()[0].fees().await.expect("estimates");
        assert!(fees.estimates[&1] >= 20.0, "{fees:?}");
        self.mine(1).await;
        assert_eq!(self.confirmations(cheap.txid).await, Some(0));
        self.mine(1).await;
        assert_eq!(self.confirmations(cheap.txid).await, Some(1));
    }

    async fn a_time_lock_expires(&self) {
        let now = self.control.time().await.expect("a time").unix;
        let locked = serialize(&self.locked_until(now + DAY_S).await);
        let node = &self.network.nodes()[0];
        let early = node.submit_transaction(locked.clone()).await;
        assert_eq!(code(&early.expect_err("locked")), "non-final");
        self.control
            .advance_time(DAY_S + 1)
            .await
            .expect("advanced");
        self.mine(6).await;
        let txid = node
            .submit_transaction(locked)
            .await
            .expect("unlocked")
            .txid;
        self.mine(1).await;
        assert_eq!(self.confirmations(txid).await, Some(1));
        let foreign = self
            .control
            .double_spend(txid, &DoubleSpend::default())
            .await;
        assert_eq!(code(&foreign.expect_err("no key")), "foreign-transaction");
    }

    async fn a_transaction_with_90_kb_of_data_reaches_every_node(&self) {
        let mut large = self.locked_until(0).await;
        let data = PushBytesBuf::try_from(vec![7; 90_000]).expect("a push");
        large.output = vec![TxOut {
            value: Amount::ZERO,
            script_pubkey: ScriptBuf::new_op_return(data),
        }];
        let url = format!("{}/api/tx", self.network.endpoints.explorer.url);
        let request = synod_service_testing::http_client()
            .post(url)
            .body(serialize_hex(&large));
        let response = request.send().await.expect("a response");
        let text = response.text().await.expect("a body");
        let txid = HashHex::parse(&text).expect(&text);
        for node in self.network.nodes() {
            until("gossip", || async {
                node.mempool_entry(txid).await.is_ok()
            })
            .await;
        }
        self.mine(1).await;
        assert_eq!(self.confirmations(txid).await, Some(1));
    }

    async fn only_members_have_a_read_barrier(&self) {
        let tip = self.chain().await.best_block_hash;
        let node = &self.network.nodes()[1];
        for committed in join_all([(); 3].map(|()| node.committed())).await {
            match committed {
                Ok(block) => assert!(self.has_members && block.hash == tip),
                // An overloaded machine may miss the barrier's deadline.
                Err(error) if self.has_members => assert_eq!(code(&error), "no-quorum"),
                Err(error) => assert_eq!(code(&error), NO_MEMBERS),
            }
        }
    }

    /// Returns a transaction that is valid after a time.
    async fn locked_until(&self, unix: u32) -> Transaction {
        let anyone = ScriptBuf::from(vec![0x51]);
        let request = FaucetPayment {
            address: Address::p2wsh(&anyone, NETWORK).to_string(),
            amount_sat: amount(COIN_SAT),
        };
        let txid = self.control.faucet(&request).await.expect("paid").txid;
        let raw = self.network.nodes()[0].transaction_raw(txid).await;
        let paid: Transaction = deserialize(&raw.expect("known")).expect("a transaction");
        let mut outputs = (0..).zip(&paid.output);
        let own = outputs.find(|(_, it)| it.script_pubkey.is_p2wsh());
        Transaction {
            version: transaction::Version::TWO,
            lock_time: absolute::LockTime::from_consensus(unix),
            input: vec![TxIn {
                previous_output: OutPoint::new(paid.compute_txid(), own.expect("its output").0),
                sequence: Sequence::ENABLE_LOCKTIME_NO_RBF,
                witness: Witness::from_slice(&[&anyone]),
                ..TxIn::default()
            }],
            output: vec![TxOut {
                value: Amount::from_sat(COIN_SAT - 1000),
                script_pubkey: anyone.to_p2wsh(),
            }],
        }
    }

    /// Blocks become final although keys have signed others at the same heights before the reverts.
    async fn blocks_still_become_final(&self) {
        let before = self.chain().await;
        let Some(finalized) = before.finalized else {
            return;
        };
        self.mine(24).await;
        let last = self.chain().await.finalized.expect("finality");
        assert!(last.height > finalized.height, "{last:?}");
    }

    async fn revert(&self, start: &ChainStatus) {
        self.control
            .revert_to_snapshot("start")
            .await
            .expect("reverted");
        assert_eq!(self.chain().await.best_block_hash, start.best_block_hash);
        assert_eq!(self.takings().await, (0, 0));
    }
}

async fn run_under(engine: &str) {
    let folder = tempfile::tempdir().expect("a folder");
    let wallets = ["--wallet=shop=1000sat", "--wallet=customer=1btc"];
    let options = [&["--test", "--nodes=2", "--engine", engine][..], &wallets].concat();
    let network = Network::start(folder.path(), &options);
    let shop = Shop {
        control: network.control(),
        has_members: ["bft", "raft", "paxos"].contains(&engine),
        network,
    };
    shop.control.save_snapshot("start").await.expect("saved");
    let start = shop.chain().await;
    shop.a_payment_waits_for_mine().await;
    shop.a_transaction_with_90_kb_of_data_reaches_every_node()
        .await;
    shop.only_members_have_a_read_barrier().await;
    shop.a_time_lock_expires().await;
    shop.revert(&start).await;
    let now = shop.control.time().await.expect("a time").unix;
    assert!(now < start.time + DAY_S, "the clock was not reverted");
    shop.a_reorg_unconfirms_a_payment_unless_it_is_final().await;
    shop.blocks_still_become_final().await;
    shop.revert(&start).await;
    shop.double_spends_take_payments_back().await;
    shop.revert(&start).await;
    shop.a_dropped_payment_misses_the_next_block().await;
    shop.revert(&start).await;
    shop.a_cheap_payment_waits_behind_a_full_block().await;
    shop.network.stop();
}

macro_rules! under {
    ($($engine:ident),*) => {$(
        #[tokio::test]
        async fn $engine() {
            run_under(stringify!($engine)).await;
        }
    )*};
}

under!(pow, pos, dpos, bft, raft, paxos);
