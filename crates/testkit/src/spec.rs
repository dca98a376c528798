//! Chain specs with bonds in their bootstrap.

use synod_chainspec::ChainSpec;
use synod_primitives::hex;

use crate::signer::{Signer, bootstrap_signer};
use crate::stake::Owner;

/// A bond that the bootstrap makes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bond {
    /// The seed of its signer and of its owner.
    pub seed: u8,
    /// Its amount in satoshis.
    pub amount_sat: u64,
}

/// A chain spec on the preset `sealed`, bootstrapped by
/// [`bootstrap_signer`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SealedSpec {
    /// An engine whose blocks are sealed, such as `pos` or `dpos`.
    pub engine: &'static str,
    /// Top-level TOML lines.
    pub rules: String,
    /// TOML lines of the engine's table. Without a `rules_version`, stake has version 1.
    pub settings: String,
    /// `bootstrap.time` in seconds since 1970.
    pub time: u32,
    /// Blocks of the bootstrap; at least as many as bonds.
    pub blocks: u32,
    /// Bonds, in the order of the blocks that make them.
    pub bonds: Vec<Bond>,
}

impl SealedSpec {
    /// Writes the spec file.
    #[must_use]
    pub fn text(&self) -> String {
        let has_stake = synod_registry::staked().any(|it| it.name == self.engine);
        let version = if has_stake && !self.settings.contains("rules_version") {
            "rules_version = 1\n"
        } else {
            ""
        };
        let mut text = format!(
            "base = \"sealed\"\nname = \"test\"\nengine = \"{engine}\"\n{}\n[{engine}]\n{version}{}\n\
             [bootstrap]\ntime = {}\nblocks = {}\nkey = \"{}\"\n",
            self.rules,
            self.settings,
            self.time,
            self.blocks,
            hex::encode(bootstrap_signer().public().0),
            engine = self.engine,
        );
        let has_names = synod_registry::find(self.engine).is_some_and(|it| it.has_elections);
        for bond in &self.bonds {
            let signer = Signer::new(bond.seed);
            text += &format!(
                "[[bootstrap.bonds]]\nowner = \"{}\"\ndelegate = \"{}\"\nanchor = \"{}\"\n\
                 amount_sat = {}\n",
                hex::encode(Owner::new(bond.seed).hash().0),
                signer.public().delegate_hash(),
                hex::encode(signer.reveals.anchor()),
                bond.amount_sat,
            );
            if has_names {
                text += &format!("name = \"delegate-{}\"\n", bond.seed);
            }
        }
        text
    }

    /// Parses the spec file.
    ///
    /// # Panics
    /// The settings are invalid.
    #[must_use]
    pub fn spec(&self) -> ChainSpec {
        synod_registry::parse_spec(&self.text()).expect("a chain spec")
    }
}
