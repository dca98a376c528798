//! Contracts under the network's rules: every branch of every template is spendable once its conditions hold,
//! and the node rejects, with the reason, a spend that bypasses the wallet's checks.

use std::collections::BTreeMap;
use std::path::Path;

use synod_api::NodeClient;
use synod_wallet_core::bdk_wallet::miniscript::{
    DefiniteDescriptorKey, Descriptor, Preimage32, Satisfier, ToPublicKey as _,
};
use synod_wallet_core::bitcoin::bip32::Xpriv;
use synod_wallet_core::bitcoin::consensus::{deserialize, serialize};
use synod_wallet_core::bitcoin::hashes::sha256;
use synod_wallet_core::bitcoin::key::Secp256k1;
use synod_wallet_core::bitcoin::secp256k1::Message;
use synod_wallet_core::bitcoin::sighash::{EcdsaSighashType, SighashCache};
use synod_wallet_core::bitcoin::{
    self, FeeRate, Psbt, PublicKey, Sequence, Transaction, Witness, absolute, ecdsa, relative,
};
use synod_wallet_core::contract::{
    AccountKey, Clock, Contract, ContractCoin, Secret, SpendPlan, Template, TemplateValues, Wait,
    compile, parse_delay,
};
use synod_wallet_core::keys::{AccountKeys, ScriptKind};
use synod_wallet_core::psbt::{Context, Overrides, finalize, review};

use crate::support::{Network, amount};

const SHOP: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
/// The delay of the templates, in blocks.
const DELAY: u32 = 5;
const FORGED: &str = "Signature must be zero for failed CHECK(MULTI)SIG operation";
const LOCKED: &str = "Locktime requirement not satisfied";

fn seed(party: u8) -> [u8; 32] {
    [party; 32]
}

fn party(party: u8) -> AccountKeys {
    AccountKeys::from_seed(&seed(party), ScriptKind::Wpkh, 0).expect("keys")
}

fn keys(names: &[&str]) -> BTreeMap<String, DefiniteDescriptorKey> {
    let key = |number: u8| {
        let account = AccountKey::of(&party(number).descriptors()).expect("one signer");
        account.contract_key(0).expect("in range")
    };
    let numbered = (1..).zip(names);
    numbered
        .map(|(number, name)| ((*name).to_owned(), key(number)))
        .collect()
}

fn secret() -> Secret {
    Secret::read(&[7; 32]).expect("32 bytes")
}

/// A contract with one coin on a running network.
struct Funded<'n> {
    node: &'n NodeClient,
    contract: Contract,
    coin: ContractCoin,
    names: Vec<String>,
}

/// A transaction that the wallet would not make.
#[derive(Clone, Copy)]
struct Force<'a> {
    branch: &'a str,
    /// A signer whose key is replaced, and the key that signs instead.
    swapped: Option<(&'a str, u8)>,
    sequence: Sequence,
    preimage: [u8; 32],
}

impl<'a> Force<'a> {
    fn new(branch: &'a str) -> Self {
        Self {
            branch,
            swapped: None,
            sequence: Sequence::ENABLE_RBF_NO_LOCKTIME,
            preimage: [7; 32],
        }
    }
}

impl<'n> Funded<'n> {
    async fn new(
        network: &Network,
        node: &'n NodeClient,
        contract: Contract,
        names: &[&str],
    ) -> Self {
        let address = contract.address().to_string();
        let paid = network.explorer().faucet(&address, amount(1_000_000)).await;
        let txid = paid.expect("paid").txid;
        node.dev_mine(1, SHOP).await.expect("mined");
        let raw = node.transaction_raw(txid).await.expect("known");
        let previous: Transaction = deserialize(&raw).expect("a transaction");
        let script = contract.script_pubkey();
        let mut outputs = (0..).zip(&previous.output);
        let vout = outputs.find(|(_, output)| output.script_pubkey == script);
        let (vout, _) = vout.expect("it pays the contract");
        let height = node.chain().await.expect("a chain").height;
        let coin = ContractCoin {
            previous,
            vout,
            height: Some(height),
            median_time_before: None,
        };
        let names = names.iter().map(|name| (*name).to_owned()).collect();
        Self {
            node,
            contract,
            coin,
            names,
        }
    }

    async fn clock(&self) -> Clock {
        let height = self.node.chain().await.expect("a chain").height;
        Clock {
            height,
            median_time: None,
            coinbase_maturity: synod_wallet_core::USUAL_COINBASE_MATURITY,
        }
    }

    fn psbt(&self, branch: &str) -> Psbt {
        let to = SHOP
            .parse::<bitcoin::Address<_>>()
            .expect("an address")
            .assume_checked();
        let plan = SpendPlan {
            branch: self.contract.branch(branch).expect("a branch"),
            coins: std::slice::from_ref(&self.coin),
            to: &to,
            shares: &[],
            fee_rate: FeeRate::from_sat_per_vb(5).expect("a rate"),
            ancestor_fee: bitcoin::Amount::ZERO,
            secrets: &[secret()],
            height: 0,
        };
        self.contract.spend(&plan).expect("built")
    }

    /// Returns the spend that a branch's signers produce, each from the PSBT alone.
    fn signed(&self, branch: &str) -> Transaction {
        let mut psbt = self.psbt(branch);
        for name in self.contract.branch(branch).expect("a branch").signers() {
            let number = self.number(name);
            let descriptors = party(number).descriptors();
            let context = Context {
                descriptors: Some(&descriptors),
                ..Context::default()
            };
            let permitted = review(psbt, context).permit(Overrides::default());
            psbt = permitted
                .expect("allowed")
                .sign(&party(number))
                .expect("signed")
                .psbt;
        }
        finalize(psbt).expect("complete").1
    }

    /// Signs and builds the witness without checking the contract's conditions.
    fn forced(&self, force: Force<'_>) -> Transaction {
        let psbt = self.psbt(force.branch);
        let script = psbt.inputs[0].witness_script.clone().expect("a script");
        let mut transaction = psbt.unsigned_tx;
        transaction.input[0].sequence = force.sequence;
        transaction.lock_time = absolute::LockTime::ZERO;
        let mut cache = SighashCache::new(&transaction);
        let all = EcdsaSighashType::All;
        let hash = cache.p2wsh_signature_hash(0, &script, self.coin.amount(), all);
        let message = Message::from(hash.expect("a hash"));
        let secp = Secp256k1::new();
        let mut signatures = BTreeMap::new();
        for name in self
            .contract
            .branch(force.branch)
            .expect("a branch")
            .signers()
        {
            let other = force.swapped.filter(|(swapped, _)| swapped == name);
            let signer = other.map_or(self.number(name), |(_, other)| other);
            let master = Xpriv::new_master(bitcoin::Network::Regtest, &seed(signer));
            let path = "84'/1'/0'/3/0"
                .parse::<bitcoin::bip32::DerivationPath>()
                .expect("a path");
            let derived = master
                .expect("a key")
                .derive_priv(&secp, &path)
                .expect("a key");
            let signature = secp.sign_ecdsa(&message, &derived.private_key);
            let signature = ecdsa::Signature {
                signature,
                sighash_type: all,
            };
            signatures.insert(self.contract.keys()[name].to_public_key(), signature);
        }
        let liar = Liar {
            signatures,
            preimage: force.preimage,
        };
        let descriptor: Descriptor<DefiniteDescriptorKey> =
            self.contract.descriptor().parse().expect("a descriptor");
        let (stack, _) = descriptor.get_satisfaction(liar).expect("a witness");
        transaction.input[0].witness = Witness::from_slice(&stack);
        transaction
    }

    fn number(&self, name: &str) -> u8 {
        let place = self.names.iter().position(|it| it == name);
        u8::try_from(place.expect("a name") + 1).expect("few")
    }

    /// Tests whether the node's mempool would accept a transaction, without submitting it.
    async fn judge(&self, transaction: &Transaction) -> Result<(), String> {
        let tested = self.node.test_transaction(serialize(transaction)).await;
        let tested = tested.expect("an answer");
        if tested.allowed {
            Ok(())
        } else {
            let (code, detail) = (tested.code.unwrap_or_default(), tested.detail);
            Err(format!("{code}: {}", detail.unwrap_or_default()))
        }
    }

    async fn expect_refused(&self, force: Force<'_>, reason: &str) {
        let judged = self.judge(&self.forced(force)).await;
        let is_right = judged.as_ref().is_err_and(|error| error.ends_with(reason));
        assert!(
            is_right,
            "{} of {}: {judged:?}",
            force.branch,
            self.contract.descriptor()
        );
    }

    /// Checks that a branch is unspendable until its time lock expires, and spendable from that block on.
    async fn expect_delayed(&self, branch: &str) {
        let early = Force::new(branch);
        let first = self.coin.height.expect("confirmed") + DELAY;
        let rule = self.contract.branch(branch).expect("a branch");
        while self.clock().await.height + 1 < first {
            assert_eq!(
                rule.waits(&self.coin, self.clock().await),
                [Wait::Block(first)]
            );
            let honest = self.judge(&self.signed(branch)).await;
            let error = honest.expect_err(branch);
            assert!(error.starts_with("non-BIP68-final: "), "{branch}: {error}");
            self.expect_refused(early, LOCKED).await;
            self.node.dev_mine(1, SHOP).await.expect("mined");
        }
        assert_eq!(rule.waits(&self.coin, self.clock().await), []);
        assert_eq!(self.judge(&self.signed(branch)).await, Ok(()), "{branch}");
        // A spend whose sequence or lock time does not satisfy the lock is still invalid.
        self.expect_refused(early, LOCKED).await;
    }
}

/// A satisfier that treats every time lock as met, and supplies the given signatures and preimage.
struct Liar {
    signatures: BTreeMap<PublicKey, ecdsa::Signature>,
    preimage: [u8; 32],
}

impl Satisfier<DefiniteDescriptorKey> for Liar {
    fn lookup_ecdsa_sig(&self, key: &DefiniteDescriptorKey) -> Option<ecdsa::Signature> {
        self.signatures.get(&key.to_public_key()).copied()
    }

    fn lookup_sha256(&self, _: &sha256::Hash) -> Option<Preimage32> {
        Some(self.preimage)
    }

    fn check_older(&self, _: relative::LockTime) -> bool {
        true
    }

    fn check_after(&self, _: absolute::LockTime) -> bool {
        true
    }
}

fn start(folder: &Path) -> Network {
    Network::start(
        folder,
        &["--preset=regtest", "--nodes=1", "--block-time=86400s"],
    )
}

fn fill(template: Template, names: &[&str]) -> Contract {
    let has_delay = template != Template::Escrow;
    let values = TemplateValues {
        keys: keys(names),
        delay: has_delay.then(|| parse_delay(&DELAY.to_string()).expect("a delay")),
        hash: (template == Template::Swap).then(|| secret().sha256()),
    };
    template.fill(&values).expect("sane")
}

#[tokio::test]
async fn an_escrow_is_spendable_by_any_two_parties_but_not_by_one() {
    let folder = tempfile::tempdir().expect("a folder");
    let network = start(folder.path());
    let node = &network.nodes()[0];
    let names = ["buyer", "seller", "arbiter"];
    let escrow = Funded::new(&network, node, fill(Template::Escrow, &names), &names).await;
    for (branch, missing) in [
        ("buyer+seller", "seller"),
        ("buyer+arbiter", "buyer"),
        ("seller+arbiter", "arbiter"),
    ] {
        assert_eq!(
            escrow.judge(&escrow.signed(branch)).await,
            Ok(()),
            "{branch}"
        );
        // A key outside the contract replaces one of the signers.
        let forged = Force {
            swapped: Some((missing, 9)),
            ..Force::new(branch)
        };
        escrow.expect_refused(forged, FORGED).await;
    }
    network.stop();
}

#[tokio::test]
async fn vault_and_inheritance_contracts_timelock_one_key_but_not_the_other() {
    let folder = tempfile::tempdir().expect("a folder");
    let network = start(folder.path());
    let node = &network.nodes()[0];
    for (template, late, ready) in [
        (Template::Vault, "hot", "recovery"),
        (Template::Inheritance, "heir", "owner"),
    ] {
        let names = [late, ready];
        let funded = Funded::new(&network, node, fill(template, &names), &names).await;
        assert_eq!(funded.judge(&funded.signed(ready)).await, Ok(()), "{ready}");
        let forged = Force {
            swapped: Some((ready, 9)),
            ..Force::new(ready)
        };
        funded.expect_refused(forged, FORGED).await;
        funded.expect_delayed(late).await;
        let short = Force {
            sequence: Sequence::from_height(1),
            ..Force::new(late)
        };
        funded.expect_refused(short, LOCKED).await;
    }
    network.stop();
}

#[tokio::test]
async fn a_swap_pays_the_receiver_with_the_preimage_or_the_sender_after_the_timelock() {
    let folder = tempfile::tempdir().expect("a folder");
    let network = start(folder.path());
    let node = &network.nodes()[0];
    let names = ["receiver", "sender"];
    let swap = Funded::new(&network, node, fill(Template::Swap, &names), &names).await;
    assert_eq!(swap.judge(&swap.signed("receiver")).await, Ok(()));
    let guessed = Force {
        preimage: [8; 32],
        ..Force::new("receiver")
    };
    let code = "finished with a false/empty top stack element";
    swap.expect_refused(guessed, code).await;
    let thief = Force {
        swapped: Some(("receiver", 2)),
        ..Force::new("receiver")
    };
    swap.expect_refused(thief, FORGED).await;
    swap.expect_delayed("sender").await;
    network.stop();
}

#[tokio::test]
async fn a_timelocked_branch_of_a_custom_policy_is_spendable_at_its_height() {
    let folder = tempfile::tempdir().expect("a folder");
    let network = start(folder.path());
    let node = &network.nodes()[0];
    let names = ["saver", "helper", "later"];
    let until = node.chain().await.expect("a chain").height + 3;
    let text = format!("or(9@and(pk(saver),pk(helper)),1@and(pk(later),after({until})))");
    let contract = compile(&text, &keys(&names)).expect("sane");
    let funded = Funded::new(&network, node, contract, &names).await;
    assert_eq!(funded.judge(&funded.signed("saver+helper")).await, Ok(()));
    let branch = funded.contract.branch("later").expect("a branch");
    while funded.clock().await.height < until {
        assert_eq!(
            branch.waits(&funded.coin, funded.clock().await),
            [Wait::Block(until + 1)]
        );
        let judged = funded.judge(&funded.signed("later")).await;
        assert!(judged.is_err_and(|error| error.starts_with("non-final: ")));
        funded.expect_refused(Force::new("later"), LOCKED).await;
        node.dev_mine(1, SHOP).await.expect("mined");
    }
    assert_eq!(branch.waits(&funded.coin, funded.clock().await), []);
    assert_eq!(funded.judge(&funded.signed("later")).await, Ok(()));
    network.stop();
}
