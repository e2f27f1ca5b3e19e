//! The load generator: many clients on one thread and one epoll.

mod clients;
mod connection;
mod counted;
mod deliveries;
mod http;
mod protocol;

pub(crate) use clients::{Clients, PATIENCE};
pub(crate) use counted::{Counted, receive};
pub(crate) use deliveries::Deliveries;
pub(crate) use protocol::{KEY, Member, Protocol, Role};
