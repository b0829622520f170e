//! The documentation site: mdBook renders the repository's Markdown pages, with search.
//!
//! The pages stay where they are readable in the repository. The build copies them into a staging
//! directory under the same paths, so relative links work in both places.

mod contents;
mod search;
mod sources;

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use eyre::{Context as _, Result, ensure, eyre};
use mdbook_driver::MDBook;

use crate::root;

/// The page that lists all others. The site's navigation is generated from it.
const INDEX: &str = "docs/README.md";
const SETTINGS: &str = "docs/book.toml";

/// Builds the site into `dir`. With a `browser`, also checks the search results in it.
pub(crate) fn build(dir: &Path, browser: Option<&Path>) -> Result<()> {
    let (root, staging) = (root(), dir.join("src"));
    if staging.exists() {
        fs::remove_dir_all(&staging)?;
    }
    let pages = pages(&root)?;
    let read = |page: &Path| {
        fs::read_to_string(root.join(page)).wrap_err_with(|| page.display().to_string())
    };
    for page in &pages {
        let (text, linked) = sources::redirect(page, &read(page)?, |path| root.join(path).exists());
        write(&staging.join(page), &text)?;
        for source in linked {
            let content = sources::content(&root.join(&source))?;
            write(&staging.join(sources::copy_name(&source)), content)?;
        }
    }
    let summary = contents::summary(Path::new(INDEX), &read(Path::new(INDEX))?, &pages)?;
    write(&staging.join("SUMMARY.md"), &summary)?;
    write(&dir.join("book.toml"), &read(Path::new(SETTINGS))?)?;
    MDBook::load(dir).and_then(|book| book.build()).map_err(|error| eyre!("mdBook: {error:#}"))?;

    let home = fs::canonicalize(dir.join("html/index.html"))?;
    println!("    {} pages; open file://{}", pages.len(), home.display());
    browser.map_or(Ok(()), |browser| search::check(browser, &home, &dir.join("browser")))
}

/// All Markdown files of the repository, relative to its root.
fn pages(root: &Path) -> Result<Vec<PathBuf>> {
    let output = Command::new("git")
        .args(["ls-files", "--cached", "--others", "--exclude-standard", "*.md"])
        .current_dir(root)
        .output()
        .wrap_err("cannot run git")?;
    ensure!(output.status.success(), "git: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?.lines().map(PathBuf::from).collect())
}

fn write(file: &Path, content: impl AsRef<[u8]>) -> Result<()> {
    if let Some(dir) = file.parent() {
        fs::create_dir_all(dir)?;
    }
    fs::write(file, content).wrap_err_with(|| format!("cannot write {}", file.display()))
}

/// Resolves a link of `page` to a path relative to the root of the repository.
fn resolve(page: &Path, link: &str) -> PathBuf {
    let mut path = page.parent().unwrap_or(page).to_path_buf();
    for part in link.split('/') {
        match part {
            ".." => drop(path.pop()),
            "." | "" => {}
            name => path.push(name),
        }
    }
    path
}
