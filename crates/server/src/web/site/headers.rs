//! The response headers that are the same for all files.

use mles_connection::http::push_line;

use crate::web::message::Response;

/// The headers of `--cors` and for security, with the changes from the settings.
#[derive(Debug)]
pub(super) struct Headers {
    lines: Vec<(String, String)>,
    allows_other_sites: bool,
}

impl Headers {
    pub(super) fn new(cors: bool, changes: &[(String, String)]) -> Self {
        let isolation: &[_] = if cors { &ISOLATION } else { &[] };
        let defaults = SECURITY.iter().chain(isolation);
        let is_changed = |name: &str| changes.iter().any(|line| line.0.eq_ignore_ascii_case(name));
        let mut lines: Vec<_> = defaults
            .filter(|(name, _)| !is_changed(name))
            .map(|&(name, value)| (name.to_owned(), value.to_owned()))
            .collect();
        lines.extend(changes.iter().filter(|line| !line.1.is_empty()).cloned());
        Self {
            lines,
            allows_other_sites: cors,
        }
    }

    /// Whether the settings say how long files may be cached.
    pub(super) fn set_caching(&self) -> bool {
        let is_caching = |line: &(String, _)| line.0.eq_ignore_ascii_case("Cache-Control");
        self.lines.iter().any(is_caching)
    }

    /// Adds the headers to a response. Those of the response itself stay.
    pub(super) fn complete(&self, mut response: Response, encrypted: bool) -> Response {
        let is_file = matches!(response.status, 200 | 206 | 304);
        // The settings can't have what is sent with a file, but for its caching.
        let own: Vec<_> = match is_file {
            true => Vec::new(),
            false => response.names().map(<[u8]>::to_vec).collect(),
        };
        for (name, value) in &self.lines {
            let is = |other: &str| name.eq_ignore_ascii_case(other);
            let is_caching = is("Cache-Control") || is("Expires");
            // RFC 6797 section 7.2: only over TLS.
            let is_hsts = is("Strict-Transport-Security");
            let is_set = own
                .iter()
                .any(|own| own.eq_ignore_ascii_case(name.as_bytes()));
            if !is_set && (is_file || !is_caching) && (encrypted || !is_hsts) {
                push_line(&mut response.lines, name, value.as_bytes());
            }
        }
        response
    }

    /// The response to OPTIONS for a file. With `--cors`, pages of other sites may ask for it with any header.
    pub(super) fn options(&self) -> Response {
        let response = Response::new(204).with("Allow", METHODS);
        match self.allows_other_sites {
            true => response
                .with("Access-Control-Allow-Methods", METHODS)
                .with("Access-Control-Allow-Headers", "*")
                .with("Access-Control-Max-Age", "86400"),
            false => response,
        }
    }
}

/// The methods for files.
pub(super) const METHODS: &str = "GET, HEAD, OPTIONS";

/// No subdomains: they may have servers without HTTPS.
const SECURITY: [(&str, &str); 4] = [
    ("X-Content-Type-Options", "nosniff"),
    ("Referrer-Policy", "strict-origin-when-cross-origin"),
    ("X-Frame-Options", "DENY"),
    ("Strict-Transport-Security", "max-age=31536000"),
];

/// The first three give a page `SharedArrayBuffer`. The last two let scripts of other sites read files and headers.
const ISOLATION: [(&str, &str); 5] = [
    ("Cross-Origin-Opener-Policy", "same-origin"),
    ("Cross-Origin-Embedder-Policy", "require-corp"),
    ("Cross-Origin-Resource-Policy", "same-origin"),
    ("Access-Control-Allow-Origin", "*"),
    ("Access-Control-Expose-Headers", "*"),
];
