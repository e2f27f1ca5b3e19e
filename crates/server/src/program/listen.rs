//! Binds the listening sockets, and explains errors.

use std::fs::{self, Permissions};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;

use mles_connection::accept::Listener;
use socket2::{Domain, Protocol, SockRef, Socket, Type};

use crate::config::{Config, Listen, Obstacle, PlainAddress};

/// Bound sockets.
#[derive(Debug, Default)]
pub struct Bound {
    /// The listening sockets.
    pub listeners: Vec<TcpListener>,
    /// The address of each.
    pub addresses: Vec<SocketAddr>,
    /// Lines for the log.
    pub log_lines: Vec<String>,
}

/// Binds the configured addresses.
///
/// # Errors
///
/// One line that says what to do.
pub fn bind(plan: &Listen) -> Result<Bound, String> {
    let (mut bound, mut failed) = sockets(plan);
    for _ in 0..3 {
        if *plan == (Listen::Loopback { port: 0 }) && !failed.is_empty() {
            // The port that was free on 127.0.0.1 is taken on ::1.
            (bound, failed) = sockets(plan);
        }
    }
    if let Some((address, error)) = failed.first() {
        return Err(advice(*address, error));
    }
    for (listener, address) in bound.listeners.iter().zip(&bound.addresses) {
        let listening = SockRef::from(listener).listen(BACKLOG);
        listening.map_err(|error| advice(*address, &error))?;
    }
    Ok(bound)
}

/// Binds the address of another option.
fn bind_one(address: SocketAddr, option: &str) -> Result<TcpListener, String> {
    let bound = bind(&Listen::Addresses(vec![address]));
    let mut bound = bound.map_err(|line| for_option(&line, option))?;
    Ok(bound.listeners.remove(0))
}

/// Binds the places for connections without TLS (`--listen-plain`).
///
/// # Errors
///
/// One line that says what to do.
pub fn bind_plain(places: &[PlainAddress]) -> Result<Vec<Listener>, String> {
    let bind = |place: &PlainAddress| match place {
        PlainAddress::Tcp(address) => bind_one(*address, "--listen-plain").map(Listener::Tcp),
        PlainAddress::Unix(path) => {
            let failed = |error| {
                format!(
                    "can't listen on '{}' ({error}): check --listen-plain, and who may write to the directory",
                    path.display()
                )
            };
            if let Some(what) = no_socket(path) {
                return Err(format!("--listen-plain: {what}"));
            }
            // Left by a server that was killed.
            if UnixStream::connect(path)
                .is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
            {
                fs::remove_file(path).map_err(failed)?;
            }
            let listener = UnixListener::bind(path).map_err(failed)?;
            // The proxy may run as another user. Who can reach the directory can connect.
            fs::set_permissions(path, Permissions::from_mode(0o666)).map_err(failed)?;
            Ok(Listener::Unix(listener))
        }
    };
    places.iter().map(bind).collect()
}

/// The error if something else than a socket has this path.
fn no_socket(path: &Path) -> Option<String> {
    let found = fs::symlink_metadata(path).ok()?.file_type();
    (!found.is_socket()).then(|| {
        let path = path.display();
        format!("'{path}' exists and is no socket: give the path of a new file")
    })
}

/// Replaces the name of the option in a message about an address.
fn for_option(line: &str, option: &str) -> String {
    line.replace("--listen", option).replace("--port", option)
}

/// Binds the socket for metrics.
///
/// # Errors
///
/// One line that says what to do.
pub fn bind_metrics(address: SocketAddr) -> Result<TcpListener, String> {
    bind_one(address, "--metrics").map_err(|line| format!("metrics: {line}"))
}

/// Finds addresses that cannot be bound. The sockets do not listen, so clients and other programs notice nothing.
pub fn look(config: &Config) -> Vec<Obstacle> {
    let mut obstacles = Vec::new();
    for (key, plan) in config.places() {
        let failed = sockets(&plan).1.into_iter();
        obstacles.extend(failed.map(|(address, error)| obstacle(key, address, &error)));
    }
    let plain = config.behind_proxy.plain.iter();
    obstacles.extend(plain.filter_map(socket_obstacle));
    if let Some(root) = &config.web.root
        && let Err(error) = fs::read_dir(root)
    {
        let path = root.display();
        obstacles.push(Obstacle {
            key: "wwwroot",
            what: format!(
                "can't read the folder '{path}' ({error}): check its name and permissions"
            ),
            expected: false,
        });
    }
    obstacles
}

/// Why the server can't make the Unix socket of this place.
fn socket_obstacle(place: &PlainAddress) -> Option<Obstacle> {
    let PlainAddress::Unix(path) = place else {
        return None;
    };
    let found = |what, expected| Obstacle {
        key: "listen-plain",
        what,
        expected,
    };
    if let Some(what) = no_socket(path) {
        return Some(found(what, false));
    }
    let directory = path.parent().filter(|directory| !directory.is_dir())?;
    let what = format!(
        "the directory '{}' does not exist: create it, unless systemd does when it starts the server (RuntimeDirectory=)",
        directory.display()
    );
    Some(found(what, true))
}

fn obstacle(key: &'static str, address: SocketAddr, error: &io::Error) -> Obstacle {
    let normal = if error.kind() == io::ErrorKind::AddrInUse {
        "is in use: expected if this server is running; otherwise stop the other program, or"
    } else if error.kind() == io::ErrorKind::PermissionDenied {
        "needs a privilege: expected if systemd gives it to the server (AmbientCapabilities=); otherwise"
    } else {
        ""
    };
    let what = match normal {
        "" => advice(address, error),
        _ => format!("{address} {normal} choose another port with --port"),
    };
    let what = match key {
        "port" | "listen" => what,
        _ => for_option(&what, &format!("--{key}")),
    };
    Obstacle {
        key,
        what,
        expected: !normal.is_empty(),
    }
}

/// Binds these addresses, except those of IPv6 on a machine without it. Returns sockets that do not listen yet, and the
/// addresses that failed.
fn sockets(plan: &Listen) -> (Bound, Vec<(SocketAddr, io::Error)>) {
    let (mut bound, mut failed) = (Bound::default(), Vec::new());
    for mut address in plan.addresses() {
        if let (Listen::Loopback { .. }, Some(first)) = (plan, bound.addresses.first()) {
            address.set_port(first.port());
        }
        let mut made = socket(address, plan.only_v6(address));
        if address.is_ipv6() && made.as_ref().is_err_and(is_unsupported_family) {
            match plan {
                Listen::Loopback { .. } => {
                    let line = "no IPv6 on this machine: listening on 127.0.0.1 only";
                    bound.log_lines.push(line.to_owned());
                    continue;
                }
                Listen::Everywhere { port } => {
                    let line = "no IPv6 on this machine: listening on IPv4 only";
                    bound.log_lines.push(line.to_owned());
                    address = (Ipv4Addr::UNSPECIFIED, *port).into();
                    made = socket(address, false);
                }
                Listen::Addresses(_) => {}
            }
        }
        match made {
            Ok((address, socket)) => {
                bound.addresses.push(address);
                bound.listeners.push(socket.into());
            }
            Err(error) => failed.push((address, error)),
        }
    }
    (bound, failed)
}

/// A bound socket, and its address with the port that it got.
fn socket(address: SocketAddr, only_v6: bool) -> io::Result<(SocketAddr, Socket)> {
    let domain = Domain::for_address(address);
    let socket = Socket::new(domain, Type::STREAM, Some(Protocol::TCP))?;
    if address.is_ipv6() {
        socket.set_only_v6(only_v6)?;
    }
    // A restart does not wait for connections of the previous process.
    socket.set_reuse_address(true)?;
    socket.bind(&address.into())?;
    let own = socket.local_addr()?.as_socket();
    Ok((own.unwrap_or(address), socket))
}

fn is_unsupported_family(error: &io::Error) -> bool {
    // EAFNOSUPPORT, which has no `ErrorKind`.
    error.kind() == io::ErrorKind::AddrNotAvailable || error.raw_os_error() == Some(97)
}

/// The error if binding fails, with the remedy.
pub fn advice(address: SocketAddr, error: &io::Error) -> String {
    let kind = error.kind();
    let what = if kind == io::ErrorKind::AddrInUse {
        "the port is in use: stop the other program, or choose another with --port"
    } else if kind == io::ErrorKind::PermissionDenied {
        "not permitted: ports below 1024 need privileges; choose another with --port"
    } else if kind == io::ErrorKind::AddrNotAvailable {
        "this machine does not have the address: check --listen"
    } else {
        &error.to_string()
    };
    format!("cannot listen on {address}: {what}")
}

/// Connections that the kernel queues.
const BACKLOG: i32 = 1024;

#[cfg(test)]
mod tests {
    use std::net::Ipv6Addr;

    use super::*;
    use crate::test_dir::TestDir;

    #[test]
    fn only_a_socket_is_replaced() {
        let dir = TestDir::new();
        let places = |path: &Path| [PlainAddress::Unix(path.to_owned())];
        let left = dir.path().join("left");
        for _ in 0..2 {
            drop(bind_plain(&places(&left)).unwrap());
            assert_eq!(socket_obstacle(&places(&left)[0]), None);
        }
        let notes = dir.file("notes", "text");
        let error = bind_plain(&places(&notes)).unwrap_err();
        assert!(error.contains("is no socket"), "{error}");
        assert_eq!(fs::read(&notes).unwrap(), b"text");
        // systemd makes the directory of a service when it starts it.
        let missing = dir.path().join("missing/socket");
        for (path, expected) in [(notes, false), (missing, true)] {
            let found = socket_obstacle(&places(&path)[0]).unwrap();
            assert_eq!((found.key, found.expected), ("listen-plain", expected));
        }
    }

    #[test]
    fn metrics_on_all_addresses() {
        let all = (Ipv6Addr::UNSPECIFIED, 0).into();
        let listener = match bind_metrics(all) {
            Ok(listener) => listener,
            Err(line) => return assert!(!Path::new("/proc/net/if_inet6").exists(), "{line}"),
        };
        let port = listener.local_addr().unwrap().port();
        std::net::TcpStream::connect((Ipv4Addr::LOCALHOST, port)).unwrap();
    }

    #[test]
    fn bind_errors_as_obstacles() {
        let address: SocketAddr = "[::]:443".parse().unwrap();
        let table = [
            (
                io::ErrorKind::AddrInUse,
                true,
                "[::]:443 is in use: expected if this server is running; otherwise stop the other program, or choose another port with --port",
            ),
            (
                io::ErrorKind::PermissionDenied,
                true,
                "[::]:443 needs a privilege: expected if systemd gives it to the server (AmbientCapabilities=); otherwise choose another port with --port",
            ),
            (
                io::ErrorKind::AddrNotAvailable,
                false,
                "cannot listen on [::]:443: this machine does not have the address: check --listen",
            ),
        ];
        for (kind, expected, what) in table {
            let found = obstacle("port", address, &kind.into());
            assert_eq!((found.expected, &found.what[..]), (expected, what));
        }
    }
}
