//! The page of `synod top`: a table for each kind of service.

use ratatui::Frame;
use ratatui::crossterm::event::KeyCode;
use ratatui::layout::{Constraint, Layout};
use ratatui::style::Stylize as _;
use ratatui::text::{Line, Span};
use ratatui::widgets::Paragraph;
use serde_json::Value;

use crate::failure::Failure;

/// A heading, the width of its column, and the member of a service's status that it shows.
type Column = (&'static str, usize, &'static str);

/// The service name prefix and the columns of each table.
const TABLES: [(&str, &[Column]); 3] = [
    (
        "node",
        &[
            ("state", 8, "state"),
            ("height", 8, "height"),
            ("tip", 9, "best_block_hash"),
            ("final", 8, "finalized_height"),
            ("peers", 6, "peers"),
            ("mempool", 8, "mempool"),
            ("vB", 10, "mempool_vsize"),
        ],
    ),
    (
        "miner",
        &[
            ("policy", 8, "policy"),
            ("found", 8, "blocks_found"),
            ("stale", 9, "blocks_stale"),
            ("hashes/s", 15, "hash_rate"),
        ],
    ),
    (
        "validator",
        &[
            ("state", 17, "state"),
            ("sealed", 9, "sealed"),
            ("voted", 8, "voted"),
            ("missed", 6, "missed"),
        ],
    ),
];
/// The width of the column of names.
const NAME_WIDTH: usize = 13;
/// The number of lines that Page Up and Page Down scroll.
const PAGE_LINES: u16 = 10;

/// What is shown.
pub(super) struct Page {
    /// The latest output of `synod status --json`.
    status: Value,
    /// Why the last refresh failed.
    problem: Option<String>,
    /// The lines that are above the screen.
    scrolled: u16,
}

impl Page {
    pub(super) fn new(status: Value) -> Self {
        Self {
            status,
            problem: None,
            scrolled: 0,
        }
    }

    /// Updates the status; on an error, keeps the previous one below the message.
    pub(super) fn update(&mut self, status: Result<Value, Failure>) {
        match status {
            Ok(status) => (self.status, self.problem) = (status, None),
            Err(failure) => self.problem = Some(failure.to_string()),
        }
    }

    pub(super) fn scroll(&mut self, key: KeyCode) {
        self.scrolled = match key {
            KeyCode::Up => self.scrolled.saturating_sub(1),
            KeyCode::Down => self.scrolled.saturating_add(1),
            KeyCode::PageUp => self.scrolled.saturating_sub(PAGE_LINES),
            KeyCode::PageDown => self.scrolled.saturating_add(PAGE_LINES),
            _ => self.scrolled,
        };
    }

    pub(super) fn draw(&mut self, frame: &mut Frame<'_>) {
        let parts = [
            Constraint::Length(2),
            Constraint::Fill(1),
            Constraint::Length(1),
        ];
        let [head, body, foot] = Layout::vertical(parts).areas(frame.area());
        let lines = self.tables();
        let hidden = u16::try_from(lines.len()).map_or(0, |all| all.saturating_sub(body.height));
        self.scrolled = self.scrolled.min(hidden);
        let keys = if hidden > 0 {
            "q quit   ↑ ↓ scroll"
        } else {
            "q quit"
        };
        frame.render_widget(Paragraph::new(vec![self.title(), self.summary()]), head);
        frame.render_widget(Paragraph::new(lines).scroll((self.scrolled, 0)), body);
        frame.render_widget(Line::from(keys).dim(), foot);
    }

    fn title(&self) -> Line<'static> {
        let [name, engine, data] = ["network", "engine", "data"].map(|it| text(&self.status[it]));
        Line::from(vec![
            name.bold(),
            format!("  engine {engine}  in {data}").into(),
        ])
    }

    /// Summarizes in one line whether the nodes agree.
    fn summary(&self) -> Line<'static> {
        if let Some(problem) = &self.problem {
            return Line::from(problem.clone()).red();
        }
        let distinct = |member: &str| {
            let values = self.services("node").map(|it| &it[member]);
            let mut values: Vec<String> = values.filter(|it| !it.is_null()).map(text).collect();
            values.sort();
            values.dedup();
            values.len()
        };
        match (distinct("side"), distinct("best_block_hash")) {
            (_, 0) => Line::from("no node responds").red(),
            (1, 1) => Line::from("the nodes have the same tip").green(),
            (1, tips) => Line::from(format!("the nodes have {tips} different tips")).yellow(),
            (sides, tips) => {
                Line::from(format!("partitioned into {sides} sides; tips: {tips}")).yellow()
            }
        }
    }

    fn services(&self, kind: &str) -> impl Iterator<Item = &Value> {
        let all = self.status["services"].as_array().into_iter().flatten();
        all.filter(move |it| text(&it["name"]).starts_with(kind))
    }

    fn tables(&self) -> Vec<Line<'static>> {
        let mut lines = Vec::new();
        for (kind, columns) in TABLES {
            let rows: Vec<_> = self.services(kind).map(|it| row(it, columns)).collect();
            if !rows.is_empty() {
                let headings = columns
                    .iter()
                    .map(|(name, width, _)| format!(" {name:>width$}"));
                let headings = format!("{kind:<NAME_WIDTH$}{}", headings.collect::<String>());
                lines.extend([Line::default(), Line::from(headings).reversed()]);
                lines.extend(rows);
            }
        }
        lines.push(Line::default());
        let is_in_table = |it: &Value| {
            TABLES
                .iter()
                .any(|(kind, _)| text(&it["name"]).starts_with(kind))
        };
        for service in self.services("").filter(|it| !is_in_table(it)) {
            let summary = format!(" {}  {}", text(&service["url"]), text(&service["summary"]));
            lines.push(Line::from(vec![name(service), summary.into()]));
        }
        lines
    }
}

fn name(service: &Value) -> Span<'static> {
    let name = format!("{:<NAME_WIDTH$}", text(&service["name"]));
    if service["error"].is_null() {
        name.into()
    } else {
        name.red()
    }
}

/// Formats the row of a service, with its error last.
fn row(service: &Value, columns: &[Column]) -> Line<'static> {
    let mut spans = vec![name(service)];
    if !service["error"].is_null() {
        spans.push(format!(" {}", text(&service["summary"])).red());
        return Line::from(spans);
    }
    for (_, width, member) in columns {
        let mut value = text(&service[member]);
        if member.ends_with("hash") {
            // Hashes begin with zeros where blocks cost work.
            value = value.split_off(value.len().saturating_sub(width - 1));
        }
        spans.push(format!(" {value:>width$}").into());
    }
    let warning = [&service["last_error"], &service["warnings"][0]];
    spans.extend(
        warning
            .into_iter()
            .filter_map(Value::as_str)
            .map(|it| format!("  {it}").yellow()),
    );
    Line::from(spans)
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text) => text.clone(),
        Value::Number(number) if number.is_f64() => {
            format!("{:.0}", number.as_f64().unwrap_or(0.0))
        }
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use ratatui::Terminal;
    use ratatui::backend::TestBackend;
    use serde_json::json;

    use super::*;
    use crate::failure::Exit;

    fn drawn(page: &mut Page, width: u16, height: u16) -> Vec<String> {
        let mut terminal = Terminal::new(TestBackend::new(width, height)).expect("a terminal");
        terminal.draw(|frame| page.draw(frame)).expect("drawn");
        let screen = terminal.backend().to_string();
        let words = |line: &str| {
            line.trim_matches('"')
                .split_whitespace()
                .collect::<Vec<_>>()
                .join(" ")
        };
        screen.lines().map(words).collect()
    }

    fn page() -> Page {
        let node = |name: &str, side: u32, tip: &str| {
            json!({"name": name, "state": "running", "side": side, "height": 7, "best_block_hash": tip,
                   "finalized_height": 5, "peers": 1, "mempool": 2, "mempool_vsize": 280})
        };
        Page::new(
            json!({"network": "sealed", "engine": "pos", "data": ".synod", "services": [
                node("node-1", 0, "0000aaaaaaaa"),
                node("node-2", 1, "0000bbbbbbbb"),
                {"name": "node-3", "error": "refused", "summary": "no response: refused"},
                {"name": "validator-1", "state": "signing", "sealed": 3, "voted": 1, "missed": 0},
                {"name": "explorer", "url": "http://127.0.0.1:9332", "summary": "height 7"},
            ]}),
        )
    }

    #[test]
    fn the_page_shows_each_service_and_where_nodes_differ() {
        let lines = drawn(&mut page(), 80, 24);
        for wanted in [
            "partitioned into 2 sides; tips: 2",
            "node-2 running 7 bbbbbbbb 5 1 2 280",
            "node-3 no response: refused",
            "validator-1 signing 3 1 0",
            "explorer http://127.0.0.1:9332 height 7",
        ] {
            assert!(lines.iter().any(|it| it == wanted), "{wanted}: {lines:#?}");
        }
        assert!(!lines.concat().contains("miner"));
    }

    #[test]
    fn a_small_terminal_scrolls_and_a_stopped_network_is_reported() {
        let mut page = page();
        page.update(Err(Failure::new(Exit::NotFound, "stopped", "it is gone")));
        page.scroll(KeyCode::PageDown);
        let lines = drawn(&mut page, 30, 6);
        assert_eq!(lines[1], "it is gone");
        assert!(lines[4].starts_with("explorer"), "{lines:#?}");
        drawn(&mut page, 1, 1);
    }
}
