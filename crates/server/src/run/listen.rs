//! Binds the listening sockets, and explains errors.

use std::fs::{self, Permissions};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;

use mles_connection::accept::Listener;
use socket2::{Domain, Protocol, SockRef, Socket, Type};

use crate::operate::handover::Place;
use crate::operate::{handover, restart_check};
use crate::settings::Settings;
use crate::settings::behind_proxy::PlainAddress;
use crate::settings::listen::Listen;

/// An address of the configuration on which the server can't listen now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// The key of the setting that it comes from.
    pub key: &'static str,
    /// The reason, and what to do.
    pub what: String,
    /// Whether this is normal: the port is in use, perhaps by the server itself.
    pub expected: bool,
}

/// Bound sockets.
#[derive(Debug, Default)]
pub struct Bound {
    /// The listening sockets.
    pub listeners: Vec<TcpListener>,
    /// The address of each.
    pub addresses: Vec<SocketAddr>,
    /// Lines for the log.
    pub(crate) log_lines: Vec<String>,
}

/// Binds the configured addresses.
///
/// # Errors
///
/// One line that says what to do.
pub fn bind(plan: &Listen) -> Result<Bound, String> {
    let mut made = sockets(plan, inherit_or_bind);
    for _ in 0..3 {
        if *plan == (Listen::Loopback { port: 0 }) && !made.failed.is_empty() {
            // The port that was free on 127.0.0.1 is taken on ::1.
            made = sockets(plan, inherit_or_bind);
        }
    }
    if let Some((address, error)) = made.failed.first() {
        return Err(advice(*address, error));
    }
    let bound = made.bound;
    for ((listener, address), place) in bound
        .listeners
        .iter()
        .zip(&bound.addresses)
        .zip(made.places)
    {
        let listening = SockRef::from(listener).listen(BACKLOG);
        let kept = listening.and_then(|()| handover::keep(place, listener));
        kept.map_err(|error| advice(*address, &error))?;
    }
    Ok(bound)
}

/// The socket that the previous program had for this place, or a new one.
fn inherit_or_bind(address: SocketAddr, only_v6: bool) -> io::Result<Socket> {
    if let Some(inherited) = handover::take(&Place::Tcp { address, only_v6 }) {
        return Ok(inherited);
    }
    socket(address, only_v6).or_else(|error| {
        // The port may have moved to another address.
        match error.kind() == io::ErrorKind::AddrInUse && handover::close_port(address.port()) {
            true => socket(address, only_v6),
            false => Err(error),
        }
    })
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
pub(crate) fn bind_plain(places: &[PlainAddress]) -> Result<Vec<Listener>, String> {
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
            let place = Place::Unix(path.display().to_string());
            let listener = match handover::take(&place).filter(|_| path.exists()) {
                Some(inherited) => inherited.into(),
                None => bind_unix(path).map_err(failed)?,
            };
            handover::keep(place, &listener).map_err(failed)?;
            Ok(Listener::Unix(listener))
        }
    };
    places.iter().map(bind).collect()
}

fn bind_unix(path: &Path) -> io::Result<UnixListener> {
    // Left by a server that was killed.
    if UnixStream::connect(path)
        .is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
    {
        fs::remove_file(path)?;
    }
    let listener = UnixListener::bind(path)?;
    // The proxy may run as another user. Who can reach the directory can connect.
    fs::set_permissions(path, Permissions::from_mode(0o666))?;
    Ok(listener)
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
pub(crate) fn bind_metrics(address: SocketAddr) -> Result<TcpListener, String> {
    bind_one(address, "--metrics").map_err(|line| format!("metrics: {line}"))
}

/// Finds addresses that cannot be bound. The sockets do not listen, so clients and other programs notice nothing.
pub fn look(config: &Settings) -> Vec<Obstacle> {
    let mut obstacles = Vec::new();
    let inherited = restart_check::inherited_addresses();
    for (key, plan) in config.places() {
        let failed = sockets(&plan, socket).failed.into_iter();
        let failed = failed.filter(|(address, error)| {
            let is_in_use = error.kind() == io::ErrorKind::AddrInUse;
            let is_own =
                |it: &SocketAddr| it == address || is_in_use && it.port() == address.port();
            !inherited.iter().flatten().any(is_own)
        });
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
    // At a restart, nothing will stop another program, or grant a privilege.
    for obstacle in &mut obstacles {
        obstacle.expected &= inherited.is_none();
    }
    obstacles
}

/// Says what to do if a server that this user started now could not listen.
pub fn advice_before_start(config: &Settings) -> Option<String> {
    let (address, error) = sockets(&config.listen, socket).failed.into_iter().next()?;
    // Another port is no remedy here, because the links and the certificate depend on the port.
    let remedy = if error.kind() == io::ErrorKind::PermissionDenied {
        let program = std::env::current_exe()
            .unwrap_or_default()
            .display()
            .to_string();
        format!(
            "first run: sudo setcap cap_net_bind_service=+ep {}",
            crate::base::installation::hint::shell_word(program)
        )
    } else if error.kind() == io::ErrorKind::AddrInUse {
        "first stop the other program, or change the settings and run mles setup again".to_owned()
    } else {
        return Some(advice(address, &error));
    };
    Some(format!(
        "the server cannot listen on {address}: {error}; {remedy}"
    ))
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
    let normal = if restart_check::inherited_addresses().is_some() {
        ""
    } else if error.kind() == io::ErrorKind::AddrInUse {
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

/// Sockets that may not listen yet.
#[derive(Default)]
struct Made {
    bound: Bound,
    /// What was requested for each socket.
    places: Vec<Place>,
    failed: Vec<(SocketAddr, io::Error)>,
}

/// Opens a socket for each address, except those of IPv6 on a machine without it.
fn sockets(plan: &Listen, open: fn(SocketAddr, bool) -> io::Result<Socket>) -> Made {
    let mut made = Made::default();
    let bound = &mut made.bound;
    for mut address in plan.addresses() {
        if let (Listen::Loopback { .. }, Some(first)) = (plan, bound.addresses.first()) {
            address.set_port(first.port());
        }
        let mut only_v6 = plan.only_v6(address);
        let mut opened = open(address, only_v6);
        if address.is_ipv6() && opened.as_ref().is_err_and(is_unsupported_family) {
            match plan {
                Listen::Loopback { .. } => {
                    let line = "no IPv6 on this machine: listening on 127.0.0.1 only";
                    bound.log_lines.push(line.to_owned());
                    continue;
                }
                Listen::Everywhere { port } => {
                    let line = "no IPv6 on this machine: listening on IPv4 only";
                    bound.log_lines.push(line.to_owned());
                    (address, only_v6) = ((Ipv4Addr::UNSPECIFIED, *port).into(), false);
                    opened = open(address, only_v6);
                }
                Listen::Addresses(_) => {}
            }
        }
        match opened.and_then(|socket| Ok((socket.local_addr()?.as_socket(), socket))) {
            Ok((own, socket)) => {
                bound.addresses.push(own.unwrap_or(address));
                bound.listeners.push(socket.into());
                made.places.push(Place::Tcp { address, only_v6 });
            }
            Err(error) => made.failed.push((address, error)),
        }
    }
    made
}

/// A bound socket.
pub fn socket(address: SocketAddr, only_v6: bool) -> io::Result<Socket> {
    let domain = Domain::for_address(address);
    let socket = Socket::new(domain, Type::STREAM, Some(Protocol::TCP))?;
    if address.is_ipv6() {
        socket.set_only_v6(only_v6)?;
    }
    // A restart does not wait for connections of the previous process.
    socket.set_reuse_address(true)?;
    socket.bind(&address.into())?;
    Ok(socket)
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
const BACKLOG: i32 = 4096;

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
