//! What opens a restore without the operator: a database's marker, and the chain.

use crate::restore::{Cause, Restore};

/// One state of one database.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Version {
    /// The database's random id. It is 0 until the database has one, and in a marker that fits any database.
    pub database: i64,
    /// It rises with each commit that changes the database.
    pub generation: i64,
}

/// What the marker beside a database shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Marking {
    /// It is the file that was written, when its database had reached this version.
    Original(Version),
    /// It describes another file.
    Copied,
    /// There is no marker.
    Missing,
    /// It is incomplete, as after a power cut.
    Torn,
}

impl Marking {
    /// Lets the spare marker, which is synced, decide in place of a torn one.
    #[must_use]
    pub fn or_spare(self, spare: Self) -> Self {
        match (self, spare) {
            (Self::Torn, Self::Copied) => Self::Copied,
            _ => self,
        }
    }
}

/// Whether a database has had a marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Age {
    /// It was just created, so a marker beside it is left over from another.
    New,
    /// It is of a release without markers.
    Unmarked,
    /// It has had one.
    Marked,
}

/// Returns whether a database of some version is a copy.
pub fn is_copy(marking: Marking, age: Age, stored: Version) -> bool {
    match (age, marking) {
        (Age::New, _) | (_, Marking::Torn) | (Age::Unmarked, Marking::Missing) => false,
        (_, Marking::Copied) | (Age::Marked, Marking::Missing) => true,
        (Age::Unmarked, Marking::Original(marked)) => marked.generation > 0,
        (Age::Marked, Marking::Original(marked)) => {
            marked.generation > stored.generation
                || ![0, stored.database].contains(&marked.database)
        }
    }
}

/// Where a wallet's private keys are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Custody {
    /// In its keystore.
    Keystore,
    /// With other signers, so spends from elsewhere are normal.
    WatchOnly,
    /// They follow from the seed of a test network.
    Seeded,
    /// JSON-RPC has created them, and uses them as Bitcoin Core would.
    JsonRpc,
}

/// Who uses a wallet's keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Keys {
    /// Where they are.
    pub custody: Custody,
    /// Whether the operator has said that another program uses them too.
    pub is_used_elsewhere: bool,
    /// Whether the service has ever opened the wallet. It pays while no operator is present, whichever program finds a spend first.
    pub is_served: bool,
}

/// What the chain can show of another copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sighting {
    /// A transaction takes a coin of the wallet, no request explains it, and the wallet has not signed it.
    Spend,
    /// As `Spend`, from before the wallet was upgraded to a release that looks for those.
    EarlierSpend,
    /// An address that the wallet has not issued is paid.
    Address,
}

/// Returns the cause of the restore that a sighting opens, if it opens one.
pub fn cause(sighting: Sighting, restore: Restore, keys: Keys) -> Option<Cause> {
    if keys.custody != Custody::Keystore {
        return None;
    }
    match (restore, sighting) {
        (Restore::Open(_), _) => None,
        (Restore::Watching, _) => Some(Cause::Seed),
        (_, Sighting::Spend) => (keys.is_served && !keys.is_used_elsewhere).then_some(Cause::Spend),
        // A watch-only copy may issue addresses.
        (_, Sighting::EarlierSpend | Sighting::Address) => None,
    }
}

/// Returns whether a receiving address is above the last one that was issued. The first stands for the wallet's name, and is paid
/// without being issued.
pub fn is_unissued(index: u32, last_issued: Option<u32>) -> bool {
    index > last_issued.unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::restore::OpenRestore;

    #[test]
    fn a_marker_belongs_to_one_database_and_is_never_ahead_of_it() {
        let version = |database, generation| Version {
            database,
            generation,
        };
        let original = |database, generation| Marking::Original(version(database, generation));
        for case @ (marking, age, expected) in [
            (original(7, 5), Age::Marked, false),
            (original(7, 4), Age::Marked, false),
            (original(0, 5), Age::Marked, false),
            (original(7, 6), Age::Marked, true),
            (original(8, 1), Age::Marked, true),
            (original(0, 0), Age::Unmarked, false),
            (original(7, 1), Age::Unmarked, true),
            (original(8, 9), Age::New, false),
            (Marking::Copied, Age::New, false),
            (Marking::Copied, Age::Unmarked, true),
            (Marking::Copied, Age::Marked, true),
            (Marking::Missing, Age::Unmarked, false),
            (Marking::Missing, Age::Marked, true),
            (Marking::Torn, Age::Marked, false),
        ] {
            assert_eq!(is_copy(marking, age, version(7, 5)), expected, "{case:?}");
        }
    }

    #[test]
    fn the_chain_opens_a_restore_only_for_keys_that_no_other_program_should_use() {
        use Custody::*;
        let open = Restore::Open(OpenRestore {
            cause: Cause::Files,
            last_request: 0,
            last_payment: 0,
            last_position: 0,
            is_moved: false,
        });
        for case @ (restore, custody, words, of_spend, of_address) in [
            (Restore::None, Keystore, "served", Some(Cause::Spend), None),
            (Restore::None, Keystore, "", None, None),
            (Restore::None, Keystore, "served elsewhere", None, None),
            (Restore::None, WatchOnly, "served", None, None),
            (Restore::None, Seeded, "served", None, None),
            (Restore::None, JsonRpc, "served", None, None),
            (
                Restore::Watching,
                Keystore,
                "",
                Some(Cause::Seed),
                Some(Cause::Seed),
            ),
            (
                Restore::Watching,
                Keystore,
                "elsewhere",
                Some(Cause::Seed),
                Some(Cause::Seed),
            ),
            (Restore::Watching, WatchOnly, "", None, None),
            (open, Keystore, "served", None, None),
        ] {
            let keys = Keys {
                custody,
                is_used_elsewhere: words.contains("elsewhere"),
                is_served: words.contains("served"),
            };
            let found = [Sighting::Spend, Sighting::EarlierSpend, Sighting::Address]
                .map(|it| cause(it, restore, keys));
            assert_eq!(found, [of_spend, of_address, of_address], "{case:?}");
        }
    }
}
