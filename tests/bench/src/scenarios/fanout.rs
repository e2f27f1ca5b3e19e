//! Messages to all members of a channel, on one channel or on many.

use std::time::Duration;
use std::{fmt, io};

use serde::Serialize;

use super::Sample;
use crate::load::{Clients, Deliveries, Member};
use crate::meter::Meter;

/// What happens on a channel.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct Traffic {
    pub(crate) members: usize,
    pub(crate) bytes: usize,
    pub(crate) in_flight: usize,
}

impl fmt::Display for Traffic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} members, {} B, ", self.members, self.bytes)?;
        match self.in_flight {
            1 => write!(f, "one at a time"),
            count => write!(f, "{count} in flight"),
        }
    }
}

impl Traffic {
    /// Joins all members, and warms the server up.
    pub(super) fn start(
        self,
        clients: &mut Clients,
        time: Duration,
        channels: usize,
    ) -> io::Result<Deliveries> {
        let everybody: Vec<_> = (0..channels)
            .flat_map(|channel| Member::with_publisher(format!("channel-{channel}"), self.members))
            .collect();
        let joined = clients.join(&everybody)?;
        let mut deliveries = Deliveries::new(joined, self.members, self.bytes);
        deliveries.run(clients, self.in_flight, time / 4)?;
        Ok(deliveries)
    }

    pub(super) fn measure(
        self,
        clients: &mut Clients,
        meter: Meter,
        time: Duration,
        channels: usize,
    ) -> io::Result<Sample> {
        let mut deliveries = self.start(clients, time, channels)?;
        let before = deliveries.count;
        let running = meter.start()?;
        deliveries.run(clients, self.in_flight, time)?;
        let usage = running.stop()?;
        let count = deliveries.count - before;
        deliveries.finish(clients)?;
        Ok(Sample::of_work(usage, count))
    }
}
