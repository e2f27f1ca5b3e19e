//! Two phones on a channel move between two servers that restart, part and merge. Many such channels share the servers.
//!
//! `ENTRIES_HISTORIES=10000` tries more of them. The phones are written from the specification alone.

use std::collections::{BTreeMap, BTreeSet};

use black_box::{Client, Launch, Message, Pair, Random, Server, TempDir, pairs};

use super::{join, split};

pairs! {
    each_entry_once_and_in_order,
}

/// Channels on one pair of servers.
const CHANNELS: u64 = 100;

/// E1.7, E2.1, E3.2, E3.6, P9
fn each_entry_once_and_in_order(pair: &Pair) {
    let wanted = std::env::var("ENTRIES_HISTORIES").map_or(10, |it| it.parse().unwrap());
    for first in (0..wanted).step_by(CHANNELS as usize) {
        let channels = first..wanted.min(first + CHANNELS);
        let phones =
            channels.flat_map(|channel| ["ann", "bob"].map(|uid| Phone::new(channel, uid)));
        run(pair, phones.collect(), Random(first + 1));
    }
}

fn run(pair: &Pair, mut phones: Vec<Phone>, mut random: Random) {
    let home = TempDir::new();
    let file = |name| format!("--history-file {}", home.path().join(name).display());
    let peer_key = |launch: Launch| launch.env(black_box::PEER_KEY.0, black_box::PEER_KEY.1);
    let start_lower = |upper: Option<&Server>| {
        let launch = Launch::new(&pair.1).line(&file("lower"));
        let Some(upper) = upper else {
            return launch.start();
        };
        let lower = launch.below(&[upper]).start();
        lower.log().wait_for("linked to peer");
        lower
    };
    let mut upper = peer_key(Launch::new(&pair.0)).line(&file("upper")).start();
    let mut lower = start_lower(None);
    for phase in 0..4 {
        for _ in 0..4 {
            for phone in &mut phones {
                phone.step([&upper, &lower], &mut random);
            }
        }
        let restarts_upper = random.below(3) == 0;
        for phone in phones.iter_mut().filter(|it| restarts_upper || it.is_below) {
            phone.client = None;
        }
        lower.stop();
        if restarts_upper {
            let successor = peer_key(upper.successor()).line(&file("upper"));
            upper.stop();
            upper = successor.start();
        }
        let merges = phase == 3 || random.below(2) == 0;
        lower = start_lower(merges.then_some(&upper));
    }
    for phone in phones.iter_mut().filter(|it| it.client.is_none()) {
        phone.connect([&upper, &lower], &mut random);
    }
    for channel in phones.chunks_mut(2) {
        for (own, other) in [(0, 1), (1, 0)] {
            let expected = Vec::from_iter(1..=channel[other].written);
            let phone = &mut channel[own];
            while phone.messages.len() < expected.len() {
                let frame = phone.client.as_mut().unwrap().recv();
                phone.receive(&frame);
            }
            let rest = phone.client.as_mut().unwrap().recv_until_settled();
            rest.iter().for_each(|frame| phone.receive(frame));
            phone.messages.sort_unstable();
            assert_eq!(
                phone.messages, expected,
                "{} on {}",
                phone.uid, phone.channel
            );
        }
    }
}

#[derive(Default)]
struct Phone {
    channel: String,
    uid: &'static str,
    client: Option<Client>,
    is_below: bool,
    is_replaying: bool,
    /// The highest number of each server: over all connections, and on this one.
    highest: BTreeMap<String, u64>,
    highest_here: BTreeMap<String, u64>,
    sent_by_others: BTreeSet<String>,
    /// The other phone's messages, which are numbers.
    messages: Vec<u64>,
    /// Own messages: all, and those with a receipt.
    written: u64,
    accepted: u64,
}

impl Phone {
    fn new(channel: u64, uid: &'static str) -> Self {
        let channel = channel.to_string();
        Self {
            channel,
            uid,
            ..Self::default()
        }
    }

    fn step(&mut self, servers: [&Server; 2], random: &mut Random) {
        let Some(client) = &mut self.client else {
            if random.below(2) == 0 {
                self.connect(servers, random);
            }
            return;
        };
        match random.below(5) {
            0 => self.client = None,
            1..4 => {
                self.written += 1;
                client.send(self.written.to_string());
            }
            _ => {
                let frames = client.recv_until_settled();
                // Half of the time, the connection is lost in between.
                let read = random.below(2 * frames.len() as u64 + 1) as usize;
                frames.iter().take(read).for_each(|it| self.receive(it));
                self.client.take_if(|_| read < frames.len());
            }
        }
    }

    fn connect(&mut self, servers: [&Server; 2], random: &mut Random) {
        let ids = self.highest.iter();
        let since = Vec::from_iter(ids.map(|(server, number)| format!("{server}.{number}")));
        self.is_below = random.below(2) == 1;
        let server = servers[usize::from(self.is_below)];
        let (mut client, accepted) = join(
            server,
            &self.channel,
            self.uid,
            &since.join(" "),
            self.accepted,
        );
        assert!((self.accepted..=self.written).contains(&accepted));
        client.send_all((accepted + 1..=self.written).map(|number| number.to_string()));
        (self.client, self.accepted, self.is_replaying) = (Some(client), accepted, true);
        self.highest_here.clear();
    }

    fn receive(&mut self, frame: &Message) {
        if frame.to_text().unwrap() == "live" {
            self.is_replaying = false;
            return;
        }
        let (envelope, payload) = split(frame);
        let (server, number) = envelope["at"].as_str().unwrap().split_once('.').unwrap();
        let number: u64 = number.parse().unwrap();
        let before = self.highest_here.insert(server.to_owned(), number);
        assert!(before < Some(number), "numbers rise: {envelope}");
        let highest = self.highest.entry(server.to_owned()).or_default();
        if number <= *highest {
            // This server has got it later than the last one.
            return assert!(!self.is_replaying, "since covers {envelope}");
        }
        *highest = number;
        if let Some(accepted) = envelope["accepted"].as_u64() {
            self.accepted = self.accepted.max(accepted);
        } else if let Some(sent) = envelope["sent"].as_str() {
            assert!(envelope["uid"] != self.uid && sent.ends_with(&format!(".{payload}")));
            if self.sent_by_others.insert(sent.to_owned()) {
                self.messages.push(payload.parse().unwrap());
            }
        }
    }
}
