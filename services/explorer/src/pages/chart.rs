//! Lines over time, as SVG. The numbers are in a table beside them.

use askama::Template;
use synod_explorer_index::text::{utc_time, whole};

use super::html::Html;
use super::texts::Texts;

const WIDTH: f64 = 600.0;
const HEIGHT: f64 = 120.0;
/// The most tooltips of a chart; more would only make the page larger.
const MAX_TOOLTIPS: usize = 40;

/// A vertical band that shows one value when the pointer is over it.
struct Tooltip {
    x: u64,
    width: u64,
    text: String,
}

/// A chart of one number over time.
#[derive(Template)]
#[template(path = "_chart.html")]
struct Chart<'a> {
    t: &'a Texts,
    title: &'a str,
    /// The last value, and the greatest one.
    latest: String,
    most: String,
    /// The line, and the line closed to an area.
    line: String,
    area: String,
    tooltips: Vec<Tooltip>,
    /// The labels of the value axis below the greatest value, and those of the time axis.
    half: String,
    zero: String,
    times: [String; 3],
}

/// Draws values at timestamps in Unix seconds, the oldest first; nothing where there are no two. `text` formats a
/// value with its unit.
pub(super) fn line(
    title: &str,
    values: &[(i64, f64)],
    t: &Texts,
    text: impl Fn(f64) -> String,
) -> Html {
    let ([(begin, _), ..], [.., (end, latest)]) = (values, values) else {
        return Html::default();
    };
    if begin == end {
        return Html::default();
    }
    let most = values.iter().map(|(_, value)| *value).fold(0.0, f64::max);
    let scale = if most > 0.0 {
        (HEIGHT - 4.0) / most
    } else {
        0.0
    };
    let x = |time: i64| (time - begin) as f64 / (end - begin) as f64 * WIDTH;
    let point =
        |(time, value): &(i64, f64)| format!("{:.0} {:.0}", x(*time), HEIGHT - 2.0 - value * scale);
    let label =
        |(time, value): &(i64, f64)| (x(*time), format!("{} · {}", text(*value), utc_time(*time)));
    let points: Vec<String> = values.iter().map(point).collect();
    let line = format!("M{}", points.join("L"));
    Html::of(&Chart {
        t,
        title,
        latest: text(*latest),
        most: text(most),
        area: format!("{line}V{HEIGHT}H0Z"),
        line,
        tooltips: tooltips(values, label),
        half: text(most / 2.0),
        zero: text(0.0),
        times: time_labels(*begin, *end),
    })
}

/// Labels the start, middle and end of the time axis, as precisely as its length needs.
fn time_labels(begin: i64, end: i64) -> [String; 3] {
    // Parts of `2026-11-21 10:00:00`.
    let part = match end - begin {
        ..3600 => 11..19,
        3600..604_800 => 5..16,
        _ => 0..10,
    };
    [begin, begin.midpoint(end), end].map(|time| utc_time(time)[part.clone()].to_owned())
}

/// Gives the greatest of each group of values the band that is nearest to it, so that every peak has a tooltip.
fn tooltips(values: &[(i64, f64)], label: impl Fn(&(i64, f64)) -> (f64, String)) -> Vec<Tooltip> {
    let step = values.len().div_ceil(MAX_TOOLTIPS).max(1);
    let mut chosen = values
        .rchunks(step)
        .filter_map(|group| group.iter().max_by(|a, b| a.1.total_cmp(&b.1)))
        .map(label)
        .peekable();
    let (mut tooltips, mut right) = (Vec::new(), whole(WIDTH));
    while let Some((x, text)) = chosen.next() {
        // Block timestamps may go backward.
        let left = chosen
            .peek()
            .map_or(0, |(next, _)| whole(x.midpoint(*next)))
            .min(right);
        let width = right - left;
        tooltips.push(Tooltip {
            x: left,
            width,
            text,
        });
        right = left;
    }
    tooltips
}

#[cfg(test)]
mod tests {
    use super::super::texts::Language;
    use super::*;

    #[test]
    fn a_line_chart_needs_at_least_two_values() {
        let t = Language::English.texts();
        let draw = |values: &[(i64, f64)]| {
            line("Size", values, t, |value| format!("{value} B")).to_string()
        };
        assert!(draw(&[]).is_empty() && draw(&[(1, 5.0)]).is_empty());
        let flat = draw(&[(0, 0.0), (60, 0.0)]);
        assert!(
            flat.contains("M0 118L600 118") && !flat.contains("NaN"),
            "{flat}"
        );
        let rising = draw(&[(0, 0.0), (60, 10.0)]);
        assert!(
            rising.contains("M0 118L600 2") && rising.contains("10 B"),
            "{rising}"
        );
        let last = r#"<rect x="300" width="300" height="120"><title>10 B · 1970-01-01 00:01"#;
        assert!(rising.contains(last), "{rising}");
        let many: Vec<_> = (0..1000).map(|it| (it, 1.0)).collect();
        assert_eq!(draw(&many).matches("<rect").count(), MAX_TOOLTIPS);
    }
}
