//! The page of channels.

use bytes::Bytes;

use super::Response;

/// The page may load files from this server and connect to it. Safari before 16 needs `ws:` and `wss:`, because its
/// 'self' excludes WebSockets. They have no host: a proxy may have changed it.
const HEADERS: &str = "Cache-Control: no-cache\r\n\
    X-Content-Type-Options: nosniff\r\n\
    Referrer-Policy: no-referrer\r\n\
    Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; \
    img-src 'self' blob:; media-src blob:; manifest-src 'self'; connect-src 'self' ws: wss:; \
    base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n\
    Cross-Origin-Opener-Policy: same-origin\r\n";

static INDEX: &[u8] = include_bytes!("../../../../page/index.html");

/// The other files below `page/`, sorted by their paths. `build.rs` lists them.
static FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/page_files.rs"));

fn media_type(name: &str) -> &'static str {
    match name.rsplit('.').next() {
        Some("css") => "text/css; charset=utf-8",
        Some("json") => "application/manifest+json",
        Some("png") => "image/png",
        Some("svg") => "image/svg+xml; charset=utf-8",
        _ => "text/javascript; charset=utf-8",
    }
}

/// The file at `path`. There is no favicon.ico, which some browsers request anyway; that is not an error.
pub(super) fn file(path: &str) -> Option<Response> {
    let (media_type, body) = match path.strip_prefix('/')? {
        "" => ("text/html; charset=utf-8", INDEX),
        "favicon.ico" => return Some(Response::new(204).with("Cache-Control", "max-age=86400")),
        name => (media_type(name), FILES.iter().find(|it| it.0 == name)?.1),
    };
    let lines = format!("{HEADERS}Content-Type: {media_type}\r\n");
    Some(Response {
        status: 200,
        lines: lines.into_bytes(),
        body: Bytes::from_static(body),
    })
}
