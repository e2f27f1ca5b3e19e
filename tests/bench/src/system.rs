//! Cores, limits, and what `/proc` says about processes.

use std::fs::{self, read_to_string};
use std::io;
use std::time::Duration;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
use serde::Serialize;

/// Pins this thread, and the processes that it starts, to these cores.
pub(crate) fn pin(to: &[usize]) -> io::Result<()> {
    let mut cores = CpuSet::new();
    for core in to {
        cores.set(*core);
    }
    Ok(sched_setaffinity(None, &cores)?)
}

/// The cores that this process may use.
pub(crate) fn cores() -> io::Result<Vec<usize>> {
    let cores = sched_getaffinity(None)?;
    Ok((0..CpuSet::MAX_CPU)
        .filter(|core| cores.is_set(*core))
        .collect())
}

/// Raises the limit of open files to at least `needed`, for this process and those that it starts.
pub(crate) fn raise_open_files(needed: u64) -> io::Result<()> {
    let limit = getrlimit(Resource::Nofile);
    let hard = limit.maximum.unwrap_or(u64::MAX);
    let raise = |value| {
        let limit = Rlimit {
            current: Some(value),
            maximum: Some(hard.max(value)),
        };
        setrlimit(Resource::Nofile, limit)
    };
    if hard >= needed {
        return Ok(raise(hard)?);
    }
    raise(needed).map_err(|_| {
        io::Error::other(format!(
            "these sizes need {needed} open files, and the limit is {hard}: raise it with `ulimit -Hn {needed}` as root \
             (for good, in /etc/security/limits.conf), or choose smaller sizes"
        ))
    })
}

/// `pid` and all processes below it.
fn family(pid: u32) -> Vec<u32> {
    let mut family = vec![pid];
    let mut next = 0;
    while let Some(parent) = family.get(next) {
        let tasks = fs::read_dir(format!("/proc/{parent}/task"));
        for task in tasks.into_iter().flatten().flatten() {
            let children = read_to_string(task.path().join("children")).unwrap_or_default();
            family.extend(children.split_whitespace().flat_map(str::parse::<u32>));
        }
        next += 1;
    }
    family
}

/// CPU time that processes have used so far.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CpuTime {
    /// Of the threads that run, to the nanosecond.
    threads: Duration,
    /// Of all threads, those that have ended too, in steps of [`TICK`].
    all: Duration,
}

impl CpuTime {
    /// Of `pid` and the processes below it.
    pub(crate) fn of(pid: u32) -> io::Result<Self> {
        let mut time = Self::default();
        for pid in family(pid) {
            for task in fs::read_dir(format!("/proc/{pid}/task"))? {
                // A thread that ends meanwhile has no file any more.
                let statistics = read_to_string(task?.path().join("schedstat")).unwrap_or_default();
                time.threads += Duration::from_nanos(first_number(&statistics));
            }
            let statistics = read_to_string(format!("/proc/{pid}/stat"))?;
            // The name of the program, in brackets, may have spaces. Times in user space and the kernel come 12th after it.
            let (_, fields) = statistics.rsplit_once(')').unwrap_or_default();
            let ticks = fields.split_whitespace().skip(11).take(2);
            let ticks = ticks.filter_map(|field| field.parse::<u32>().ok());
            time.all += TICK * ticks.sum::<u32>();
        }
        Ok(time)
    }

    pub(crate) fn since(self, before: Self) -> Duration {
        let threads = self.threads.saturating_sub(before.threads);
        let all = self.all.saturating_sub(before.all);
        match all > threads + 2 * TICK {
            true => all,
            false => threads,
        }
    }
}

/// The CPU time of the main thread of `mles`, which runs the node, and that of all its other I/O threads.
pub(crate) fn io_thread_times(pid: u32) -> io::Result<[Duration; 2]> {
    let mut times = [Duration::ZERO; 2];
    for task in fs::read_dir(format!("/proc/{pid}/task"))? {
        let task = task?.path();
        let read = |file| read_to_string(task.join(file)).unwrap_or_default();
        let time = Duration::from_nanos(first_number(&read("schedstat")));
        if task.ends_with(pid.to_string()) {
            times[0] += time;
        } else if read("comm").starts_with("mles-io-") {
            times[1] += time;
        }
    }
    Ok(times)
}

/// The number that a text begins with, or 0.
fn first_number(text: &str) -> u64 {
    let word = text.split_whitespace().next();
    word.and_then(|word| word.parse().ok()).unwrap_or(0)
}

/// The unit of times in `/proc`: 100 a second on all usual systems.
const TICK: Duration = Duration::from_millis(10);

/// Resident memory of `pid` and of the processes below it, in bytes.
pub(crate) fn resident(pid: u32) -> io::Result<u64> {
    let mut total = 0;
    for pid in family(pid) {
        let rollup = read_to_string(format!("/proc/{pid}/smaps_rollup"))?;
        let line = rollup.lines().find_map(|line| line.strip_prefix("Rss:"));
        total += line.map_or(0, first_number) * 1024;
    }
    Ok(total)
}

/// What some cores did since the machine was started.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CoreTimes {
    /// Running processes and the kernel.
    pub(crate) busy: Duration,
    /// Taken by the hypervisor.
    pub(crate) stolen: Duration,
}

pub(crate) fn core_times(cores: &[usize]) -> io::Result<CoreTimes> {
    let (mut busy, mut stolen) = (0, 0);
    for line in read_to_string("/proc/stat")?.lines() {
        let mut fields = line.split_whitespace();
        let core = fields.next().and_then(|name| name.strip_prefix("cpu"));
        if core.is_some_and(|core| core.parse().is_ok_and(|core| cores.contains(&core))) {
            let ticks: Vec<u64> = fields.map(|text| text.parse().unwrap_or(0)).collect();
            if let [user, nice, system, _idle, _wait, irq, softirq, steal, ..] = ticks[..] {
                busy += user + nice + system + irq + softirq;
                stolen += steal;
            }
        }
    }
    let time =
        |ticks| Duration::from_millis(ticks * 1000 / rustix::param::clock_ticks_per_second());
    Ok(CoreTimes {
        busy: time(busy),
        stolen: time(stolen),
    })
}

/// What figures depend on.
#[derive(Debug, Serialize)]
pub(crate) struct Machine {
    pub(crate) processor: String,
    pub(crate) kernel: String,
}

impl Machine {
    pub(crate) fn this() -> Self {
        let processors = read_to_string("/proc/cpuinfo").unwrap_or_default();
        let model = processors
            .lines()
            .find_map(|line| line.strip_prefix("model name")?.split_once(": "));
        let processor = model.map_or("unknown processor", |(_, name)| name).into();
        let kernel = rustix::system::uname().release().to_string_lossy().into();
        Self { processor, kernel }
    }
}
