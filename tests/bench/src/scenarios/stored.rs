//! Messages that the server stores on the disk.

use std::io;
use std::time::Duration;

use super::Sample;
use crate::load::{Clients, Counted, Member, Role, receive};
use crate::meter::Meter;

pub(super) const STORED_BYTES: usize = 100;
pub(super) const POST_BYTES: usize = 200;

/// Messages without a receipt.
const IN_FLIGHT: u64 = 64;

/// After this time, a server has finished its work in the background.
pub(super) const WRITING: Duration = Duration::from_millis(1500);

/// Joins a publisher, and waits for the answer to its join.
fn publisher(clients: &mut Clients, in_flight: u64) -> io::Result<Counted> {
    let (member, mut answers) = (Member::with_role("stored", Role::StoringPublisher), 0);
    let joined = clients.join_and_receive(&[member], &mut |_, _| answers += 1)?;
    receive(clients, 1 - answers, drop)?;
    Ok(Counted::new(joined, STORED_BYTES, in_flight, 1))
}

/// The value is the server's CPU time for a message and the confirmation that it is stored.
pub(super) fn publish(clients: &mut Clients, meter: Meter, time: Duration) -> io::Result<Sample> {
    let mut publisher = publisher(clients, IN_FLIGHT)?;
    // Mles commits more often in the first second of a session.
    clients.rest(WRITING)?;
    let running = meter.start()?;
    let count = publisher.run_for(clients, time)?;
    clients.wait_for_storage()?;
    clients.rest(WRITING)?;
    let sample = Sample::of_work(running.stop()?, count);
    Ok(Sample {
        // In a short run, a server can accept messages faster than it stores them.
        per_second: None,
        ..sample
    })
}

/// The value is the server's CPU time for each stored message that a new client gets.
pub(super) fn catch_up(clients: &mut Clients, meter: Meter, messages: u64) -> io::Result<Sample> {
    publisher(clients, 16 * IN_FLIGHT)?.run(clients, |sent| sent < messages)?;
    clients.rest(WRITING)?;
    let (member, mut received) = (Member::with_role("stored", Role::LateSubscriber), 0);
    let running = meter.start()?;
    clients.join_and_receive(&[member], &mut |_, _| received += 1)?;
    receive(clients, messages - received, drop)?;
    Ok(Sample::of_work(running.stop()?, messages))
}

/// The value is the server's CPU time for a request. Each connection waits for its response.
pub(super) fn post(
    clients: &mut Clients,
    meter: Meter,
    time: Duration,
    connections: usize,
) -> io::Result<Sample> {
    let members = vec![Member::with_role("posts", Role::HttpPublisher); connections];
    let mut publishers = Counted::new(clients.join(&members)?, POST_BYTES, 1, 1);
    publishers.run_for(clients, time / 4)?;
    let running = meter.start()?;
    let count = publishers.run_for(clients, time)?;
    Ok(Sample::of_work(running.stop()?, count))
}
