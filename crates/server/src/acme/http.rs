//! HTTPS to the authority. Requests block, so the futures of `instant-acme` are ready as soon as they are polled.

use std::fmt;
use std::future::Future;
use std::io::Read;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::thread;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use http::header::{HeaderValue, RETRY_AFTER, USER_AGENT};
use http::{Method, Request, Response, StatusCode};
use instant_acme::{BodyWrapper, BytesResponse, Error, HttpClient, Problem};
use mles_common::io::thread::lock;
use mles_common::tls::client_trust::provider;
use rustls::pki_types::CertificateDer;
use ureq::Agent;
use ureq::tls::{Certificate, RootCerts, TlsConfig};

use crate::acme::failure::{Failure, detail};

/// The HTTP client. Clones share their connections.
#[derive(Clone)]
pub(crate) struct Http {
    /// `None` if no certificate could be trusted.
    agent: Option<Agent>,
    /// The head of the last response; 200 without headers if there was none.
    last: Arc<Mutex<Response<()>>>,
}

impl Http {
    /// `trust` are the certificates of the authorities that may sign the server's; none stands for the system's.
    pub(crate) fn new(trust: &[CertificateDer<'static>]) -> Self {
        let system = match trust.is_empty() {
            true => rustls_native_certs::load_native_certs().certs,
            false => Vec::new(),
        };
        let roots: Vec<_> = trust
            .iter()
            .chain(&system)
            .map(|certificate| Certificate::from_der(certificate).to_owned())
            .collect();
        let has_roots = !roots.is_empty();
        let tls = TlsConfig::builder()
            .root_certs(RootCerts::Specific(Arc::new(roots)))
            .unversioned_rustls_crypto_provider(provider())
            .build();
        let config = Agent::config_builder()
            .tls_config(tls)
            .https_only(true)
            .http_status_as_error(false)
            .proxy(None)
            .timeout_global(Some(TIMEOUT))
            .build();
        Self {
            agent: has_roots.then(|| config.into()),
            last: Arc::default(),
        }
    }

    /// The time until the next order, if the last response was an error that asks to wait. In other responses
    /// `Retry-After` is the time until the next look at the same thing (RFC 8555, section 7.5.1).
    pub(crate) fn order_after(&self, now: SystemTime) -> Option<Duration> {
        let is_error = !lock(&self.last).status().is_success();
        self.retry_after(now).filter(|_| is_error)
    }

    /// The time that the last response asked to wait.
    pub(crate) fn retry_after(&self, now: SystemTime) -> Option<Duration> {
        let last = lock(&self.last);
        let text = last.headers().get(RETRY_AFTER)?.to_str().ok()?.trim();
        match text.parse() {
            Ok(seconds) => Some(Duration::from_secs(seconds)),
            Err(_) => {
                let then = httpdate::parse_http_date(text).ok()?;
                Some(then.duration_since(now).unwrap_or_default())
            }
        }
    }

    /// The error is a clause: the authority did not answer, or not in ACME.
    fn send(&self, mut request: Request<Vec<u8>>) -> Result<BytesResponse, String> {
        let agent = self.agent.as_ref().ok_or(NO_ROOTS)?;
        let program = concat!("mles/", env!("CARGO_PKG_VERSION"), " instant-acme");
        let headers = request.headers_mut();
        headers.insert(USER_AGENT, HeaderValue::from_static(program));
        *lock(&self.last) = Response::default();
        let is_post = request.method() == Method::POST;
        let host = request.uri().host().unwrap_or_default().to_owned();
        let fail = |error: &dyn fmt::Display| format!("can't reach {host}: {error}");

        let response = match request.body().is_empty() {
            true => agent.run(request.map(drop)),
            false => agent.run(request),
        };
        let (parts, body) = response
            .map_err(|error| fail(&explain(&error)))?
            .into_parts();
        let mut bytes = Vec::new();
        body.into_reader()
            .take(MAX_BODY)
            .read_to_end(&mut bytes)
            .map_err(|error| fail(&error))?;
        *lock(&self.last) = Response::from_parts(parts.clone(), ());
        if let Some(why) = fault(is_post, parts.status, &bytes) {
            return Err(format!("{host} answered {why}"));
        }
        Ok(Response::from_parts(parts, BodyWrapper::from(bytes)).into())
    }
}

impl HttpClient for Http {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        let http = self.clone();
        Box::pin(async move {
            let (parts, body) = request.into_parts();
            // The parts of an `instant-acme` body are always at hand.
            let mut body = BytesResponse::from(Response::new(body)).body;
            let body = body.into_bytes().await.map_err(Error::Other)?;
            http.send(Request::from_parts(parts, body.to_vec()))
                .map_err(|text| Error::Other(Box::new(Failure::authority(text))))
        })
    }
}

/// Why this response does not refuse an order: it is from a proxy or a web server, or the authority is busy, or the request
/// was for a public page, such as the directory.
fn fault(is_post: bool, status: StatusCode, body: &[u8]) -> Option<String> {
    if status.is_success() {
        return None;
    }
    match serde_json::from_slice::<Problem>(body) {
        Ok(_) if is_post && !status.is_server_error() => None,
        Ok(problem) => Some(format!("{status}: {}", detail(&problem))),
        Err(_) => Some(status.to_string()),
    }
}

fn explain(error: &ureq::Error) -> String {
    let ureq::Error::Rustls(rustls::Error::InvalidCertificate(error)) = error else {
        // The kind of error, which its text says too.
        return error.to_string().trim_start_matches("io: ").to_owned();
    };
    format!(
        "its certificate is refused ({error}): check this machine's clock, or give the CA's root certificate with --acme-ca"
    )
}

/// Runs a future of `instant-acme`. It never waits for a waker, because [`Http`] blocks.
pub(crate) fn block_on<T>(future: impl Future<Output = T>) -> T {
    let mut future = pin!(future);
    let mut context = Context::from_waker(Waker::noop());
    loop {
        match future.as_mut().poll(&mut context) {
            Poll::Ready(output) => return output,
            Poll::Pending => thread::yield_now(),
        }
    }
}

const NO_ROOTS: &str =
    "this machine has no CA certificates: install ca-certificates, or give --acme-ca";

const TIMEOUT: Duration = Duration::from_secs(30);
/// Bytes of a response: a certificate chain has a few thousand.
const MAX_BODY: u64 = 1 << 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_trusted_certificates_no_order_is_possible() {
        let http = Http {
            agent: None,
            last: Arc::default(),
        };
        let request = Request::new(BodyWrapper::from(Vec::new()));
        let error = block_on(http.request(request)).err().unwrap();
        let failure = Failure::from(error);
        assert_eq!(failure.cause, crate::acme::plan::Cause::Authority);
        assert!(failure.to_string().ends_with("give --acme-ca"), "{failure}");
        assert_eq!(http.order_after(SystemTime::now()), None);
    }

    #[test]
    fn only_the_response_to_an_order_refuses_it() {
        let problem =
            r#"{ "type": "urn:ietf:params:acme:error:rateLimited", "detail": "so it is." }"#;
        for (is_post, status, body, why) in [
            (true, StatusCode::OK, "", None),
            (true, StatusCode::TOO_MANY_REQUESTS, problem, None),
            (
                false,
                StatusCode::TOO_MANY_REQUESTS,
                problem,
                Some("429 Too Many Requests: so it is"),
            ),
            (
                true,
                StatusCode::SERVICE_UNAVAILABLE,
                problem,
                Some("503 Service Unavailable: so it is"),
            ),
            (true, StatusCode::FORBIDDEN, "<html>", Some("403 Forbidden")),
        ] {
            assert_eq!(fault(is_post, status, body.as_bytes()).as_deref(), why);
        }
    }
}
