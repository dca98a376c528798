//! The files of a release, laid out as below `/usr`.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use flate2::Compression;
use flate2::write::GzEncoder;

use super::{PROGRAMS, execute, notices};
use crate::metadata;

/// The form is Debian's (DEP-5); it is the file that its packages must have.
const COPYRIGHT: &str = "\
Format: https://www.debian.org/doc/packaging-manuals/copyright-format/1.0/
Upstream-Name: synod

Files: *
Copyright: 2026 The Synod developers
License: MIT or Apache-2.0
 The texts are in LICENSE-MIT and LICENSE-APACHE beside this file, those of everything
 that the programs are linked with in third-party-licences.txt.
";

/// Fills `root` with programs, man pages, completions, alert rules, the changelog and licences.
pub(super) fn build(root: &Path, programs: &Path) -> Result<()> {
    copy_programs(programs, &root.join("bin"))?;
    let share = root.join("share");
    let synod = root.join("bin/synod");
    execute(Command::new(synod).arg("manuals").arg(&share))?;
    compress_pages(&share.join("man/man1"))?;
    fs::create_dir_all(share.join("synod"))?;
    let alerts = metadata::root().join("docker/prometheus/alerts.yml");
    fs::copy(alerts, share.join("synod/alerts.yml")).context("alerts.yml")?;
    write_documents(&share.join("doc/synod"))
}

/// Copies the programs without debug information; names of functions stay for backtraces.
fn copy_programs(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    for name in PROGRAMS {
        let program = from.join(name);
        ensure!(program.is_file(), "{} is not built", program.display());
        // `-S` is --strip-debug, by the name that macOS knows too.
        let mut strip = Command::new("strip");
        execute(strip.arg("-S").arg("-o").arg(to.join(name)).arg(program))?;
    }
    Ok(())
}

/// Compresses each page, as Debian wants them; `man` reads them so everywhere.
fn compress_pages(pages: &Path) -> Result<()> {
    for page in fs::read_dir(pages)? {
        let page = page?.path();
        let mut compressed = page.clone().into_os_string();
        compressed.push(".gz");
        let mut writer = GzEncoder::new(File::create(compressed)?, Compression::best());
        std::io::copy(&mut File::open(&page)?, &mut writer)?;
        writer.finish()?;
        fs::remove_file(page)?;
    }
    Ok(())
}

fn write_documents(directory: &Path) -> Result<()> {
    fs::create_dir_all(directory)?;
    for name in ["CHANGELOG.md", "LICENSE-APACHE", "LICENSE-MIT"] {
        fs::copy(metadata::root().join(name), directory.join(name)).context(name)?;
    }
    fs::write(directory.join("copyright"), COPYRIGHT)?;
    fs::write(directory.join("third-party-licences.txt"), notices::text()?)?;
    Ok(())
}
