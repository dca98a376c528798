use std::fs;

use super::*;

async fn open(directory: &Path) -> Store {
    let (path, descriptors) = (directory.join("a.sqlite"), descriptors(1));
    let opened = Store::open(&path, &descriptors, 0, Clock::system());
    opened.await.expect("opens")
}

async fn is_copy(directory: &Path) -> bool {
    let store = open(directory).await;
    let restore = store.restore().await.expect("read");
    store.close().await;
    restore.is_open()
}

fn copy(from: &Path, to: &Path, names: &[&str]) {
    for name in names {
        fs::copy(from.join(name), to.join(name)).expect("copied");
    }
}

const BOTH: [&str; 2] = ["a.sqlite", "a.sqlite-mark"];

#[tokio::test]
async fn files_that_are_put_back_are_a_copy() {
    for names in [&BOTH[..], &BOTH[..1]] {
        for is_in_place in [true, false] {
            let [live, saved, new] = [(); 3].map(|()| tempfile::tempdir().expect("a directory"));
            assert!(!is_copy(live.path()).await);
            copy(live.path(), saved.path(), &BOTH);
            let store = open(live.path()).await;
            let change = store.execute("UPDATE payout_queue SET error = 'x'");
            change.await.expect("run");
            store.close().await;
            assert!(!is_copy(live.path()).await);
            let target = if is_in_place { live.path() } else { new.path() };
            copy(saved.path(), target, names);
            assert!(is_copy(target).await, "{names:?} {is_in_place}");
        }
    }
}

#[tokio::test]
async fn every_commit_that_changes_a_row_replaces_the_marker() {
    let (directory, store) = store().await;
    let marker = || fs::read(directory.path().join(BOTH[1])).expect("a marker");
    let before = marker();
    let unchanged = "UPDATE payout_queue SET error = 'x' WHERE false";
    store.execute(unchanged).await.expect("run");
    assert_eq!(marker(), before);
    for changed in [
        "UPDATE payout_queue SET error = 'x'",
        "INSERT INTO revoked_tokens VALUES ('a')",
    ] {
        let before = marker();
        store.execute(changed).await.expect("run");
        assert_ne!(marker(), before);
    }
}

#[tokio::test]
async fn a_torn_marker_and_one_beside_a_new_database_show_no_copy() {
    let [live, new] = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
    assert!(!is_copy(live.path()).await);
    copy(live.path(), new.path(), &BOTH[1..]);
    fs::write(live.path().join(BOTH[1]), "").expect("written");
    for directory in [&live, &new, &live, &new] {
        assert!(!is_copy(directory.path()).await);
    }
}

#[tokio::test]
async fn a_marker_that_cannot_be_replaced_fails_no_write_and_shows_no_copy() {
    let (directory, store) = store().await;
    fs::create_dir(directory.path().join("a.sqlite-mark.new")).expect("created");
    assert_eq!(store.save(None).await.expect("saved"), 1);
    store.close().await;
    assert!(!is_copy(directory.path()).await);
}

#[tokio::test]
async fn a_copy_that_is_put_back_again_begins_its_restore_again() {
    let [live, saved] = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
    assert!(!is_copy(saved.path()).await);
    for _ in 0..2 {
        copy(saved.path(), live.path(), &BOTH[..1]);
        assert!(is_copy(live.path()).await);
    }
}

#[tokio::test]
async fn a_copy_from_just_after_a_power_cut_is_noticed() {
    let all = [BOTH[0], BOTH[1], "a.sqlite-mark.synced"];
    for is_in_place in [true, false] {
        let [live, saved, new] = [(); 3].map(|()| tempfile::tempdir().expect("a directory"));
        assert!(!is_copy(live.path()).await);
        fs::write(live.path().join(BOTH[1]), "").expect("written");
        copy(live.path(), saved.path(), &all);
        assert!(!is_copy(live.path()).await);
        let target = if is_in_place { live.path() } else { new.path() };
        copy(saved.path(), target, &all);
        assert!(is_copy(target).await, "{is_in_place}");
    }
}

#[tokio::test]
async fn a_database_is_a_copy_beside_the_marker_of_a_new_one() {
    let [live, saved] = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
    let store = open(live.path()).await;
    for _ in 0..9 {
        store.save(None).await.expect("saved");
    }
    store.close().await;
    fs::rename(live.path().join(BOTH[0]), saved.path().join(BOTH[0])).expect("moved");
    assert!(!is_copy(live.path()).await);
    copy(saved.path(), live.path(), &BOTH[..1]);
    assert!(is_copy(live.path()).await);
}
