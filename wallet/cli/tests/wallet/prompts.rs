//! The review before a signature: it is always shown, and what it shows is what is signed.

use std::{
    io::{Read, Write},
    process::{Child, Command, Stdio},
};

use crate::{
    hot_program::{HotProgram, text},
    support::ELSEWHERE,
};

/// A shell command on a pseudo-terminal, in which `$WALLET` is the program.
struct Terminal(Child);

impl Terminal {
    fn start(program: &HotProgram, line: &str) -> Self {
        let child = Command::new("script")
            .args(["-qec", line, "/dev/null"])
            .current_dir(program.directory.path())
            .env("SHELL", "/bin/sh")
            .env("WALLET", env!("CARGO_BIN_EXE_synod-wallet"))
            .env("SYNOD_EXPLORER", program.mock.url())
            .env("SYNOD_WALLET_DIR", program.path("wallets"))
            .env_remove("SYNOD_WALLET")
            .env_remove("SYNOD_WALLET_PASSWORD_FILE")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn();
        Self(child.expect("script(1) is installed"))
    }

    fn read_until(&mut self, prompt: &str) -> String {
        let (output, mut seen) = (self.0.stdout.as_mut().expect("piped"), String::new());
        while !seen.ends_with(prompt) {
            let mut byte = [0];
            assert!(output.read_exact(&mut byte).is_ok(), "no prompt: {seen}");
            seen.push(char::from(byte[0]));
        }
        seen
    }

    /// Reads up to the next prompt; returns the txid of the review before it.
    fn reviewed(&mut self) -> String {
        let seen = self.read_until("[y/N] ");
        let (_, rest) = seen.split_once("transaction  ").expect("a review");
        rest[..64].to_owned()
    }

    fn reply(&mut self, word: &str) {
        writeln!(self.0.stdin.as_mut().expect("piped"), "{word}").expect("typed");
    }

    fn exit_code(mut self) -> Option<i32> {
        self.0.wait().expect("ended").code()
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn posted(program: &HotProgram) -> Vec<String> {
    program
        .mock
        .chain()
        .posted
        .iter()
        .map(ToString::to_string)
        .collect()
}

#[test]
fn the_confirmed_transaction_is_signed_although_coins_and_blocks_arrive_meanwhile() {
    let program = HotProgram::funded(&[900_000]);
    let line =
        format!("$WALLET send --to {ELSEWHERE}:50000 --request-id one --password-file password");
    let mut terminal = Terminal::start(&program, &line);
    let shown = terminal.reviewed();
    program.mock.fund(&program.new_address("shop"), &[200_000]);
    program.ok(&["sync"]);
    terminal.reply("y");
    assert_eq!(terminal.exit_code(), Some(0));
    assert_eq!(posted(&program), [shown]);
}

#[test]
fn a_mistyped_password_is_prompted_for_three_times() {
    let program = HotProgram::funded(&[900_000]);
    let password = std::fs::read_to_string(program.path("password")).expect("the password");
    for (last, exit, payments) in [("wrong", 4, 0), (password.trim_end(), 0, 1)] {
        let mut terminal = Terminal::start(
            &program,
            &format!("$WALLET send --to {ELSEWHERE}:50000 --yes"),
        );
        for typed in ["wrong", "wrong", last] {
            terminal.read_until("Password: ");
            terminal.reply(typed);
        }
        assert_eq!(terminal.exit_code(), Some(exit));
        assert_eq!(posted(&program).len(), payments);
    }
}

#[test]
fn the_user_is_asked_again_when_another_payment_has_taken_the_coin() {
    let program = HotProgram::funded(&[900_000]);
    let line = format!("$WALLET send --to {ELSEWHERE}:50000 --password-file password");
    let mut terminal = Terminal::start(&program, &line);
    terminal.reviewed();
    let other = program.ok(&["send", "--to", &format!("{ELSEWHERE}:60000")]);
    terminal.reply("y");
    let shown = terminal.reviewed();
    assert_eq!(posted(&program).len(), 1);
    terminal.reply("y");
    assert_eq!(terminal.exit_code(), Some(0));
    assert_eq!(posted(&program), [text(&other["txid"]), shown]);
}

#[test]
fn the_terminal_is_asked_when_standard_input_carries_password_psbt_or_payees() {
    let program = HotProgram::funded(&[900_000, 800_000]);
    let to = format!("{ELSEWHERE}:50000");
    program.ok(&["psbt", "create", "--to", &to, "-o", "pay.psbt"]);
    program.write("payees.csv", format!("{ELSEWHERE},60000"));
    for line in [
        format!("$WALLET send --to {to} --password-stdin < password"),
        "$WALLET send --payees - --password-file password < payees.csv".to_owned(),
        "$WALLET psbt sign pay.psbt -o signed --password-stdin < password".to_owned(),
        "cat pay.psbt | $WALLET psbt sign - -o signed --password-file password".to_owned(),
    ] {
        let mut terminal = Terminal::start(&program, &line);
        terminal.reviewed();
        terminal.reply("n");
        assert_eq!(terminal.exit_code(), Some(5), "{line}");
    }
    assert!(posted(&program).is_empty() && !program.path("signed").exists());
}

#[test]
fn without_a_terminal_the_review_is_on_standard_error() {
    let program = HotProgram::funded(&[900_000, 800_000]);
    let to = format!("{ELSEWHERE}:50000");
    program.ok(&["psbt", "create", "--to", &to, "-o", "pay.psbt"]);
    for words in [["send", "--to", &to], ["psbt", "sign", "pay.psbt"]] {
        let output = program
            .command(&words)
            .arg("--json")
            .output()
            .expect("runs");
        let result: serde_json::Value = serde_json::from_slice(&output.stdout).expect("JSON");
        let review = String::from_utf8_lossy(&output.stderr);
        assert!(
            review.contains(&text(&result["data"]["txid"])) && review.contains("0.00050000 BTC"),
            "{review}"
        );
    }
}

#[test]
fn a_paste_of_several_lines_is_read_whole_and_never_reaches_the_shell() {
    let program = HotProgram::new();
    let words = "legal winner thank year\nwave sausage worth useful\n\nlegal winner thank yellow";
    let too_long = "sausage\n".repeat(10_000);
    for (command, prompt, paste, exit) in [
        ("create old --recover --offline", "words: ", words, 0),
        ("sweep", "descriptor: ", words, 10),
        ("sweep", "descriptor: ", &too_long, 2),
    ] {
        let line = format!(
            "$WALLET {command} --password-file password; echo \"exit $? next>\"; read line; echo \"got $line.\""
        );
        let mut terminal = Terminal::start(&program, &line);
        terminal.read_until(prompt);
        terminal.reply(paste);
        let shown = terminal.read_until("next>");
        assert!(
            shown.contains(&format!("exit {exit} ")) && !shown.contains("sausage"),
            "{shown}"
        );
        terminal.reply("nothing");
        assert!(terminal.read_until(".").ends_with("got nothing."));
    }
}

#[test]
fn seed_words_can_be_typed_line_by_line() {
    let program = HotProgram::new();
    let lines = [
        "legal winner thank year wave sausage",
        "worth useful legal winner thank yellow",
    ];
    let mut terminal = Terminal::start(
        &program,
        "$WALLET create old --recover --offline --password-file password",
    );
    terminal.read_until("words: ");
    for line in lines {
        terminal.reply(line);
        terminal.read_until("finish): ");
    }
    terminal.reply("");
    terminal.read_until("bcrt1");
    assert_eq!(terminal.exit_code(), Some(0));
    assert_eq!(program.ok(&["seed"])["seed_words"], lines.join(" "));
}

#[test]
fn a_long_seed_can_be_entered_in_halves_with_tabs_and_corrections() {
    let program = HotProgram::new();
    let mut terminal = Terminal::start(
        &program,
        "$WALLET create old --recover --offline --password-file password",
    );
    terminal.read_until("words: ");
    let corrected = format!(
        "all wrong\x15{}typo \x17aré\x7f\x1b[Dt",
        "abandon ".repeat(11)
    );
    for line in ["abandon\t".repeat(12), corrected] {
        terminal.reply(&line);
        terminal.read_until("finish): ");
    }
    terminal.reply("");
    terminal.read_until("bcrt1");
    assert_eq!(terminal.exit_code(), Some(0));
    assert_eq!(
        program.ok(&["seed"])["seed_words"],
        "abandon ".repeat(23) + "art"
    );
}

#[test]
fn ctrl_c_at_a_secret_prompt_restores_the_terminal() {
    let program = HotProgram::new();
    let mut terminal = Terminal::start(
        &program,
        "$WALLET create old --recover --offline --password-file password; echo \"exit $?\"; stty -a; echo finished",
    );
    terminal.read_until("words: ");
    terminal.reply("legal\x03");
    let shown = terminal.read_until("finished");
    assert!(
        shown.contains("exit 130") && !shown.contains("-icanon"),
        "{shown}"
    );
}

#[test]
fn a_psbt_reserves_coins_only_if_it_was_written() {
    let program = HotProgram::funded(&[900_000]);
    for (redirection, exit, held) in [
        (">/dev/full 2>log", 1, 0),
        (">psbt 2>/dev/full", 0, 900_000),
    ] {
        let line = format!("$WALLET psbt create --to {ELSEWHERE}:100000 {redirection}");
        assert_eq!(Terminal::start(&program, &line).exit_code(), Some(exit));
        assert_eq!(program.ok(&["balance"])["held_sat"], held);
    }
}

#[test]
fn ctrl_c_ends_every_prompt_and_restores_the_terminal() {
    let program = HotProgram::funded(&[900_000]);
    let send = format!("send --to {ELSEWHERE}:50000");
    for (command, prompt) in [
        (format!("{send} --password-file password"), "[y/N] "),
        (format!("{send} --yes"), "Password: "),
        ("delete shop".to_owned(), "[y/N] "),
        ("psbt inspect -".to_owned(), "shown): "),
    ] {
        let line = format!(
            "trap : INT; timeout --foreground -s KILL 30 $WALLET {command}; echo \"exit $?\"; stty -a; echo finished"
        );
        let mut terminal = Terminal::start(&program, &line);
        terminal.read_until(prompt);
        write!(terminal.0.stdin.as_mut().expect("piped"), "\x03").expect("typed");
        let shown = terminal.read_until("finished");
        assert!(
            shown.contains("exit 130") && !shown.contains("-icanon"),
            "{command}: {shown}"
        );
    }
    assert!(posted(&program).is_empty());
}

#[test]
fn a_password_can_be_corrected_and_typed_ahead() {
    let program = HotProgram::new();
    let mut terminal = Terminal::start(
        &program,
        "timeout --foreground 30 $WALLET create shop --offline",
    );
    terminal.read_until("password: ");
    terminal.reply("wrong\x15ri\tghé\x7f\x1b[Dt\nright");
    terminal.read_until("bcrt1");
    assert_eq!(terminal.exit_code(), Some(0));
    program.ok(&["seed"]);
}

#[test]
fn a_pasted_psbt_may_be_longer_than_a_terminal_line() {
    let program = HotProgram::funded(&[50_000; 20]);
    let created = program.ok(&["psbt", "create", "--max", "--to", ELSEWHERE]);
    let psbt = text(&created["psbt"]);
    assert!(psbt.len() > 4 * 4096);
    let mut terminal = Terminal::start(
        &program,
        "timeout --foreground 30 $WALLET psbt sign - -o signed --password-file password",
    );
    terminal.read_until("shown): ");
    terminal.reply(&psbt);
    assert_eq!(terminal.reviewed(), created["txid"]);
    terminal.reply("y");
    assert_eq!(terminal.exit_code(), Some(0));
}

#[test]
fn qr_codes_fit_the_terminal_with_their_caption() {
    let program = HotProgram::funded(&[50_000; 3]);
    let created = program.ok(&["psbt", "create", "--max", "--to", ELSEWHERE, "-o", "psbt"]);
    for (format, columns, rows) in [("ur", 80, 24), ("bbqr", 80, 24), ("bbqr", 50, 60)] {
        let line = format!(
            "stty cols {columns} rows {rows}; $WALLET psbt qr psbt --format {format} --json"
        );
        let mut terminal = Terminal::start(&program, &line);
        let output =
            std::io::read_to_string(terminal.0.stdout.as_mut().expect("piped")).expect("text");
        let shown: serde_json::Value = serde_json::from_str(&output).expect("JSON");
        let list = |name: &str| {
            Vec::from_iter(
                shown["data"][name]
                    .as_array()
                    .expect("a list")
                    .iter()
                    .map(text),
            )
        };
        for code in list("qr") {
            assert!(code.lines().count() < rows, "{format}\n{code}");
            assert!(code.lines().all(|line| line.chars().count() <= columns));
        }
        program.write("scanned", list("parts").join("\n"));
        assert_eq!(
            program.ok(&["psbt", "inspect", "scanned"])["txid"],
            created["txid"]
        );
    }
}

#[test]
fn the_prompt_of_a_cancellation_names_the_payment() {
    let program = HotProgram::funded(&[900_000]);
    let txid = text(&program.ok(&["send", ELSEWHERE, "50000sat"])["txid"]);
    let line = format!("$WALLET cancel {txid} --password-file password");
    let mut terminal = Terminal::start(&program, &line);
    let shown = terminal.read_until("[y/N] ");
    assert!(shown.contains(&format!("Cancel payment {txid}")), "{shown}");
    terminal.reply("y");
    assert_eq!(terminal.exit_code(), Some(0));
    assert_eq!(posted(&program).len(), 2);
}
