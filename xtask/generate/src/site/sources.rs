//! Links from pages to source files. The site has a copy of each linked file as plain text, so it
//! needs no hosted repository. Images are copied unchanged.

use std::{
    fs,
    path::{Path, PathBuf},
};

use eyre::{Context as _, Result};

use super::resolve;

/// Browsers display a file with this suffix instead of downloading it.
const SUFFIX: &str = ".txt";

/// Points the links of a page at the copies. Returns the new text and the files to copy.
pub(super) fn redirect(
    page: &Path,
    text: &str,
    exists: impl Fn(&Path) -> bool,
) -> (String, Vec<PathBuf>) {
    let mut parts = text.split("](");
    let mut redirected = parts.next().unwrap_or_default().to_owned();
    let mut linked = Vec::new();
    for part in parts {
        let (link, rest) = part.split_at(part.find([')', '#']).unwrap_or(0));
        let source = resolve(page, link);
        if link.is_empty() || link.ends_with(".md") || !exists(&source) {
            redirected += &format!("]({part}");
        } else {
            redirected += &format!("]({}{rest}", copy_name(link.trim_end_matches('/').as_ref()));
            linked.push(source);
        }
    }
    (redirected, linked)
}

/// The path of a source file's copy in the site.
pub(super) fn copy_name(source: &Path) -> String {
    let is_image = source.extension().is_some_and(|extension| extension == "png");
    format!("{}{}", source.display(), if is_image { "" } else { SUFFIX })
}

/// The content of a file, or the sorted names in a directory.
pub(super) fn content(source: &Path) -> Result<Vec<u8>> {
    let Ok(entries) = fs::read_dir(source) else {
        return fs::read(source).wrap_err_with(|| source.display().to_string());
    };
    let mut names = entries
        .map(|entry| Ok(format!("{}\n", entry?.file_name().display())))
        .collect::<Result<Vec<_>>>()?;
    names.sort();
    Ok(names.concat().into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_links_to_source_files_change() {
        let text = "[a](../src/a.rs) [b](b.md#c) [c](#d) [d](https://e/f.rs) [e](../src/)";
        let (text, linked) = redirect(Path::new("docs/x.md"), text, |path| {
            path.starts_with("src") || path.ends_with("b.md") || path.ends_with("docs")
        });
        assert_eq!(
            text,
            "[a](../src/a.rs.txt) [b](b.md#c) [c](#d) [d](https://e/f.rs) [e](../src.txt)"
        );
        assert_eq!(linked, ["src/a.rs", "src"].map(PathBuf::from));
    }

    #[test]
    fn an_image_is_copied_under_its_own_name() {
        let (text, linked) = redirect(Path::new("docs/x.md"), "![a](a.png)", |_| true);
        assert_eq!((text.as_str(), copy_name(&linked[0]).as_str()), ("![a](a.png)", "docs/a.png"));
    }
}
