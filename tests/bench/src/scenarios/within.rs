//! Scenarios that compare a Mles server with itself.

use std::io;
use std::time::Duration;

use super::{Sample, Traffic};
use crate::load::{Clients, Counted, Member, Role};
use crate::meter::Meter;
use crate::system;

pub(super) const FOLLOWERS: usize = 50;
pub(super) const TEXT_BYTES: usize = 1024;

/// The I/O threads of `mles` in [`node_share`]. It is odd, so that each thread gets its share of the publishers.
pub(crate) const THREADS: usize = 3;

/// The value is the server's CPU time for a text to HTTP followers, divided by that for as many sessions.
pub(super) fn followers(
    clients: &mut Clients,
    meter: Meter,
    time: Duration,
    in_flight: u64,
) -> io::Result<Sample> {
    let mut measure = |channel: &str, role| {
        let publisher = clients.join(&[Member::with_role(channel, Role::Writer)])?;
        clients.join(&vec![Member::with_role(channel, role); FOLLOWERS])?;
        // The head of a response precedes its session.
        clients.rest(time / 10)?;
        let mut publisher = Counted::new(publisher, TEXT_BYTES, in_flight, FOLLOWERS as u64);
        let running = meter.start()?;
        let count = publisher.run_for(clients, time / 2)?;
        io::Result::Ok(Sample::of_work(running.stop()?, count))
    };
    let sessions = measure("sessions", Role::Writer)?;
    let followers = measure("followers", Role::HttpFollower)?;
    let value = followers
        .value
        .zip(sessions.value)
        .map(|(http, own)| http / own);
    Ok(Sample { value, ..followers })
}

/// The value is the percentage of the server's CPU time that only the node's thread can spend. That thread also serves
/// as many sessions as any other I/O thread, so the mean time of the others is subtracted.
pub(super) fn node_share(
    clients: &mut Clients,
    meter: Meter,
    time: Duration,
    (channels, traffic): (usize, Traffic),
) -> io::Result<Sample> {
    let server = meter.server.ok_or(io::ErrorKind::InvalidInput)?;
    let mut deliveries = traffic.start(clients, time, channels)?;
    let (before, count) = (system::io_thread_times(server)?, deliveries.count);
    let running = meter.start()?;
    deliveries.run(clients, traffic.in_flight, time)?;
    let (usage, after) = (running.stop()?, system::io_thread_times(server)?);
    let [node, others] = [0, 1].map(|at| after[at].saturating_sub(before[at]).as_secs_f64());
    let own = node - others / (THREADS - 1) as f64;
    Ok(Sample {
        value: usage.server_cpu.map(|all| 100.0 * own / all),
        ..Sample::of_work(usage, deliveries.count - count)
    })
}
