use super::*;

const VERSION: Version = Version {
    database: -3,
    generation: 7,
};

fn marked() -> (tempfile::TempDir, Marker) {
    let directory = tempfile::tempdir().expect("a directory");
    let subject = directory.path().join("a.sqlite");
    fs::write(&subject, "").expect("written");
    let marker = Marker::of(&subject);
    assert_eq!(marker.read().expect("read"), Marking::Missing);
    marker.replace(VERSION);
    (directory, marker)
}

#[test]
fn a_file_is_recognized_by_what_its_file_system_reports() {
    let identity = |(inode, born, directory_born)| Identity {
        inode,
        born,
        directory_born,
    };
    for (case, written, present, is_same) in [
        ("unchanged", (1, 20, 10), (1, 20, 10), true),
        ("moved to another directory", (1, 20, 10), (1, 20, 30), true),
        ("copied", (1, 20, 10), (2, 40, 30), false),
        (
            "copied into a reused inode",
            (1, 20, 10),
            (1, 40, 10),
            false,
        ),
        ("copied within a tick", (1, 20, 10), (2, 20, 20), false),
        (
            "renumbered",
            (1, 20, 10),
            (2, 20, 10),
            cfg!(target_os = "linux"),
        ),
        ("no birth times", (1, 0, 0), (1, 0, 0), true),
        ("copied without birth times", (1, 0, 0), (2, 0, 0), false),
        ("birth times are now hidden", (1, 20, 10), (1, 0, 0), true),
        ("birth times are now shown", (1, 0, 0), (1, 20, 10), true),
        (
            "copied to where they are hidden",
            (1, 20, 10),
            (2, 0, 0),
            false,
        ),
        (
            "copied to where they are shown",
            (1, 0, 0),
            (2, 20, 10),
            false,
        ),
    ] {
        assert_eq!(identity(written).is(identity(present)), is_same, "{case}");
    }
}

#[test]
fn no_part_of_a_marker_that_a_power_cut_leaves_shows_a_copy() {
    let (_directory, marker) = marked();
    let whole = fs::read(marker.path()).expect("read");
    for length in 0..whole.len() {
        let mut zeroed = whole.clone();
        zeroed[length..].fill(0);
        for torn in [&whole[..length], &zeroed[..]] {
            fs::write(marker.path(), torn).expect("written");
            assert_eq!(marker.read().expect("read"), Marking::Torn, "{length}");
        }
    }
}

#[test]
fn a_crash_before_the_rename_leaves_the_earlier_marker() {
    let (directory, marker) = marked();
    for leftover in ["", "12 3"] {
        fs::write(with_suffix(&marker.path(), ".new"), leftover).expect("written");
        assert_eq!(marker.read().expect("read"), Marking::Original(VERSION));
        marker.renew();
        assert_eq!(fs::read_dir(directory.path()).expect("listed").count(), 2);
    }
}

#[test]
fn concurrent_writers_never_show_a_copy() {
    let (_directory, marker) = marked();
    std::thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| {
                for _ in 0..300 {
                    marker.replace(VERSION);
                    let evidence = marker.read().expect("read");
                    assert!([Marking::Original(VERSION), Marking::Torn].contains(&evidence));
                }
            });
        }
    });
    assert_eq!(marker.read().expect("read"), Marking::Original(VERSION));
}

#[test]
fn a_copy_stays_one_until_it_is_accepted() {
    let (directory, marker) = marked();
    let elsewhere = Identity {
        inode: 1,
        born: 2,
        directory_born: 3,
    };
    for path in [marker.path(), marker.spare().path()] {
        fs::write(path, encode(elsewhere, VERSION)).expect("written");
    }
    marker.renew();
    assert_eq!(marker.read().expect("read"), Marking::Copied);
    accept_databases(directory.path()).expect("accepted");
    assert_eq!(
        marker.read().expect("read"),
        Marking::Original(Version::default())
    );
    assert_eq!(marker.spare().read().expect("read"), Marking::Missing);
}
