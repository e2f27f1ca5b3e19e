//! What the node needs to know of the archive to exchange archived messages with a peer (spec: V5.6, V5.7).

use mles_sansio::EntryId;
use mles_sansio::history::{Fetch, Loss, Survey};
use rusqlite::OptionalExtension;

use super::read::Channel;
use super::write::{HoleKind, key};
use crate::history::database::Trouble;

impl Channel<'_> {
    pub(super) fn survey(&self, fetch: &Fetch) -> Result<Survey, Trouble> {
        let select = "SELECT value FROM guard WHERE name = 'created'";
        let mut select = self.connection.prepare_cached(select)?;
        let created: Option<i64> = select.query_row([], |row| row.get(0)).optional()?;
        let mut survey = Survey::default();
        survey.created = created.unwrap_or(i64::MAX) as u64;
        survey.oldest = self
            .first("ORDER BY ts LIMIT 1", [self.id])?
            .map(|it| it.ts);
        let archived = self
            .last_of_each_server()?
            .into_iter()
            .map(|it| (it.id, it.ts));
        let holes = self.holes()?.into_iter();
        let expired = holes.filter(|it| it.kind == HoleKind::Expired);
        for (id, ts) in archived.chain(expired.filter_map(|it| Some((it.id?, it.ts)))) {
            let origin = self.origin(id.server as i64)?;
            let newest = Loss::new(fetch.channel.clone(), origin, id.number, ts);
            survey.newest.push(newest);
        }
        Ok(survey)
    }

    /// The last message of each range that a peer lacks and will not get. The peer gets the messages from `floor` on.
    /// `left_at` is the time of the newest message that it has.
    pub(super) fn missing(
        &self,
        fetch: &Fetch,
        (floor, left_at): (u64, u64),
    ) -> Result<Vec<(EntryId, u64)>, Trouble> {
        let mut missing = Vec::new();
        for last in self.last_of_each_server()? {
            let start = EntryId {
                number: 0,
                ..last.id
            };
            let skipped = match self.first_from(start, floor, last)? {
                None => Some(last),
                Some(first) => {
                    let before = "AND server = ? AND seq < ? ORDER BY seq DESC LIMIT 1";
                    self.first(before, key(self.id, first.id))?
                }
            };
            missing.extend(skipped.map(|it| (it.id, it.ts)));
        }
        let holes = self.holes()?.into_iter();
        for hole in holes.filter(|it| it.kind != HoleKind::PayloadExpired) {
            let ids = match hole.id {
                Some(id) => vec![id],
                None if hole.ts >= floor && hole.found >= left_at => self.ids_after(hole.ts)?,
                None => Vec::new(),
            };
            missing.extend(ids.into_iter().map(|id| (id, hole.ts)));
        }
        let covers = |it: &EntryId, id: &EntryId| it.server == id.server && it.number >= id.number;
        missing.retain(|(id, _)| !fetch.since.iter().any(|it| covers(it, id)));
        Ok(missing)
    }

    /// The next id of each server after a time. A link can only report losses with ids, so these stand for a hole whose
    /// messages are unknown.
    fn ids_after(&self, ts: u64) -> Result<Vec<EntryId>, Trouble> {
        let mut ids = Vec::new();
        for last in self.last_of_each_server()? {
            let with_number = |number| EntryId { number, ..last.id };
            let next = self.first_from(with_number(0), ts + 1, last)?;
            ids.push(next.map_or(with_number(last.id.number + 1), |it| it.id));
        }
        Ok(ids)
    }
}
