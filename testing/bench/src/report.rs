//! Results as Markdown.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};

use crate::benchmarks::{Benchmark, Size};
use crate::programs::{Programs, cores, proc_field};
use crate::stats::{Table, grouped};

/// The markers around the generated part of a page.
const BEGIN: &str = "<!-- begin synod-bench report -->";
const END: &str = "<!-- end synod-bench report -->";

/// Describes the machine, the programs and the method.
pub(crate) fn introduction(programs: &[Programs], size: &Size) -> Result<String> {
    let cpu = |name| proc_field("/proc/cpuinfo", name).unwrap_or_else(|_| "unknown".to_owned());
    let versions = programs.iter().map(Programs::version);
    let versions = versions.collect::<Result<Vec<_>>>()?.join(" (before) and ");
    let load = fs::read_to_string("/proc/loadavg").context("synod-bench needs Linux's /proc")?;
    let warning = if cfg!(debug_assertions) {
        "**Measured by a debug build of synod-bench.** "
    } else {
        ""
    };
    Ok(format!(
        "{warning}Machine: {} (family {}, model {}), {} cores shared with the load generator, load average {} at the start.\n\
         Programs: {versions}. Chain: {} blocks with {} signed inputs; a full block has {} payments.\n\
         Rounds: {}. Each figure is their median, with the range in parentheses; a table without ranges is from one round.\n",
        cpu("model name"),
        cpu("cpu family"),
        cpu("model"),
        cores(),
        load.split(' ').next().unwrap_or_default(),
        grouped(size.plan.blocks()),
        grouped(size.plan.inputs()),
        grouped(size.plan.payments_per_block),
        size.rounds,
    ))
}

/// Formats the results of a benchmark: one table, or a comparison of two.
pub(crate) fn section(benchmark: Benchmark, tables: &[Table]) -> String {
    let (title, method) = benchmark.description();
    let body = match tables {
        [before, after] => comparison(before, after),
        _ => tables.iter().map(grid).collect(),
    };
    format!("\n### {title}\n\n{method}\n\n{body}")
}

fn grid(table: &Table) -> String {
    let rows = distinct(table.0.iter().map(|it| it.row.as_str()));
    let columns = distinct(table.0.iter().map(|it| it.column));
    let mut text = format!(
        "| | {} |\n|---|{}\n",
        columns.join(" | "),
        "---|".repeat(columns.len())
    );
    for row in rows {
        let cells = columns.iter().map(|column| table.get(row, column));
        let cells = Vec::from_iter(cells.map(|it| it.map(ToString::to_string).unwrap_or_default()));
        text += &format!("| {row} | {} |\n", cells.join(" | "));
    }
    text
}

fn comparison(before: &Table, after: &Table) -> String {
    let mut text = "| | before | after | after / before |\n|---|---|---|---|\n".to_owned();
    for figure in &after.0 {
        let (row, column, new) = (&figure.row, figure.column, &figure.samples);
        if let Some(old) = before.get(row, column) {
            let ratio = Some(new.median() / old.median()).filter(|it| it.is_finite());
            let ratio = ratio.map(|it| format!("{it:.2}")).unwrap_or_default();
            text += &format!("| {row}: {column} | {old} | {new} | {ratio} |\n");
        } else {
            text += &format!("| {row}: {column} | | {new} | |\n");
        }
    }
    text
}

fn distinct<'a>(names: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut seen = Vec::new();
    for name in names {
        if !seen.contains(&name) {
            seen.push(name);
        }
    }
    seen
}

/// Replaces the generated part of a page; without `results`, only checks that it has one.
pub(crate) fn update_page(path: &Path, results: Option<&str>) -> Result<()> {
    let name = path.display();
    let page = fs::read_to_string(path).with_context(|| format!("cannot read {name}"))?;
    let missing = || format!("{name} has no generated part; add the lines {BEGIN} and {END}");
    let (head, rest) = page.split_once(BEGIN).with_context(missing)?;
    let (_, tail) = rest.split_once(END).with_context(missing)?;
    let Some(results) = results else {
        return Ok(());
    };
    fs::write(path, format!("{head}{BEGIN}\n\n{results}\n{END}{tail}"))
        .with_context(|| format!("cannot write {name}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comparison_divides_the_median_after_by_the_median_before() {
        let tables = [[100.0, 400.0, 200.0], [300.0, 900.0, 100.0]].map(|values| {
            let mut table = Table::default();
            values
                .iter()
                .for_each(|it| table.add("P2TR", "inputs/s", *it));
            table
        });
        let row = "| P2TR: inputs/s | 200 (100–400) | 300 (100–900) | 1.50 |\n";
        assert!(section(Benchmark::Import, &tables).ends_with(row));
    }
}
