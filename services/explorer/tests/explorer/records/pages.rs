//! The pages.

use super::*;

const EVIL: &str = "<script>alert(1)</script>\"'&\0\u{202e} https://example.com";

#[tokio::test]
async fn pages_show_stores_keys_and_outcomes_and_values_stay_text() {
    let mut ledger = Ledger::new();
    let keys: Vec<String> = (0..60).map(|it| format!("item/{it:02}")).collect();
    let changes: Vec<_> = keys
        .iter()
        .map(|key| (key.as_str(), Some("plain")))
        .collect();
    let many = ledger.write(OWNER, &batch(&[], &changes));
    let evil = ledger.write(WRITER, &batch(&[(EVIL, None)], &[(EVIL, Some(EVIL))]));
    let forged = ledger.put(OUTSIDER, EVIL, "forged");
    ledger.mine(&[&many, &evil]);
    let (_node, explorer) = ledger.serve().await;
    broadcast(&explorer, &forged).await;

    let store = explorer.text("/store/registry").await;
    let link = |html: &str, start: &str| {
        let rest = html.split(&format!("href=\"{start}")).nth(1).expect(start);
        let rest = rest.split('"').next().expect("a link");
        format!("{start}{}", rest.replace("&#38;", "&"))
    };
    let key = link(&store, "/store/registry/record?key=");
    let filtered = key.replace("/record?key=", "?prefix=");
    for path in [
        "/store/registry",
        &key,
        &filtered,
        "/",
        &format!("/tx/{}", evil.txid()),
    ] {
        let html = explorer.text(path).await;
        assert!(html.contains("&#60;script&#62;alert(1)"), "{path}");
        assert!(html.contains("␀\u{fffd} https://example.com"), "{path}");
        assert!(
            !html.contains("<script>alert") && !html.contains("href=\"http"),
            "{path}"
        );
    }
    let next = explorer
        .text(&link(&store, "/store/registry?prefix="))
        .await;
    assert!(store.contains("item/48") && !store.contains("item/49"));
    assert!(next.contains("item/49") && !next.contains("item/48"));
    for (path, shown) in [
        ("/stores".to_owned(), "href=\"/store/registry\""),
        ("/stores?lang=zh".to_owned(), "所有者"),
        ("/".to_owned(), "Write of 60 keys in store"),
        ("/".to_owned(), "Creation of store"),
        (key, &address(WRITER)),
        (
            format!("/tx/{}", ledger.creation.txid()),
            "Create the store",
        ),
        (format!("/tx/{}", evil.txid()), ">Applied<"),
        (format!("/tx/{}", forged.txid()), "Ignored: not authorized"),
        (format!("/tx/{}?lang=zh", forged.txid()), "预期结果"),
    ] {
        assert!(explorer.text(&path).await.contains(shown), "{path}");
    }
    let found = explorer.get("/search?q=registry").await;
    assert_eq!(found.headers()["location"], "/store/registry");
    assert_eq!(explorer.refusal("/store/other").await.0, 404);
    explorer.stop().await.expect("a clean stop");
}
