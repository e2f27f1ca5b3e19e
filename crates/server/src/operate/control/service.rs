//! Accepts control connections. Each has its own thread, because a request can take minutes.

use std::io::{self, BufReader};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use mles_common::io::panics::spawn_for_connection;
use mles_common::io::thread::lock;
use mles_connection::accept::{Listener, Listening};

use super::protocol::{LINE_MAX, NoLine, Reply, read_line, write_line};
use super::requests::{Backend, answer};
use super::socket_file::{SocketFile, name_for};
use crate::base::installation::created_data_directory;

/// A control socket that accepts connections until it is closed or dropped.
#[derive(Debug)]
pub(crate) struct Control(Mutex<Option<(SocketFile, Listening)>>);

impl Control {
    /// Listens on `path`, or else in the data directory. An error is a clause that says what to do.
    pub(crate) fn start(
        path: Option<PathBuf>,
        port: u16,
        backend: impl Backend,
    ) -> Result<Self, String> {
        let path = match path {
            Some(path) => path,
            None => created_data_directory()?.join(name_for(port)),
        };
        let shown = path.display();
        let control = Self::listen(&path, IDLE_MAX, backend).map_err(|error| {
            format!("cannot listen on '{shown}': {error}; choose another path with --control")
        })?;
        tracing::debug!("the control socket is '{shown}'");
        Ok(control)
    }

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
