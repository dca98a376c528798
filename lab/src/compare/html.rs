//! The comparison as a self-contained HTML page.

use std::fmt::Write as _;

use super::chart::{Chart, Mark};
use super::figures::{milliseconds, notes, parameters, sections, short};
use super::{Column, Comparison, GROWTH_SIZES, Value};

const STYLE: &str = include_str!("page.css");

pub(super) fn render(what: &Comparison, columns: &[Column]) -> String {
    let mut page = format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <title>Consensus engines compared</title>\n<style>\n{STYLE}</style>\n</head>\n<body>\n<main>\n\
         <h1>Consensus engines compared</h1>\n\
         <p>The same payments under each engine of Synod, from <code>synod compare</code>. {}</p>\n",
        code(&parameters(what))
    );
    for (heading, legend, chart) in charts(columns) {
        let _ = write!(
            page,
            "<section>\n<h2>{heading}</h2>\n<p class=\"legend\">{legend}</p>\n<div class=\"plot\" tabindex=\"0\">{}</div>\n</section>\n",
            chart.render()
        );
    }
    page += &table(columns);
    for note in notes() {
        let _ = writeln!(page, "<p class=\"note\">{}</p>", code(&note));
    }
    page + "</main>\n</body>\n</html>\n"
}

fn table(columns: &[Column]) -> String {
    let mut table = "<section>\n<h2>All figures</h2>\n<div class=\"plot\" tabindex=\"0\">\n<table>\n<thead><tr><td></td>".to_owned();
    for column in columns {
        let summary = synod_registry::find(column.engine).map_or("", |it| it.summary);
        let _ = write!(
            table,
            "<th scope=\"col\" title=\"{summary}\">{}</th>",
            column.engine
        );
    }
    table += "</tr></thead>\n";
    for section in sections(columns) {
        let (span, basis) = (columns.len() + 1, section.basis);
        let _ = writeln!(
            table,
            "<tbody>\n<tr><th scope=\"rowgroup\" colspan=\"{span}\">{basis}</th></tr>"
        );
        for row in section.rows {
            let _ = write!(table, "<tr><th scope=\"row\">{}</th>", row.name);
            for cell in row.cells {
                let mut lines = cell.into_iter();
                let _ = write!(table, "<td>{}", lines.next().unwrap_or_default());
                table.extend(lines.map(|it| format!("<small>{it}</small>")));
                table += "</td>";
            }
            table += "</tr>\n";
        }
        table += "</tbody>\n";
    }
    table + "</table>\n</div>\n</section>\n"
}

/// Wraps text between backquotes in `<code>`.
fn code(text: &str) -> String {
    let parts = text.split('`').enumerate();
    let parts = parts.map(|(place, part)| match place % 2 {
        0 => part.to_owned(),
        _ => format!("<code>{part}</code>"),
    });
    parts.collect()
}

fn charts(columns: &[Column]) -> [(&'static str, String, Chart); 4] {
    let [a, b, c, largest] = GROWTH_SIZES;
    let sizes =
        format!("Without idle traffic. Rings: {a}, {b} and {c} nodes. Dot: {largest} nodes.");
    [
        (
            "Payment latency",
            "Ring: in a block. Dot: final. Lines span the median to the 99th percentile."
                .to_owned(),
            chart(
                columns,
                "milliseconds from payment to block and to finality",
                milliseconds,
                &latency,
            ),
        ),
        (
            "Propagation and finality of one block",
            "Since the first node had the block. Ring: a node has it. Dot: it is final for a node."
                .to_owned(),
            chart(
                columns,
                "milliseconds until each node has a block and finalizes it",
                milliseconds,
                &timeline,
            ),
        ),
        (
            "Messages per block",
            sizes.clone(),
            chart(
                columns,
                "messages for a block at four sizes",
                short,
                &|it| growth(it.growth.messages),
            ),
        ),
        (
            "Bytes per block",
            sizes,
            chart(columns, "bytes for a block at four sizes", short, &|it| {
                growth(it.growth.bytes)
            }),
        ),
    ]
}

fn chart(
    columns: &[Column],
    title: &str,
    show: fn(f64) -> String,
    marks: &dyn Fn(&Column) -> Vec<Mark>,
) -> Chart {
    Chart {
        title: title.to_owned(),
        lanes: columns.iter().map(|it| (it.engine, marks(it))).collect(),
        show,
    }
}

fn latency(column: &Column) -> Vec<Mark> {
    let span = |[half, most]: [Value; 2]| Mark::Span(half.median, most.median);
    let (block, settled) = (column.in_block_ms, column.final_ms);
    vec![
        span(block),
        span(settled),
        Mark::Ring(
            block[0].median,
            format!("in a block after {}", milliseconds(block[0].median)),
        ),
        Mark::Dot(
            settled[0].median,
            format!("final after {}", milliseconds(settled[0].median)),
        ),
    ]
}

fn timeline(column: &Column) -> Vec<Mark> {
    let first = column
        .timeline
        .iter()
        .map(|it| it.connected)
        .min()
        .unwrap_or(0);
    // The first node's delay is zero, which a logarithmic axis cannot show.
    let since = |at: u64| (at - first).max(100) as f64 / 1000.0;
    let had = column.timeline.iter().map(|it| {
        let after = since(it.connected);
        Mark::Ring(
            after,
            format!("node {} has it after {}", it.node, milliseconds(after)),
        )
    });
    let settled = column.timeline.iter().filter_map(|it| {
        let after = since(it.final_at?);
        Some(Mark::Dot(
            after,
            format!("final for node {} after {}", it.node, milliseconds(after)),
        ))
    });
    settled.chain(had).collect()
}

fn growth(values: [f64; 4]) -> Vec<Mark> {
    let [smaller @ .., largest] = values;
    let mut marks = vec![Mark::Span(smaller[0], largest)];
    marks.extend(smaller.map(|it| Mark::Ring(it, short(it))));
    marks.push(Mark::Dot(largest, short(largest)));
    marks
}
