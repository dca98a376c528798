//! The chain, the applications and the operator.

use synod_wallet_rules::{
    restore::{Cause, Restore},
    witness::{Sighting, is_unissued},
};

use crate::{
    rules::Rules,
    wallet::{Listing, Slot, Wallet},
};

const MAX_INDEX: u32 = 2;

/// The orders are paid on the real network. The chain of the other stays empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Network {
    Real,
    Test,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Order {
    Key,
    File,
    Payout,
    /// The original makes it once, and nobody repeats it.
    Keyless,
}

impl Order {
    pub(crate) const ALL: [Self; 4] = [Self::Key, Self::File, Self::Payout, Self::Keyless];
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Route {
    Payment,
    Repetition,
    Psbt,
}

/// What becomes of a transaction that was signed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Fate {
    Unsent,
    /// A node has it, which the network may hear from at any time.
    Delayed,
    Mined,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Kind {
    Files,
    Backup,
    Snapshot,
    /// The words are first used on this network.
    Seed(Network),
}

/// What the applications use. All of it in one world would have too many states.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Topic {
    Orders([Order; 2]),
    TokenAndAddresses,
}

/// A set of transactions, with at most one of each order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct Transactions([bool; 4]);

impl Transactions {
    pub(crate) fn orders(self) -> impl Iterator<Item = Order> {
        Order::ALL.into_iter().filter(move |it| self.has(*it))
    }

    fn has(self, order: Order) -> bool {
        self.0[order as usize]
    }

    fn set(&mut self, order: Order, has: bool) {
        self.0[order as usize] = has;
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Harm {
    PaidTwice,
    PaidAndRefunded,
    RevokedTokenObeyed,
    AddressShared,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Action {
    Save,
    Fail(Kind),
    Sync(Network),
    /// The explorer has nothing that the wallet lacks.
    SyncBehind(Network),
    Arrive,
    Pay(Order, Route, Fate),
    Resend,
    Queue,
    /// Cancels the payout or abandons the unsent payment, and refunds it.
    Refund(Order),
    Issue(Network),
    Deposit,
    UseToken,
    Revoke,
    PutTokenFileBack,
    GiveIndex(Network),
    ConfirmToken,
    Move(Network),
    Approve(Order),
    Dismiss,
    End(Network),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Phase {
    Original,
    Saved(Wallet),
    /// The copy runs, and nothing has shown it that it lacks something on the real network.
    Blind(Kind),
    Copy,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct World {
    topic: Topic,
    phase: Phase,
    wallet: Wallet,
    mined: Transactions,
    delayed: Transactions,
    refunded: Transactions,
    is_revoked: bool,
    /// The highest index that a customer has, and that one has paid.
    issued: u32,
    paid: u32,
    pub(crate) harm: Option<Harm>,
}

impl World {
    pub(crate) fn beginnings() -> Vec<Self> {
        let mut worlds = Vec::new();
        for topic in [
            Topic::Orders([Order::Key, Order::Payout]),
            Topic::Orders([Order::Key, Order::File]),
            Topic::Orders([Order::File, Order::Payout]),
            Topic::TokenAndAddresses,
        ] {
            for (main, is_served) in [Network::Real, Network::Test]
                .into_iter()
                .flat_map(|it| [(it, true), (it, false)])
            {
                worlds.push(Self {
                    topic,
                    phase: Phase::Original,
                    wallet: Wallet::new(main, is_served),
                    mined: Transactions::default(),
                    delayed: Transactions::default(),
                    refunded: Transactions::default(),
                    is_revoked: false,
                    issued: 0,
                    paid: 0,
                    harm: None,
                });
            }
        }
        worlds
    }

    pub(crate) fn actions(&self) -> Vec<Action> {
        use Action::*;
        let networks = [Network::Real, Network::Test];
        let mut actions = vec![Arrive];
        actions.extend(
            networks
                .into_iter()
                .flat_map(|it| [Sync(it), SyncBehind(it)]),
        );
        match self.phase {
            _ if self.harm.is_some() => return Vec::new(),
            // It knows that it is a copy, but not that the original has used the real network.
            Phase::Blind(Kind::Files | Kind::Backup) => {
                actions.extend([GiveIndex, Move, End, Issue].map(|it| it(Network::Test)));
                actions.extend([ConfirmToken, UseToken]);
                return actions;
            }
            Phase::Blind(_) => return actions,
            Phase::Original => actions.push(Save),
            Phase::Saved(_) => {
                actions.extend([Kind::Files, Kind::Backup, Kind::Snapshot].map(Fail));
                actions.extend(networks.map(|it| Fail(Kind::Seed(it))));
            }
            Phase::Copy => {
                actions.extend([
                    ConfirmToken,
                    Dismiss,
                    Approve(Order::Key),
                    Approve(Order::Payout),
                ]);
                actions.extend(
                    networks
                        .into_iter()
                        .flat_map(|it| [GiveIndex(it), Move(it), End(it)]),
                );
            }
        }
        let Topic::Orders(orders) = self.topic else {
            actions.extend([UseToken, Revoke, PutTokenFileBack]);
            actions.extend(networks.map(Issue));
            if self.phase != Phase::Copy {
                actions.extend([Deposit, Pay(Order::Keyless, Route::Payment, Fate::Mined)]);
            }
            return actions;
        };
        for order in orders {
            let routes = match order {
                Order::Key => &[Route::Payment, Route::Repetition, Route::Psbt][..],
                Order::File => &[Route::Payment, Route::Psbt],
                Order::Payout | Order::Keyless => &[Route::Payment],
            };
            actions.extend(
                routes
                    .iter()
                    .flat_map(|it| [Fate::Delayed, Fate::Mined].map(|fate| Pay(order, *it, fate))),
            );
            match order {
                Order::Key => actions.extend([
                    Pay(order, Route::Payment, Fate::Unsent),
                    Resend,
                    Refund(order),
                ]),
                Order::Payout => actions.extend([Queue, Refund(order)]),
                Order::File | Order::Keyless => {}
            }
        }
        actions
    }

    pub(crate) fn apply(&mut self, rules: &Rules, action: Action) {
        match action {
            Action::Save => self.phase = Phase::Saved(self.wallet),
            Action::Fail(kind) => {
                let Phase::Saved(saved) = self.phase else {
                    return;
                };
                self.wallet = saved.copy(kind, rules);
                self.phase = match kind {
                    Kind::Files | Kind::Backup
                        if saved.databases[Network::Real as usize].is_some() =>
                    {
                        Phase::Copy
                    }
                    _ => Phase::Blind(kind),
                };
            }
            Action::Sync(Network::Real) => self.sync(rules),
            Action::Sync(network) | Action::SyncBehind(network) => {
                let database = self.wallet.open(network, rules);
                if database.restore.is_unsynced() {
                    (database.restore, database.lacks_addresses) = (Restore::Watching, false);
                }
            }
            Action::Arrive => {
                for order in std::mem::take(&mut self.delayed).orders() {
                    self.send(order, Fate::Mined);
                }
            }
            Action::Pay(order, route, fate) => self.pay(rules, order, route, fate),
            Action::Resend
            | Action::Queue
            | Action::Refund(_)
            | Action::Approve(_)
            | Action::Dismiss => {
                self.handle_order(rules, action);
            }
            Action::Issue(network) => {
                let database = *self.wallet.open(network, rules);
                let lacks_index = database.lacks_addresses || self.wallet.lacks_index;
                if self.wallet.revealed < MAX_INDEX
                    && rules.may_issue(lacks_index, database.restore)
                {
                    self.wallet.revealed += 1;
                    self.harm =
                        (self.wallet.revealed <= self.issued).then_some(Harm::AddressShared);
                    self.issued = self.wallet.revealed;
                }
            }
            Action::Deposit => self.paid = self.issued,
            Action::UseToken => {
                if self.is_revoked && self.wallet.has_token_file && rules.may_use(self.wallet.token)
                {
                    self.harm = Some(Harm::RevokedTokenObeyed);
                }
            }
            Action::Revoke if self.wallet.has_token_file => {
                (
                    self.wallet.token,
                    self.wallet.has_token_file,
                    self.is_revoked,
                ) = (Listing::Absent, false, true);
            }
            Action::PutTokenFileBack => self.wallet.has_token_file = self.wallet.is_served,
            Action::ConfirmToken if self.wallet.has_token_file && !self.is_revoked => {
                self.wallet.token = Listing::Valid;
            }
            Action::Revoke | Action::ConfirmToken => {}
            Action::GiveIndex(network) => {
                self.wallet.open(network, rules).lacks_addresses = false;
                (self.wallet.lacks_index, self.wallet.revealed) = (false, self.issued);
            }
            Action::Move(network) => self.move_coins(rules, network),
            Action::End(network) => {
                self.wallet.open(network, rules);
                self.wallet.end_restore(network);
            }
        }
    }

    /// Syncs the real network, which has always paid the wallet's first address.
    fn sync(&mut self, rules: &Rules) {
        let (is_served, revealed) = (self.wallet.is_served, self.wallet.revealed);
        let before = *self.wallet.open(Network::Real, rules);
        let new = Vec::from_iter(self.mined.orders().filter(|it| !before.known.has(*it)));
        let (has_spend, has_address) = (!new.is_empty(), is_unissued(self.paid, Some(revealed)));
        let sightings = [
            (has_spend, Sighting::Spend),
            (has_address, Sighting::Address),
        ];
        let mut seen = sightings.into_iter().filter(|it| it.0);
        let cause = match before.restore.is_unsynced() {
            true => Some(Cause::Seed),
            false => seen.find_map(|it| rules.cause(it.1, before.restore, is_served)),
        };
        if let Some(cause) = cause {
            self.wallet.begin_restore(Network::Real, cause);
        }
        let has_evidence = match self.phase {
            Phase::Blind(Kind::Snapshot) => has_spend && is_served,
            Phase::Blind(_) => has_spend || self.paid > revealed || before.restore.is_unsynced(),
            _ => false,
        };
        if has_evidence {
            self.phase = Phase::Copy;
        }
        self.wallet.revealed = revealed.max(self.paid);
        let database = self.wallet.get(Network::Real);
        for order in new {
            for set in [
                &mut database.known,
                &mut database.foreign,
                &mut database.unexplained,
            ] {
                set.set(order, true);
            }
        }
        // The network has the payment that this database has as unsent.
        if self.mined.has(Order::Key)
            && before.known.has(Order::Key)
            && !before.foreign.has(Order::Key)
        {
            database.set(Order::Key, Slot::Paid);
        }
    }

    fn pay(&mut self, rules: &Rules, order: Order, route: Route, fate: Fate) {
        let database = self.wallet.open(Network::Real, rules);
        match (order, database.slot(order)) {
            // No application repeats a key that it has refunded. The queue pays by itself.
            (Order::Key, _) if self.refunded.has(order) => return,
            (Order::Key, Slot::Waiting) => return database.set(order, Slot::Waiting),
            (Order::Payout, Slot::Waiting)
            | (Order::File, _)
            | (Order::Key | Order::Keyless, Slot::Unknown) => {}
            _ => return,
        }
        if route == Route::Repetition && rules.may_claim(order, database) {
            database.unexplained.set(order, false);
            database.set(order, Slot::Paid);
        } else if rules.may_sign(order, route, database) {
            database.known.set(order, true);
            database.set(
                order,
                if fate == Fate::Unsent {
                    Slot::Waiting
                } else {
                    Slot::Paid
                },
            );
            if self.mined.has(order) || self.delayed.has(order) {
                self.harm = Some(Harm::PaidTwice);
            }
            self.send(order, fate);
        }
    }

    fn send(&mut self, order: Order, fate: Fate) {
        match fate {
            Fate::Unsent => {}
            Fate::Delayed => self.delayed.set(order, true),
            Fate::Mined => self.mined.set(order, true),
        }
        self.check_refund(order);
    }

    fn check_refund(&mut self, order: Order) {
        if self.refunded.has(order) && (self.mined.has(order) || self.delayed.has(order)) {
            self.harm = Some(Harm::PaidAndRefunded);
        }
    }

    fn handle_order(&mut self, rules: &Rules, action: Action) {
        let database = self.wallet.open(Network::Real, rules);
        let waits = |order| database.slot(order) == Slot::Waiting;
        match action {
            Action::Resend if waits(Order::Key) && rules.may_resend(database) => {
                database.set(Order::Key, Slot::Paid);
                self.send(Order::Key, Fate::Mined);
            }
            Action::Queue | Action::Approve(Order::Payout) => {
                let is_new =
                    action == Action::Queue && database.slot(Order::Payout) == Slot::Unknown;
                if (is_new || waits(Order::Payout)) && !self.refunded.has(Order::Payout) {
                    let is_paid =
                        database.restore.is_open() && rules.may_claim(Order::Payout, database);
                    database.unexplained.0[Order::Payout as usize] &= !is_paid;
                    database.set(
                        Order::Payout,
                        if is_paid { Slot::Paid } else { Slot::Waiting },
                    );
                }
            }
            Action::Approve(order) if waits(order) && !self.refunded.has(order) => {
                database.set(order, Slot::Waiting);
            }
            // An abandoned payment is refunded only if the explorer lacks it.
            Action::Refund(order)
                if waits(order)
                    && if order == Order::Payout {
                        rules.may_cancel(database)
                    } else {
                        !self.mined.has(order)
                    } =>
            {
                database.set(order, Slot::Cancelled);
                self.refunded.set(order, true);
                self.check_refund(order);
            }
            Action::Dismiss => {
                for order in [Order::File, Order::Keyless] {
                    database.unexplained.set(order, false);
                }
            }
            _ => {}
        }
    }

    /// The move is irreversible only for an explorer that has caught up, and then no delayed transaction can confirm.
    fn move_coins(&mut self, rules: &Rules, network: Network) {
        self.apply(rules, Action::Sync(network));
        let database = self.wallet.get(network);
        let has_unsent = database.slot(Order::Key) == Slot::Waiting;
        let Restore::Open(open) = &mut database.restore else {
            return;
        };
        if open.is_moved || database.lacks_addresses || has_unsent {
            return;
        }
        open.is_moved = true;
        if network == Network::Real {
            // What this database has as sent, it sends again before the move.
            let known = database.known;
            for order in std::mem::take(&mut self.delayed)
                .orders()
                .filter(|it| known.has(*it))
            {
                self.send(order, Fate::Mined);
            }
        }
    }

    /// Returns whether an operator who takes the steps in their order ends each open restore, without harm.
    pub(crate) fn follows_list(mut self, rules: &Rules) -> bool {
        if self.phase != Phase::Copy || self.harm.is_some() {
            return true;
        }
        for network in [Network::Real, Network::Test] {
            if !self.wallet.open(network, rules).restore.is_open() {
                continue;
            }
            let token = if self.is_revoked {
                Action::Revoke
            } else {
                Action::ConfirmToken
            };
            let mut steps = vec![Action::Sync(network), Action::GiveIndex(network), token];
            if network == Network::Real {
                steps.extend([
                    Action::Approve(Order::Key),
                    Action::Resend,
                    Action::Refund(Order::Key),
                ]);
                steps.extend([
                    Action::Move(network),
                    Action::Pay(Order::Key, Route::Repetition, Fate::Mined),
                ]);
                steps.extend([Action::Queue, Action::Dismiss]);
                steps.extend(
                    self.refunded
                        .has(Order::Payout)
                        .then_some(Action::Refund(Order::Payout)),
                );
            }
            for action in steps
                .into_iter()
                .chain([Action::Move(network), Action::End(network)])
            {
                self.apply(rules, action);
                if self.harm.is_some() {
                    return false;
                }
            }
            if self.wallet.get(network).restore.is_open() {
                return false;
            }
        }
        true
    }

    pub(crate) fn has_false_alarm(&self) -> bool {
        let mut databases = self.wallet.databases.iter().flatten();
        matches!(self.phase, Phase::Original | Phase::Saved(_))
            && databases.any(|it| it.restore != Restore::None)
    }

    pub(crate) fn has_paid_after_restore(&self) -> bool {
        let real = self.wallet.databases[Network::Real as usize];
        self.phase == Phase::Copy
            && real.is_some_and(|it| {
                it.restore == Restore::None
                    && it.foreign.has(Order::Key)
                    && it.slot(Order::Payout) == Slot::Paid
                    && !it.foreign.has(Order::Payout)
            })
    }
}
