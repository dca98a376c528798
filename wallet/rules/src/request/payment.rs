//! A payment as the command line and the service hand it to the wallet, and its fingerprint.

use serde_json::json;
use synod_wallet_core::{
    bitcoin::Amount,
    wallet::{Funding, Recipient},
};

use super::{Purpose, Request};

/// A payment whose input has been parsed. This needs neither the wallet nor the network, so a repeated request is recognized
/// before a sync. Its order adds the fee rate.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ParsedPayment {
    /// What is stored, and compared when its key is used again.
    pub request: Request,
    /// Whom it pays.
    pub recipients: Vec<Recipient>,
    /// Which coins pay, and who bears the fee.
    pub funding: Funding,
}

impl ParsedPayment {
    /// Derives the request from the recipients and options. It gets no second attempt unless the caller allows that.
    pub fn new(
        key: Option<String>,
        recipients: Vec<Recipient>,
        funding: Funding,
        label: Option<&str>,
    ) -> Self {
        let payees = recipients
            .iter()
            .map(|to| (to.address.to_string(), to.amount.map(Amount::to_sat)));
        let purpose = Purpose::Payment(payees.collect());
        let references = recipients
            .iter()
            .filter_map(|to| Some((to.reference.clone()?, &to.address)))
            .map(|(reference, address)| (address.to_string(), reference));
        let request = Request {
            fingerprint: Some(fingerprint(&purpose, &funding, label)),
            label: label.map(str::to_owned),
            references: references.collect(),
            is_single: true,
            ..Request::new(key, purpose)
        };
        Self {
            request,
            recipients,
            funding,
        }
    }
}

/// Returns the options that a repeated request must have.
///
/// Correctness: this text is compared with what earlier releases have stored, so it must not change for their requests.
fn fingerprint(purpose: &Purpose, funding: &Funding, label: Option<&str>) -> String {
    let mut from = funding.from.clone();
    from.sort_unstable();
    // `--max --max-inputs` names other coins each time that it runs.
    if purpose.sends_everything() {
        from.clear();
    }
    let options = json!([
        from,
        funding.unconfirmed,
        funding.fee_from_amount,
        funding.recovery_path,
        label
    ]);
    options.to_string()
}
