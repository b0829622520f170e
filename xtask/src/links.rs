//! Links between the pages of the repository.

use std::{collections::BTreeSet, fs, path::Path, process::Command};

use eyre::{Context as _, Result, ensure};
use pulldown_cmark::{Event, Options, Parser, Tag};

use crate::steps::root;

/// Whether every relative link of every page leads to a file, and to a heading where it names one.
///
/// # Errors
/// Lists the links that lead nowhere.
pub(crate) fn check() -> Result<()> {
    let mut broken = Vec::new();
    for (page, text) in pages()? {
        for target in targets(&text) {
            if !leads_somewhere(&root(), &page, &text, &target) {
                broken.push(format!("{page}: {target}"));
            }
        }
    }
    ensure!(broken.is_empty(), "links that lead nowhere:\n  {}", broken.join("\n  "));
    Ok(())
}

/// Path and text of every Markdown file in the repository.
///
/// # Errors
/// Git fails, or a file cannot be read.
pub(crate) fn pages() -> Result<Vec<(String, String)>> {
    let output = Command::new("git")
        .args(["ls-files", "*.md"])
        .current_dir(root())
        .output()
        .wrap_err("git")?;
    ensure!(output.status.success(), "git: {}", String::from_utf8_lossy(&output.stderr));
    let read = |page: &str| {
        let text = fs::read_to_string(root().join(page)).wrap_err_with(|| page.to_owned())?;
        Ok((page.to_owned(), text))
    };
    String::from_utf8_lossy(&output.stdout).lines().map(read).collect()
}

/// Returns the targets of a page's links and images, without those on other sites.
fn targets(text: &str) -> Vec<String> {
    let targets = Parser::new_ext(text, Options::ENABLE_TABLES).filter_map(|event| match event {
        Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => Some(dest_url),
        _ => None,
    });
    let is_local = |target: &String| !target.contains("://") && !target.starts_with("mailto:");
    targets.map(String::from).filter(is_local).collect()
}

fn leads_somewhere(root: &Path, page: &str, text: &str, target: &str) -> bool {
    let (file, heading) = target.split_once('#').unwrap_or((target, ""));
    let at = root.join(page).parent().map(|dir| dir.join(file)).unwrap_or_default();
    if !file.is_empty() && !at.exists() {
        return false;
    }
    if heading.is_empty() || (!file.is_empty() && !file.ends_with(".md")) {
        return true;
    }
    let other = if file.is_empty() { None } else { fs::read_to_string(at).ok() };
    anchors(other.as_deref().unwrap_or(text)).contains(heading)
}

/// Names of the headings as GitHub makes them.
fn anchors(text: &str) -> BTreeSet<String> {
    let headings = text.lines().filter(|line| line.starts_with('#'));
    let name = |line: &str| {
        line.trim_start_matches('#')
            .trim()
            .to_lowercase()
            .chars()
            .filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'))
            .map(|c| if c == ' ' { '-' } else { c })
            .collect()
    };
    headings.map(name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_and_headings_are_found() {
        let text =
            "# A `b` C, d\n[x](a.md#b) [y](https://z)\n```\n[no](no)\n```\n    [no](no)\n\n[z](#q)";
        assert_eq!(targets(text), ["a.md#b", "#q"]);
        assert!(anchors(text).contains("a-b-c-d"));
        assert!(leads_somewhere(Path::new("/"), "x.md", text, "#a-b-c-d"));
        assert!(!leads_somewhere(Path::new("/"), "x.md", text, "#q"));
        assert!(!leads_somewhere(Path::new("/"), "x.md", text, "no-such-file.md"));
    }
}
