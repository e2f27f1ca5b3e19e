//! Scripts that poll with `?since=`, and feeds that resume from a cursor, as ntfy's clients do.

use mles_sansio::feed::{Cursor, List};
use mles_sansio::{EntryId, Role};
use serde_json::Value;

use super::network::{End, Packet};
use super::requests::caller;
use super::servers::secret;
use super::{Event, World};
use crate::ledger::{Id, number_in};
use crate::plan::{CHANNELS, Key, Kind, ReaderSetup, Time};

pub(super) struct Watcher {
    setup: ReaderSetup,
    reader: usize,
    pub(super) is_used: bool,
    pub(super) pipe: Option<usize>,
    /// The id or the cursor from which it resumes.
    position: Option<String>,
    /// The cursor of the confirmation, which applies at the end of the replay (Z3.3).
    confirmed: Option<String>,
}

impl World<'_> {
    pub(super) fn add_watcher(&mut self, setup: ReaderSetup) -> usize {
        let reader = self
            .ledger
            .add_reader(format!("Watcher {}", self.watchers.len()), setup);
        self.watchers.push(Watcher {
            setup,
            reader,
            is_used: false,
            pipe: None,
            position: None,
            confirmed: None,
        });
        self.watchers.len() - 1
    }

    pub(super) fn watch(&mut self, index: usize, lasts: Time) {
        self.end_watch(index);
        self.watchers[index].is_used = true;
        let Watcher { setup, reader, .. } = self.watchers[index];
        self.invite(setup.key, setup.server);
        let position = self.watchers[index].position.clone();
        let header = self.request(setup.server, |services, channels| {
            if setup.kind == Kind::Poller {
                let since = position.as_deref().and_then(EntryId::parse);
                return services.watcher_header(
                    &caller(setup.channel, setup.key),
                    since.as_slice(),
                    since.is_none().then_some(0),
                );
            }
            let names = CHANNELS[..if setup.key == Key::Guest { 1 } else { channels }].join(",");
            let list = List::parse(if setup.kind == Kind::FeedOfPrefix {
                "*"
            } else {
                &names
            })
            .ok()?;
            let cursor = position.map_or(Some(Cursor::at_time(0)), |text| Cursor::parse(&text));
            Some(mles_sansio::unstable::compose_header(
                ("feed", secret(setup.key).as_ref()),
                &list,
                None,
                cursor,
            ))
        });
        if let Some((header, process)) = header.zip(self.servers[setup.server].process) {
            self.ledger.connect(reader, setup.server, self.now());
            let pipe = self.connect(End::Watcher(index), process);
            self.watchers[index].pipe = Some(pipe);
            self.opened(process, pipe ^ 1, Role::Accepted);
            self.write(pipe, Packet::Frame(header));
            self.schedule(self.now() + lasts, Event::EndWatch(index));
        }
    }

    pub(super) fn end_watch(&mut self, index: usize) {
        self.scheduled.remove(&Event::EndWatch(index));
        if let Some(pipe) = self.watchers[index].pipe.take() {
            self.close(pipe, Packet::Reset);
        }
    }

    pub(super) fn watcher_receives(&mut self, index: usize, packet: Packet) {
        let frame = match packet {
            Packet::Frame(frame) => frame,
            Packet::Close(_) | Packet::Reset => return self.end_watch(index),
            Packet::Ping | Packet::Pong | Packet::Written | Packet::Drained => return,
        };
        let (now, watcher) = (self.now(), &mut self.watchers[index]);
        let Some(end) = frame.payload.iter().position(|byte| *byte == b'\n') else {
            if frame.payload != "token" {
                watcher.position = watcher.confirmed.take().or(watcher.position.take());
                self.ledger.catch_up(watcher.reader, now);
            }
            return;
        };
        let envelope: Value =
            serde_json::from_slice(&frame.payload[..end]).expect("an envelope is JSON");
        let (text, payload) = (
            |field: &str| envelope[field].as_str().map(str::to_owned),
            &frame.payload[end + 1..],
        );
        if envelope["gap"] == true {
            self.ledger.report_gap(watcher.reader, now, None);
        }
        if envelope["feed"] == true {
            watcher.confirmed = text("cursor");
        } else if number_in(payload).is_some() {
            watcher.position = text("cursor").or(text("at"));
            let id = text("at")
                .and_then(|id| Id::parse(&id))
                .expect("a message has an id");
            let date = envelope["ts"].as_u64().expect("a message has a date");
            self.ledger.deliver(
                watcher.reader,
                now,
                payload,
                id,
                [envelope["position"].as_u64().unwrap_or(date), date],
            );
        }
    }
}
