//! The coins of a load, and the key that spends them.
//!
//! Each payment spends a coin and makes the next one. Mempools accept 25 unconfirmed transactions in such a chain, so there are
//! enough coins for all payments without a block, up to [`MAX_COINS`]. Where blocks are only made on request, the coins
//! themselves stay unconfirmed.

use std::time::Duration;

use synod_api::{AmountSat, HashHex};
use synod_wallet_core::bitcoin::consensus::{deserialize, serialize};
use synod_wallet_core::bitcoin::secp256k1::{All, Message, Secp256k1, SecretKey};
use synod_wallet_core::bitcoin::sighash::{EcdsaSighashType, SighashCache};
use synod_wallet_core::bitcoin::{
    Address, Amount, CompressedPublicKey, KnownHrp, OutPoint, ScriptBuf, Transaction, TxIn, TxOut,
    Witness, absolute, ecdsa, transaction,
};

use crate::control::condition::Condition;
use crate::control::mine::{self, MineArgs};
use crate::control::network::RunningNetwork;
use crate::control::{NetworkArgs, funding, obstacle};
use crate::failure::Failure;

/// The payments that each coin is made for, where there are enough coins.
const PAYMENTS_PER_COIN: u64 = 20;
/// The most coins of a load.
const MAX_COINS: u64 = 20_000;
/// The coins that one transaction makes: 62 kvB, well below what a mempool takes.
const COINS_PER_SPLIT: u64 = 2_000;
/// The virtual size of a payment.
const PAYMENT_VB: u64 = 110;
/// The default fee of a payment, about 2 sat/vB.
const PAYMENT_FEE: Amount = Amount::from_sat(250);
/// The fee for each coin that is made, at that rate.
const COIN_FEE: Amount = Amount::from_sat(70);
/// The value of a coin after its last payment, above the dust limit.
const REST: Amount = Amount::from_sat(400);
/// The timeout for the coins to confirm.
const CONFIRM_LIMIT: Duration = Duration::from_secs(300);

/// An unspent output of the payer.
#[derive(Clone, Copy)]
pub(super) struct Coin {
    place: OutPoint,
    value: Amount,
}

impl Coin {
    fn all_of(transaction: &Transaction) -> impl Iterator<Item = Self> {
        let txid = transaction.compute_txid();
        (0..)
            .zip(&transaction.output)
            .map(move |(vout, output)| Self {
                place: OutPoint { txid, vout },
                value: output.value,
            })
    }
}

/// A temporary key for one load test.
pub(super) struct Payer {
    curve: Secp256k1<All>,
    secret: SecretKey,
    public: CompressedPublicKey,
    script: ScriptBuf,
    /// The fee of each payment.
    fee: Amount,
}

impl Payer {
    /// # Errors
    /// The operating system's random number generator failed.
    pub(super) fn new(sat_per_kvb: Option<u64>) -> anyhow::Result<Self> {
        let mut random = [0; 32];
        getrandom::fill(&mut random)
            .map_err(|error| anyhow::anyhow!("cannot get random bytes: {error}"))?;
        let (curve, secret) = (Secp256k1::new(), SecretKey::from_slice(&random)?);
        let public = CompressedPublicKey(secret.public_key(&curve));
        Ok(Self {
            curve,
            secret,
            public,
            script: ScriptBuf::new_p2wpkh(&public.wpubkey_hash()),
            fee: sat_per_kvb.map_or(PAYMENT_FEE, |it| {
                Amount::from_sat((it * PAYMENT_VB).div_ceil(1000))
            }),
        })
    }

    /// Returns a payment of a coin to the payer's own address, and the coin that it makes.
    pub(super) fn pay(&self, coin: Coin) -> (Vec<u8>, Coin) {
        let payment = self.spend(coin, [coin.value - self.fee].into_iter());
        let next = Coin::all_of(&payment).next().expect("it has an output");
        (serialize(&payment), next)
    }

    fn spend(&self, coin: Coin, values: impl Iterator<Item = Amount>) -> Transaction {
        let output = |value| TxOut {
            value,
            script_pubkey: self.script.clone(),
        };
        let mut spending = Transaction {
            version: transaction::Version::TWO,
            lock_time: absolute::LockTime::ZERO,
            input: vec![TxIn {
                previous_output: coin.place,
                ..TxIn::default()
            }],
            output: values.map(output).collect(),
        };
        let digest = SighashCache::new(&spending)
            .p2wpkh_signature_hash(0, &self.script, coin.value, EcdsaSighashType::All)
            .expect("it has this input, and the script is of this kind");
        let signature = self.curve.sign_ecdsa(&Message::from(digest), &self.secret);
        let signature = ecdsa::Signature::sighash_all(signature);
        spending.input[0].witness = Witness::p2wpkh(&signature, &self.public.0);
        spending
    }

    /// Gets coins for a number of payments from the faucet; under proof of work it mines for that, unless the policy is
    /// `manual`.
    ///
    /// # Errors
    /// The faucet does not pay, or no block comes.
    pub(super) async fn get_coins(
        &self,
        args: &NetworkArgs,
        network: &mut RunningNetwork,
        payments: u64,
    ) -> Result<Vec<Coin>, Failure> {
        if obstacle::is_manual(&network.services).await {
            return self.get_unconfirmed_coins(network, payments).await;
        }
        let split_fee = self.fee.max(PAYMENT_FEE);
        let coin_fee = COIN_FEE * split_fee.to_sat() / PAYMENT_FEE.to_sat();
        let count = payments.div_ceil(PAYMENTS_PER_COIN).min(MAX_COINS);
        let value = self.fee * payments.div_ceil(count) + REST;
        let splits = count.div_ceil(COINS_PER_SPLIT);
        let all = (value + coin_fee) * count + split_fee * splits + REST;
        let mut rest = self.request_from_faucet(network, all).await?;
        let mut coins = Vec::new();
        for split in 0..splits {
            let made = (count - split * COINS_PER_SPLIT).min(COINS_PER_SPLIT);
            let change = rest.value - (value + coin_fee) * made - split_fee;
            let splitting = self.spend(rest, (0..made).map(|_| value).chain([change]));
            confirm(args, network, &splitting).await?;
            coins.extend(Coin::all_of(&splitting));
            rest = coins.pop().expect("the change is the last");
        }
        Ok(coins)
    }

    async fn get_unconfirmed_coins(
        &self,
        network: &RunningNetwork,
        payments: u64,
    ) -> Result<Vec<Coin>, Failure> {
        let per_coin = funding::MAX_DESCENDANTS as u64;
        let value = self.fee * per_coin + REST;
        let coin = TxOut {
            value,
            script_pubkey: self.script.clone(),
        };
        let groups = (0..payments.div_ceil(per_coin)).map(|_| vec![coin.clone()]);
        let groups: Vec<_> = groups.collect();
        let sat_per_vb = self.fee.to_sat() as f64 / PAYMENT_VB as f64;
        let places = funding::fund(&network.services, &groups, sat_per_vb).await?;
        Ok(places
            .into_iter()
            .map(|place| Coin { place, value })
            .collect())
    }

    async fn request_from_faucet(
        &self,
        network: &mut RunningNetwork,
        all: Amount,
    ) -> Result<Coin, Failure> {
        let no_coins = |error| Failure::of_request("cannot get coins from the faucet", &error);
        let address = Address::p2wpkh(&self.public, KnownHrp::Regtest).to_string();
        let amount = AmountSat::new(all.to_sat()).map_err(anyhow::Error::from)?;
        let paid = network.services.explorer.faucet(&address, amount).await;
        let txid = paid.map_err(no_coins)?.txid;
        wait(network, txid, 0).await?;
        let raw = network.services.first_node()?.transaction_raw(txid).await;
        let paid: Transaction =
            deserialize(&raw.map_err(no_coins)?).map_err(anyhow::Error::from)?;
        let mut coins = Coin::all_of(&paid).zip(&paid.output);
        let own = coins.find(|(_, output)| output.script_pubkey == self.script);
        Ok(own
            .ok_or_else(|| anyhow::anyhow!("the faucet paid another address"))?
            .0)
    }
}

/// Sends a transaction, and waits until it is in a block.
async fn confirm(
    args: &NetworkArgs,
    network: &mut RunningNetwork,
    transaction: &Transaction,
) -> Result<(), Failure> {
    let node = network.services.first_node()?;
    let sent = node.forward_transaction(serialize(transaction)).await;
    let sent = sent.map_err(|error| Failure::of_request("cannot fund the load test", &error))?;
    // Each block holds only some of the pending transactions.
    while network.services.endpoints.miner.is_some() {
        let one = MineArgs {
            blocks: 1,
            to: None,
            node: None,
            until_final: false,
            network: args.clone(),
        };
        mine::run(&one).await?;
        if network
            .services
            .first_node()?
            .mempool_entry(sent.txid)
            .await
            .is_err()
        {
            break;
        }
    }
    wait(network, sent.txid, 1).await
}

async fn wait(
    network: &mut RunningNetwork,
    txid: HashHex,
    confirmations: u32,
) -> Result<(), Failure> {
    let condition = Condition::Transaction {
        txid,
        confirmations,
    };
    condition.wait(network, CONFIRM_LIMIT).await.map(drop)
}
