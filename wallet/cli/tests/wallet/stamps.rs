//! Document timestamps, from the files to receipts that lead to a block.

use std::{
    ffi::OsStr,
    fs,
    os::unix::{ffi::OsStrExt as _, fs::PermissionsExt as _},
    process::{Command, Stdio},
    sync::mpsc,
    time::Duration,
};

use serde_json::{Value, json};
use synod_wallet_core::stamp::Receipt;

use crate::hot_program::{HotProgram, text};

/// A wallet with one coin, and files that contain their names.
fn with_files(names: &[&str]) -> HotProgram {
    let program = HotProgram::funded(&[100_000]);
    program.mock.chain().chain_id = Some([1; 32]);
    for name in names {
        program.write(name, name);
    }
    program
}

fn verify(program: &HotProgram, words: &[&str]) -> (i32, Value) {
    program.run(program.command(&[&["stamp", "verify"], words].concat()))
}

/// Returns the exit code and the error's code.
fn unproven(program: &HotProgram, words: &[&str]) -> (i32, String) {
    let (exit, document) = verify(program, words);
    (exit, text(&document["error"]["code"]))
}

fn proven(program: &HotProgram, file: &str) -> Value {
    program.ok(&["stamp", "verify", file])["files"][0].clone()
}

fn read(program: &HotProgram, name: &str) -> Vec<u8> {
    fs::read(program.path(name)).expect(name)
}

fn stored_height(program: &HotProgram, name: &str) -> Option<u32> {
    let receipt = Receipt::decode(&read(program, name)).expect("a receipt");
    receipt.block().map(|block| block.height)
}

#[test]
fn a_timestamp_is_pending_then_confirmed_then_final_and_shows_a_changed_file() {
    let program = with_files(&["abc", "verify", "c"]);
    let stamped = program.ok(&["stamp", "./verify", "abc", "./abc", "c"]);
    assert_eq!(stamped["files"].as_array().map(Vec::len), Some(3));
    // FIPS 180-2, appendix B.1.
    let abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
    assert_eq!(
        stamped["files"][1],
        json!({"file": "abc", "receipt": "abc.ots", "sha256": abc})
    );
    let posted = program.mock.chain().posted.clone();
    assert_eq!(json!(posted), json!([stamped["txid"]]));
    let outputs = program.mock.transaction(posted[0]).output;
    let published = format!("6a20{}", text(&stamped["root"]));
    assert!(
        outputs.len() == 2
            && outputs
                .iter()
                .any(|it| it.script_pubkey.to_hex_string() == published)
    );

    assert_eq!(unproven(&program, &["abc"]), (9, "stamp-pending".into()));
    assert_eq!(
        unproven(&program, &["abc", "--wait", "--timeout", "1s"]),
        (8, "wait-timeout".into())
    );
    let height = program.mock.mine();
    program.mock.mine();
    fs::remove_dir_all(program.path("wallets")).expect("removed");
    program.mock.chain().forges_proofs = true;
    assert_eq!(
        unproven(&program, &["abc"]),
        (10, "explorer-invalid-answer".into())
    );
    assert_eq!(stored_height(&program, "abc.ots"), None);
    program.mock.chain().forges_proofs = false;

    fs::set_permissions(program.path("abc.ots"), fs::Permissions::from_mode(0o640)).expect("set");
    let found = proven(&program, "abc");
    assert_eq!(
        json!([
            found["state"],
            found["txid"],
            found["height"],
            found["confirmations"],
            found["block_time"]
        ]),
        json!([
            "confirmed",
            stamped["txid"],
            height,
            2,
            1_700_000_000 + height
        ])
    );
    assert_eq!(stored_height(&program, "abc.ots"), Some(height));
    let mode = fs::metadata(program.path("abc.ots"))
        .expect("a file")
        .permissions()
        .mode();
    assert_eq!(mode & 0o777, 0o640);
    program.mock.chain().final_height = Some(height);
    let shown = program
        .command(&["stamp", "verify", "abc.ots", "abc"])
        .output()
        .expect("runs");
    assert_eq!(
        String::from_utf8_lossy(&shown.stdout),
        "final  existed by 2023-11-14T22:13:22Z (block 2, 2 confirmations)  abc\n"
    );

    program.write("c", "changed");
    let (exit, document) = verify(&program, &["c", "verify"]);
    let files = &document["data"]["files"];
    assert_eq!(
        json!([exit, files[0]["error"]["code"], files[1]["state"]]),
        json!([10, "file-changed", "final"])
    );
    assert_eq!(
        unproven(&program, &["abc", "--receipt", "verify.ots"]),
        (10, "file-changed".into())
    );
    assert_eq!(
        unproven(&program, &["abc", "--receipt", "c"]),
        (10, "receipt-invalid".into())
    );
    assert_eq!(
        unproven(&program, &["password"]),
        (3, "file-not-found".into())
    );

    program.mock.start_anew();
    assert_eq!(unproven(&program, &["abc"]), (3, "stamp-unknown".into()));
    program.mock.chain().chain_id = Some([2; 32]);
    assert_eq!(
        unproven(&program, &["abc"]),
        (10, "stamp-other-network".into())
    );
}

#[test]
fn a_receipt_follows_fee_bumps_and_reorganizations() {
    let program = with_files(&["a"]);
    let first = text(&program.ok(&["stamp", "a"])["txid"]);
    let second = program.ok(&["bump", &first, "--fee-rate", "5"])["txid"].clone();
    let height = program.mock.mine();
    assert_eq!(proven(&program, "a")["txid"], second);

    program.mock.reorganize(1);
    assert_eq!(unproven(&program, &["a"]), (9, "stamp-pending".into()));
    program.mock.lose_mempool();
    assert_eq!(unproven(&program, &["a"]), (3, "stamp-unknown".into()));
    assert_eq!(stored_height(&program, "a.ots"), Some(height));
    program.ok(&["sync"]);
    let third = program.ok(&["bump", &text(&second), "--fee-rate", "9"])["txid"].clone();
    let later = program.mock.mine();
    assert_eq!(proven(&program, "a")["txid"], third);
    assert_eq!(stored_height(&program, "a.ots"), Some(later));

    let again = text(&program.ok(&["stamp", "--again", "a", "a.ots"])["txid"]);
    assert!(!program.path("a.ots.ots").exists());
    program.ok(&["cancel", &again]);
    assert_eq!(unproven(&program, &["a"]), (3, "stamp-replaced".into()));
    assert_eq!(verify(&program, &["a", "--receipt", "a.ots.1"]).0, 0);
}

#[test]
fn a_failed_stamp_pays_nothing_and_leaves_the_receipts_as_they_were() {
    let long = "n".repeat(255);
    let program = with_files(&["a", "b", "b.ots", "verify", &long]);
    program.write("empty", "\n");
    let refusals: [(&[&str], i32, &str); 8] = [
        (&["a", "b"], 5, "receipt-exists"),
        (&["a", "missing"], 3, "file-not-found"),
        (&["a", "wallets"], 10, "not-a-file"),
        (&["a", "/dev/zero"], 10, "not-a-file"),
        (&["a", &long], 1, "file-io"),
        (&["--files-from", "empty"], 2, "no-files"),
        (&["verify"], 2, "usage"),
        (&["a", "--again", "verify", "b"], 2, "usage"),
    ];
    for (words, exit, code) in refusals {
        assert_eq!(program.fails(&[&["stamp"], words].concat(), exit), code);
    }
    program.ok(&["stamp", "a", "--dry-run"]);
    program.mock.chain().rejects = Some("mempool full");
    assert_eq!(
        program.fails(&["stamp", "--again", "a", "b"], 5),
        "tx-rejected"
    );
    assert!(!program.path("a.ots").exists() && !program.path("b.ots.1").exists());
    assert_eq!(read(&program, "b.ots"), b"b.ots");
    assert!(program.mock.chain().posted.is_empty());
}

#[test]
fn a_stamp_that_is_killed_during_the_broadcast_is_completed_later() {
    let program = with_files(&["a"]);
    let (posting, posted) = mpsc::channel();
    program.mock.chain().hangs = Some((posting, false));
    let spawn = |words: &[&str]| {
        let typed = program.command(words);
        let variables = typed
            .get_envs()
            .filter_map(|(name, value)| Some((name, value?)));
        let mut command = Command::new(typed.get_program());
        command
            .env_clear()
            .envs(variables)
            .args(words)
            .current_dir(program.directory.path());
        command
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("runs")
    };
    let mut stamping = spawn(&["stamp", "a"]);
    let is_posted = posted.recv_timeout(Duration::from_secs(120)).is_ok();
    stamping.kill().expect("killed");
    stamping.wait().expect("ended");
    assert!(is_posted);
    program.mock.chain().hangs = None;

    let mut waiting = spawn(&["stamp", "verify", "a", "--wait", "--timeout", "2m"]);
    program.ok(&["sync"]);
    let height = program.mock.mine();
    assert!(waiting.wait().expect("ended").success());
    assert_eq!(stored_height(&program, "a.ots"), Some(height));
}

#[test]
fn many_files_with_odd_names_are_stamped_through_a_psbt() {
    let program = with_files(&[]);
    let odd: [&[u8]; 5] = [b"-x", b"two\nlines", b"\xff\xfe", b"\x1b[2J", b"lone.ots"];
    let numbered = (0..70).map(|it| format!("file {it}").into_bytes());
    let names: Vec<Vec<u8>> = odd.map(Vec::from).into_iter().chain(numbered).collect();
    for name in &names {
        fs::write(program.directory.path().join(OsStr::from_bytes(name)), name).expect("written");
    }
    program.write("list", names.join(&0));
    program.ok(&["stamp", "--files-from", "list", "-o", "stamp.psbt"]);
    program.ok(&["psbt", "sign", "stamp.psbt", "-o", "signed.psbt"]);
    program.ok(&["tx", "broadcast", "signed.psbt"]);
    program.mock.mine();
    let shown = program
        .command(&["stamp", "verify", "--files-from", "list"])
        .output()
        .expect("runs");
    let lines = String::from_utf8(shown.stdout).expect("text");
    assert!(shown.status.success() && shown.stderr.is_empty());
    assert_eq!(lines.lines().count(), names.len());
    assert!(
        lines
            .lines()
            .all(|it| it.starts_with("confirmed  ") && !it.contains('\x1b'))
    );
}

#[test]
fn lists_may_have_crlf_and_a_byte_order_mark() {
    let program = with_files(&["a", "é b"]);
    let list = "\u{feff}a\r\né b\r\n\r\n";
    let utf16 = Vec::from_iter(list.encode_utf16().flat_map(u16::to_le_bytes));
    for bytes in [list.as_bytes(), &list.as_bytes()[3..], &utf16] {
        program.write("list", bytes);
        let stamped = program.ok(&["stamp", "--again", "--files-from", "list"]);
        let files = stamped["files"].as_array().expect("files");
        assert_eq!(
            Vec::from_iter(files.iter().map(|file| text(&file["file"]))),
            ["a", "é b"]
        );
    }
}

#[test]
fn receipts_and_their_numbered_backups_are_skipped_among_file_arguments() {
    let program = with_files(&["a", "a.1"]);
    program.ok(&["stamp", "a"]);
    program.write("a", "edited");
    program.ok(&["stamp", "--again", "a", "a.ots"]);
    for command in ["--again", "verify"] {
        let result = program.ok(&["stamp", command, "a", "a.1", "a.ots", "a.ots.1"]);
        assert_eq!(
            result["files"].as_array().map(Vec::len),
            Some(2),
            "{result}"
        );
        program.mock.mine();
    }
}
