//! Lines over time, as SVG. The numbers are in a table beside them.

use askama::Template;
use synod_explorer_index::text::{utc_time, whole};

use crate::pages::frame::html::Html;
use crate::texts::Texts;

const WIDTH: f64 = 600.0;
const HEIGHT: f64 = 120.0;
/// The most tooltips of a chart; more would only make the page larger.
const MAX_TOOLTIPS: usize = 100;
/// The most intervals between the ticks of an axis.
const MAX_INTERVALS: u32 = 5;
const DAY_S: i64 = 86_400;
/// The round distances of ticks below a day.
const TIME_STEPS_S: [i64; 17] = [
    1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200,
];

/// A label of the time axis.
struct TimeTick {
    percent: f64,
    text: String,
}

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
    /// The y coordinate of the highest tick. The greatest value is at 2, and zero at 118.
    top: f64,
    /// The y coordinates and labels of the value axis, from the top.
    ticks: Vec<(f64, String)>,
    times: Vec<TimeTick>,
}

/// Draws values at timestamps in Unix seconds, the oldest first; nothing where there are no two. `text` formats a
/// value with its unit.
pub(crate) fn line(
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
    let scale = (HEIGHT - 4.0) / if most > 0.0 { most } else { 1.0 };
    let step = round_step(most);
    let ticks: Vec<_> = (0..=whole((most / step).ceil()).max(1))
        .rev()
        .map(|index| index as f64 * step)
        .map(|value| (HEIGHT - 2.0 - value * scale, text(value)))
        .collect();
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
        area: format!("{line}V{}H0Z", HEIGHT - 2.0),
        line,
        tooltips: tooltips(values, label),
        top: ticks[0].0,
        ticks,
        times: time_ticks(*begin, *end),
    })
}

/// Returns the distance of ticks: a whole number that is 1, 2 or 5 times a power of ten.
fn round_step(span: f64) -> f64 {
    let least = (span / f64::from(MAX_INTERVALS)).max(1.0);
    let power = 10_f64.powf(least.log10().floor());
    [1.0, 2.0, 5.0]
        .into_iter()
        .find(|factor| factor * power >= least)
        .unwrap_or(10.0)
        * power
}

/// Labels round times, as precisely as their distance needs.
fn time_ticks(begin: i64, end: i64) -> Vec<TimeTick> {
    let span = end - begin;
    let step = TIME_STEPS_S
        .into_iter()
        .find(|step| step * i64::from(MAX_INTERVALS) >= span)
        .unwrap_or_else(|| round_step(span as f64 / DAY_S as f64) as i64 * DAY_S);
    // Parts of `2026-11-21 10:00:00`.
    let part = match step {
        ..60 => 11..19,
        60..10_800 => 11..16,
        10_800..DAY_S => 5..16,
        _ => 0..10,
    };
    ((begin + step - 1) / step..=end / step)
        .map(|index| TimeTick {
            percent: (index * step - begin) as f64 * 100.0 / span as f64,
            text: utc_time(index * step)[part.clone()].to_owned(),
        })
        .collect()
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
    use super::*;
    use crate::texts::Language;

    #[test]
    fn ticks_are_round() {
        let t = Language::English.texts();
        let chart = line("Size", &[(1000, 3.0), (9000, 921.0)], t, |value| {
            format!("{value} tx")
        })
        .to_string();
        assert!(
            chart.contains("<span>1000 tx</span><span>800 tx</span>"),
            "{chart}"
        );
        let times: Vec<_> = time_ticks(1000, 9000)
            .into_iter()
            .map(|tick| tick.text)
            .collect();
        assert_eq!(times, ["00:30", "01:00", "01:30", "02:00", "02:30"]);
        assert_eq!(
            [0.0, 0.3, 5.0, 6.0, 251.0].map(round_step).map(whole),
            [1, 1, 1, 2, 100]
        );
    }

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
