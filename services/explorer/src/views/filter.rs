//! The filter that lists share in all their formats: `address`, `since` and `until`.

use std::marker::PhantomData;
use std::ops::Range;

use serde::de::{self, IntoDeserializer};
use serde::{Deserialize, Deserializer};
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::pool::script_key;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::{ADDRESSES, text};
use synod_primitives::hex;
use synod_script::Address;
use synod_service::parse_period;
use utoipa::IntoParams;
use utoipa::openapi::path::{Parameter, ParameterIn};

use super::paths::encode;

pub(crate) const NO_DATE: &str =
    "expected a date such as 2026, 2026-01, 2026-01-31 or 2026-01-31T09:00:00Z";

pub(crate) const REVERSED: &str = "the period ends before it begins";

/// A period; the whole chain by default.
#[derive(Deserialize, IntoParams)]
#[serde(try_from = "UncheckedDates")]
#[into_params(parameter_in = Query)]
pub(crate) struct Dates {
    /// The start in UTC: a year, month, day, minute or second, such as `2026-01` or `2026-01-31T09:00:00Z`.
    #[param(value_type = Option<String>)]
    from: Option<DateBound>,
    /// The end, inclusive, in the same forms.
    #[param(value_type = Option<String>)]
    to: Option<DateBound>,
}

/// A period that may end before it begins.
#[derive(Deserialize)]
pub(crate) struct UncheckedDates {
    #[serde(default, alias = "since", deserialize_with = "unless_empty")]
    pub(crate) from: Option<DateBound>,
    #[serde(default, alias = "until", deserialize_with = "unless_empty")]
    pub(crate) to: Option<DateBound>,
}

impl UncheckedDates {
    /// For the list of transactions, which is empty for a reversed period, as in 0.5.0.
    pub(crate) fn allow_reversed(self) -> Dates {
        Dates {
            from: self.from,
            to: self.to,
        }
    }
}

impl TryFrom<UncheckedDates> for Dates {
    type Error = &'static str;

    fn try_from(dates: UncheckedDates) -> Result<Self, Self::Error> {
        let dates = dates.allow_reversed();
        if dates.from.is_some() && dates.seconds().is_empty() {
            return Err(REVERSED);
        }
        Ok(dates)
    }
}

/// Documents the filters `T` under the names that new routes use (contributing/recipes.md, "Names").
pub(crate) struct Renamed<T>(PhantomData<T>);

impl<T: IntoParams> IntoParams for Renamed<T> {
    fn into_params(location: impl Fn() -> Option<ParameterIn>) -> Vec<Parameter> {
        let mut parameters = T::into_params(location);
        for parameter in &mut parameters {
            let name = match parameter.name.as_str() {
                "from" => "since",
                "to" => "until",
                "status" => "state",
                _ => continue,
            };
            name.clone_into(&mut parameter.name);
        }
        parameters
    }
}

/// A year, month, day, minute or second.
#[derive(Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct DateBound {
    text: String,
    seconds: Range<i64>,
}

impl TryFrom<String> for DateBound {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let seconds = parse_period(&text).ok_or(NO_DATE)?;
        Ok(Self { text, seconds })
    }
}

impl Dates {
    pub(crate) fn is_given(&self) -> bool {
        self.from.is_some() || self.to.is_some()
    }

    pub(crate) fn seconds(&self) -> Range<i64> {
        let start = self.from.as_ref().map_or(0, |bound| bound.seconds.start);
        start..self.to.as_ref().map_or(i64::MAX, |bound| bound.seconds.end)
    }

    /// The first and the last day, for a form.
    pub(crate) fn days(&self) -> [String; 2] {
        let first = self.from.as_ref().map(|bound| bound.seconds.start);
        let last = self.to.as_ref().map(|bound| bound.seconds.end - 1);
        let day = |time: i64| text::iso_time(time).chars().take(10).collect::<String>();
        [first, last].map(|time| time.map(day).unwrap_or_default())
    }

    /// Finds the first height of the period, and the one after its last.
    pub(super) async fn heights(
        &self,
        snapshot: &mut Snapshot,
    ) -> Result<(u32, u32), ExploreError> {
        let blocks = snapshot.blocks_of(&self.seconds()).await?;
        Ok((blocks.start.height(), blocks.end.height()))
    }

    /// Appends other parameters, the period and a cursor to a path.
    pub(crate) fn link(
        &self,
        path: &str,
        others: &[(&str, Option<&str>)],
        cursor: Option<&str>,
    ) -> String {
        let [from, to] =
            [&self.from, &self.to].map(|bound| bound.as_ref().map(|bound| bound.text.as_str()));
        let pairs: Vec<String> = others
            .iter()
            .copied()
            .chain([("since", from), ("until", to), ("cursor", cursor)])
            .filter_map(|(name, value)| Some(format!("{name}={}", encode(value?))))
            .collect();
        let separator = if pairs.is_empty() { "" } else { "?" };
        format!("{path}{separator}{}", pairs.join("&"))
    }
}

/// An address, or the hash of a script.
#[derive(Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct ScriptId {
    pub(crate) text: String,
    pub(crate) key: [u8; 32],
    pub(crate) is_address: bool,
}

impl TryFrom<String> for ScriptId {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        if let Ok(address) = Address::parse(text.trim(), ADDRESSES) {
            return Ok(Self {
                text: address.format(ADDRESSES),
                key: script_key(&address.script_pubkey()),
                is_address: true,
            });
        }
        let key = hex::decode_array(&text)
            .map_err(|_| "expected an address of this network, or the SHA-256 of a script")?;
        Ok(Self {
            text: hex::encode(key),
            key,
            is_address: false,
        })
    }
}

/// A form also sends the fields that were left empty.
pub(crate) fn unless_empty<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    let text = String::deserialize(deserializer)?;
    if text.is_empty() {
        return Ok(None);
    }
    let value: de::value::StringDeserializer<D::Error> = text.into_deserializer();
    T::deserialize(value).map(Some)
}
