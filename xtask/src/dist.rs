//! `cargo xtask dist`: an archive and a Debian package of all programs, and an archive of `synod`
//! alone, under `target/dist`.
//!
//! The first two hold the same files, laid out as below `/usr`; the package adds the units and settings of
//! `packaging/`. The same programs give the same bytes: the order is sorted, the owner is root, and
//! every time is that of the commit.

mod archive;
mod debian;
mod notices;
mod tree;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::Args;
use flate2::Compression;
use sha2::{Digest, Sha256};

use crate::metadata;

/// The programs that are packaged.
pub const PROGRAMS: [&str; 8] = [
    "synod",
    "synod-explorer",
    "synod-miner",
    "synod-node",
    "synod-rpc",
    "synod-validator",
    "synod-wallet",
    "synod-wallet-cold",
];

/// What the archive `synod-only` holds: the program, and the licences that must accompany it.
const ONLY_SYNOD: [&str; 2] = ["bin/synod", "share/doc"];

/// Options of `cargo xtask dist`.
#[derive(Args)]
pub struct DistArgs {
    /// Cargo profile of the programs; by default `dist`, or `release` with --no-build
    #[arg(long, value_name = "NAME")]
    profile: Option<String>,
    /// Package the programs that were built before
    #[arg(long)]
    no_build: bool,
}

/// What names and dates a release.
pub struct Release {
    /// The version of the package `synod`.
    pub version: String,
    /// The platform that the programs run on, as the compiler names it.
    pub target: String,
    /// The time of every file, in seconds since 1970.
    pub time: u64,
    /// How hard archives are compressed.
    pub compression: Compression,
}

impl Release {
    /// Describes a release of this checkout.
    ///
    /// # Errors
    /// Cargo, the compiler or git fails.
    pub fn of_checkout(compression: Compression) -> Result<Release> {
        let metadata = metadata::load(false)?;
        let packages = metadata["packages"].as_array().into_iter().flatten();
        let mut versions = packages.filter(|it| it["name"] == "synod");
        let version = versions.find_map(|it| it["version"].as_str());
        Ok(Release {
            version: version.context("the package synod has a version")?.into(),
            target: metadata::host()?,
            time: source_time()?,
            compression,
        })
    }
}

/// Builds the programs if need be, packages them, and prints the paths.
///
/// # Errors
/// The build fails, a tool is missing, or the disk refuses.
pub fn run(args: &DistArgs) -> Result<()> {
    let default_profile = if args.no_build { "release" } else { "dist" };
    let profile = args.profile.as_deref().unwrap_or(default_profile);
    if !args.no_build {
        build(profile)?;
    }
    let metadata = metadata::load(false)?;
    let target = metadata["target_directory"].as_str();
    let target = Path::new(target.context("cargo names its target directory")?);
    // Only what is published is worth the time of the best compression.
    let (directory, compression) = match profile {
        "dist" | "release" => (profile, Compression::best()),
        "dev" => ("debug", Compression::fast()),
        other => (other, Compression::fast()),
    };
    let release = Release::of_checkout(compression)?;
    for path in package(&target.join(directory), &target.join("dist"), &release)? {
        println!("{}", path.display());
    }
    Ok(())
}

/// Packages the programs of the directory `programs` into `out`; returns the paths of what it made.
///
/// # Errors
/// A program is missing, a tool fails, or the disk refuses.
pub fn package(programs: &Path, out: &Path, release: &Release) -> Result<Vec<PathBuf>> {
    let root = out.join("tree");
    if root.exists() {
        fs::remove_dir_all(&root)?;
    }
    let usr = root.join("usr");
    tree::build(&usr, programs)?;
    let mut made = vec![
        archive::write("synod", &usr, &[""], out, release)?,
        archive::write("synod-only", &usr, &ONLY_SYNOD, out, release)?,
    ];
    if let Some(architecture) = debian::architecture(&release.target) {
        made.push(debian::write(&root, out, release, architecture)?);
    }
    made.push(write_checksums(out, &made)?);
    fs::remove_dir_all(&root)?;
    Ok(made)
}

/// Builds all programs.
fn build(profile: &str) -> Result<()> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--locked", "--profile"]);
    execute(cargo.arg(profile).current_dir(metadata::root()))
}

/// Runs a command that must succeed; it prints for itself.
fn execute(command: &mut Command) -> Result<()> {
    let name = command.get_program().to_string_lossy().into_owned();
    let status = command.status().with_context(|| name.clone())?;
    ensure!(status.success(), "{name} failed: {status}");
    Ok(())
}

/// The time that stands for the sources: `SOURCE_DATE_EPOCH`, else that of the commit.
fn source_time() -> Result<u64> {
    if let Some(text) = std::env::var_os("SOURCE_DATE_EPOCH") {
        let seconds = text.to_str().and_then(|it| it.parse().ok());
        return seconds.context("SOURCE_DATE_EPOCH is no number of seconds");
    }
    let mut git = Command::new("git");
    git.args(["log", "-1", "--format=%ct"]);
    let output = git.current_dir(metadata::root()).output().context("git")?;
    let text = String::from_utf8(output.stdout)?;
    let seconds = text.trim().parse();
    seconds.context("the sources are no git checkout: set SOURCE_DATE_EPOCH")
}

/// Writes `SHA256SUMS`, which `sha256sum --check` reads.
fn write_checksums(out: &Path, files: &[PathBuf]) -> Result<PathBuf> {
    let mut lines = String::new();
    for path in files {
        let digest = const_hex::encode(Sha256::digest(fs::read(path)?));
        let name = path.file_name().context("a file has a name")?;
        lines += &format!("{digest}  {}\n", name.to_string_lossy());
    }
    let path = out.join("SHA256SUMS");
    fs::write(&path, lines)?;
    Ok(path)
}
