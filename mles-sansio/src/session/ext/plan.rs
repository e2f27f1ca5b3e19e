//! What a joiner's replay contains, and the frames that precede it (spec: V1, V2, E2, E3.2).

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use super::device::Device;
use super::receipts::EndedSenders;
use super::reports::Reports;
use crate::access::{Floor, Sight};
use crate::api::Output;
use crate::channel::Channel;
use crate::channel::ext::{Comparison, Form};
use crate::context::Context;
use crate::envelope::{self, Since};
use crate::ext::wire::extensions::Extensions;
use crate::ext::wire::replay::{self, GAP_NOTICE, Request};
use crate::history::{Overtaken, Retention, Stub};
use crate::session::Session;
use crate::types::limits::NUMBER_MAX;
use crate::types::{ConnId, EntryId, Frame, Name, NodeId, Record};
use crate::wire::header::announces;

/// A joiner's request, with the limits that the server adds to it.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Plan {
    channel: Name,
    /// The joiner's own entries have higher sequence numbers.
    pub(crate) seq_at_join: u64,
    /// The frame that marks the end of the replay (J2.7).
    pub(crate) mark: Option<Frame>,
    pub(crate) watch: Option<u64>,
    /// What the client has. A catch-up adds what it has sent.
    pub(super) since: Option<Since>,
    /// Whether the header has `sent`, and so gets an answer (E3.2).
    has_answer: bool,
    /// Present if the answer promises storage reports (V7.1).
    reports: Option<Reports>,
    request: Option<Box<Request>>,
    /// The replay has no older entry, except for receipts.
    pub(super) floor: u64,
    /// The same for the dates that the client has chosen.
    earliest_date: u64,
    pub(super) key_floor: Floor,
    pub(super) expired_before: u64,
    /// The channel's retention, if it is kept.
    pub(super) keep: Option<Retention>,
    /// The field `owners` of the answer, or nothing (Y2.3).
    pub(super) owners: String,
    /// The frames that precede the window.
    pub(super) prefix: Vec<Frame>,
}

/// What the window says about a [`Plan`].
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct Outlook {
    /// The field `start` of the answer.
    pub(crate) start: u64,
    pub(super) has_gap: bool,
    /// Whether the client's start is void, and no id shows its place instead (V8.4).
    pub(super) has_void_start: bool,
    pub(super) needs_archive: bool,
    /// The first id of `since`, if the window has never seen it.
    pub(super) unknown_id: Option<EntryId>,
    /// Later losses concern the client (V2.4).
    pub(super) wants_from: u64,
    /// Present if a watcher resumes after an id.
    pub(super) overtaken: Option<Overtaken>,
}

impl Plan {
    /// Also returns the token, if the header has one.
    pub(crate) fn new(
        cx: &Context,
        session: &Session,
        seq_at_join: u64,
        extensions: Extensions,
    ) -> (Self, Option<String>) {
        let reporting = extensions.entries.as_ref().filter(|entries| {
            entries.wants_reports
                && cx
                    .config
                    .archive
                    .as_ref()
                    .is_some_and(|archive| archive.reports_storage)
        });
        let reporting = reporting.filter(|_| cx.local_retention(session.group).is_some()); // V7.1
        let reports = reporting
            .and_then(|entries| entries.sent)
            .map(Reports::after);
        let (token, since, has_answer) = match extensions.entries {
            Some(it) => (Some(it.token), it.since, it.sent.is_some()),
            None => (None, None, false),
        };
        // The header of a watcher over HTTP always has `since` and `watch`.
        let since = since.filter(|it| !session.ext.is_watcher || it.first().is_some());
        let most = extensions.watch.filter(|it| *it < NUMBER_MAX - 1);
        let mut request = extensions.replay;
        if let Some(it) = &mut request {
            if it.stubs.is_some() && it.start.is_none() {
                it.last.get_or_insert(cx.config.history_limit as u64); // V1.3
            }
            if it.last.is_some() || it.start.is_some() {
                it.last = it.last.into_iter().chain(most).min(); // V1.2
            }
        }
        let start = request.as_ref().and_then(|it| it.start);
        let date = request.as_ref().and_then(|it| it.date).unwrap_or(0);
        let keep = cx.retention(session.group);
        let channel = cx.channels.get(session.group).map(|it| it.name.clone());
        let plan = Self {
            channel: channel.unwrap_or_default(),
            seq_at_join,
            mark: extensions.mark,
            watch: extensions.watch,
            since,
            has_answer,
            reports,
            request,
            floor: session.hidden_before().max(start.unwrap_or(0)).max(date), // V1.2, V4.5
            earliest_date: date,
            key_floor: session.floor(),
            expired_before: cx.expired_before(keep),
            keep,
            owners: String::new(),
            prefix: Vec::new(),
        };
        (plan, token)
    }

    pub(super) fn last(&self) -> Option<u64> {
        self.request.as_ref()?.last
    }

    pub(super) fn stubs(&self) -> Option<u64> {
        self.request.as_ref()?.stubs
    }

    fn start(&self) -> Option<u64> {
        self.request.as_ref()?.start
    }

    fn notices(&self) -> Option<&str> {
        self.request.as_ref()?.notices.as_deref()
    }

    /// Whether the client may be told of a gap or a start at all.
    pub(super) fn has_outlook(&self) -> bool {
        self.request.is_some() || self.has_answer && self.since.is_some()
    }

    /// Whether an entry is the announcement of this very join, or a message sent since (W1.4).
    #[inline]
    pub(crate) fn is_own(&self, record: &Record, session: &Session, node: NodeId) -> bool {
        let is_of = |device: &Device| self.is_of_device(record, device);
        record.origin == node
            && record.seq > self.seq_at_join
            && session.has_uid(&record.uid)
            && session.ext.device.as_deref().is_none_or(is_of)
    }

    /// Whether an entry of the joiner's uid is not a message of the person's other devices (Y1.6).
    #[cold]
    fn is_of_device(&self, record: &Record, device: &Device) -> bool {
        device.sent_early.binary_search(&record.seq).is_ok()
            || announces(&record.frame, &record.uid, &self.channel)
    }

    /// Whether the replay is the window as it is, without the joiner's own entries.
    pub(crate) fn is_plain(&self, session: &Session) -> bool {
        let has_limits = self.watch.is_some() || self.floor > 0 || self.expired_before > 0;
        !has_limits && session.ext.numbering.is_none() && session.rights().may_read()
    }

    /// How an entry appears in the replay.
    pub(super) fn form(&self, record: &Record, session: &Session, node: NodeId) -> Form {
        // E2.1
        if self.since.as_ref().is_some_and(|it| it.covers(record.id())) {
            return Form::Omitted;
        }
        let numbering = session.ext.numbering.as_deref();
        if let Some(number) = numbering.and_then(|it| it.number_of(record, node)) {
            return Form::Receipt(number); // E3.4
        }
        // V1.1, V4.2, V4.5
        if record.ts < self.floor.max(self.expired_before)
            || record.date() < self.earliest_date
            || !self.key_floor.admits(record)
        {
            return Form::Omitted;
        }
        // W1.4
        if self.is_own(record, session, node) {
            return Form::Omitted;
        }
        let size = record.frame.payload.len() as u64;
        let is_message = |_: &u64| !announces(&record.frame, &record.uid, &self.channel);
        match self.stubs().filter(is_message) {
            Some(most) if size > most => Form::Stub(Stub::new(size, false)), // V1.3
            Some(_) | None => Form::Entry,
        }
    }

    /// Whether the replay of the window omits an edit, because its original may be hidden (V11.3).
    pub(super) fn lacks_original(
        &self,
        channel: &Channel,
        session: &Session,
        node: NodeId,
        from: u64,
    ) -> bool {
        let originals = channel.originals();
        self.key_floor.hides_any()
            && channel.known_messages().any(|record| {
                record.ts >= from
                    && originals.sight(self.key_floor, record) == Sight::Unknown
                    && matches!(
                        self.form(record, session, node),
                        Form::Entry | Form::Stub(_)
                    )
            })
    }

    pub(super) fn compare<'a>(
        &'a self,
        cx: &'a Context,
        channel: &'a Channel,
        session: &Session,
    ) -> Comparison<'a> {
        let mut own = channel
            .known_entries()
            .filter(|it| session.has_uid(&it.uid));
        let is_earlier_join = |it: &&Record| {
            !self.is_own(it, session, cx.node_id) && announces(&it.frame, &it.uid, &channel.name)
        };
        let joined = own.find(is_earlier_join);
        Comparison {
            channel,
            deletions: &cx.ext.deletions,
            stamps: &cx.ext.stamps,
            own: cx.node_id,
            since: self.since.as_ref(),
            floor: self.floor,
            has_last: self.last().is_some(),
            has_start: self.last().is_some() || self.start().is_some(),
            expired_before: self.expired_before,
            remembers_losses: cx.config.store_history
                && cx
                    .ext
                    .archive
                    .links_report_losses
                    .unwrap_or(!cx.config.peering.takes_peers())
                && cx.channels.ext.forgotten.is_inherited
                && cx.channels.ext.forgotten.earlier.is_none(),
            has_joined_before: joined.is_some(),
            has_joined_here: joined.is_some_and(|it| it.origin == cx.node_id),
        }
    }

    /// A resuming client can have its `start` from a counter that this node has never reached. Its ids
    /// then say where it is. Returns whether it has none (V8.4).
    fn repair_start(&mut self, cx: &Context, channel: &Channel, session: &Session) -> bool {
        const DAY: u64 = 24 * 60 * 60 * 1_000_000;
        let is_void = self
            .start()
            .is_some_and(|start| cx.is_void(start) && start > channel.last_ts + 1);
        let Some(since) = self.since.as_ref().filter(|_| is_void) else {
            return false;
        };
        let has_id = since.first().is_some();

        let left_at = match has_id {
            true => self.compare(cx, channel, session).left_at(),
            false => cx.ext.clock.counter(),
        };
        // Peers can deliver their messages late.
        self.floor = session.hidden_before().max(left_at.saturating_sub(DAY));
        !has_id
    }

    /// Applies `last` to the window, and compares the result with what the client has.
    pub(super) fn outlook(
        &mut self,
        cx: &Context,
        channel: &Channel,
        conn: ConnId,
        session: &Session,
    ) -> Outlook {
        let is_unplaced = self.repair_start(cx, channel, session);
        let mut window = self.compare(cx, channel, session);
        let times = window.message_times();
        let after_all = match channel.last_ts {
            0 => cx.ext.clock.counter(),
            last => last + 1,
        };
        let nth_newest = self.last().and_then(|last| {
            let index = times.len().checked_sub(usize::try_from(last).ok()?)?;
            Some(times.get(index).copied().unwrap_or(after_all))
        });
        window.floor = window.floor.max(nth_newest.unwrap_or(0)); // V1.1
        let floor = window.floor;
        let has_archive = self.keep.is_some_and(Retention::keeps_older);
        let wants_old = window.has_start && self.last() != Some(0);
        let lacks_original = self.lacks_original(channel, session, cx.node_id, floor);
        let needs_archive = has_archive && wants_old && (window.needs_archive() || lacks_original); // V4.3
        // Without a start of its own, a replay starts at its oldest message.
        if nth_newest.is_none() && self.start().is_none() && window.has_start {
            window.floor = floor.max(times.first().copied().unwrap_or(after_all));
        }
        let start = match window.has_start {
            true => window.floor,
            // As early as possible, so that late messages of other servers still count.
            false => {
                let losses = channel.history.ext.losses.iter().map(|it| it.ts + 1);
                let complete_from = losses
                    .chain(has_archive.then_some(channel.ext.archive.known_from))
                    .max();
                let oldest = times.first().copied().unwrap_or(after_all);
                let start = floor.max(oldest.min(complete_from.unwrap_or(0)));
                match has_archive {
                    true => start.max(window.after_uncovered_losses()),
                    false => start,
                }
            }
        };
        let is_resuming = !window.has_start && self.since.is_some();
        let may_read = session.rights().may_read();
        let resumed = self
            .since
            .as_ref()
            .filter(|_| session.ext.is_watcher && cx.ext.stamps.are_stored());
        let overtaken = resumed
            .map(|since| Overtaken::of(cx, channel, since, self.floor, session.hidden_before()));
        let is_overtaken = overtaken.is_some_and(|it| it.latest > it.passed); // V6.6
        let waiter = (!needs_archive).then_some(conn);
        let wants_any = may_read && self.last() != Some(0);
        let has_void_start = wants_any && is_unplaced;
        let outlook = Outlook {
            start,
            overtaken,
            has_gap: has_void_start
                || wants_any && (window.has_gap(waiter) || is_overtaken || lacks_original),
            has_void_start,
            needs_archive: may_read && needs_archive,
            unknown_id: window.unknown_id(),
            wants_from: if is_resuming {
                floor.max(window.left_at())
            } else {
                start
            },
        };
        self.floor = floor;
        outlook
    }

    /// Sends the answer, and turns the session's notices on. Returns the notices that the replay
    /// starts with.
    pub(super) fn greet(
        &self,
        cx: &mut Context,
        (conn, session): (ConnId, &mut Session),
        ended: &EndedSenders,
        outlook: &Outlook,
    ) -> Vec<Frame> {
        if session.ext.numbering.is_none() {
            return Vec::new();
        }
        let (rights, may_moderate) = (session.rights(), session.may_moderate());
        let access = self.has_answer.then(|| session.access_field());
        let wait = session.wait_field(cx.now.mono);
        let (Some(numbering), Some(channel)) =
            (&mut session.ext.numbering, cx.channels.get(session.group))
        else {
            return Vec::new();
        };
        if self.has_answer {
            let accepted = numbering.base(&cx.seed, channel, ended);
            let fields = |_| replay::answer_fields(outlook.start, self.keep, may_moderate);
            let more = self.request.as_ref().map(fields).unwrap_or_default(); // V1.4
            let more = more + &self.owners + self.reports.map_or("", |_| r#","stored":true"#);
            let more = more + &access.unwrap_or_default() + &wait.unwrap_or_default();
            numbering.reports = self.reports;
            let frames = envelope::answer(accepted, outlook.has_gap, rights, &more).into();
            cx.out.emit(Output::Send { conn, frames }); // E3.2
        }
        let known_state = self.notices().filter(|_| rights.may_read());
        numbering.notices_from = known_state.map(|_| outlook.wants_from);
        numbering.is_resumed_watcher = outlook.overtaken.is_some();
        session.request_commit(cx, conn); // V7.2
        let Some(known_state) = known_state else {
            return Vec::new();
        };
        let state = replay::state(cx.ext.deletions.digest_of(&self.channel));
        let mut notices = Vec::new();
        // V3.3
        if state != known_state {
            let missed = cx
                .ext
                .deletions
                .of(&self.channel)
                .filter(|_| self.since.is_some());
            let ranges: Vec<_> = missed.map(|it| it.range).collect();
            notices = replay::deletion_notices(&ranges, &state);
        }
        // V2.4
        if outlook.has_gap && !self.has_answer {
            notices.push(Frame::text(GAP_NOTICE));
        }
        notices
    }

    /// Whether the answer can report a gap.
    pub(super) fn has_answer(&self) -> bool {
        self.has_answer
    }
}
