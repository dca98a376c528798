//! The faucet's funding source.

use std::collections::VecDeque;
use std::fmt;
use std::pin::Pin;

use bitcoin::hashes::{Hash as _, sha256};
use serde::Deserialize;
use synod_api::client::Method;
use synod_api::problem::{Problem, code};
use synod_api::wallet::{
    CoinBody, PaymentBody, PaymentRecipient, PaymentRequest, Recipient, TransactionState,
    WalletPaymentState,
};
use synod_api::{AmountSat, ClientError, HashHex, WalletClient};
use synod_explorer_index::ADDRESSES;
use synod_script::{Address, AddressError};
use synod_service::ApiError;
use tokio::sync::Mutex;

use super::Explorer;

/// The reject code for a transaction with too many unconfirmed ancestors, or an ancestor with too many descendants.
const CHAIN_TOO_LONG: &str = "too-long-mempool-chain";
/// The most coins that are tried in turn.
const MAX_COINS: usize = 200;
/// What chosen coins must have beyond the amount for each of them, for the fee, in satoshis.
const FEE_RESERVE_SAT: u64 = 10_000;

/// Pays coins of a test network to visitors.
pub trait Faucet: Send + Sync + fmt::Debug {
    /// Pays; returns the id of the transaction, which the node has accepted. An idempotency key pays once.
    fn pay<'f>(
        &'f self,
        address: &'f str,
        amount: AmountSat,
        key: Option<&'f str>,
    ) -> Pin<Box<dyn Future<Output = Result<HashHex, ClientError>> + Send + 'f>>;

    /// The maximum payment.
    fn max_amount(&self) -> AmountSat;
}

/// A faucet that pays from a wallet of the wallet service.
#[derive(Debug)]
pub struct WalletFaucet {
    client: WalletClient,
    wallet: String,
    max_amount: AmountSat,
    /// The coins that the next payments spend, one after the other; empty while the wallet chooses.
    turns: Mutex<VecDeque<CoinBody>>,
}

impl WalletFaucet {
    /// Pays from the wallet named `wallet` of the service behind `client`.
    #[must_use]
    pub fn new(client: WalletClient, wallet: String, max_amount: AmountSat) -> Self {
        Self {
            client,
            wallet,
            max_amount,
            turns: Mutex::default(),
        }
    }

    /// Pays from the coins that the wallet chooses. Once their chain of unconfirmed transactions is as long as mempools
    /// accept, each other coin gets its turn.
    async fn send(
        &self,
        mut payment: PaymentRequest,
        amount: AmountSat,
        request_id: Option<&str>,
    ) -> Result<HashHex, ClientError> {
        let mut turns = self.turns.lock().await;
        let mut too_long = None;
        loop {
            payment.from = take_coins(&mut turns, amount);
            let is_named = !payment.from.is_empty();
            if let Some(error) = too_long.take_if(|_| !is_named) {
                return Err(needs_block(error));
            }
            let error = match self
                .client
                .send_payment(&self.wallet, &payment, request_id)
                .await
            {
                Ok(paid) => return sent(&paid),
                Err(error) => error,
            };
            if let (Some("request-id-taken"), Some(id)) = (error.code(), request_id) {
                return self.find_payment(id, &payment).await?.ok_or(error);
            }
            let is_too_long = error.to_string().contains(CHAIN_TOO_LONG);
            let is_stale = matches!(
                error.code(),
                Some("coin-unknown" | "coin-held" | "insufficient-funds")
            );
            match (is_named, is_too_long) {
                (false, true) => {
                    *turns = self.spendable_coins().await?;
                    too_long = Some(error);
                }
                (true, _) if is_too_long || is_stale => {}
                _ => return Err(error),
            }
        }
    }

    /// Finds the transaction of an earlier request with the same id and recipient. The wallet takes it for a different
    /// request if it has named other coins.
    async fn find_payment(
        &self,
        request_id: &str,
        payment: &PaymentRequest,
    ) -> Result<Option<HashHex>, ClientError> {
        use WalletPaymentState::{Confirmed, Pending};
        #[derive(Deserialize)]
        struct Attempt {
            txid: HashHex,
            state: WalletPaymentState,
            recipients: Vec<PaymentRecipient>,
        }
        let path = format!(
            "/v1/wallets/{}/payments?request_id={request_id}",
            self.wallet
        );
        let page = self.client.call(Method::GET, &path, None, None).await?;
        let attempts = Vec::<Attempt>::deserialize(&page["items"]);
        let attempts = attempts.map_err(|error| ClientError::Body(error.to_string()))?;
        let is_wanted = |paid: &PaymentRecipient| {
            let address = paid.address.as_deref().unwrap_or_default();
            let mut wanted = payment.recipients.iter();
            wanted.any(|it| {
                it.address.eq_ignore_ascii_case(address) && it.amount_sat == paid.amount_sat
            })
        };
        let found = attempts.into_iter().find(|it| {
            matches!(it.state, Pending | Confirmed) && it.recipients.iter().any(is_wanted)
        });
        Ok(found.map(|it| it.txid))
    }

    /// Lists up to [`MAX_COINS`] coins that can be spent, the confirmed ones first.
    async fn spendable_coins(&self) -> Result<VecDeque<CoinBody>, ClientError> {
        let (mut coins, mut cursor) = (VecDeque::new(), None);
        loop {
            let page = self.client.coins(&self.wallet, cursor.as_deref()).await?;
            coins.extend(page.items.into_iter().filter(|coin| coin.spendable));
            cursor = page.next_cursor;
            if cursor.is_none() || coins.len() >= MAX_COINS {
                coins.truncate(MAX_COINS);
                return Ok(coins);
            }
        }
    }
}

impl Faucet for WalletFaucet {
    fn pay<'f>(
        &'f self,
        address: &'f str,
        amount: AmountSat,
        key: Option<&'f str>,
    ) -> Pin<Box<dyn Future<Output = Result<HashHex, ClientError>> + Send + 'f>> {
        Box::pin(async move {
            let mut payment = PaymentRequest::new(vec![Recipient {
                address: address.to_owned(),
                amount_sat: amount,
            }]);
            payment.label = Some("faucet".to_owned());
            // A payment that the network rejects is made again from other coins.
            payment.retry = Some(true);
            // Security: a visitor's key must not collide with one that the wallet's owner uses.
            let request_id = key.map(|it| format!("faucet-{}", sha256::Hash::hash(it.as_bytes())));
            self.send(payment, amount, request_id.as_deref()).await
        })
    }

    fn max_amount(&self) -> AmountSat {
        self.max_amount
    }
}

/// Takes the next coins that cover an amount; none if those that are left do not.
fn take_coins(turns: &mut VecDeque<CoinBody>, amount: AmountSat) -> Vec<String> {
    let (mut taken, mut sum) = (Vec::new(), 0);
    while let Some(coin) = turns.pop_front() {
        sum += coin.amount_sat.to_sat().saturating_sub(FEE_RESERVE_SAT);
        taken.push(coin.outpoint);
        if sum >= amount.to_sat() {
            return taken;
        }
    }
    Vec::new()
}

/// Adds the remedy to the rejection of a payment for which no coin is left.
fn needs_block(mut error: ClientError) -> ClientError {
    if let ClientError::Problem(problem) = &mut error {
        let hint = "All coins of the faucet are unconfirmed: mine a block (`synod mine`).";
        problem.hint = Some(hint.to_owned());
    }
    error
}

/// Returns the id of a payment that a node has accepted.
fn sent(payment: &PaymentBody) -> Result<HashHex, ClientError> {
    let txid = payment.txid;
    if payment.state != TransactionState::Unsent {
        return Ok(txid);
    }
    let detail = format!("Payment {txid} is signed, but no node has accepted it yet.");
    let mut problem = Problem::new(409, "Conflict", "tx-unsent", detail);
    problem.hint = Some("Do not request it again: it is sent when a node responds.".to_owned());
    Err(ClientError::Problem(Box::new(problem)))
}

synod_service::problems! {
    /// Why the faucet pays nothing.
    FaucetProblem {
        /// This explorer has no faucet
        NoFaucet = 404 => code::NOT_FOUND,
        /// The faucet's wallet is locked or in use; `code` says what holds it up
        Busy = 409,
        /// The text is no address
        BadAddress = 422 => "bad-address",
        /// The address belongs to another network
        OtherNetwork = 422 => "address-other-network",
        /// The amount is zero or above `max_amount`
        BadAmount = 422 => "bad-amount",
        /// The wallet refuses the payment, for which `code` has the reason
        Refused = 422,
    }
}

/// Returns the faucet if it accepts a request.
pub(crate) fn checked_faucet<'a>(
    explorer: &'a Explorer,
    address: &str,
    amount: AmountSat,
) -> Result<&'a dyn Faucet, ApiError> {
    let faucet = explorer.faucet.as_deref().ok_or_else(|| {
        FaucetProblem::NoFaucet
            .error("This explorer has no faucet.")
            .with_hint("`synod up` starts one; a standalone explorer needs --faucet-url.")
    })?;
    check(address, amount, faucet.max_amount())?;
    Ok(faucet)
}

/// Returns the least amount that the network relays to an address, in satoshis.
pub(crate) fn dust_limit_sat(address: &Address) -> u64 {
    let script = address.script_pubkey();
    let limit = bitcoin::Script::from_bytes(script.as_bytes()).minimal_non_dust();
    limit.to_sat()
}

fn check(address: &str, amount: AmountSat, most: AmountSat) -> Result<(), ApiError> {
    let address = Address::parse(address, ADDRESSES).map_err(|error| {
        let (kind, cause) = match error {
            AddressError::OtherNetwork { .. } => (FaucetProblem::OtherNetwork, error.to_string()),
            _ => (FaucetProblem::BadAddress, "it is mistyped or incomplete".to_owned()),
        };
        kind.error(format!("The address cannot be paid: {cause}.")).with_hint("Give an address, not a wallet's name: POST /v1/wallets/NAME/addresses on the wallet service returns one.")
    })?;
    if amount == AmountSat::ZERO || amount > most {
        let detail = format!(
            "The faucet pays {} to {} satoshis per request, which is at most {} coins.",
            dust_limit_sat(&address),
            most.to_sat(),
            most.to_sat() as f64 / 1e8
        );
        return Err(FaucetProblem::BadAmount
            .error(detail)
            .with("max_amount", most.to_sat()));
    }
    Ok(())
}
