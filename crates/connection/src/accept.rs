//! Accepting connections: socket options, and what to do when file descriptors or threads run out. The server accepts in
//! `admission/acceptor.rs`.

use std::fmt;
use std::fs::File;
use std::io;
use std::net::{IpAddr, Ipv6Addr, Shutdown, TcpListener, TcpStream};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use mles_common::io::thread::{SERVICE, spawn};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use socket2::SockRef;

/// Sets TCP_NOTSENT_LOWAT: the system takes no further data while 128 KiB are unsent. The rest
/// waits in the server, which can count it. Bytes in flight don't count, so a long line stays fast.
#[cfg_attr(
    not(any(target_os = "linux", target_os = "android")),
    expect(unused_variables, reason = "only Linux has it")
)]
pub fn limit_unsent(socket: SockRef<'_>) {
    #[cfg(any(target_os = "linux", target_os = "android"))]
    if let Err(error) = socket.set_tcp_notsent_lowat(128 << 10) {
        tracing::debug!("TCP_NOTSENT_LOWAT: {error}");
    }
}

/// Sets TCP_NODELAY on an accepted socket.
pub fn prepare(socket: SockRef<'_>) {
    if let Err(error) = socket.set_tcp_nodelay(true) {
        tracing::debug!("TCP_NODELAY: {error}");
    }
}

/// Sets TCP_QUICKACK. A client with Nagle's algorithm sends its next small segment only after an acknowledgement, which
/// the system would delay by up to 40 ms.
#[cfg_attr(
    not(any(target_os = "linux", target_os = "android")),
    expect(unused_variables, reason = "only Linux has it")
)]
pub fn acknowledge(socket: SockRef<'_>) {
    #[cfg(any(target_os = "linux", target_os = "android"))]
    if let Err(error) = socket.set_tcp_quickack(true) {
        tracing::debug!("TCP_QUICKACK: {error}");
    }
}

/// A listening socket.
#[derive(Debug)]
pub enum Listener {
    /// For TCP.
    Tcp(TcpListener),
    /// A Unix socket.
    Unix(UnixListener),
}

impl fmt::Display for Listener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let address = match self {
            Self::Tcp(listener) => listener.local_addr().map(|it| it.to_string()),
            Self::Unix(listener) => listener.local_addr().map(|it| {
                let path = it.as_pathname().unwrap_or(Path::new(""));
                path.display().to_string()
            }),
        };
        f.write_str(&address.unwrap_or_default())
    }
}

impl AsFd for Listener {
    fn as_fd(&self) -> BorrowedFd<'_> {
        match self {
            Self::Tcp(listener) => listener.as_fd(),
            Self::Unix(listener) => listener.as_fd(),
        }
    }
}

impl Listener {
    /// Accepts a connection. Returns the address of the other end; that of this machine for a Unix socket.
    ///
    /// # Errors
    /// Those of the operating system.
    pub fn accept(&self) -> io::Result<(TcpStream, IpAddr)> {
        match self {
            Self::Tcp(listener) => {
                let (stream, address) = listener.accept()?;
                Ok((stream, address.ip()))
            }
            Self::Unix(listener) => {
                let (stream, _) = listener.accept()?;
                // The system calls of a `TcpStream` are the same, except for addresses and options of TCP.
                Ok((OwnedFd::from(stream).into(), Ipv6Addr::LOCALHOST.into()))
            }
        }
    }
}

/// A listening socket that another thread may close.
#[derive(Debug)]
pub(crate) struct SharedListener {
    pub(crate) socket: Listener,
    is_closed: AtomicBool,
}

impl SharedListener {
    pub(crate) fn new(socket: Listener) -> Arc<Self> {
        let is_closed = AtomicBool::new(false);
        Arc::new(Self { socket, is_closed })
    }

    /// Accepts a connection; `None` if the socket is closed.
    pub(crate) fn accept(&self) -> Option<io::Result<(TcpStream, IpAddr)>> {
        let accepted = self.socket.accept();
        (!self.is_closed.load(Ordering::Relaxed)).then_some(accepted)
    }

    /// Stops listening, and wakes the thread that accepts. Returns whether the system supports that.
    pub(crate) fn close(&self) -> bool {
        self.is_closed.store(true, Ordering::Relaxed);
        SockRef::from(&self.socket).shutdown(Shutdown::Both).is_ok()
    }
}

/// A listening socket with its thread.
#[derive(Debug)]
pub struct Listening {
    listener: Arc<SharedListener>,
    thread: JoinHandle<()>,
}

impl Listening {
    /// Accepts connections until it is closed. `take` starts a thread for each, which is dropped if the system has none.
    ///
    /// # Errors
    /// The system has no thread to accept them.
    pub fn start(
        listener: Listener,
        take: impl Fn(TcpStream, IpAddr) -> io::Result<()> + Send + 'static,
    ) -> io::Result<Self> {
        let listener = SharedListener::new(listener);
        let shared = listener.clone();
        let thread = spawn("accept", SERVICE, move || accept(&shared, take))?;
        Ok(Self { listener, thread })
    }

    /// Stops listening before it returns.
    pub fn close(self) {
        // Where closing does not wake the thread, it ends with the process.
        if self.listener.close() {
            let _ = self.thread.join();
        }
    }
}

fn accept(listener: &SharedListener, take: impl Fn(TcpStream, IpAddr) -> io::Result<()>) {
    let mut backoff = AcceptBackoff::new();
    while let Some(accepted) = listener.accept() {
        match accepted {
            Ok((stream, address)) => {
                backoff.accepted();
                match take(stream, address) {
                    Ok(()) => backoff.thread_started(),
                    Err(error) => std::thread::sleep(backoff.no_thread(&error)),
                }
            }
            Err(error) => std::thread::sleep(backoff.accept_failed(&listener.socket, &error)),
        }
    }
}

/// Handles errors of `accept`: when file descriptors run out, the accept loop neither spins nor stalls.
#[derive(Debug)]
pub struct AcceptBackoff {
    /// A spare descriptor, used to accept and drop the connection that waits.
    reserve: Option<File>,
    descriptors: Shortage,
    threads: Shortage,
}

impl AcceptBackoff {
    /// Opens the spare descriptor.
    #[expect(clippy::new_without_default, reason = "it opens a file")]
    pub fn new() -> Self {
        Self {
            reserve: reserve(),
            descriptors: Shortage::default(),
            threads: Shortage::default(),
        }
    }

    /// A connection was accepted.
    pub fn accepted(&mut self) {
        if self.descriptors.is_over(Instant::now()) {
            tracing::info!("file descriptors are available again: accepting connections");
        }
    }

    /// The connection has its thread.
    pub fn thread_started(&mut self) {
        if self.threads.is_over(Instant::now()) {
            tracing::info!("threads are available again: accepting connections");
        }
    }

    /// The system has no thread for the connection, which is dropped. Returns the pause before the next `accept`.
    pub fn no_thread(&mut self, error: &io::Error) -> Duration {
        if self.threads.is_new(Instant::now()) {
            tracing::warn!(
                "out of threads ({error}): dropping new connections; lower --max-pending-connections or raise the limit (ulimit -u, TasksMax=)"
            );
        }
        BACK_OFF
    }

    /// `accept` failed. Returns the pause before the next one.
    pub fn accept_failed(&mut self, listener: &Listener, error: &io::Error) -> Duration {
        if let Some(Errno::NFILE | Errno::MFILE) = Errno::from_io_error(error) {
            // The system may report the shortage without a connection that waits.
            if !has_pending_connection(listener) {
                return BACK_OFF;
            }
            if self.descriptors.is_new(Instant::now()) {
                tracing::warn!(
                    "out of file descriptors: dropping new connections; lower --max-sessions or raise the limit (ulimit -n)"
                );
            }
            if self.reserve.take().is_some() {
                let _ = listener.accept();
            }
            self.reserve = reserve();
            return BACK_OFF;
        }
        // Only this connection failed, not the listener.
        tracing::debug!("accept failed: {error}");
        match error.kind() == io::ErrorKind::ConnectionAborted {
            true => Duration::ZERO,
            false => BACK_OFF,
        }
    }
}

/// Whether a connection waits to be accepted.
fn has_pending_connection(listener: &Listener) -> bool {
    let mut listener = [PollFd::new(listener, PollFlags::IN)];
    matches!(poll(&mut listener, Some(&Timespec::default())), Ok(1..))
}

fn reserve() -> Option<File> {
    File::open("/dev/null").ok()
}

/// Logs the begin and the end of a shortage. During one, some connections still succeed, which does not end it.
#[derive(Debug, Default)]
struct Shortage {
    /// Time of the last failure.
    last: Option<Instant>,
}

impl Shortage {
    /// Reports a failure; returns whether the shortage is new.
    fn is_new(&mut self, now: Instant) -> bool {
        let before = self.last.replace(now);
        before.is_none_or(|last| now - last >= SHORTAGE_END)
    }

    /// Reports a success; returns whether the shortage has just ended.
    fn is_over(&mut self, now: Instant) -> bool {
        self.last
            .take_if(|last| now - *last >= SHORTAGE_END)
            .is_some()
    }
}

/// Pause after a failed accept.
const BACK_OFF: Duration = Duration::from_millis(50);

/// A shortage ends after this time without a failure.
const SHORTAGE_END: Duration = Duration::from_secs(10);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_a_shortage_and_its_end_once() {
        let start = Instant::now();
        let at = |millis| start + Duration::from_millis(millis);
        let mut shortage = Shortage::default();
        assert!(!shortage.is_over(at(0)), "there was none");
        assert!(shortage.is_new(at(0)));
        for millis in (50..20_000).step_by(50) {
            let told = if millis % 100 == 0 {
                shortage.is_new(at(millis))
            } else {
                shortage.is_over(at(millis))
            };
            assert!(!told, "{millis}");
        }
        assert!(!shortage.is_over(at(29_000)));
        assert!(shortage.is_over(at(29_900)));
        assert!(!shortage.is_over(at(50_000)));
        assert!(shortage.is_new(at(50_000)));
        assert!(shortage.is_new(at(60_000)), "another, with nobody between");
        assert!(shortage.is_over(at(70_000)));
    }
}
