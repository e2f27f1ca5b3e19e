//! What the response of a push service means (RFC 8030, N3.3).

use std::io::Read;
use std::time::{Duration, SystemTime};

use ureq::Body;
use ureq::http::Response;

/// A response, or the lack of one.
pub(crate) struct Reply {
    /// 0 without a response.
    pub(crate) status: u16,
    pub(crate) retry_after: Option<Duration>,
    /// Whether the service's date shows that tokens of this server look invalid.
    is_clock_wrong: bool,
    /// For the log.
    pub(crate) reason: String,
}

impl Reply {
    pub(crate) fn missing(reason: String) -> Self {
        Self {
            status: 0,
            retry_after: None,
            is_clock_wrong: false,
            reason,
        }
    }

    pub(crate) fn read(response: Response<Body>, endpoint: &str, contact: &str) -> Self {
        let ((head, body), now) = (response.into_parts(), SystemTime::now());
        let header = |name: &str| head.headers.get(name)?.to_str().ok();
        let mut text = Vec::new();
        // The status decides. A body that was read to its end lets the agent reuse the connection.
        drop(body.into_reader().take(4096).read_to_end(&mut text));
        // Microsoft gives its reasons in headers.
        let reasons = ["x-wns-error-description", "x-wns-status"].map(header);
        let mut parts: Vec<_> = reasons.into_iter().flatten().collect();
        let text = String::from_utf8_lossy(&text);
        parts.push(&text);
        let text = printable(&parts.join(" "), endpoint);
        let mut reason = format!("{} {text}", head.status).trim_end().to_owned();

        let is_about_token = matches!(head.status.as_u16(), 401 | 403);
        let date = header("date").and_then(|it| httpdate::parse_http_date(it).ok());
        let offset = date.map(|it| it.duration_since(now).unwrap_or_else(|it| it.duration()));
        let is_clock_wrong = is_about_token && offset > Some(HOUR);
        if is_clock_wrong {
            reason += " (this server's clock differs from the service's by more than an hour)";
        } else if is_about_token {
            reason += &format!(" (the token names the contact {contact})");
        }
        Self {
            status: head.status.as_u16(),
            retry_after: header("retry-after").and_then(|it| parse_retry_after(it, now)),
            is_clock_wrong,
            reason,
        }
    }

    /// Whether the same request may succeed later. Microsoft throttles with 406.
    pub(crate) fn is_temporary(&self) -> bool {
        matches!(self.status, 0 | 406 | 408 | 429 | 500..) || self.is_clock_wrong
    }
}

/// The scheme, the host, and a port other than 443 (RFC 6454).
pub(crate) fn origin(endpoint: &str) -> &str {
    let path = endpoint.match_indices('/').nth(2);
    let origin = &endpoint[..path.map_or(endpoint.len(), |(at, _)| at)];
    origin.strip_suffix(":443").unwrap_or(origin)
}

/// The start of a service's text as one line, without the parts of the endpoint that identify the device (N1.4).
pub(crate) fn printable(text: &str, endpoint: &str) -> String {
    let parts = endpoint[origin(endpoint).len()..].split(['/', '?', '=', '&']);
    let secrets = parts.filter(|part| part.len() >= 8);
    let text = secrets.fold(text.to_owned(), |text, secret| text.replace(secret, "…"));
    let words: Vec<_> = text.split_whitespace().collect();
    let is_plain = |letter: &char| matches!(letter, ' '..='~' | '…');
    words.join(" ").chars().filter(is_plain).take(200).collect()
}

/// Seconds or a date (RFC 9110 section 10.2.3).
pub(crate) fn parse_retry_after(text: &str, now: SystemTime) -> Option<Duration> {
    let date = || {
        httpdate::parse_http_date(text)
            .ok()?
            .duration_since(now)
            .ok()
    };
    text.parse().ok().map(Duration::from_secs).or_else(date)
}

/// The wait before the next attempt. Without `Retry-After` it is 5 s, and four times as long after
/// each further failure. It also grows if a service keeps asking for short waits.
pub(crate) fn retry_delay(failures: u32, asked: Option<Duration>) -> Duration {
    let backoff = |first: u64, factor: u64| {
        Duration::from_secs(first * factor.pow(failures.min(10))).min(BACKOFF_MAX)
    };
    asked.map_or(backoff(5, 4), |asked| asked.clamp(backoff(1, 2), HOUR))
}

const HOUR: Duration = Duration::from_secs(60 * 60);

/// How late a notification can be after an outage has ended.
const BACKOFF_MAX: Duration = Duration::from_secs(10 * 60);
