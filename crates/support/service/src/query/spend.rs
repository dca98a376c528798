//! Three names that no spend takes, but that would cost the caller money if they were ignored.

use axum::http::HeaderMap;
use serde_json::Value;

use super::{DRY_RUN, Parameter, QueryRules, normalize};
use crate::ApiError;

impl QueryRules {
    /// Refuses `amount`, `preview` and `request_id`, unless the request also has the real amount, dry run or key.
    pub(super) fn check_spend(
        &self,
        unknown: &[Parameter<'_>],
        headers: &HeaderMap,
        body: &Value,
    ) -> Result<(), ApiError> {
        let has_amount = self.has_amount(body);
        for Parameter { name, value, .. } in unknown {
            let is_off = value == "0" || value.eq_ignore_ascii_case("false");
            let hint = match normalize(name).as_str() {
                "amount" if !has_amount => match self.amount_field() {
                    Some(field) => format!("Send `{field}` in the JSON body."),
                    None => "This route takes no amount; see /docs for what it spends.".to_owned(),
                },
                "preview" if !is_off && body[DRY_RUN] != true => {
                    r#"Send `"dry_run": true` in the JSON body. A route without a dry run refuses that."#.to_owned()
                }
                "requestid" if !headers.contains_key("idempotency-key") => {
                    "Send the key in the header `Idempotency-Key`.".to_owned()
                }
                _ => continue,
            };
            return Err(self.unknown(name).with_hint(hint));
        }
        Ok(())
    }

    fn amount_field(&self) -> Option<&'static str> {
        ["amount_sat", "amount_msat", "amount"]
            .into_iter()
            .find(|it| self.has_field(it))
    }

    fn has_amount(&self, body: &Value) -> bool {
        self.amount_field().is_some_and(|field| {
            let sent = self.field_values(body);
            let mut values = sent.get(normalize(field).as_str()).into_iter().flatten();
            // Faucets also take `amount` for `amount_sat`.
            values.any(|it| !it.is_null()) || !body["amount"].is_null()
        })
    }
}
