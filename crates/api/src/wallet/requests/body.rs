//! The JSON of a [`PaymentRequest`]. There each recipient has its `reference`, a field that the released [`Recipient`] cannot get.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize, Serializer, ser::Error as _};
use utoipa::ToSchema;

use super::PaymentRequest;
use crate::{
    AmountSat,
    wallet::{Recipient, is_false},
};

/// A recipient and an amount.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "struct Recipient")]
#[schema(as = Recipient)]
pub(super) struct RecipientBody {
    /// The address.
    address: String,
    /// The amount.
    amount_sat: AmountSat,
    /// A public text of up to 35 bytes that the payee sees, such as an invoice number. Its address must appear only once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(min_length = 1, max_length = 35)]
    reference: Option<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "struct PaymentRequest")]
pub(super) struct PaymentBody {
    recipients: Vec<RecipientBody>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fee_rate_sat_vb: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    label: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    from: Vec<String>,
    #[serde(default, skip_serializing_if = "is_false")]
    unconfirmed: bool,
    #[serde(default, skip_serializing_if = "is_false")]
    fee_from_amount: bool,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    metadata: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    retry: Option<bool>,
    #[serde(default, skip_serializing_if = "is_false")]
    raise_fee: bool,
}

impl From<PaymentBody> for PaymentRequest {
    fn from(body: PaymentBody) -> Self {
        let (mut recipients, mut references) = (Vec::new(), BTreeMap::new());
        for it in body.recipients {
            references.extend(it.reference.map(|text| (it.address.clone(), text)));
            recipients.push(Recipient {
                address: it.address,
                amount_sat: it.amount_sat,
            });
        }
        Self {
            recipients,
            references,
            fee_rate_sat_vb: body.fee_rate_sat_vb,
            label: body.label,
            from: body.from,
            unconfirmed: body.unconfirmed,
            fee_from_amount: body.fee_from_amount,
            metadata: body.metadata,
            retry: body.retry,
            raise_fee: body.raise_fee,
        }
    }
}

impl Serialize for PaymentRequest {
    /// Fails if the address of a reference is none of the recipients, because the payment would be sent without it.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let is_paid = |address: &str| self.recipients.iter().any(|it| it.address == address);
        if let Some(address) = self.references.keys().find(|it| !is_paid(it)) {
            let message = format!("{address} has a reference, but is not among the recipients");
            return Err(S::Error::custom(message));
        }
        let recipients = self.recipients.iter().map(|it| RecipientBody {
            address: it.address.clone(),
            amount_sat: it.amount_sat,
            reference: self.references.get(&it.address).cloned(),
        });
        let body = PaymentBody {
            recipients: recipients.collect(),
            fee_rate_sat_vb: self.fee_rate_sat_vb,
            label: self.label.clone(),
            from: self.from.clone(),
            unconfirmed: self.unconfirmed,
            fee_from_amount: self.fee_from_amount,
            metadata: self.metadata.clone(),
            retry: self.retry,
            raise_fee: self.raise_fee,
        };
        body.serialize(serializer)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_reference_travels_with_its_recipient_or_the_request_is_not_written() {
        let body = json!({"recipients": [
            {"address": "a", "amount_sat": 1, "reference": "INV-1"},
            {"address": "b", "amount_sat": 2},
        ]});
        let mut request: PaymentRequest = serde_json::from_value(body.clone()).unwrap();
        assert_eq!(json!(request.references), json!({"a": "INV-1"}));
        assert_eq!(json!(request), body);
        request.references.insert("c".into(), "INV-2".into());
        assert!(serde_json::to_value(&request).is_err());
    }
}
