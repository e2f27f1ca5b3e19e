//! What the node needs to know of the archive to exchange archived messages with a peer (spec: V5.6, V5.7).

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::cmp::Reverse;

use crate::history::lookup::Lookup;
use crate::history::{Archived, Fetch, Hole, HoleKind, Loss, Position, Rows, Survey, UNKNOWN};
use crate::types::EntryId;

/// `refill` contains the messages that the same answer adds to the window.
pub(super) fn survey<R: Rows>(
    rows: &R,
    fetch: &Fetch,
    refill: &[Archived],
) -> Result<Survey, R::Error> {
    let mut limits = BTreeMap::from_iter(fetch.since.iter().map(|id| (id.server, id.number)));
    for EntryId { server, number } in refill.iter().map(|message| message.record.id()) {
        let limit = limits.entry(server).or_insert(number);
        *limit = number.saturating_sub(1).min(*limit);
    }
    let holes = rows.holes()?;
    let ends = |kind: HoleKind| {
        let holes = holes.iter().filter(move |hole| hole.kind == kind);
        holes.filter_map(|hole| Some(Position::new(hole.ts, hole.id?)))
    };
    let mut outside_window = Vec::new();
    for (server, number) in limits {
        let missed = ends(HoleKind::Missed).filter(|end| end.id.server == server);
        let archived = rows.at_or_before(EntryId { server, number })?;
        outside_window.extend(missed.chain(archived));
    }
    let to_loss = |Position { ts, id }| {
        let origin = rows.origin(id.server)?;
        Ok(Loss::new(fetch.channel.clone(), origin, id.number, ts))
    };
    let newest = rows
        .last_of_each_server()?
        .into_iter()
        .chain(ends(HoleKind::Expired));
    Ok(Survey {
        created: rows.created()?,
        oldest: rows.oldest_from(0)?.map(|oldest| oldest.ts),
        newest: newest.map(to_loss).collect::<Result<_, _>>()?,
        outside_window,
    })
}

/// The last message of each range that a peer lacks and will not get. The peer gets the messages from `floor` on.
/// `left_at` is the time of the newest message that it has, and `batch` is what it gets now.
pub(super) fn missing<R: Rows>(
    rows: &R,
    fetch: &Fetch,
    holes: &[Hole],
    batch: &[Archived],
    floor: u64,
    left_at: u64,
) -> Result<Vec<(EntryId, u64)>, R::Error> {
    let is_covered = |id: EntryId| {
        fetch
            .since
            .iter()
            .any(|known| known.server == id.server && known.number >= id.number)
    };
    let (servers, mut missing) = (rows.last_of_each_server()?, Vec::new());
    for &last in &servers {
        let skipped = match rows.first_from(last, 0, floor)? {
            None => Some(last),
            Some(first) => rows.at_or_before(EntryId {
                number: first.id.number - 1,
                ..first.id
            })?,
        };
        missing.extend(skipped.map(|row| (row.id, row.ts)));
    }
    for hole in holes
        .iter()
        .filter(|hole| hole.kind != HoleKind::PayloadExpired)
    {
        if let Some(id) = hole.id {
            // If a range ends at a message that arrives, the peer doubts even the joins that it had before (V9.15).
            match !is_covered(id) && rows.has_row(id)? {
                true => missing.extend(last_place(rows, batch, id)?),
                false => missing.push((id, hole.ts)),
            }
        } else if hole.ts >= floor && hole.found >= left_at {
            // A loss of unknown messages has an id of its own, and may include the numbers that are skipped at its time.
            let unknown = EntryId {
                server: UNKNOWN,
                number: hole.ts.max(1),
            };
            missing.extend((!servers.is_empty()).then_some((unknown, hole.ts)));
            for &last in &servers {
                if let Some(next) = rows.first_from(last, 0, hole.ts + 1)? {
                    missing.extend(rows.skipped_before(next.id)?.map(|id| (id, hole.ts)));
                }
            }
        }
    }
    // The peer remembers only the first report of a server's last loss, so that one needs the latest time.
    missing.sort_unstable_by_key(|&(id, ts)| (id, Reverse(ts)));
    for of_server in missing.chunk_by_mut(|(first, _), (second, _)| first.server == second.server) {
        let mut latest = 0;
        for (_, ts) in of_server {
            latest = latest.max(*ts);
            *ts = latest;
        }
    }
    missing.dedup();
    missing.retain(|(id, _)| !is_covered(*id));
    Ok(missing)
}

/// The last number that a batch skips before the end of a vague hole. The peer finds the earlier ones itself (V5.3).
fn last_place<R: Rows>(
    rows: &R,
    batch: &[Archived],
    end: EntryId,
) -> Result<Option<(EntryId, u64)>, R::Error> {
    for Archived { record, .. } in batch.iter().rev() {
        if record.id().server == end.server
            && record.seq <= end.number
            && let Some(id) = rows.skipped_before(record.id())?
        {
            return Ok(Some((id, record.ts.saturating_sub(1))));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::MemoryRows;
    use crate::types::{Entry, Frame, NodeId};

    fn id(server: u64, number: u64) -> EntryId {
        EntryId { server, number }
    }

    /// Message 4 of server 1 has expired. Server 2 has these numbers, and a hole up to 5. Each time is 100 + the number.
    fn rows(numbers: &[u64]) -> MemoryRows {
        let entry = |&seq| {
            Entry {
                origin: NodeId(2 << 80),
                seq,
                ts: 100 + seq,
                uid: "alice".into(),
                frame: Frame::text("hello"),
            }
            .into()
        };
        MemoryRows {
            messages: numbers.iter().map(entry).collect(),
            holes: [
                Hole::new(HoleKind::Expired, Some(id(1, 4)), 9, 200),
                Hole::new(HoleKind::Missed, Some(id(2, 5)), 105, 200),
            ]
            .into(),
            created: 1,
            tombstones: Vec::new(),
        }
    }

    fn missing_ids(rows: &MemoryRows, since: &[EntryId], floor: u64) -> Vec<EntryId> {
        let fetch = Fetch {
            since: since.into(),
            ..Fetch::new("room".into())
        };
        let batch = Vec::from_iter(rows.messages.iter().cloned().map(Archived::from));
        let Ok(mut missing) = missing(rows, &fetch, &rows.holes, &batch, floor, 0);
        missing.sort_unstable();
        missing.into_iter().map(|(id, _)| id).collect()
    }

    /// V5.6
    #[test]
    fn a_survey_includes_expired_origins() {
        let Ok(survey) = survey(&rows(&[2, 3, 7]), &Fetch::new("room".into()), &[]);
        assert_eq!(
            Vec::from_iter(survey.newest.iter().map(Loss::id)),
            [id(2, 7), id(1, 4)]
        );
        assert_eq!(survey.oldest, Some(102));
    }

    /// V5.3
    #[test]
    fn a_survey_finds_the_holes_and_the_newest_message_outside_the_window() {
        for (limit, expected) in [(1, &[5][..]), (4, &[5, 3]), (7, &[5, 7])] {
            let fetch = Fetch {
                since: [id(2, limit)].into(),
                ..Fetch::new("room".into())
            };
            let Ok(survey) = survey(&rows(&[2, 3, 7]), &fetch, &[]);
            let numbers = survey
                .outside_window
                .iter()
                .map(|position| position.id.number);
            assert_eq!(Vec::from_iter(numbers), expected);
        }
    }

    /// V5.3
    #[test]
    fn a_survey_includes_a_hole_before_one_whose_last_message_has_arrived() {
        let mut rows = rows(&[2, 3, 7]);
        let later = Hole::new(HoleKind::Missed, Some(id(2, 7)), 107, 200);
        rows.holes.push(later);
        let fetch = Fetch {
            since: [id(2, 1)].into(),
            ..Fetch::new("room".into())
        };
        let Ok(survey) = survey(&rows, &fetch, &[]);
        assert!(survey.outside_window.iter().any(|it| it.id == id(2, 5)));
    }

    /// V5.7
    #[test]
    fn holes_and_messages_before_the_start_are_missing() {
        let rows = rows(&[2, 3, 7]);
        assert_eq!(missing_ids(&rows, &[], 0), [id(1, 4), id(2, 5)]);
        assert_eq!(missing_ids(&rows, &[id(1, 4)], 103), [id(2, 2), id(2, 5)]);
        assert_eq!(missing_ids(&rows, &[id(1, 4), id(2, 5)], 103), []);
    }

    /// V5.7
    #[test]
    fn a_hole_is_missing_although_its_last_message_has_arrived() {
        let missing = |numbers| missing_ids(&rows(numbers), &[id(1, 4), id(2, 2)], 0);
        assert_eq!(missing(&[2, 3, 5, 7]), [id(2, 4)]);
        assert_eq!(missing(&[2, 4, 5, 7]), [id(2, 3)]);
        assert_eq!(missing(&[2, 3, 4, 5, 7]), []);
    }

    /// V5.3
    #[test]
    fn a_number_in_two_holes_is_reported_once_with_the_later_time() {
        let mut rows = rows(&[7]);
        rows.holes = [
            Hole::new(HoleKind::Missed, None, 50, 50),
            Hole::new(HoleKind::Missed, Some(id(2, 6)), 106, 200),
        ]
        .into();

        let Ok(missing) = missing(&rows, &Fetch::new("room".into()), &rows.holes, &[], 0, 0);
        assert_eq!(missing, [(id(0, 50), 50), (id(2, 6), 106)]);
    }

    /// V4.6, V5.7
    #[test]
    fn a_hole_of_unknown_messages_takes_no_unused_number() {
        let mut rows = rows(&[8]);
        rows.holes = [Hole::new(HoleKind::Missed, None, 200, 200)].into();
        assert_eq!(missing_ids(&rows, &[id(2, 8)], 0), [id(0, 200)]);
    }

    /// V5.7
    #[test]
    fn a_hole_of_unknown_messages_takes_only_a_skipped_number() {
        let missing = |numbers, known| {
            let mut rows = rows(numbers);
            rows.holes = [Hole::new(HoleKind::Missed, None, 104, 104)].into();
            missing_ids(&rows, &[id(2, known)], 0)
        };
        assert_eq!(missing(&[2, 7], 2), [id(0, 104), id(2, 6)]);
        assert_eq!(missing(&[7], 2), [id(0, 104), id(2, 6)]);
        assert_eq!(missing(&[2, 7], 6), [id(0, 104)]);
        assert_eq!(missing(&[2, 4, 5], 2), [id(0, 104)]);
    }
}
