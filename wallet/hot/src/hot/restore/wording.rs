//! The text of each step of a restore, and the requests that settle it.

use serde_json::{Value, json};
use synod_api::wallet::{RestoreStep, RestoreStepKind as Kind, StepRequest, TokenName};
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, OutPoint, Txid},
    dates::utc,
    text::{counted, displayable},
    wallet::CoinView,
};
use synod_wallet_rules::restore::Cause;

use crate::{request::lost_spend::LostSpend, store::PayoutRow};

const ALL_REPEATED: &str = "all applications have repeated their requests";

/// What can settle an unclaimed spend.
#[derive(Debug)]
pub(super) enum Doubt {
    /// It is a batch, and has paid these payouts of the copy. It can also pay the same as a stored transaction.
    Batch(Vec<i64>, Option<Txid>),
    /// It pays the same as this stored transaction.
    Duplicate(Txid),
    /// It is a payment, or a batch without a mark.
    Unmarked,
}

/// Words the steps of one wallet.
pub(super) struct Wording<'a> {
    pub(super) name: &'a str,
    pub(super) is_watch_only: bool,
}

impl Wording<'_> {
    pub(super) fn nothing_newer(&self, cause: Cause) -> StepRequest {
        let condition = match cause {
            Cause::Unsynced | Cause::Seed => {
                "the seed words have issued no address and signed nothing anywhere else"
            }
            _ => {
                "you have moved the wallet, and the original was not used after the copy and will not be"
            }
        };
        when(
            condition,
            self.answer("nothing_newer", json!(true), "--nothing-newer"),
        )
    }

    pub(super) fn used_elsewhere(&self) -> StepRequest {
        let condition =
            "another program of yours has made the spend, and these files are the wallet's newest";
        when(
            condition,
            self.answer("keys_used_elsewhere", json!(true), "--keys-used-elsewhere"),
        )
    }

    /// `last` is the time of the newest spend's block.
    pub(super) fn dismiss_all(&self, count: usize, last: u64) -> StepRequest {
        let date = utc(last + 1);
        let spends = counted(count, "transaction");
        let condition =
            format!("no application will repeat a request that was paid earlier ({spends})");
        when(
            &condition,
            self.answer(
                "dismiss_before",
                json!(date),
                &format!("--dismiss-before {date}"),
            ),
        )
    }

    pub(super) fn addresses(&self, last_paid: Option<u32>) -> RestoreStep {
        let paid = last_paid.map_or_else(String::new, |index| {
            format!(" The last that was paid has index {index}, and unpaid ones may lie above it.")
        });
        let detail = &format!(
            "If the wallet lacks labels of your addresses, import them first, so that the events of deposits have them: \
             `label import FILE`, or POST /v1/wallets/{}/labels. Then give an index above that of every address that was ever issued.{paid}",
            self.name
        );
        let request = self.request("POST .../addresses", "address new --min-index INDEX");
        let request = with_body(request, json!({"min_index": "INDEX"}));
        step(Kind::Addresses, None, detail, vec![request])
    }

    pub(super) fn token(&self, token: &TokenName) -> RestoreStep {
        let (id, label) = (&token.id, token.label.as_deref().unwrap_or("no label"));
        let detail = format!(
            "Token {id} ({}) may have been revoked, so it can only read.",
            displayable(label)
        );
        let revoke = self.request(
            &format!("DELETE .../tokens/{id}"),
            &format!("treasury revoke {id}"),
        );
        let confirm = self.answer(
            "confirm_tokens",
            json!([id]),
            &format!("--confirm-token {id}"),
        );
        let requests = vec![when("it was revoked", revoke), when("it is valid", confirm)];
        step(Kind::Token, Some(id.clone()), &detail, requests)
    }

    /// `draft` is the number of a PSBT.
    pub(super) fn payment(&self, txid: Txid, draft: Option<i64>, is_held: bool) -> RestoreStep {
        let (noun, abandon) = match draft {
            Some(number) => {
                let (route, command) = (
                    format!("DELETE .../psbts/{number}"),
                    format!("utxo release {number}"),
                );
                ("PSBT", self.request(&route, &command))
            }
            None => {
                let (route, command) = (
                    format!("DELETE .../payments/{txid}"),
                    format!("tx drop {txid}"),
                );
                ("Payment", self.request(&route, &command))
            }
        };
        let (detail, requests) = if is_held {
            let approve = self.answer(
                "approve_payments",
                json!([txid]),
                &format!("--approve-payment {txid}"),
            );
            (
                format!("{noun} {txid} is not in the network, and may have been abandoned."),
                vec![
                    when("no application has repeated it", abandon),
                    when("it is still owed", approve),
                ],
            )
        } else {
            (
                format!(
                    "{noun} {txid} is not in the network, and its coins are not moved until it is."
                ),
                vec![when("it will not be sent", abandon)],
            )
        };
        step(Kind::Payment, Some(txid.to_string()), &detail, requests)
    }

    pub(super) fn frozen(&self, coins: &[OutPoint]) -> RestoreStep {
        let detail = format!(
            "Unfreeze {} for the move, because the old machine may have done so. Freeze others afterwards.",
            counted(coins.len(), "coin")
        );
        let coins = Vec::from_iter(coins.iter().map(ToString::to_string));
        let command = format!("utxo unfreeze {}", coins.join(" "));
        let request = self.request("POST .../coins/unfreeze", &command);
        let requests = vec![with_body(request, json!({"coins": coins})), self.waiver()];
        step(Kind::Frozen, None, &detail, requests)
    }

    /// `are_all` if the wallet can spend no other coin.
    pub(super) fn move_coins(
        &self,
        coins: &[CoinView],
        to: &Address,
        are_all: bool,
    ) -> RestoreStep {
        let (route, mut command, preparation) = if self.is_watch_only {
            (
                "POST .../psbts",
                "psbt create".to_owned(),
                "Sign the PSBT, and broadcast it.",
            )
        } else {
            (
                "POST .../payments",
                "send".to_owned(),
                "The service needs the wallet unlocked.",
            )
        };
        let detail = format!(
            "Move {} within the wallet, so that no transaction that the old machine has signed can pay a request again. {preparation}",
            counted(coins.len(), "coin")
        );
        let from = Vec::from_iter(coins.iter().map(|it| it.outpoint.to_string()));
        command = format!("{command} --max --to {to}");
        if !are_all {
            command = format!("{command} --from {}", from.join(" --from "));
        }
        let amount_sat: u64 = coins.iter().map(|it| it.amount_sat).sum();
        let recipients = json!([{"address": to.to_string(), "amount_sat": amount_sat}]);
        let body = json!({"recipients": recipients, "from": from, "fee_from_amount": true});
        let requests = vec![
            with_body(self.request(route, &command), body),
            self.waiver(),
        ];
        step(Kind::Move, None, &detail, requests)
    }

    pub(super) fn wait(txid: Txid) -> RestoreStep {
        let detail =
            format!("Wait until the move {txid} is final (under pow: has 6 confirmations).");
        step(Kind::Wait, Some(txid.to_string()), &detail, Vec::new())
    }

    pub(super) fn spend(&self, spend: &LostSpend, doubt: Doubt) -> RestoreStep {
        let txid = spend.txid;
        let recipients = spend.recipients();
        let first = recipients
            .first()
            .map_or_else(String::new, |(script, amount)| {
                let to = Address::from_script(script, NETWORK);
                let to = to.map_or_else(|_| "a script".to_owned(), |it| it.to_string());
                format!(", such as {} sat to {to}", amount.to_sat())
            });
        let outputs = counted(recipients.len(), "output");
        let detail =
            format!("Transaction {txid} has {outputs} that no request has claimed{first}.");
        let payout = self.repetition(
            "it has paid payouts",
            "POST .../payouts",
            "payout add --to ADDRESS:AMOUNT --request-id KEY",
        );
        let payment = self.repetition(
            "it has paid a payment or PSBT that had an idempotency key (request id)",
            "POST .../payments?restored=true",
            "send RECIPIENTS --request-id KEY --restored",
        );
        let batch = self.answer("batches", json!([txid]), &format!("--batch {txid}"));
        let batch = when("it has paid payouts, but is not marked as a batch", batch);
        let dismiss = self.answer("dismiss", json!([txid]), &format!("--dismiss {txid}"));
        let dismiss = when("no application will repeat what it has paid", dismiss);
        let named = |stored: Txid| {
            self.repetition(
                &format!("it has paid the request of {stored}, which has failed in this copy"),
                &format!("POST .../payments?paid_by={txid}"),
                &format!("send RECIPIENTS --request-id KEY --paid-by {txid}"),
            )
        };
        let requests = match doubt {
            Doubt::Batch(paid, duplicate) if paid.is_empty() => {
                vec![payout, duplicate.map_or(dismiss, named)]
            }
            Doubt::Batch(paid, _) => vec![payout, when(ALL_REPEATED, self.approval(&paid))],
            Doubt::Unmarked => vec![payment, batch, dismiss],
            Doubt::Duplicate(stored) => vec![payment, named(stored), batch],
        };
        step(Kind::Spend, Some(txid.to_string()), &detail, requests)
    }

    /// `batch` is an unclaimed one that has the payout's output.
    pub(super) fn payout(&self, payout: &PayoutRow, batch: Option<Txid>) -> RestoreStep {
        let (id, sat, address) = (payout.id, payout.amount.to_sat(), &payout.address);
        let approve = self.approval(&[id]);
        let cancel = self.request(
            &format!("DELETE .../payouts/{id}"),
            &format!("payout cancel {id}"),
        );
        let (doubt, requests) = match batch {
            Some(txid) => (
                format!("Batch {txid} has its output, which it claims once it is approved."),
                vec![when(ALL_REPEATED, approve)],
            ),
            None => (
                "It may have been cancelled.".to_owned(),
                vec![
                    when(ALL_REPEATED, cancel),
                    when("it is still owed", approve),
                ],
            ),
        };
        let detail =
            format!("No application has repeated payout {id}, of {sat} sat to {address}. {doubt}");
        step(Kind::Payout, Some(id.to_string()), &detail, requests)
    }

    pub(super) fn end(&self) -> RestoreStep {
        let detail = "Repeat your later changes to the settings, the webhooks and the operator's token. Then end the restore.";
        let request = self.request(
            "PUT .../payout-queue?reconciled=true",
            "payout queue --reconciled",
        );
        step(Kind::End, None, detail, vec![request])
    }

    fn approval(&self, payouts: &[i64]) -> StepRequest {
        let options = Vec::from_iter(payouts.iter().map(|id| format!("--approve-payout {id}")));
        self.answer("approve_payouts", json!(payouts), &options.join(" "))
    }

    fn waiver(&self) -> StepRequest {
        let request = self.answer("waive_move", json!(true), "--waive-move");
        when(
            "the network has every transaction that the old machine has signed",
            request,
        )
    }

    fn answer(&self, field: &str, value: Value, option: &str) -> StepRequest {
        let request = self.request("PUT .../reconciliation", &format!("reconcile {option}"));
        let body = serde_json::Map::from_iter([(field.to_owned(), value)]);
        with_body(request, body.into())
    }

    fn repetition(&self, condition: &str, route: &str, command: &str) -> StepRequest {
        let mut request = when(condition, self.request(route, command));
        request.is_repetition = true;
        request
    }

    /// `route` is a method, and a path in which three dots stand for the wallet's.
    fn request(&self, route: &str, command: &str) -> StepRequest {
        let (method, path) = route.split_once(" ...").unwrap_or_default();
        let mut request = StepRequest::default();
        method.clone_into(&mut request.method);
        request.path = format!("/v1/wallets/{}{path}", self.name);
        request.command = format!("synod-wallet {command} -w {}", self.name);
        request
    }
}

fn with_body(mut request: StepRequest, body: Value) -> StepRequest {
    request.body = Some(body);
    request
}

fn when(condition: &str, mut request: StepRequest) -> StepRequest {
    request.when = Some(condition.to_owned());
    request
}

fn step(
    kind: Kind,
    subject: Option<String>,
    detail: &str,
    requests: Vec<StepRequest>,
) -> RestoreStep {
    let mut step = RestoreStep::default();
    (step.kind, step.subject, step.requests) = (kind, subject, requests);
    detail.clone_into(&mut step.detail);
    step
}
