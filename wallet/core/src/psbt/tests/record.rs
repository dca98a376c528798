//! Record operations in a review.

use bdk_wallet::bitcoin::{Amount, TxOut};
use synod_records::{Change, Condition, Payload};

use super::{Finding, Review, ScriptKind, payment, reviewed};

fn with_payloads(payloads: &[Payload]) -> Review {
    let mut psbt = payment(ScriptKind::Wpkh);
    for payload in payloads {
        psbt.unsigned_tx.output.push(TxOut {
            value: Amount::ZERO,
            script_pubkey: payload.to_script().expect("within the limits").into(),
        });
        psbt.outputs.push(Default::default());
    }
    reviewed(&psbt, ScriptKind::Wpkh, &[])
}

fn lines(payloads: &[Payload]) -> Vec<String> {
    let review = with_payloads(payloads);
    assert_eq!(
        Vec::from_iter(review.warnings().iter().map(Finding::code)),
        ["record-operation"]
    );
    let record = review.record_operation.expect("decoded");
    [vec![record.summary], record.details].concat()
}

#[test]
fn a_batch_is_shown_in_full_with_control_characters_escaped() {
    let mut version = [0; 32];
    version[0] = 1;
    let condition = |key: &str, version| Condition {
        key: key.into(),
        version,
    };
    let change = |key: &str, value| Change {
        key: key.into(),
        value,
    };
    let batch = Payload::Batch {
        store: "cargo".into(),
        conditions: vec![condition("a", None), condition("b", Some(version))],
        changes: vec![
            change("a", Some("x\n\u{1b}\u{202e}".into())),
            change("b", None),
        ],
    };
    let expected = [
        r#"changes 2 keys of store "cargo""#,
        r#"if "a" is absent"#,
        &format!(r#"if "b" has version {:064}"#, 1),
        r#"put "a" = "x\n\u{1b}\u{202e}""#,
        r#"delete "b""#,
    ];
    assert_eq!(lines(&[batch]), expected);
}

#[test]
fn the_review_shows_the_first_payload_and_a_marker_is_no_warning() {
    let mut payloads = [
        Payload::Create {
            store: "new".into(),
            writers: vec![vec![0x51]],
        },
        Payload::SetWriters {
            store: "old".into(),
            writers: Vec::new(),
        },
    ];
    assert_eq!(
        lines(&payloads),
        [r#"creates store "new""#, "writer script 51"]
    );
    payloads.reverse();
    assert_eq!(
        lines(&payloads),
        [
            r#"replaces the writers of store "old""#,
            "only the owner may write"
        ]
    );
    assert_eq!(with_payloads(&[Payload::Marker]).findings, []);
}
