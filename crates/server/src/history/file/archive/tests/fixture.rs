//! An archive in a temporary folder, with the steps that the tests share.

use std::path::Path;
use std::sync::Arc;

use mles_common::io::clock::Clock;
use mles_sansio::access::Channels;
use mles_sansio::history::{
    self, Fetch, Fetched, Loss, Position, Progress, Retention, Retentions, Rows,
};
use mles_sansio::unstable::Queries;
use mles_sansio::{
    ConnId, Entry, EntryId, Event, Frame, Node, NodeId, Now, Output, Role, Seed, Source,
};

use super::super::read::Channel;
use super::super::*;
use crate::history::base::changes::Stored;
use crate::history::base::location::folder_of;
use crate::history::file::connection::connect;
use crate::history::file::database::Database;
use crate::history::file::lock::Lock;
use crate::history::file::pool::ReadPool;
use crate::test_dir::TestDir;

pub(super) struct Fixture {
    pub(super) database: Database,
    pub(super) settings: ArchiveSettings,
    pub(super) path: std::path::PathBuf,
    pub(super) now: u64,
    _folder: TestDir,
}

pub(super) fn origin(server: u64) -> NodeId {
    NodeId(u128::from(server) << 80)
}

pub(super) fn message(channel: &str, (server, seq): (u64, u64), ts: u64, bytes: usize) -> Stored {
    let (origin, uid, frame) = (
        origin(server),
        "alice".into(),
        Frame::binary(vec![7; bytes]),
    );
    Stored {
        channel: channel.into(),
        record: Entry {
            origin,
            seq,
            ts,
            uid,
            frame,
        }
        .into(),
        who: None,
    }
}

impl Fixture {
    /// Each rule is a prefix and a retention.
    pub(super) fn new(rules: &[(&str, &str)], bytes: u64) -> Self {
        let rule = |(prefix, keep): &(&str, &str)| {
            (
                Channels::Prefix((*prefix).into()),
                Retention::parse(keep).unwrap(),
            )
        };
        let settings = ArchiveSettings {
            retentions: Arc::new(Retentions::new(rules.iter().map(rule).collect())),
            bytes,
            ..ArchiveSettings::default()
        };
        let folder = TestDir::new();
        let path = folder.path().join("history.db");
        Self {
            database: Self::open(&path, &settings),
            settings,
            path,
            now: Clock::new().now().unix,
            _folder: folder,
        }
    }

    fn open(path: &Path, settings: &ArchiveSettings) -> Database {
        let mut database = Database::open(path, Lock::for_test(path), &Default::default()).unwrap();
        database
            .open_archive(settings, &Arc::new(ReadPool::new(path)))
            .unwrap();
        database
    }

    pub(super) fn restart(self) -> Self {
        drop(self.database);
        Self {
            database: Self::open(&self.path, &self.settings),
            ..self
        }
    }

    /// Restarts as if the archive had had all its messages, and the counter this position, some running time ago.
    pub(super) fn after_running(self, time: u64, position: u64) -> Self {
        let now = self.now;
        let notes = format!(
            "DELETE FROM running; INSERT INTO running SELECT 0, {position}, max(id) FROM archived; \
             INSERT INTO running SELECT {time}, {now}, max(id) FROM archived"
        );
        connect(&self.path).unwrap().execute_batch(&notes).unwrap();
        self.restart()
    }

    /// Begins a transaction with these messages and holes.
    pub(super) fn prepare(&mut self, messages: Vec<Stored>, holes: Vec<Loss>) {
        self.database.begin().unwrap();
        let turn = Turn {
            messages,
            ..Turn::default()
        };
        let changes = Changes {
            holes,
            ..Changes::default()
        };
        self.database.apply(&turn, &changes).unwrap();
    }

    /// Commits messages, and further transactions until the upkeep is done. Returns the number of transactions.
    pub(super) fn add(&mut self, mut messages: Vec<Stored>, mut holes: Vec<Loss>) -> usize {
        for transactions in 1..100 {
            self.prepare(std::mem::take(&mut messages), std::mem::take(&mut holes));
            self.database.commit().unwrap();
            self.database.tidy().unwrap();
            let now = std::time::Instant::now();
            if self.database.next_upkeep(now) > Some(now) {
                return transactions;
            }
        }
        panic!("the upkeep does not end");
    }

    pub(super) fn read<T>(
        &self,
        channel: &str,
        query: impl FnOnce(&Channel<'_>) -> Result<T, Trouble>,
    ) -> T {
        let (connection, folder) = (connect(&self.path).unwrap(), folder_of(&self.path));
        query(&Channel::open(&connection, &folder, channel).unwrap()).unwrap()
    }

    /// The numbers of the messages that still have their payloads, oldest first.
    pub(super) fn numbers(&self, channel: &str) -> Vec<u64> {
        let mut numbers = Vec::new();
        self.read(channel, |channel| {
            channel.scan_back(Position::END, 0, &mut |mut it| {
                channel.load(&mut it).unwrap();
                numbers.extend(it.stub.is_none().then_some(it.record.seq));
                std::ops::ControlFlow::Continue(())
            })
        });
        numbers.reverse();
        numbers
    }

    pub(super) fn files(&self, subfolder: &str) -> usize {
        let files = std::fs::read_dir(folder_of(&self.path).join(subfolder)).unwrap();
        files
            .filter(|it| it.as_ref().unwrap().path().is_file())
            .count()
    }

    /// Answers the request that a node makes for a client of `room` with these header fields.
    pub(super) fn fetch(&self, fields: &str, since: &[(u64, u64)]) -> Fetched {
        let archive = Some(self.settings.for_node(false));
        let mut node = Node::new(
            mles_sansio::Config {
                archive,
                ..Default::default()
            },
            &Seed([1; 32]),
        );
        let (conn, role, source) = (ConnId(1), Role::Accepted, Source(0));
        let now = Now {
            unix: self.now,
            ..Now::default()
        };
        let frame = Frame::text(format!(
            r#"{{"uid":"b","channel":"room","entries":"t",{fields}}}"#
        ));
        let mut inputs: Vec<mles_sansio::Input> = vec![
            Event::Frame { conn, frame }.into(),
            Event::Opened { conn, role, source }.into(),
        ];
        while let Some(input) = inputs.pop() {
            for output in node.step(now, input) {
                let Output::History(history::Output::Fetch(fetch)) = output else {
                    continue;
                };
                let mut fetch: Fetch = *fetch;
                if !fetch.is_refill() {
                    fetch.since = since
                        .iter()
                        .map(|&(server, number)| EntryId { server, number })
                        .collect();
                    return self.read("room", |channel| {
                        history::answer(channel, &fetch, Progress::End)
                    });
                }
                inputs.push(
                    history::Input::Fetched(Box::new(Fetched::new(&fetch, Progress::End))).into(),
                );
            }
        }
        panic!("the node does not ask the archive");
    }
}
