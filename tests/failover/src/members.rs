//! Clients that send numbered messages and check those of the others.

use std::collections::{BTreeSet, HashMap};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use mles_client::{Client, Event, Options, Update};
use smol::Timer;
use smol::future::or;

use crate::cluster::{Cluster, PEOPLE};

/// The members of each channel: two devices of each person.
pub(crate) const MEMBERS: usize = 2 * PEOPLE.len();

/// Between two messages of a member.
pub(crate) const SEND_INTERVAL: Duration = Duration::from_secs(10);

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
    pub(crate) fn join(cluster: &Cluster, channels: usize) -> Self {
        let member = |number| Member {
            channel: number % channels,
            sent: AtomicU64::new(0),
            seen: Mutex::default(),
        };
        let members = Self {
            channels,
            all: Arc::new((0..channels * MEMBERS).map(member).collect()),
            shared: Arc::default(),
        };
        let fingerprint = cluster.certificate.fingerprint();
        for number in 0..members.all.len() {
            let (channel, (name, key)) = (number % channels, PEOPLE[number / channels / 2]);
            let options = Options::new(name, &format!("c{channel}"))
                .key(key)
                .device(&format!("device-{number:09}"))
                .last(10)
                .deletions(true)
                .resend_after_crash(true)
                .retry(true)
                .trust_fingerprint(&fingerprint);
            let client = Client::start(&cluster.url, options).unwrap();
            let (all, shared) = (members.all.clone(), members.shared.clone());
            smol::spawn(async move { run(number, &client, &all[number], &shared).await }).detach();
        }
        let all = members.all.len() as u64;
        wait(|| members.shared.joined.load(Ordering::Relaxed) == all);
        assert_eq!(members.shared.joined.load(Ordering::Relaxed), all);
        members
    }

    pub(crate) fn start_sending(&self) {
        self.shared.sends.store(true, Ordering::Relaxed);
    }

    /// Waits for the last messages, except for those with these texts. Returns what became of all.
    pub(crate) fn finish(&self, deleted: &BTreeSet<String>) -> Report {
        self.shared.sends.store(false, Ordering::Relaxed);
        wait(|| self.incomplete(deleted) == 0);
        self.shared.stops.store(true, Ordering::Relaxed);
        let mut sum = self.shared.report.lock().unwrap().clone();
        sum.missing = self.incomplete(deleted);
        sum
    }

    /// The texts that were sent on each channel.
    pub(crate) fn sent(&self) -> Vec<BTreeSet<String>> {
        let mut texts = vec![BTreeSet::new(); self.channels];
        for (from, member) in self.all.iter().enumerate() {
            let numbers = 1..=member.sent.load(Ordering::Relaxed);
            texts[member.channel].extend(numbers.map(|number| text(from, number)));
        }
        texts
    }

    /// Messages that have not come yet.
    fn incomplete(&self, deleted: &BTreeSet<String>) -> u64 {
        let (mut missing, unheard) = (0, Sender::default());
        for (to, member) in self.all.iter().enumerate() {
            let seen = member.seen.lock().unwrap();
            let channel = (member.channel..self.all.len()).step_by(self.channels);
            for from in channel.filter(|from| *from != to) {
                let sent = self.all[from].sent.load(Ordering::Relaxed);
                let sender = seen.senders.get(&from).unwrap_or(&unheard);
                let numbers = sender.missing.iter().copied().chain(sender.last + 1..=sent);
                missing += numbers
                    .filter(|it| !deleted.contains(&text(from, *it)))
                    .count() as u64;
            }
        }
        missing
    }
}

fn text(from: usize, number: u64) -> String {
    format!("{from} {number}")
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
        match or(async { Some(client.next_update().await) }, timer).await {
            None => {
                next += SEND_INTERVAL;
                if shared.sends.load(Ordering::Relaxed) {
                    let count = member.sent.load(Ordering::Relaxed) + 1;
                    if client.send(text(number, count)).await.is_ok() {
                        member.sent.store(count, Ordering::Relaxed);
                    }
                }
            }
            Some(None) => break,
            Some(Some(update)) => {
                let mut seen = member.seen.lock().unwrap();
                let mut report = shared.report.lock().unwrap();
                if let Update::Message(message) = &update {
                    seen.receive(message.text().unwrap(), number, &mut report);
                }
                let Update::Status(event) = update else {
                    continue;
                };
                match event {
                    Event::CaughtUp { .. } if !joined => {
                        joined = true;
                        shared.joined.fetch_add(1, Ordering::Relaxed);
                    }
                    Event::Resumed { gap_possible } => {
                        report.reconnects += 1;
                        report.gaps += u64::from(gap_possible);
                    }
                    Event::Ended { why, .. } => {
                        eprintln!("member {number}: {why}");
                        report.ended += 1;
                    }
                    Event::Waiting { .. } | Event::Connected | Event::CaughtUp { .. } => {}
                }
            }
        }
    }
}

impl Seen {
    fn receive(&mut self, text: &str, own: usize, report: &mut Report) {
        let (from, number) = text.split_once(' ').unwrap();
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
