//! "Hello World!" to all members of a channel, one message after the other.

use std::io;
use std::time::{Duration, Instant};

use super::Sample;
use crate::load::{Clients, Member, PATIENCE};
use crate::meter::Meter;

const TEXT: &[u8] = b"Hello World!";
/// Time between two messages.
const PAUSE: Duration = Duration::from_millis(5);

/// The value is the mean time until the last receiver has a message, in microseconds.
pub(super) fn measure(
    clients: &mut Clients,
    meter: Meter,
    time: Duration,
    receivers: usize,
) -> io::Result<Sample> {
    let members: Vec<_> = Member::with_publisher("hello".to_owned(), receivers + 1).collect();
    let publisher = clients.join(&members)?.start;
    let running = meter.start()?;
    let end = Instant::now() + time;
    let (mut total, mut messages) = (Duration::ZERO, 0);
    while Instant::now() < end {
        let mut count = 0;
        let sent = Instant::now();
        clients.publish(publisher, TEXT);
        clients.send(publisher)?;
        while count < receivers {
            clients.serve(PATIENCE, &mut |_, it| count += usize::from(it == TEXT))?;
            if sent.elapsed() > PATIENCE {
                return Err(io::Error::other(format!("only {count} got a message")));
            }
        }
        total += sent.elapsed();
        messages += 1;
        clients.rest(PAUSE)?;
    }
    Ok(Sample {
        value: Some(total.as_secs_f64() * 1e6 / f64::from(messages)),
        usage: running.stop()?,
        ..Sample::default()
    })
}
