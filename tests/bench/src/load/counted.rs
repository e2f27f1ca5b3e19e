//! Publishes as fast as the server answers, for scenarios that only count what arrives.

use std::io;
use std::ops::Range;
use std::time::{Duration, Instant};

use super::{Clients, PATIENCE};

pub(crate) struct Counted {
    /// What other clients receive counts for the first publisher.
    publishers: Range<usize>,
    payload: Vec<u8>,
    in_flight: u64,
    /// The receipts, responses or deliveries that complete one message.
    answers_each: u64,
    /// For each publisher: its messages, and the answers to them.
    counts: Vec<(u64, u64)>,
}

impl Counted {
    pub(crate) fn new(
        publishers: Range<usize>,
        bytes: usize,
        in_flight: u64,
        answers_each: u64,
    ) -> Self {
        Self {
            counts: vec![(0, 0); publishers.len()],
            publishers,
            payload: vec![b'x'; bytes],
            in_flight,
            answers_each,
        }
    }

    /// Publishes for this time, and waits for all answers. Returns their number.
    pub(crate) fn run_for(&mut self, clients: &mut Clients, time: Duration) -> io::Result<u64> {
        let end = Instant::now() + time;
        self.run(clients, |_| Instant::now() < end)
    }

    /// The same as long as `goes_on` holds for the number of a publisher's messages.
    pub(crate) fn run(
        &mut self,
        clients: &mut Clients,
        goes_on: impl Fn(u64) -> bool,
    ) -> io::Result<u64> {
        self.counts.fill((0, 0));
        loop {
            for (client, (sent, answers)) in self.publishers.clone().zip(&mut self.counts) {
                while *sent < *answers / self.answers_each + self.in_flight && goes_on(*sent) {
                    clients.publish(client, &self.payload);
                    *sent += 1;
                }
                clients.send(client)?;
            }
            let is_answered = |(sent, answers): &(u64, u64)| *answers >= sent * self.answers_each;
            if self.counts.iter().all(is_answered) {
                return Ok(self.counts.iter().map(|(_, answers)| answers).sum());
            }
            let (publishers, counts) = (&self.publishers, &mut self.counts);
            receive(clients, 1, |client| {
                let own = publishers
                    .contains(&client)
                    .then(|| client - publishers.start);
                counts[own.unwrap_or(0)].1 += 1;
            })?;
        }
    }
}

/// Waits until the clients have received at least this many messages. `count` gets the client of each.
pub(crate) fn receive(
    clients: &mut Clients,
    least: u64,
    mut count: impl FnMut(usize),
) -> io::Result<()> {
    let (mut received, mut deadline) = (0, Instant::now() + PATIENCE);
    while received < least {
        let before = received;
        clients.serve(Duration::from_millis(100), &mut |client, _| {
            received += 1;
            count(client);
        })?;
        if received > before {
            deadline = Instant::now() + PATIENCE;
        } else if Instant::now() > deadline {
            return Err(io::Error::other(
                "messages were lost: nothing arrives any more",
            ));
        }
    }
    Ok(())
}
