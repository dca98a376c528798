//! Import of a block file, compared with verifying its signatures and nothing else.

use anyhow::{Context as _, Result, ensure};
use synod_fixtures::Kind;

use super::Workload;
use crate::programs::{Programs, cores, scratch};
use crate::signatures;
use crate::stats::Table;

pub(super) const METHOD: &str = "`synod-node import` on all cores, every signature verified, until all blocks and undo data are synced to disk.\n\
    For comparison, a separate run on the same cores only parses and batch-verifies the same signatures.";

pub(super) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    for (row, kind) in [("P2WPKH", Kind::P2wpkh), ("P2TR", Kind::P2tr)] {
        let file = workload.chain(kind)?;
        let report = programs.import(&file, scratch()?.path())?;
        let is_complete = report["height"] == workload.size.plan.blocks();
        ensure!(is_complete, "the import is incomplete: {report}");
        let field = |name| {
            report[name]
                .as_f64()
                .with_context(|| format!("no {name} in {report}"))
        };
        let rate = field("inputs_per_second")?;
        let alone = signatures::per_second(&file, cores())?;
        table.add(row, "inputs/s", rate);
        table.add(row, "signatures alone, inputs/s", alone);
        table.add(row, "peak memory, MB", field("peak_rss_bytes")? / 1e6);
    }
    Ok(())
}
