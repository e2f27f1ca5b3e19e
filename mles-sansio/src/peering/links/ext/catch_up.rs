//! Sends a link the messages that the window has lost, from the archive (spec: V5.7).
//!
//! A link has one request or one answer at a time, and its channels take turns. A channel sends
//! nothing from its window meanwhile, because the numbers of each origin must rise.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use crate::channel::Channel;
use crate::channel::ext::{Mark, Noticed};
use crate::context::Context;
use crate::history::{Archived, Fetch, FetchId, Fetched, Output, Progress, Purpose, UNKNOWN};
use crate::peering::links::Links;
use crate::peering::links::channel_sync::ChannelSync;
use crate::peering::links::ext::Source;
use crate::peering::links::link::Link;
use crate::peering::links::outgoing::{Batch, EXISTS, Messages};
use crate::types::{ConnId, GroupId, Instant};
use crate::wire::header::announces;

/// Time for the archive to make progress.
const FETCH_TIMEOUT: Duration = Duration::from_secs(60);

/// The catch-ups of one link.
#[derive(Clone, Debug, Default)]
pub(crate) struct CatchUps {
    /// The channels that wait for their turn, each with the time of its last progress.
    waiting: VecDeque<(GroupId, Instant)>,
    turn: Option<Turn>,
    requests: u64,
}

#[derive(Clone, Debug)]
struct Turn {
    group: GroupId,
    id: FetchId,
    requested_at: Instant,
    progress_at: Instant,
    /// The losses that were noted before the request, which the archive must account for.
    losses: Vec<(Mark, bool)>,
    answer: Option<Box<Fetched>>,
}

impl CatchUps {
    /// Forgets all channels. An answer that arrives later matches no request.
    pub(crate) fn clear(&mut self) {
        self.waiting.clear();
        self.turn = None;
    }

    /// Forgets a channel that was left. Its request still keeps the others waiting.
    pub(crate) fn remove(&mut self, group: GroupId) {
        self.waiting.retain(|(it, _)| *it != group);
        if let Some(turn) = self.turn.as_mut().filter(|it| it.group == group) {
            turn.group = LEFT;
        }
    }

    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        for (group, progress_at) in &self.waiting {
            (group, now.micros_since(*progress_at)).hash(state);
        }
        if let Some(turn) = &self.turn {
            (turn.group, turn.id, &turn.losses, turn.answer.is_some()).hash(state);
            now.micros_since(turn.requested_at).hash(state);
        }
    }
}

/// Stands for a channel that was left during its turn. No channel has this id.
const LEFT: GroupId = GroupId::SILENCE;

impl Links {
    /// Adds the archived messages of a channel, if it is its turn.
    pub(crate) fn ext_write_archived(
        &mut self,
        cx: &mut Context,
        (conn, group): (ConnId, GroupId),
        batch: &mut Batch,
    ) -> Messages {
        let link = self.by_conn.get_mut(&conn).expect(EXISTS);
        let turn = link
            .ext
            .catch_ups
            .turn
            .iter()
            .filter(|turn| turn.group == group);
        let mut messages = turn
            .flat_map(|turn| &turn.answer)
            .flat_map(|answer| &answer.messages);
        if messages.any(|message| link.ext.outgoing_parts.delays(&message.record)) {
            link.await_transfer(cx, conn, group);
            return Messages::MustWait;
        }
        let is_answered = |turn: &mut Turn| turn.group == group && turn.answer.is_some();
        if let Some(turn) = link.ext.catch_ups.turn.take_if(is_answered) {
            link.finish_turn(cx, turn, batch);
        }
        let sync = link.channels.get_mut(&group).expect(EXISTS);
        let channel = cx.channels.get(group).expect(EXISTS);
        match sync.ext.source {
            Source::Window
                if channel.ext.archive.survey.is_done() && sync.has_loss_after_start() =>
            {
                sync.ext.source = Source::Archive; // V5.7
                link.ext.catch_ups.waiting.push_back((group, cx.now.mono));
            }
            Source::FailedArchive => sync.ext.source = Source::Window,
            Source::Window | Source::Archive => {}
        }
        let is_caught_up = sync.ext.source == Source::Window;
        link.start_turn(cx, conn);
        if is_caught_up {
            Messages::MayFollow
        } else {
            Messages::MustWait
        }
    }

    /// Keeps an answer until the link can take it. An answer that comes too late is ignored.
    pub(crate) fn handle_fetched(&mut self, cx: &mut Context, conn: ConnId, it: Box<Fetched>) {
        let Some(link) = self.by_conn.get_mut(&conn) else {
            return;
        };
        let Some(turn) = link
            .ext
            .catch_ups
            .turn
            .as_mut()
            .filter(|turn| turn.id == it.id)
        else {
            return;
        };
        let group = turn.group;
        turn.answer = Some(it);
        link.queue_channel(group);
        self.pending.insert(conn);
        link.start_turn(cx, conn);
    }

    /// If the archive does not answer, no channel of the link waits for it any longer.
    pub(crate) fn ext_check_fetch_deadline(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
    ) -> Option<()> {
        let link = self.by_conn.get_mut(&conn)?;
        link.start_turn(cx, conn);
        let turn = link.ext.catch_ups.turn.as_ref()?;
        if turn.answer.is_some() || cx.now.mono < turn.requested_at + FETCH_TIMEOUT {
            return None;
        }
        let failed = Box::new(Fetched::failed(turn.id));
        for (group, _) in core::mem::take(&mut link.ext.catch_ups.waiting) {
            if let Some(sync) = link.channels.get_mut(&group) {
                sync.ext.source = Source::FailedArchive;
                link.queue_channel(group);
            }
        }
        self.handle_fetched(cx, conn, failed); // V5.7
        Some(())
    }
}

impl Link {
    /// A channel has to wait for the parts of a large payload (V10.6). It gives up its turn, and asks again later.
    pub(super) fn await_transfer(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        group: GroupId,
    ) -> Option<()> {
        self.ext.outgoing_parts.wait(group);
        let sync = self.channels.get_mut(&group)?;
        let turn = self
            .ext
            .catch_ups
            .turn
            .take_if(|turn| turn.group == group && turn.answer.is_some())?;
        for (mark, is_guess) in turn.losses {
            sync.add_loss(mark, is_guess);
        }
        self.ext
            .catch_ups
            .waiting
            .push_back((group, turn.progress_at));
        self.start_turn(cx, conn)
    }

    /// Sends the request of the next channel, unless another channel has its turn.
    fn start_turn(&mut self, cx: &mut Context, conn: ConnId) -> Option<()> {
        let catch_ups = &mut self.ext.catch_ups;
        let is_obsolete = |turn: &mut Turn| turn.group == LEFT && turn.answer.is_some();
        catch_ups.turn.take_if(is_obsolete);
        if catch_ups.turn.is_some() {
            return None;
        }
        let next = catch_ups
            .waiting
            .iter()
            .position(|(group, _)| !self.ext.outgoing_parts.waiting.contains(group))?;
        let (group, progress_at) = catch_ups.waiting.remove(next)?;
        let (sync, channel) = (self.channels.get_mut(&group)?, cx.channels.get(group)?);
        catch_ups.requests += 1;
        let purpose = Purpose::Link(conn, catch_ups.requests);
        // A peer always gets the window, so the archive must not pass over it.
        let oldest = channel.history.messages().map(|it| it.ts).min();
        let start = sync.ext.peer_start.into_iter().chain(oldest).min();
        let keep = cx.local_retention(group);
        let fetch = Fetch {
            // The link does not know which messages of forgotten origins the other end has (S2.2).
            start: start.unwrap_or(0).max(channel.versions.floor() + 1),
            expired_before: cx.expired_before(keep),
            since: sync.peer_ids(),
            stubs: Some(self.max_payload),
            ..Fetch::with_purpose(purpose, channel.name.clone())
        };
        catch_ups.turn = Some(Turn {
            group,
            id: fetch.id,
            requested_at: cx.now.mono,
            progress_at,
            losses: sync.take_noted_losses(),
            answer: None,
        });
        cx.emit_history(Output::Fetch(Box::new(fetch)));
        Some(())
    }

    /// Sends an answer, and decides how its channel continues.
    fn finish_turn(&mut self, cx: &mut Context, turn: Turn, batch: &mut Batch) -> Option<()> {
        let (group, mut answer) = (turn.group, turn.answer?);
        let latest = self.ts_max(cx); // F1.6
        let (sync, channel) = (self.channels.get_mut(&group)?, cx.channels.get(group)?);
        if let Some(ahead) = answer.messages.iter().position(|it| it.record.ts > latest) {
            answer.messages.truncate(ahead);
            answer.progress = Progress::Failed;
        }
        let (progress, has_messages) = (answer.progress, !answer.messages.is_empty());
        let sent = write_answer(cx, (group, channel), sync, *answer, batch);
        let mut lacking = turn.losses;
        lacking.retain(|(mark, _)| sync.lacks(mark.origin, mark.seq));
        let progress_at = if has_messages {
            cx.now.mono
        } else {
            turn.progress_at
        };
        sync.ext.source = match progress {
            Progress::More => Source::Archive,
            Progress::End => Source::Window,
            Progress::Behind | Progress::Failed if lacking.is_empty() => Source::Window,
            Progress::Behind if cx.now.mono < progress_at + FETCH_TIMEOUT => Source::Archive,
            Progress::Behind | Progress::Failed => Source::FailedArchive,
        };
        for (mark, is_guess) in lacking {
            match sync.ext.source {
                Source::Archive | Source::FailedArchive => sync.add_loss(mark, is_guess),
                // The archive knows better which numbers were messages.
                Source::Window
                    if is_guess || cx.ext.deletions.find(&channel.name, mark.id()).is_some() => {}
                Source::Window => report(cx, group, mark, batch),
            }
        }
        if sync.ext.source == Source::Archive {
            self.ext.catch_ups.waiting.push_back((group, progress_at));
        }
        self.sent += sent;
        cx.out.stats.link_sent += sent;
        Some(())
    }
}

/// Adds the frames for an answer. Returns the number of entries among them.
fn write_answer(
    cx: &Context,
    (group, channel): (GroupId, &Channel),
    sync: &mut ChannelSync,
    answer: Fetched,
    batch: &mut Batch,
) -> u64 {
    let (mut messages, mut missing) = (answer.messages, answer.missing);
    let ids = messages.iter().map(|it| it.record.id());
    let highest: BTreeMap<u64, u64> = ids.map(|id| (id.server, id.number)).collect();
    let is_reached = |server, number| highest.get(&server).is_some_and(|it| *it >= number);
    missing.sort_unstable();
    let after_hole = messages.iter().filter(|it| it.follows_hole);
    let mut after_hole = BTreeSet::from_iter(after_hole.map(|it| it.record.id().server));
    for (id, ts) in missing {
        let (origin, seq) = (channel.origin_of(cx.node_id, id.server), id.number);
        // The next request starts after these messages, so a range among them is reported now.
        let is_due = answer.progress != Progress::More || is_reached(id.server, seq);
        // After damage, the first missing range of a server can begin long before its last message.
        let is_due = after_hole.remove(&id.server) || is_due;
        // No message reaches a loss of unknown messages, and the next request may start after its time.
        let is_due = id.server == UNKNOWN || is_due;
        if is_due && sync.lacks(origin, seq) {
            let noticed = Noticed::Earlier;
            let mark = Mark {
                origin,
                seq,
                ts: ts.max(1),
                noticed,
                stamp: ts,
            };
            report(cx, group, mark, batch); // V5.7
        }
    }
    // The archive has no announcements, and they cannot follow a higher number.
    let announcements = channel.history.iter().filter(|it| {
        is_reached(it.id().server, it.seq + 1) && announces(&it.frame, &it.uid, &channel.name)
    });
    messages.extend(announcements.cloned().map(Archived::from));
    sort_for_link(&mut messages);
    let mut sent = 0;
    for Archived { record, stub, .. } in messages {
        if !sync.lacks(record.origin, record.seq) {
            continue;
        }
        sync.record_peer_version(record.origin, record.seq);
        let is_deleted = cx.ext.deletions.find(&channel.name, record.id()).is_some(); // V3.1
        match stub {
            _ if is_deleted => {}
            Some(_) => report(cx, group, Mark::of_entry(&record, Noticed::Earlier), batch),
            None => {
                batch.put_message(channel.name.clone(), record);
                sent += 1;
            }
        }
    }
    sent
}

/// Sorts by time, except that the numbers of an origin rise even if its times do not.
fn sort_for_link(messages: &mut Vec<Archived>) {
    messages.sort_by_key(|it| (it.record.origin, it.record.seq));
    let mut latest = None;
    let timed = messages.drain(..).map(|it| {
        let earlier = latest.filter(|(origin, _)| *origin == it.record.origin);
        let ts = earlier.map_or(0, |(_, ts)| ts).max(it.record.ts);
        latest = Some((it.record.origin, ts));
        (ts, it)
    });
    let mut timed: Vec<_> = timed.collect();
    timed.sort_by_key(|(ts, _)| *ts);
    messages.extend(timed.into_iter().map(|(_, it)| it));
}

fn report(cx: &Context, group: GroupId, mark: Mark, batch: &mut Batch) {
    batch.put_losses(cx, group, [mark].into());
}
