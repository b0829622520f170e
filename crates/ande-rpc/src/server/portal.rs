//! Serves the portal's static files at `/portal/`.
//!
//! The node reads the files once, at startup. A request can therefore name only a file that was
//! loaded, and never causes disk I/O.

use std::{
    collections::HashMap,
    fs,
    io::{self, Read as _},
    path::Path,
    sync::Arc,
};

use alloy_primitives::keccak256;
use axum::{
    Router,
    body::Bytes,
    extract::{Path as UrlPath, State},
    http::{HeaderMap, HeaderName, StatusCode, header},
    response::{IntoResponse as _, Redirect, Response},
    routing::get,
};

/// The path of the portal on the public listeners.
pub const PORTAL_PATH: &str = "/portal/";
/// The file that every portal directory has.
pub const PORTAL_INDEX: &str = "index.html";
/// Maximum total size of the files, in bytes.
const MAX_BYTES: u64 = 16 << 20;
/// The file extensions that the node serves, with their media types.
const MEDIA_TYPES: [(&str, &str); 8] = [
    ("html", "text/html; charset=utf-8"),
    ("js", "text/javascript; charset=utf-8"),
    ("css", "text/css; charset=utf-8"),
    ("txt", "text/plain; charset=utf-8"),
    ("json", "application/json"),
    ("svg", "image/svg+xml"),
    ("png", "image/png"),
    ("ico", "image/x-icon"),
];
/// Headers of every file. The page sets the rest of its content security policy itself, but only a
/// header can stop another site from framing it.
const HEADERS: [(HeaderName, &str); 4] = [
    (header::CONTENT_SECURITY_POLICY, "frame-ancestors 'none'"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::CACHE_CONTROL, "no-cache"),
];

/// The files of the portal, by name.
#[derive(Debug)]
pub struct Portal(HashMap<String, File>);

#[derive(Debug)]
struct File {
    media_type: &'static str,
    etag: String,
    content: Bytes,
}

impl Portal {
    /// Reads the web files in `dir`. Subdirectories, hidden files and other file types are skipped.
    ///
    /// # Errors
    /// A file cannot be read, `index.html` is missing, or the files exceed 16 MiB.
    pub fn load(dir: &Path) -> io::Result<Self> {
        let (mut files, mut remaining) = (HashMap::new(), MAX_BYTES);
        for entry in fs::read_dir(dir)? {
            let path = entry?.path();
            let Some((name, media_type)) = web_file(&path) else { continue };
            let mut content = Vec::new();
            let size = fs::File::open(&path)?.take(remaining + 1).read_to_end(&mut content)?;
            remaining = remaining.checked_sub(size as u64).ok_or_else(|| {
                io::Error::other(format!("its files exceed {} MiB", MAX_BYTES >> 20))
            })?;
            let etag = format!("\"{:x}\"", keccak256(&content));
            files.insert(name.to_owned(), File { media_type, etag, content: content.into() });
        }
        if !files.contains_key(PORTAL_INDEX) {
            return Err(io::Error::other(format!("it has no {PORTAL_INDEX}")));
        }
        Ok(Self(files))
    }

    /// Returns the routes that serve the files.
    pub fn router(self) -> Router {
        let index = async |State(portal): State<Arc<Self>>, headers: HeaderMap| {
            portal.respond(PORTAL_INDEX, &headers)
        };
        let file = async |State(portal): State<Arc<Self>>,
                          UrlPath(name): UrlPath<String>,
                          headers: HeaderMap| portal.respond(&name, &headers);
        Router::new()
            // The page's links are relative, so its address must end with a slash. The redirect is
            // relative too, because a proxy may add a prefix to the path.
            .route(
                PORTAL_PATH.trim_end_matches('/'),
                get(async || Redirect::permanent(PORTAL_PATH.trim_start_matches('/'))),
            )
            .route(PORTAL_PATH, get(index))
            .route(&format!("{PORTAL_PATH}{{name}}"), get(file))
            .with_state(Arc::new(self))
    }

    fn respond(&self, name: &str, request: &HeaderMap) -> Response {
        let Some(file) = self.0.get(name) else { return StatusCode::NOT_FOUND.into_response() };
        let etag = [(header::ETAG, file.etag.as_str())];
        if request.get(header::IF_NONE_MATCH).is_some_and(|known| *known == file.etag) {
            return (StatusCode::NOT_MODIFIED, HEADERS, etag).into_response();
        }
        let media_type = [(header::CONTENT_TYPE, file.media_type)];
        (HEADERS, etag, media_type, file.content.clone()).into_response()
    }
}

/// Returns the name and the media type of a file that the node may serve.
fn web_file(path: &Path) -> Option<(&str, &'static str)> {
    let name = path.file_name()?.to_str().filter(|name| !name.starts_with('.'))?;
    let extension = path.extension()?;
    let (_, media_type) = MEDIA_TYPES.iter().find(|(known, _)| extension == *known)?;
    path.is_file().then_some((name, *media_type))
}

#[cfg(test)]
mod tests {
    use axum::{body::Body, http::Request};
    use tempfile::TempDir;
    use tower::ServiceExt as _;

    use super::*;

    fn directory(files: &[(&str, &str)]) -> TempDir {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        dir
    }

    async fn request(dir: &Path, path: &str, etag: &str) -> Response {
        let request = Request::get(path).header(header::IF_NONE_MATCH, etag).body(Body::empty());
        Portal::load(dir).unwrap().router().oneshot(request.unwrap()).await.unwrap()
    }

    #[tokio::test]
    async fn a_browser_gets_each_file_until_it_has_the_current_version() {
        let dir = directory(&[("index.html", "page"), ("app.js", "one")]);
        let redirect = request(dir.path(), "/portal", "").await;
        assert_eq!(redirect.headers()[header::LOCATION], "portal/");
        let page = request(dir.path(), "/portal/", "").await;
        assert_eq!(page.headers()[header::CONTENT_SECURITY_POLICY], "frame-ancestors 'none'");
        assert_eq!(axum::body::to_bytes(page.into_body(), 100).await.unwrap(), "page");

        let script = request(dir.path(), "/portal/app.js", "").await;
        assert_eq!(script.headers()[header::CONTENT_TYPE], "text/javascript; charset=utf-8");
        let etag = script.headers()[header::ETAG].to_str().unwrap();
        assert_eq!(request(dir.path(), "/portal/app.js", etag).await.status(), 304);
        fs::write(dir.path().join("app.js"), "two").unwrap();
        assert_eq!(request(dir.path(), "/portal/app.js", etag).await.status(), 200);
    }

    #[tokio::test]
    async fn no_other_file_is_served() {
        let dir = directory(&[
            ("outside.json", "secret"),
            ("portal/index.html", "page"),
            ("portal/node.key", "secret"),
            ("portal/.hidden.json", "secret"),
            ("portal/keys.json/inner.json", "secret"),
        ]);
        for name in [
            "node.key",
            ".hidden.json",
            "keys.json",
            "keys.json/inner.json",
            "../outside.json",
            "..%2Foutside.json",
        ] {
            let path = format!("/portal/{name}");
            assert_eq!(
                request(&dir.path().join("portal"), &path, "").await.status(),
                404,
                "{name}"
            );
        }
    }

    #[test]
    fn a_directory_without_a_page_or_with_too_much_data_is_rejected() {
        let dir = directory(&[("keystore.json", "secret")]);
        assert_eq!(Portal::load(dir.path()).unwrap_err().to_string(), "it has no index.html");
        for name in ["index.html", "app.js"] {
            fs::File::create(dir.path().join(name)).unwrap().set_len(MAX_BYTES / 2).unwrap();
        }
        assert_eq!(Portal::load(dir.path()).unwrap_err().to_string(), "its files exceed 16 MiB");
    }
}
