//! Inputs and outputs of a transaction as its page shows them.

use askama::Template;
use synod_explorer_index::explore::{Outspend, TxStatus, TxView};
use synod_explorer_index::names::Names;
use synod_explorer_index::text;
use synod_primitives::{OutPoint, Script, Transaction, TxIn, TxOut, Txid, hex};
use synod_references::Reference;
use synod_script::{Asm, esplora_type};
use synod_seal::{StakeKind, StakeProgram};

use super::signers;
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::parts::{Fact, fact, mono, rich};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::paths::{ROWS, end_path, output_path};
use crate::views::scripts::{address_of, inner_scripts};
use crate::views::transactions::references;

/// Bytes of a script or data that a page shows; the raw link has the rest.
const MAX_SHOWN: usize = 2_000;

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<a href="{{ href }}">{{ txid }}:{{ vout }}</a>"#
)]
struct OutputLink {
    href: String,
    txid: Html,
    vout: u32,
}

/// A link to an output.
pub(crate) fn output_link(outpoint: OutPoint) -> Html {
    Html::of(&OutputLink {
        href: output_path(outpoint),
        txid: html::short(&outpoint.txid.to_string()),
        vout: outpoint.vout,
    })
}

/// An input as the transaction page shows it.
pub(crate) struct InputItem {
    pub(crate) index: usize,
    pub(crate) who: Html,
    pub(crate) from: Html,
    pub(crate) value: Option<Html>,
    pub(crate) facts: Vec<Fact>,
}

impl InputItem {
    /// The inputs of a page, from one of them on.
    pub(crate) fn list(view: &TxView, first: usize, explorer: &Views, t: &Texts) -> Vec<Self> {
        let inputs = view
            .transaction
            .inputs()
            .iter()
            .zip(&view.prevouts)
            .enumerate();
        inputs
            .skip(first)
            .take(ROWS)
            .map(|(index, (input, prevout))| {
                let is_coinbase = view.transaction.is_coinbase();
                let who = match prevout {
                    _ if is_coinbase => html::badge("new", t.new_coins),
                    Some(output) => holder(output, None, explorer, t),
                    None => html::text("?"),
                };
                let from = if is_coinbase {
                    Html::default()
                } else {
                    output_link(input.prevout)
                };
                Self {
                    index,
                    who,
                    from,
                    value: prevout
                        .as_ref()
                        .map(|output| html::amount(output.value.sat())),
                    facts: input_facts(input, prevout.as_ref(), is_coinbase, explorer, t),
                }
            })
            .collect()
    }
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<ol class="items">{% for item in items %}<li class="mono wrap">{{ item }}</li>{% endfor %}</ol>"#
)]
struct WitnessItems {
    items: Vec<String>,
}

fn input_facts(
    input: &TxIn,
    prevout: Option<&TxOut>,
    is_coinbase: bool,
    explorer: &Views,
    t: &Texts,
) -> Vec<Fact> {
    let signers = prevout.map(|it| signers::facts(input, it.script_pubkey.as_bytes(), t));
    let mut facts = signers.unwrap_or_default();
    facts.push(mono(t.sequence, format!("0x{:08x}", input.sequence)));
    if is_coinbase {
        facts.push(fact(
            t.coinbase_text,
            text::coinbase_note(input.script_sig.as_bytes()),
        ));
    }
    if let Some(output) = prevout {
        facts.extend(type_facts(output.script_pubkey.as_bytes(), explorer, t));
        facts.push(mono(t.locking, asm(output.script_pubkey.as_bytes())));
    }
    if !input.script_sig.is_empty() && !is_coinbase {
        facts.push(mono(t.unlocking, asm(input.script_sig.as_bytes())));
    }
    let inner = inner_scripts(input, prevout);
    facts.extend(
        inner
            .redeem
            .map(|script| mono(t.redeem_script, asm(&script))),
    );
    facts.extend(
        inner
            .witness
            .map(|script| mono(t.witness_script, asm(&script))),
    );
    if !input.witness.is_empty() {
        let items = input.witness.iter().map(|item| match item.is_empty() {
            true => "∅".to_owned(),
            false => shown_hex(item),
        });
        let items = items.collect();
        facts.push(rich(t.witness, Html::of(&WitnessItems { items })));
    }
    facts
}

/// An output as the transaction page shows it.
pub(crate) struct OutputItem {
    pub(crate) index: usize,
    pub(crate) who: Html,
    pub(crate) value: Html,
    pub(crate) state: Html,
    /// Data that the output carries, when it is text.
    pub(crate) note: Option<String>,
    /// What its payer has attached.
    pub(crate) reference: Option<Reference>,
    pub(crate) facts: Vec<Fact>,
}

impl OutputItem {
    /// The outputs of a page, from one of them on.
    pub(crate) fn list(
        view: &TxView,
        spends: &[Option<Outspend>],
        first: usize,
        explorer: &Views,
        t: &Texts,
    ) -> Vec<Self> {
        let mut references = references(&view.transaction);
        let outputs = view.transaction.outputs().iter().zip(spends).enumerate();
        outputs
            .skip(first)
            .take(ROWS)
            .map(|(index, (output, spend))| {
                let script = output.script_pubkey.as_bytes();
                let data = op_return_data(script);
                let mut facts = vec![fact(t.value, html::sats(output.value.sat()))];
                facts.extend(type_facts(script, explorer, t));
                facts.extend([mono(t.script, asm(script)), mono(t.hex, shown_hex(script))]);
                let note = data.as_deref().and_then(text::readable).map(str::to_owned);
                if let Some(data) = &data {
                    facts.push(mono(t.op_return, shown_hex(data)));
                }
                Self {
                    index,
                    who: holder(output, Some(view.transaction.is_coinbase()), explorer, t),
                    value: html::amount(output.value.sat()),
                    state: output_state(script, spend.as_ref(), t),
                    note,
                    reference: references.remove(&index),
                    facts,
                }
            })
            .collect()
    }
}

/// Names the stake that an output holds, or else its address.
pub(crate) fn holder(
    output: &TxOut,
    is_coinbase: Option<bool>,
    explorer: &Views,
    t: &Texts,
) -> Html {
    crate::pages::stake::operation::name_output(output, is_coinbase, explorer, t)
        .unwrap_or_else(|| owner_with_address(&output.script_pubkey, &explorer.names, t))
}

/// Names the type of a locking script, and for stake its validator. Without stake rules such a script means nothing.
pub(crate) fn type_facts(script: &[u8], explorer: &Views, t: &Texts) -> Vec<Fact> {
    let has_stake = explorer.network().is_some_and(|it| it.has_validators());
    let Some(program) = StakeProgram::of_script(script).filter(|_| has_stake) else {
        return vec![fact(t.script_type, text::script_kind(script))];
    };
    let (kind, words) = match program.kind {
        StakeKind::Bonded => (t.type_bonded, t.stake_bonded),
        StakeKind::Unbonding => (t.type_unbonding, t.stake_unbonding),
    };
    let stake = if program.delegate.is_key() {
        html::labeled(
            words,
            crate::pages::stake::validator_link(program.delegate, &explorer.names),
        )
    } else {
        html::text(t.stake_reward)
    };
    let owner = crate::pages::stake::owner_link(program.owner, &explorer.names);
    vec![
        fact(t.script_type, kind),
        rich(t.stake, stake),
        rich(t.stake_owner, owner),
    ]
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<a class="badge {{ class }}" href="{{ href }}" title="{{ txid }}">{{ words }} →</a>"#
)]
struct SpenderLink {
    class: &'static str,
    href: String,
    txid: Txid,
    words: &'static str,
}

fn output_state(script: &[u8], spend: Option<&Outspend>, t: &Texts) -> Html {
    if synod_script::is_unspendable(script) {
        return html::badge("quiet", t.unspendable);
    }
    match spend {
        Some(spend) => {
            let (class, words) = match spend.status {
                TxStatus::Mempool { .. } => ("pending", t.being_spent),
                _ => ("spent", t.spent),
            };
            Html::of(&SpenderLink {
                class,
                href: end_path(spend.txid, "input", spend.vin),
                txid: spend.txid,
                words,
            })
        }
        None => html::badge("ok", t.unspent),
    }
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<a class="badge quiet" href="/scripthash/{{ hash }}">{{ kind }}</a>"#
)]
struct ScriptLink<'a> {
    hash: String,
    kind: &'a str,
}

/// Who holds an output: its address, or the kind of its script.
pub(crate) fn owner(output: &TxOut, names: &Names, t: &Texts) -> Html {
    script_owner(&output.script_pubkey, names, t)
}

/// The owner of a script, followed by its address if a name is shown in place of that.
pub(crate) fn owner_with_address(script: &Script, names: &Names, t: &Texts) -> Html {
    let owner = script_owner(script, names, t);
    match address_of(script.as_bytes()).filter(|address| names.of(address).is_some()) {
        Some(address) => html::sentence(
            "{owner} · {address}",
            &[
                ("owner", owner),
                ("address", html::link("address", &address)),
            ],
        ),
        None => owner,
    }
}

/// Whose a locking script is.
pub(crate) fn script_owner(script: &Script, names: &Names, t: &Texts) -> Html {
    let script = script.as_bytes();
    if let Some(address) = address_of(script) {
        let name = names.of(&address);
        return match names.wallet_with_address(&address) {
            Some(wallet) if name.as_ref() == Some(&wallet.name) => {
                crate::pages::accounts::wallet::link(&wallet.name)
            }
            _ => html::named_link("address", &address, name.as_deref()),
        };
    }
    if esplora_type(script) == "op_return" {
        return html::badge("data", t.op_return);
    }
    let kind = text::script_kind(script);
    let hash = hex::encode(synod_primitives::sha256(script));
    Html::of(&ScriptLink { hash, kind })
}

/// Writes a script as text, as much of it as a page shows.
fn asm(script: &[u8]) -> String {
    let text = Asm(&script[..script.len().min(MAX_SHOWN)]).to_string();
    if script.len() > MAX_SHOWN {
        format!("{text} …")
    } else {
        text
    }
}

/// Writes bytes in hex, as many of them as a page shows.
pub(crate) fn shown_hex(bytes: &[u8]) -> String {
    let text = hex::encode(&bytes[..bytes.len().min(MAX_SHOWN)]);
    if bytes.len() > MAX_SHOWN {
        format!("{text}…")
    } else {
        text
    }
}

/// Joins the data that an OP_RETURN output pushes.
pub(crate) fn op_return_data(script: &[u8]) -> Option<Vec<u8>> {
    let [0x6a, pushes @ ..] = script else {
        return None;
    };
    let mut data = Vec::new();
    for instruction in synod_script::Instructions::new(pushes) {
        data.extend_from_slice(instruction.ok()?.data);
    }
    Some(data)
}

/// Says what a transaction's lock time means.
pub(crate) fn lock_time(transaction: &Transaction, t: &Texts) -> String {
    /// Lock times from here on are times, below they are heights.
    const FIRST_TIME: u32 = 500_000_000;
    let lock = transaction.lock_time();
    let is_final = transaction
        .inputs()
        .iter()
        .all(|input| input.sequence == u32::MAX);
    match lock {
        0 => t.no_lock.to_owned(),
        lock if is_final => format!("{lock} ({})", t.lock_off),
        lock if lock < FIRST_TIME => {
            format!("{} {}", t.lock_height, text::grouped(u64::from(lock)))
        }
        lock => format!("{} {}", t.lock_until, text::utc_time(i64::from(lock))),
    }
}
