//! Port 80: sends browsers to `https://`, and answers the authority that issues certificates (RFC 8555 section 8.3).

use std::io;
use std::net::{IpAddr, TcpStream};
use std::sync::Arc;

use mles_connection::accept::{Listener, Listening};
use mles_connection::admission::{Accepted, Admission};
use mles_connection::http::{Health, below_page};
use mles_connection::transport::Tls;
use mles_connection::upgrade::lingering_close;

use crate::web::connection::Connection;
use crate::web::message::{Body, Request, Response, is_read, query};
use crate::web::requests::{Reply, Service, Timeouts};
use crate::web::spawn;

/// What port 80 answers.
pub(crate) struct Redirect {
    /// Whether a host name, in lower case, is one of this server.
    pub is_known: Box<dyn Fn(&str) -> bool + Send + Sync>,
    /// The port of `https://`.
    pub port: u16,
    /// Returns the response to a challenge of the authority, by the path of the request.
    pub challenge: Box<Challenge>,
}

type Challenge = dyn Fn(&str) -> Option<String> + Send + Sync;

impl std::fmt::Debug for Redirect {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut shown = f.debug_struct("Redirect");
        shown.field("port", &self.port).finish_non_exhaustive()
    }
}

impl Redirect {
    /// Serves these sockets, with a thread for each connection, until the process ends. `admission` is that
    /// of the TLS port, which counts the responses.
    ///
    /// # Errors
    /// One line that says what to do.
    pub(crate) fn start(
        self,
        listeners: Vec<std::net::TcpListener>,
        admission: &Arc<Admission>,
        has_ntfy: bool,
    ) -> Result<(), String> {
        let redirect = Arc::new(self);
        // The same limits as on the TLS port, but counted apart.
        let own = Arc::new(Admission::new(admission.limits, 1, Health::default()));
        for listener in listeners {
            let (redirect, admission, own) = (redirect.clone(), admission.clone(), own.clone());
            let take = move |stream, client: IpAddr| {
                let client = client.to_canonical();
                // Only a proxy on this machine, to which no limits apply, would leave out TLS.
                let Some(accepted) = Accepted::admit(&own, stream, client, true) else {
                    return Ok(());
                };
                let (redirect, admission) = (redirect.clone(), admission.clone());
                spawn(move || {
                    if let Err(error) =
                        redirect.serve(&accepted.stream, client, &admission, has_ntfy)
                    {
                        tracing::debug!("connection on port 80 failed: {error}");
                    }
                })
            };
            let started = Listening::start(Listener::Tcp(listener), take);
            started.map_err(|error| format!("cannot start a thread for --redirect: {error}"))?;
        }
        Ok(())
    }

    /// Answers the requests of a connection.
    fn serve(
        &self,
        socket: &TcpStream,
        client: IpAddr,
        admission: &Admission,
        has_ntfy: bool,
    ) -> io::Result<()> {
        let service = Service {
            admission,
            client,
            respond: &|request| Reply::Response(self.respond(request, has_ntfy)),
            report: &|_| {},
            has_mles: false,
            timeouts: Timeouts::STANDARD,
        };
        service.serve(&mut Connection::new(socket, Tls::None), Vec::new())?;
        lingering_close(socket, None)
    }

    /// With `has_ntfy`, every path may lead to a channel.
    fn respond(&self, request: &Request<'_, '_>, has_ntfy: bool) -> Response {
        let head = request.head;
        let is_read = is_read(head);
        if let Some(answer) = (self.challenge)(head.path()).filter(|_| is_read) {
            return Response::new(200)
                .with("Content-Type", "application/octet-stream")
                .body(Body::Bytes(answer.into()));
        }
        // Q1.3: after a redirect, the sender would go on sending its key unencrypted, and nobody would notice.
        let is_key = |it: &str| it.starts_with("key=") || has_ntfy && it.starts_with("auth=");
        let has_key = head.query().is_some_and(|it| it.split('&').any(is_key))
            || has_ntfy && head.values("authorization").next().is_some();
        let is_api = has_ntfy || below_page(head).is_some();
        if (has_key || matches!(head.method(), "POST" | "PUT")) && is_api {
            return Response::text(
                403,
                "Use https://: this request, with its key, was not encrypted.",
            );
        }
        let host = head.values("host").next().unwrap_or_default();
        let Some(name) = self.name(host).filter(|_| head.path().starts_with('/')) else {
            return Response::text(404, "This server has no site of this name.");
        };
        let port = match self.port {
            443 => String::new(),
            port => format!(":{port}"),
        };
        let location = format!("https://{name}{port}{}{}", head.path(), query(head));
        // Clients may turn the POST into a GET after 301, but not after 308 (RFC 9110 section 15.4).
        Response::new(if is_read { 301 } else { 308 }).with("Location", location)
    }

    /// The name of this server in a `Host` header.
    fn name(&self, host: &[u8]) -> Option<String> {
        let host = host.split(|byte| *byte == b':').next().unwrap_or_default();
        let host = host.strip_suffix(b".").unwrap_or(host);
        let name = std::str::from_utf8(host).ok()?.to_ascii_lowercase();
        (self.is_known)(&name).then_some(name)
    }
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, SocketAddr};

    use super::*;
    use crate::web::testing::{self, Peer, admission, header};

    fn server(port: u16) -> SocketAddr {
        let is_challenge = |path: &str| path == "/.well-known/acme-challenge/abc";
        let redirect = Redirect {
            is_known: Box::new(|name| name == "mles.example"),
            port,
            challenge: Box::new(move |path| is_challenge(path).then(|| "abc.key".to_owned())),
        };
        let client = Ipv4Addr::LOCALHOST.into();
        testing::listen(move |socket| {
            redirect
                .serve(&socket, client, &admission(), false)
                .unwrap()
        })
    }

    #[test]
    fn redirects_and_challenges() {
        let [standard, other] = [443, 8443].map(server);
        for (address, request, host, status, location) in [
            (
                standard,
                "GET /a%20b?c=/d",
                "MLES.example",
                301,
                "https://mles.example/a%20b?c=/d",
            ),
            (
                standard,
                "HEAD /",
                "mles.example.:80",
                301,
                "https://mles.example/",
            ),
            (
                standard,
                "POST /a",
                "mles.example",
                308,
                "https://mles.example/a",
            ),
            (
                other,
                "GET /",
                "mles.example",
                301,
                "https://mles.example:8443/",
            ),
            (
                other,
                "GET http://mles.example",
                "mles.example",
                301,
                "https://mles.example:8443/",
            ),
            (standard, "POST /mles/a", "mles.example", 403, ""), // Q1.3
            (
                standard,
                "GET /mles/a/messages?key=k",
                "mles.example",
                403,
                "",
            ),
            (standard, "GET /", "other.example", 404, ""),
            (standard, "GET /", "", 404, ""),
            (standard, "OPTIONS *", "mles.example", 404, ""),
            (
                standard,
                "GET /.well-known/acme-challenge/abc",
                "mles.example",
                200,
                "",
            ),
            (
                standard,
                "GET /.well-known/acme-challenge/abc",
                "192.0.2.1",
                200,
                "",
            ),
            (
                standard,
                "GET /.well-known/acme-challenge/x",
                "mles.example",
                301,
                "https://mles.example/.well-known/acme-challenge/x",
            ),
        ] {
            let mut client = Peer::connect(address);
            client.send(format!(
                "{request} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n"
            ));
            let head = client.head();
            assert!(
                head.starts_with(&format!("HTTP/1.1 {status} ")),
                "{request}: {head}"
            );
            assert_eq!(header(&head, "location").unwrap_or_default(), location);
            let body = client.rest();
            assert_eq!(body == "abc.key", status == 200, "{body}");
        }
    }

    /// A client may follow the redirect to `wss://`.
    #[test]
    fn websocket_without_tls() {
        let request = "GET / HTTP/1.1\r\nHost: mles.example\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
            Sec-WebSocket-Protocol: mles-websocket\r\n\r\n";
        let mut client = Peer::connect(server(443));
        client.send(request);
        let head = client.head();
        assert_eq!(
            header(&head, "location"),
            Some("https://mles.example/"),
            "{head}"
        );
    }
}
