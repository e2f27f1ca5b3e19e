//! Former functions, for programs that use them.

use std::net::TcpStream;
use std::sync::{Arc, LazyLock};
use std::{io, mem, thread};

use crate::tls::{CertificateResolver, server_config};
use bytes::Bytes;
use mles_common::io::thread::SERVICE;
use mles_connection::admission::{Admission, AdmittedConnection};
use mles_connection::tls::ServerTls;
use mles_connection::transport::Tls;
use rustls::ServerConfig;

use crate::web::connection::Connection;
use crate::web::message::Body;
use crate::web::redirect::Redirect;
use crate::web::requests::End;
use crate::web::{Web, give_way};

pub mod port80 {
    //! Listens on port 80.

    use std::sync::Arc;

    use mles_connection::admission::Admission;

    use super::Redirect;

    /// See [`Redirect::start`].
    ///
    /// # Errors
    /// One line that says what to do.
    #[deprecated(note = "use Redirect::start")]
    pub fn start(port: u16, redirect: Redirect, admission: &Arc<Admission>) -> Result<(), String> {
        redirect.start(port, admission)
    }
}

impl Redirect {
    /// Unlike the field, this `challenge` gets only the token of `/.well-known/acme-challenge/TOKEN`.
    #[deprecated(note = "set the fields")]
    #[must_use]
    pub fn new(
        is_known: impl Fn(&str) -> bool + Send + Sync + 'static,
        port: u16,
        challenge: impl Fn(&str) -> Option<String> + Send + Sync + 'static,
    ) -> Self {
        let folder = "/.well-known/acme-challenge/";
        Self {
            is_known: Box::new(is_known),
            port,
            challenge: Box::new(move |path| challenge(path.strip_prefix(folder)?)),
        }
    }
}

impl Body {
    /// An empty body. Unlike the former variant, this constant cannot be a pattern.
    #[deprecated(note = "use an empty Body::Bytes")]
    #[expect(non_upper_case_globals, reason = "it replaces a variant")]
    pub const None: Self = Self::Bytes(Bytes::new());
}

impl Web {
    /// Serves a connection on this thread until it is closed. `received` are the bytes that were read before. If the
    /// client wants to upgrade to Mles, the connection stays open, and the bytes from that request on are returned.
    ///
    /// It serves sites, the proxy and the page, but no channels over plain HTTP.
    #[deprecated(note = "use serve_aside")]
    pub fn serve_connection(
        &self,
        socket: &TcpStream,
        mut tls: Option<&mut ServerTls>,
        received: Vec<u8>,
        client: AdmittedConnection,
        admission: &Admission,
    ) -> Option<Vec<u8>> {
        let serve = || {
            let owned = tls.as_deref_mut().map(take_tls).transpose()?;
            let mut connection = Connection::new(socket, owned.map_or(Tls::None, Tls::Accepted));
            let end = self.serve(&mut connection, received, client, None, admission);
            if let (Some(lent), Tls::Accepted(owned)) = (tls, connection.tls) {
                *lent = owned;
            }
            end
        };
        match serve() {
            Ok(End::Upgrade(received)) => return Some(received),
            Ok(End::Close | End::CloseDuringUpload | End::Session(_)) => {}
            Err(error) => tracing::debug!("web connection failed: {error}"),
        }
        None
    }
}

/// Takes the TLS state, which a [`Connection`] must own, and leaves an unused one in its place.
fn take_tls(tls: &mut ServerTls) -> io::Result<ServerTls> {
    static UNUSED: LazyLock<Arc<ServerConfig>> =
        LazyLock::new(|| server_config(&Arc::new(CertificateResolver::new(Vec::new()))));
    Ok(mem::replace(tls, ServerTls::new(UNUSED.clone())?))
}

/// Runs a function on a thread with a low priority, and waits for it.
///
/// # Errors
/// The system has no more threads, or the function has panicked.
#[deprecated(note = "use spawn")]
pub fn run_aside<T: Send>(body: impl FnOnce() -> T + Send) -> io::Result<T> {
    let body = || {
        give_way();
        body()
    };
    let builder = thread::Builder::new().name("mles-web".to_owned());
    thread::scope(|scope| {
        let ended = builder
            .stack_size(SERVICE)
            .spawn_scoped(scope, body)?
            .join();
        ended.map_err(|_| io::Error::other("the thread has panicked"))
    })
}

#[cfg(test)]
#[expect(deprecated, reason = "they go on working")]
mod tests {
    use std::net::TcpListener;
    use std::sync::Arc;

    use super::*;
    use crate::web::testing::admission;

    #[test]
    fn a_challenge_gets_its_token() {
        let redirect = Redirect::new(|_| true, 443, |token| Some(format!("{token}.key")));
        let answer = (redirect.challenge)("/.well-known/acme-challenge/abc");
        assert_eq!(answer.as_deref(), Some("abc.key"));
        assert_eq!((redirect.challenge)("/abc"), None);
    }

    #[test]
    fn a_port_in_use_is_an_error() {
        let taken = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = taken.local_addr().unwrap().port();
        let redirect = Redirect::new(|_| true, 443, |_| None);
        let error = port80::start(port, redirect, &Arc::new(admission())).unwrap_err();
        assert!(error.contains("--redirect-port"), "{error}");
    }

    #[test]
    fn a_function_runs_on_another_thread() {
        let own = thread::current().id();
        assert!(run_aside(|| thread::current().id() != own).unwrap());
    }
}
