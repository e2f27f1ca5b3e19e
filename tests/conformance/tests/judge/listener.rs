//! A port on this machine whose connections each get a thread.

use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

/// Accepts connections until it is dropped.
pub(crate) struct Listener {
    /// The same port over IPv4, and over IPv6 if there is any.
    pub(crate) addresses: Vec<SocketAddr>,
    stop: Arc<AtomicBool>,
}

impl Listener {
    /// `serve` gets a connection, the number of those before it, and a flag that is set when the listener is dropped.
    pub(crate) fn start(
        serve: impl Fn(TcpStream, usize, &AtomicBool) -> std::io::Result<()> + Send + Sync + 'static,
    ) -> Self {
        let (serve, count) = (Arc::new(serve), Arc::new(AtomicUsize::new(0)));
        let (mut addresses, stop) = (Vec::new(), Arc::new(AtomicBool::new(false)));
        for socket in sockets() {
            addresses.push(socket.local_addr().unwrap());
            let (serve, count, stop) = (serve.clone(), count.clone(), stop.clone());
            thread::spawn(move || {
                let clients = socket.incoming().map_while(Result::ok);
                for client in clients.take_while(|_| !stop.load(Ordering::Relaxed)) {
                    let (serve, stop) = (serve.clone(), stop.clone());
                    let number = count.fetch_add(1, Ordering::Relaxed);
                    thread::spawn(move || serve(client, number, &stop));
                }
            });
        }
        Self { addresses, stop }
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        // So that its threads see it.
        for address in &self.addresses {
            let _ = TcpStream::connect(address);
        }
    }
}

/// One port over IPv4, and over IPv6 if there is any.
fn sockets() -> Vec<TcpListener> {
    let has_ipv6 = TcpListener::bind("[::1]:0").is_ok();
    loop {
        let four = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = four.local_addr().unwrap().port();
        match TcpListener::bind(("::1", port)) {
            Ok(six) => return vec![four, six],
            Err(_) if !has_ipv6 => return vec![four],
            // It is taken there.
            Err(_) => {}
        }
    }
}
