//! Follows each message from its publisher to all receivers.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::time::{Duration, Instant};

use super::{Clients, PATIENCE};

/// Length of the numbers that begin each message: of the channel and of the message.
const HEAD: usize = 16;

/// A channel whose first client publishes and whose others receive.
struct Channel {
    publisher: usize,
    receivers: u32,
    /// Number of the oldest message in flight.
    oldest: u64,
    /// How many receivers each message in flight still lacks.
    missing: VecDeque<u32>,
}

/// Messages in flight on all channels.
pub(crate) struct Deliveries {
    channels: Vec<Channel>,
    /// For each client, its channel and the number of the message that it gets next.
    receivers: Vec<(u64, u64)>,
    /// Channels whose oldest message has arrived everywhere.
    ready: Vec<usize>,
    payload: Vec<u8>,
    /// Deliveries so far.
    pub(crate) count: u64,
    /// A delivery that was out of order, or on the wrong channel.
    error: Option<String>,
}

impl Deliveries {
    /// Messages of `size` bytes, on channels of `members` clients each.
    pub(crate) fn new(clients: Range<usize>, members: usize, size: usize) -> Self {
        let channels = clients.clone().step_by(members).map(|publisher| Channel {
            publisher,
            receivers: members as u32 - 1,
            oldest: 0,
            missing: VecDeque::new(),
        });
        let receivers = (0..clients.end).map(|client| {
            let index = client.saturating_sub(clients.start);
            ((index / members) as u64, 0)
        });
        let channels: Vec<_> = channels.collect();
        Self {
            ready: (0..channels.len()).collect(),
            channels,
            receivers: receivers.collect(),
            payload: vec![b'x'; size.max(HEAD)],
            count: 0,
            error: None,
        }
    }

    /// Keeps `in_flight` messages in flight on each channel, for this time.
    pub(crate) fn run(
        &mut self,
        clients: &mut Clients,
        in_flight: usize,
        time: Duration,
    ) -> io::Result<()> {
        let end = Instant::now() + time;
        while Instant::now() < end {
            for channel in std::mem::take(&mut self.ready) {
                self.publish(clients, channel, in_flight)?;
            }
            self.wait(clients)?;
        }
        Ok(())
    }

    /// Publishes this number of messages on the first channel, and waits until they have arrived.
    pub(crate) fn publish_exactly(
        &mut self,
        clients: &mut Clients,
        messages: usize,
        in_flight: usize,
    ) -> io::Result<()> {
        let end = self.channels[0].oldest + messages as u64;
        while self.channels[0].oldest < end {
            let left = end - self.channels[0].oldest;
            self.publish(clients, 0, in_flight.min(left as usize))?;
            self.wait(clients)?;
        }
        Ok(())
    }

    /// The message that was published last.
    pub(crate) fn last(&self) -> &[u8] {
        &self.payload
    }

    /// Waits until nothing is in flight.
    pub(crate) fn finish(&mut self, clients: &mut Clients) -> io::Result<()> {
        while self.channels.iter().any(|c| !c.missing.is_empty()) {
            self.wait(clients)?;
        }
        Ok(())
    }

    /// Publishes until `in_flight` messages are in flight on a channel.
    fn publish(
        &mut self,
        clients: &mut Clients,
        number: usize,
        in_flight: usize,
    ) -> io::Result<()> {
        let channel = &mut self.channels[number];
        while channel.missing.len() < in_flight {
            let message = channel.oldest + channel.missing.len() as u64;
            self.payload[..8].copy_from_slice(&(number as u64).to_le_bytes());
            self.payload[8..HEAD].copy_from_slice(&message.to_le_bytes());
            clients.publish(channel.publisher, &self.payload);
            channel.missing.push_back(channel.receivers);
        }
        clients.send(channel.publisher)
    }

    /// Waits for deliveries.
    fn wait(&mut self, clients: &mut Clients) -> io::Result<()> {
        let before = self.count;
        let deadline = Instant::now() + PATIENCE;
        while self.count == before {
            clients.serve(Duration::from_millis(100), &mut |client, payload| {
                self.receive(client, payload)
            })?;
            if Instant::now() > deadline {
                let lost = "messages were lost: nothing arrives any more";
                return Err(io::Error::other(lost));
            }
        }
        match self.error.take() {
            Some(error) => Err(io::Error::other(error)),
            None => Ok(()),
        }
    }

    #[inline]
    fn receive(&mut self, client: usize, payload: &[u8]) {
        let ([number, message, ..], _) = payload.as_chunks() else {
            self.error
                .get_or_insert_with(|| format!("client {client} got a foreign message"));
            return;
        };
        let (number, message) = (u64::from_le_bytes(*number), u64::from_le_bytes(*message));
        let expected = &mut self.receivers[client];
        if *expected != (number, message) {
            self.error.get_or_insert_with(|| {
                format!("client {client} got message {message} of channel {number} instead of {expected:?}")
            });
            return;
        }
        expected.1 += 1;
        self.count += 1;
        let channel = &mut self.channels[number as usize];
        channel.missing[(message - channel.oldest) as usize] -= 1;
        if channel.missing.front() == Some(&0) {
            while channel.missing.front() == Some(&0) {
                channel.missing.pop_front();
                channel.oldest += 1;
            }
            self.ready.push(number as usize);
        }
    }
}
