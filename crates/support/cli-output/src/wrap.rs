//! Wraps text for a terminal.

/// The width that help and reviews are wrapped to.
const COLUMNS: usize = 80;
/// Stands for a space at which [`wrap`] does not break.
pub const UNBROKEN_SPACE: &str = "\0";

/// Breaks a line at spaces to fit 80 columns. Further lines are indented, by less where a word would not fit.
pub fn wrap(line: &str, indent: usize) -> String {
    let (mut text, mut column) = (String::new(), 0);
    for word in line.split_inclusive(' ') {
        let width = word.trim_end().chars().count();
        if width > 0 && column > indent && column + width > COLUMNS {
            column = indent.min(COLUMNS.saturating_sub(width).max(1));
            text.truncate(text.trim_end().len());
            text.push('\n');
            text.push_str(&" ".repeat(column));
        }
        text.push_str(word);
        column += word.chars().count();
    }
    text.replace(UNBROKEN_SPACE, " ")
}
