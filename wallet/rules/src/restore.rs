//! The state of a wallet's restore on one network.

/// What a database knows about requests, cancellations and addresses that it may lack.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Restore {
    /// It lacks nothing, as far as it knows.
    None,
    /// Its keys may have been used before it was created. The chain has not shown that so far, and nothing is held back.
    Watching,
    /// A release without the steps of a restore has restored it from a backup. Its requests are compared with all later spends.
    EarlierBackup,
    /// It holds back whatever depends on what it lacks.
    Open(OpenRestore),
}

/// A restore that has not ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct OpenRestore {
    /// What has opened it.
    pub cause: Cause,
    /// The number of the last request that the copy had then.
    pub last_request: i64,
    /// The number of its last stored transaction or PSBT.
    pub last_payment: i64,
    /// The last position in its list of transactions.
    pub last_position: i64,
    /// Whether the move of all coins is irreversible, or was waived.
    pub is_moved: bool,
}

/// What has opened a restore.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Cause {
    /// The database comes from a backup file.
    Backup,
    /// Its marker shows that it was copied.
    Files,
    /// Its keys are older than the database, and no sync has shown yet whether they have a history.
    Unsynced,
    /// They have a history.
    Seed,
    /// The service has found a spend that the database has not made.
    Spend,
    /// The operator has declared it, or the original was being restored.
    Declared,
}

/// Something that a database has stored, by its number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stored {
    /// A request.
    Request(i64),
    /// A transaction or PSBT that it has built.
    Payment(i64),
    /// Any other transaction, by its position in the list.
    Listed(i64),
}

impl Cause {
    /// Returns whether the copy can still be the newest state of its wallet.
    pub fn may_be_newest(self) -> bool {
        !matches!(self, Self::Spend | Self::Declared)
    }
}

impl Restore {
    /// Returns the restore if it is open.
    pub fn open(self) -> Option<OpenRestore> {
        match self {
            Self::Open(open) => Some(open),
            Self::None | Self::Watching | Self::EarlierBackup => None,
        }
    }

    /// Returns whether it is open.
    pub fn is_open(self) -> bool {
        self.open().is_some()
    }

    /// Returns whether it waits for the first sync to show whether the keys have a history.
    pub fn is_unsynced(self) -> bool {
        self.open().is_some_and(|it| it.cause == Cause::Unsynced)
    }

    /// Returns whether the database is known to lack requests.
    pub fn lacks_requests(self) -> bool {
        matches!(self, Self::EarlierBackup | Self::Open(_))
    }

    /// Returns whether something is from before an open restore, so that the original may have cancelled or abandoned it.
    pub fn is_copied(self, stored: Stored) -> bool {
        self.open().is_some_and(|open| match stored {
            Stored::Request(number) => number <= open.last_request,
            Stored::Payment(number) => number <= open.last_payment,
            Stored::Listed(position) => position <= open.last_position,
        })
    }
}
