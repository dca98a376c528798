//! Ready-made contracts. Their miniscripts are frozen: the same values always give the same address.

use std::{collections::BTreeMap, fmt, str::FromStr};

use bdk_wallet::{bitcoin::hashes::sha256, miniscript::DefiniteDescriptorKey};

use super::{Contract, ContractError, Timelock, compile};

/// A ready-made contract.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Template {
    /// Two of buyer, seller and arbiter.
    Escrow,
    /// The hot key after a delay, the recovery key at any time.
    Vault,
    /// The owner at any time, the heir after a delay without a sign of life.
    Inheritance,
    /// The receiver with a secret, the sender after a delay.
    Swap,
}

/// What fills a template.
#[derive(Debug, Clone, Default)]
pub struct TemplateValues {
    /// The keys by the names that the template has.
    pub keys: BTreeMap<String, DefiniteDescriptorKey>,
    /// The delay or deadline.
    pub delay: Option<Timelock>,
    /// The SHA256 of the secret.
    pub hash: Option<sha256::Hash>,
}

impl Template {
    /// Every template.
    pub const ALL: [Self; 4] = [Self::Escrow, Self::Vault, Self::Inheritance, Self::Swap];

    /// Makes the contract.
    ///
    /// # Errors
    /// When a value is missing or has no place, or the contract is refused.
    pub fn fill(self, values: &TemplateValues) -> Result<Contract, ContractError> {
        let delay = || values.delay.ok_or(ContractError::ValueMissing("the delay"));
        if self == Self::Escrow && values.delay.is_some() {
            return Err(ContractError::ValueUnused("delay"));
        }
        if self != Self::Swap && values.hash.is_some() {
            return Err(ContractError::ValueUnused("hash"));
        }
        let text = match self {
            Self::Escrow => "multi(2,buyer,seller,arbiter)".to_owned(),
            Self::Vault => format!("or_d(pk(recovery),and_v(v:pk(hot),{}))", delay()?),
            Self::Inheritance => format!("or_d(pk(owner),and_v(v:pk(heir),{}))", delay()?),
            Self::Swap => {
                let missing = "the SHA256 of the secret";
                let hash = values.hash.ok_or(ContractError::ValueMissing(missing))?;
                let delay = delay()?;
                format!("andor(pk(receiver),sha256({hash}),and_v(v:pk(sender),{delay}))")
            }
        };
        compile(&text, &values.keys)
    }
}

impl fmt::Display for Template {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Escrow => "escrow",
            Self::Vault => "vault",
            Self::Inheritance => "inheritance",
            Self::Swap => "swap",
        })
    }
}

impl FromStr for Template {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wanted = text.trim().to_lowercase();
        let found = Self::ALL.into_iter().find(|it| it.to_string() == wanted);
        found.ok_or_else(|| {
            format!("unknown template '{text}' (expected escrow, vault, inheritance or swap)")
        })
    }
}
