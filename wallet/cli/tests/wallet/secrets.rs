//! K06: what a whole session leaves behind, searched for seed words, passwords and keys.

use std::{fs, path::Path};

use synod_api::{
    AmountSat, WalletClient,
    wallet::{CreateWallet, PaymentRequest, Recipient, UnlockWallet},
};
use synod_wallet_core::mnemonic::SeedWords;

use crate::hot_program::HotProgram;
use crate::served::Served;
use crate::support::ELSEWHERE;

const PASSWORD: &str = "Zitronenfalter-4711";
const WRONG: &str = "Distelfalter-0815";
/// Known seed words that are brought over REST, and the same with a typing error.
const KNOWN: &str = "legal winner thank year wave sausage worth useful legal winner thank yellow";
const MISTYPED: &str =
    "letter advice cage absurd amount doctor acoustic avoid letter advice cage abowe";

/// Returns the command line and environment of a service, and ends it; then all that it logged.
fn end(mut service: Served) -> Vec<(String, String)> {
    let read = |path: String| (path.clone(), letters(&fs::read(path).expect("readable")));
    let process = format!("/proc/{}", service.child.id());
    let command_line = read(format!("{process}/cmdline"));
    let environment = read(format!("{process}/environ"));
    service.child.kill();
    let log = read(service.log.display().to_string());
    vec![command_line, environment, log]
}

/// Returns the service's token, which it makes when it begins to serve.
fn token(program: &HotProgram) -> String {
    let file = program.path("wallets").join("wallet.token");
    loop {
        let token = fs::read_to_string(&file).unwrap_or_default();
        if !token.is_empty() {
            return token.trim().to_owned();
        }
        std::thread::yield_now();
    }
}

/// Uses the service as a program does that also errs.
async fn use_service(url: &str, token: &str) -> String {
    let client = WalletClient::new(url).expect("an address");
    let client = client.with_token(token).expect("a token");
    while client.ready().await.is_err() {
        tokio::task::yield_now().await;
    }
    let wallet = |name: &str, words: Option<&str>| CreateWallet {
        name: name.to_owned(),
        passphrase: Some(PASSWORD.to_owned()),
        seed_words: words.map(str::to_owned),
        ..CreateWallet::default()
    };
    let made = client.create_with_words(&wallet("new", None)).await;
    let made = made.expect("made");
    client
        .create(&wallet("known", Some(KNOWN)))
        .await
        .expect("made");
    assert!(
        client
            .create(&wallet("mistyped", Some(MISTYPED)))
            .await
            .is_err()
    );
    for (passphrase, fits) in [(WRONG, false), (PASSWORD, true)] {
        let passphrase = passphrase.to_owned();
        let unlocked = client
            .unlock(
                "shop",
                &UnlockWallet {
                    passphrase,
                    timeout_s: None,
                },
            )
            .await;
        assert_eq!(unlocked.is_ok(), fits);
    }
    let payment = PaymentRequest {
        recipients: vec![Recipient {
            address: ELSEWHERE.to_owned(),
            amount_sat: AmountSat::new(50_000).expect("an amount"),
        }],
        ..PaymentRequest::default()
    };
    client
        .send_payment("shop", &payment, None)
        .await
        .expect("paid");
    // A body that is no JSON, as a program with an error sends it.
    let broken = format!(r#"{{"passphrase": "{PASSWORD}", "name": "#);
    let request = synod_service_testing::http_client().post(format!("{url}/v1/wallets"));
    let request = request
        .bearer_auth(token)
        .header("content-type", "application/json");
    let refused = request.body(broken).send().await.expect("answered");
    assert_eq!(refused.status().as_u16(), 400);
    made.seed_words.clone().expect("new seed words")
}

/// Every file below a directory, but for those that hold secrets because the user put them there.
fn files(directory: &Path, found: &mut Vec<(String, String)>) {
    for entry in fs::read_dir(directory).expect("a directory").flatten() {
        let path = entry.path();
        if path.is_dir() {
            files(&path, found);
        } else if !path.ends_with("password") && !path.ends_with("wrong") {
            let bytes = fs::read(&path).expect("a file");
            found.push((path.display().to_string(), letters(&bytes)));
        }
    }
}

/// Bytes as a text of one character each, in which parts are found quickly.
fn letters(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| char::from(*byte)).collect()
}

/// What gives a seed away: three of its words in a row, or the seed itself, as bytes and in hex.
fn traces_of(words: &str) -> Vec<String> {
    let list: Vec<&str> = words.split(' ').collect();
    let mut traces: Vec<String> = list.windows(3).map(|it| it.join(" ")).collect();
    if let Ok(words) = SeedWords::parse(words) {
        let seed = words.seed();
        let hex = seed[..16].iter().map(|byte| format!("{byte:02x}"));
        traces.extend([letters(&seed[..16]), hex.collect()]);
    }
    traces
}

/// What commands say that were not asked for a secret, or have a wrong password.
fn use_command_line(program: &HotProgram) -> Vec<(String, String)> {
    let to = format!("{ELSEWHERE}:60000");
    let commands = [
        &["send", "--to", &to][..],
        &["psbt", "create", "--to", &to, "-o", "pay.psbt"],
        &["export", "descriptors"],
        &["balance", "--password-file", "wrong"],
        &["seed", "--password-file", "wrong"],
        &["history"],
    ];
    let said = commands.map(|words| {
        let output = program.command(words).output().expect("runs");
        let said = [output.stdout, output.stderr].concat();
        (format!("{words:?}"), letters(&said))
    });
    said.into()
}

#[test]
fn k06_no_log_command_line_or_file_has_a_seed_word_or_a_password() {
    let program = HotProgram::new();
    fs::write(program.path("password"), PASSWORD).expect("file");
    fs::write(program.path("wrong"), WRONG).expect("file");
    let made = program.ok(&["create", "shop"]);
    let typed = made["seed_words"].as_str().expect("words").to_owned();
    let address = program.new_address("shop");
    program.mock.fund(&address, &[500_000, 500_000]);
    let mut left = use_command_line(&program);
    let service = Served::start(&program, &["shop"]);
    let token = token(&program);
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let new = runtime.block_on(use_service(&service.url, &token));
    let ended = end(service);
    let log = &ended[2].1;
    assert!(log.len() > 10_000, "it logged all it could");
    assert!(!log.contains(&token), "the log has the token");
    left.extend(ended);
    files(program.directory.path(), &mut left);
    let mut secrets = [PASSWORD, WRONG, "tprv", "xprv"]
        .map(str::to_owned)
        .to_vec();
    for words in [&typed, &new, KNOWN, MISTYPED] {
        secrets.extend(traces_of(words));
    }
    for (place, text) in &left {
        let found = secrets.iter().find(|secret| text.contains(*secret));
        assert_eq!(found, None, "{place}");
    }
    // What may be seen is found, so a secret would be.
    let fingerprint = made["fingerprint"].as_str().expect("text");
    assert!(left.iter().any(|(_, text)| text.contains(fingerprint)));
}
