//! The rules of `--proxy`: which requests go to another web server, the *upstream*.

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

use http::Uri;
use percent_encoding::{
    AsciiSet, CONTROLS, percent_decode_str, percent_encode, utf8_percent_encode,
};

/// A rule of `--proxy`, such as `/api=http://127.0.0.1:3000`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProxyRule {
    /// The start of the paths, with a slash before each segment, and none at the end. Empty for all paths.
    pub prefix: String,
    /// The other server.
    pub target: Target,
}

impl FromStr for ProxyRule {
    type Err = String;

    /// The error says what is wrong, and what would be right.
    fn from_str(rule: &str) -> Result<Self, String> {
        let example = "give PREFIX=URL, such as /api=http://127.0.0.1:3000";
        let wrong = |what: &str| format!("'{rule}': {what}");
        let Some((prefix, url)) = rule.split_once('=') else {
            return Err(wrong(&format!("there is no '=': {example}")));
        };
        let prefix = parse_prefix(prefix.trim());
        Ok(Self {
            prefix: prefix.map_err(|what| wrong(&format!("{what}: {example}")))?,
            target: Target::parse(url.trim()).map_err(|error| wrong(&error))?,
        })
    }
}

impl fmt::Display for ProxyRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = if self.prefix.is_empty() { "/" } else { "" };
        write!(f, "{}{all}={}", self.prefix, self.target)
    }
}

/// The start of the paths as browsers send it. `/api/*` means the same as `/api`.
fn parse_prefix(text: &str) -> Result<String, &'static str> {
    if text.contains("://") || !text.starts_with('/') && is_host(text) {
        return Err("a rule is for all host names, so leave the name out, and begin with a slash");
    }
    let path = text.strip_suffix("/*").unwrap_or(text);
    if path.contains(['*', '^', '{', '}']) {
        return Err("a prefix has no patterns, and is for all paths below it");
    }
    let names = path.split('/').filter(|name| !name.is_empty());
    let names: Vec<Vec<u8>> = names
        .map(|name| percent_decode_str(name).collect())
        .collect();
    let is_relative = names.iter().any(|name| matches!(&**name, b"." | b".."));
    let is_special = |c: char| c.is_control() || matches!(c, '?' | '#' | '\\');
    // As in `location /api` or `GET /api`.
    let is_line = !text.starts_with('/') && text.contains(' ');
    if text.is_empty() || is_relative || is_line || path.contains(is_special) {
        return Err("the prefix is not a path");
    }
    let names = names.iter().map(|name| percent_encode(name, ENCODED));
    Ok(names.map(|name| format!("/{name}")).collect())
}

/// Whether a path without a slash at its start begins with the name of a host, and not of a folder such as `v1.0`.
fn is_host(path: &str) -> bool {
    let name = path.split('/').next().unwrap_or_default();
    let domain = name.rsplit_once('.').map_or("", |(_, domain)| domain);
    name == "localhost" || name.contains(':') || domain.starts_with(char::is_alphabetic)
}

/// What browsers send as a code in a path, and what would be read as something else.
const ENCODED: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'#')
    .add(b'%')
    .add(b'/')
    .add(b'<')
    .add(b'>')
    .add(b'?')
    .add(b'\\')
    .add(b'`')
    .add(b'{')
    .add(b'}');

/// The address of an upstream, as in `http://127.0.0.1:3000/base` or `http://unix:/run/app.sock`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    /// Where it listens.
    pub place: Place,
    /// Whether it uses TLS.
    pub(crate) is_encrypted: bool,
    /// Name and port as they were given.
    pub host: String,
    /// The path before that of a request, without a slash at its end.
    pub base: String,
}

/// Where an upstream listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    /// A host name or IP address, IPv6 without brackets, and a port.
    Tcp(String, u16),
    /// A Unix socket.
    Unix(PathBuf),
}

impl Target {
    /// Whether the address looks like that of a web site, and not of a program: `https://`, or `http://` with a domain and
    /// without a port. A server with several sites knows them by their names.
    #[must_use]
    pub(crate) fn is_site(&self) -> bool {
        let domain = self.host.rsplit_once('.').map_or("", |(_, domain)| domain);
        self.is_encrypted || domain.starts_with(char::is_alphabetic) && !domain.contains(':')
    }

    fn parse(url: &str) -> Result<Self, String> {
        if let Some(path) = url.strip_prefix("http://unix:") {
            return Self::unix(path);
        }
        let wrong = |what: &str| {
            format!("{what}: give http://HOST:PORT, https://HOST or http://unix:/PATH")
        };
        if url.contains(['*', '$']) {
            return Err(wrong(
                "the URL has a pattern, though the rest of the path follows it",
            ));
        }
        let encoded = utf8_percent_encode(url, CONTROLS).to_string();
        let uri: Uri = encoded.parse().map_err(|_| wrong("the URL is malformed"))?;
        let is_encrypted = match uri.scheme_str() {
            Some("http") => false,
            Some("https") => true,
            Some(_) | None => return Err(wrong("the URL is neither http:// nor https://")),
        };
        let authority = uri
            .authority()
            .ok_or_else(|| wrong("the URL has no host"))?;
        if authority.as_str().contains('@') {
            return Err(wrong("the URL has a user name"));
        }
        // `http` drops a fragment.
        if uri.query().is_some() || url.contains('#') {
            return Err(wrong("the URL has a query or a fragment"));
        }
        let port = match authority.port() {
            Some(port) => port.as_u16(),
            None if authority.as_str() != authority.host() => {
                return Err(wrong("the port is not a number up to 65535"));
            }
            None if is_encrypted => 443,
            None => 80,
        };
        let host = authority.host().trim_matches(['[', ']']).to_owned();
        if host.is_empty() || port == 0 {
            return Err(wrong("the URL has no host, or port 0"));
        }
        Ok(Self {
            place: Place::Tcp(host, port),
            is_encrypted,
            host: authority.as_str().to_owned(),
            base: uri.path().trim_end_matches('/').to_owned(),
        })
    }

    fn unix(path: &str) -> Result<Self, String> {
        if !path.starts_with('/') || path.ends_with('/') {
            return Err("give the socket's absolute path, as in http://unix:/run/app.sock".into());
        }
        Ok(Self {
            place: Place::Unix(path.into()),
            is_encrypted: false,
            host: "localhost".to_owned(),
            base: String::new(),
        })
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.is_encrypted { "https" } else { "http" };
        match &self.place {
            Place::Tcp(..) => write!(f, "{scheme}://{}{}", self.host, self.base),
            Place::Unix(path) => write!(f, "http://unix:{}", path.display()),
        }
    }
}

#[cfg(test)]
mod tests;
