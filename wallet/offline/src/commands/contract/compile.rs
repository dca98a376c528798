//! `contract compile`: compiles a template, policy or miniscript into a contract file.

use std::{collections::BTreeMap, path::PathBuf, time::UNIX_EPOCH};

use clap::{ArgGroup, Args};
use synod_wallet_core::{
    bdk_wallet::miniscript::DefiniteDescriptorKey,
    bitcoin::hashes::sha256,
    contract::{
        ContractError, ContractFile, MAX_CONTRACT_TEXT_BYTES, Template, TemplateValues, Timelock,
        compile, parse_delay, parse_key, parse_name, parse_seconds,
    },
    dates::utc,
    extended_key::main_network_note,
    text::compact,
};

use crate::{
    commands::Session,
    exit::{Exit, Failure},
    io::{read_text, write_public},
    output::Output,
};

/// Options of `contract compile`.
#[derive(Debug, Clone, Args)]
#[command(group = ArgGroup::new("what").required(true).args(["template", "contract"]))]
pub struct CompileArgs {
    /// A policy, a miniscript or a wsh(...) descriptor, as text or in a file
    #[arg(value_hint = clap::ValueHint::FilePath)]
    pub contract: Option<String>,
    /// escrow (buyer, seller, arbiter), vault (hot, recovery), inheritance (owner, heir) or swap (receiver, sender)
    #[arg(long, value_name = "NAME")]
    pub template: Option<Template>,
    /// A named key of the contract, as text or in a file; `contract key` generates one
    #[arg(long = "key", value_name = "NAME=KEY")]
    pub keys: Vec<String>,
    /// Timelock of the hot key, the heir or the sender: 144 (blocks), 12h, 30d
    #[arg(
        long,
        visible_alias = "timeout",
        value_name = "DELAY",
        requires = "template"
    )]
    pub delay: Option<String>,
    /// Time at which that key can spend, instead of a delay: 2030-01-31T12:00 (UTC), or from now, such as 48h
    #[arg(long, value_name = "TIME", requires = "template", conflicts_with = "delay", value_parser = parse_deadline)]
    pub deadline: Option<String>,
    /// The SHA256 of the secret of a swap, as `contract secret` prints it
    #[arg(long, value_name = "HEX", requires = "template")]
    pub hash: Option<String>,
    /// Allow a delay that consensus reads as a shorter one, to rebuild an existing contract
    #[arg(long)]
    pub allow_weak_timelock: bool,
    /// Write to this file instead of standard output
    #[arg(long, short = 'o', value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Overwrite the file if it exists
    #[arg(long)]
    pub force: bool,
}

/// What a contract is made of.
#[derive(Debug, Default)]
pub struct ContractSource {
    /// The template, unless there is a text.
    pub template: Option<Template>,
    /// A policy, a miniscript or a `wsh` descriptor; not looked at beside a template.
    pub text: String,
    /// The keys by their names.
    pub keys: BTreeMap<String, DefiniteDescriptorKey>,
    /// The template's delay, as people write it.
    pub delay: Option<String>,
    /// The SHA256 of a swap's secret in hex.
    pub hash: Option<String>,
    /// Whether a delay may be one that consensus reads differently than it is written.
    pub allows_weak_timelock: bool,
}

/// Makes a contract.
///
/// # Errors
/// When a value is missing, malformed or has no place, or the contract is refused.
pub fn make(source: ContractSource) -> Result<ContractFile, ContractError> {
    let values = TemplateValues {
        keys: source.keys,
        delay: source.delay.as_deref().map(parse_delay).transpose()?,
        hash: source.hash.as_deref().map(hash).transpose()?,
    };
    let contract = match source.template {
        Some(template) => template.fill(&values)?,
        None if values.delay.is_some() => return Err(ContractError::ValueUnused("delay")),
        None if values.hash.is_some() => return Err(ContractError::ValueUnused("hash")),
        None => compile(&source.text, &values.keys)?,
    };
    if let Some(reason) = contract
        .misread_delay()
        .filter(|_| !source.allows_weak_timelock)
    {
        return Err(ContractError::WeakTimelock(reason));
    }
    Ok(ContractFile {
        contract,
        template: source.template,
    })
}

pub(super) fn run(session: &Session, args: &CompileArgs) -> Result<Output, Failure> {
    let text = args.contract.as_deref().map_or(Ok(String::new()), text)?;
    let named = named_keys(&args.keys)?;
    let mut keys = BTreeMap::new();
    for (name, key) in &named {
        add_key(&mut keys, name, key)?;
    }
    let note = {
        let mut texts = named.iter().map(|(_, key)| key).chain([&text]);
        texts.find_map(|text| main_network_note(text))
    };
    let file = make(ContractSource {
        template: args.template,
        text,
        keys,
        delay: args.delay.clone().or(args.deadline.clone()),
        hash: args.hash.clone(),
        allows_weak_timelock: args.allow_weak_timelock,
    })?;
    let output = written(args, &file)?.warn_all(note);
    Ok(output.warn_all(super::record(session, &file)))
}

fn written(args: &CompileArgs, file: &ContractFile) -> Result<Output, Failure> {
    let data = file.to_json();
    let content = format!("{data:#}\n");
    let Some(path) = &args.output else {
        return Ok(Output::new(data, content));
    };
    write_public(path, content.as_bytes(), args.force)?;
    let mut lines = vec![format!("Written to {}", path.display())];
    lines.push(format!("address  {}", file.contract.address()));
    let branches = file.contract.branches().iter();
    lines.extend(branches.map(|branch| format!("{}: {}", branch.name(), branch.needs())));
    Ok(Output::new(data, lines.join("\n")))
}

/// Splits `NAME=KEY` arguments; a key may be in a file.
fn named_keys(texts: &[String]) -> Result<Vec<(&str, String)>, Failure> {
    let named = texts.iter().map(|text| {
        let (name, key) = text.split_once('=').ok_or_else(|| {
            // Security: the text may be a key alone, and that a private one.
            Failure::new(
                Exit::Usage,
                "contract-key",
                "invalid --key (expected NAME=KEY)",
            )
        })?;
        let file = synod_input::expand_home(key)
            .map_err(|error| Failure::new(Exit::Usage, "usage", error))?;
        let key = match file.is_file() {
            true => read_text(&file.to_string_lossy(), MAX_CONTRACT_TEXT_BYTES)?,
            false => key.to_owned(),
        };
        Ok((name, key))
    });
    named.collect()
}

/// Reads a key and adds it under its name.
///
/// # Errors
/// When one of them is malformed, or the name has a key already.
pub fn add_key(
    keys: &mut BTreeMap<String, DefiniteDescriptorKey>,
    name: &str,
    key: &str,
) -> Result<(), Failure> {
    let (name, key) = (parse_name(name)?, parse_key(key)?);
    if keys.contains_key(&name) {
        let message = format!("{name} is given twice");
        return Err(Failure::new(Exit::Usage, "contract-key", message));
    }
    keys.insert(name, key);
    Ok(())
}

/// Returns the date that a deadline means.
///
/// Correctness: a duration is not rounded as a delay is. `10m` and `15m` would then be equal, and the refunds of a swap
/// could open in the wrong order.
fn parse_deadline(text: &str) -> Result<String, &'static str> {
    let expected =
        "expected a time before 2038, such as 2030-01-31T12:00 (UTC), or a duration such as 48h";
    let date = match parse_seconds(text) {
        Some(seconds) => {
            // The present second has begun, and no deadline may be earlier than asked.
            let now = UNIX_EPOCH.elapsed().map_err(|_| expected)?.as_secs() + 1;
            let time = u32::try_from(now.saturating_add(seconds)).map_err(|_| expected)?;
            utc(time.into())
        }
        None => text.to_owned(),
    };
    match parse_delay(&date) {
        Ok(Timelock::Deadline(_)) => Ok(date),
        _ => Err(expected),
    }
}

fn hash(text: &str) -> Result<sha256::Hash, ContractError> {
    compact(text).parse().map_err(|_| ContractError::Hash)
}

/// Takes the text itself, or what the file of this name has; every contract has a parenthesis.
fn text(given: &str) -> Result<String, Failure> {
    let is_file = given == "-" || std::path::Path::new(given).is_file();
    if is_file || !given.contains('(') {
        return read_text(given, MAX_CONTRACT_TEXT_BYTES);
    }
    Ok(given.to_owned())
}
