//! Serves the portal's static files at `/portal/`.
//!
//! An operator may keep keys in the same directory, so only the portal's file types are served, and
//! neither hidden files nor subdirectories.

use std::{io, path::Path};

use axum::{
    Router,
    extract::{Path as UrlPath, Request, State},
    http::{HeaderName, StatusCode, header},
    response::{IntoResponse as _, Redirect, Response},
    routing::get,
};
use tower::ServiceExt as _;
use tower_http::services::ServeDir;

/// The path of the portal on the public listeners.
pub const PORTAL_PATH: &str = "/portal/";
/// The file that every portal directory has.
pub const PORTAL_INDEX: &str = "index.html";
/// The file extensions that the node serves.
const EXTENSIONS: [&str; 8] = ["html", "js", "css", "txt", "json", "svg", "png", "ico"];
/// The largest file that the node serves. It holds each response in memory.
const MAX_FILE_BYTES: u64 = 16 << 20;
/// Headers of every file. The page sets the rest of its content security policy itself, but only a
/// header can stop another site from framing it.
const HEADERS: [(HeaderName, &str); 4] = [
    (header::CONTENT_SECURITY_POLICY, "frame-ancestors 'none'"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::CACHE_CONTROL, "no-cache"),
];

/// The directory of the portal.
#[derive(Debug)]
pub struct Portal(ServeDir);

impl Portal {
    /// Checks that `dir` holds a portal. Each request reads its file from there.
    ///
    /// # Errors
    /// `index.html` is missing, or the directory cannot be read.
    pub fn load(dir: &Path) -> io::Result<Self> {
        if !dir.join(PORTAL_INDEX).try_exists()? {
            return Err(io::Error::other(format!("it has no {PORTAL_INDEX}")));
        }
        Ok(Self(ServeDir::new(dir).append_index_html_on_directories(false)))
    }

    /// Returns the routes that serve the files.
    pub fn router(self) -> Router {
        Router::new()
            // The page's links are relative, so its address must end with a slash. The redirect is
            // relative too, because a proxy may add a prefix to the path.
            .route(
                PORTAL_PATH.trim_end_matches('/'),
                get(async || Redirect::permanent(PORTAL_PATH.trim_start_matches('/'))),
            )
            .route(PORTAL_PATH, get(serve))
            .route(&format!("{PORTAL_PATH}{{name}}"), get(serve))
            .with_state(self.0)
    }
}

async fn serve(
    State(files): State<ServeDir>,
    name: Option<UrlPath<String>>,
    mut request: Request,
) -> Response {
    // `name` is percent-decoded, and `ServeDir` decodes the same segment again for itself.
    let segment = match name {
        None => Some(PORTAL_INDEX),
        Some(UrlPath(name)) if is_web_file(&name) => request.uri().path().strip_prefix(PORTAL_PATH),
        Some(_) => None,
    };
    let Some(uri) = segment.and_then(|segment| format!("/{segment}").parse().ok()) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    *request.uri_mut() = uri;
    // Only the ETag counts: by date, `ServeDir` would also answer 304 after a rollback to an older file.
    request.headers_mut().remove(header::IF_MODIFIED_SINCE);
    let Ok(file) = files.oneshot(request).await;
    let length = file.headers().get(header::CONTENT_LENGTH);
    if length.and_then(|length| length.to_str().ok()?.parse().ok()) > Some(MAX_FILE_BYTES) {
        return StatusCode::NOT_FOUND.into_response();
    }
    (HEADERS, file).into_response()
}

fn is_web_file(name: &str) -> bool {
    !name.starts_with('.')
        && !name.contains(['/', '\\'])
        && name.rsplit_once('.').is_some_and(|(_, extension)| EXTENSIONS.contains(&extension))
}

#[cfg(test)]
mod tests {
    use std::{
        fs,
        time::{Duration, SystemTime},
    };

    use axum::body::Body;
    use tempfile::TempDir;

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

    async fn request(dir: &Path, path: &str, tag: &str) -> Response {
        let request = Request::get(path)
            .header(header::IF_NONE_MATCH, tag)
            .header(header::IF_MODIFIED_SINCE, "Fri, 01 Jan 2100 00:00:00 GMT")
            .body(Body::empty());
        Portal::load(dir).unwrap().router().oneshot(request.unwrap()).await.unwrap()
    }

    #[tokio::test]
    async fn a_browser_gets_each_file_until_it_has_the_current_version() {
        let dir = directory(&[("index.html", "page"), ("app.js", "one")]);
        let redirect = request(dir.path(), "/portal", "").await;
        assert_eq!(redirect.headers()[header::LOCATION], "portal/");
        let page = request(dir.path(), "/portal/", "").await;
        for (name, value) in HEADERS {
            assert_eq!(page.headers()[name], value);
        }
        assert_eq!(page.headers()[header::CONTENT_SECURITY_POLICY], "frame-ancestors 'none'");
        assert_eq!(axum::body::to_bytes(page.into_body(), 100).await.unwrap(), "page");

        let script = request(dir.path(), "/portal/app.js", "").await;
        assert_eq!(script.headers()[header::CONTENT_TYPE], "text/javascript");
        let tag = script.headers()[header::ETAG].to_str().unwrap();
        assert_eq!(request(dir.path(), "/portal/app.js", tag).await.status(), 304);
        let file = fs::File::create(dir.path().join("app.js")).unwrap();
        for time in [SystemTime::now() + Duration::from_secs(2), SystemTime::UNIX_EPOCH] {
            file.set_modified(time).unwrap();
            assert_eq!(request(dir.path(), "/portal/app.js", tag).await.status(), 200);
        }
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
        let large = fs::File::create(dir.path().join("portal/dump.json")).unwrap();
        large.set_len(MAX_FILE_BYTES + 1).unwrap();
        for name in [
            "dump.json",
            "node.key",
            ".hidden.json",
            "keys.json",
            "keys.json/inner.json",
            "keys.json%2Finner.json",
            "%2Ehidden.json",
            "node.key%00.json",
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
    fn a_directory_without_a_page_is_rejected() {
        let dir = directory(&[("keystore.json", "secret")]);
        assert_eq!(Portal::load(dir.path()).unwrap_err().to_string(), "it has no index.html");
    }
}
