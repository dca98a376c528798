//! Names of addresses, transactions and keys, as BIP329 labels: from the operator's file, and set by visitors.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs::File;
use std::io::Read as _;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, bail};
use arc_swap::ArcSwap;
use serde::{Deserialize, Serialize};

use crate::explore::NamedWallet;
use crate::store::NamedRef;

/// Bytes of a file that is read, and characters of a name that are shown.
const MAX_FILE: u64 = 64 << 20;
const MAX_NAME: usize = 80;
/// What names are for here; other labels are for wallets.
const KINDS: [&str; 3] = ["addr", "tx", "pubkey"];

/// A line of a file of labels; what else it says is for wallets.
#[derive(Deserialize, Serialize)]
struct Line {
    r#type: String,
    r#ref: String,
    #[serde(default)]
    label: Option<String>,
}

/// The names, by what they are for. One that was given in a page goes before that of the file.
#[derive(Default, Debug)]
pub struct Names {
    file: HashMap<String, NamedRef>,
    given: ArcSwap<HashMap<String, NamedRef>>,
    wallets: ArcSwap<Vec<Arc<NamedWallet>>>,
    /// The names of those wallets, by the hash of the key that owns their stake.
    stake_owners: ArcSwap<HashMap<String, String>>,
    /// The keys of nodes that were added while the explorer ran.
    added: ArcSwap<HashMap<String, NamedRef>>,
    /// The names that `synod up` has given to its validators, by delegate hash. No label replaces them.
    founders: HashMap<String, String>,
    /// The names that validators have registered, by delegate hash.
    registered: ArcSwap<HashMap<String, String>>,
}

impl Names {
    /// Reads a file: one JSON object a line.
    ///
    /// # Errors
    /// A file that cannot be read or is too large, or a line that is no label, which is named.
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let file = path.display();
        // A pipe or device has no size to check beforehand.
        let mut bytes = Vec::new();
        File::open(path)
            .and_then(|it| it.take(MAX_FILE + 1).read_to_end(&mut bytes))
            .with_context(|| format!("cannot read the label file {file}"))?;
        if bytes.len() as u64 > MAX_FILE {
            bail!(
                "the label file {file} is larger than {} MiB",
                MAX_FILE >> 20
            );
        }
        let text =
            synod_input::decode(&bytes).with_context(|| format!("invalid label file {file}"))?;
        let names = parse(&text).with_context(|| format!("invalid label file {file}"))?;
        Ok(Self {
            file: by_reference(names),
            ..Self::default()
        })
    }

    /// Names a key, unless the file does.
    pub fn add_default(&mut self, public_key: &str, name: &str) {
        self.add_unless_named(named("pubkey", public_key, name));
    }

    /// Names the key of a node that is added while the explorer runs, unless a label does.
    pub fn add_node_key(&self, public_key: &str, name: &str) {
        self.added.rcu(|added| {
            let mut added = HashMap::clone(added);
            added.extend(named("pubkey", public_key, name).map(|it| (it.reference.clone(), it)));
            added
        });
    }

    /// Names a validator that the network began with.
    pub fn add_founder(&mut self, delegate: &str, name: &str) {
        self.add_default(delegate, name);
        self.founders.insert(delegate.to_owned(), name.to_owned());
    }

    /// Finds the name of [`Self::add_founder`].
    pub fn of_founder(&self, delegate: &str) -> Option<String> {
        self.founders.get(delegate).cloned()
    }

    /// Names an address, unless the file does.
    pub fn add_default_address(&mut self, address: &str, name: &str) {
        self.add_unless_named(named("addr", address, name));
    }

    fn add_unless_named(&mut self, name: Option<NamedRef>) {
        if let Some(it) = name {
            self.file.entry(key(&it.reference)).or_insert(it);
        }
    }

    /// Finds the name of an address, a transaction's id or a key.
    pub fn of(&self, what: &str) -> Option<String> {
        let (given, added) = (self.given.load(), self.added.load());
        let key = key(what);
        let found = given.get(&key).or_else(|| self.file.get(&key));
        found
            .or_else(|| added.get(&key))
            .map(|label| label.name.clone())
            .or_else(|| Some(self.wallet_with_address(&key)?.name.clone()))
            .or_else(|| self.stake_owners.load().get(what).cloned())
    }

    /// The same for what may be a validator, whose label goes before the name that it has registered.
    ///
    /// Security: anyone can register a key that has the hash of a stake owner, so [`Self::of`] has no registered names.
    pub fn of_validator(&self, what: &str) -> Option<String> {
        self.of(what)
            .or_else(|| self.registered.load().get(what).cloned())
    }

    /// Replaces the names that validators have registered, by delegate hash.
    pub fn set_registered(&self, names: HashMap<String, String>) {
        self.registered.store(Arc::new(names));
    }

    /// Gives the hash of the key that owns a wallet's stake the name of that wallet.
    pub fn add_stake_owner(&self, owner: &str, wallet: &str) {
        self.stake_owners.rcu(|owners| {
            let mut owners = HashMap::clone(owners);
            owners.insert(owner.to_owned(), wallet.to_owned());
            owners
        });
    }

    /// Finds the hash of the key that owns a named wallet's stake.
    pub fn stake_owner(&self, wallet: &str) -> Option<String> {
        let wallet = self.wallet(wallet)?;
        let owners = self.stake_owners.load();
        let (owner, _) = owners.iter().find(|(_, name)| **name == wallet.name)?;
        Some(owner.clone())
    }

    /// Names a wallet. An address without a label of its own has the name of its wallet.
    pub fn add_wallet(&self, wallet: NamedWallet) {
        let wallet = Arc::new(wallet);
        self.wallets.rcu(|wallets| {
            let others = wallets.iter().filter(|it| it.name != wallet.name);
            others.chain([&wallet]).cloned().collect::<Vec<_>>()
        });
    }

    /// Names a wallet that is not one of the demo's.
    ///
    /// # Errors
    /// A descriptor is invalid.
    pub fn add_user_wallet(&self, name: &str, descriptors: &[String]) -> anyhow::Result<()> {
        self.add_wallet(NamedWallet::derive(name, descriptors).map_err(anyhow::Error::msg)?);
        Ok(())
    }

    /// Finds a wallet by its name, ignoring case unless that is ambiguous.
    pub fn wallet(&self, name: &str) -> Option<Arc<NamedWallet>> {
        let wallets = self.wallets.load();
        wallets
            .iter()
            .filter(|wallet| wallet.name.eq_ignore_ascii_case(name))
            .min_by_key(|wallet| wallet.name != name)
            .cloned()
    }

    /// Finds the named wallet that an address belongs to.
    pub fn wallet_with_address(&self, address: &str) -> Option<Arc<NamedWallet>> {
        let wallets = self.wallets.load();
        wallets
            .iter()
            .find(|wallet| wallet.has_address(address))
            .cloned()
    }

    /// Puts what was given in the pages in the place of what was before.
    pub fn set_given(&self, names: Vec<NamedRef>) {
        self.given.store(Arc::new(by_reference(names)));
    }

    /// Lists all names in the order of what they are for.
    pub fn list(&self) -> Vec<NamedRef> {
        self.matching(|_| true)
    }

    /// Lists some of the addresses that have a label or are in a named wallet, whether or not they are used.
    pub fn addresses(&self, is_wanted: impl Fn(&str) -> bool) -> BTreeSet<String> {
        let wallets = self.wallets.load();
        let derived = wallets.iter().flat_map(|wallet| wallet.addresses());
        let mut found = BTreeSet::from_iter(derived.filter(|it| is_wanted(it)).cloned());
        let labeled = self.matching(|it| it.kind == "addr" && is_wanted(&it.reference));
        found.extend(labeled.into_iter().map(|it| it.reference));
        found
    }

    /// Lists the owners of the named wallets' stake, whether or not they have any.
    pub fn stake_owners(&self) -> BTreeSet<String> {
        self.stake_owners.load().keys().cloned().collect()
    }

    /// Lists some names in the order of what they are for.
    pub fn matching(&self, is_wanted: impl Fn(&NamedRef) -> bool) -> Vec<NamedRef> {
        let (given, added) = (self.given.load(), self.added.load());
        let of_file = added
            .iter()
            .filter(|(key, _)| !self.file.contains_key(*key))
            .chain(&self.file)
            .filter(|(key, _)| !given.contains_key(*key));
        let all = of_file
            .chain(given.iter())
            .filter(|(_, name)| is_wanted(name));
        let all: BTreeMap<_, _> = all.map(|(key, name)| ((&name.kind, key), name)).collect();
        all.into_values().cloned().collect()
    }
}

fn by_reference(names: Vec<NamedRef>) -> HashMap<String, NamedRef> {
    names
        .into_iter()
        .map(|it| (key(&it.reference), it))
        .collect()
}

/// Builds a name from user input; `None` for what has no names here.
pub fn named(kind: &str, reference: &str, name: &str) -> Option<NamedRef> {
    let is_known = KINDS.contains(&kind) && !reference.trim().is_empty();
    is_known.then(|| NamedRef {
        kind: kind.to_owned(),
        reference: key(reference),
        name: name.trim().chars().take(MAX_NAME).collect(),
    })
}

/// Reads labels.
///
/// # Errors
/// A line that is no label, which is named.
pub fn parse(text: &str) -> anyhow::Result<Vec<NamedRef>> {
    let mut names = Vec::new();
    let lines = text.trim_start_matches('\u{feff}').lines();
    for (number, line) in (1..).zip(lines).filter(|(_, line)| !line.trim().is_empty()) {
        let line: Line = serde_json::from_str(line)
            .with_context(|| format!("line {number} is not a valid BIP329 label"))?;
        let name = line.label.unwrap_or_default();
        names.extend(named(&line.r#type, &line.r#ref, &name).filter(|it| !it.name.is_empty()));
    }
    Ok(names)
}

/// Writes names as labels.
pub fn format(names: &[NamedRef]) -> String {
    let line = |name: &NamedRef| {
        let line = Line {
            r#type: name.kind.clone(),
            r#ref: name.reference.clone(),
            label: Some(name.name.clone()),
        };
        serde_json::to_string(&line).unwrap_or_default() + "\n"
    };
    names.iter().map(line).collect()
}

/// Hex and bech32 mean the same in upper case; Base58 does not.
fn key(text: &str) -> String {
    let text = text.trim();
    let has_upper = text.bytes().any(|it| it.is_ascii_uppercase());
    let has_lower = text.bytes().any(|it| it.is_ascii_lowercase());
    match has_upper && !has_lower {
        true => text.to_ascii_lowercase(),
        false => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "\u{feff}{\"type\":\"addr\",\"ref\":\"BCRT1QX\",\"label\":\" Treasury \"}\r\n\n\
        {\"type\":\"tx\",\"ref\":\"00ff\",\"label\":\"Rent\",\"origin\":\"wpkh\"}\n\
        {\"type\":\"output\",\"ref\":\"00ff:1\",\"spendable\":false}\n";

    #[test]
    fn wallet_labels_are_parsed_and_an_error_names_the_invalid_line() {
        let names = Names::default();
        names.set_given(parse(FILE).expect("labels"));
        assert_eq!(names.of("bcrt1qx").as_deref(), Some("Treasury"));
        assert_eq!(names.of("00FF").as_deref(), Some("Rent"));
        assert_eq!(names.of("00ff:1"), None);
        let error = parse("{\"type\":\"addr\",\"ref\":\"x\"}\nx").expect_err("refused");
        assert!(error.to_string().contains("line 2"), "{error}");
    }

    #[cfg(unix)]
    #[test]
    fn the_size_limit_holds_for_a_pipe() {
        use std::os::fd::AsRawFd as _;

        let (reader, mut writer) = std::io::pipe().expect("a pipe");
        let mut lines = std::io::repeat(b'\n').take(MAX_FILE + 1);
        std::thread::spawn(move || std::io::copy(&mut lines, &mut writer));
        let path = format!("/dev/fd/{}", reader.as_raw_fd());
        let error = Names::read(Path::new(&path)).expect_err("too large");
        assert!(error.to_string().contains("larger than 64 MiB"), "{error}");
    }

    #[test]
    fn labels_set_at_runtime_override_the_file_and_round_trip() {
        let names = Names {
            file: by_reference(parse(FILE).expect("labels")),
            ..Names::default()
        };
        names.set_given(vec![named("addr", "bcrt1qx", "Shop").expect("a name")]);
        assert_eq!(names.of("bcrt1qx").as_deref(), Some("Shop"));
        assert_eq!(names.of("00ff").as_deref(), Some("Rent"));
        assert_eq!(parse(&format(&names.list())).expect("labels"), names.list());
        assert_eq!(names.matching(|it| it.kind == "addr").len(), 1);
        assert_eq!(named("output", "00ff:1", "x"), None);
    }
}
