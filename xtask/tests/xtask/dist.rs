//! What `cargo xtask dist` packages, made from the programs that `cargo test` has built.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Read;
use std::path::Path;
use std::process::Command;

use flate2::Compression;
use flate2::read::GzDecoder;
use sha2::{Digest, Sha256};
use xtask::dist::{PROGRAMS, Release, package};

/// The paths of an archive's entries below `root`, whose owner and time are looked at.
fn entries(archive: impl Read, root: &str, time: u64) -> BTreeSet<String> {
    let mut archive = tar::Archive::new(GzDecoder::new(archive));
    let entries = archive.entries().expect("a tar").map(|entry| {
        let entry = entry.expect("an entry");
        let header = entry.header();
        assert_eq!(header.mtime().expect("a time"), time);
        assert_eq!(header.uid().expect("an owner"), 0);
        let path = entry.path().expect("a path");
        let path = path.strip_prefix(root).expect("below the root");
        path.to_str().expect("text").to_owned()
    });
    entries.collect()
}

/// The members of a Debian package: version, control file, paths.
fn read_package(path: &Path, time: u64) -> (String, String, BTreeSet<String>) {
    let mut package = ar::Archive::new(File::open(path).expect("there"));
    let mut version = String::new();
    let mut member = package.next_entry().expect("a version").expect("read");
    member.read_to_string(&mut version).expect("text");
    drop(member);
    let control = package.next_entry().expect("the control files");
    let control = read_control(control.expect("read"));
    let member = package.next_entry().expect("the files").expect("read");
    (version, control, entries(member, "", time))
}

/// The text of the file `control`.
fn read_control(archive: impl Read) -> String {
    let mut archive = tar::Archive::new(GzDecoder::new(archive));
    let mut entries = archive.entries().expect("a tar");
    let mut file = entries.next().expect("a file").expect("read");
    assert_eq!(file.path().expect("a path"), Path::new("control"));
    let mut text = String::new();
    file.read_to_string(&mut text).expect("text");
    text
}

#[test]
fn archive_and_package_hold_programs_pages_completions_and_licences() {
    // Tests lie in `deps` beside the programs.
    let here = std::env::current_exe().expect("a path");
    let programs = here.ancestors().nth(2).expect("a build directory");
    if let Some(name) = PROGRAMS.iter().find(|it| !programs.join(it).exists()) {
        synod_prerequisites::missing(&format!(
            "{name} is not built; `cargo test --workspace` builds it"
        ));
        return;
    }
    let out = tempfile::tempdir().expect("a folder");
    let mut release = Release::of_checkout(Compression::fast()).expect("a release");
    release.time = 1_700_000_000;
    let made = package(programs, out.path(), &release).expect("packaged");

    let name = format!("synod-{}-{}", release.version, release.target);
    let archive = File::open(out.path().join(format!("{name}.tar.gz"))).expect("there");
    let files = entries(archive, &name, release.time);
    for program in PROGRAMS {
        for path in [
            format!("bin/{program}"),
            format!("share/man/man1/{program}.1.gz"),
            format!("share/bash-completion/completions/{program}"),
            format!("share/fish/vendor_completions.d/{program}.fish"),
            format!("share/zsh/site-functions/_{program}"),
        ] {
            assert!(files.contains(&path), "{path}");
        }
    }
    for name in [
        "CHANGELOG.md",
        "copyright",
        "LICENSE-MIT",
        "third-party-licences.txt",
    ] {
        assert!(files.contains(&format!("share/doc/synod/{name}")), "{name}");
    }
    let name = format!("synod-only-{}-{}", release.version, release.target);
    let archive = File::open(out.path().join(format!("{name}.tar.gz"))).expect("there");
    let mut expected = files.clone();
    expected.retain(|it| it == "bin/synod" || it.starts_with("share/doc"));
    assert_eq!(entries(archive, &name, release.time), expected);
    for package in made
        .iter()
        .filter(|it| it.extension().is_some_and(|it| it == "deb"))
    {
        let (version, control, paths) = read_package(package, release.time);
        assert_eq!(version, "2.0\n");
        assert!(control.contains("\nDepends: libc6 (>= 2."), "{control}");
        assert!(control.contains("\nRecommends: ca-certificates\n"));
        let below_usr = paths.iter().filter_map(|it| it.strip_prefix("usr"));
        let same_files: BTreeSet<_> = below_usr
            .map(|it| it.trim_start_matches('/').to_owned())
            .filter(|it| !it.starts_with("lib"))
            .collect();
        let for_debian = |it: &String| it.replace("zsh/site-functions", "zsh/vendor-completions");
        assert_eq!(same_files, files.iter().map(for_debian).collect());
        check_with_dpkg(package, out.path());
    }
    check_sums(out.path(), made.len() - 1);
}

/// Unpacks the package by Debian's own tool, where there is one, and starts what was in it.
fn check_with_dpkg(package: &Path, out: &Path) {
    let root = out.join("root");
    let unpacked = Command::new("dpkg-deb")
        .arg("--raw-extract")
        .arg(package)
        .arg(&root)
        .status();
    let Ok(status) = unpacked else {
        synod_prerequisites::skip("dpkg-deb is not installed");
        return;
    };
    assert!(status.success());
    let version = Command::new(root.join("usr/bin/synod"))
        .arg("--version")
        .output();
    assert!(version.expect("it starts").stdout.starts_with(b"synod "));
    check_services(&root);
}

/// The package has what the acceptance tests install from its sources, and enables no unit.
fn check_services(root: &Path) {
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("../packaging");
    let source = |path: &str| fs::read_to_string(sources.join(path)).expect(path);
    let packaged = |path: &str| fs::read_to_string(root.join(path)).expect(path);
    let count = |path: &str| fs::read_dir(root.join(path)).expect(path).count();
    let services = ["explorer", "miner", "node", "rpc", "validator", "wallet"];
    let mut settings = vec!["environment".to_owned(), "nginx.conf".to_owned()];
    for name in services {
        let unit = source(&format!("systemd/synod-{name}.service"));
        assert_eq!(
            packaged(&format!("usr/lib/systemd/system/synod-{name}.service")),
            unit + &source("systemd/common.conf")
        );
        settings.push(format!("{name}.toml"));
    }
    assert_eq!(count("usr/lib/systemd/system"), services.len());
    assert_eq!(count("etc"), 1);
    for name in settings {
        let path = format!("etc/synod/{name}");
        assert_eq!(packaged(&path), source(&format!("etc/{name}")));
        assert!(packaged("DEBIAN/conffiles").contains(&format!("/{path}\n")));
    }
    for name in ["postinst", "postrm", "prerm"] {
        let script = source(&format!("debian/{name}"));
        assert_eq!(packaged(&format!("DEBIAN/{name}")), script);
    }
    let alerts = source("../docker/prometheus/alerts.yml");
    assert_eq!(packaged("usr/share/synod/alerts.yml"), alerts);
}

fn check_sums(out: &Path, count: usize) {
    let sums = fs::read_to_string(out.join("SHA256SUMS")).expect("there");
    assert_eq!(sums.lines().count(), count);
    for line in sums.lines() {
        let (sum, name) = line.split_once("  ").expect("two columns");
        let digest = Sha256::digest(fs::read(out.join(name)).expect("there"));
        let digest: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(digest, sum, "{name}");
    }
}
