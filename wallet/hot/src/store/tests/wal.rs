use std::fs;

use super::*;

/// The database and the WAL as a killed program would leave them.
struct Files {
    database: Vec<u8>,
    wal: Vec<u8>,
}

impl Files {
    fn of(directory: &Path) -> Self {
        Self {
            database: fs::read(directory.join("a.sqlite")).expect("a database"),
            wal: fs::read(directory.join("a.sqlite-wal")).unwrap_or_default(),
        }
    }

    fn put(&self) -> tempfile::TempDir {
        let directory = tempfile::tempdir().expect("a directory");
        fs::write(directory.path().join("a.sqlite"), &self.database).expect("written");
        fs::write(directory.path().join("a.sqlite-wal"), &self.wal).expect("written");
        directory
    }
}

async fn open(directory: &Path) -> Result<Store, StoreError> {
    let (path, descriptors) = (directory.join("a.sqlite"), descriptors(1));
    Store::open(&path, &descriptors, 0, Clock::system()).await
}

/// The ways in which a WAL comes to start anew.
#[derive(Debug, Clone, Copy)]
enum Restart {
    Reopening,
    FullWal,
    OtherProcess,
}

/// A change that leaves the revision as it is, as a queued payout does.
const CHANGE: &str = "UPDATE payout_queue SET error = hex(randomblob(8))";

/// Returns the files of a wallet in four successive WALs.
async fn history(restart: Restart) -> Vec<Files> {
    let (directory, mut store) = store().await;
    let mut moments = Vec::new();
    for _ in 0..4 {
        match restart {
            Restart::Reopening => {
                store.close().await;
                store = open(directory.path()).await.expect("opens");
            }
            Restart::FullWal => {
                let fill = "UPDATE payout_queue SET error = hex(randomblob(2200000))";
                store.execute(fill).await.expect("run");
            }
            Restart::OtherProcess => {
                let mut other = open(directory.path()).await.expect("opens");
                store.execute(CHANGE).await.expect("run");
                std::mem::swap(&mut store, &mut other);
                other.close().await;
            }
        }
        store.execute(CHANGE).await.expect("run");
        moments.push(Files::of(directory.path()));
    }
    moments
}

async fn is_refused(file: &Files, wal: &Files) -> bool {
    let (database, wal) = (file.database.clone(), wal.wal.clone());
    match open(Files { database, wal }.put().path()).await {
        Err(StoreError::ForeignWal(_)) => true,
        opened => opened.map(|_| false).expect("opens"),
    }
}

#[tokio::test]
async fn a_wal_opens_only_with_the_file_that_it_began_with_or_was_merged_into() {
    for restart in [Restart::Reopening, Restart::FullWal, Restart::OtherProcess] {
        let (moments, others) = (history(restart).await, history(restart).await);
        for (own, wal) in moments.iter().enumerate() {
            for (index, file) in moments.iter().enumerate() {
                // Only a reopened wallet has merged its WAL without another change.
                let belongs =
                    index == own || (index == own + 1 && matches!(restart, Restart::Reopening));
                let case = format!("{restart:?}: file {index}, WAL {own}");
                assert_eq!(is_refused(file, wal).await, !belongs, "{case}");
            }
            assert!(is_refused(&others[own], wal).await, "{restart:?}");
        }
    }
}

#[tokio::test]
async fn nothing_merges_a_wal_into_an_older_file() {
    let moments = history(Restart::Reopening).await;
    let mixed = Files {
        database: moments[0].database.clone(),
        wal: moments[2].wal.clone(),
    };
    let directory = mixed.put();
    let path = directory.path().join("a.sqlite");
    let explorer =
        crate::explorer::Explorer::new("http://127.0.0.1:1", Duration::ZERO).expect("a URL");
    assert_eq!(
        Store::last_path(directory.path(), "a", &explorer).await,
        path
    );
    assert!(Store::summary(&path).await.is_err());
    assert!(Store::merge_wal(&path).await.is_err());
    assert!(open(directory.path()).await.is_err());
    let after = Files::of(directory.path());
    assert!(after.database == mixed.database && after.wal == mixed.wal);
}

#[tokio::test]
async fn programs_that_join_a_wal_leave_it_fit_for_its_file() {
    let (directory, first) = store().await;
    for revision in 1..=3 {
        let later = open(directory.path()).await.expect("opens");
        later.save(None).await.expect("saved");
        let killed = Files::of(directory.path()).put();
        let reopened = open(killed.path()).await.expect("opens");
        assert!(reopened.revision().await.expect("read") >= revision);
    }
    first.close().await;
}

#[tokio::test]
async fn a_file_that_has_gone_on_from_a_wal_is_refused_beside_it() {
    let (directory, store) = store().await;
    store.execute(CHANGE).await.expect("run");
    let killed = Files::of(directory.path());
    let elsewhere = killed.put();
    let continued = open(elsewhere.path()).await.expect("opens");
    continued.execute(CHANGE).await.expect("run");
    continued.close().await;
    assert!(is_refused(&Files::of(elsewhere.path()), &killed).await);
}

#[tokio::test]
async fn a_wal_that_another_program_has_merged_is_followed_by_a_stamped_one() {
    let (directory, store) = store().await;
    let older = Files::of(directory.path());
    store.execute(CHANGE).await.expect("run");
    let other = open(directory.path()).await.expect("opens");
    let mut connection = other.connection().await.expect("open");
    let merge = sqlx::query("PRAGMA wal_checkpoint").execute(&mut *connection);
    merge.await.expect("merged");
    store.execute(CHANGE).await.expect("run");
    let killed = Files::of(directory.path());
    assert!(is_refused(&older, &killed).await);
    assert!(!is_refused(&killed, &killed).await);
}

#[tokio::test]
async fn a_wal_beside_no_file_or_an_empty_one_is_kept() {
    let (directory, store) = store().await;
    store.execute(CHANGE).await.expect("run");
    let killed = Files::of(directory.path());
    for is_missing in [true, false] {
        let directory = killed.put();
        let path = directory.path().join("a.sqlite");
        let lost = if is_missing {
            fs::remove_file(&path)
        } else {
            fs::write(&path, "")
        };
        lost.expect("lost");
        assert!(matches!(
            open(directory.path()).await,
            Err(StoreError::ForeignWal(_))
        ));
        assert_eq!(Store::summary(&path).await.is_ok(), is_missing);
        assert_eq!(
            fs::read(directory.path().join("a.sqlite-wal")).expect("kept"),
            killed.wal
        );
        assert_eq!(path.exists(), !is_missing);
    }
}

#[tokio::test]
async fn a_wal_beside_a_damaged_file_is_kept() {
    let (directory, store) = store().await;
    store.execute(CHANGE).await.expect("run");
    let Files { database, wal } = Files::of(directory.path());
    let length = database.len();
    for (kept, padded) in [
        (0, length),
        (8192, length),
        (length / 2, 0),
        (length - 8192, 0),
    ] {
        let mut database = database[..kept].to_vec();
        database.resize(kept.max(padded), 0);
        let damaged = Files {
            database,
            wal: wal.clone(),
        }
        .put();
        assert!(
            matches!(open(damaged.path()).await, Err(StoreError::ForeignWal(_))),
            "{kept}"
        );
        assert_eq!(Files::of(damaged.path()).wal, wal);
    }
}
