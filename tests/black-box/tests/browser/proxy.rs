//! A reverse proxy, which has a server below a path.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use rustix::event::{PollFd, PollFlags, poll};

use black_box::{Server, read_head, tls};

/// Serves at `/chat/`, over plain HTTP, what a server has at `/`.
#[derive(Debug)]
pub(super) struct Proxy {
    port: u16,
    accepted: Arc<AtomicUsize>,
    /// How many of the accepted connections are forgotten: the first ones.
    forgotten: Arc<AtomicUsize>,
}

impl Proxy {
    /// Starts it, in front of this server.
    pub(super) fn new(server: &Server) -> Self {
        Self::start(server, false)
    }

    /// The same with a Basic login. The user name and the password are `family:secret`.
    pub(super) fn with_login(server: &Server) -> Self {
        Self::start(server, true)
    }

    fn start(server: &Server, has_login: bool) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let proxy = Self {
            port: listener.local_addr().unwrap().port(),
            accepted: Arc::default(),
            forgotten: Arc::default(),
        };
        let (accepted, server) = (proxy.accepted.clone(), server.address());
        let forgotten = proxy.forgotten.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let number = accepted.fetch_add(1, Ordering::Relaxed);
                let forgotten = forgotten.clone();
                let is_forgotten = move || number < forgotten.load(Ordering::Relaxed);
                thread::spawn(move || pass_on(client, server, has_login, is_forgotten));
            }
        });
        proxy
    }

    /// Where it has the page.
    pub(super) fn url(&self) -> String {
        format!("http://localhost:{}/chat/", self.port)
    }

    /// From now on nothing passes on the WebSockets that there are, not even their end: what a router does that has
    /// restarted, or a network that a phone has left. Downloads go on, because WebKit would otherwise have no
    /// connection left for this host.
    pub(super) fn forget(&self) {
        let accepted = self.accepted.load(Ordering::Relaxed);
        self.forgotten.store(accepted, Ordering::Relaxed);
    }
}

fn pass_on(
    mut client: TcpStream,
    server: SocketAddr,
    has_login: bool,
    is_forgotten: impl Fn() -> bool,
) -> io::Result<()> {
    let head = read_head(&mut client)?;
    if has_login && !head.contains("\nAuthorization: Basic ZmFtaWx5OnNlY3JldA==") {
        return client.write_all(
            b"HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Basic realm=\"home\"\r\n\
              Connection: close\r\nContent-Length: 0\r\n\r\n",
        );
    }
    let (_method, target) = head.split_once(' ').unwrap_or_default();
    if !target.starts_with("/chat/") {
        return client.write_all(b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n");
    }
    let mut server = tls::connect(TcpStream::connect(server)?, &tls::config())?;
    let mut head = head.replacen("/chat/", "/", 1);
    // Only the first request of a connection gets its path changed.
    let is_websocket = head.to_ascii_lowercase().contains("upgrade: websocket");
    if !is_websocket {
        head = head.replacen("\r\n", "\r\nConnection: close\r\n", 1);
    }
    server.write_all(head.as_bytes())?;
    let mut buffer = vec![0; 1 << 16];
    loop {
        let mut ends = [
            PollFd::new(&client, PollFlags::IN),
            PollFd::new(&server.sock, PollFlags::IN),
        ];
        poll(&mut ends, None)?;
        let [from_client, from_server] = ends.map(|end| !end.revents().is_empty());
        if is_websocket && is_forgotten() {
            io::copy(&mut client, &mut io::sink())?; // until the client gives up
            return Ok(());
        }
        if from_client {
            match client.read(&mut buffer)? {
                0 => return Ok(()),
                length => server.write_all(&buffer[..length])?,
            }
        }
        if from_server {
            let has_ended = server.conn.read_tls(&mut server.sock)? == 0;
            let state = server.conn.process_new_packets();
            let length = state.map_err(io::Error::other)?.plaintext_bytes_to_read();
            let mut bytes = vec![0; length];
            server.conn.reader().read_exact(&mut bytes)?;
            client.write_all(&bytes)?;
            if has_ended {
                return Ok(());
            }
        }
    }
}
