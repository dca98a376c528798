//! What a wallet stores, and how its restore begins and ends.

use synod_wallet_rules::{
    restore::{Cause, OpenRestore, Restore},
    witness::{Marking, Version},
};

use crate::{
    rules::Rules,
    world::{Kind, Network, Order, Transactions},
};

/// What a database knows of an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Slot {
    Unknown,
    /// A queued payout, or a signed payment that is not sent.
    Waiting,
    Paid,
    Cancelled,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Listing {
    Absent,
    Valid,
    Suspended,
}

/// The database of one network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Database {
    pub(crate) marking: Marking,
    pub(crate) restore: Restore,
    pub(crate) lacks_addresses: bool,
    pub(crate) slots: [Slot; 4],
    /// By order: whether it is from before the restore, and was neither repeated nor approved.
    pub(crate) is_unconfirmed: [bool; 4],
    /// What it has built or seen.
    pub(crate) known: Transactions,
    /// What another copy has built.
    pub(crate) foreign: Transactions,
    /// Those that are neither claimed nor dismissed.
    pub(crate) unexplained: Transactions,
}

impl Database {
    fn new(restore: Restore) -> Self {
        Self {
            marking: Marking::Original(Version::default()),
            restore,
            lacks_addresses: false,
            slots: [Slot::Unknown; 4],
            is_unconfirmed: [false; 4],
            known: Transactions::default(),
            foreign: Transactions::default(),
            unexplained: Transactions::default(),
        }
    }

    pub(crate) fn slot(&self, order: Order) -> Slot {
        self.slots[order as usize]
    }

    pub(crate) fn set(&mut self, order: Order, slot: Slot) {
        (
            self.slots[order as usize],
            self.is_unconfirmed[order as usize],
        ) = (slot, false);
    }

    pub(crate) fn is_moved(&self) -> bool {
        self.restore.open().is_some_and(|it| it.is_moved)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "the columns of a table")]
pub(crate) struct Wallet {
    /// The network of the main database.
    main: Network,
    pub(crate) databases: [Option<Database>; 2],
    pub(crate) is_served: bool,
    pub(crate) has_past: bool,
    pub(crate) lacks_index: bool,
    pub(crate) has_token_file: bool,
    pub(crate) token: Listing,
    /// The index of the last address that it has issued or seen paid.
    pub(crate) revealed: u32,
}

impl Wallet {
    pub(crate) fn new(main: Network, is_served: bool) -> Self {
        let mut databases = [None; 2];
        databases[main as usize] = Some(Database::new(Restore::None));
        Self {
            main,
            databases,
            is_served,
            has_past: false,
            lacks_index: false,
            has_token_file: is_served,
            token: if is_served {
                Listing::Valid
            } else {
                Listing::Absent
            },
            revealed: 0,
        }
    }

    /// Returns the wallet that a copy of this one opens as.
    pub(crate) fn copy(mut self, kind: Kind, rules: &Rules) -> Self {
        match kind {
            Kind::Snapshot => {}
            Kind::Files | Kind::Backup => {
                self.has_token_file &= kind == Kind::Files;
                for database in self.databases.iter_mut().flatten() {
                    database.marking = if kind == Kind::Files {
                        Marking::Copied
                    } else {
                        Marking::Missing
                    };
                }
            }
            Kind::Seed(main) => {
                self = Self {
                    has_past: true,
                    has_token_file: false,
                    token: Listing::Absent,
                    ..Self::new(main, self.is_served)
                };
                self.begin_restore(main, Cause::Unsynced);
            }
        }
        self.open(self.main, rules);
        self
    }

    /// Returns the database of a network, after creating it or noticing that it is a copy.
    pub(crate) fn open(&mut self, network: Network, rules: &Rules) -> &mut Database {
        let is_watching = self.has_past || self.get(self.main).restore.is_open();
        let restore = if is_watching {
            Restore::Watching
        } else {
            Restore::None
        };
        let database = self.databases[network as usize].get_or_insert(Database::new(restore));
        let marking =
            std::mem::replace(&mut database.marking, Marking::Original(Version::default()));
        if rules.is_copy(marking) {
            self.begin_restore(network, Cause::Files);
        }
        self.get(network)
    }

    pub(crate) fn get(&mut self, network: Network) -> &mut Database {
        self.databases[network as usize]
            .as_mut()
            .expect("it is open")
    }

    pub(crate) fn begin_restore(&mut self, network: Network, cause: Cause) {
        if cause != Cause::Unsynced && (cause != Cause::Files || network == self.main) {
            self.lacks_index = true;
            if self.token == Listing::Valid {
                self.token = Listing::Suspended;
            }
        }
        let database = self.get(network);
        database.restore = Restore::Open(OpenRestore {
            cause,
            last_request: 0,
            last_payment: 0,
            last_position: 0,
            is_moved: false,
        });
        database.lacks_addresses = true;
        database.is_unconfirmed = database.slots.map(|it| it == Slot::Waiting);
    }

    /// Ends a restore, unless a step is open.
    pub(crate) fn end_restore(&mut self, network: Network) {
        let is_token_held = self.has_token_file && self.token != Listing::Valid;
        let is_shared_open = self.lacks_index || is_token_held;
        let database = self.get(network);
        if is_shared_open
            || !database.is_moved()
            || database.unexplained != Transactions::default()
            || database.is_unconfirmed.contains(&true)
        {
            return;
        }
        database.restore = Restore::None;
        self.has_past = true;
        if self.token == Listing::Suspended {
            self.token = Listing::Absent;
        }
    }
}
