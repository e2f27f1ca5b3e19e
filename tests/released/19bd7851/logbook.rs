//! A ship's logbook embeds the core, and keeps its archive in a table of its own.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::ops::ControlFlow;
use std::sync::Arc;

use mles_sansio::access::Channels;
use mles_sansio::history::{
    self, Archived, Deletion, Fetched, Hole, Position, Progress, Retention, Retentions, Rows, Scan,
};
use mles_sansio::publish::Caller;
use mles_sansio::{
    Config, ConnId, EntryId, Event, Frame, Input, Instant, Node, NodeId, Now, Output, Record, Role,
    Seed, Source, header,
};
use serde_json::{Value, json};

const CHANNEL: &str = "log";
const START: u64 = 1_798_000_000_000_000;

#[derive(Default)]
struct Table(BTreeMap<EntryId, Record>);

/// Implements only the required methods.
impl Rows for Table {
    type Error = io::Error;

    fn scan(
        &self,
        scan: Scan,
        visit: &mut dyn FnMut(Archived) -> ControlFlow<()>,
    ) -> io::Result<()> {
        let key = |position: Position| (if scan.is_by_id { 0 } else { position.ts }, position.id);
        let index = BTreeMap::from_iter(
            self.0
                .values()
                .map(|record| (key(Position::of(record)), record)),
        );
        let visit = |(_, &record): (_, &&Record)| visit(record.clone().into());
        _ = if scan.is_backward {
            index.range(..=key(scan.from)).rev().try_for_each(visit)
        } else {
            index.range(key(scan.from)..).try_for_each(visit)
        };
        Ok(())
    }

    fn holes(&self) -> io::Result<Vec<Hole>> {
        Ok(Vec::new())
    }

    fn origin(&self, server: u64) -> io::Result<NodeId> {
        let record = self.0.values().find(|record| record.id().server == server);
        Ok(record.ok_or(io::ErrorKind::NotFound)?.origin)
    }

    fn created(&self) -> io::Result<u64> {
        Ok(START)
    }
}

struct Logbook {
    node: Node,
    table: Table,
    steps: u64,
    /// What the only reader has received.
    received: Vec<Frame>,
}

impl Logbook {
    fn start() -> Self {
        let config = Config {
            history_limit: 2,
            store_history: true,
            ..Config::default()
        };
        let mut logbook = Self {
            node: Node::new(config, &Seed([7; 32])),
            table: Table::default(),
            steps: 0,
            received: Vec::new(),
        };
        let rule = (
            Channels::One(CHANNEL.into()),
            Retention::parse("forever").unwrap(),
        );
        logbook.step(history::Input::Enable(Arc::new(Retentions::new(vec![
            rule,
        ]))));
        logbook.step(history::Input::EnableFeeds);
        logbook
    }

    fn step(&mut self, input: impl Into<Input>) {
        let mut inputs = VecDeque::from([input.into()]);
        while let Some(input) = inputs.pop_front() {
            self.steps += 1;
            let micros = self.steps * 1000;
            let now = Now {
                mono: Instant::from_micros(micros),
                unix: START + micros,
            };
            for output in Vec::from_iter(self.node.step(now, input)) {
                inputs.extend(self.execute(output));
            }
        }
    }

    fn execute(&mut self, output: Output) -> Option<Input> {
        if let Output::Store { record, .. } = output {
            if !header::announces(&record.frame, &record.uid, CHANNEL) {
                self.table.0.insert(record.id(), record);
            }
        } else if let Output::History(history::Output::Deleted(deletion)) = output {
            self.table.0.retain(|id, _| !deletion.range.contains(*id));
        } else if let Output::History(history::Output::Fetch(fetch)) = output {
            let answer = if fetch.is_for_feed() {
                history::answer_feed(
                    &[(CHANNEL.into(), Table(self.table.0.clone()))],
                    &fetch,
                    Progress::End,
                )
            } else {
                history::answer(&self.table, &fetch, Progress::End)
            };
            let fetched = answer.unwrap_or_else(|_| Fetched::failed(fetch.id));
            return Some(history::Input::Fetched(Box::new(fetched)).into());
        } else if let Output::Send { frames, .. } = output {
            self.received.extend(frames.iter().cloned());
        } else if let Output::Replay { conn, frames } = output {
            self.received.extend(frames.iter().cloned());
            return Some(Event::Replayed { conn }.into());
        }
        None
    }

    fn write(&mut self, texts: &str) {
        for text in texts.split(' ') {
            self.step(Input::Publish {
                caller: Caller::new(CHANNEL.into()),
                frame: Frame::text(text.to_owned()),
            });
        }
    }

    /// Joins with further header fields. Returns the envelope and the text of each replayed message.
    fn read(&mut self, mut fields: Value) -> (Vec<Value>, Vec<String>) {
        let conn = ConnId(self.steps);
        fields["uid"] = format!("mate{}", conn.0).into();
        fields["channel"] = CHANNEL.into();
        fields["entries"] = "k3v9Qm2xTz8LwPa7".into();
        self.received.clear();
        self.step(Event::Opened {
            conn,
            role: Role::Accepted,
            source: Source::default(),
        });
        self.step(Event::Frame {
            conn,
            frame: Frame::text(fields.to_string()),
        });
        self.received
            .iter()
            .filter_map(|frame| str::from_utf8(&frame.payload).unwrap().split_once('\n'))
            .filter(|(_, text)| text.starts_with(char::is_alphabetic))
            .map(|(envelope, text)| {
                (
                    serde_json::from_str::<Value>(envelope).unwrap(),
                    text.to_owned(),
                )
            })
            .unzip()
    }
}

#[test]
fn a_member_catches_up_from_the_table_without_a_deleted_message() {
    let mut logbook = Logbook::start();
    logbook.write("calm fog typo rain gale harbour");
    let records = Vec::from_iter(logbook.table.0.values().cloned());
    logbook.step(history::Input::Erase(Deletion::new(
        CHANNEL.into(),
        records[2].id().into(),
        records[2].ts,
    )));
    let (_, texts) = logbook.read(json!({"since": records[0].id().to_string(), "start": START}));
    assert_eq!(texts, ["fog", "rain", "gale", "harbour"]);
}

#[test]
fn a_feed_resumes_from_the_table() {
    let mut logbook = Logbook::start();
    logbook.write("calm fog");
    let (envelopes, texts) = logbook.read(json!({"feed": true, "watch": 1}));
    assert_eq!(texts, ["fog"]);
    logbook.write("rain gale storm harbour");
    let (_, texts) =
        logbook.read(json!({"feed": true, "watch": 10_000, "cursor": envelopes[0]["cursor"]}));
    assert_eq!(texts, ["rain", "gale", "storm", "harbour"]);
}
