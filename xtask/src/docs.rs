//! `cargo xtask docs`: builds the documentation site.

use eyre::Result;

use crate::{
    generate, setup,
    steps::{leave_out, root, step, target_dir},
};

/// Builds the site. With `check_search`, a browser then tries the most common searches.
///
/// # Errors
/// A page is missing from the index, or a search finds the wrong page.
pub(crate) fn build(check_search: bool) -> Result<()> {
    let mut site = generate::command(&["site"]);
    site.arg(root().join(target_dir()).join("site"));
    if check_search && setup::installed(setup::BROWSER) {
        site.args(["--browser", setup::BROWSER]);
    } else if check_search {
        leave_out("Chromium is not installed: the search of the documentation site is not checked");
    }
    step("build the documentation site", &mut site)
}
