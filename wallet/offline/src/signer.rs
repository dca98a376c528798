//! Hardware signers through Bitcoin Core's HWI, a program that is started for each request and responds in JSON.
//!
//! Its responses are not trusted: addresses are compared with those that the wallet derives, and signatures are verified.

use std::{
    io::{ErrorKind, Read, Write},
    process::{Child, Command, Stdio},
};

use serde::Deserialize;
use serde_json::Value;
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Psbt, bip32::Fingerprint},
    descriptors::Descriptors,
    psbt::{self, MAX_PSBT_BYTES, encode_base64},
    text::displayable,
};

use crate::exit::{Exit, Failure};

/// The program, as its installation names it.
const PROGRAM: &str = "hwi";
/// The largest response, in bytes.
const MAX_RESPONSE_BYTES: usize = 2 * MAX_PSBT_BYTES;
/// HWI's code for what the user refused on the device.
const CANCELLED: i64 = -14;
/// HWI's codes for devices that are locked.
const LOCKED: [i64; 2] = [-6, -12];

/// A connected device.
#[derive(Debug, Clone, Deserialize)]
pub struct Device {
    /// The maker, as HWI names it.
    #[serde(rename = "type")]
    pub kind: String,
    /// The model.
    #[serde(default)]
    pub model: Option<String>,
    /// What its owner calls it.
    #[serde(default)]
    pub label: Option<String>,
    /// The fingerprint of its master key; none while it is locked.
    #[serde(default)]
    pub fingerprint: Option<String>,
    /// Whether it waits for its PIN.
    #[serde(default)]
    pub needs_pin_sent: bool,
    /// Why it cannot be used.
    #[serde(default)]
    pub error: Option<String>,
}

/// Lists the connected devices.
///
/// # Errors
/// When HWI is not installed or fails.
pub fn devices() -> Result<Vec<Device>, Failure> {
    let response = call_hwi(None, &["enumerate"])?;
    serde_json::from_value(response).map_err(|error| invalid_response(&error.to_string()))
}

/// Returns the public descriptors of an account of a device, one pair for each kind of address that it signs for.
///
/// # Errors
/// When the device refuses, or gives back keys of another device or account.
pub fn accounts(signer: Fingerprint, account: u32) -> Result<Vec<Descriptors>, Failure> {
    let words = ["getdescriptors", "--account", &account.to_string()];
    let response = call_hwi(Some(signer), &words)?;
    let texts = |field: &str| {
        let list = response[field].as_array().into_iter().flatten();
        list.map(|it| it.as_str().unwrap_or_default().to_owned())
            .collect::<Vec<_>>()
    };
    let (receive, change) = (texts("receive"), texts("internal"));
    if receive.is_empty() || receive.len() != change.len() {
        return Err(invalid_response("no descriptors"));
    }
    let pairs = receive.iter().zip(&change);
    let accounts = pairs.map(|(receive, change)| {
        let read = Descriptors::parse(receive, change);
        let read = read.map_err(|error| invalid_response(&error.to_string()))?;
        if read.fingerprint() != signer {
            return Err(invalid_response("keys of another device"));
        }
        if read.signers().iter().any(|key| key.account() != account) {
            return Err(invalid_response("keys of another account"));
        }
        Ok(read)
    });
    accounts.collect()
}

/// Lets a device sign a PSBT and returns the signatures joined with what was sent; every one of them was verified.
///
/// # Errors
/// When the device refuses, changes the transaction or signs something else.
pub fn sign(signer: Fingerprint, sent: &Psbt) -> Result<Psbt, Failure> {
    let response = call_hwi(Some(signer), &["signtx", &encode_base64(sent)])?;
    let text = response["psbt"]
        .as_str()
        .ok_or_else(|| invalid_response("no PSBT"))?;
    let returned = psbt::decode(text.as_bytes())?;
    if !psbt::compare(&returned, sent).is_faithful() {
        let message = "the device returned a different transaction: do not use it";
        return Err(Failure::new(Exit::Refused, "psbt-changed", message));
    }
    let joined = psbt::combine(sent.clone(), [returned])?;
    let wrong = psbt::wrong_signatures(&joined);
    if !wrong.is_empty() {
        let message = format!("the device's signatures on inputs {wrong:?} do not verify");
        return Err(Failure::new(Exit::Refused, "signer-signature", message));
    }
    Ok(joined)
}

/// Shows an address on a device and returns the address that the device reports.
///
/// # Errors
/// When the device refuses or does not know the descriptor.
pub fn show_address(signer: Fingerprint, descriptor: &str) -> Result<String, Failure> {
    // HWI reads both signs for hardened steps; the checksum covers only one of them.
    let descriptor = descriptor.split('#').next().unwrap_or_default();
    let descriptor = descriptor.replace('\'', "h");
    let response = call_hwi(Some(signer), &["displayaddress", "--desc", &descriptor])?;
    let address = response["address"].as_str();
    let address = address.ok_or_else(|| invalid_response("no address"))?;
    Ok(displayable(address))
}

/// Calls HWI. The request goes through its standard input, since other users see a command line and long PSBTs do not
/// fit into one.
fn call_hwi(signer: Option<Fingerprint>, words: &[&str]) -> Result<Value, Failure> {
    let mut command = Command::new(PROGRAM);
    command.args(["--chain", &NETWORK.to_string()]);
    if let Some(signer) = signer {
        command.args(["--fingerprint", &signer.to_string()]);
    }
    command.arg("--stdin");
    let started = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
    let mut child = started.map_err(|error| match error.kind() {
        ErrorKind::NotFound => {
            let message = "hardware signers require HWI, which is not installed";
            Failure::new(Exit::NotFound, "hwi-missing", message)
                .hint("install it with `pipx install hwi`, or from https://github.com/bitcoin-core/HWI/releases")
        }
        _ => Failure::new(Exit::Internal, "hwi", format!("{PROGRAM}: {error}")),
    })?;
    let response = exchange(&mut child, words);
    // A program that prints too much is not waited for.
    if response.is_err() {
        let _ = child.kill();
    }
    let _ = child.wait();
    let response: Value =
        serde_json::from_slice(&response?).map_err(|e| invalid_response(&e.to_string()))?;
    match response["error"].as_str() {
        Some(error) => Err(refusal(
            error,
            response["code"].as_i64().unwrap_or_default(),
        )),
        None => Ok(response),
    }
}

fn exchange(child: &mut Child, words: &[&str]) -> Result<Vec<u8>, Failure> {
    let failed = |error| Failure::new(Exit::Internal, "hwi", format!("{PROGRAM}: {error}"));
    if let Some(mut input) = child.stdin.take() {
        // HWI splits the line as a shell does; no word here holds a quotation mark or a backslash.
        let line = format!("\"{}\"\n\n", words.join("\" \""));
        // A program that ended early has printed the reason.
        match input.write_all(line.as_bytes()) {
            Err(error) if error.kind() != ErrorKind::BrokenPipe => return Err(failed(error)),
            _ => {}
        }
    }
    let mut response = Vec::new();
    if let Some(output) = child.stdout.take() {
        let most = MAX_RESPONSE_BYTES as u64 + 1;
        output
            .take(most)
            .read_to_end(&mut response)
            .map_err(failed)?;
    }
    if response.len() > MAX_RESPONSE_BYTES {
        return Err(invalid_response("it is too long"));
    }
    Ok(response)
}

fn invalid_response(reason: &str) -> Failure {
    let message = format!("invalid response from HWI: {}", displayable(reason));
    Failure::new(Exit::InvalidData, "hwi-answer", message)
        .hint("check `hwi --version`: versions 2 and 3 are supported")
}

fn refusal(error: &str, code: i64) -> Failure {
    let message = format!("the device or HWI reported: {}", displayable(error));
    match code {
        CANCELLED => Failure::new(Exit::Refused, "signer-refused", message),
        code if LOCKED.contains(&code) => Failure::new(Exit::Locked, "signer-locked", message)
            .hint("unlock the device; if it has no keypad, use hwi promptpin and hwi sendpin"),
        _ => Failure::new(Exit::NotFound, "signer-failed", message)
            .hint("`synod-wallet signer list` shows the connected devices"),
    }
}
