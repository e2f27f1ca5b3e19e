//! Clients that connect: TLS handshake, upgrade, and the join of a channel of their own.

use std::io;
use std::time::Duration;

use super::Sample;
use crate::load::{Clients, Member};
use crate::meter::Meter;

/// Clients on channels of their own, which have the numbers from `first` on.
fn alone(first: usize, count: usize) -> Vec<Member> {
    let channels = first..first + count;
    channels
        .map(|channel| Member::new(format!("channel-{channel}")))
        .collect()
}

/// The value is the server's CPU time for each.
pub(super) fn connect(clients: &mut Clients, meter: Meter, count: usize) -> io::Result<Sample> {
    clients.join(&alone(0, 32))?;
    let running = meter.start()?;
    clients.join(&alone(32, count))?;
    Ok(Sample::of_work(running.stop()?, count as u64))
}

/// The value is the server's resident memory for each, in bytes.
pub(super) fn idle(clients: &mut Clients, meter: Meter, count: usize) -> io::Result<Sample> {
    let at_rest = meter.resident()?;
    // The first clients make the server allocate what it needs once.
    clients.join(&alone(0, 32))?;
    let before = meter.resident()?;
    let running = meter.start()?;
    clients.join(&alone(32, count))?;
    let usage = running.stop()?;
    // What the server does after the joins is over.
    clients.rest(Duration::from_millis(500))?;
    let both = meter.resident()?.zip(before);
    Ok(Sample {
        value: both.map(|(after, before)| after.saturating_sub(before) as f64 / count as f64),
        resident_at_rest: at_rest,
        ..Sample::of_work(usage, count as u64)
    })
}
