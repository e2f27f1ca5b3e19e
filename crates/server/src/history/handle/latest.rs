//! Finds the latest messages of a channel for `mles messages`, with the keys that sent them.

use std::collections::BTreeMap;

use mles_sansio::history::{Archived, Position};
use mles_sansio::unstable::Found;
use mles_sansio::{Name, Record};

use super::History;
use crate::history::base::selection::{Candidate, Filter};

/// A message, and the first column of the key file for its sender.
pub(crate) type Attributed = (Archived, Option<String>);

impl History {
    /// The newest `count` messages that match, oldest first. `window` contains the channel's messages in memory.
    ///
    /// # Errors
    /// One sentence for the operator.
    pub(crate) fn latest(
        &self,
        (channel, window): (&Name, &[(Record, Option<Name>)]),
        filter: &Filter,
        count: usize,
    ) -> Result<Vec<Attributed>, String> {
        let in_memory = window.iter().map(|(it, _)| (Position::of(it), it));
        let in_memory: BTreeMap<_, _> = in_memory.collect();
        let mut newest = Newest {
            count,
            found: BTreeMap::new(),
        };
        for (record, who) in window {
            newest.add(filter, &Candidate::of(channel, record, who.as_deref()));
        }
        let archive = self.archive(channel).map(|(_, reader)| reader);
        let unreadable = |why| format!("the server can't read the history file: {why}");
        // Only the file knows the keys of messages from before the start.
        if let Some((_, reader)) = &self.file {
            self.flush(channel);
            let mut later = filter.clone();
            // The filter selects by date, which can be far below the position.
            later.since = filter.since.max(newest.start().map(|start| {
                let dates = in_memory
                    .range(Position::before_time(start)..)
                    .map(|(_, record)| record.date());
                dates.fold(start, u64::min)
            }));
            let selected = reader.select(&later, &mut |it| {
                let (ts, id) = (it.ts, it.id);
                if archive.is_some() || in_memory.contains_key(&Position::new(ts, id)) {
                    newest.add(filter, &it);
                }
            });
            selected.map_err(unreadable)?;
        }
        let mut messages = Vec::new();
        for (position, who) in newest.found {
            if let Some(&record) = in_memory.get(&position) {
                messages.push((record.clone().into(), who));
            } else if let Some(archive) = archive
                && let Found::Message(it) =
                    archive.find(channel, position.id).map_err(unreadable)?
            {
                messages.push((*it, who));
            }
        }
        Ok(messages)
    }
}

/// The newest matches so far.
struct Newest {
    count: usize,
    found: BTreeMap<Position, Option<String>>,
}

impl Newest {
    fn add(&mut self, filter: &Filter, it: &Candidate<'_>) {
        if !filter.matches(it) {
            return;
        }
        let (ts, id) = (it.ts, it.id);
        let who = self.found.entry(Position::new(ts, id)).or_default();
        *who = who.take().or(it.who.map(str::to_owned));
        if self.found.len() > self.count {
            self.found.pop_first();
        }
    }

    /// The position before which no message can be among the newest.
    fn start(&self) -> Option<u64> {
        let (oldest, _) = self.found.first_key_value()?;
        (self.found.len() == self.count).then_some(oldest.ts)
    }
}
