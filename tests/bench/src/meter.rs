//! What a server and the load generator use during a measurement.

use std::io;
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};
use serde::Serialize;

use crate::system::{self, CoreTimes, CpuTime};

/// The share of CPU time taken by others from which on a measurement is disturbed.
const DISTURBED: f64 = 0.02;
/// The kernel counts in ticks of 10 ms, so that a few of them mean nothing, in seconds.
const UNCERTAIN: f64 = 0.03;

/// The processes and cores to watch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Meter {
    /// The server's process id, if it is known.
    pub(crate) server: Option<u32>,
    /// The cores of the server and of the load generator.
    pub(crate) cores: [usize; 2],
}

/// Clocks at the start of a measurement.
pub(crate) struct Running {
    meter: Meter,
    time: Instant,
    server: Option<CpuTime>,
    generator: Duration,
    cores: CoreTimes,
}

/// Seconds that were used between two moments.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct Usage {
    pub(crate) seconds: f64,
    /// CPU time of the server.
    pub(crate) server_cpu: Option<f64>,
    /// CPU time of the load generator.
    pub(crate) generator_cpu: f64,
    /// What the hypervisor took from the cores of both.
    pub(crate) stolen: f64,
    /// CPU time of other processes on these cores.
    pub(crate) others: f64,
}

impl Meter {
    pub(crate) fn start(self) -> io::Result<Running> {
        Ok(Running {
            meter: self,
            server: self.server.map(CpuTime::of).transpose()?,
            generator: own_cpu_time(),
            cores: system::core_times(&self.cores)?,
            time: Instant::now(),
        })
    }

    /// Resident memory of the server, in bytes.
    pub(crate) fn resident(self) -> io::Result<Option<u64>> {
        self.server.map(system::resident).transpose()
    }
}

impl Running {
    pub(crate) fn stop(self) -> io::Result<Usage> {
        let since = |now: Duration, before| now.saturating_sub(before).as_secs_f64();
        let seconds = self.time.elapsed().as_secs_f64();
        let server = self.meter.server.map(CpuTime::of).transpose()?;
        let server_cpu = server
            .zip(self.server)
            .map(|(now, before)| now.since(before).as_secs_f64());
        let generator_cpu = since(own_cpu_time(), self.generator);
        let cores = system::core_times(&self.meter.cores)?;
        let busy = since(cores.busy, self.cores.busy);
        Ok(Usage {
            seconds,
            server_cpu,
            generator_cpu,
            stolen: since(cores.stolen, self.cores.stolen),
            others: server_cpu.map_or(0.0, |server| (busy - server - generator_cpu).max(0.0)),
        })
    }
}

impl Usage {
    /// To add to.
    pub(crate) const NOTHING: Self = Self {
        seconds: 0.0,
        server_cpu: Some(0.0),
        generator_cpu: 0.0,
        stolen: 0.0,
        others: 0.0,
    };

    pub(crate) fn add(&mut self, more: &Self) {
        self.seconds += more.seconds;
        self.server_cpu = self.server_cpu.zip(more.server_cpu).map(|(a, b)| a + b);
        self.generator_cpu += more.generator_cpu;
        self.stolen += more.stolen;
        self.others += more.others;
    }

    /// The share of both cores that others took, 0 to 1.
    pub(crate) fn taken(&self) -> f64 {
        (self.stolen + self.others) / self.seconds / 2.0
    }

    /// True if others took too much for the figures to count.
    pub(crate) fn disturbed(&self) -> bool {
        self.taken() > DISTURBED && self.stolen + self.others > UNCERTAIN
    }
}

fn own_cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}
