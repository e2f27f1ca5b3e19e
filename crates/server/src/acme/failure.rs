//! Why an order failed, and what the operator can do about it.

use std::fmt;
use std::net::IpAddr;

use instant_acme::{Error, Problem};

use crate::acme::plan::{Cause, Method};

/// A failed order. The text is for the log. The HTTP client returns its failures inside an [`Error`].
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) cause: Cause,
    text: String,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        if let Error::Api(problem) = &error {
            Self::of(problem)
        } else if let Error::Json(error) = error {
            // Such as the page of a captive portal.
            Self::authority(format!("the CA's response is not understood: {error}"))
        } else if is_unreachable(&error) {
            Self::authority(error.to_string())
        } else {
            Self::refused(error.to_string())
        }
    }
}

impl Failure {
    /// The authority answered a request with this error.
    fn of(problem: &Problem) -> Self {
        let kind = kind(problem);
        let cause = match kind {
            "accountDoesNotExist" => Cause::Account,
            "serverInternal" | "externalAccountRequired" | "userActionRequired" | "badNonce" => {
                Cause::Authority
            }
            _ => Cause::Refused,
        };
        let hint = match kind {
            "externalAccountRequired" => {
                "this CA requires an account: give --acme-eab-kid and --acme-eab-key-file"
            }
            "invalidContact" | "unsupportedContact" => "check --email",
            "invalidProfile" => "check --acme-profile",
            "rejectedIdentifier" => "the CA does not issue certificates for this name",
            "caa" => CAA,
            _ => "",
        };
        let text = join(&detail(problem), hint);
        Self { cause, text }
    }

    /// The authority refused, or something is missing here.
    pub(crate) fn refused(text: String) -> Self {
        let cause = Cause::Refused;
        Self { cause, text }
    }

    /// No order is possible at all.
    pub(crate) fn authority(text: String) -> Self {
        let cause = Cause::Authority;
        Self { cause, text }
    }

    /// The authority could not validate the name with one method.
    pub(crate) fn validation(text: String) -> Self {
        let cause = Cause::Validation(1);
        Self { cause, text }
    }

    /// A failed validation with the authority's reason. `listens`: this server listens on port 80.
    pub(crate) fn invalid(method: Method, problem: Option<&Problem>, listens: bool) -> Self {
        let name = method.name();
        let Some(problem) = problem else {
            return Self::validation(format!("{name} failed: {NO_REASON}"));
        };
        let text = format!("{name} failed: {}", detail(problem));
        Self::validation(join(&text, &hint(method, problem, listens)))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl std::error::Error for Failure {}

/// The likely reason why a name can't be validated.
fn hint(method: Method, problem: &Problem, listens: bool) -> String {
    let detail = problem.detail.as_deref().unwrap_or_default();
    let port = match method {
        Method::TlsAlpn01 => 443,
        Method::Http01 => 80,
    };
    match kind(problem) {
        "dns" => "make a DNS record (A or AAAA) that points this name to this server's address".into(),
        "caa" => CAA.into(),
        "connection" if method == Method::Http01 && !listens => {
            "this server does not listen on port 80: give --redirect".into()
        }
        "connection" if has_ipv6(detail) => format!(
            "the CA tries IPv6 first: correct or remove the AAAA record if it is old, and open port {port} for IPv6"
        ),
        "tls" | "unauthorized" if has_ipv6(detail) => format!(
            "another server answers on port {port} at this IPv6 address: correct or remove the AAAA record if it is old"
        ),
        "connection" => format!(
            "check that the name has this server's address, and that port {port} is open and forwarded to it"
        ),
        "tls" | "unauthorized" if method == Method::TlsAlpn01 => {
            "another server answers on port 443, such as a CDN or proxy in front of this one, or a DNS record is old".into()
        }
        "unauthorized" => {
            "another web server answers on port 80, or a DNS record is old".into()
        }
        _ => String::new(),
    }
}

/// Whether the text names an IPv6 address: that which the authority used.
fn has_ipv6(text: &str) -> bool {
    text.split(|c: char| c.is_whitespace() || matches!(c, '[' | ']' | ',' | '"'))
        .map(|word| word.trim_end_matches(':'))
        .any(|word| matches!(word.parse(), Ok(IpAddr::V6(_))))
}

pub(crate) fn detail(problem: &Problem) -> String {
    let subproblems = problem.subproblems.iter().map(|sub| &sub.detail);
    let details: Vec<_> = std::iter::once(&problem.detail)
        .chain(subproblems)
        .flatten()
        // It ends in a log line.
        .map(|detail| detail.chars().map(|c| if c.is_control() { ' ' } else { c }))
        .map(|detail| detail.take(500).collect::<String>())
        .map(|detail| detail.trim_end_matches(['.', ' ']).to_owned())
        .collect();
    match details.is_empty() {
        true => match kind(problem) {
            "" => NO_REASON.to_owned(),
            kind => kind.escape_default().to_string(),
        },
        false => details.join("; "),
    }
}

fn join(text: &str, hint: &str) -> String {
    match hint {
        "" => text.to_owned(),
        hint => format!("{text}: {hint}"),
    }
}

/// The last part of an ACME error type.
fn kind(problem: &Problem) -> &str {
    let kind = problem.r#type.as_deref().unwrap_or_default();
    kind.strip_prefix("urn:ietf:params:acme:error:")
        .unwrap_or(kind)
}

pub(crate) fn is_of(error: &Error, expected: &str) -> bool {
    matches!(error, Error::Api(problem) if kind(problem) == expected)
}

/// Whether the authority did not answer, or not in ACME.
pub(crate) fn is_unreachable(error: &Error) -> bool {
    matches!(error, Error::Other(error) if error.is::<Failure>())
}

const CAA: &str = "a CAA record of the domain forbids this CA: add it there";
const NO_REASON: &str = "the CA gives no reason";

#[cfg(test)]
mod tests;
