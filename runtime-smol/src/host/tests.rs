//! Sessions whose tasks end in different ways.

use std::cell::Cell;
use std::future::poll_fn;
use std::io;
use std::os::unix::net::UnixStream;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::SystemTime;

use futures_rustls::{TlsConnector, client};
use mles_common::tls::client_trust::provider;
use mles_connection::batch::Batch;
use mles_sansio::{Ending, Event};
use mles_server::config::Config;
use mles_server::tls;
use mles_server::tls::self_signed::local_certificate;
use rustls::{ClientConfig, RootCertStore};
use smol::{Async, LocalExecutor, Task};

use super::*;

/// Panics on read when it is armed.
struct Trap {
    stream: Async<UnixStream>,
    armed: Rc<Cell<bool>>,
}

impl AsyncRead for Trap {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        assert!(!self.armed.get(), "the trap");
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for Trap {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_close(cx)
    }
}

type Io = IoThread<Sniff<Trap>>;
type Client = client::TlsStream<Async<UnixStream>>;

/// The start of a frame.
const BEGINNING: &[u8] = b"\x02\xfd\0\0\0\0beginning";

/// X1.15: however the task ends, the node is told, and all memory is freed.
#[test]
fn every_task_end_releases_the_session() {
    let end = |how: fn(Task<ConnectionOutcome>, &Cell<bool>)| {
        let io = Rc::new(Io::new(0, &config()));
        let executor = LocalExecutor::new();
        smol::block_on(executor.run(async {
            let armed = Rc::new(Cell::new(false));
            let (task, mut client) = session(&executor, &io, &armed).await;
            assert!(matches!(event(&io).await, Event::Opened { .. }));
            client.write_all(BEGINNING).await.unwrap();
            client.flush().await.unwrap();
            let Event::Heard { conn } = event(&io).await else {
                panic!("part of a message");
            };
            assert_eq!(io.0.connections().len(), 1);
            how(task, &armed);
            // Wakes the task in any case.
            let _ = client.close().await;
            let how = Ending::Lost;
            assert_eq!(event(&io).await, Event::Closed { conn, how });
            assert!(io.0.connections().is_empty());
        }));
    };
    end(|task, _| task.detach());
    end(|task, _| drop(task));
    end(|task, armed| {
        armed.set(true);
        task.detach();
    });
}

/// The task of a session, and its client.
async fn session<'a>(
    executor: &LocalExecutor<'a>,
    io: &Rc<Io>,
    armed: &Rc<Cell<bool>>,
) -> (Task<ConnectionOutcome>, Client) {
    let (identity, _) = local_certificate(None, SystemTime::now(), None, &[]).unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(identity.certificate().clone()).unwrap();
    let config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let identities = Arc::new(tls::CertificateResolver::new(vec![identity]));
    let tls = tls::server_config(&identities);
    let entrance = AcceptConfig::new(tls, Duration::from_secs(60), Arc::default());
    let (here, there) = Async::<UnixStream>::pair().unwrap();
    let (io, armed) = (io.clone(), armed.clone());
    let task = executor.spawn(async move {
        let stream = Trap {
            stream: there,
            armed,
        };
        let source = Source(1);
        let gate = || Availability::Open;
        let serve = serve(&io, &entrance, stream, source, gate, gate, |_| ());
        // This lasts as long as the session, so it must not contain the handshake.
        assert!(size_of_val(&serve) <= 256, "{}", size_of_val(&serve));
        serve.await
    });
    let name = "localhost".try_into().unwrap();
    let connector = TlsConnector::from(Arc::new(config));
    let mut client = connector.connect(name, here).await.unwrap();
    let request = "GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
                   Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\
                   Sec-WebSocket-Protocol: mles-websocket\r\n\r\n";
    client.write_all(request.as_bytes()).await.unwrap();
    client.flush().await.unwrap();
    let mut answer = [0; 12];
    client.read_exact(&mut answer).await.unwrap();
    assert_eq!(&answer, b"HTTP/1.1 101");
    (task, client)
}

fn config() -> Config {
    Config::load(["mles".into()].into_iter(), &|_| None, &|_| Vec::new()).unwrap()
}

/// The next event.
async fn event(io: &Io) -> Event {
    let next = poll_fn(|cx| {
        io.0.set_loop_waker(cx.waker());
        io.0.wake_queued();
        let mut taken = Batch::default();
        io.0.connections().take(&mut taken);
        match &taken.events[..] {
            [] => Poll::Pending,
            [event] => Poll::Ready(event.clone()),
            events => panic!("one at a time: {events:?}"),
        }
    });
    timeout(Duration::from_secs(30), next).await.unwrap()
}
