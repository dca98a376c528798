//! Visits every state of a small world whose wallets are decided by the real rules (ADR 55).
//!
//! An original wallet serves some orders, is copied at any moment, goes on, and fails. The copy then serves the same applications.
//! Its operator takes the steps of a restore in any order, gives only true answers, and uses no override. A copy that has seen no
//! evidence yet only syncs, since no rule can protect it.

mod rules;
mod wallet;
mod world;

use stateright::{Checker as _, Model, Property};

use self::{
    rules::{Rule, Rules},
    world::{Action, World},
};

impl Model for Rules {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        World::beginnings()
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        actions.extend(world.actions());
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut next = *world;
        next.apply(self, action);
        (next != *world).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let harmless = Property::always("no harm", |_, it: &World| it.harm.is_none());
        if self.removed.is_some() {
            return vec![harmless];
        }
        vec![
            harmless,
            Property::always("the list leads to the end", |rules, it: &World| {
                it.follows_list(rules)
            }),
            Property::always("no false alarm", |_, it: &World| !it.has_false_alarm()),
            Property::sometimes("a copy pays after its restore", |_, it: &World| {
                it.has_paid_after_restore()
            }),
        ]
    }
}

#[test]
fn no_state_pays_twice_obeys_what_was_taken_back_or_shares_an_address() {
    let checker = Rules::without(None).checker().spawn_bfs().join();
    checker.assert_properties();
    println!("{} states", checker.unique_state_count());
}

#[test]
fn each_rule_is_needed() {
    for rule in Rule::ALL {
        let checker = Rules::without(Some(rule)).checker().spawn_bfs().join();
        let path = checker.discovery("no harm");
        let path = path.unwrap_or_else(|| panic!("nothing goes wrong without {rule:?}"));
        let harm = path.last_state().harm;
        println!("without {rule:?}: {harm:?} after {:?}", path.into_actions());
    }
}
