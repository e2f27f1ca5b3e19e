//! Answers a peer's inventory with what it lacks (spec: V9.5, V9.6).

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::ControlFlow;

use super::doubts::Doubts;
use super::inventory::{clip, covers, fit_holes, tombstones, within};
use super::{Inventory, LIST_MAX, SPAN_ROWS, Span, Supply, Wanted};
use crate::history::lookup::Lookup;
use crate::history::{Fetch, Position, Rows, Scan};
use crate::types::EntryId;

pub(super) fn supply<R: Rows>(
    rows: &R,
    fetch: &Fetch,
    wanted: Wanted,
    peer: &Inventory,
) -> Result<Supply, R::Error> {
    let (mut span, mut start) = (wanted.span, wanted.start.max(fetch.expired_before));
    if wanted.only_latest {
        start = start.max(newest_time(rows)?.unwrap_or(0));
    }
    let mut deleted = tombstones(rows, &mut span, LIST_MAX)?;
    // An archive may remove the rows of a large deletion in several steps.
    let own_deleted = Vec::from_iter(deleted.iter().map(|tombstone| tombstone.range));
    // `too_old` has the last such message of each server.
    let (mut messages, mut too_old) = (Vec::new(), BTreeMap::new());
    let (mut examined, mut stubs, mut cost) = (0, 0, 0);
    let mut withheld = Vec::new();
    rows.scan(Scan::from_id(span.first()), &mut |mut message| {
        let id = message.record.id();
        if id > span.last
            || examined == SPAN_ROWS
            || withheld.len().max(stubs) == LIST_MAX
            || cost >= fetch.bytes
        {
            span.end_before(id);
            return ControlFlow::Break(());
        }
        examined += 1;
        if [&peer.have, &peer.deleted, &own_deleted]
            .iter()
            .any(|ranges| covers(ranges, id.into()))
        {
            return ControlFlow::Continue(());
        }
        let size = message.apply_stubs(Some(wanted.max));
        if let Some(stub) = message.stub
            && !stub.is_expired
            && stub.size > wanted.max
            && message.record.ts >= start
        {
            withheld.push((id, stub.size)); // V10.5
        }
        if message.record.ts < start {
            too_old.insert(id.server, Position::of(&message.record));
        } else if size > 0 || !covers(&peer.stubs, id.into()) {
            cost += size + message.overhead() + fetch.channel.len() as u64;
            stubs += usize::from(message.stub.is_some());
            messages.push(message);
        }
        ControlFlow::Continue(())
    })?;
    let doubts = Doubts::read(rows, span, start)?;
    let own = doubts.ends.iter().map(|(id, ts)| Position::new(*ts, *id));
    let mut holes = Vec::from_iter(own.chain(too_old.values().copied()));
    for &asked in &peer.holes {
        let is_withheld = too_old
            .get(&asked.id.server)
            .is_some_and(|last| last.id >= asked.id);
        if is_withheld || doubts.contains(asked)? {
            holes.push(asked); // V9.6
        }
        holes.extend(doubts.skips_before(asked)?);
    }
    holes.extend(unsettled_holes(rows, &doubts, peer)?);
    fit_holes(&mut holes, &mut span, LIST_MAX);
    messages.retain(|message| span.contains(message.record.id()));
    withheld.retain(|(id, _)| span.contains(*id));
    deleted.retain(|tombstone| {
        within(tombstone.range, span).is_some_and(|part| !covers(&peer.deleted, part))
    });
    // The peer's readers must know that more follows, because the link may fail before that.
    if let Some(newest) = messages.last() {
        let end = EntryId {
            number: Span::ALL.last.number,
            ..newest.record.id()
        };
        if let Some(last) = rows.at_or_before(end)?.filter(|row| row.id > span.last) {
            let next = rows.at_or_after(EntryId {
                number: span.last.number + 1,
                ..end
            })?;
            holes.extend(next.filter(|next| *next != last).into_iter().chain([last]));
        }
    }
    let mut has_new_damage = false;
    for message in messages
        .iter_mut()
        .filter(|message| message.lacks_payload(Some(wanted.max)))
    {
        let was_stored = message.stub.is_some_and(|stub| !stub.is_expired);
        rows.load(message)?;
        has_new_damage |= was_stored && message.stub.is_some();
    }
    Ok(Supply {
        last: span.last,
        messages,
        deleted,
        holes,
        withheld,
        has_new_damage,
    })
}

/// A hole that ends at one of the peer's rows stands for every number that those rows skip before it. Those of the
/// numbers that may be within a hole of this archive take its place (V9.15).
fn unsettled_holes<R: Rows>(
    rows: &R,
    doubts: &Doubts<'_, R>,
    peer: &Inventory,
) -> Result<Vec<Position>, R::Error> {
    let mut held = [&peer.have[..], &peer.stubs].concat();
    clip(&mut held, Span::ALL);
    let mut vague = peer
        .holes
        .iter()
        .filter(|end| covers(&held, end.id.into()))
        .peekable();
    let mut unsettled = Vec::new();
    for range in held.iter().filter(|range| range.low > 1) {
        let skipped = EntryId {
            number: range.low - 1,
            ..range.first()
        };
        while vague.next_if(|end| end.id <= skipped).is_some() {}
        if let Some(&&end) = vague.peek()
            && end.id.server == skipped.server
            && !doubts.ends.contains_key(&skipped)
            && rows.at_or_after(skipped)?.is_some()
            && doubts.contains(Position::new(u64::MAX, skipped))?
        {
            unsettled.push(Position::new(end.ts, skipped));
        }
    }
    Ok(unsettled)
}

pub(super) fn newest_time<R: Rows>(rows: &R) -> Result<Option<u64>, R::Error> {
    Ok(rows
        .position(Scan::from_position(Position::END).backward(), 0)?
        .map(|newest| newest.ts))
}
