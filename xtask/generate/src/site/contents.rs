//! mdBook's `SUMMARY.md`, generated from the index page so that pages are listed only once.

use std::{
    collections::BTreeSet,
    fmt::Write as _,
    path::{Path, PathBuf},
};

use eyre::{Result, ensure};

use super::resolve;

/// The generated runbooks are not in the index. They become sub-pages of this page.
const RUNBOOKS: &str = "docs/runbooks/README.md";
const HOME: &str = "README.md";

/// Turns each `##` heading of the index into a part, and each link in a table row into a chapter.
///
/// # Errors
/// Names the pages that the index does not list, because the site would lack them.
pub(super) fn summary(index: &Path, text: &str, pages: &[PathBuf]) -> Result<String> {
    let mut summary = format!("# Summary\n\n[ANDE]({HOME})\n[All pages]({})\n", index.display());
    let mut listed = BTreeSet::from([PathBuf::from(HOME), index.to_path_buf()]);
    for line in text.lines() {
        if let Some(part) = line.strip_prefix("## ") {
            write!(summary, "\n# {part}\n\n")?;
        }
        let Some((title, link)) = first_link(line) else { continue };
        let page = resolve(index, link);
        if !pages.contains(&page) || !listed.insert(page.clone()) {
            continue;
        }
        writeln!(summary, "- [{title}]({})", page.display())?;
        if page == Path::new(RUNBOOKS) {
            for runbook in pages.iter().filter(|other| other.parent() == page.parent()) {
                if listed.insert(runbook.clone()) {
                    let alert = runbook.file_stem().unwrap_or_default().display();
                    writeln!(summary, "  - [{alert}]({})", runbook.display())?;
                }
            }
        }
    }
    let missing: Vec<_> = pages.iter().filter(|page| !listed.contains(*page)).collect();
    ensure!(missing.is_empty(), "add a row to {} for each of {missing:?}", index.display());
    Ok(summary)
}

/// Text and target of the link with which a table row begins.
fn first_link(line: &str) -> Option<(&str, &str)> {
    let (title, rest) = line.strip_prefix("| [")?.split_once("](")?;
    Some((title, rest.split_once(')')?.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "## Operators\n| [Code](../ARCHITECTURE.md) | see [a](a.md) |\n\
                        | [Runbooks](runbooks/README.md) | |\n| [RPC](openrpc.json) | |\n";

    fn summary_of(pages: &[&str]) -> Result<String> {
        summary(Path::new("docs/README.md"), TEXT, &Vec::from_iter(pages.iter().map(PathBuf::from)))
    }

    #[test]
    fn headings_become_parts_and_rows_become_chapters() {
        let summary = summary_of(&["ARCHITECTURE.md", "docs/runbooks/AndeX.md", RUNBOOKS]).unwrap();
        let expected = "# Operators\n\n- [Code](ARCHITECTURE.md)\n\
                        - [Runbooks](docs/runbooks/README.md)\n  - [AndeX](docs/runbooks/AndeX.md)\n";
        assert!(summary.ends_with(expected), "{summary}");
    }

    #[test]
    fn a_page_without_a_row_is_an_error() {
        let error = summary_of(&["ARCHITECTURE.md", "docs/a.md"]).unwrap_err().to_string();
        assert!(error.contains("docs/a.md") && !error.contains("ARCHITECTURE"), "{error}");
    }
}
