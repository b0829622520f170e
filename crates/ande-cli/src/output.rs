//! Writes results to standard output and notes to standard error.

use std::io::{ErrorKind, Write as _};

use eyre::Result;
use serde::Serialize;

/// Output format.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Output {
    /// One JSON document instead of text.
    pub(crate) json: bool,
}

impl Output {
    /// Writes text that is the same in both formats.
    pub(crate) fn text(self, text: &str) -> Result<()> {
        self.offer(text).map(drop)
    }

    /// Like [`Self::text`], but returns false when the reader has closed the pipe.
    pub(crate) fn offer(self, text: &str) -> Result<bool> {
        match std::io::stdout().write_all(text.as_bytes()) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(false),
            result => Ok(result.map(|()| true)?),
        }
    }

    /// Writes `value` as JSON, or as the lines that `text` makes of it.
    pub(crate) fn show<T: Serialize>(
        self,
        value: &T,
        text: impl FnOnce(&T) -> String,
    ) -> Result<()> {
        if self.json {
            return self.text(&format!("{}\n", serde_json::to_string_pretty(value)?));
        }
        self.text(&text(value))
    }
}

/// The command printed its result and found a problem: exit code 3.
#[derive(Debug, thiserror::Error)]
#[error("something is wrong")]
pub(crate) struct BadNews;

/// Maximum number of characters of untrusted text that are shown.
const MAX_PLAIN: usize = 300;

/// Replaces the control characters in untrusted text and truncates it.
pub(crate) fn plain(text: &str) -> String {
    text.chars().take(MAX_PLAIN).map(visible).collect()
}

/// Replaces the control characters in a text.
pub(crate) fn printable(text: &str) -> String {
    text.chars().map(visible).collect()
}

fn visible(c: char) -> char {
    if c.is_control() { '\u{fffd}' } else { c }
}

/// Writes a note to standard error, with API keys removed from URLs.
pub(crate) fn note(text: &str) {
    // The text may quote an untrusted endpoint.
    let lines: Vec<String> = ande_keys::without_secrets(text).lines().map(printable).collect();
    // A closed standard error must not stop the command.
    let _ = writeln!(std::io::stderr(), "ande: {}", lines.join("\n"));
}

/// Columns of text, each as wide as its widest cell; the last one is not padded.
pub(crate) fn table(head: &[&str], rows: &[Vec<String>]) -> String {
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
