//! Taking coins out of contracts over REST, with a service that is killed: the same request gets the same transaction.

use std::{fs, sync::mpsc, time::Duration};

use synod_api::wallet::{CompileContract, SignPsbt, SpendContract};
use synod_faults::FaultyDisk;
use tokio::runtime::Runtime;

use crate::hot_program::HotProgram;
use crate::served::Served;
use crate::support::{ELSEWHERE, address};

const WALLETS: [&str; 2] = ["shop", "other"];
/// The id of the request.
const ORDER: &str = "order";

/// Two wallets and a contract with a coin, to be copied for each try.
struct Scene {
    program: HotProgram,
    runtime: Runtime,
    wanted: SpendContract,
}

impl Scene {
    fn new(policy: &str) -> Self {
        let (program, runtime) = (HotProgram::new(), Runtime::new().expect("a runtime"));
        for name in WALLETS {
            program.ok(&["create", name]);
        }
        let mut service = Served::start(&program, &[]);
        let contract = runtime.block_on(async {
            let client = service.client(&program).await.expect("it serves");
            let mut contract = CompileContract {
                policy: Some(policy.to_owned()),
                ..CompileContract::default()
            };
            for name in WALLETS.into_iter().filter(|name| policy.contains(name)) {
                let key = client.contract_key(name).await.expect("a key").key;
                contract.keys.insert(name.to_owned(), key);
            }
            let made = client.compile_contract(&contract).await;
            made.expect("a contract")
        });
        service.stop();
        fs::rename(program.path("wallets"), program.path("prepared")).expect("moved");
        let address = address(&contract.address);
        program.mock.fund(&address, &[500_000]);
        let wanted = SpendContract {
            contract,
            to: ELSEWHERE.to_owned(),
            ..SpendContract::default()
        };
        Self {
            program,
            runtime,
            wanted,
        }
    }

    /// Puts the wallets back as they were.
    fn reset(&self) {
        self.program.copy_directory("prepared", "wallets");
    }

    /// Asks a service once, whatever becomes of it, and ends it.
    fn try_once(&self, service: Option<Served>) {
        let Some(mut service) = service else { return };
        self.runtime.block_on(async {
            if let Some(client) = service.client(&self.program).await {
                let asked = client.spend_contract_once("shop", &self.wanted, ORDER);
                // It may be killed before it answers.
                let _ = asked.await;
            }
        });
        service.stop();
    }

    /// The chain has gone on; the request comes again, and the other signer takes what it gets.
    fn check(&self, context: &str) {
        self.program.mock.mine();
        let mut service = Served::start(&self.program, &WALLETS);
        self.runtime.block_on(async {
            let client = service.client(&self.program).await.expect("it serves");
            let half = client.spend_contract_once("shop", &self.wanted, ORDER);
            let half = half
                .await
                .unwrap_or_else(|error| panic!("{context}: {error}"));
            let psbt = half.psbt.expect("a PSBT");
            let signed = client.sign_psbt("other", &SignPsbt { psbt }).await;
            assert!(signed.expect("signed").is_complete, "{context}");
        });
        service.stop();
    }
}

#[test]
fn a_co_signed_spend_is_the_same_after_its_service_is_killed_at_any_write() {
    let Some(disk) = FaultyDisk::build() else {
        return;
    };
    let scene = Scene::new("and(pk(shop),pk(other))");
    let (program, wallets) = (&scene.program, scene.program.path("wallets"));
    let counted = program.path("count");
    scene.reset();
    let counting = Served::start_with(program, &["shop"], |command| {
        disk.count(command, &wallets, &counted);
    });
    scene.try_once(counting);
    let writes = fs::read_to_string(&counted).expect("a count");
    let writes: u64 = writes.trim().parse().expect("a number");
    assert!(writes > 5, "{writes}");
    let tries = synod_harness::sweep_size("SYNOD_KILLS", 8);
    let step = usize::try_from((writes / tries).max(1)).expect("small");
    for at in (1..=writes).rev().step_by(step) {
        scene.reset();
        let doomed = Served::start_with(program, &["shop"], |command| {
            disk.kill_at(command, &wallets, at);
        });
        scene.try_once(doomed);
        scene.check(&format!("killed at write {at} of {writes}"));
    }
}

#[test]
fn a_spend_is_sent_once_when_its_service_is_killed_while_it_sends() {
    for is_taken in [false, true] {
        let scene = Scene::new("pk(shop)");
        scene.reset();
        let program = &scene.program;
        let (arrived, arrival) = mpsc::channel();
        program.mock.chain().hangs = Some((arrived, is_taken));
        let mut service = Served::start(program, &["shop"]);
        let client = scene.runtime.block_on(service.client(program));
        let (client, wanted) = (client.expect("it serves"), scene.wanted.clone());
        let asked = scene.runtime.spawn(async move {
            let lost = client.spend_contract_once("shop", &wanted, ORDER).await;
            assert!(lost.is_err(), "nobody answers");
        });
        let timeout = Duration::from_secs(60);
        arrival.recv_timeout(timeout).expect("it is sent");
        service.child.kill();
        scene.runtime.block_on(asked).expect("no panic");
        program.mock.chain().hangs = None;
        program.mock.mine();
        let mut service = Served::start(program, &["shop"]);
        let spent = scene.runtime.block_on(async {
            let client = service.client(program).await.expect("it serves");
            client
                .spend_contract_once("shop", &scene.wanted, ORDER)
                .await
        });
        assert!(spent.expect("spent").is_complete);
        assert_eq!(program.mock.chain().posted.len(), 1, "{is_taken}");
        service.stop();
    }
}
