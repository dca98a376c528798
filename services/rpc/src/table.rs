//! The method table, which serves dispatch, named parameters, `help` and `bitcoin-cli`.

use futures_util::future::BoxFuture;
use serde_json::Value;

use crate::call::Call;
use crate::error::Result;
use crate::{methods, wallet};

/// The heading of the wallet's methods, which exist only with a wallet service.
pub(crate) const WALLET: &str = "Wallet";

/// The methods under the headings of `help`.
pub(crate) const CATEGORIES: &[(&str, &[Method])] = &[
    ("Blockchain", methods::BLOCKCHAIN),
    ("Control", methods::CONTROL),
    ("Generating", methods::GENERATING),
    ("Mining", methods::MINING),
    ("Network", methods::NETWORK),
    ("Rawtransactions", methods::RAW_TRANSACTIONS),
    ("Util", methods::UTIL),
    (WALLET, wallet::METHODS),
];

/// A method and its parameters.
#[derive(Debug)]
pub struct Method {
    pub(crate) name: &'static str,
    pub(crate) params: &'static [Param],
    pub(crate) summary: &'static str,
    pub(crate) handler: fn(Call) -> BoxFuture<'static, Result<Value>>,
}

/// Builds the table entry of `async fn NAME(call: Call) -> Result<Value>`:
/// `method!(getblock, [Param::text("blockhash"), Param::json("verbosity|verbose").optional()], "Returns a block.")`.
macro_rules! method {
    ($name:ident, [$($param:expr),* $(,)?], $summary:literal $(,)?) => {
        $crate::table::Method {
            name: stringify!($name),
            params: &[$($param),*],
            summary: $summary,
            handler: |call| Box::pin($name(call)),
        }
    };
}
pub(crate) use method;

/// A parameter of a method.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Param {
    /// Its name, and any others after `|`.
    names: &'static str,
    /// Whether `bitcoin-cli` sends the argument as JSON instead of a string.
    is_json: bool,
    pub(crate) is_required: bool,
    /// Members of this object that may also be given as named parameters.
    pub(crate) options: &'static [&'static str],
}

impl Param {
    /// A required string.
    pub(crate) const fn text(names: &'static str) -> Self {
        Self {
            names,
            is_json: false,
            is_required: true,
            options: &[],
        }
    }

    /// A required number, boolean, array or object.
    pub(crate) const fn json(names: &'static str) -> Self {
        Self {
            is_json: true,
            ..Self::text(names)
        }
    }

    /// The optional object `options`, whose members may also be given as named parameters.
    pub(crate) const fn options(options: &'static [&'static str]) -> Self {
        Self {
            options,
            ..Self::json("options").optional()
        }
    }

    pub(crate) const fn optional(self) -> Self {
        Self {
            is_required: false,
            ..self
        }
    }
}

impl Method {
    /// Returns whether `bitcoin-cli` sends the argument at a position as JSON instead of a string.
    #[must_use]
    pub fn is_json_at(&self, position: usize) -> bool {
        self.params.get(position).is_some_and(|it| it.is_json)
    }

    /// Returns whether `bitcoin-cli` sends a named argument as JSON; `None` for a member of an options
    /// object, which may be either, and for an unknown name.
    #[must_use]
    pub fn is_json_named(&self, name: &str) -> Option<bool> {
        self.position_of(name).map(|it| self.is_json_at(it))
    }

    pub(crate) fn position_of(&self, name: &str) -> Option<usize> {
        let has_name = |param: &Param| param.names.split('|').any(|it| it == name);
        self.params.iter().position(has_name)
    }

    /// Returns the name and the parameters as Core's `help` lists them.
    pub(crate) fn usage(&self) -> String {
        let mut words = vec![self.name.to_owned()];
        let required = self.params.iter().rposition(|it| it.is_required);
        let first_optional = required.map_or(0, |it| it + 1);
        for (position, param) in self.params.iter().enumerate() {
            let name = param.names.split('|').next().unwrap_or_default();
            let quote = if param.is_json { "" } else { "\"" };
            words.extend((position == first_optional).then(|| "(".to_owned()));
            words.push(format!("{quote}{name}{quote}"));
        }
        words.extend((first_optional < self.params.len()).then(|| ")".to_owned()));
        words.join(" ")
    }

    pub(crate) fn help(&self) -> String {
        format!("{}\n\n{}\n", self.usage(), self.summary)
    }
}

/// Returns the categories that a service with or without a wallet service has.
pub(crate) fn categories(
    has_wallet: bool,
) -> impl Iterator<Item = (&'static str, &'static [Method])> {
    let all = CATEGORIES.iter().copied();
    all.filter(move |(heading, _)| has_wallet || *heading != WALLET)
}

pub(crate) fn find(name: &str, has_wallet: bool) -> Option<&'static Method> {
    let mut methods = categories(has_wallet).flat_map(|(_, methods)| methods);
    methods.find(|it| it.name == name)
}

/// Finds a method of the node or the wallet by name.
#[must_use]
pub fn find_method(name: &str) -> Option<&'static Method> {
    find(name, true)
}
