//! Only for the other crates of Mles.

use std::net::TcpStream;
use std::time::Duration;

use socket2::SockRef;

use crate::dial::{USER_TIMEOUT, set_user_timeout};
pub use crate::io::panics::{PanicHandler, Vital, spawn_for_connection, with_panic_handler};
pub use crate::resemblance::fold as fold_name;
pub use crate::websocket::write::{WAIT_PING, put_wait_ping};

/// Ends a connection whose written bytes stay unacknowledged for the usual time plus `extra`. `None` leaves that to the
/// system's default.
pub fn limit_unacknowledged(socket: &TcpStream, extra: Option<Duration>) {
    let time = extra.map_or(Duration::ZERO, |extra| USER_TIMEOUT + extra);
    // It fails only if the connection has ended, or is not TCP.
    let _ = set_user_timeout(&SockRef::from(socket), time);
}
