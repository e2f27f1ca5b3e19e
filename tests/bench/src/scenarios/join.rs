//! Joins of a channel that has a history.

use std::io;
use std::time::{Duration, Instant};

use serde::Serialize;

use super::Sample;
use crate::load::{Clients, Deliveries, Member, PATIENCE};
use crate::meter::{Meter, Usage};

/// Clients that join at a time.
const TOGETHER: usize = 4;
/// Joins after which the history is filled again: some servers keep announcements of joins in the place of messages.
const REFILL: usize = 20;
/// Messages in flight while the history is filled.
const IN_FLIGHT: usize = 16;

/// The number of joins, and the history: so many messages of so many bytes.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct Joins {
    pub(crate) joins: usize,
    pub(crate) messages: usize,
    pub(crate) bytes: usize,
}

impl Joins {
    /// The value is the server's CPU time for each join, less that of joining an empty channel.
    pub(super) fn measure(self, clients: &mut Clients, meter: Meter) -> io::Result<Sample> {
        let members = [(); 2].map(|()| Member::new("history"));
        let members = clients.join(&members)?;
        let mut deliveries = Deliveries::new(members, 2, self.bytes);
        let (mut empty, mut full) = (Usage::NOTHING, Usage::NOTHING);
        let rounds = self.joins.div_ceil(REFILL);
        for round in 0..rounds {
            deliveries.publish_exactly(clients, self.messages, IN_FLIGHT)?;
            let running = meter.start()?;
            for group in 0..REFILL / TOGETHER {
                let names = (0..TOGETHER).map(|client| format!("empty-{round}-{group}-{client}"));
                let members: Vec<_> = names.map(Member::new).collect();
                let joined = clients.join(&members)?;
                clients.close(joined);
            }
            empty.add(&running.stop()?);
            let running = meter.start()?;
            for _ in 0..REFILL / TOGETHER {
                join_and_read(clients, deliveries.last())?;
            }
            full.add(&running.stop()?);
        }
        let [empty, full] = [empty, full].map(|it| Sample::of_work(it, (rounds * REFILL) as u64));
        let value = full
            .value
            .zip(empty.value)
            .map(|(full, empty)| full - empty);
        Ok(Sample { value, ..full })
    }
}

/// Clients join the channel with the history, and leave when they have its last message.
fn join_and_read(clients: &mut Clients, last: &[u8]) -> io::Result<()> {
    let members = [(); TOGETHER].map(|()| Member::new("history"));
    let mut complete = 0;
    let joined =
        clients.join_and_receive(&members, &mut |_, it| complete += usize::from(it == last))?;
    let deadline = Instant::now() + PATIENCE;
    while complete < TOGETHER {
        let time = Duration::from_millis(100);
        clients.serve(time, &mut |_, it| complete += usize::from(it == last))?;
        if Instant::now() > deadline {
            return Err(io::Error::other("a joining client doesn't get the history"));
        }
    }
    clients.close(joined);
    Ok(())
}
