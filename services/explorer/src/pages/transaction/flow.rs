//! The flow of value through a transaction, as an SVG.

use askama::Template;
use synod_explorer_index::explore::TxView;
use synod_explorer_index::text;

use crate::pages::frame::html::{self, Html};
use crate::texts::Texts;

/// Bands of inputs, and of outputs; what is more is one band.
const MAX_BANDS: usize = 8;
const WIDTH: f64 = 640.0;
/// Heights in pixels: of all value together, of the gap between two bands, of the thinnest band, and of a label.
const BODY: f64 = 36.0;
const GAP: f64 = 3.0;
const LEAST: f64 = 1.5;
const LINE: f64 = 14.0;

/// A band: its share and what it is.
struct Band {
    sat: i64,
    class: &'static str,
    label: String,
}

/// A band as it is drawn.
struct Curve {
    class: &'static str,
    width: String,
    path: String,
    /// The height of its outer end, where the label is.
    edge: String,
    label: String,
    amount: String,
}

/// The whole drawing.
#[derive(Template)]
#[template(path = "_flow.html")]
struct Flow {
    height: String,
    label: &'static str,
    left_width: usize,
    right_width: usize,
    left: Vec<Curve>,
    right: Vec<Curve>,
}

/// The width of the longest label of a side, in the width of a digit.
fn label_width(curves: &[Curve]) -> usize {
    let width = |text: &str| -> usize {
        text.chars()
            .map(|it| if it >= '\u{2e80}' { 2 } else { 1 })
            .sum()
    };
    let labels = curves.iter().map(|it| width(&it.label) + width(&it.amount));
    labels.max().unwrap_or(0) + 1
}

/// Draws a transaction; nothing where it has no value to show.
pub(crate) fn draw(view: &TxView, t: &Texts) -> Html {
    let is_coinbase = view.transaction.is_coinbase();
    let left = if is_coinbase {
        let label = t.explain.flow_new.to_owned();
        vec![Band::of(view.output_sat(), "new", label)]
    } else {
        let spent = view.prevouts.iter().enumerate();
        let spent = spent.filter_map(|(index, it)| Some((index, it.as_ref()?.value.sat())));
        bands(&Vec::from_iter(spent), "in")
    };
    let paid = view.transaction.outputs().iter().map(|it| it.value.sat());
    let mut right = bands(&Vec::from_iter(paid.enumerate()), "out");
    if !is_coinbase && view.fee_sat > 0 {
        right.push(Band::of(view.fee_sat, "fee", t.fee.to_owned()));
    }
    let sum = |bands: &[Band]| bands.iter().map(|band| band.sat).sum::<i64>();
    let total = sum(&left).max(sum(&right));
    if left.is_empty() || right.is_empty() || total <= 1 {
        return Html::default();
    }
    let height = extent(&left, total).max(extent(&right, total)).ceil();
    let (left, right) = (
        side(&left, total, height, true),
        side(&right, total, height, false),
    );
    Html::of(&Flow {
        height: format!("{height:.0}"),
        label: t.flow,
        left_width: label_width(&left),
        right_width: label_width(&right),
        left,
        right,
    })
}

impl Band {
    fn of(sat: i64, class: &'static str, label: String) -> Self {
        Self { sat, class, label }
    }

    fn thickness(&self, total: i64) -> f64 {
        (self.sat as f64 / total as f64 * BODY).max(LEAST)
    }

    /// Returns the height that the band and its label take at the edge.
    fn slot(&self, total: i64) -> f64 {
        self.thickness(total).max(LINE) + GAP
    }
}

/// Makes a band of each numbered amount, and one of those that the drawing does not hold.
fn bands(amounts: &[(usize, i64)], class: &'static str) -> Vec<Band> {
    let single = match amounts.len() {
        count @ ..=MAX_BANDS => count,
        _ => MAX_BANDS - 1,
    };
    let (single, rest) = amounts.split_at(single);
    let bands = single.iter();
    let mut bands = Vec::from_iter(bands.map(|(i, sat)| Band::of(*sat, class, format!("#{i}"))));
    if let [(first, _), .., (last, _)] = rest {
        let sat = rest.iter().map(|(_, sat)| sat).sum();
        bands.push(Band::of(sat, class, format!("#{first}–{last}")));
    }
    bands
}

fn extent(bands: &[Band], total: i64) -> f64 {
    bands.iter().map(|band| band.slot(total)).sum()
}

/// Draws the bands of one side, from the outer edge to the middle.
fn side(bands: &[Band], total: i64, height: f64, is_left: bool) -> Vec<Curve> {
    let inner = WIDTH / 2.0;
    let (outer, bend, back) = if is_left {
        (0.0, 150.0, inner - 90.0)
    } else {
        (WIDTH, WIDTH - 150.0, inner + 90.0)
    };
    let mut at_edge = (height - extent(bands, total)) / 2.0;
    let mut at_middle = (height - BODY) / 2.0;
    let curves = bands.iter().map(|band| {
        let (width, slot) = (band.thickness(total), band.slot(total));
        let (edge, middle) = (at_edge + slot / 2.0, at_middle + width / 2.0);
        at_edge += slot;
        at_middle += band.sat as f64 / total as f64 * BODY;
        let coins = text::coins(band.sat);
        let coins = coins.trim_end_matches('0').trim_end_matches('.');
        Curve {
            class: band.class,
            width: format!("{width:.2}"),
            path: format!(
                "M{outer} {edge:.2} C{bend} {edge:.2} {back} {middle:.2} {inner} {middle:.2}"
            ),
            edge: format!("{edge:.2}"),
            label: band.label.clone(),
            amount: format!("{coins} {}", html::unit()),
        }
    });
    curves.collect()
}
