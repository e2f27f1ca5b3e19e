//! Random runs against a model that keeps a list of unseen messages for each device, and looks at
//! all of them each second (N2.1, N2.2, N2.3, N3.1, N3.2, N3.3).

use std::collections::{BTreeMap, BTreeSet};

use mles_sansio::Frame;
use proptest::prelude::*;

use super::*;
use crate::common::{lost, pong};
use crate::recording::inputs::caller;
use crate::search;

/// Uids with their persons. Each person has a key of that name.
const UIDS: [(&str, &str); 4] = [
    ("alice", "alice"),
    ("alice-2", "alice"),
    ("bob", "bob"),
    ("carol", "carol"),
];
const CHANNELS: [&str; 2] = ["room", "hall"];
const DEVICES: [&str; 3] = ["phone", "tablet", "laptop"];

/// Indexes of a uid and a channel.
type Seat = (usize, usize);

#[derive(Clone, Copy, Debug)]
enum Step {
    /// With a device and whether it is `for` all.
    Join(Seat, Option<(usize, bool)>),
    Send(Seat),
    /// Sends without a session, which is no sign of life of a device.
    Publish(Seat),
    /// A push service accepts a notification. The devices notice nothing.
    Delivered,
    Pong(Seat),
    Leave(Seat),
    Vanish(Seat),
    Gone(usize),
    /// Withdraws the key of alice, or gives it back.
    ToggleKey,
    Restart,
    Wait(u64),
}

fn step() -> impl Strategy<Value = Step> {
    let seat = || (0..UIDS.len(), prop_oneof![3 => Just(0), 1 => Just(1)]);
    let device = prop::option::of((0..DEVICES.len(), prop::bool::weighted(0.9)));
    prop_oneof![
        20 => (seat(), device).prop_map(|(seat, device)| Step::Join(seat, device)),
        30 => seat().prop_map(Step::Send),
        8 => seat().prop_map(Step::Publish),
        2 => Just(Step::Delivered),
        4 => seat().prop_map(Step::Pong),
        6 => seat().prop_map(Step::Leave),
        6 => seat().prop_map(Step::Vanish),
        1 => (0..DEVICES.len()).prop_map(Step::Gone),
        1 => Just(Step::ToggleKey),
        1 => Just(Step::Restart),
        10 => (1..70_u64).prop_map(Step::Wait),
    ]
}

#[derive(Default)]
struct Device {
    person: &'static str,
    unseen: Vec<String>,
    has_news: bool,
    notified_at: Option<u64>,
}

#[derive(Default)]
struct Model {
    second: u64,
    is_withdrawn: bool,
    /// The connection, and the device that it has named.
    sessions: BTreeMap<Seat, (u64, Option<usize>)>,
    /// By device and channel.
    devices: BTreeMap<(usize, usize), Device>,
    /// The devices and channels of alice while her key is revoked.
    dormant: BTreeSet<(usize, usize)>,
}

impl Model {
    fn start(&self, before: Option<Host>) -> Host {
        let mut world = World::with(|config| config.ping_interval = DAY);
        world.now = before.as_ref().map_or(world.now, |it| it.world.now);
        world.set_rules(self.rules());
        Host::with_file(world, before.map_or(Vec::new(), |it| it.file))
    }

    fn rules(&self) -> Vec<Rule> {
        let keys = &["alice", "bob", "carol"][usize::from(self.is_withdrawn)..];
        keys.iter()
            .map(|key| rule(key, Rights::ReadWrite))
            .collect()
    }

    fn join(&mut self, host: &mut Host, seat: Seat, device: Option<(usize, bool)>) {
        let (uid, person) = UIDS[seat.0];
        if self.sessions.contains_key(&seat) || (self.is_withdrawn && person == "alice") {
            return;
        }
        if let Some((device, _)) = device {
            self.dormant.remove(&(device, seat.1));
        }
        let push = match device {
            Some((device, true)) => {
                self.devices.entry((device, seat.1)).or_default().person = person;
                member(DEVICES[device])
            }
            Some((device, false)) => {
                self.devices.remove(&(device, seat.1));
                json!({"endpoint": endpoint(DEVICES[device]), "for": "none"})
            }
            None => Value::Null,
        };
        let conn = host.join(uid, CHANNELS[seat.1], person, &push);
        let named = device.and_then(|(device, is_for_all)| is_for_all.then_some(device));
        self.sessions.insert(seat, (conn, named));
        self.hear(seat);
    }

    /// Returns the connection, if there is one.
    fn hear(&mut self, seat: Seat) -> Option<u64> {
        let (conn, device) = *self.sessions.get(&seat)?;
        if let Some(device) = device.and_then(|it| self.devices.get_mut(&(it, seat.1))) {
            (device.unseen, device.has_news) = (Vec::new(), false);
        }
        Some(conn)
    }

    fn add_message(&mut self, seat: Seat, number: usize) {
        let (uid, person) = UIDS[seat.0];
        for (&(_, channel), device) in &mut self.devices {
            if channel == seat.1 && device.person != person {
                device.unseen.push(format!("{uid}: {number}"));
                device.has_news = true;
            }
        }
    }

    fn take(&mut self, host: &mut Host, step: Step, number: usize) -> Option<()> {
        match step {
            Step::Join(seat, device) => self.join(host, seat, device),
            Step::Send(seat) => {
                host.event(text(self.hear(seat)?, &number.to_string()));
                self.add_message(seat, number);
            }
            Step::Publish(seat) => {
                let (uid, person) = UIDS[seat.0];
                let caller = caller(CHANNELS[seat.1], person, Some(uid));
                let frame = Frame::text(number.to_string());
                host.input(mles_sansio::Input::Publish { caller, frame });
                if !(self.is_withdrawn && person == "alice") {
                    self.add_message(seat, number);
                }
            }
            Step::Delivered => host.input(Input::Delivered(host.stored.first()?.clone())),
            Step::Pong(seat) => host.event(pong(self.hear(seat)?)),
            Step::Leave(seat) => {
                host.event(close_frame(self.hear(seat)?));
                self.sessions.remove(&seat);
            }
            Step::Vanish(seat) => host.event(lost(self.sessions.remove(&seat)?.0)),
            Step::Gone(gone) => {
                host.input(Input::Gone(endpoint(DEVICES[gone]).into()));
                self.devices.retain(|(device, _), _| *device != gone);
                self.dormant.retain(|(device, _)| *device != gone);
            }
            Step::ToggleKey => {
                self.is_withdrawn ^= true;
                host.set_rules(self.rules());
                self.sessions.retain(|seat, _| UIDS[seat.0].1 != "alice");
                if self.is_withdrawn {
                    let hers = self.devices.iter().filter(|(_, it)| it.person == "alice");
                    self.dormant = hers.map(|(id, _)| *id).collect();
                    self.devices.retain(|_, device| device.person != "alice");
                } else {
                    for id in std::mem::take(&mut self.dormant) {
                        self.devices.entry(id).or_default().person = "alice";
                    }
                }
            }
            Step::Restart => {
                *host = self.start(Some(std::mem::replace(host, Host::new())));
                self.sessions.clear();
                for device in self.devices.values_mut() {
                    let person = device.person;
                    *device = Device {
                        person,
                        ..Device::default()
                    };
                }
            }
            Step::Wait(_) => {
                self.second += 1;
                host.wait(SECOND);
            }
        }
        Some(())
    }

    fn notifications(&mut self) -> Vec<String> {
        let mut all = Vec::new();
        for (&(index, channel), device) in &mut self.devices {
            let mut sessions = self.sessions.iter();
            let is_here = sessions.any(|(seat, (_, it))| seat.1 == channel && *it == Some(index));
            let is_paused = device.notified_at.is_some_and(|at| self.second < at + 60);
            if device.has_news && !is_here && !is_paused {
                (device.has_news, device.notified_at) = (false, Some(self.second));
                let (latest, count) = (device.unseen.last().unwrap(), device.unseen.len());
                all.push(format!(
                    "{} {} {latest} ({count})",
                    DEVICES[index], CHANNELS[channel]
                ));
            }
        }
        all.sort();
        all
    }

    fn subscriptions(&self) -> Vec<String> {
        let name = |&(device, channel): &(usize, usize)| {
            format!("{} {}", DEVICES[device], CHANNELS[channel])
        };
        let mut all: Vec<_> = self.devices.keys().map(name).collect();
        all.sort();
        all
    }
}

#[test]
fn devices_are_notified_as_the_model_says() {
    search::random(
        (100, 10_000),
        prop::collection::vec(step(), 1..200),
        |steps| {
            let mut model = Model::default();
            let mut host = model.start(None);
            for (number, step) in steps.into_iter().enumerate() {
                let times = if let Step::Wait(seconds) = step {
                    seconds
                } else {
                    1
                };
                for _ in 0..times {
                    model.take(&mut host, step, number);
                    prop_assert_eq!(host.take(), model.notifications(), "step {}", number);
                }
                prop_assert_eq!(
                    host.subscriptions(),
                    model.subscriptions(),
                    "step {}",
                    number
                );
            }
            Ok(())
        },
    );
}
