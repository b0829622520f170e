//! Checks in a real browser that the site's search finds the right page for common terms.

use std::{path::Path, process::Command};

use eyre::{Context as _, Result, ensure};

/// Search terms, each with the page that must be the first result.
const SEARCHES: [(&str, &str); 14] = [
    ("state sync", "docs/operators/state-sync"),
    ("snap sync", "docs/operators/state-sync"),
    ("mempool", "docs/explanation/mempool"),
    ("pruning", "docs/operators/pruning"),
    ("archive node", "docs/operators/pruning"),
    ("L1", "docs/operators/l1-endpoints"),
    ("DA", "docs/chain-owners/data-availability"),
    ("slashing protection", "docs/validators/slashing-protection"),
    ("double signing", "docs/validators/slashing-protection"),
    ("compaction", "docs/explanation/storage"),
    ("reorg", "docs/explanation/finality"),
    ("RPC rate limit", "docs/reference/rpc-limits"),
    ("backup", "docs/operators/backup-and-recovery"),
    ("upgrade", "docs/operators/upgrading"),
];

/// Opens `home` once for each search. The browser keeps its files in `profile`.
///
/// # Errors
/// Lists the searches whose first result is another page.
pub(super) fn check(browser: &Path, home: &Path, profile: &Path) -> Result<()> {
    let mut wrong = Vec::new();
    for (term, page) in SEARCHES {
        let url = format!("file://{}?search={}", home.display(), term.replace(' ', "%20"));
        let dom = render(browser, &url, profile)?;
        let found = first_result(&dom).unwrap_or("nothing");
        println!("    {term:<20} {found}");
        if found != page {
            wrong.push(format!("\"{term}\" finds {found} first, not {page}"));
        }
    }
    ensure!(
        wrong.is_empty(),
        "{}\nPut the term into a heading of the right page, or out of the other page's headings",
        wrong.join("\n")
    );
    Ok(())
}

/// The document after its scripts have run. Virtual time stands still while a file is loading.
fn render(browser: &Path, url: &str, profile: &Path) -> Result<String> {
    let mut command = Command::new(browser);
    command.args(["--disable-gpu", "--disable-background-networking"]);
    command.args(["--dump-dom", "--virtual-time-budget=5000"]);
    // Chromium does not start as root with its sandbox.
    if rustix::process::geteuid().is_root() {
        command.arg("--no-sandbox");
    }
    let output = command
        .arg(format!("--user-data-dir={}", profile.display()))
        .arg(url)
        .output()
        .wrap_err_with(|| format!("cannot run {}", browser.display()))?;
    ensure!(output.status.success(), "{url}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}

/// The page of the first search result, without its extension.
fn first_result(dom: &str) -> Option<&str> {
    let results = dom.split_once("id=\"mdbook-searchresults\"")?.1.split_once("</ul>")?.0;
    Some(results.split_once("<a href=\"")?.1.split_once(".html")?.0)
}
