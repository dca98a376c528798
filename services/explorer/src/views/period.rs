//! The time periods of charts and rankings.

use serde::Deserialize;
use synod_service::ApiError;
use utoipa::IntoParams;

const DAY: u32 = 86_400;

/// The time periods that are offered. From `24h` on they have the names of mempool.space's API.
pub(crate) const PERIODS: [Period; 7] = [
    Period::new("15min", "15 min", Some(900)),
    Period::new("2h", "2 h", Some(7200)),
    Period::new("24h", "24 h", Some(DAY)),
    Period::new("1w", "7 d", Some(7 * DAY)),
    Period::new("1m", "30 d", Some(30 * DAY)),
    Period::new("1y", "1 y", Some(365 * DAY)),
    ALL,
];

const ALL: Period = Period::new("all", "", None);

#[derive(Clone, Copy)]
pub(crate) struct Period {
    pub(crate) name: &'static str,
    pub(crate) label: &'static str,
    /// `None` for the whole chain.
    pub(crate) seconds: Option<u32>,
}

impl Period {
    const fn new(name: &'static str, label: &'static str, seconds: Option<u32>) -> Self {
        Self {
            name,
            label,
            seconds,
        }
    }
}

/// The requested time period.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct Span {
    /// The period that ends at the tip: `15min`, `2h`, `24h`, `1w`, `1m`, `1y` or `all` (the default).
    span: Option<String>,
}

impl Span {
    /// Returns the period, or 400 for an unknown one.
    pub(crate) fn period(&self) -> Result<Period, ApiError> {
        let name = self.span.as_deref().unwrap_or(ALL.name);
        PERIODS
            .into_iter()
            .find(|period| period.name == name)
            .ok_or_else(|| {
                let names = PERIODS.map(|period| period.name).join(", ");
                ApiError::bad_request(format!("`span` must be one of {names}."))
                    .with("field", "span")
            })
    }

    /// Pages show the whole chain for an unknown period.
    pub(crate) fn period_or_all(&self) -> Period {
        self.period().unwrap_or(ALL)
    }
}
