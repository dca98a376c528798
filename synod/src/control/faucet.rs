//! `synod faucet ADDRESS AMOUNT`, or `synod faucet LINK`.

use std::time::{Duration, Instant};

use clap::Args;
use futures_util::future::join_all;
use reqwest::Method;
use serde_json::json;
use synod_api::control::{FaucetPaid, FaucetPayment, NetworkBlocks};
use synod_api::payment_text::{BareNumber, PaymentText, Ticker, parse_amount};
use synod_api::{AmountSat, ClientError, ExplorerClient, HashHex};
use synod_explorer::ExplorerHandle;
use synod_wallet_core::amount::format_btc;
use tokio::time::{sleep, timeout};

use super::condition::Condition;
use super::network::RunningNetwork;
use super::read::Via;
use super::{NetworkArgs, obstacle, quorum, resolve, step};
use crate::duration::parse_duration;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// The longest wait for a confirmation, unless `--timeout` sets another.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(600);
/// How often the explorer is polled for the payment's confirmation.
const POLL: Duration = Duration::from_millis(100);
/// The delay before a hint is printed if only the explorer is known, and not how blocks are produced.
const HINT_DELAY: Duration = Duration::from_secs(10);
/// What a user of such an explorer can do.
const MINE_A_BLOCK: &str =
    "if the network mines only on request, run `synod mine` or POST /v1/mine on its miner";

/// Arguments of `synod faucet`.
#[derive(Args)]
pub struct FaucetArgs {
    /// An address, a wallet's name, or a payment link (bitcoin:ADDRESS?amount=0.5).
    address: String,
    /// The amount: in bitcoin (0.5btc) or in satoshis (5000sat); by default the link's amount.
    amount: Option<String>,
    /// The explorer's base URL, instead of the network's.
    #[arg(long)]
    explorer: Option<String>,
    /// Return when the payment is confirmed and the explorer shows it, so that its recipient can spend it. A network
    /// that mines on request mines a block.
    #[arg(long)]
    wait: bool,
    /// The timeout, such as 90s [default: 10m].
    #[arg(long, value_name = "TIME", requires = "wait", value_parser = parse_duration)]
    timeout: Option<Duration>,
    #[command(flatten)]
    network: NetworkArgs,
    /// The idempotency key of a request to Nigiri's faucet.
    #[arg(skip)]
    pub(crate) key: Option<String>,
}

impl FaucetArgs {
    /// Requests a payment from a network's faucet, without waiting for a block.
    pub(crate) fn new(address: String, amount: AmountSat, network: NetworkArgs) -> Self {
        Self {
            address,
            amount: Some(format!("{}sat", amount.to_sat())),
            explorer: None,
            wait: false,
            timeout: None,
            network,
            key: None,
        }
    }

    fn amount(&self) -> Result<Option<AmountSat>, Failure> {
        self.amount.as_deref().map(amount_with_unit).transpose()
    }

    /// Returns the address, the amount, and warnings about the address.
    async fn payment(&self) -> Result<(String, AmountSat, Vec<String>), Failure> {
        let payment =
            PaymentText::parse(&self.address).map_err(|error| usage(&error.to_string()))?;
        let amount = self.amount()?.or(payment.amount).ok_or_else(|| {
            usage("no amount was given").hint(format!(
                "give one after the address, such as 0.5{}",
                Ticker::typed_unit()
            ))
        })?;
        let mut recipient = payment.address.clone();
        let warnings = match self.explorer {
            None if recipient == self.address => {
                resolve::address(&self.network, &mut recipient).await?
            }
            _ => Vec::new(),
        };
        Ok((recipient, amount, warnings))
    }
}

fn usage(message: &str) -> Failure {
    Failure::new(Exit::Usage, "usage", message)
}

/// Reads an amount. A bare number is refused: the wallet would read it as satoshis, and other faucets as coins.
fn amount_with_unit(text: &str) -> Result<AmountSat, Failure> {
    if !text.contains(char::is_alphabetic) {
        let unit = Ticker::typed_unit();
        return Err(usage(&format!("the amount '{text}' has no unit"))
            .hint(format!("add {unit} or sat, as in 0.5{unit} or 5000sat")));
    }
    parse_amount(text, BareNumber::Bitcoin).map_err(|error| usage(&error.to_string()))
}

/// Requests a payment from the explorer's faucet; returns the transaction's id.
///
/// # Errors
/// No network runs, or the faucet refuses. Every failure ends with exit code 1, which scripts of the first
/// release rely on.
pub async fn run(args: &FaucetArgs) -> Result<CommandOutput, Failure> {
    if args.explorer.is_none() {
        args.network.select_ticker();
        if args.network.remote().is_some() {
            // Only the network knows its ticker.
            let found = RunningNetwork::find(&args.network).await;
            found.map_err(|failure| failure.with_exit(Exit::Internal))?;
        }
    }
    if let Some(root) = &args.explorer
        && (args.amount().is_err() || args.address.contains(':'))
    {
        // The amount may depend on the ticker. An explorer that does not respond is reported by the payment.
        drop(super::explorer::select_ticker(root.trim_end_matches('/'), Via::Proxy).await);
    }
    // A malformed amount keeps the exit code of a usage error.
    args.amount()?;
    let paid = pay(args).await;
    paid.map_err(|failure| failure.with_exit(Exit::Internal))
}

/// Requests a payment from the faucet; failures have their own exit codes.
///
/// # Errors
/// As [`run`].
pub(crate) async fn pay(args: &FaucetArgs) -> Result<CommandOutput, Failure> {
    let (address, amount_sat, warnings) = args.payment().await?;
    let (explorer, mut network) = match &args.explorer {
        Some(root) => {
            let explorer = ExplorerClient::new(root).map_err(|error| usage(&error.to_string()))?;
            (explorer, None)
        }
        None => {
            let network = RunningNetwork::find(&args.network).await?;
            (network.services.explorer.clone(), Some(network))
        }
    };
    let mut warning = None;
    if let Some(RunningNetwork { services, .. }) = &network {
        services.first_node()?;
        match quorum::check(services).await {
            Err(failure) if args.wait => return Err(failure),
            Err(failure) => warning = Some(format!("the payment stays unconfirmed: {failure}")),
            Ok(()) => {}
        }
    }
    let request = FaucetPayment {
        address,
        amount_sat,
    };
    let key = args.key.as_deref();
    let paid = match &network {
        Some(_) => {
            step::request_with_key(&args.network, Method::POST, "faucet", &request, key).await?
        }
        None => request_coins(&explorer, &request, key).await?,
    };
    let output = CommandOutput::new(json!(paid), paid.txid.to_string()).on_terminal(|txid| {
        let amount = format_btc(paid.amount_sat.to_sat());
        format!(
            "Sent {amount} to {}:\n{txid}\n{}/tx/{txid}",
            args.address,
            explorer.root()
        )
    });
    let output = output.warn(warning).warn(warnings);
    if !args.wait {
        return Ok(output);
    }
    let limit = args.timeout.unwrap_or(CONFIRMATION_TIMEOUT);
    let confirmed = match &mut network {
        Some(network) => confirm(network, paid.txid, limit).await,
        None => confirmed_in_explorer(&explorer, paid.txid, limit, &args.network).await,
    };
    match confirmed {
        Ok(()) => Ok(output),
        // The payment was made all the same.
        Err(failure) => Err(failure.with_output(output)),
    }
}

/// Executes the step that [`pay`] requests. With `has_faulty_links` the other nodes get the payment only by relay.
pub(crate) async fn execute(
    args: &NetworkArgs,
    explorer: &ExplorerHandle,
    mut request: FaucetPayment,
    key: Option<&str>,
    has_faulty_links: bool,
) -> Result<FaucetPaid, Failure> {
    request.address = PaymentText::parse(&request.address)
        .map_err(|error| Failure::new(Exit::Usage, "usage", error))?
        .address;
    let network = RunningNetwork::find(args).await?.services;
    let first = network.first_node()?;
    // Unless all nodes run, the explorer's route finds out whether its own does.
    let mut txid = None;
    if network.nodes.len() == network.all_nodes.len() {
        let paid = explorer.pay_from_faucet(&request.address, request.amount_sat, key);
        txid = paid.await.map_err(|error| {
            let problem = Box::new(error.problem().clone());
            unpaid(&network.explorer, &ClientError::Problem(problem))
        })?;
    }
    let paid = match txid {
        Some(txid) => FaucetPaid {
            txid,
            address: request.address,
            amount_sat: request.amount_sat,
        },
        None => request_coins(&network.explorer, &request, key).await?,
    };
    let others = &network.nodes[1..];
    if !has_faulty_links
        && !others.is_empty()
        && let Ok(raw) = first.transaction_raw(paid.txid).await
        && let Ok(peers) = first.peers().await
    {
        // A test may have split the network by removing peers.
        let neighbors = others.iter().filter(|node| {
            let mut urls = peers.iter().filter_map(|peer| peer.url.as_deref());
            urls.any(|url| node.client.root() == url.trim_end_matches('/'))
        });
        // A node may have it already, by relay or in a block.
        let submissions: Vec<_> = neighbors
            .map(|node| node.client.forward_transaction(raw.clone()))
            .collect();
        join_all(submissions).await;
    }
    Ok(paid)
}

async fn request_coins(
    explorer: &ExplorerClient,
    request: &FaucetPayment,
    key: Option<&str>,
) -> Result<FaucetPaid, Failure> {
    let body = json!({"address": request.address, "amount": request.amount_sat});
    let paid = explorer
        .call(Method::POST, "/faucet", Some(&body), key)
        .await;
    let paid = paid.map_err(|error| unpaid(explorer, &error))?;
    let paid: synod_api::faucet::FaucetPayment =
        serde_json::from_value(paid).map_err(anyhow::Error::from)?;
    Ok(FaucetPaid {
        txid: paid.txid,
        address: paid.address,
        amount_sat: paid.amount,
    })
}

fn unpaid(explorer: &ExplorerClient, error: &ClientError) -> Failure {
    let what = format!("the faucet at {} did not pay", explorer.root());
    Failure::of_request(&what, error)
}

/// Waits until a transaction is confirmed on a network, as `--wait` does.
///
/// # Errors
/// No network runs, or no block comes.
pub(crate) async fn wait_for_confirmation(
    args: &NetworkArgs,
    txid: HashHex,
) -> Result<(), Failure> {
    let mut network = RunningNetwork::find(args).await?;
    confirmed_on_network(&mut network, txid, CONFIRMATION_TIMEOUT).await
}

/// Waits for a confirmation, and first requests a block where none would come otherwise.
async fn confirm(
    network: &mut RunningNetwork,
    txid: HashHex,
    limit: Duration,
) -> Result<(), Failure> {
    let started = Instant::now();
    if obstacle::is_manual(&network.services).await {
        let (path, one) = ("mine?cancel_on_disconnect=true", json!({"blocks": 1}));
        let mining = step::request::<NetworkBlocks>(&network.args, Method::POST, path, &one);
        // The wait reports a timeout.
        if let Ok(Err(failure)) = timeout(limit, mining).await {
            return Err(failure);
        }
    }
    confirmed_on_network(network, txid, limit.saturating_sub(started.elapsed())).await
}

async fn confirmed_on_network(
    network: &mut RunningNetwork,
    txid: HashHex,
    limit: Duration,
) -> Result<(), Failure> {
    let confirmed = Condition::Transaction {
        txid,
        confirmations: 1,
    };
    let waiting = quorum::require(network.services.clone(), confirmed.wait(network, limit));
    waiting.await.map(drop)
}

async fn confirmed_in_explorer(
    explorer: &ExplorerClient,
    txid: HashHex,
    limit: Duration,
    args: &NetworkArgs,
) -> Result<(), Failure> {
    let unconfirmed = format!("{txid} is not confirmed yet");
    let mut pending = unconfirmed.clone();
    let polling = async {
        loop {
            pending = match explorer.is_confirmed(txid).await {
                Ok(true) => return,
                Ok(false) => unconfirmed.clone(),
                Err(error) => format!("the explorer does not respond: {error}"),
            };
            sleep(POLL).await;
        }
    };
    let noting = async {
        sleep(HINT_DELAY).await;
        args.note(&format!("still waiting for a block: {MINE_A_BLOCK}"));
        std::future::pending::<()>().await;
    };
    let outcome = tokio::select! {
        outcome = timeout(limit, polling) => outcome,
        () = noting => Ok(()),
    };
    if outcome.is_ok() {
        return Ok(());
    }
    let cause = synod_wallet::network::notice_of(&format!("{}/api", explorer.root())).await;
    let message = format!("the time limit has passed: {pending}");
    let hint = cause.unwrap_or_else(|| MINE_A_BLOCK.to_owned());
    Err(Failure::new(Exit::Timeout, "timeout", message).hint(hint))
}

#[cfg(test)]
mod tests {
    use synod_api::AmountSat;
    use synod_api::payment_text::{BareNumber, PaymentText, parse_amount};
    use synod_wallet_core::{amount, bitcoin::Amount, payment_text};

    use super::amount_with_unit;

    #[test]
    fn an_amount_needs_a_unit() {
        for text in ["0.1", " 2 ", "50000", "5000000000", "0", ".5", "+1", ""] {
            let refusal = amount_with_unit(text).expect_err(text).to_string();
            assert!(refusal.ends_with("as in 0.5btc or 5000sat"), "{refusal}");
        }
        for text in ["0.1btc", "0.1 BTC", "10000000 sats"] {
            let amount = amount_with_unit(text).expect(text);
            assert_eq!(amount.to_sat(), 10_000_000, "{text}");
        }
        assert!(amount_with_unit("0,1btc").is_err());
    }

    /// The faucet and the wallet read payments with code of their own, since neither may depend on the other.
    #[test]
    fn the_faucet_reads_payments_as_the_wallet_does() {
        for text in [
            "50000",
            "1",
            "0",
            "0.1",
            "1.0",
            "0.1btc",
            "0.1 BTC",
            "10000 sats",
            "10000SAT",
            "1 satoshi",
            "1.5sat",
            "0.000000001btc",
            "21000000btc",
            "21000001btc",
            "",
            "-1",
            ".5btc",
            "5.btc",
            "1e3",
            "0,1btc",
            "btc",
            "sat",
            "1mbtc",
        ] {
            let ours = parse_amount(text, BareNumber::Satoshis).map(AmountSat::to_sat);
            let wallets = amount::parse_amount(text).map(Amount::to_sat);
            assert_eq!(ours.ok(), wallets.ok(), "{text}");
        }
        let address = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
        for text in [
            "ADDRESS",
            " ADDRESS ",
            "ADDRESS:50000",
            "ADDRESS:0.1",
            "ADDRESS:0.1 btc",
            "bitcoin:ADDRESS",
            "BITCOIN:ADDRESS?AMOUNT=0.1",
            "bitcoin:ADDRESS?amount=.5&label=Rent%20May",
            "bitcoin:ADDRESS?amount=5.",
            "bitcoin:ADDRESS?amount=1,5",
            "bitcoin:ADDRESS?amount=500sat",
            "bitcoin:ADDRESS?amount=1&amount=1",
            "bitcoin:ADDRESS?req-x=1",
            "bitcoin://ADDRESS?pj=x",
        ] {
            let text = text.replace("ADDRESS", address);
            let ours = PaymentText::parse(&text).ok();
            let ours = ours.map(|it| (it.address, it.amount.map(AmountSat::to_sat)));
            let wallets = payment_text::PaymentText::parse(&text).ok();
            let wallets = wallets.map(|it| (it.address.to_string(), it.amount.map(Amount::to_sat)));
            assert_eq!(ours, wallets, "{text}");
        }
    }
}
