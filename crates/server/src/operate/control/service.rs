//! Accepts control connections. Each has its own thread, because a request can take minutes.

use std::fs::DirBuilder;
use std::io::{self, BufReader};
use std::os::fd::OwnedFd;
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use mles_common::io::panics::spawn_for_connection;
use mles_common::io::thread::lock;
use mles_connection::accept::{Listener, Listening};

use super::protocol::{LINE_MAX, NoLine, Reply, read_line, write_line};
use super::requests::{Backend, answer};
use super::socket_file::{SocketFile, name_for};
use crate::base::installation::data_directory;
use crate::base::periodic;
use crate::base::periodic::Trigger;

/// The control socket of a server, which may still wait for its path.
#[derive(Debug)]
pub(crate) struct ControlService {
    _control: Arc<OnceLock<Control>>,
    _retry: Option<Trigger>,
}

impl ControlService {
    /// Listens on `path`, or else in the data directory. If that fails, it logs why, and the server runs without it.
    /// If another server uses the path, as in a rolling update, this one waits for it up to `patience`.
    pub(crate) fn start(
        path: Option<PathBuf>,
        port: u16,
        patience: Duration,
        backend: impl Backend,
    ) -> Option<Self> {
        let path = path.or_else(|| Some(created_data_directory()?.join(name_for(port))))?;
        let shown = path.display().to_string();
        let listen = move || Control::listen(&path, IDLE_MAX, backend.clone());
        let (control, mut retry) = (Arc::new(OnceLock::new()), None);
        match listen() {
            Ok(listening) => {
                tracing::debug!("the control socket is '{shown}'");
                control.get_or_init(|| listening);
            }
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
                tracing::warn!(
                    "no control socket: cannot listen on '{shown}': {error}; unless this server replaces that one, \
                     choose another path with --control"
                );
                let control = Arc::downgrade(&control);
                let attempt = move || {
                    let Some((control, Ok(listening))) =
                        control.upgrade().map(|control| (control, listen()))
                    else {
                        return false;
                    };
                    control.get_or_init(|| listening);
                    tracing::info!("took over the control socket '{shown}'");
                    true
                };
                let started = periodic::retry("control", patience, attempt);
                retry = started
                    .inspect_err(|why| tracing::warn!("no control socket: {why}"))
                    .ok();
            }
            Err(error) => {
                tracing::warn!("no control socket: cannot listen on '{shown}': {error}; {ADVICE}")
            }
        }
        Some(Self {
            _control: control,
            _retry: retry,
        })
    }
}

/// A control socket that accepts connections until it is closed or dropped.
#[derive(Debug)]
pub(super) struct Control(Mutex<Option<(SocketFile, Listening)>>);

impl Control {
    /// `idle_max` is the time in which a command has to send each request, and to take each reply.
    pub(super) fn listen(
        path: &Path,
        idle_max: Duration,
        backend: impl Backend,
    ) -> io::Result<Self> {
        let (file, listener) = SocketFile::create(path)?;
        // Each connection holds a clone.
        let places = Arc::new(());
        let listening = Listening::start(Listener::Unix(listener), move |stream, _| {
            let stream = UnixStream::from(OwnedFd::from(stream));
            if Arc::strong_count(&places) > CONNECTIONS_MAX {
                // A new socket has room for one line.
                refuse(
                    &stream,
                    format!(
                        "the server already has {CONNECTIONS_MAX} control connections: try again later"
                    ),
                );
                return Ok(());
            }
            let (place, backend) = (places.clone(), backend.clone());
            let serve = move || {
                serve(&stream, idle_max, &backend);
                drop(place); // The place is free before the command sees the end.
            };
            spawn_for_connection("control", serve)
        })?;
        Ok(Self(Mutex::new(Some((file, listening)))))
    }

    /// Removes the file, and stops accepting. Open connections continue.
    pub(crate) fn close(&self) {
        if let Some((file, listening)) = lock(&self.0).take() {
            // The file goes first: while the socket listens, no other server replaces it.
            drop(file);
            listening.close();
        }
    }
}

impl Drop for Control {
    fn drop(&mut self) {
        self.close();
    }
}

/// A server may be meant to write nothing, so a missing data directory causes no warning.
fn created_data_directory() -> Option<PathBuf> {
    let Some(directory) = data_directory(&|name| std::env::var_os(name)) else {
        tracing::debug!("no control socket: neither XDG_DATA_HOME nor HOME is set");
        return None;
    };
    if let Err(error) = DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&directory)
    {
        let shown = directory.display();
        tracing::info!("no control socket: cannot create '{shown}': {error}; {ADVICE}");
        return None;
    }
    Some(directory)
}

/// Answers requests until the connection ends or exceeds a limit.
fn serve(stream: &UnixStream, idle_max: Duration, backend: &impl Backend) {
    if stream.set_write_timeout(Some(idle_max)).is_err() {
        return;
    }
    let mut reader = BufReader::new(stream);
    let why = loop {
        let mut line = Vec::new();
        match read_line(&mut reader, &mut line, Instant::now() + idle_max, LINE_MAX) {
            Ok(()) if write_line(stream, &answer(&line, stream, backend)).is_ok() => {}
            Ok(()) | Err(NoLine::Closed) => return,
            Err(NoLine::Late) => break format!("no request arrived within {idle_max:?}"),
            Err(NoLine::TooLong) => break format!("a request has at most {LINE_MAX} bytes"),
        }
    };
    refuse(stream, why);
}

/// Says why the connection ends. The command may have gone already.
fn refuse(stream: &UnixStream, why: String) {
    let _ = write_line(stream, &Reply::<()>::Error(why));
}

pub(super) const CONNECTIONS_MAX: usize = 8;

const IDLE_MAX: Duration = Duration::from_secs(10);

const ADVICE: &str = "to use commands such as mles status, choose another path with --control";
