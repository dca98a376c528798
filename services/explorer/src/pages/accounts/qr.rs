//! Addresses as QR codes.

use askama::Template;
use qrcode::{Color, QrCode};

use crate::pages::frame::html::Html;
use crate::texts::Texts;

/// A QR code as one path.
#[derive(Template)]
#[template(path = "_qr.html")]
struct QrDrawing {
    side: usize,
    label: &'static str,
    path: String,
}

/// Draws the QR code of an address.
pub(crate) fn qr(address: &str, t: &Texts) -> Html {
    /// Modules of quiet zone on each side (ISO 18004).
    const QUIET: usize = 4;
    // Upper case makes a smaller code of a bech32 address, which is the same in either case.
    let content = if address.starts_with("bcrt1") {
        address.to_uppercase()
    } else {
        address.to_owned()
    };
    let Ok(code) = QrCode::new(content.as_bytes()) else {
        return Html::default();
    };
    let side = code.width();
    let mut path = String::new();
    for (i, color) in code.to_colors().into_iter().enumerate() {
        if color == Color::Dark {
            path.push_str(&format!(
                "M{} {}h1v1h-1z",
                i % side + QUIET,
                i / side + QUIET
            ));
        }
    }
    Html::of(&QrDrawing {
        side: side + 2 * QUIET,
        label: t.qr_label,
        path,
    })
}
