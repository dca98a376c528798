//! `channels`, `open`, `close`.

use std::fmt::Write as _;

use clap::Args;
use serde_json::json;
use synod_api::lightning::{ChannelState, LightningChannel, OpenChannel};

use super::{Service, amount, coins_of_msat, typed_amount};
use crate::answer::{Answer, Exit, Failure};

/// Options of `open`.
#[derive(Args)]
pub(crate) struct OpenArgs {
    /// The peer, NODE_ID@HOST:PORT, as its `synod-lightning node` prints it
    peer: String,
    /// The amount to fund the channel with, such as 0.1btc or 10000sat
    #[arg(value_parser = typed_amount)]
    amount: String,
    /// The part of that amount which becomes the peer's initial balance
    #[arg(long, value_name = "AMOUNT", value_parser = typed_amount)]
    push: Option<String>,
    /// Do not announce the channel, so that no payments are routed through it
    #[arg(long)]
    private: bool,
    /// Idempotency key: a request that is repeated with the same id spends once
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
}

/// Options of `close`.
#[derive(Args)]
pub(crate) struct CloseArgs {
    /// The channel, as `synod-lightning channels` names it; its first digits are enough
    channel: String,
    /// Close unilaterally; the funds are available after the channel's delay
    #[arg(long)]
    force: bool,
    /// With --force: broadcast the state although the peer has not connected since the node started. If the data
    /// directory is an old copy, this loses all funds in the channel
    #[arg(long, requires = "force")]
    trust_state: bool,
}

/// Shows the channels.
pub(crate) async fn list(service: &Service) -> Result<Answer, Failure> {
    let found = service.client.channels().await?;
    let mut text = String::new();
    for channel in &found.channels {
        // Writing to a string does not fail.
        let _ = writeln!(text, "{}", line(channel));
    }
    if found.channels.is_empty() {
        text =
            "There are no channels. Open one with `synod-lightning open PEER AMOUNT`.".to_owned();
    }
    Answer::new(found, text)
}

fn line(channel: &LightningChannel) -> String {
    let state = match channel.state {
        _ if channel.closing => "closing".to_owned(),
        ChannelState::Opening => {
            let (has, needs) = (channel.confirmations, channel.confirmations_required);
            format!("opening, {has} of {needs} confirmations")
        }
        ChannelState::Ready => "ready".to_owned(),
        ChannelState::Offline => "the peer is not connected".to_owned(),
    };
    let (pays, gets) = (channel.payable_msat, channel.receivable_msat);
    let (pays, gets) = (coins_of_msat(pays), coins_of_msat(gets));
    let peer = channel.peer.get(..10).unwrap_or_default();
    let most = coins_of_msat(channel.largest_payment_msat);
    let id = &channel.id;
    format!("{id}  with {peer}  can pay {pays} (at most {most} at once), receive {gets}  {state}")
}

/// Opens a channel.
pub(crate) async fn open(service: &Service, args: &OpenArgs) -> Result<Answer, Failure> {
    let wanted = OpenChannel {
        peer: args.peer.clone(),
        amount_sat: amount(&args.amount)?,
        push_sat: args.push.as_deref().map(amount).transpose()?,
        private: args.private,
    };
    let key = args.request_id.as_deref();
    let channel: LightningChannel = service.spend("/v1/channels", &wanted, key).await?;
    let text = line(&channel);
    Answer::new(channel, text)
}

/// Closes a channel.
pub(crate) async fn close(service: &Service, args: &CloseArgs) -> Result<Answer, Failure> {
    let channels = service.client.channels().await?.channels;
    let mut found = channels
        .iter()
        .filter(|it| it.id.starts_with(&args.channel));
    let (Some(channel), None) = (found.next(), found.next()) else {
        let message = format!("{} does not match exactly one open channel", args.channel);
        return Err(Failure::new(Exit::Usage, "unknown-channel", message)
            .hint("`synod-lightning channels` shows all"));
    };
    let client = &service.client;
    if args.force {
        client
            .force_close_channel(&channel.id, args.trust_state)
            .await?;
    } else {
        client.close_channel(&channel.id, false).await?;
    }
    let listed = client.channels().await?.channels;
    let text = match (args.force, channel.delay_blocks) {
        _ if channel.funding.is_none() => {
            "The channel was abandoned before it was funded.".to_owned()
        }
        (false, _) if listed.iter().any(|it| it.id == channel.id) => {
            "The channel will close once its payments in flight have ended and the peer has signed."
                .to_owned()
        }
        (true, Some(delay)) => {
            format!("The latest state was broadcast; the funds are available after {delay} blocks.")
        }
        (true, None) => "The latest state was broadcast.".to_owned(),
        (false, _) => {
            "The channel is closing cooperatively; the funds arrive with the next blocks."
                .to_owned()
        }
    };
    Answer::new(json!({"id": channel.id, "forced": args.force}), text)
}
