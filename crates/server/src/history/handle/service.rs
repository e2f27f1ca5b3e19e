//! The archive server's side: answers the queries of other servers.

use std::ops::ControlFlow;

use mles_sansio::history::Progress;
use mles_sansio::unstable::FETCH_BYTES;
use mles_sansio::unstable::Found;

use super::History;
use crate::history::base::unavailable::Unavailable;
use crate::history::readers::remote::wire::{Answer, Query};

impl History {
    /// `None` if this server does not keep the channel in its own archive.
    pub(crate) fn answer(
        &self,
        channel: &str,
        query: Query,
    ) -> Option<Result<Answer, Unavailable>> {
        let (_, archive) = self.archive(channel).filter(|_| self.remote.is_none())?;
        self.flush(channel);
        Some(match query {
            Query::Scan {
                before,
                floor,
                count,
            } => {
                let (mut messages, mut cost, mut has_more) = (Vec::new(), 0, false);
                let holes = archive.scan_back(channel, before, floor, &mut |message| {
                    has_more = messages.len() as u64 >= count || cost >= FETCH_BYTES;
                    if has_more {
                        return ControlFlow::Break(());
                    }
                    cost += message.record.cost();
                    messages.push(message);
                    ControlFlow::Continue(())
                });
                holes.map(|holes| Answer::Scanned {
                    messages,
                    has_more,
                    holes,
                })
            }
            Query::Find(id) => archive.find(channel, id).map(Answer::Found),
            Query::Load(id) => archive.find(channel, id).and_then(|mut found| {
                if let Found::Message(message) = &mut found {
                    archive.load(channel, &mut [message])?;
                }
                Ok(Answer::Found(found))
            }),
            Query::Fetch(fetch) => archive
                .fetch(&fetch, Progress::End)
                .map(|it| Answer::Fetched {
                    has_more: it.progress == Progress::More,
                    messages: it.messages,
                    has_hole: it.has_hole,
                    start: it.start,
                }),
            Query::Unseen(ids) => archive.unseen(channel, &ids).map(Answer::Unseen),
        })
    }
}
