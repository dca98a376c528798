use lightning::util::persist::{
    ARCHIVED_CHANNEL_MONITOR_PERSISTENCE_PRIMARY_NAMESPACE as ARCHIVED,
    CHANNEL_MONITOR_UPDATE_PERSISTENCE_PRIMARY_NAMESPACE as UPDATES,
    MONITOR_UPDATING_PERSISTER_PREPEND_SENTINEL as MARK,
};

use super::*;

/// A stored channel as the library writes it: mark, version, number, and what follows.
fn channel(number: u64) -> Vec<u8> {
    [MARK, &[1, 1], &number.to_be_bytes(), &[7; 40]].concat()
}

fn open(folder: &Path, copy: &str) -> std::io::Result<WitnessedStore> {
    let relay = Relay::new(Saved::new());
    WitnessedStore::open(&folder.join(copy), &folder.join("shown"), false, relay)
}

/// Ends as a process that is told to stop.
fn stop(store: WitnessedStore) {
    store.save();
    drop(store);
}

#[test]
fn an_older_copy_of_the_database_is_refused() {
    let folder = tempfile::tempdir().expect("a folder");
    let store = open(folder.path(), "now").expect("new");
    KVStoreSync::write(&store, CHANNELS, "", "aa_0", channel(1)).expect("written");
    KVStoreSync::write(&store, UPDATES, "aa_0", "2", vec![1]).expect("written");
    stop(store);
    std::fs::create_dir(folder.path().join("copy")).expect("made");
    let file = |copy: &str| folder.path().join(copy).join("node.sqlite");
    std::fs::copy(file("now"), file("copy")).expect("copied");
    let store = open(folder.path(), "now").expect("the newest");
    KVStoreSync::write(&store, UPDATES, "aa_0", "3", vec![1]).expect("written");
    stop(store);
    let refused = open(folder.path(), "copy").err().expect("refused");
    let reason = refused.to_string();
    assert!(
        reason.contains("shown state 3") && reason.contains("ends with 2"),
        "{reason}"
    );
    open(folder.path(), "now").expect("the newest is still good");
}

#[test]
fn a_channel_that_was_archived_is_no_missing_one() {
    let folder = tempfile::tempdir().expect("a folder");
    let store = open(folder.path(), "now").expect("new");
    KVStoreSync::write(&store, CHANNELS, "", "aa_0", channel(9)).expect("written");
    KVStoreSync::write(&store, ARCHIVED, "", "aa_0", channel(9)).expect("written");
    KVStoreSync::remove(&store, CHANNELS, "", "aa_0", true).expect("removed");
    stop(store);
    open(folder.path(), "now").expect("it holds all that was shown");
}

#[test]
fn what_is_no_channel_is_not_written() {
    let folder = tempfile::tempdir().expect("a folder");
    let store = open(folder.path(), "now").expect("new");
    assert!(KVStoreSync::write(&store, CHANNELS, "", "aa_0", vec![1, 1]).is_err());
    assert!(KVStoreSync::write(&store, UPDATES, "aa_0", "x", vec![1]).is_err());
    assert!(
        KVStoreSync::list(&store, CHANNELS, "")
            .expect("read")
            .is_empty()
    );
}

fn write(store: &WitnessedStore, (namespace, within, key): Key<'_>, value: Vec<u8>) {
    KVStoreSync::write(store, namespace, within, key, value).expect("written");
}

fn record(store: &WitnessedStore) {
    store.record_begins();
    write(store, RECORD, vec![1]);
}

/// A store whose channel is on the disk with its first state.
fn with_channel(folder: &Path) -> WitnessedStore {
    let store = open(folder, "now").expect("new");
    write(&store, (CHANNELS, "", "aa_0"), channel(1));
    record(&store);
    store
}

/// Ends as a process that is killed, and reads the last state that the next one finds.
fn after_kill(store: WitnessedStore, folder: &Path) -> u64 {
    drop(store);
    let store = open(folder, "now").expect("no old copy");
    let states = states::states(&store.batch().database).expect("read");
    states["aa_0"]
}

#[test]
fn a_state_without_its_record_is_lost_with_all_that_followed_it() {
    let folder = tempfile::tempdir().expect("a folder");
    let store = with_channel(folder.path());
    write(&store, ("payments", "", "before"), vec![1]);
    write(&store, (UPDATES, "aa_0", "2"), vec![1]);
    write(&store, ("payments", "", "after"), vec![1]);
    let payments = |store: &WitnessedStore| KVStoreSync::list(store, "payments", "").expect("read");
    assert_eq!(payments(&store).len(), 2, "the library reads what it wrote");
    assert!(!store.saved.is_all_saved());
    assert_eq!(after_kill(store, folder.path()), 1);
    assert_eq!(
        payments(&open(folder.path(), "now").expect("opened")),
        ["before"]
    );
}

#[test]
fn a_state_is_saved_and_witnessed_with_its_record() {
    let folder = tempfile::tempdir().expect("a folder");
    let store = with_channel(folder.path());
    write(&store, (UPDATES, "aa_0", "2"), vec![1]);
    record(&store);
    assert!(store.saved.is_all_saved());
    let shown = std::fs::read_to_string(folder.path().join("shown")).expect("read");
    assert!(shown.ends_with("aa_0 2\n"), "{shown}");
    assert_eq!(after_kill(store, folder.path()), 2);
}

#[test]
fn a_record_that_was_begun_before_a_state_does_not_save_it() {
    let folder = tempfile::tempdir().expect("a folder");
    let store = with_channel(folder.path());
    store.record_begins();
    write(&store, (UPDATES, "aa_0", "2"), vec![1]);
    write(&store, RECORD, vec![2]);
    assert!(!store.saved.is_all_saved());
    assert_eq!(after_kill(store, folder.path()), 1);
}

#[test]
fn a_channel_that_is_written_again_with_the_same_state_waits_for_no_record() {
    let folder = tempfile::tempdir().expect("a folder");
    let store = with_channel(folder.path());
    write(&store, (CHANNELS, "", "aa_0"), channel(1));
    assert!(store.saved.is_all_saved());
}

#[test]
fn nothing_waits_while_a_connection_may_go_round_the_relay() {
    let folder = tempfile::tempdir().expect("a folder");
    let store = with_channel(folder.path());
    write(&store, (UPDATES, "aa_0", "2"), vec![1]);
    store.peer_connects();
    assert!(store.saved.is_all_saved());
    let first = *store.connections().borrow();
    store.peer_connects();
    store.all_are_relayed(first);
    write(&store, (UPDATES, "aa_0", "3"), vec![1]);
    assert!(
        store.saved.is_all_saved(),
        "the second one was not looked at"
    );
    store.all_are_relayed(first + 1);
    write(&store, (UPDATES, "aa_0", "4"), vec![1]);
    assert_eq!(after_kill(store, folder.path()), 3);
}

#[tokio::test]
async fn a_state_whose_record_does_not_come_is_saved_without_it() {
    let folder = tempfile::tempdir().expect("a folder");
    let store = with_channel(folder.path());
    write(&store, (UPDATES, "aa_0", "2"), vec![1]);
    tokio::select! {
        () = store.save_overdue() => {}
        () = store.saved.wait() => {}
    }
    assert_eq!(after_kill(store, folder.path()), 2);
}

#[test]
fn what_the_librarys_own_store_wrote_is_read() {
    let folder = tempfile::tempdir().expect("a folder");
    let name = Some("node.sqlite".to_owned());
    let theirs =
        ldk_node::io::sqlite_store::SqliteStore::new(folder.path().join("now"), name, None);
    KVStoreSync::write(&theirs.expect("new"), "a", "b", "c", vec![7]).expect("written");
    let store = open(folder.path(), "now").expect("opened");
    assert_eq!(KVStoreSync::read(&store, "a", "b", "c").expect("read"), [7]);
    let missing = KVStoreSync::read(&store, "a", "b", "d").expect_err("missing");
    assert_eq!(missing.kind(), lightning::io::ErrorKind::NotFound);
}
