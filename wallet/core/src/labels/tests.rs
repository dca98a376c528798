use super::*;

const TXID: &str = "f91d0a8a78462bc59398f2c5d7a84fcff491c26ba54c4833478b202796c8aafd";

#[test]
fn labels_are_read_and_written_as_bip329_has_them() {
    let text = format!(
        r#"{{"type":"tx","ref":"{TXID}","label":"Transaction","origin":"wpkh([d34db33f/84'/0'/0'])"}}
{{"type":"addr","ref":"bc1q34aq5drpuwy3wgl9lhup9892qp6svr8ldzyy7c","label":"Address"}}
{{"type":"output","ref":"{TXID}:1","label":"Output","spendable":false}}
"#
    );
    let file = LabelFile::read(&text).expect("labels");
    assert_eq!(write(&file.labels), text);
    assert!(file.remarks().is_empty());
}

#[test]
fn lines_that_are_no_labels_are_named_and_the_others_read() {
    let text = format!(
        "\n{{\"type\":\"TX\",\"ref\":\" {} \",\"label\":\" a \",\"height\":7}}\nname,label\n{{\"type\":\"x\",\"ref\":\"y\"}}\n{{\"type\":\"tx\"}}",
        TXID.to_uppercase()
    );
    let file = LabelFile::read(&text).expect("one label");
    assert_eq!(file.labels.len(), 1);
    assert_eq!(
        (
            file.labels[0].reference.as_str(),
            file.labels[0].label.as_deref()
        ),
        (TXID, Some("a"))
    );
    assert_eq!(
        (file.broken_lines.clone(), file.unknown_kinds),
        (vec![3, 5], 1)
    );
    assert!(file.remarks()[0].ends_with("line 3, 5"));
    assert_eq!(
        LabelFile::read("name,label\n"),
        Err(LabelFileError::NoLabels)
    );
    assert_eq!(LabelFile::read(" \n").map(|file| file.labels.len()), Ok(0));
}

#[test]
fn a_json_list_and_our_own_json_answer_are_read_too() {
    let row = format!(r#"{{"type":"output","ref":"{TXID}:0","spendable":"false"}}"#);
    for text in [
        format!("[\n{row}\n]"),
        format!(r#"{{"ok":true,"data":[{row}]}}"#),
        row.clone(),
        format!("{row},\n"),
    ] {
        let file = LabelFile::read(&text).expect("a label");
        assert_eq!(
            (file.labels[0].spendable, &file.labels[0].label),
            (Some(false), &None)
        );
    }
}

#[test]
fn a_long_label_is_cut_off_at_the_limit() {
    let read = |text: &str| {
        LabelFile::read(&format!(
            r#"{{"type":"tx","ref":"{TXID}","label":"{text}"}}"#
        ))
        .expect("a label")
    };
    assert_eq!(read(&"é".repeat(MAX_LABEL_CHARS)).shortened, 0);
    let long = read(&"é".repeat(MAX_LABEL_CHARS + 1));
    assert_eq!(long.shortened, 1);
    assert_eq!(
        long.labels[0].label.as_ref().map(|it| it.chars().count()),
        Some(MAX_LABEL_CHARS)
    );
}

#[test]
fn a_label_keeps_its_lines_and_loses_terminal_escapes() {
    assert_eq!(
        clean(" a\r\nb\t\"c\"\u{1b}[2J "),
        ("a\nb\t\"c\"[2J".to_owned(), false)
    );
}

#[test]
fn an_origin_is_the_descriptor_without_its_key() {
    let origin_of = |text: &str| origin(text);
    assert_eq!(
        origin_of("sh(wpkh([d34db33f/49h/1h/0h]tpubX/0/*))#abc"),
        Some("sh(wpkh([d34db33f/49'/1'/0']))".to_owned())
    );
    assert_eq!(origin_of("wpkh(tpubX/0/*)"), None);
}

#[test]
fn a_taproot_address_is_no_transaction_though_it_is_as_long() {
    let address = "bcrt1p507fqacq95ccsf8rgjaxa56l0zlwvvl9j5jvae3s6tcyp7f5ey2q8k3q99";
    assert_eq!(
        (address.len(), LabelKind::of(address)),
        (TXID.len(), LabelKind::Addr)
    );
    assert_eq!(LabelKind::of(TXID), LabelKind::Tx);
    assert_eq!(LabelKind::of(&format!("{TXID}:0")), LabelKind::Output);
}

#[test]
fn a_line_that_would_fail_to_freeze_a_coin_refuses_the_file() {
    let read = |fields: &str| {
        let good = format!(r#"{{"type":"tx","ref":"{TXID}","label":"not spendable"}}"#);
        LabelFile::read(&format!("{good}\n{{\"ref\":\"{TXID}:0\",{fields}"))
    };
    for fields in [
        r#""type":"output","spendable":false"#,
        r#""type":"output","spendable":fa"#,
        r#""type":"output","spendable":0}"#,
        r#""type":"output","spendable":"no"}"#,
        r#""type":"output","Spendable":false}"#,
        r#""type":"output","label":7,"spendable":false}"#,
        r#""type":"utxo","spendable":false}"#,
        r#""type":"addr","spendable":false}"#,
        r#""spendable":false}"#,
    ] {
        assert_eq!(read(fields), Err(LabelFileError::LostFreeze(2)), "{fields}");
    }
    for fields in [
        r#""type":"output","spendable":false}"#,
        r#""type":"output","spendable":null}"#,
        r#""type":"output","spendable": true"#,
        r#""type":"utxo","spendable":true}"#,
    ] {
        assert!(read(fields).is_ok(), "{fields}");
    }
}

#[test]
fn a_later_label_of_a_coin_keeps_it_frozen() {
    let coin = format!(r#""type":"output","ref":"{TXID}:0""#);
    let text = format!("{{{coin},\"spendable\":false}}\n{{{coin},\"label\":\"a\"}}");
    let label = &LabelFile::read(&text).expect("a label").labels[0];
    assert_eq!(
        (label.spendable, label.label.as_deref()),
        (Some(false), Some("a"))
    );
}
