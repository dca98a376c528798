//! The comparison as a table for the terminal.

use super::figures::{notes, parameters, sections};
use super::{Column, Comparison};

/// The width at which cells wrap.
const WIDTH: usize = 14;
/// The width at which notes wrap.
const NOTE_WIDTH: usize = 110;

pub(super) fn render(what: &Comparison, columns: &[Column]) -> String {
    let sections = sections(columns);
    let rows = sections.iter().flat_map(|it| &it.rows);
    let names = rows.map(|it| it.name.len()).max().unwrap_or(0);
    let line = |name: &str, cells: Vec<&str>| {
        let cells: Vec<String> = cells.iter().map(|it| format!("{it:>WIDTH$}")).collect();
        let line = format!("{name:names$}  {}", cells.join("  "));
        format!("{}\n", line.trim_end())
    };
    let paragraph = |text: &str| wrap(text, NOTE_WIDTH).join("\n") + "\n";
    let mut text = paragraph(&parameters(what));
    for section in &sections {
        let engines = columns.iter().map(|it| it.engine).collect();
        text.push('\n');
        text += &line(&section.basis.to_uppercase(), engines);
        for row in &section.rows {
            let cells: Vec<Vec<String>> = row.cells.iter().map(|it| lines(it)).collect();
            for place in 0..cells.iter().map(Vec::len).max().unwrap_or(0) {
                let name = if place == 0 { row.name } else { "" };
                let parts = cells
                    .iter()
                    .map(|it| it.get(place).map_or("", String::as_str));
                text += &line(name, parts.collect());
            }
        }
    }
    for note in notes() {
        text.push('\n');
        text += &paragraph(&note);
    }
    text
}

fn lines(cell: &[String]) -> Vec<String> {
    cell.iter().flat_map(|it| wrap(it, WIDTH)).collect()
}

/// Breaks text between words.
fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split_whitespace() {
        let last = lines.len() - 1;
        let line = &mut lines[last];
        if line.is_empty() {
            line.push_str(word);
        } else if line.chars().count() + 1 + word.chars().count() <= width {
            line.push(' ');
            line.push_str(word);
        } else {
            lines.push(word.to_owned());
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::wrap;

    #[test]
    fn text_breaks_between_words() {
        assert_eq!(
            wrap("over 2/3 of delegates", 14),
            ["over 2/3 of", "delegates"]
        );
        assert_eq!(wrap("", 14), [""]);
    }
}
