//! An archive in memory, which answers by the core's own rules.

use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;

use mles_sansio::header::announces;
use mles_sansio::history::{
    self, Deletion, Fetch, Fetched, Hole, HoleKind, Loss, MemoryRows, Progress, StoredState,
};
use mles_sansio::unstable::{Copies, StoredStamps, StoredTime};
use mles_sansio::{Name, Output, Record, silence};

#[derive(Default)]
pub(crate) struct Archive {
    pub(crate) is_enabled: bool,
    pub(crate) deletions: Vec<Deletion>,
    pub(crate) stores_stamps: bool,
    channels: BTreeMap<Name, MemoryRows>,
    watches: BTreeMap<Name, silence::Watch>,
    unanswered: VecDeque<history::Output>,
}

impl Archive {
    pub(crate) fn messages(&self) -> impl Iterator<Item = (&Name, &Record)> {
        self.channels
            .iter()
            .flat_map(|(channel, rows)| rows.messages.iter().map(move |record| (channel, record)))
    }

    fn rows(&mut self, channel: &Name) -> &mut MemoryRows {
        self.channels.entry(channel.clone()).or_default()
    }

    pub(crate) fn delete(&mut self, deletion: &Deletion) {
        self.rows(&deletion.channel)
            .messages
            .retain(|record| !deletion.range.contains(record.id()));
        self.deletions.push(deletion.clone());
    }

    pub(crate) fn execute(&mut self, output: &Output, unix: u64) {
        use history::Output::{Commit, Copy, Deleted, Fetch};
        match output {
            Output::Store {
                channel, record, ..
            } if !announces(&record.frame, &record.uid, channel) => {
                let messages = &mut self.rows(channel).messages;
                if messages.iter().all(|stored| stored.id() != record.id()) {
                    // These rows have no index by stamp.
                    messages.push(Record {
                        stamp: 0,
                        ..record.clone()
                    });
                }
            }
            Output::History(Deleted(deletion)) => self.delete(deletion),
            Output::History(history::Output::Hole { loss, .. }) => {
                self.rows(&loss.channel).holes.push(Hole::new(
                    HoleKind::Missed,
                    Some(loss.id()),
                    loss.ts,
                    unix,
                ));
            }
            Output::History(request @ (Fetch(_) | Commit(_) | Copy(_))) => {
                self.unanswered.push_back(request.clone())
            }
            Output::Silence(silence::Output::Watching(watch)) => {
                drop(self.watches.insert(watch.channel.clone(), watch.clone()))
            }
            Output::Silence(silence::Output::Forgotten(channel)) => {
                drop(self.watches.remove(channel))
            }
            _ => {}
        }
    }

    /// Drops the requests of the former node. Returns the state for a new node that gets these messages.
    pub(crate) fn restart(
        &mut self,
        messages: &[(Name, Record)],
        losses: Vec<Loss>,
        stamps: Option<String>,
    ) -> StoredState {
        if !self.is_enabled {
            return StoredState::default();
        }
        self.unanswered.clear();

        let dates = self.messages().map(|(_, record)| record.ts);
        let newest = dates.max().unwrap_or(0);
        let mut stored_stamps = StoredStamps::default();
        stored_stamps.state = stamps.unwrap_or_default();
        stored_stamps.highest = messages
            .iter()
            .map(|(_, record)| record.stamp)
            .fold(newest, u64::max);
        let senders = self
            .messages()
            .filter_map(|(channel, record)| Some((channel.clone(), record.sent?)));
        StoredState {
            deletions: self.deletions.clone(),
            losses,
            senders: senders.collect(),
            watches: self.watches.values().cloned().collect(),
            time: StoredTime {
                highest: newest,
                ..StoredTime::default()
            },
            stamps: self.stores_stamps.then_some(stored_stamps),
            ..StoredState::default()
        }
    }

    /// The answer to the oldest request, if there is one.
    pub(crate) fn answer(&mut self, progress: Progress) -> Option<history::Input> {
        let works = progress != Progress::Failed;
        Some(match self.unanswered.pop_front()? {
            history::Output::Fetch(fetch) if works => {
                history::Input::Fetched(self.fetch(&fetch, progress).into())
            }
            history::Output::Fetch(fetch) => {
                history::Input::Fetched(Fetched::failed(fetch.id).into())
            }
            history::Output::Copy(copies) => {
                history::Input::Copied(copies.id, works.then(|| self.copy(*copies).into()))
            }
            history::Output::Commit(commit) => {
                let sent = self
                    .rows(&commit.channel)
                    .messages
                    .iter()
                    .filter_map(|record| record.sent);
                let numbers = Vec::from_iter(
                    sent.filter(|sent| sent.sender == commit.sender)
                        .map(|sent| sent.number.get()),
                );
                let last = (commit.first..)
                    .take_while(|number| works && numbers.contains(number))
                    .last();
                history::Input::Committed {
                    conn: commit.conn,
                    last,
                }
            }
            other => unreachable!("{other:?} is no request"),
        })
    }

    fn fetch(&mut self, fetch: &Fetch, progress: Progress) -> Fetched {
        let read = self.channels.iter().filter(|(name, _)| fetch.reads(name));
        let Ok(fetched) = if fetch.is_for_names() {
            mles_sansio::unstable::answer_names(
                read.map(|(name, _)| Ok::<_, Infallible>(name.clone())),
                fetch,
                progress,
            )
        } else if fetch.is_for_feed() {
            mles_sansio::unstable::answer_feed(
                &Vec::from_iter(read.map(|(name, rows)| (name.clone(), rows.clone()))),
                fetch,
                progress,
            )
        } else {
            history::answer(self.rows(&fetch.channel), fetch, progress)
        };
        fetched
    }

    fn copy(&mut self, copies: Copies) -> mles_sansio::unstable::Merge {
        let rows = self.rows(&copies.channel);
        let Ok(merge) = copies.merge(rows);
        for message in &merge.messages {
            assert!(
                rows.messages
                    .iter()
                    .all(|stored| stored.id() != message.record.id()),
                "a copy is new"
            );
            rows.messages.push(message.record.clone());
        }
        rows.holes
            .retain(|hole| hole.id.is_none_or(|id| !merge.filled.contains(&id)));
        rows.holes.extend(
            merge
                .holes
                .iter()
                .map(|(kind, end)| Hole::new(*kind, Some(end.id), end.ts, end.ts)),
        );
        merge
    }
}
