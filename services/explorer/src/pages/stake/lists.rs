//! The sections of a validator's or an owner's page. The overview has the start of each list; `?list=` continues one.

use askama::Template;
use serde::Deserialize;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::stake::{IncomePeriod, Staker, Window};
use synod_explorer_index::text;
use synod_service::page::Page;

use super::tables::Table;
use crate::pages::frame::html::Html;
use crate::pages::statistics::chart;
use crate::texts::Texts;
use crate::views::filter::Dates;
use crate::views::paths::ROWS;
use crate::views::stake::History;

/// The rows of each list in the overview.
const OVERVIEW_ROWS: usize = 5;

/// The periods that are added up for one point of a chart; single ones mostly show whose slot it was.
const SMOOTHING: u32 = 8;

/// Which list is continued, and where.
#[derive(Deserialize)]
pub(crate) struct ListQuery {
    list: Option<String>,
    cursor: Option<i64>,
}

#[derive(Template)]
#[template(path = "_stake_list.html")]
struct ListSection<'a> {
    t: &'a Texts,
    name: &'a str,
    csv: String,
    more: Option<String>,
    json: String,
    table: Table,
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<section class="card" id="income"><header><h2>{{ title }}</h2><a href="{{ json }}" aria-label="JSON: {{ title }}">JSON</a></header><div class="charts">{{ total }}{{ periodic }}</div></section>"#
)]
struct IncomeSection<'a> {
    title: &'a str,
    json: &'a str,
    total: Html,
    periodic: Html,
}

/// Collects the requested sections.
pub(super) struct Sections {
    t: &'static Texts,
    path: String,
    list: Option<String>,
    pub(super) dates: Dates,
    pub(super) json: String,
    pub(super) window: Window,
    pub(super) rendered: Vec<Html>,
}

impl Sections {
    pub(super) fn new(staker: Staker, query: ListQuery, dates: Dates, t: &'static Texts) -> Self {
        let (kind, key) = match staker {
            Staker::Validator(key) => ("validator", key),
            Staker::Owner(key) => ("owner", key),
        };
        Self {
            t,
            path: format!("/{kind}/{key}"),
            json: format!("/v1/{kind}s/{key}"),
            window: Window::new(
                query.cursor.filter(|_| query.list.is_some()),
                if query.list.is_some() {
                    ROWS
                } else {
                    OVERVIEW_ROWS
                },
            ),
            dates,
            list: query.list,
            rendered: Vec::new(),
        }
    }

    /// Restricts the lists to the requested period.
    pub(super) async fn restrict(&mut self, history: &mut History) -> Result<(), ExploreError> {
        self.window = history.restrict(self.window, &self.dates).await?;
        Ok(())
    }

    pub(super) fn is_overview(&self) -> bool {
        self.list.is_none()
    }

    pub(super) fn shows(&self, name: &str) -> bool {
        self.list.as_deref().is_none_or(|list| list == name)
    }

    /// Selects the requested part of a whole list; the cursor is an offset.
    pub(super) fn cut<T>(&self, all: Vec<T>) -> Page<T> {
        let start = usize::try_from(self.window.cursor.unwrap_or(0)).unwrap_or(0);
        let end = start.saturating_add(self.window.limit);
        Page {
            next_cursor: (end < all.len()).then(|| end.to_string()),
            items: all.into_iter().take(end).skip(start).collect(),
        }
    }

    /// Adds a list under the name of its JSON route.
    pub(super) fn add(&mut self, name: &str, table: Table) {
        let json = format!("{}/{name}", self.json);
        self.rendered.push(Html::of(&ListSection {
            t: self.t,
            name,
            csv: self
                .dates
                .link(&format!("{}/{name}.csv", self.path), &[], None),
            more: table.rows.next_cursor.as_deref().map(|next| {
                self.dates
                    .link(&self.path, &[("list", Some(name))], Some(next))
            }),
            json: match name {
                // These show the present state, and take no period.
                "outputs" | "delegators" => json,
                _ => self.dates.link(&json, &[], None),
            },
            table,
        }));
    }

    /// Adds the charts of an income, if there is any.
    pub(super) fn add_income(&mut self, periods: &[IncomePeriod]) {
        let ([first, second, ..], Some(1..)) =
            (periods, periods.last().map(|period| period.total_sat))
        else {
            return;
        };
        let (t, step) = (self.t, (second.height - first.height) * SMOOTHING);
        let draw = |title: &str, values: Vec<(i64, f64)>| {
            chart::line(title, &values, t, |sat| {
                format!(
                    "{} {}",
                    crate::pages::stake::trimmed_coins(text::whole(sat)),
                    crate::pages::frame::html::unit()
                )
            })
        };
        let totals = periods
            .iter()
            .map(|period| (period.time, period.total_sat as f64));
        // The last period may be shorter, which would look like a drop.
        let rewards = periods
            .iter()
            .zip(periods.iter().skip(SMOOTHING as usize))
            .filter(|(start, end)| end.height - start.height == step)
            .map(|(start, end)| (end.time, (end.total_sat - start.total_sat) as f64));
        let count = text::grouped(step.into());
        let per_period = t.staking.income_per_period.replace("{count}", &count);
        self.rendered.push(Html::of(&IncomeSection {
            title: t.staking.income,
            json: &self.dates.link(&format!("{}/income", self.json), &[], None),
            total: draw(t.staking.total_income, totals.collect()),
            periodic: draw(&per_period, rewards.collect()),
        }));
    }
}
