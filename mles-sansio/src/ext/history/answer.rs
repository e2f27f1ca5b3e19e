//! Answers the node's requests from the rows of an archive (spec: V4.3, V4.4).

use alloc::collections::{BTreeMap, BinaryHeap};
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::ops::ControlFlow;

use super::lookup::Lookup;
use super::{Archived, Fetch, Fetched, Hole, HoleKind, Position, Progress, Rows, Scan};
use crate::types::EntryId;

pub(crate) mod feed;
mod peers;

/// Answers a request. `end` is the progress if no more messages follow.
///
/// # Errors
///
/// The archive cannot be read. Pass [`Fetched::failed`] to the node then.
pub fn answer<R: Rows>(rows: &R, fetch: &Fetch, end: Progress) -> Result<Fetched, R::Error> {
    let mut fetched = Fetched::new(fetch, end);
    if let Some(query) = &fetch.repair {
        fetched.repair = super::repair::answer(rows, fetch, query)?.map(Into::into);
        return Ok(fetched);
    }
    if fetch.is_refill() || fetch.is_survey() {
        fetched.messages = newest(rows, fetch)?;
    } else {
        catch_up(rows, fetch, &mut fetched)?;
    }
    if fetch.is_survey() {
        fetched.survey = Some(peers::survey(rows, fetch, &fetched.messages)?);
    }
    Ok(fetched)
}

fn catch_up<R: Rows>(rows: &R, fetch: &Fetch, fetched: &mut Fetched) -> Result<(), R::Error> {
    let since = BTreeMap::from_iter(fetch.since.iter().map(|id| (id.server, id.number)));
    let start = start(rows, fetch)?;
    let floor = start.max(fetch.expired_before);
    // `left_at` is the time of the reader's newest message.
    let (mut heads, mut left_at, mut has_expired) = (BinaryHeap::new(), 0, false);
    for last in rows.last_of_each_server()? {
        let number = since.get(&last.id.server).copied().unwrap_or(0);
        if number >= last.id.number {
            left_at = left_at.max(last.ts);
        } else if number > 0
            && let Some(row) = rows.at_or_before(EntryId { number, ..last.id })?
        {
            left_at = left_at.max(row.ts);
        }
        let mut first = rows.first_from(last, number, start)?;
        // V4.2: such messages are hidden, although they are not deleted yet.
        if first.is_some_and(|first| first.ts < floor) {
            has_expired = true;
            first = rows.first_from(last, number, floor)?;
        }
        heads.extend(first.map(Reverse));
    }
    let mut holes = rows.holes()?;
    let is_unplaced = match fetch.unknown_id {
        Some(id) => rows.is_unseen(id, &holes)? && rows.deleted_at(id)?.is_none(), // V2.3
        None => false,
    };
    // A reader with a later message was told before, unless an earlier batch has sent that message.
    let untold_from = floor.max(if fetch.is_first { left_at } else { 0 });
    let is_unplaced = is_unplaced
        || is_overtaken(rows, fetch)?
        || fetched.progress == Progress::End && has_vanished(rows, fetch, &holes, untold_from)?;
    merge(rows, fetch, heads.clone(), fetched)?;
    for message in &mut fetched.messages {
        rows.find_original(message)?;
    }
    if fetch.is_for_link() {
        fetched.missing = peers::missing(rows, fetch, &holes, &fetched.messages, floor, left_at)?;
    }
    holes.retain(|hole| {
        let is_covered = hole
            .id
            .is_some_and(|id| since.get(&id.server) >= Some(&id.number));
        let is_stubbed = hole.kind == HoleKind::PayloadExpired && fetch.stubs.is_some();
        // A client with a later message was told of the hole before, unless it has that message from another server.
        let is_untold = hole
            .id
            .is_some_and(|id| fetch.untold.iter().any(|loss| loss.server == id.server));
        // Such a client would also have all older messages of the hole's server.
        let is_of_server = |head: &Position| hole.id.is_some_and(|id| id.server == head.id.server);
        let is_untold = is_untold
            || heads
                .iter()
                .any(|Reverse(head)| head.ts < left_at && is_of_server(head));
        // A hole can be ahead of the clock that has dated its discovery.
        let is_new = hole.found.max(hole.ts) >= left_at;
        !is_covered && !is_stubbed && hole.ts >= start && (is_new || is_untold)
    });
    fetched.start = start;
    // The archive records the hole for an unreadable payload only after this batch, so the
    // arrival of the message counts as the time of the discovery.
    let unavailable = fetched
        .messages
        .iter()
        .filter(|message| fetch.stubs.is_none() && message.stub.is_some())
        .map(|message| message.record.arrival());
    fetched.found = holes.iter().map(|hole| hole.found).chain(unavailable).max();
    fetched.has_hole = has_expired || is_unplaced || !holes.is_empty();
    holes.retain(|hole| hole.kind != HoleKind::PayloadExpired);
    rows.place_holes(&mut holes)?;
    mark_holes(
        &mut fetched.messages,
        &holes,
        if fetch.is_first { 0 } else { left_at },
    );
    for (kind, id) in holes.iter().filter_map(|hole| Some((hole.kind, hole.id?))) {
        // The end of the hole has arrived after all, or a removed message has returned. If anything is still missing,
        // its place is unknown.
        if let Some(first) = fetched
            .messages
            .iter_mut()
            .find(|message| message.record.id().server == id.server)
            && !first.follows_hole
            && first.record.seq <= id.number
        {
            first.follows_hole = kind == HoleKind::Expired || rows.has_row(id)?;
        }
    }
    if let Some(first) = fetched.messages.first_mut() {
        first.follows_hole |= fetch.is_first && (has_expired || is_unplaced);
    }
    Ok(())
}

/// Whether a message before the start of a watcher may have arrived after the watcher's id (V6.6).
fn is_overtaken<R: Rows>(rows: &R, fetch: &Fetch) -> Result<bool, R::Error> {
    let Some(overtaken) = fetch.overtaken else {
        return Ok(false);
    };
    let mut passed = overtaken.passed;
    for &id in &fetch.since {
        rows.scan(Scan::from_id(id).backward(), &mut |row| {
            if row.record.id().server == id.server {
                passed = passed.max(row.record.arrival());
            }
            ControlFlow::Break(())
        })?;
    }
    let mut is_found = overtaken.latest.max(rows.removed_stamp()?) > passed;
    let later = Scan::from_position(Position::before_time(passed + 1));
    rows.scan_late(later, overtaken.hidden_before, &mut |row| {
        is_found |= row.record.ts < fetch.start;
        if is_found {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    })?;
    Ok(is_found)
}

/// Whether the archive has no trace of a message from `floor` on that the window has lost. A damaged file can hide
/// rows without any error.
fn has_vanished<R: Rows>(
    rows: &R,
    fetch: &Fetch,
    holes: &[Hole],
    floor: u64,
) -> Result<bool, R::Error> {
    let of_any_server = holes.iter().filter(|hole| hole.id.is_none());
    let from = of_any_server.fold(floor, |from, hole| from.max(hole.ts + 1));
    for loss in fetch.losses.iter().filter(|loss| loss.ts >= from) {
        let id = loss.id();
        if rows.is_unseen(id, holes)?
            && rows.deleted_at(id)?.is_none()
            && rows.tombstone_of(id)?.is_none()
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Marks each message that follows a hole. `previous` is the time of the message before the first one.
fn mark_holes(messages: &mut [Archived], holes: &[Hole], mut previous: u64) {
    // A peer's messages can arrive, and go missing, after the reader has passed their time.
    for end in holes
        .iter()
        .filter(|hole| hole.ts < previous)
        .filter_map(|hole| hole.id)
    {
        let follows = |id: EntryId| id.server == end.server && id > end;
        if let Some(next) = messages
            .iter_mut()
            .find(|message| follows(message.record.id()))
        {
            next.follows_hole = true;
        }
    }
    for message in messages {
        let between = previous..message.record.ts;
        let id = message.record.id();
        // Positions can be equal.
        let precedes = |hole: &Hole| {
            hole.ts == between.end
                && hole
                    .id
                    .is_some_and(|end| end.server == id.server && end < id)
        };
        message.follows_hole |= holes
            .iter()
            .any(|hole| between.contains(&hole.ts) || precedes(hole));
        previous = between.end;
    }
}

/// The start of the request, raised by its `last`.
fn start<R: Rows>(rows: &R, fetch: &Fetch) -> Result<u64, R::Error> {
    let Some(last) = fetch.last else {
        return Ok(fetch.start);
    };
    let floor = fetch.start.max(fetch.expired_before);
    let nth = rows.position(
        Scan::from_position(Position::END).backward(),
        last.saturating_sub(1),
    )?;
    match nth.filter(|nth| nth.ts >= floor) {
        Some(nth) => Ok(nth.ts),
        None if !fetch.since.is_empty() => Ok(fetch.start),
        // A new client that gets all messages has missed nothing before the oldest.
        None => Ok(rows.oldest_from(floor)?.map_or(floor, |oldest| oldest.ts)),
    }
}

/// Reads the servers' messages in history order, starting at `heads`.
fn merge<R: Rows>(
    rows: &R,
    fetch: &Fetch,
    mut heads: BinaryHeap<Reverse<Position>>,
    fetched: &mut Fetched,
) -> Result<(), R::Error> {
    let (mut cost, mut is_full) = (0, false);
    while !is_full && let Some(Reverse(head)) = heads.pop() {
        let other = heads.peek().map(|Reverse(other)| *other);
        rows.scan(Scan::from_id(head.id), &mut |mut message| {
            let position = Position::of(&message.record);
            if position.id.server != head.id.server {
                return ControlFlow::Break(());
            }
            let size = message.apply_stubs(fetch.stubs) + message.overhead();
            is_full = cost > 0 && cost + size > fetch.bytes;
            if is_full || other.is_some_and(|other| other < position) {
                heads.push(Reverse(position));
                return ControlFlow::Break(());
            }
            cost += size;
            fetched.messages.push(message);
            ControlFlow::Continue(())
        })?;
    }
    if is_full {
        fetched.progress = Progress::More;
    }
    load(rows, &mut fetched.messages, fetch.stubs)
}

/// The newest messages, for an evicted window. The newest of all has no size limit.
fn newest<R: Rows>(rows: &R, fetch: &Fetch) -> Result<Vec<Archived>, R::Error> {
    let (mut messages, mut cost) = (Vec::new(), 0);
    rows.scan(
        Scan::from_position(Position::END).backward(),
        &mut |mut message| {
            if !messages.is_empty() {
                cost += message.apply_stubs(fetch.stubs) + message.overhead();
            }
            let is_wanted = Some(messages.len() as u64) < fetch.last
                && message.record.ts >= fetch.expired_before;
            if !is_wanted || cost > fetch.bytes {
                return ControlFlow::Break(());
            }
            messages.push(message);
            ControlFlow::Continue(())
        },
    )?;
    if let Some((newest, others)) = messages.split_first_mut() {
        rows.load(newest)?;
        load(rows, others, fetch.stubs)?;
    }
    messages.reverse();
    Ok(messages)
}

fn load<R: Rows>(rows: &R, messages: &mut [Archived], stubs: Option<u64>) -> Result<(), R::Error> {
    let mut wanted = messages
        .iter_mut()
        .filter(|message| message.lacks_payload(stubs));
    wanted.try_for_each(|message| rows.load(message))
}
