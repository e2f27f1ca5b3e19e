//! The load generator: many clients on one thread and one epoll.

mod clients;
mod connection;
mod deliveries;
mod protocol;

pub(crate) use clients::{Clients, PATIENCE};
pub(crate) use deliveries::Deliveries;
pub(crate) use protocol::{Member, Protocol};
