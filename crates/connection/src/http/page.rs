//! The page of channels.

use bytes::Bytes;

use super::Response;

/// The page may load files from this server and connect to it. Safari before 16 needs `ws:` and `wss:`, because its
/// 'self' excludes WebSockets. They have no host: a proxy may have changed it.
const HEADERS: &str = "Cache-Control: no-cache\r\n\
    X-Content-Type-Options: nosniff\r\n\
    Referrer-Policy: no-referrer\r\n\
    Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; \
    img-src 'self' blob:; connect-src 'self' ws: wss:; base-uri 'none'; form-action 'none'; \
    frame-ancestors 'none'\r\n\
    Cross-Origin-Opener-Policy: same-origin\r\n";

const SCRIPT: &str = "text/javascript";

macro_rules! read {
    ($name:literal) => {
        include_bytes!(concat!("../../../../page/", $name)).as_slice()
    };
}

/// The file at `path`. There is no favicon.ico, which some browsers request anyway; that is not an error.
pub(super) fn file(path: &str) -> Option<Response> {
    let (media_type, body) = match path {
        "/" => ("text/html", read!("index.html")),
        "/app.js" => (SCRIPT, read!("app.js")),
        "/attachments.js" => (SCRIPT, read!("attachments.js")),
        "/device.js" => (SCRIPT, read!("device.js")),
        "/server.js" => (SCRIPT, read!("server.js")),
        "/log.js" => (SCRIPT, read!("log.js")),
        "/images.js" => (SCRIPT, read!("images.js")),
        "/invitations.js" => (SCRIPT, read!("invitations.js")),
        "/text.js" => (SCRIPT, read!("text.js")),
        // Links to the files of the JavaScript package.
        "/mles.js" => (SCRIPT, read!("mles.js")),
        "/chat.js" => (SCRIPT, read!("chat.js")),
        "/style.css" => ("text/css", read!("style.css")),
        "/icon.svg" => ("image/svg+xml", read!("icon.svg")),
        "/favicon.ico" => return Some(Response::new(204).with("Cache-Control", "max-age=86400")),
        _ => return None,
    };
    let lines = format!("{HEADERS}Content-Type: {media_type}; charset=utf-8\r\n");
    Some(Response {
        status: 200,
        lines: lines.into_bytes(),
        body: Bytes::from_static(body),
    })
}
