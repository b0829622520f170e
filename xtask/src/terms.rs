//! Keeps the pages to the terms that readers search for.

use eyre::{Result, ensure};

use crate::links::pages;

/// Phrases that pages must not use, each with the field's term.
const REPLACED: [(&str, &str); 10] = [
    ("settlement block", "L1 block"),
    ("settlement endpoint", "L1 endpoint"),
    ("sign guard", "slashing protection"),
    ("forced entry", "forced transaction"),
    ("forced entries", "forced transactions"),
    ("courier", "bridge system account"),
    ("the engine's log", "the consensus WAL"),
    ("processor time", "CPU time"),
    ("for ever", "permanently"),
    ("the first release", "v0.1.0"),
];
/// The glossary may explain older terms that identifiers still use.
const GLOSSARY: &str = "docs/reference/glossary.md";

/// Checks the prose of all pages, including those generated from help texts and alerts.
///
/// # Errors
/// Lists each page and phrase with its replacement.
pub(crate) fn check() -> Result<()> {
    let mut faults = Vec::new();
    for (page, text) in pages()?.iter().filter(|(page, _)| page != GLOSSARY) {
        faults.extend(
            found(text).map(|(old, new)| format!("{page}: write \"{new}\", not \"{old}\"")),
        );
    }
    ensure!(faults.is_empty(), "{}", faults.join("\n"));
    Ok(())
}

/// The entries of [`REPLACED`] that occur in `text` outside of inline code.
fn found(text: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    let prose = text.replace("```", "").split('`').step_by(2).collect::<String>().to_lowercase();
    let words = prose
        .split(|c: char| !c.is_alphanumeric() && !matches!(c, '\'' | '_' | '-'))
        .filter(|w| !w.is_empty());
    let prose = format!(" {} ", words.collect::<Vec<_>>().join(" "));
    REPLACED.into_iter().filter(move |(old, _)| {
        prose.contains(&format!(" {old} ")) || prose.contains(&format!(" {old}s "))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phrases_are_found_across_lines_but_not_in_code_or_longer_words() {
        let old = |text| found(text).map(|(old, _)| old).collect::<Vec<_>>();
        assert_eq!(
            old("The Sign\nguard reads settlement blocks."),
            ["settlement block", "sign guard"]
        );
        assert!(old("`Courier` runs for every block.").is_empty());
    }
}
