//! Every consensus engine on a simulated network.

use std::sync::Arc;

use synod_lab::{BaseChain, Case, Network, Plan, Profile, Report, Setup, search};

fn run(engine: &str, plan: &str, change: impl Fn(&mut Setup)) -> Report {
    let engine = synod_registry::find(engine).expect("an engine");
    let base = Arc::new(BaseChain::new(engine, 4, 20));
    let mut setup = Setup::new(4, 1);
    setup.payments = 20;
    setup.plan = plan.parse::<Plan>().expect("a plan");
    change(&mut setup);
    Network::new(&base, setup).finish()
}

#[test]
fn payments_are_final_under_every_engine_and_runs_are_deterministic() {
    for engine in synod_registry::ALL {
        let first = run(engine.name, "", |_| {});
        assert_eq!(first.broken, [], "{}", engine.name);
        assert_eq!(first.payments.len(), 20);
        assert!(first.payments.iter().all(|it| it.final_at.is_some()));
        let again = run(engine.name, "", |_| {});
        assert_eq!(first.digest, again.digest, "{}", engine.name);
    }
    let [one, two] = [1, 2].map(|seed| run("pow", "", |setup| setup.seed = seed).digest);
    assert_ne!(one, two);
}

#[test]
fn power_and_link_failures_violate_no_invariant() {
    let plan = "6s split 0,1/2,3; 20s heal; 24s cut-power 1; 28s start 1; 30s lose 5%; 40s heal; 41s kill 0; 50s start 0";
    for engine in synod_registry::ALL {
        let report = run(engine.name, plan, |setup| setup.profile = Profile::Wan);
        assert_eq!(report.broken, [], "{}", engine.name);
        assert!(report.payments.iter().all(|it| it.final_at.is_some()));
    }
}

#[test]
fn a_search_finds_a_reproducible_fork_of_raft_with_byzantine_members() {
    let start: Case = "raft nodes=3 seed=1 profile=wan:".parse().expect("a run");
    let found = search(&start, Some(1), 50, drop).expect("one liar is enough");
    assert_eq!(found.violation.name(), "two-final-blocks");
    assert!(found.case.plan.0.len() < found.steps_before);
    assert!(
        found.case.to_string().contains("s heal; "),
        "{}",
        found.case
    );
    let again: Case = found.case.to_string().parse().expect("a run");
    let report = again.start().finish();
    assert_eq!(
        report.broken.first().map(|(_, it)| it),
        Some(&found.violation)
    );
}

/// Random faults violate no invariant. `SYNOD_SEARCH_RUNS` sets how many runs each engine gets.
mod random_faults {
    use synod_lab::{Case, search};

    fn check(network: &str) {
        let runs = synod_harness::sweep_size("SYNOD_SEARCH_RUNS", 100);
        let mut start: Case = format!("{network} profile=wan").parse().expect("a run");
        start.seed = synod_harness::sweep_seed(start.seed);
        if let Some(found) = search(&start, None, runs, drop) {
            panic!("{}: synod sim replay '{}'", found.violation, found.case);
        }
    }

    #[test]
    fn under_pow() {
        check("pow nodes=4");
    }

    #[test]
    fn under_pos() {
        check("pos nodes=4");
    }

    #[test]
    fn under_dpos() {
        check("dpos nodes=4");
    }

    #[test]
    fn under_bft() {
        check("bft nodes=4");
    }

    #[test]
    fn under_raft() {
        check("raft nodes=3");
    }

    #[test]
    fn under_paxos() {
        check("paxos nodes=3");
    }

    /// Four members can lose one and remove another.
    #[test]
    fn under_raft_with_four_members() {
        check("raft nodes=4");
    }
}

/// A validator that publishes its blocks late only loses its slots.
#[test]
fn withheld_blocks_revert_no_final_block() {
    for engine in ["dpos", "bft"] {
        let plan = "5s withhold 1; 20s heal";
        let report = run(engine, plan, |_| {});
        assert_eq!(report.broken, [], "{engine}");
        assert!(report.payments.iter().all(|it| it.final_at.is_some()));
    }
}
