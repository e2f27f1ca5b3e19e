//! The command's side of the control socket: finds a running server, and sends requests to it.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, BufReader, ErrorKind};
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::de::DeserializeOwned;

use super::protocol::{
    EraseOutcome, Matches, MessageFilter, NoLine, Reply, Request, read_line, write_line,
};
use super::socket_file::{connect, identity, name_for, port_in};

/// Where a command looks for the server.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Location {
    /// The socket with this path.
    Socket(PathBuf),
    /// The sockets with the default name.
    #[non_exhaustive]
    Search {
        /// Where to look. With a port, the first directory in which a server answers counts.
        directories: Vec<PathBuf>,
        /// Without a port, exactly one server must answer.
        port: Option<u16>,
    },
}

/// Sends requests to one server. Each request has its own connection, so the operator can take any time in between.
///
/// Every error is one line, and can contain text from the server. Escape it before you print it.
#[derive(Debug)]
pub struct Client {
    socket: PathBuf,
}

impl Client {
    /// Finds the server.
    ///
    /// # Errors
    /// No server answers, or several do.
    pub fn find(location: &Location) -> Result<Self, String> {
        let socket = match location {
            Location::Socket(path) => path.clone(),
            Location::Search { directories, port } => search(directories, *port)?,
        };
        Ok(Self { socket })
    }

    /// The path of the server's socket.
    #[must_use]
    pub fn socket(&self) -> &Path {
        &self.socket
    }

    /// Counts messages. `on_wait` is called from time to time if that takes long.
    ///
    /// # Errors
    /// The server is unreachable, or reports an error.
    pub fn count(&self, filter: &MessageFilter, on_wait: impl FnMut()) -> Result<Matches, String> {
        let filter = filter.clone();
        self.ask(&Request::Count { filter }, "nothing was deleted", on_wait)
    }

    /// Deletes messages, except those that are newer than the `counted` ones, and rewrites the history file.
    ///
    /// # Errors
    /// The server is unreachable, or reports an error.
    pub fn erase(
        &self,
        filter: &MessageFilter,
        counted: Matches,
        on_wait: impl FnMut(),
    ) -> Result<EraseOutcome, String> {
        let filter = filter.clone();
        let until = if counted.messages == 0 {
            0
        } else {
            counted.newest
        };
        let unknown = "the messages may still exist, so run the command again";
        self.ask(&Request::Erase { filter, until }, unknown, on_wait)
    }

    /// `if_no_reply` tells the operator what it means if the request gets no valid reply.
    fn ask<T: DeserializeOwned>(
        &self,
        request: &Request,
        if_no_reply: &str,
        mut on_wait: impl FnMut(),
    ) -> Result<T, String> {
        let stream = connect(&self.socket).map_err(|error| unreachable(&self.socket, &error))?;
        let failed = |what: &str| {
            let socket = self.socket.display();
            format!("the server at '{socket}' {what}: {if_no_reply}")
        };
        // A server that refuses the connection closes it at once, and its reply says why.
        let _ = write_line(&stream, request);
        let (mut reader, mut line, mut patience) =
            (BufReader::new(&stream), Vec::new(), FIRST_NOTICE);
        loop {
            match read_line(&mut reader, &mut line, Instant::now() + patience) {
                Ok(()) => break,
                Err(NoLine::Late) => on_wait(),
                Err(NoLine::TooLong) => return Err(failed("sent a reply that is too long")),
                Err(NoLine::Closed) => return Err(failed("closed the connection without a reply")),
            }
            patience = NOTICE_INTERVAL;
        }
        match serde_json::from_slice(&line) {
            Ok(Reply::Ok(value)) => Ok(value),
            Ok(Reply::Error(why)) => Err(why),
            Err(_) => Err(failed("sent an invalid reply")),
        }
    }
}

/// The socket of the one server that listens in these directories.
fn search(directories: &[PathBuf], port: Option<u16>) -> Result<PathBuf, String> {
    // By identity, because two of the directories can be the same.
    let mut live = BTreeMap::new();
    let mut forbidden = None;
    for directory in directories {
        let paths = candidates(directory, port).unwrap_or_else(|error| {
            if error.kind() == ErrorKind::PermissionDenied {
                forbidden = Some(unreachable(directory, &error));
            }
            Vec::new()
        });
        for path in paths {
            match probe(&path) {
                Ok(identity) => _ = live.entry(identity).or_insert(path),
                Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                    forbidden = Some(unreachable(&path, &error));
                }
                Err(_) => {}
            }
        }
        if port.is_some() && !live.is_empty() {
            break;
        }
    }
    let mut live = Vec::from_iter(live.into_values());
    live.sort();
    match &live[..] {
        [socket] => Ok(socket.clone()),
        [] => Err(forbidden.unwrap_or_else(|| {
            let name = port.map_or("control socket".to_owned(), name_for);
            let directories = quoted(directories, " or ");
            format!(
                "no running server has a {name} in {directories}: start the server, run this command as the server's \
                 user, or give --control"
            )
        })),
        several => Err(format!(
            "several servers are running ({}): choose one with --port or --control",
            quoted(several, ", ")
        )),
    }
}

/// The paths in a directory that have the name of a control socket.
fn candidates(directory: &Path, port: Option<u16>) -> io::Result<Vec<PathBuf>> {
    let ports = match port {
        Some(port) => vec![port],
        None => {
            let files = fs::read_dir(directory)?.flatten();
            files
                .filter_map(|file| port_in(&file.file_name()))
                .collect()
        }
    };
    let paths = ports.into_iter().map(|port| directory.join(name_for(port)));
    Ok(paths.collect())
}

/// The identity of a socket on which a server listens.
fn probe(path: &Path) -> io::Result<(u64, u64)> {
    let file = fs::symlink_metadata(path)?;
    // With a symbolic link, the server's user could lead root to the socket of another program.
    if !file.file_type().is_socket() {
        return Err(ErrorKind::NotFound.into());
    }
    match connect(path) {
        Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
        Ok(_) | Err(_) => Ok(identity(&file)),
    }
}

fn unreachable(path: &Path, error: &io::Error) -> String {
    let advice = if error.kind() == ErrorKind::PermissionDenied {
        "run this command with sudo, or as the server's user"
    } else if error.kind() == ErrorKind::WouldBlock {
        "the server does not accept connections, and may be suspended"
    } else {
        "check the path, and that the server is running"
    };
    format!(
        "cannot reach a server at '{}' ({error}): {advice}",
        path.display()
    )
}

fn quoted(paths: &[PathBuf], separator: &str) -> String {
    let paths = paths.iter().map(|path| format!("'{}'", path.display()));
    Vec::from_iter(paths).join(separator)
}

/// When the operator first learns that the command is waiting, and how often after that.
const FIRST_NOTICE: Duration = Duration::from_secs(2);
const NOTICE_INTERVAL: Duration = Duration::from_secs(30);
