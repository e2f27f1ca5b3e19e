//! The web server beside the channels: files of sites, a proxy, and the redirect from port 80.
//!
//! Both servers pass a connection to [`Web::serve_aside`] if its first request is not an upgrade to Mles. It has a
//! thread for as long as it sends HTTP requests. If an upgrade to Mles follows on the same connection, as behind a proxy
//! that reuses its connections, the server gets the connection back.
//!
//! | module | content |
//! |---|---|
//! | [`hosting`] | starts what the settings ask for |
//! | [`connection`] | a blocking connection, with or without TLS |
//! | `requests` | the loop of requests and responses |
//! | [`message`] | a request, its body, and a response |
//! | [`proxy`] | paths that another server answers |
//! | [`redirect`] | the redirect to `https://`, and challenges of a certificate authority |

use std::cell::Cell;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use mles_common::io::deadline::DeadlineStream;
use mles_common::io::thread::SERVICE;
use mles_connection::admission::proxies::Proxies as TrustedProxies;
use mles_connection::admission::{Accepted, Admission, AdmittedConnection};
use mles_connection::http::{self, Availability, Health};
use mles_connection::transport::Tls;
use mles_connection::upgrade::lingering_close;
use mles_server::config::Config;

mod body;
mod buffered;
pub mod connection;
mod deprecated;
pub mod hosting;
pub mod message;
mod outgoing;
pub mod proxy;
pub mod redirect;
mod requests;
pub mod site;
#[cfg(test)]
mod testing;
mod tunnel;
mod write;

pub use deprecated::*;

use connection::Connection;
use message::{Request, Response, redirect_to_folder};
use proxy::Proxies;
use requests::{Activity, Service, Timeouts};
use site::Sites;

/// The web server. All connections share it.
#[derive(Debug)]
pub struct Web {
    health: Arc<Health>,
    proxies: Proxies,
    sites: Option<Sites>,
    /// Shared with each response that is being sent, without those that may never end.
    transfers: Arc<()>,
}

impl Web {
    /// The web server of these settings; `None` if they have neither sites nor a proxy. `health` answers `/healthz`.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn new(config: &Config, health: &Arc<Health>) -> Result<Option<Arc<Self>>, String> {
        let web = &config.web;
        if !web.is_on() {
            return Ok(None);
        }
        let proxies = Proxies::new(&web.proxies).map_err(|error| format!("--proxy: {error}"))?;
        let sites = web.root.as_ref().map(|root| Sites::new(root, web));
        let sites = sites.transpose();
        let sites = sites.map_err(|error| format!("--wwwroot: {error}"))?;
        for line in sites.iter().flat_map(Sites::without_start_page) {
            tracing::info!("{line}");
        }
        Ok(Some(Arc::new(Self {
            health: health.clone(),
            proxies,
            sites,
            transfers: Arc::default(),
        })))
    }

    /// Whether responses are being sent that the end of the process would cut off.
    #[must_use]
    pub fn is_sending(&self) -> bool {
        Arc::strong_count(&self.transfers) > 1
    }

    /// Serves a connection on a thread of its own until it is closed. `received` are the bytes that were read before. If
    /// the client wants to upgrade to Mles, `resume` gets the connection back with the bytes from that request on.
    pub fn serve_aside(
        self: &Arc<Self>,
        accepted: Accepted,
        tls: Tls,
        received: Vec<u8>,
        admission: &Arc<Admission>,
        resume: impl FnOnce(Accepted, Tls, Vec<u8>) + Send + 'static,
    ) {
        let (web, admission) = (self.clone(), admission.clone());
        let serve = move || {
            let mut connection = Connection::new(&accepted.stream, tls);
            let client = accepted.connection.get();
            let received = web.serve(&mut connection, received, client, &admission);
            let tls = connection.tls;
            match received {
                Ok(Some(received)) => resume(accepted, tls, received),
                Ok(None) => {}
                Err(error) => tracing::debug!("web connection failed: {error}"),
            }
        };
        if let Err(error) = spawn(serve) {
            tracing::warn!("no thread for a web request: {error}; the connection is closed");
        }
    }

    fn serve(
        &self,
        connection: &mut Connection<'_>,
        received: Vec<u8>,
        client: AdmittedConnection,
        admission: &Admission,
    ) -> io::Result<Option<Vec<u8>>> {
        let respond = |request: &mut Request<'_, '_>| {
            if client.from_proxy {
                believe(request, &admission.proxies);
            }
            self.respond(request, admission.availability())
        };
        let (idle, transfer) = (Cell::new(false), Cell::new(None));
        let report = |activity| {
            transfer.set((activity == Activity::Request).then(|| self.transfers.clone()));
            let is_idle = activity == Activity::Idle;
            if idle.replace(is_idle) != is_idle {
                admission.set_idle(client.id, is_idle);
            }
        };
        let service = Service {
            admission,
            client: client.address.to_canonical(),
            respond: &respond,
            report: &report,
            has_mles: true,
            timeouts: Timeouts::STANDARD,
        };
        connection.socket.set_nonblocking(false)?;
        let received = service.serve(connection, received)?;
        if received.is_none() {
            // Errors are those of a closed connection.
            let _ = close(connection);
        } else {
            DeadlineStream::end(connection.socket)?;
        }
        Ok(received)
    }

    /// Answers a request: the first of proxy, site and built-in page that has something for it.
    fn respond(&self, request: &mut Request<'_, '_>, availability: Availability) -> Response {
        if let Some(response) = self.proxies.respond(request) {
            return response;
        }
        // What the server responds without any site. Upgrades to Mles are not among these requests.
        let built_in = |path| {
            let found = http::built_in(request.head, path, availability, &self.health);
            let mut response = Response::new(found.status).body(found.body.into());
            response.lines = found.lines;
            response
        };
        let Some(sites) = &self.sites else {
            return built_in(request.head.path());
        };
        if let Some(response) = sites.respond(request) {
            return response;
        }
        let path = match request.head.path().strip_prefix(PAGE) {
            Some("") => return redirect_to_folder(request.head),
            Some(path) if path.starts_with('/') => path,
            Some(_) | None => request.head.path(),
        };
        match built_in(path) {
            Response { status: 404, .. } => sites.not_found(request),
            response => response,
        }
    }
}

/// Takes from a request what a trusted proxy says about the client.
fn believe(request: &mut Request<'_, '_>, trusted: &TrustedProxies) {
    let reported = trusted.client(request.head);
    request.client = reported.unwrap_or(request.client);
    let protocol = request.head.elements("x-forwarded-proto").last();
    request.encrypted |= protocol == Some(b"https");
}

/// The page of channels beside a site, which may have an own one at `/`.
const PAGE: &str = "/mles";

/// Between two looks at [`Web::is_sending`] during the shutdown.
pub const SENDING_INTERVAL: Duration = Duration::from_millis(50);

/// Closes a connection after its last response.
fn close(connection: &mut Connection<'_>) -> io::Result<()> {
    let tls = match &mut connection.tls {
        Tls::Accepted(tls) => Some(tls),
        Tls::Dialed(_) | Tls::None => None,
    };
    lingering_close(connection.socket, tls)
}

/// Starts a thread for web requests.
///
/// # Errors
/// The system has no more threads.
pub fn spawn(body: impl FnOnce() + Send + 'static) -> io::Result<()> {
    let body = || {
        give_way();
        body();
    };
    mles_common::io::thread::spawn("web", SERVICE, body).map(drop)
}

/// Lowers the priority of this thread, so that downloads do not delay messages. On Linux each thread has its own.
fn give_way() {
    if let Err(error) = rustix::process::nice(PRIORITY) {
        tracing::debug!("the priority of a thread stays as it is: {error}");
    }
}

/// Each step takes away a fifth of the CPU time while others want it, too.
const PRIORITY: i32 = 10;

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use mles_connection::http::parse_head;

    use super::*;

    #[test]
    fn a_trusted_proxy_describes_the_client() {
        for (lines, client, encrypted) in [
            ("", "127.0.0.1", false),
            ("X-Forwarded-For: 192.0.2.1\r\n", "192.0.2.1", false),
            ("X-Forwarded-Proto: https\r\n", "127.0.0.1", true),
            ("X-Forwarded-Proto: https, http\r\n", "127.0.0.1", false),
        ] {
            let head = format!("GET / HTTP/1.1\r\nHost: a\r\n{lines}\r\n");
            let (head, _) = parse_head(head.as_bytes()).unwrap().unwrap();
            let mut request = Request {
                head: &head,
                client: [127, 0, 0, 1].into(),
                encrypted: false,
                body: &mut io::empty(),
            };
            believe(&mut request, &TrustedProxies::default());
            let expected: IpAddr = client.parse().unwrap();
            assert_eq!((request.client, request.encrypted), (expected, encrypted));
        }
    }
}
