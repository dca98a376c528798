//! Memory, startup time and disk use on a long chain of final blocks.

use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use synod_node_core::{BlockTemplate, EXTRA_NONCE_BYTES, FoundWork, TemplateParts};
use synod_primitives::{Height, hex};
use synod_seal::{Mode, Seal, Sections, Slot};
use synod_testkit::{Author, Payer, SealedSpec, Signer, member_key, open_in_memory};
use tempfile::NamedTempFile;

use super::Workload;
use crate::chain;
use crate::http::Call;
use crate::programs::{Port, Programs, Service, disk_mb, output, peak_memory_mb, scratch, stop};
use crate::stats::{Table, elapsed_ms, grouped};

pub(super) const METHOD: &str = "Empty raft blocks without certificates are imported into a node and indexed by an explorer; that is the build. Both are then restarted.\n\
    Memory is the resident peak after the restart and 1,000 reads of blocks across the chain. A wallet without coins syncs once, is restarted and reads its balance.";

/// The seed of the only member's key.
const MEMBER: u8 = 1;
/// The most blocks that are read after the restart.
const READS: u32 = 1_000;

pub(super) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    let spec = SealedSpec {
        engine: "raft",
        rules: String::new(),
        settings: format!("members = [\"{}\"]", hex::encode(member_key(MEMBER).0)),
        time: 1_700_000_000,
        blocks: 3,
        bonds: Vec::new(),
    };
    let spec_file = workload.folder.path().join("final.toml");
    fs::write(&spec_file, spec.text())?;
    for &blocks in &workload.size.final_blocks {
        let file = workload.folder.path().join(format!("final-{blocks}.dat"));
        if !file.exists() {
            write_chain(&spec, blocks, &file)?;
        }
        let data = scratch()?;
        let mut run = Run {
            programs,
            table,
            blocks,
        };
        let node = run.node(&spec_file, &file, data.path())?;
        let index = scratch()?;
        let explorer = run.explorer(&node, index.path())?;
        run.wallet(&explorer, scratch()?.path())?;
    }
    Ok(())
}

/// Writes a chain at the cost of one signature per block.
fn write_chain(spec: &SealedSpec, blocks: u32, path: &Path) -> Result<()> {
    let mut writer = chain::create(path)?;
    let author = Author::new(spec.spec(), &[]);
    let mut node = open_in_memory(&author.spec, 0);
    for block in author.bootstrap(&mut node) {
        writer.write(block.raw())?;
    }
    let (signer, chain_id) = (Signer::new(MEMBER), author.spec.chain_id().0);
    let payout = Payer::new().script();
    let empty = node.template(payout.clone(), 0);
    let mut parent = empty.previous_block_hash;
    for height in (empty.height.0..=blocks).map(Height) {
        let time = spec.time + height.0;
        let template = BlockTemplate::new(TemplateParts {
            height,
            previous_block_hash: parent,
            bits: empty.bits,
            time,
            min_time: time,
            fixed_time: None,
            subsidy: node.chain().rules().subsidy(height),
            payout: payout.clone(),
            fixed_outputs: Vec::new(),
            chain_id: None,
            has_witness_commitment: true,
            chosen: empty.chosen.clone(),
        });
        let unsealed = template.assemble(&FoundWork {
            extra_nonce: [0; EXTRA_NONCE_BYTES],
            time,
            nonce: 0,
            version: None,
        });
        let block = signer.seal(&unsealed, &unsigned_seal(&signer), &chain_id);
        writer.write(block.raw())?;
        parent = block.hash();
    }
    Ok(writer.finish()?.flush()?)
}

fn unsigned_seal(signer: &Signer) -> Seal {
    Seal {
        mode: Mode::Raft,
        slot: Slot(1),
        round: 0,
        previously_sealed: Height::GENESIS,
        prevoted: Height::GENESIS,
        reveal: [0; 32],
        key: signer.public(),
        signature: [0; 64],
        sections: Sections::default(),
    }
}

/// The measurements on one chain.
struct Run<'a> {
    programs: &'a Programs,
    table: &'a mut Table,
    blocks: u32,
}

impl Run<'_> {
    fn node(&mut self, spec: &Path, file: &Path, data: &Path) -> Result<Service> {
        let programs = self.programs;
        let command = |name: &str| {
            let mut command = programs.command("synod-node");
            command.args(["--log", "warn", name, "--network"]).arg(spec);
            command.arg("--data").arg(data);
            command
        };
        let started = Instant::now();
        let report: Value =
            serde_json::from_str(&output(command("import").arg("--json").arg(file))?)?;
        let peak = report["peak_rss_bytes"]
            .as_f64()
            .context("the report has no peak_rss_bytes")?;
        // The first start after an import builds the transaction index.
        let first = Service::start(&mut command("run"), Port::reserve()?)?;
        self.record_build("node", first, started, peak / 1e6, data)?;
        let node = Service::start(&mut command("run"), Port::reserve()?)?;
        let status = node.client()?.get_json("/v1/chain")?;
        ensure!(
            status["finalized"]["height"] == self.blocks,
            "not all blocks are final: {status}"
        );
        self.record_restart("node", &node, "/v1/blocks/at")?;
        Ok(node)
    }

    fn explorer(&mut self, node: &Service, data: &Path) -> Result<Service> {
        let (programs, blocks) = (self.programs, self.blocks);
        let start = || {
            let mut command = programs.command("synod-explorer");
            command.args(["--log", "warn", "--esplora-listen", "127.0.0.1:0", "--node"]);
            command.arg(node.port.url()).arg("--data").arg(data);
            Service::start(&mut command, Port::reserve()?)
        };
        let started = Instant::now();
        let first = start()?;
        first
            .client()?
            .wait_for("/api/blocks/tip/height", |height| *height == blocks)?;
        self.record_build("explorer", first, started, 0.0, data)?;
        let explorer = start()?;
        self.record_restart("explorer", &explorer, "/api/blocks")?;
        Ok(explorer)
    }

    fn wallet(&mut self, explorer: &Service, data: &Path) -> Result<()> {
        let (programs, url) = (self.programs, format!("{}/api", explorer.port.url()));
        let command = || {
            let mut command = programs.command("synod-wallet");
            command.args(["--explorer", &url, "--dir"]).arg(data);
            command
        };
        let mut password = NamedTempFile::new()?;
        password.write_all(b"only for the benchmark")?;
        output(
            command()
                .args(["create", "shop", "--yes", "--password-file"])
                .arg(password.path()),
        )?;
        let start = || -> Result<Service> {
            let wallet =
                Service::start(command().args(["serve", "--log", "warn"]), Port::reserve()?)?;
            let token = fs::read_to_string(data.join("wallet.token"))?;
            let balance = Call::get("/v1/wallets/shop/balance");
            wallet
                .client()?
                .send(&balance.authorized(&format!("Bearer {}", token.trim()))?)?;
            Ok(wallet)
        };
        let started = Instant::now();
        self.record_build("wallet", start()?, started, 0.0, data)?;
        let restarted = Instant::now();
        let wallet = start()?;
        self.add("wallet", "start to ready, ms", elapsed_ms(restarted));
        self.add("wallet", "memory, MB", peak_memory_mb(&wallet.process)?);
        Ok(())
    }

    /// Stops a service that has built its database, and records what that took.
    fn record_build(
        &mut self,
        name: &str,
        service: Service,
        started: Instant,
        earlier_peak_mb: f64,
        data: &Path,
    ) -> Result<()> {
        let peak = peak_memory_mb(&service.process)?.max(earlier_peak_mb);
        stop(service.process)?;
        self.add(name, "build, s", started.elapsed().as_secs_f64());
        self.add(name, "peak memory of the build, MB", peak);
        self.add(name, "disk, MB", disk_mb(data)?);
        Ok(())
    }

    fn record_restart(&mut self, name: &str, service: &Service, route: &str) -> Result<()> {
        let mut client = service.client()?;
        for height in (0..self.blocks).step_by(self.blocks.div_ceil(READS) as usize) {
            client.send(&Call::get(&format!("{route}/{height}")))?;
        }
        self.add(name, "start to ready, ms", service.ready_ms);
        self.add(name, "memory, MB", peak_memory_mb(&service.process)?);
        Ok(())
    }

    fn add(&mut self, name: &str, column: &'static str, value: f64) {
        self.table.add(
            &format!("{name}, {} blocks", grouped(self.blocks)),
            column,
            value,
        );
    }
}
