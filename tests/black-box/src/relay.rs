//! A way to a server that can break.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use crate::lock;

/// Passes on what comes to it and back, until its connections are [cut](Self::cut) or go [silent](Self::silence).
#[derive(Debug)]
pub struct Relay {
    port: u16,
    ways: Arc<Mutex<Vec<Way>>>,
    bytes: Arc<AtomicUsize>,
}

#[derive(Debug)]
struct Way {
    ends: [TcpStream; 2],
    silent: Arc<AtomicBool>,
}

impl Relay {
    /// To a server at this address.
    #[must_use]
    pub fn to(server: SocketAddr) -> Self {
        Self::slow(server, Duration::ZERO)
    }

    /// The same, on a line that takes this time for each byte.
    #[must_use]
    pub fn slow(server: SocketAddr, per_byte: Duration) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        if !per_byte.is_zero() {
            socket2::SockRef::from(&listener)
                .set_recv_buffer_size(64 << 10)
                .unwrap();
        }
        let port = listener.local_addr().unwrap().port();
        let ways = Arc::new(Mutex::new(Vec::new()));
        let bytes = Arc::new(AtomicUsize::new(0));
        let (all, counter) = (ways.clone(), bytes.clone());
        thread::spawn(move || {
            for near in listener.incoming() {
                if let Ok(far) = TcpStream::connect(server) {
                    lock(&all).push(Way::between(near.unwrap(), far, &counter, per_byte));
                }
            }
        });
        Self { port, ways, bytes }
    }

    /// Where it listens.
    #[must_use]
    pub fn url(&self) -> String {
        format!("wss://localhost:{}", self.port)
    }

    /// The bytes that it has received, in both directions.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Ends all its connections.
    pub fn cut(&self) {
        for way in lock(&self.ways).drain(..) {
            for end in way.ends {
                let _ = end.shutdown(Shutdown::Both);
            }
        }
    }

    /// Ends all its connections for the clients, while the server notices nothing.
    pub fn cut_for_clients(&self) {
        for way in lock(&self.ways).iter() {
            way.silent.store(true, Ordering::Relaxed);
            let _ = way.ends[0].shutdown(Shutdown::Both);
        }
    }

    /// Passes nothing on while `outage` runs, and then ends all its connections.
    pub fn cut_after(&self, outage: impl FnOnce()) {
        for way in lock(&self.ways).iter() {
            way.silent.store(true, Ordering::Relaxed);
        }
        outage();
        self.cut();
    }

    /// Has all its connections take whatever comes and pass nothing on, as a phone's do that has changed its network.
    pub fn silence(&self) {
        for way in lock(&self.ways).drain(..) {
            way.silent.store(true, Ordering::Relaxed);
        }
    }
}

impl Way {
    fn between(
        near: TcpStream,
        far: TcpStream,
        bytes: &Arc<AtomicUsize>,
        per_byte: Duration,
    ) -> Self {
        let clone = |stream: &TcpStream| stream.try_clone().unwrap();
        let silent = Arc::new(AtomicBool::new(false));
        let ends = [clone(&near), clone(&far)];
        for (from, to) in [(clone(&near), clone(&far)), (far, near)] {
            let (silent, bytes) = (silent.clone(), bytes.clone());
            thread::spawn(move || pass_on(from, to, &silent, &bytes, per_byte));
        }
        Self { ends, silent }
    }
}

fn pass_on(
    mut from: TcpStream,
    mut to: TcpStream,
    silent: &AtomicBool,
    bytes: &AtomicUsize,
    per_byte: Duration,
) {
    let mut buffer = [0; 16 << 10];
    while let Ok(count @ 1..) = from.read(&mut buffer) {
        bytes.fetch_add(count, Ordering::Relaxed);
        if !silent.load(Ordering::Relaxed) && to.write_all(&buffer[..count]).is_err() {
            break;
        }
        thread::sleep(per_byte * count as u32);
    }
    if !silent.load(Ordering::Relaxed) {
        let _ = to.shutdown(Shutdown::Both);
    }
}
