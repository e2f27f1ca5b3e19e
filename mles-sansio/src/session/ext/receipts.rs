//! The numbers of a session's messages, and their receipts (spec: E3).

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::num::NonZeroU64;

use super::live_stubs::Item;
use super::reports::Reports;
use crate::api::Output;
use crate::channel::Channel;
use crate::context::Context;
use crate::envelope::{self, Request, Since};
use crate::ext::wire::replay;
use crate::session::{DeliveryState, Sessions};
use crate::types::{ConnId, EntryId, Frame, GroupId, NodeId, Record, Seed, Sent};

/// Counts the messages of a session with a token.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Numbering {
    /// The hash of the token, if the header has `sent` (E3.3).
    sender: Option<u64>,
    /// Messages before the session: `sent` of the header, and K once `is_base_final` (E3.2).
    base: u64,
    is_base_final: bool,
    /// Messages of the session.
    count: u64,
    /// The sequence numbers of those that it sent while it waits for history.
    pub(super) during_wait: Vec<u64>,
    /// If the session gets notices, the time from which losses concern it (V2.4).
    pub(super) notices_from: Option<u64>,
    /// Such a session is owed late messages of any date (V6.6).
    pub(super) is_resumed_watcher: bool,
    /// Present once the answer has promised storage reports (V7.1).
    pub(super) reports: Option<Reports>,
    /// The last message whose receipt has to come from the replay.
    pub(super) awaits_receipt: Option<EntryId>,
    /// The ids of the header that were beyond the window at the end of the replay. They are rare.
    pub(super) since: Option<Box<Since>>,
    pub(crate) gets_live_stubs: bool,
    /// Whether the header contains `"stored":true` (V7.5).
    wants_reports: bool,
    /// The header's `refusals` (E5.1).
    pub(super) placeholder: Option<Box<str>>,
}

impl Numbering {
    pub(crate) fn new(request: &Request) -> Self {
        Self {
            sender: request.sent.map(|_| envelope::sender(&request.token)),
            base: request.sent.unwrap_or(0),
            is_base_final: false,
            count: 0,
            during_wait: Vec::new(),
            notices_from: None,
            is_resumed_watcher: false,
            reports: None,
            awaits_receipt: None,
            since: None,
            gets_live_stubs: false,
            wants_reports: request.wants_reports,
            placeholder: request
                .placeholder
                .as_deref()
                .filter(|_| request.sent.is_some())
                .map(Box::from),
        }
    }

    /// The last message that the session knows to be accepted.
    pub(super) fn last_sent(&self) -> Option<Sent> {
        Some(Sent {
            sender: self.sender?,
            number: NonZeroU64::new(self.base + self.count)?,
        })
    }

    /// The number that the session's next message gets, once it has its answer.
    pub(super) fn next_number(&self) -> u64 {
        self.base + self.count + 1
    }

    /// K of E3.2. The first call decides it.
    pub(super) fn base(&mut self, seed: &Seed, channel: &Channel, ended: &EndedSenders) -> u64 {
        if !core::mem::replace(&mut self.is_base_final, true)
            && let Some(sender) = self.sender
        {
            let numbers = channel.known_entries().filter_map(|it| it.sent?.of(sender));
            let numbers = numbers.chain(ended.last_number(seed, &channel.name, sender));
            self.base = numbers.fold(self.base, u64::max); // E3.2
        }
        self.base
    }

    /// Counts a message. Returns what its entry gets.
    pub(crate) fn count(
        &mut self,
        cx: &Context,
        group: GroupId,
        ended: &EndedSenders,
    ) -> Option<Sent> {
        self.count += 1;
        let sender = self.sender?;
        let base = self.base(&cx.seed, cx.channels.get(group)?, ended);
        let number = NonZeroU64::new(base + self.count)?;
        Some(Sent { sender, number })
    }

    /// The number of an entry in a replay, if it is a message of this client. `node` is this node.
    pub(super) fn number_of(&self, record: &Record, node: NodeId) -> Option<u64> {
        if let Some(sender) = self.sender {
            return record.sent?.of(sender);
        }
        let index = self.during_wait.binary_search(&record.seq).ok()?;
        (record.origin == node).then_some(index as u64 + 1)
    }
}

impl Sessions {
    /// The member with a token whose message this is: `from`, if it came from a session, or one that
    /// has sent it to another server (E3.4).
    pub(crate) fn author_with_token(
        &self,
        cx: &Context,
        group: GroupId,
        from: Option<ConnId>,
        record: &Record,
    ) -> Option<ConnId> {
        let numbering = |conn| self.session(conn)?.ext.numbering.as_ref();
        if let Some(conn) = from {
            return numbering(conn).map(|_| conn);
        }
        let sender = Some(record.sent?.sender);
        let mut sessions = cx.channels.get(group)?.members.sessions_of(&record.uid);
        sessions.find(|conn| numbering(*conn).is_some_and(|it| it.sender == sender)) // E3.4
    }

    /// Tells its author that a message was accepted, now or in the replay (E3.1).
    pub(crate) fn send_receipt(&mut self, cx: &mut Context, conn: ConnId, record: &Record) {
        let Some(session) = self.session_mut(conn) else {
            return;
        };
        let wait = session.wait_field(cx.now.mono);
        let Some(numbering) = &mut session.ext.numbering else {
            return;
        };
        let needs_request = numbering.reports.is_some_and(Reports::is_idle);
        match session.delivery {
            DeliveryState::Live | DeliveryState::Replaying { .. } => {
                let number = record
                    .sent
                    .map_or(numbering.count, |sent| sent.number.get());
                let line = numbering.gets_live_stubs.then_some(session.group);
                let is_unstored =
                    numbering.wants_reports && cx.is_too_large_to_store(session.group, record);
                let receipt = match (is_unstored, wait) {
                    (false, None) => envelope::receipt(record, number),
                    (_, wait) => envelope::receipt_with(
                        record,
                        number,
                        is_unstored,
                        &wait.unwrap_or_default(),
                    ),
                };
                self.send_in_order(cx, line, conn, receipt);
            }
            DeliveryState::AwaitHistory(_) | DeliveryState::Ext(_) => {
                numbering.awaits_receipt = numbering.sender.map(|_| record.id());
                if numbering.sender.is_none() {
                    numbering.during_wait.push(record.seq);
                }
            }
            DeliveryState::Lagging => {}
        }
        if needs_request {
            self.ext.unreported.push(conn);
        }
    }

    /// Shows a device the place of its upload. A replay does that by itself (Q6.3).
    pub(crate) fn send_upload_receipt(&mut self, cx: &mut Context, conn: ConnId, record: &Record) {
        if let Some(session) = self.session(conn).filter(|session| session.is_live()) {
            let line = session.gets_live_stubs().then_some(session.group);
            self.send_in_order(cx, line, conn, replay::live_stub(record));
        }
    }

    /// `line` is the channel of a session that gets live stubs, whose earlier entries may still wait.
    #[inline]
    pub(super) fn send_in_order(
        &mut self,
        cx: &mut Context,
        line: Option<GroupId>,
        conn: ConnId,
        receipt: Frame,
    ) {
        match line {
            Some(group) => self.send_in_line(cx, group, Item::Receipt(conn, receipt)),
            None => cx.out.emit(Output::Send {
                conn,
                frames: receipt.into(),
            }),
        }
    }

    /// The last number of a sender that has no session.
    pub(crate) fn remembered_number(
        &self,
        cx: &Context,
        channel: &str,
        sender: u64,
    ) -> Option<u64> {
        self.ext
            .ended_senders
            .last_number(&cx.seed, channel, sender)
    }

    pub(crate) fn is_cancelled(&self, cx: &Context, channel: &str, upload: Sent) -> bool {
        let key = cx.seed.block(channel, upload.sender);
        self.ext.ended_senders.cancelled.get(key).is_some()
    }

    pub(crate) fn remember_cancelled(&mut self, cx: &Context, channel: &str, upload: Sent) {
        let key = cx.seed.block(channel, upload.sender);
        self.ext
            .ended_senders
            .cancelled
            .raise(key, upload.number.get());
    }

    /// Keeps the number of a message that the history no longer has, for K (V3.4).
    pub(crate) fn remember_sent(&mut self, cx: &Context, channel: &str, sent: Sent) {
        self.ext
            .ended_senders
            .raise(cx, channel, sent.sender, sent.number.get());
    }
}

/// The last numbers of sessions that have ended lately, by a keyed hash of channel and sender (E3.5).
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct EndedSenders {
    accepted: RecentNumbers,
    /// No send rate limits cancelled uploads, so they must not displace accepted messages (Q6.2).
    cancelled: RecentNumbers,
}

impl EndedSenders {
    pub(crate) fn remember(&mut self, cx: &Context, channel: &str, numbering: &Numbering) {
        if let Some(sender) = numbering.sender.filter(|_| numbering.count > 0) {
            self.raise(cx, channel, sender, numbering.base + numbering.count);
        }
    }

    fn raise(&mut self, cx: &Context, channel: &str, sender: u64, number: u64) {
        self.accepted.raise(cx.seed.block(channel, sender), number);
    }

    fn last_number(&self, seed: &Seed, channel: &str, sender: u64) -> Option<u64> {
        self.accepted.get(seed.block(channel, sender))
    }
}

#[derive(Clone, Debug, Default, Hash)]
struct RecentNumbers {
    recent: BTreeMap<u64, u64>,
    /// Replaced by `recent` when that is full.
    older: BTreeMap<u64, u64>,
}

impl RecentNumbers {
    fn raise(&mut self, key: u64, number: u64) {
        if self.recent.len() == ENDED_SENDERS {
            self.older = core::mem::take(&mut self.recent);
        }
        let last = self.recent.entry(key).or_default();
        *last = number.max(*last);
    }

    fn get(&self, key: u64) -> Option<u64> {
        self.recent.get(&key).max(self.older.get(&key)).copied()
    }
}

/// How many senders of each kind a node remembers at least. It keeps up to twice as many, in 0.5 MB.
const ENDED_SENDERS: usize = 8192;
