//! Chain spec errors.

/// A spec that cannot be used.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SpecError {
    /// There is no preset of that name.
    #[error("unknown preset {0:?} (expected devnet, regtest or sealed)")]
    UnknownPreset(String),
    /// A newer program wrote the file.
    #[error(
        "the chain spec has version {found}, this build supports versions up to {known}: \
         use the newer program that wrote it"
    )]
    Newer {
        /// Its version.
        found: i64,
        /// The newest version that this build supports.
        known: i64,
    },
    /// The text is no spec file.
    #[error("not a chain spec: {0}")]
    Syntax(String),
    /// The engine is not known.
    #[error("unknown engine {name:?}; this version supports {known}")]
    UnknownEngine {
        /// What the file names.
        name: String,
        /// The names of the engines.
        known: String,
    },
    /// The deployment is not known.
    #[error("unknown activation {0:?} (expected bip34, dersig, cltv, csv or segwit)")]
    UnknownActivation(String),
    /// The override is not of the form `NAME@HEIGHT`.
    #[error("invalid activation {0:?} (expected NAME@HEIGHT, such as cltv@1351)")]
    BadActivation(String),
    /// The settings of the engine are missing.
    #[error("chain spec: engine {0} needs the table [{0}]")]
    MissingTable(&'static str),
    /// A term cannot be amended, or not to this value.
    #[error("{term:?}: {reason}")]
    Term {
        /// The term and its value.
        term: String,
        /// Why not.
        reason: &'static str,
    },
    /// A stake spec without a rules version was given to a node without a chain.
    #[error(
        "the chain spec has no rules_version, so it has version 1 of the stake rules, under which both sides of a \
         partition can finalize.\n\
         To join an existing network, add `rules_version = 1` under [{engine}]. The chain id stays the same.\n\
         For a new network, run `synod-node create-network`, or add these lines under [{engine}]:\n\n{settings}\n\
         and these at the end of the file:\n\n[[amendments]]\nheight = 1\n{terms}"
    )]
    NoRulesVersion {
        /// The name of the engine's table.
        engine: &'static str,
        /// The lines of that table for a new network.
        settings: &'static str,
        /// The lines of a new network's terms.
        terms: &'static str,
    },
    /// A value is outside its range, or contradicts another.
    #[error("chain spec: {0}")]
    Value(&'static str),
}

impl From<toml::de::Error> for SpecError {
    fn from(error: toml::de::Error) -> Self {
        Self::Syntax(error.to_string())
    }
}
