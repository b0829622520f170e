//! Text for a terminal: notes on standard error, tables, and untrusted text made harmless.

use std::io::Write as _;

/// Maximum number of characters of untrusted text that are shown.
const MAX_PLAIN: usize = 300;

/// Replaces the control characters in untrusted text and truncates it.
pub fn plain(text: &str) -> String {
    text.chars().take(MAX_PLAIN).map(visible).collect()
}

/// Replaces the control characters in a text.
pub fn printable(text: &str) -> String {
    text.chars().map(visible).collect()
}

fn visible(c: char) -> char {
    if c.is_control() { '\u{fffd}' } else { c }
}

/// Writes a note to standard error, with API keys removed from URLs.
pub fn note(text: &str) {
    // The text may quote an untrusted endpoint.
    let lines: Vec<String> =
        ande_util::secrets::without_secrets(text).lines().map(printable).collect();
    // A closed standard error must not stop the command.
    let _ = writeln!(std::io::stderr(), "ande: {}", lines.join("\n"));
}

/// Columns of text, each as wide as its widest cell; the last one is not padded.
pub fn table(head: &[&str], rows: &[Vec<String>]) -> String {
    let width = |column: usize| {
        let cells = rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count());
        cells.chain(head.get(column).map(|cell| cell.len())).max().unwrap_or(0)
    };
    let line = |cells: Vec<&str>| {
        let mut text = String::new();
        for (column, cell) in cells.iter().enumerate() {
            if column + 1 == cells.len() {
                text.push_str(cell);
            } else {
                let width = width(column);
                text.push_str(&format!("{cell:width$}  "));
            }
        }
        text.push('\n');
        text
    };
    let mut text = line(head.to_vec());
    for row in rows {
        text.push_str(&line(row.iter().map(String::as_str).collect()));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_their_cells() {
        let rows = [vec!["1".to_owned(), "long name".to_owned(), "x".to_owned()]];
        assert_eq!(
            table(&["ID", "NAME", "LAST"], &rows),
            "ID  NAME       LAST\n1   long name  x\n"
        );
    }
}
