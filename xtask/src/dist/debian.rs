//! The Debian package: an `ar` archive of a version, a control archive and the files.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::archive::{Archive, sorted_names};
use super::{PROGRAMS, Release};
use crate::metadata;

/// What the package libc6 brings, with libgcc-s1, on which it depends itself.
const LIBC6: [&str; 7] = [
    "ld-linux",
    "libc.so",
    "libdl.so",
    "libgcc_s.so",
    "libm.so",
    "libpthread.so",
    "librt.so",
];

/// Debian's name for a platform; `None` where it has none.
pub(super) fn architecture(target: &str) -> Option<&'static str> {
    match target {
        "x86_64-unknown-linux-gnu" => Some("amd64"),
        "aarch64-unknown-linux-gnu" => Some("arm64"),
        "riscv64gc-unknown-linux-gnu" => Some("riscv64"),
        _ => None,
    }
}

/// Adds units and settings to `root`, and writes it as `synod_VERSION_ARCHITECTURE.deb`.
pub(super) fn write(
    root: &Path,
    out: &Path,
    release: &Release,
    architecture: &str,
) -> Result<PathBuf> {
    let sources = metadata::root().join("packaging");
    write_units(&sources.join("systemd"), root)?;
    // Debian's zsh looks for site-functions only below /usr/local.
    let zsh = root.join("usr/share/zsh");
    fs::rename(zsh.join("site-functions"), zsh.join("vendor-completions"))?;
    let conffiles = copy_settings(&sources.join("etc"), root)?;
    let description = control_file(root, release, architecture)?;
    let mut control = Archive::new(Vec::new(), release);
    control.add_text("control", 0o644, &description)?;
    control.add_text("conffiles", 0o644, &conffiles)?;
    for name in ["postinst", "postrm", "prerm"] {
        let script = fs::read_to_string(sources.join("debian").join(name)).context(name)?;
        control.add_text(name, 0o755, &script)?;
    }
    let mut files = Archive::new(Vec::new(), release);
    for name in sorted_names(root)? {
        files.add_tree(&root.join(&name), Path::new(&name))?;
    }
    let members = [
        ("debian-binary", b"2.0\n".to_vec()),
        ("control.tar.gz", control.finish()?),
        ("data.tar.gz", files.finish()?),
    ];
    let path = out.join(format!("synod_{}_{architecture}.deb", release.version));
    let mut package = ar::Builder::new(File::create(&path)?);
    for (name, content) in members {
        let mut header = ar::Header::new(name.into(), content.len() as u64);
        header.set_mode(0o100_644);
        header.set_mtime(release.time);
        package.append(&header, &content[..])?;
    }
    Ok(path)
}

/// Writes each unit, followed by the settings that all of them share.
fn write_units(from: &Path, root: &Path) -> Result<()> {
    let to = root.join("usr/lib/systemd/system");
    fs::create_dir_all(&to)?;
    let common = fs::read_to_string(from.join("common.conf"))?;
    for name in sorted_names(from)? {
        let unit = from.join(&name);
        if unit.extension().is_some_and(|it| it == "service") {
            fs::write(to.join(name), fs::read_to_string(unit)? + &common)?;
        }
    }
    Ok(())
}

/// Fills `/etc/synod`. Returns the list `conffiles`, by which dpkg keeps the operator's changes.
fn copy_settings(from: &Path, root: &Path) -> Result<String> {
    let to = root.join("etc/synod");
    fs::create_dir_all(&to)?;
    let mut conffiles = String::new();
    for name in sorted_names(from)? {
        fs::copy(from.join(&name), to.join(&name))?;
        conffiles += &format!("/etc/synod/{}\n", name.to_string_lossy());
    }
    Ok(conffiles)
}

fn control_file(root: &Path, release: &Release, architecture: &str) -> Result<String> {
    let version = &release.version;
    let size = size_of(root)?.div_ceil(1024);
    let libc = libc_version(&root.join("usr/bin"))?;
    Ok(format!(
        "\
Package: synod
Version: {version}
Architecture: {architecture}
Maintainer: Synod maintainers <maintainers@synod.invalid>
Installed-Size: {size}
Depends: libc6 (>= {libc}), passwd
Recommends: ca-certificates
Section: net
Priority: optional
Description: private networks around a ledger in Bitcoin's format
 Node, miner, validator, block explorer and wallets as small REST services, and
 a program that brings up a whole network of them on one machine.
"
    ))
}

/// The size of all files, in bytes.
fn size_of(path: &Path) -> Result<u64> {
    if !path.is_dir() {
        return Ok(fs::metadata(path)?.len());
    }
    let sizes = fs::read_dir(path)?.map(|entry| size_of(&entry?.path()));
    sizes.sum()
}

/// The lowest version of the C library that has all that the programs ask for.
///
/// # Errors
/// A program needs a library that is not in the package libc6.
fn libc_version(programs: &Path) -> Result<String> {
    let mut lowest = Vec::new();
    for name in PROGRAMS {
        let mut objdump = Command::new("objdump");
        let output = objdump.arg("-p").arg(programs.join(name)).output();
        let output = output.context("objdump")?;
        ensure!(output.status.success(), "objdump does not read {name}");
        let text = String::from_utf8_lossy(&output.stdout);
        let mut words = text.split_whitespace();
        while let Some(word) = words.next() {
            if word == "NEEDED" {
                let library = words.next().unwrap_or_default();
                let is_there = LIBC6.iter().any(|it| library.starts_with(it));
                ensure!(
                    is_there,
                    "{name} needs {library}, which libc6 does not have"
                );
            } else if let Some(version) = word.strip_prefix("GLIBC_") {
                lowest = lowest.max(version_parts(version));
            }
        }
    }
    let parts: Vec<String> = lowest.iter().map(u32::to_string).collect();
    Ok(parts.join("."))
}

/// Reads `2.34`; what is no number, as in `GLIBC_PRIVATE`, counts as nothing.
fn version_parts(version: &str) -> Vec<u32> {
    version.split('.').map_while(|it| it.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_by_their_numbers() {
        assert!(version_parts("2.34") > version_parts("2.4"));
        assert!(version_parts("2.2.5") > version_parts("2.2"));
        assert!(version_parts("PRIVATE") < version_parts("2.2"));
    }
}
