//! Stubs in place of large live messages (spec: V1.6).
//!
//! The sessions that ask for them form a group of their own. A stub must stand for a stored payload,
//! so everything for that group waits in a line until the archive has confirmed the payload.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::time::Duration;

use crate::api::Output;
use crate::context::{Context, Deadline, Work};
use crate::envelope;
use crate::ext::wire::replay;
use crate::history::{self, Fetch, Fetched, Loss, Progress, Purpose, Retention};
use crate::session::{Session, Sessions};
use crate::types::{ConnId, ENTRY_COST, EntryId, Frame, GroupId, Instant, Record};

/// The largest payload that is always sent whole. It takes a second at 0.5 Mbit/s.
const WHOLE_MAX: usize = 64 << 10;

/// Time for the archive to store a payload.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// What waits for the group of one channel. The first item is a message whose payload is in question.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Line {
    items: VecDeque<Item>,
    cost: u64,
    has_asked: bool,
}

#[derive(Clone, Debug, Hash)]
pub(crate) enum Item {
    /// An entry for the group, except its author.
    Broadcast {
        record: Record,
        except: Option<ConnId>,
        payload: Payload,
    },
    /// An entry that not all members may read.
    Entry(ConnId, Record),
    Receipt(ConnId, Frame),
    /// The session's replay has covered the earlier items.
    Join(ConnId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Payload {
    Whole,
    Stored,
    AwaitedUntil(Instant),
}

impl Item {
    fn cost(&self) -> u64 {
        match self {
            Self::Broadcast { record, .. } | Self::Entry(_, record) => record.cost(),
            Self::Receipt(..) | Self::Join(_) => ENTRY_COST,
        }
    }

    /// The message and its deadline, if the item waits for the archive.
    fn awaited(&self) -> Option<(&Record, Instant)> {
        let Self::Broadcast {
            record,
            payload: Payload::AwaitedUntil(deadline),
            ..
        } = self
        else {
            return None;
        };
        Some((record, *deadline))
    }
}

impl Line {
    fn awaited(&self) -> Option<(&Record, Instant)> {
        self.items.front()?.awaited()
    }
}

impl Session {
    pub(crate) fn gets_live_stubs(&self) -> bool {
        self.ext
            .numbering
            .as_ref()
            .is_some_and(|numbering| numbering.gets_live_stubs)
    }
}

impl Sessions {
    /// Whether the archive keeps the payloads of a channel for later requests.
    pub(super) fn offers_live_stubs(cx: &Context, group: GroupId) -> bool {
        cx.retention(group).is_some_and(Retention::keeps_older)
    }

    pub(crate) fn gets_live_stubs(&self, conn: ConnId) -> bool {
        self.session(conn).is_some_and(Session::gets_live_stubs)
    }

    /// Sends an entry to the members that get live stubs.
    pub(crate) fn broadcast_or_stub(
        &mut self,
        cx: &mut Context,
        group: GroupId,
        except: Option<ConnId>,
        record: Record,
    ) {
        let payload = match record.frame.payload.len() > WHOLE_MAX {
            true => Payload::AwaitedUntil(cx.now.mono + WAIT_MAX),
            false => Payload::Whole,
        };
        self.send_in_line(
            cx,
            group,
            Item::Broadcast {
                record,
                except,
                payload,
            },
        );
    }

    /// Sends an item as soon as the earlier ones are sent.
    pub(crate) fn send_in_line(&mut self, cx: &mut Context, group: GroupId, item: Item) {
        if item.awaited().is_none() && !self.ext.lines.contains_key(&group) {
            return self.send_item(cx, group, item);
        }
        let line = self.ext.lines.entry(group).or_default();
        line.cost += item.cost();
        line.items.push_back(item);
    }

    /// Asks the archive about a new line, and limits the memory of all lines. Call it after each entry's
    /// [`Output::Store`].
    pub(crate) fn review_line(&mut self, cx: &mut Context, group: GroupId) {
        while let Some(line) = self.ext.lines.get(&group)
            && self.cost_of_lines() - line.items[0].cost() > cx.config.history_bytes
        {
            self.advance_line(cx, group);
        }
        if let Some(line) = self.ext.lines.get_mut(&group)
            && !core::mem::replace(&mut line.has_asked, true)
            && let Some((record, deadline)) = line.awaited()
        {
            ask_archive(cx, group, record, deadline);
        }
    }

    fn cost_of_lines(&self) -> u64 {
        self.ext.lines.values().map(|line| line.cost).sum()
    }

    /// Takes the archive's answer about the message with the number `seq`. It may confirm later ones too.
    pub(crate) fn confirm_payloads(
        &mut self,
        cx: &mut Context,
        group: GroupId,
        seq: u64,
        fetched: &Fetched,
    ) {
        let is_current =
            |line: &&mut Line| line.awaited().is_some_and(|(record, _)| record.seq == seq);
        let Some(line) = self.ext.lines.get_mut(&group).filter(is_current) else {
            return;
        };
        let is_stored = |id: EntryId| {
            let message = fetched
                .messages
                .iter()
                .find(|message| message.record.id() == id);
            message.is_some_and(|message| message.stub.is_none_or(|stub| !stub.is_expired))
        };
        for item in &mut line.items {
            if let Item::Broadcast {
                record,
                payload: payload @ Payload::AwaitedUntil(_),
                ..
            } = item
                && is_stored(record.id())
            {
                *payload = Payload::Stored; // V1.6
            }
        }
        let is_writing = fetched.progress == Progress::Behind;
        match line
            .awaited()
            .filter(|(_, deadline)| is_writing && cx.now.mono < *deadline)
        {
            Some((record, deadline)) => ask_archive(cx, group, record, deadline),
            None => self.advance_line(cx, group),
        }
    }

    /// Sends the messages whole that the archive has not confirmed in time.
    pub(crate) fn advance_overdue_lines(&mut self, cx: &mut Context) {
        let deadlines = self
            .ext
            .lines
            .iter()
            .filter_map(|(group, line)| Some((*group, line.awaited()?.1)));
        for (group, deadline) in Vec::from_iter(deadlines) {
            match deadline <= cx.now.mono {
                true => self.advance_line(cx, group),
                false => cx.out.timers.arm(deadline, Deadline::Work(Work::LiveStub)),
            }
        }
    }

    /// Sends the first item as it is, and then all items up to the next payload in question.
    fn advance_line(&mut self, cx: &mut Context, group: GroupId) {
        let mut line = self.ext.lines.remove(&group).unwrap_or_default();
        while let Some(item) = line.items.pop_front() {
            line.cost -= item.cost();
            self.send_item(cx, group, item);
            if let Some((record, deadline)) = line.awaited() {
                ask_archive(cx, group, record, deadline);
                self.ext.lines.insert(group, line);
                return;
            }
        }
    }

    fn send_item(&self, cx: &mut Context, group: GroupId, item: Item) {
        let receiver = |conn| self.session(conn).filter(|session| !session.is_lagging());
        let exists = |record: &Record| {
            let channel = cx.channels.get(group);
            channel
                .is_some_and(|channel| cx.ext.deletions.find(&channel.name, record.id()).is_none())
        };
        let send = |conn, frame: Frame| {
            receiver(conn).map(|_| Output::Send {
                conn,
                frames: frame.into(),
            })
        };
        let output = match item {
            Item::Broadcast { record, .. } | Item::Entry(_, record) if !exists(&record) => None,
            Item::Broadcast {
                record,
                except,
                payload,
            } => Some(Output::Broadcast {
                group: group.with_stubs(),
                except: except.filter(|conn| receiver(*conn).is_some()),
                frames: match payload {
                    Payload::Stored => replay::live_stub(&record).into(),
                    Payload::Whole | Payload::AwaitedUntil(_) => envelope::entry(&record).into(),
                },
            }),
            Item::Entry(conn, record) => send(conn, envelope::entry(&record)),
            Item::Receipt(conn, frame) => send(conn, frame),
            Item::Join(conn) => receiver(conn).map(|session| Output::Join {
                conn,
                group: session.delivery_group(),
            }),
        };
        if let Some(output) = output {
            cx.out.emit(output);
        }
    }
}

/// Asks for the stubs of a message and its successors. The archive commits before it answers.
fn ask_archive(cx: &mut Context, group: GroupId, record: &Record, deadline: Instant) {
    cx.out.timers.arm(deadline, Deadline::Work(Work::LiveStub));
    let Some(channel) = cx.channels.get(group).map(|channel| channel.name.clone()) else {
        return;
    };
    let mut fetch = Fetch::with_purpose(Purpose::LiveStub(group, record.seq), channel.clone());
    (fetch.start, fetch.stubs) = (record.ts, Some(0));
    fetch.losses = Vec::from([Loss::new(channel, record.origin, record.seq, record.ts)]);
    cx.emit_history(history::Output::Fetch(Box::new(fetch)));
}
