//! The file of the control socket. Only the server's user can open it, and only one server owns it.

use std::ffi::OsStr;
use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};

use mles_common::io::file::with_suffix;
use rustix::fs::{FlockOperation, Mode, OFlags, fchmod, flock};
use rustix::io::Errno;
use socket2::{Domain, SockAddr, Socket, Type};

/// The name of the socket in the data directory.
pub(super) fn name_for(port: u16) -> String {
    format!("control-{port}.sock")
}

/// The port in such a name.
pub(super) fn port_in(name: &OsStr) -> Option<u16> {
    let port = name.to_str()?.strip_prefix("control-")?;
    port.strip_suffix(".sock")?.parse().ok()
}

/// The device and the inode of a file.
pub(super) fn identity(file: &Metadata) -> (u64, u64) {
    (file.dev(), file.ino())
}

/// Connects without waiting. The error is [`ErrorKind::WouldBlock`] if a server listens but has stopped accepting.
pub(super) fn connect(path: &Path) -> io::Result<UnixStream> {
    let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
    socket.set_nonblocking(true)?;
    socket.connect(&address(path)?)?;
    socket.set_nonblocking(false)?;
    Ok(socket.into())
}

/// Removes the file when it is dropped.
#[derive(Debug)]
pub(super) struct SocketFile {
    path: PathBuf,
    identity: (u64, u64),
}

impl SocketFile {
    /// Creates the socket. It replaces only a socket on which nobody listens.
    pub(super) fn create(path: &Path) -> io::Result<(Self, UnixListener)> {
        let address = address(path)?;
        // The program that embeds a server may change its working directory.
        let path = std::path::absolute(path)?;
        let _lock = CreationLock::take(&path)?;
        remove_stale(&path)?;
        let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
        // Linux creates the file with the mode of the socket. The umask would affect all threads.
        let _ = fchmod(&socket, Mode::RUSR | Mode::WUSR);
        socket.bind(&address)?;
        let created = fs::symlink_metadata(&path)?;
        let identity = identity(&created);
        let file = Self { path, identity };
        // Other systems need this step. Nobody can connect before `listen`.
        if created.mode() & 0o777 != MODE {
            fs::set_permissions(&file.path, Permissions::from_mode(MODE))?;
        }
        socket.listen(BACKLOG)?;
        Ok((file, socket.into()))
    }
}

impl Drop for SocketFile {
    fn drop(&mut self) {
        // Somebody may have deleted the file, and another server may have created its own.
        if has_identity(&self.path, self.identity) {
            let _ = fs::remove_file(&self.path);
        }
    }
}

fn address(path: &Path) -> io::Result<SockAddr> {
    SockAddr::unix(path).map_err(|_| io::Error::other("the path is too long for a socket"))
}

fn has_identity(path: &Path, expected: (u64, u64)) -> bool {
    fs::symlink_metadata(path).is_ok_and(|file| identity(&file) == expected)
}

fn in_use() -> io::Error {
    io::Error::new(ErrorKind::AddrInUse, "another server is using it")
}

/// A file beside the socket that exists while a server creates the socket. Without it, a server that starts at the same
/// time would take the socket for stale, because that does not listen yet.
pub(super) struct CreationLock {
    path: PathBuf,
    _file: File,
}

impl CreationLock {
    pub(super) fn take(socket: &Path) -> io::Result<Self> {
        let path = with_suffix(socket, ".creating");
        let flags = OFlags::RDWR | OFlags::CREATE | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let file = File::from(rustix::fs::open(&path, flags, Mode::RUSR | Mode::WUSR)?);
        // Other errors mean that the file system has no locks.
        let is_held =
            flock(&file, FlockOperation::NonBlockingLockExclusive) == Err(Errno::WOULDBLOCK);
        // The previous holder may have removed the file since it was opened.
        if is_held || !has_identity(&path, identity(&file.metadata()?)) {
            return Err(in_use());
        }
        Ok(Self { path, _file: file })
    }
}

impl Drop for CreationLock {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path);
    }
}

/// Removes the socket of a server that was killed.
fn remove_stale(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(file) if file.file_type().is_socket() => {}
        Ok(_) => return Err(io::Error::other("it exists and is not a socket")),
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
    }
    match connect(path) {
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => fs::remove_file(path),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
        Ok(_) | Err(_) => Err(in_use()),
    }
}

const MODE: u32 = 0o600;

/// Connections that the kernel queues.
const BACKLOG: i32 = 16;
