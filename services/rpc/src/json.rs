//! Reads parameters as Rust types, with Bitcoin Core's errors.
//!
//! A parameter stays text until a handler reads it, so amounts keep their digits and objects their order.

use std::fmt;

use bitcoin::{Address, Network, PrivateKey, PublicKey, ScriptBuf, Transaction};
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use synod_api::{AmountSat, HashHex, HexBytes};

use crate::amount::parse_fixed;
use crate::descriptor::parse_private_key;
use crate::error::{Code, Result, RpcError};
use crate::render::decode_transaction;

/// A JSON value that has not been read yet, and its name for error messages. An absent value is `null`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Json<'a> {
    name: &'static str,
    text: &'a str,
}

/// A type that a parameter can have.
pub(crate) trait FromJson<'a>: Sized {
    fn from_json(json: Json<'a>) -> Result<Self>;
}

impl<'a> Json<'a> {
    pub(crate) fn new(name: &'static str, value: Option<&'a RawValue>) -> Self {
        let text = value.map_or("null", RawValue::get);
        Self { name, text }
    }

    /// Reads the value; `Option<T>` accepts `null`.
    pub(crate) fn get<T: FromJson<'a>>(self) -> Result<T> {
        T::from_json(self)
    }

    /// Returns the value as it was sent.
    pub(crate) fn text(self) -> &'a str {
        self.text
    }

    /// Returns Core's name of the value's type: null, bool, string, array, object or number.
    pub(crate) fn kind(self) -> &'static str {
        match self.text.as_bytes().first() {
            Some(b'n') => "null",
            Some(b't' | b'f') => "bool",
            Some(b'"') => "string",
            Some(b'[') => "array",
            Some(b'{') => "object",
            _ => "number",
        }
    }

    /// Reads a number, or a string that holds one, in units of `10^-decimals`: 8 for BTC, 3 for sat/vB.
    pub(crate) fn amount(self, decimals: i32) -> Result<AmountSat> {
        let units = match self.kind() {
            "number" => parse_fixed(self.text, decimals),
            "string" => parse_fixed(&self.get::<String>()?, decimals),
            _ => return Err(Code::TYPE.error("Amount is not a number or string")),
        };
        let units = units.ok_or_else(|| Code::TYPE.error("Invalid amount"))?;
        let amount = u64::try_from(units).ok().and_then(|it| it.try_into().ok());
        amount.ok_or_else(|| Code::TYPE.error("Amount out of range"))
    }

    fn parse<T: Deserialize<'a>>(self, kind: &str, invalid: &str) -> Result<T> {
        if self.kind() != kind {
            return Err(self.not_of_type(kind));
        }
        serde_json::from_str(self.text).map_err(|_| Code::MISC.error(invalid))
    }

    fn not_of_type(self, expected: &str) -> RpcError {
        let (kind, name) = (self.kind(), self.name);
        Code::TYPE.error(format!(
            "{name}: JSON value of type {kind} is not of expected type {expected}"
        ))
    }
}

impl<'a> FromJson<'a> for Json<'a> {
    fn from_json(json: Json<'a>) -> Result<Self> {
        Ok(json)
    }
}

impl<'a, T: FromJson<'a>> FromJson<'a> for Option<T> {
    fn from_json(json: Json<'a>) -> Result<Self> {
        (json.kind() != "null").then(|| json.get()).transpose()
    }
}

impl<'a, T: FromJson<'a>> FromJson<'a> for Vec<T> {
    fn from_json(json: Json<'a>) -> Result<Self> {
        let items: Vec<&RawValue> = json.parse("array", "JSON array is invalid")?;
        let read = |item| Json::new(json.name, Some(item)).get();
        items.into_iter().map(read).collect()
    }
}

impl FromJson<'_> for bool {
    fn from_json(json: Json<'_>) -> Result<Self> {
        json.parse("bool", "JSON boolean is invalid")
    }
}

impl FromJson<'_> for i64 {
    fn from_json(json: Json<'_>) -> Result<Self> {
        json.parse("number", "JSON integer out of range")
    }
}

impl FromJson<'_> for u32 {
    fn from_json(json: Json<'_>) -> Result<Self> {
        json.parse("number", "JSON integer out of range")
    }
}

impl FromJson<'_> for f64 {
    fn from_json(json: Json<'_>) -> Result<Self> {
        json.parse("number", "JSON double out of range")
    }
}

impl FromJson<'_> for String {
    fn from_json(json: Json<'_>) -> Result<Self> {
        json.parse("string", "JSON string is not valid Unicode")
    }
}

/// An amount in BTC, or a fee rate in BTC/kvB.
impl FromJson<'_> for AmountSat {
    fn from_json(json: Json<'_>) -> Result<Self> {
        json.amount(8)
    }
}

/// A block hash or a transaction id, in either case.
impl FromJson<'_> for HashHex {
    fn from_json(json: Json<'_>) -> Result<Self> {
        let (name, text) = (json.name, json.get::<String>()?);
        Self::parse(&text.to_ascii_lowercase()).map_err(|_| {
            Code::INVALID_PARAMETER.error(match text.len() {
                64 => format!("{name} must be hexadecimal string (not '{text}')"),
                length => format!("{name} must be of length 64 (not {length}, for '{text}')"),
            })
        })
    }
}

/// A transaction in hex.
impl FromJson<'_> for Transaction {
    fn from_json(json: Json<'_>) -> Result<Self> {
        let bytes = parse_hex(&json.get::<String>()?);
        let decoded = bytes.and_then(|it| decode_transaction(&it, None));
        decoded.ok_or_else(|| {
            Code::DESERIALIZATION
                .error("TX decode failed. Make sure the tx has at least one input.")
        })
    }
}

impl FromJson<'_> for HexBytes {
    fn from_json(json: Json<'_>) -> Result<Self> {
        let (name, text) = (json.name, json.get::<String>()?);
        parse_hex(&text).map(Self).ok_or_else(|| {
            Code::INVALID_PARAMETER
                .error(format!("{name} must be hexadecimal string (not '{text}')"))
        })
    }
}

impl FromJson<'_> for ScriptBuf {
    fn from_json(json: Json<'_>) -> Result<Self> {
        Ok(json.get::<HexBytes>()?.0.into())
    }
}

impl FromJson<'_> for PrivateKey {
    fn from_json(json: Json<'_>) -> Result<Self> {
        parse_private_key(&json.get::<String>()?)
            .ok_or_else(|| Code::INVALID_ADDRESS_OR_KEY.error("Invalid private key"))
    }
}

impl FromJson<'_> for PublicKey {
    fn from_json(json: Json<'_>) -> Result<Self> {
        let text: String = json.get()?;
        let invalid = |rule: &str| {
            Code::INVALID_ADDRESS_OR_KEY.error(format!("Pubkey \"{text}\" must {rule}"))
        };
        let bytes = parse_hex(&text).ok_or_else(|| invalid("be a hex string"))?;
        Self::from_slice(&bytes).map_err(|_| match bytes.len() {
            33 | 65 => invalid("be cryptographically valid."),
            _ => invalid("have a length of either 33 or 65 bytes"),
        })
    }
}

/// Parses hex without a prefix.
pub(crate) fn parse_hex(text: &str) -> Option<Vec<u8>> {
    let decoded = const_hex::decode(text).ok();
    decoded.filter(|it| it.len() * 2 == text.len())
}

/// Parses an address of regtest, whose prefixes all networks use.
pub(crate) fn parse_address(text: &str) -> Option<Address> {
    let address = text.parse::<Address<_>>().ok()?;
    address.require_network(Network::Regtest).ok()
}

/// A JSON object with its members in the order sent, including repeated names.
#[derive(Debug, Clone, Default)]
pub(crate) struct Object<'a>(Vec<(String, &'a RawValue)>);

impl<'a> Object<'a> {
    /// Reads the first member with a name; an absent one is `null`.
    pub(crate) fn get<T: FromJson<'a>>(&self, name: &'static str) -> Result<T> {
        Json::new(name, self.raw(name)).get()
    }

    pub(crate) fn raw(&self, name: &str) -> Option<&'a RawValue> {
        self.0.iter().find(|it| it.0 == name).map(|it| it.1)
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = (&str, Json<'a>)> {
        let members = self.0.iter();
        members.map(|(name, value)| (name.as_str(), Json::new("value", Some(value))))
    }
}

impl<'a> FromJson<'a> for Object<'a> {
    fn from_json(json: Json<'a>) -> Result<Self> {
        json.parse("object", "JSON object has a name that is not valid Unicode")
    }
}

impl<'a> Deserialize<'a> for Object<'a> {
    fn deserialize<D: Deserializer<'a>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self::default())
    }
}

impl<'a> Visitor<'a> for Object<'a> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<M: MapAccess<'a>>(mut self, mut map: M) -> Result<Self, M::Error> {
        while let Some(member) = map.next_entry()? {
            self.0.push(member);
        }
        Ok(self)
    }
}
