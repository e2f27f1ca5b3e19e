//! The hosts that a server may call. Clients choose the endpoint, and must not make the server call
//! machines in its own network (spec: N1.3).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

/// The push services of the browsers' makers, and those that the operator adds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Services {
    added: Vec<String>,
}

impl Services {
    /// Each of `added` is `HOST` or `HOST:PORT` as a URL has it: in lower case, and without `:443`.
    #[must_use]
    pub fn new(added: Vec<String>) -> Self {
        Self { added }
    }

    /// The allowed hosts, for clients (N1.6). `*` stands for any text.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn patterns(&self) -> Vec<String> {
        let google = ["fcm.googleapis.com", "jmt*.google.com"].map(String::from);
        let others = DOMAINS.map(|domain| format!("*{domain}"));
        [&google[..], &others, &self.added].concat()
    }

    /// Whether the server may post to this URL. It accepts only a form that all URL parsers read
    /// alike.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn allows(&self, endpoint: &str) -> bool {
        let is_plain = |byte: u8| byte.is_ascii_graphic() && !b"\"#<>\\`".contains(&byte);
        let rest = endpoint.strip_prefix("https://");
        let Some((authority, path)) = rest.and_then(|rest| rest.split_once('/')) else {
            return false;
        };
        let authority = authority.strip_suffix(":443").unwrap_or(authority);
        let is_added = self.added.iter().any(|added| added == authority);
        path.bytes().all(is_plain) && (is_added || is_known(authority))
    }
}

/// The host and port of an endpoint, without the parts that identify a device (N1.4).
pub(crate) fn host_of(endpoint: &str) -> &str {
    let rest = endpoint.split_once("://").map_or("", |(_, rest)| rest);
    let authority = rest.split(['/', '?', '#', '\\']).next().unwrap_or_default();
    authority.rsplit('@').next().unwrap_or_default()
}

fn is_known(host: &str) -> bool {
    let is_plain = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
    let is_label = |label: &str| !label.is_empty() && label.bytes().all(is_plain);
    // Not all hosts of Google: anybody can run programs on some of them.
    let numbered = host.strip_prefix("jmt");
    let number = numbered.and_then(|rest| rest.strip_suffix(".google.com"));
    let is_google =
        host == "fcm.googleapis.com" || number.is_some_and(|it| it.parse::<u8>().is_ok());
    host.split('.').all(is_label) && (is_google || DOMAINS.iter().any(|it| host.ends_with(it)))
}

const DOMAINS: [&str; 3] = [
    ".push.services.mozilla.com",
    ".push.apple.com",
    ".notify.windows.com",
];
