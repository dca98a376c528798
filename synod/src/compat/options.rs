//! Bitcoin Core's options: the command line and `bitcoin.conf`, with Core's syntax and precedence.

use std::ffi::OsString;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use synod_input::expand_home;

/// Options that apply to the main network unless they are in a network's section.
const NETWORK_ONLY: [&str; 7] = [
    "addnode", "bind", "connect", "port", "rpcbind", "rpcport", "wallet",
];

/// Where a setting comes from, the strongest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Source {
    CommandLine,
    /// The section `[regtest]` of a file.
    Regtest,
    /// A file, before its first section.
    TopLevel,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Setting {
    source: Source,
    name: String,
    /// `None` for `-noNAME`.
    value: Option<String>,
}

impl Setting {
    fn new(source: Source, name: &str, value: &str) -> Self {
        let (name, value) = match name.strip_prefix("no") {
            Some(name) => (name, (!is_true(value)).then_some("1")),
            None => (name, Some(value)),
        };
        Self {
            source,
            name: name.to_owned(),
            value: value.map(str::to_owned),
        }
    }
}

/// The settings of a program, in the order given.
#[derive(Debug, Default)]
pub(super) struct Options(Vec<Setting>);

impl Options {
    /// Reads the leading options of a command line; returns the other words too.
    pub(super) fn parse(words: &[OsString]) -> Result<(Self, Vec<String>)> {
        let text = |word: &OsString| {
            word.to_str()
                .map(str::to_owned)
                .context("an argument is not valid UTF-8")
        };
        let mut words = words.iter().map(text).collect::<Result<Vec<_>>>()?;
        let count = words.iter().take_while(|it| it.starts_with('-')).count();
        let settings = words.drain(..count).map(|word| {
            let word = word.strip_prefix("--").unwrap_or(&word[1..]);
            let (name, value) = word.split_once('=').unwrap_or((word, ""));
            Setting::new(Source::CommandLine, name, value)
        });
        Ok((Self(settings.collect()), words))
    }

    /// Adds `bitcoin.conf` and the files that it includes. Only the default file may be missing.
    pub(super) fn read_files(&mut self) -> Result<()> {
        let directory = self.data_directory()?;
        match self.setting("conf").map(|it| it.value.clone()) {
            Some(None) => {}
            Some(Some(file)) => self.read_file(&directory.join(expand_home(file)?))?,
            None if directory.join("bitcoin.conf").exists() => {
                self.read_file(&directory.join("bitcoin.conf"))?;
            }
            None => {}
        }
        let included: Vec<_> = self
            .list("includeconf")
            .iter()
            .map(expand_home)
            .collect::<Result<_, _>>()?;
        included
            .iter()
            .try_for_each(|file| self.read_file(&directory.join(file)))
    }

    fn read_file(&mut self, path: &Path) -> Result<()> {
        let failed = || format!("cannot read the configuration file {}", path.display());
        let text = crate::text_file::read(path).map_err(|error| anyhow!("{error}"))?;
        self.add_file(&text).with_context(failed)
    }

    fn add_file(&mut self, text: &str) -> Result<()> {
        let mut section = "";
        for (number, whole) in (1..).zip(text.lines()) {
            let line = whole.split('#').next().unwrap_or_default().trim();
            if let Some(name) = line.strip_prefix('[').and_then(|it| it.strip_suffix(']')) {
                section = name;
                continue;
            } else if line.is_empty() {
                continue;
            }
            // Security: the line may hold a password, so errors do not quote it.
            let Some((name, value)) = line.split_once('=').filter(|_| !line.starts_with('-'))
            else {
                bail!("parse error on line {number} (expected NAME=VALUE, without a leading -)");
            };
            let (section, name) = name
                .trim()
                .split_once('.')
                .unwrap_or((section, name.trim()));
            ensure!(
                name != "rpcpassword" || !whole.contains('#'),
                "parse error on line {number}: using # in rpcpassword can be ambiguous and should be avoided"
            );
            let source = match section {
                "" => Source::TopLevel,
                "regtest" => Source::Regtest,
                _ => continue,
            };
            self.0.push(Setting::new(source, name, value.trim()));
        }
        Ok(())
    }

    /// Returns the name and the source of every setting.
    pub(super) fn names(&self) -> impl Iterator<Item = (&str, Source)> {
        self.0.iter().map(|it| (it.name.as_str(), it.source))
    }

    /// Returns whether an option is set only where it applies to the main network.
    pub(super) fn is_misplaced(&self, name: &str) -> bool {
        self.setting(name).is_none()
            && self
                .0
                .iter()
                .any(|it| it.name == name && it.value.is_some())
    }

    /// Returns the settings of an option from one source: those after its last negation, or else that negation.
    fn of_source(&self, name: &str, source: Source) -> (Vec<&Setting>, bool) {
        let applies = source != Source::TopLevel || !NETWORK_ONLY.contains(&name);
        let all = self
            .0
            .iter()
            .filter(|it| applies && it.name == name && it.source == source);
        let mut all: Vec<_> = all.collect();
        let negation = all.iter().rposition(|it| it.value.is_none());
        if let Some(position) = negation {
            all.drain(..(position + 1).min(all.len() - 1));
        }
        (all, negation.is_some())
    }

    /// The last setting of the command line counts, or else the first of a file.
    fn setting(&self, name: &str) -> Option<&Setting> {
        let first = |source| self.of_source(name, source).0.first().copied();
        let last = self.of_source(name, Source::CommandLine).0.pop();
        last.or_else(|| first(Source::Regtest))
            .or_else(|| first(Source::TopLevel))
    }

    /// Returns whether an option is given, even negated.
    pub(super) fn has(&self, name: &str) -> bool {
        self.setting(name).is_some()
    }

    pub(super) fn text(&self, name: &str) -> Option<&str> {
        self.setting(name)?.value.as_deref()
    }

    pub(super) fn flag(&self, name: &str) -> Option<bool> {
        Some(self.setting(name)?.value.as_deref().is_some_and(is_true))
    }

    pub(super) fn parsed<T: FromStr<Err: Display>>(&self, name: &str) -> Result<Option<T>> {
        let parse = |text: &str| {
            text.parse()
                .map_err(|error| anyhow!("invalid value -{name}={text}: {error}"))
        };
        self.text(name).map(parse).transpose()
    }

    /// Returns all values of an option that may be repeated. A negation discards those of weaker sources.
    pub(super) fn list(&self, name: &str) -> Vec<&str> {
        let mut values = Vec::new();
        for source in [Source::CommandLine, Source::Regtest, Source::TopLevel] {
            let (settings, is_negated) = self.of_source(name, source);
            values.extend(settings.iter().filter_map(|it| it.value.as_deref()));
            if is_negated {
                break;
            }
        }
        values
    }

    /// Returns whether regtest is selected.
    ///
    /// # Errors
    /// Another network is.
    pub(super) fn is_regtest(&self) -> Result<bool> {
        let other = ["testnet", "testnet4", "signet"]
            .into_iter()
            .find(|it| self.flag(it) == Some(true));
        if let Some(other) = other.or(self.text("chain").filter(|it| *it != "regtest")) {
            bail!("Synod runs only regtest, not the network {other}; use -regtest");
        }
        Ok(self.flag("regtest") == Some(true) || self.text("chain").is_some())
    }

    /// Returns `-datadir`, which must exist, or Core's default.
    fn data_directory(&self) -> Result<PathBuf> {
        if let Some(given) = self.text("datadir").filter(|it| !it.is_empty()) {
            let directory = expand_home(given)?;
            ensure!(
                directory.is_dir(),
                "Specified data directory \"{given}\" does not exist."
            );
            return Ok(directory);
        }
        let home = std::env::home_dir().context("there is no home directory; set -datadir")?;
        let is_macos = cfg!(target_os = "macos");
        Ok(home.join(if is_macos {
            "Library/Application Support/Bitcoin"
        } else {
            ".bitcoin"
        }))
    }

    /// Returns the directory of regtest's files.
    pub(super) fn network_directory(&self) -> Result<PathBuf> {
        Ok(self.data_directory()?.join("regtest"))
    }

    /// Returns the file that an option names, relative to regtest's directory; `None` if the option is negated.
    pub(super) fn file(&self, name: &str, default: &str) -> Result<Option<PathBuf>> {
        let file = self
            .setting(name)
            .map_or(Some(default), |it| it.value.as_deref());
        let directory = self.network_directory()?;
        let file = file.map(|it| expand_home(if it.is_empty() { default } else { it }));
        Ok(file.transpose()?.map(|it| directory.join(it)))
    }
}

/// As in Core, an empty value and a number other than 0 are true, and any other text is false, even "true".
fn is_true(value: &str) -> bool {
    value.is_empty() || value.parse::<i64>().is_ok_and(|it| it != 0)
}

#[cfg(test)]
mod tests {
    use synod_harness::Random;
    use synod_rpc::host_and_port;

    use super::*;

    fn options(line: &str, file: &str) -> Options {
        let words: Vec<OsString> = line.split_whitespace().map(Into::into).collect();
        let mut options = Options::parse(&words).expect("text").0;
        options.add_file(file).expect("a valid file");
        options
    }

    #[test]
    fn the_command_line_overrides_the_section_which_overrides_the_top_level() {
        let file = "a=top\nb=top\nc = top # first\r\nc=second\nrpcport=8332\ntest.d=1\nregtest.e=5\n[main]\nd=1\n[regtest]\na=own\nb=own";
        let options = options("-a=1 --a=2", file);
        let values = ["a", "b", "c", "d", "e", "rpcport"].map(|it| options.text(it));
        assert_eq!(
            values,
            [Some("2"), Some("own"), Some("top"), None, Some("5"), None]
        );
        assert_eq!(options.list("a"), ["1", "2", "own", "top"]);
        assert!(options.is_misplaced("rpcport") && !options.is_misplaced("c"));
    }

    #[test]
    fn a_negation_discards_what_precedes_it() {
        let options = options("-a=1 -noa -b=1 -nob -b=2 -noc=0 -d=true", "a=1\nb=1\nnoe=1");
        let flags = ["a", "c", "d", "e", "f"].map(|it| options.flag(it));
        assert_eq!(
            flags,
            [Some(false), Some(true), Some(false), Some(false), None]
        );
        assert_eq!((options.list("a"), options.list("b")), (vec![], vec!["2"]));
    }

    #[test]
    fn errors_in_a_file_name_the_line_without_quoting_it() {
        for line in ["secret", "-rpcpassword=secret", "rpcpassword=secret#1"] {
            let error = Options::default()
                .add_file(&format!("\n{line}"))
                .expect_err(line)
                .to_string();
            assert!(
                error.contains("line 2") && !error.contains("secret"),
                "{error}"
            );
        }
    }

    #[test]
    fn addresses_may_lack_a_port() {
        let parsed =
            ["a", "a:2", "::1", "[::1]", "[::1]:2"].map(|it| host_and_port(it, 1).expect(it));
        assert_eq!(
            parsed,
            [("a", 1), ("a", 2), ("::1", 1), ("::1", 1), ("::1", 2)]
        );
        assert!(host_and_port("a:65536", 1).is_err());
    }

    #[test]
    fn arbitrary_input_never_panics_and_the_effective_value_is_in_the_value_list() {
        let parts = [
            "a", "no", "=", "-", ".", "regtest", "[", "]", "#", "\n", " ", "é", "0", "\na=",
            "\nnoa=",
        ];
        let mut random = Random::new(1);
        for _ in 0..5000 {
            let text: String = (0..random.index(12))
                .map(|_| parts[random.index(parts.len())])
                .collect();
            let words: Vec<OsString> = text.split('\n').map(|it| format!("-{it}").into()).collect();
            let mut options = Options::parse(&words).expect("text").0;
            let _ = options.add_file(&text);
            assert!(
                options
                    .text("a")
                    .is_none_or(|it| options.list("a").contains(&it)),
                "{text:?}"
            );
        }
    }
}
