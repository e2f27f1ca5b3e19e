//! TCP connections from the client's end.

use std::io::{ErrorKind, Read};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use crate::DEADLINE;

/// A connection that gives up waiting after [`DEADLINE`].
pub fn connect(address: impl Into<SocketAddr>) -> TcpStream {
    prepared(TcpStream::connect_timeout(&address.into(), DEADLINE).expect("TCP connection"))
}

/// Has a connection not wait to fill segments, and give up waiting after [`DEADLINE`].
pub(crate) fn prepared(stream: TcpStream) -> TcpStream {
    stream.set_nodelay(true).unwrap();
    stream.set_read_timeout(Some(DEADLINE)).unwrap();
    stream.set_write_timeout(Some(DEADLINE)).unwrap();
    stream
}

/// Makes the connection end with a reset when it is dropped.
pub fn reset(stream: &TcpStream) {
    let socket = socket2::SockRef::from(stream);
    socket.set_linger(Some(Duration::ZERO)).unwrap();
}

/// Whether the server has neither closed the connection nor sent anything. Makes it non-blocking.
pub fn is_open(stream: &mut TcpStream) -> bool {
    stream.set_nonblocking(true).unwrap();
    let read = stream.read(&mut [0]);
    read.is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}
