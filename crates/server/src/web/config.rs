//! The settings of the web server beside the channels.

use std::collections::HashSet;
use std::path::PathBuf;
use std::str::FromStr;

use http::{HeaderName, HeaderValue};

use crate::config::check::{Check, joined};
use crate::config::layer::RawValue;
use crate::web::proxy::rule::ProxyRule;

/// Sites, proxy and redirect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WebConfig {
    /// The directory with a folder for each site.
    pub root: Option<PathBuf>,
    /// Memory for compressed files, in MB.
    pub(crate) compression_cache: u32,
    /// Whether other sites may read the files.
    pub cors: bool,
    /// Headers of files. An empty value removes one.
    pub headers: Vec<(String, String)>,
    /// Requests that other servers answer.
    pub proxies: Vec<ProxyRule>,
    /// The port without TLS on which browsers are redirected, if there is one.
    pub redirect: Option<u16>,
}

impl WebConfig {
    /// Whether there is anything to serve but the page of channels.
    pub(crate) fn is_on(&self) -> bool {
        self.root.is_some() || !self.proxies.is_empty()
    }

    /// Warns of a header that replaces the server's own and has no effect.
    pub(crate) fn warning(&self) -> Option<String> {
        let find = |wanted: &str, fits: fn(&str) -> bool| {
            let mut headers = self.headers.iter();
            headers.find(|(name, value)| name.eq_ignore_ascii_case(wanted) && fits(value))
        };
        let is_unknown = |value: &str| {
            let known = ["", "DENY", "SAMEORIGIN"];
            !known.iter().any(|known| known.eq_ignore_ascii_case(value))
        };
        let (_, value) = find("X-Frame-Options", is_unknown)?;
        let policy = find("Content-Security-Policy", |value| {
            value.contains("frame-ancestors")
        });
        policy.is_none().then(|| format!(
            "--web-header: browsers ignore 'X-Frame-Options: {value}', and show this site in frames of all others; give \
             DENY or SAMEORIGIN, or name the others in Content-Security-Policy: frame-ancestors"
        ))
    }
}

impl Check {
    pub(crate) fn web(&mut self) -> WebConfig {
        let root = self.path("wwwroot");
        let compression_cache = self.number("compression-cache");
        let cors = self.switch("cors");
        let show = |headers: &Vec<_>| joined(headers, show);
        let headers = self.split("web-header", RawValue::lines, headers, show);
        let mut prefixes = HashSet::new();
        let parse = |text: &str| {
            let rule = ProxyRule::from_str(text)?;
            let path = format!("/{}", rule.prefix.trim_start_matches('/'));
            match prefixes.insert(path.clone()) {
                true => Ok(rule),
                false => Err(format!("{path} is given twice: leave one out")),
            }
        };
        let proxies = self.list("proxy", parse, ProxyRule::to_string);
        let (redirect, port) = (self.switch("redirect"), self.number("redirect-port"));
        WebConfig {
            root,
            compression_cache,
            cors,
            headers: headers.concat(),
            proxies,
            redirect: redirect.then_some(port),
        }
    }
}

fn show((name, value): &(String, String)) -> String {
    format!("{name}: {value}")
}

/// One or more headers of HTTP, as `Name: value`.
fn headers(text: &str) -> Result<Vec<(String, String)>, String> {
    // Line ends as programs print them.
    let text = text.replace("\\n", "\n");
    let (mut parts, mut start, mut is_quoted) = (Vec::new(), 0, false);
    for (at, mark) in text.match_indices([',', ';', '\n', '"']) {
        is_quoted ^= mark == "\"";
        if mark != "\"" && !is_quoted && begins_header(&text[at + 1..]) {
            parts.push(&text[start..at]);
            start = at + 1;
        }
    }
    parts.push(&text[start..]);
    parts.into_iter().map(header).collect()
}

/// Whether a text after a comma is another header and not the rest of a value.
fn begins_header(text: &str) -> bool {
    let text = text.trim_start();
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '-');
    let (name, rest) = text.split_at(end.unwrap_or(text.len()));
    let value = rest.strip_prefix(':').filter(|_| !name.is_empty());
    // `https:` may be part of a value.
    value.is_some_and(|value| value.is_empty() || value.starts_with(' ') || name.contains('-'))
}

fn header(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once(':').unwrap_or((text, ""));
    let name = name.trim();
    let value = plain_value(name, value);
    let is_name = name.starts_with(|c: char| c.is_ascii_alphanumeric());
    if !is_name || HeaderName::try_from(name).is_err() || HeaderValue::from_str(value).is_err() {
        return Err(format!(
            "'{text}' is not a header: give a name and a value, such as X-Frame-Options: SAMEORIGIN"
        ));
    }
    if OF_THE_FILE.iter().any(|own| own.eq_ignore_ascii_case(name)) {
        return Err(format!(
            "the server sets the header '{name}' itself: leave it out"
        ));
    }
    Ok((name.to_owned(), value.to_owned()))
}

/// A value without what belongs to the configuration of nginx, as in `"SAMEORIGIN" always;`.
fn plain_value<'v>(name: &str, value: &'v str) -> &'v str {
    let value = value.trim().trim_end_matches(';').trim_end();
    let value = value.strip_suffix(" always").unwrap_or(value).trim_end();
    let inner = |[start, end]: [char; 2]| {
        let inner = value.strip_prefix(start)?.strip_suffix(end)?;
        (!inner.contains([start, end])).then_some(inner)
    };
    let keeps = QUOTED.iter().any(|own| own.eq_ignore_ascii_case(name));
    let quotes = [['\''; 2], ['“', '”'], ['"'; 2]].into_iter();
    let mut quotes = quotes.filter(|quotes| !(keeps && quotes[0] == '"'));
    quotes.find_map(inner).unwrap_or(value)
}

/// Headers whose values have quotes.
const QUOTED: [&str; 2] = ["Clear-Site-Data", "Speculation-Rules"];

/// Headers that the settings can't change.
const OF_THE_FILE: [&str; 14] = [
    "Accept-Ranges",
    "Allow",
    "Connection",
    "Content-Encoding",
    "Content-Length",
    "Content-Range",
    "Content-Type",
    "Date",
    "ETag",
    "Last-Modified",
    "Location",
    "Transfer-Encoding",
    "Upgrade",
    "Vary",
];

#[cfg(test)]
mod tests {
    use super::*;

    /// The headers of a text, each as `Name: value`.
    fn read(text: &str) -> Vec<String> {
        let headers = headers(text).unwrap();
        headers.iter().map(show).collect()
    }

    #[test]
    fn one_header() {
        for (text, expected) in [
            ("X-A: b: c", "X-A: b: c"),
            ("X-A", "X-A: "),
            // From nginx.
            (
                "X-Frame-Options: \"SAMEORIGIN\" always;",
                "X-Frame-Options: SAMEORIGIN",
            ),
            (
                "X-Frame-Options: 'SAMEORIGIN'",
                "X-Frame-Options: SAMEORIGIN",
            ),
            (
                "X-Frame-Options: SAMEORIGIN always",
                "X-Frame-Options: SAMEORIGIN",
            ),
            (
                "X-Frame-Options: SAMEORIGIN;",
                "X-Frame-Options: SAMEORIGIN",
            ),
            (
                "Clear-Site-Data: \"cache\" always;",
                "Clear-Site-Data: \"cache\"",
            ),
            ("X-A: \"b\", \"c\"", "X-A: \"b\", \"c\""),
        ] {
            assert_eq!(read(text), [expected]);
        }
        // Values with commas, semicolons and colons.
        for whole in [
            "Content-Security-Policy: default-src 'self'; img-src data: https:, script-src 'none'",
            "Permissions-Policy: camera=(), microphone=()",
            "Expires: Thu, 01 Jan 1970 00:00:00 GMT",
            "Access-Control-Allow-Origin: https://a.example, https://b.example",
            "NEL: {\"report_to\": \"a\", \"max_age\": 1}",
            "X-A: \"b, C: d\" e",
        ] {
            assert_eq!(read(whole), [whole]);
        }
    }

    #[test]
    fn several_headers() {
        let expected = [
            "X-Frame-Options: SAMEORIGIN",
            "Referrer-Policy: no-referrer",
        ];
        for text in [
            "X-Frame-Options: SAMEORIGIN, Referrer-Policy: no-referrer",
            "X-Frame-Options:SAMEORIGIN,Referrer-Policy:no-referrer",
            "X-Frame-Options: SAMEORIGIN\\nReferrer-Policy: “no-referrer”",
            "X-Frame-Options: \"SAMEORIGIN\" always; Referrer-Policy: \"no-referrer\" always;",
        ] {
            assert_eq!(read(text), expected);
        }
        assert_eq!(read("X-A: b, X-C:"), ["X-A: b", "X-C: "]);
    }

    #[test]
    fn frames_of_other_sites() {
        let warns = |text: &str| {
            let headers = headers(text).unwrap();
            let web = WebConfig {
                headers,
                ..WebConfig::default()
            };
            web.warning().is_some()
        };
        assert!(warns("X-Frame-Options: ALLOW-FROM https://a.example"));
        for fine in [
            "X-Frame-Options: sameorigin",
            "X-Frame-Options:",
            "X-Frame-Options: ALLOWALL, Content-Security-Policy: frame-ancestors https://a.example",
        ] {
            assert!(!warns(fine), "{fine}");
        }
    }

    #[test]
    fn no_headers() {
        for wrong in [
            "",
            ": a",
            "X A: b",
            "X-A: b\nc",
            "X-A: b\\nc",
            "-X-A",
            "add_header X-A \"b\";",
            "Content-Length: 5",
            "content-type: text/html",
        ] {
            assert!(headers(wrong).is_err(), "{wrong}");
        }
    }
}
