//! `message sign|verify`: signed messages (BIP322).

use clap::{Args, Subcommand};
use serde_json::json;
use synod_cli_output::errln;
use synod_wallet_core::{
    message::{self, MAX_MESSAGE_BYTES, MessageError},
    text::decode,
};

use super::{
    Session,
    address::{MAX_DERIVED, parse_address},
};
use crate::{
    exit::{Exit, Failure},
    io::{is_interactive, read_input},
    output::Output,
};

/// The message commands.
#[derive(Debug, Clone, Subcommand)]
pub enum MessageCommand {
    /// Sign a message with one of this wallet's addresses
    Sign(SignArgs),
    /// Verify a signed message; needs no wallet
    Verify(VerifyArgs),
}

/// Options of `message sign`.
#[derive(Debug, Clone, Args)]
pub struct SignArgs {
    /// An address of this wallet
    pub address: String,
    /// What is signed.
    #[command(flatten)]
    pub text: TextArgs,
    /// Number of indices to search for the address in each keychain
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_DERIVED)))]
    pub limit: u32,
}

/// Options of `message verify`.
#[derive(Debug, Clone, Args)]
pub struct VerifyArgs {
    /// The address
    pub address: String,
    /// The signature
    pub signature: String,
    /// What was signed.
    #[command(flatten)]
    pub text: TextArgs,
}

/// Where a text comes from.
#[derive(Debug, Clone, Args)]
pub struct TextArgs {
    /// The message; read from standard input if omitted or -
    #[arg(value_name = "TEXT", conflicts_with = "file")]
    pub text: Option<String>,
    /// Read the message from a file, without its final line ending
    #[arg(long, value_name = "FILE")]
    pub file: Option<String>,
}

impl TextArgs {
    /// Reads the text as it is signed.
    ///
    /// # Errors
    /// When the file does not exist, is too long or no text.
    pub fn read(&self) -> Result<String, Failure> {
        Ok(self.read_forms()?.swap_remove(0))
    }

    /// Reads the text: first as it is signed, then as other programs may have signed the same file.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn read_forms(&self) -> Result<Vec<String>, Failure> {
        let name = match (&self.text, &self.file) {
            (Some(text), _) if text != "-" => return Ok(vec![text.clone()]),
            (_, Some(file)) => file.as_str(),
            _ => "-",
        };
        if name == "-" && is_interactive() {
            errln!("Type the message, then press Ctrl-D on an empty line:");
        }
        // Twice as many bytes in UTF-16.
        let bytes = read_input(name, 2 * MAX_MESSAGE_BYTES + 4)?;
        let text = decode(&bytes)
            .map_err(|e| Failure::new(Exit::InvalidData, "not-text", format!("{name}: {e}")))?;
        let plain = text.strip_suffix('\n').unwrap_or(&text).to_owned();
        let mut forms = vec![plain, text];
        forms.extend(String::from_utf8(bytes));
        forms.dedup();
        Ok(forms)
    }
}

/// Runs a message command.
///
/// # Errors
/// When the address is not this wallet's, or the signature is not valid.
pub fn run(session: &Session, command: &MessageCommand) -> Result<Output, Failure> {
    match command {
        MessageCommand::Sign(args) => sign(session, args),
        MessageCommand::Verify(args) => verify(args),
    }
}

fn sign(session: &Session, args: &SignArgs) -> Result<Output, Failure> {
    let address = parse_address(&args.address)?;
    let public = session.public_wallet()?;
    let place = message::check_or_find_position(
        &public.descriptors,
        &address.script_pubkey(),
        session.position,
        args.limit,
    );
    let place = place.ok_or_else(|| {
        let name = public.name.as_str();
        let message = format!(
            "the address is not among the first {} of '{name}'",
            args.limit
        );
        Failure::new(Exit::NotFound, "address-not-found", message)
            .hint("-w NAME selects another wallet; --limit N searches further")
    })?;
    let text = args.text.read()?;
    let keys = session.account_keys()?;
    let signature = message::sign(text.as_bytes(), place, &keys)?;
    let data = json!({"address": address.to_string(), "message": text, "signature": signature});
    Ok(Output::new(data, signature))
}

fn verify(args: &VerifyArgs) -> Result<Output, Failure> {
    let address = parse_address(&args.address)?;
    let script = address.script_pubkey();
    let forms = args.text.read_forms()?;
    let mut outcome = Err(MessageError::Invalid);
    for text in &forms {
        outcome = message::verify(&script, &args.signature, text.as_bytes());
        if outcome != Err(MessageError::Invalid) {
            break;
        }
    }
    let verified = outcome?.unconditional()?;
    let text = format!("valid: the owner of {address} signed this message");
    let data = json!({
        "address": address.to_string(), "is_valid": true, "form": verified.form,
        "lock_time": verified.lock_time, "sequence": verified.sequence,
    });
    Ok(Output::new(data, text))
}
