//! TCP connections from the client's end.

use std::io::{ErrorKind, Read};
use std::net::TcpStream;
use std::time::Duration;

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
