//! Clients that send numbered messages and check those of the others.

use std::collections::{BTreeSet, HashMap};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use runtime_smol::client::{Client, Delivery, Event, Frame, Options, Trust};
use smol::Timer;
use smol::future::or;

use crate::cluster::Cluster;

/// Between two messages of a member.
const SEND_INTERVAL: Duration = Duration::from_secs(10);

/// For the last messages to arrive, after the last kill.
const PATIENCE: Duration = Duration::from_secs(120);

/// What the members saw, as a sum.
#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    pub(crate) received: u64,
    /// Messages that never came.
    pub(crate) missing: u64,
    /// A member's own messages, which its client should know.
    pub(crate) own: u64,
    /// Messages that came more than once.
    pub(crate) repeated: u64,
    /// The same, after the client had said that the history was not complete.
    pub(crate) repeated_after_gap: u64,
    /// Messages that came after later ones of the same sender.
    pub(crate) disordered: u64,
    /// Reconnects after which a client said that messages may be missing.
    pub(crate) gaps: u64,
    pub(crate) reconnects: u64,
    /// Clients that gave up.
    pub(crate) ended: u64,
}

#[derive(Default)]
struct Shared {
    /// Members that have joined.
    joined: AtomicU64,
    sends: AtomicBool,
    stops: AtomicBool,
    report: Mutex<Report>,
}

struct Member {
    channel: usize,
    /// The number of its last message.
    sent: AtomicU64,
    seen: Mutex<Seen>,
}

#[derive(Default)]
struct Seen {
    /// Whether messages may be missing since the last reconnect.
    has_gap: bool,
    senders: HashMap<usize, Sender>,
}

#[derive(Default)]
struct Sender {
    last: u64,
    missing: BTreeSet<u64>,
}

pub(crate) struct Members {
    channels: usize,
    all: Arc<Vec<Member>>,
    shared: Arc<Shared>,
}

impl Members {
    /// Connects them, and waits until all have joined.
    pub(crate) fn join(cluster: &Cluster, channels: usize, each: usize) -> Self {
        let member = |number| Member {
            channel: number % channels,
            sent: AtomicU64::new(0),
            seen: Mutex::default(),
        };
        let members = Self {
            channels,
            all: Arc::new((0..channels * each).map(member).collect()),
            shared: Arc::default(),
        };
        let trust = Trust::fingerprint(&cluster.certificate.fingerprint()).unwrap();
        for number in 0..members.all.len() {
            let channel = members.all[number].channel;
            let mut options = Options::new(format!("m{number}"), format!("c{channel}"));
            options.config.patient = true;
            options.trust = trust.clone();
            let client = Client::start(&cluster.url, options).unwrap();
            let (all, shared) = (members.all.clone(), members.shared.clone());
            smol::spawn(async move { run(number, &client, &all[number], &shared).await }).detach();
        }
        let all = members.all.len() as u64;
        wait(|| members.shared.joined.load(Ordering::Relaxed) == all);
        members
    }

    pub(crate) fn start_sending(&self) {
        self.shared.sends.store(true, Ordering::Relaxed);
    }

    /// Waits for the last messages. Returns how many were sent, and what became of them.
    pub(crate) fn finish(self) -> (u64, Report) {
        self.shared.sends.store(false, Ordering::Relaxed);
        wait(|| self.incomplete() == 0);
        self.shared.stops.store(true, Ordering::Relaxed);
        let sent = self.all.iter().map(|it| it.sent.load(Ordering::Relaxed));
        let mut sum = self.shared.report.lock().unwrap().clone();
        sum.missing = self.incomplete();
        (sent.sum(), sum)
    }

    /// Messages that have not come yet.
    fn incomplete(&self) -> u64 {
        let mut missing = 0;
        for (to, member) in self.all.iter().enumerate() {
            let seen = member.seen.lock().unwrap();
            let channel = (member.channel..self.all.len()).step_by(self.channels);
            for from in channel.filter(|from| *from != to) {
                let sent = self.all[from].sent.load(Ordering::Relaxed);
                missing += seen.senders.get(&from).map_or(sent, |sender| {
                    sent - sender.last + sender.missing.len() as u64
                });
            }
        }
        missing
    }
}

async fn run(number: usize, client: &Client, member: &Member, shared: &Shared) {
    // They do not all send in the same moment.
    let mut next = Instant::now() + SEND_INTERVAL.mul_f64(number as f64 * 0.618 % 1.0);
    let mut joined = false;
    while !shared.stops.load(Ordering::Relaxed) {
        let timer = async {
            Timer::at(next).await;
            None
        };
        match or(async { Some(client.next().await) }, timer).await {
            None => {
                next += SEND_INTERVAL;
                if shared.sends.load(Ordering::Relaxed) {
                    let count = member.sent.load(Ordering::Relaxed) + 1;
                    let frame = Frame::text(format!("{number} {count}"));
                    if client.send(frame).await.is_ok() {
                        member.sent.store(count, Ordering::Relaxed);
                    }
                }
            }
            Some(None) => break,
            Some(Some(event)) => {
                let mut seen = member.seen.lock().unwrap();
                let mut report = shared.report.lock().unwrap();
                match event {
                    Event::Received(delivery) => seen.receive(&delivery, number, &mut report),
                    Event::CaughtUp { .. } if !joined => {
                        joined = true;
                        shared.joined.fetch_add(1, Ordering::Relaxed);
                    }
                    Event::Resumed { gap_possible } => {
                        report.reconnects += 1;
                        report.gaps += u64::from(gap_possible);
                        seen.has_gap = gap_possible;
                    }
                    Event::Ended { why, .. } => {
                        eprintln!("m{number}: {why}");
                        report.ended += 1;
                    }
                    Event::Waiting { .. } | Event::Connected | Event::CaughtUp { .. } => {}
                }
            }
        }
    }
}

impl Seen {
    fn receive(&mut self, delivery: &Delivery, own: usize, report: &mut Report) {
        let text = std::str::from_utf8(&delivery.frame.payload).unwrap();
        let (None, Some((from, number))) = (&delivery.joined, text.split_once(' ')) else {
            return;
        };
        let from = from.parse().unwrap();
        if from == own {
            report.own += 1;
            return;
        }
        let sender = self.senders.entry(from).or_default();
        let number: u64 = number.parse().unwrap();
        report.received += 1;
        if number > sender.last {
            sender.missing.extend(sender.last + 1..number);
            sender.last = number;
        } else if sender.missing.remove(&number) {
            report.disordered += 1;
        } else if self.has_gap {
            report.repeated_after_gap += 1;
        } else {
            report.repeated += 1;
        }
    }
}

fn wait(is_met: impl Fn() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !is_met() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(100));
    }
}
