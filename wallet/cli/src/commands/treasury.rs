//! `treasury`: tokens, approvals and the sweep. These are requests to a wallet service, so an approver needs no wallet files.

use std::{io::IsTerminal as _, path::PathBuf};

use clap::{Args, Subcommand, builder::StringValueParser};
use serde_json::json;
use synod_api::{
    AmountSat, ClientError,
    client::WalletClient,
    wallet::{CreateWalletToken, Payout, SurplusSweep, TokenLimits, TokenScope, WalletToken},
};
use synod_wallet_core::{amount::Ticker, dates::utc, text::displayable};
use synod_wallet_offline::{
    exit::{Exit, Failure},
    output::{Output, shown_amount},
    password,
};

use super::HotSession;
use super::{
    payout::{format_payout, format_queue},
    tx::parse_state,
};
use crate::{
    network::{Given, GivenParser},
    resolve::is_name,
};

/// Options of `treasury`.
#[derive(Debug, Clone, Args)]
pub(crate) struct TreasuryArgs {
    /// URL of the wallet service [default: that of the network, else http://127.0.0.1:9333]
    #[arg(
        long,
        value_name = "URL",
        global = true,
        env = "SYNOD_URL_WALLET",
        value_parser = GivenParser(StringValueParser::new())
    )]
    service: Option<Given<String>>,
    /// Private file with the bearer token [default: the token in $SYNOD_TOKEN, else the network's]
    #[arg(long, value_name = "FILE", global = true)]
    token_file: Option<PathBuf>,
    #[command(subcommand)]
    command: TreasuryCommand,
}

#[derive(Debug, Clone, Subcommand)]
enum TreasuryCommand {
    /// Create a token for the wallet, and print its secret
    Grant(GrantArgs),
    /// List the wallet's tokens
    Tokens,
    /// Revoke a token, and hold its queued payouts for approval
    Revoke {
        /// The token's id
        id: String,
        /// Pay its queued payouts without approval, as when a token that has not leaked is replaced
        #[arg(long)]
        keep_payouts: bool,
    },
    /// List the payouts that wait for approval
    Held,
    /// Approve a payout
    Approve {
        /// The payout's id
        id: i64,
    },
    /// Reject a held payout
    Reject {
        /// The payout's id
        id: i64,
    },
    /// Have the service move the surplus to a watch-only wallet
    Sweep {
        /// The watch-only wallet, in the same service
        #[arg(long, value_name = "NAME", required_unless_present = "off")]
        to: Option<String>,
        /// What the wallet keeps beyond its queued payouts
        #[arg(long, value_name = "AMOUNT", required_unless_present = "off")]
        above: Option<String>,
        /// Keep the surplus
        #[arg(long, conflicts_with_all = ["to", "above"])]
        off: bool,
    },
}

#[derive(Debug, Clone, Args)]
struct GrantArgs {
    /// read, receive, spend or approve
    #[arg(value_parser = parse_state::<TokenScope>)]
    scope: TokenScope,
    /// Who holds it
    #[arg(long, value_name = "TEXT")]
    label: Option<String>,
    /// The most that one payout may cost, with fees
    #[arg(long, value_name = "AMOUNT")]
    per_payment: Option<String>,
    /// The most that its payouts may cost in any 24 hours, with fees
    #[arg(long, value_name = "AMOUNT")]
    per_day: Option<String>,
    /// Hold payouts to any other address; can be repeated
    #[arg(long, value_name = "ADDRESS")]
    address: Option<Vec<String>>,
    /// Time after which a held payout is cancelled [default: 24h]
    #[arg(long, value_name = "TIME", value_parser = synod_service::seconds_in(1..=u32::MAX))]
    hold: Option<u32>,
}

pub(crate) async fn run(hot: &HotSession, args: TreasuryArgs) -> Result<Output, Failure> {
    let usage = |message| Failure::new(Exit::Usage, "usage", message);
    let name = hot
        .session
        .wallet
        .as_deref()
        .ok_or_else(|| usage("name the service's wallet with --wallet"))?;
    let (url, known_token) = hot.local.wallet_service(args.service.as_ref())?;
    let token = match &args.token_file {
        Some(file) => password::from_file(file)?,
        None => known_token
            .ok_or_else(|| usage("no token; pass --token-file, such as the service's wallet.token, or set SYNOD_TOKEN"))?
            .into(),
    };
    let client = WalletClient::new(&url).and_then(|it| it.with_token(token.trim()));
    let client = client.map_err(|error| failure(&error))?;
    let typed = match &args.command {
        TreasuryCommand::Grant(grant) => {
            [grant.per_payment.as_deref(), grant.per_day.as_deref(), None]
        }
        TreasuryCommand::Sweep { above, .. } => [None, None, above.as_deref()],
        _ => [None; 3],
    };
    // An approver may have nothing of the network but the service's URL. A failure is reported by the command's own request.
    if (typed != [None; 3] || std::io::stdout().is_terminal())
        && let Ok(queue) = client.payout_queue(name).await
    {
        Ticker::select(
            queue
                .ticker
                .and_then(|it| it.parse().ok())
                .or(Ticker::current()),
        );
    }
    let amounts = Amounts {
        per_payment: amount(hot, typed[0]).await?,
        per_day: amount(hot, typed[1]).await?,
        above: amount(hot, typed[2]).await?,
    };
    let named = match &args.command {
        TreasuryCommand::Grant(grant) => grant
            .address
            .iter()
            .flatten()
            .find(|it| is_name(it))
            .cloned(),
        _ => None,
    };
    let is_own_wallet = matches!(args.command, TreasuryCommand::Grant(_))
        && hot.session.home.find(Some(name)).is_ok();
    let sent = send(&client, name, args.command, &amounts).await;
    sent.map_err(|error| match (failure(&error), named) {
        (failure, _) if failure.message().contains("max_fee_rate_sat_vb") => failure.hint(
            "on the service's machine, `synod-wallet payout queue --max-fee-rate 50` sets a cap of 50 sat/vB",
        ),
        (failure, Some(wallet)) if failure.exit() == Exit::InvalidData => failure.hint(format!(
            "--address takes no wallet name; `synod-wallet address -w {wallet}` prints an address"
        )),
        (failure, _) if is_own_wallet && failure.exit() == Exit::NotFound => failure.hint(
            "tokens are for wallets of the service; to let someone read this one, give them the file of `synod-wallet export watch-only -o FILE`",
        ),
        (failure, _) => failure,
    })
}

async fn send(
    client: &WalletClient,
    name: &str,
    command: TreasuryCommand,
    amounts: &Amounts,
) -> Result<Output, ClientError> {
    let show = |payout: Payout| Output::new(&payout, format_payout(&payout));
    Ok(match command {
        TreasuryCommand::Grant(args) => {
            let token = client.create_token(name, &args.request(amounts)).await?;
            Output::new(&token, token.token.clone().unwrap_or_default())
        }
        TreasuryCommand::Tokens => list(&client.tokens(name).await?.items, format_token),
        TreasuryCommand::Revoke { id, keep_payouts } => {
            if keep_payouts {
                client.revoke_token_and_keep_payouts(name, &id).await?;
            } else {
                client.revoke_token(name, &id).await?;
            }
            Output::new(json!({"id": id}), format!("Revoked token {id}"))
        }
        TreasuryCommand::Held => list(&held(client, name).await?, format_payout),
        TreasuryCommand::Approve { id } => show(client.approve_payout(name, id).await?),
        TreasuryCommand::Reject { id } => show(client.reject_payout(name, id).await?),
        TreasuryCommand::Sweep { to, .. } => {
            let sweep = to.zip(amounts.above).map(|given| {
                let mut sweep = SurplusSweep::default();
                (sweep.to, sweep.above_sat) = given;
                sweep
            });
            let queue = client.set_surplus_sweep(name, sweep.as_ref()).await?;
            Output::new(&queue, format_queue(&queue))
        }
    })
}

impl GrantArgs {
    fn request(self, amounts: &Amounts) -> CreateWalletToken {
        let (mut token, mut limits) = (CreateWalletToken::new(self.scope), TokenLimits::default());
        (limits.per_payment_sat, limits.per_day_sat) = (amounts.per_payment, amounts.per_day);
        (limits.addresses, limits.hold_s) = (self.address, self.hold);
        token.limits = (limits != TokenLimits::default()).then_some(limits);
        token.label = self.label;
        token
    }
}

async fn held(client: &WalletClient, name: &str) -> Result<Vec<Payout>, ClientError> {
    let (mut held, mut cursor) = (Vec::new(), None::<String>);
    loop {
        let mut query = vec![("state", "queued")];
        query.extend(cursor.as_deref().map(|it| ("cursor", it)));
        let page = client.payouts(name, &query).await?;
        held.extend(page.items.into_iter().filter(|it| it.hold.is_some()));
        cursor = page.next_cursor;
        if cursor.is_none() {
            return Ok(held);
        }
    }
}

fn list<T: serde::Serialize>(items: &[T], format: fn(&T) -> String) -> Output {
    Output::new(items, Vec::from_iter(items.iter().map(format)).join("\n"))
}

fn format_token(token: &WalletToken) -> String {
    let limits = token.limits.clone().unwrap_or_default();
    let mut fields = vec![
        token.id.clone(),
        utc(token.created_at),
        token.scope.to_string(),
    ];
    fields.extend(token.label.as_deref().map(displayable));
    fields.extend(
        limits
            .per_payment_sat
            .map(|it| format!("{} per payment", shown_amount(it.to_sat()))),
    );
    fields.extend(
        limits
            .per_day_sat
            .map(|it| format!("{} per day", shown_amount(it.to_sat()))),
    );
    fields.extend(
        limits
            .addresses
            .map(|it| format!("only to [{}]", it.join(", "))),
    );
    fields.join("  ")
}

/// The amounts of a command, whose unit may be the network's ticker.
struct Amounts {
    per_payment: Option<AmountSat>,
    per_day: Option<AmountSat>,
    above: Option<AmountSat>,
}

async fn amount(hot: &HotSession, text: Option<&str>) -> Result<Option<AmountSat>, Failure> {
    let Some(text) = text else { return Ok(None) };
    let sat = AmountSat::new(hot.amount(text).await?.to_sat());
    sat.map(Some)
        .map_err(|error| Failure::new(Exit::Usage, "usage", error))
}

fn failure(error: &ClientError) -> Failure {
    let exit = match error.status() {
        _ if error.is_transient() => Exit::Unreachable,
        Some(404) => Exit::NotFound,
        Some(401 | 403 | 409) => Exit::Refused,
        _ => Exit::InvalidData,
    };
    Failure::new(
        exit,
        error.code().unwrap_or("wallet-service"),
        format!("wallet service: {error}"),
    )
    .maybe_hint(match (error.status(), error) {
        (Some(401 | 403), _) => Some(
            "pass a token that may do this with --token-file or SYNOD_TOKEN; the operator's is the service's wallet.token",
        ),
        (None, ClientError::Connect(_)) => Some(
            "start it with `synod wallet serve` or `synod up`, or set its URL with --service",
        ),
        _ => None,
    })
}
