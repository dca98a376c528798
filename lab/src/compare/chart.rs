//! Plots as SVG: one lane for each engine over a logarithmic axis.

use std::fmt::Write as _;

/// The horizontal bounds and the height of the lanes, in SVG units.
const LEFT: f64 = 64.0;
const RIGHT: f64 = 690.0;
const LANE: f64 = 26.0;
const TOP: f64 = 12.0;

/// What is drawn in a lane.
pub(super) enum Mark {
    /// A line between two values.
    Span(f64, f64),
    /// A ring: the first kind of value.
    Ring(f64, String),
    /// A filled dot: the second kind.
    Dot(f64, String),
}

/// A plot.
pub(super) struct Chart {
    /// The text alternative for screen readers.
    pub(super) title: String,
    pub(super) lanes: Vec<(&'static str, Vec<Mark>)>,
    pub(super) show: fn(f64) -> String,
}

impl Mark {
    fn values(&self) -> Vec<f64> {
        match self {
            Self::Span(from, to) => vec![*from, *to],
            Self::Ring(at, _) | Self::Dot(at, _) => vec![*at],
        }
    }
}

impl Chart {
    pub(super) fn render(&self) -> String {
        let marks = self.lanes.iter().flat_map(|(_, marks)| marks);
        let values: Vec<f64> = marks
            .flat_map(Mark::values)
            .filter(|it| *it > 0.0)
            .collect();
        let least = values
            .iter()
            .copied()
            .fold(f64::INFINITY, f64::min)
            .log10()
            .floor();
        let most = values
            .iter()
            .copied()
            .fold(f64::MIN_POSITIVE, f64::max)
            .log10()
            .ceil();
        let (least, most) = if least.is_finite() {
            (least, most.max(least + 1.0))
        } else {
            (0.0, 1.0)
        };
        let place = |value: f64| {
            let share = (value.max(1e-9).log10() - least) / (most - least);
            LEFT + share.clamp(0.0, 1.0) * (RIGHT - LEFT)
        };
        let bottom = TOP + self.lanes.len() as f64 * LANE;
        let mut svg = format!(
            "<svg viewBox=\"0 0 720 {:.0}\" role=\"img\" aria-label=\"{}\">",
            bottom + 24.0,
            self.title
        );
        let mut tick = least;
        while tick <= most {
            let (x, label) = (place(10_f64.powf(tick)), (self.show)(10_f64.powf(tick)));
            let _ = write!(
                svg,
                "<line class=\"grid\" x1=\"{x:.1}\" x2=\"{x:.1}\" y1=\"{TOP}\" y2=\"{bottom}\"/>\
                 <text x=\"{x:.1}\" y=\"{:.0}\" text-anchor=\"middle\">{label}</text>",
                bottom + 16.0
            );
            tick += 1.0;
        }
        for (number, (name, marks)) in self.lanes.iter().enumerate() {
            let y = TOP + (number as f64 + 0.5) * LANE;
            let _ = write!(svg, "<text x=\"0\" y=\"{:.1}\">{name}</text>", y + 4.0);
            for mark in marks {
                svg += &draw(mark, y, &place);
            }
        }
        svg + "</svg>"
    }
}

fn draw(mark: &Mark, y: f64, place: &dyn Fn(f64) -> f64) -> String {
    match mark {
        Mark::Span(from, to) => {
            let (from, to) = (place(*from), place(*to));
            format!(
                "<line class=\"span\" x1=\"{from:.1}\" x2=\"{to:.1}\" y1=\"{y:.1}\" y2=\"{y:.1}\"/>"
            )
        }
        Mark::Ring(at, title) => dot("ring", place(*at), y, title),
        Mark::Dot(at, title) => dot("dot", place(*at), y, title),
    }
}

fn dot(class: &str, x: f64, y: f64, title: &str) -> String {
    format!(
        "<circle class=\"{class}\" cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"5\"><title>{title}</title></circle>"
    )
}
