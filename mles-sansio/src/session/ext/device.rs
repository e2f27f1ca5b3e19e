//! Devices: sessions of one person that share a uid (spec: Y1), and their reports (spec: Y2).

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use crate::channel::Channel;
use crate::context::Context;
use crate::envelope::{self, Since};
use crate::session::{Conn, DeliveryState, Joiner, Session, Sessions};
use crate::types::{ConnId, GroupId, Name, Violation};

/// What decides whether a session may share its uid.
#[derive(Clone, Debug, PartialEq, Hash)]
pub(crate) struct Device {
    id: String,
    person: Option<[u8; 32]>,
    /// The hash of the session's token.
    token: Option<u64>,
    /// The sequence numbers of the messages that it has sent before its replay. The uid does not
    /// identify these, because the person's other devices have the same one.
    pub(super) sent_early: Vec<u64>,
}

impl Device {
    /// `is_bound`: the uid has an owner, so each session with it has proved to be that person.
    pub(crate) fn coexists_with(&self, other: &Self, is_bound: bool) -> bool {
        let is_one_person = is_bound || self.person.is_some() && self.person == other.person;
        let shares_token = self.token.is_some() && self.token == other.token;
        is_one_person && self.id != other.id && !shares_token // Y1.2
    }
}

impl Joiner {
    /// `None` unless the header has the field `device`. A watcher takes no uid, so it is no device.
    pub(crate) fn device(&self) -> Option<Box<Device>> {
        let request = self.ext.extensions.device.as_ref()?;
        let entries = self.ext.extensions.entries.as_ref();
        Some(Box::new(Device {
            id: request.device.clone().filter(|_| !self.is_watcher())?,
            person: request.person,
            token: entries.map(|it| envelope::sender(&it.token)),
            sent_early: Vec::new(),
        }))
    }

    /// The hash of the field `person`.
    pub(crate) fn person(&self) -> Option<[u8; 32]> {
        self.ext.extensions.device.as_ref()?.person
    }

    /// What the user has read, if the joiner is a watcher that reports it.
    pub(crate) fn seen(&self) -> Option<&Since> {
        let request = self.ext.extensions.device.as_ref()?;
        request.seen.as_ref().filter(|_| self.is_watcher())
    }

    /// Whether it only reports or asks something. Such a watcher gets no messages (Y2.1).
    pub(crate) fn is_report(&self) -> bool {
        let request = self.ext.extensions.device.as_ref();
        self.ext.extensions.watch == Some(0)
            && request.is_some_and(|it| it.seen.is_some() || it.owners.is_some())
    }
}

impl Session {
    /// Notes that a device's next message will have the sequence number after the channel's last.
    pub(super) fn note_message(&mut self, channel: Option<&Channel>) {
        use DeliveryState::{AwaitHistory, Ext};
        if let (Some(device), Some(channel)) = (&mut self.ext.device, channel)
            && matches!(self.delivery, AwaitHistory(_) | Ext(_))
        {
            device.sent_early.push(channel.seq + 1);
        }
    }
}

impl Sessions {
    /// The session of a device, if it has a token.
    pub(crate) fn find_device(&self, channel: &Channel, uid: &Name, id: &str) -> Option<ConnId> {
        channel.members.sessions_of(uid).find(|conn| {
            let device = self
                .session(*conn)
                .and_then(|session| session.ext.device.as_ref());
            device.is_some_and(|device| device.id == id && device.token.is_some())
        })
    }

    /// Whether a uid belongs to a name that is bound to a key.
    pub(crate) fn is_bound(&self, uid: &str) -> bool {
        self.rules().is_some_and(|rules| rules.owner(uid).is_some())
    }
}

/// Limit on the sessions of one uid on a channel (Y1.5).
const DEVICES_MAX: usize = 9;

impl Sessions {
    /// The members that have to end before a client can join, if it or a member shares a uid (Y1.3).
    #[inline]
    pub(crate) fn ext_incumbents(&self, channel: &Channel, joiner: &Joiner) -> Option<Vec<ConnId>> {
        if joiner.is_watcher() {
            return Some(Vec::new());
        }
        let members = || channel.members.sessions_of(&joiner.uid);
        let Some(device) = joiner.device() else {
            return (channel.members.ext_len() > 0).then(|| members().collect());
        };

        let is_bound = self.is_bound(&joiner.uid);
        let coexists = |conn: &ConnId| {
            let other = self
                .session(*conn)
                .and_then(|session| session.ext.device.as_ref());
            other.is_some_and(|other| device.coexists_with(other, is_bound))
        };
        let mut incumbents: Vec<_> = members().filter(|conn| !coexists(conn)).collect();
        if incumbents.is_empty() && members().count() >= DEVICES_MAX {
            let last_heard = |conn: &ConnId| self.session(*conn).map(|session| session.last_heard);
            incumbents.extend(members().min_by_key(last_heard)); // Y1.5
        }
        Some(incumbents)
    }

    /// A device joins. Without this, a stranger who waits for a dead device of the same person
    /// would end up beside the new one.
    pub(super) fn refuse_rivals(
        &mut self,
        cx: &mut Context,
        (group, uid): (GroupId, &Name),
        device: &Device,
    ) {
        let is_bound = self.is_bound(uid);
        let members = cx.channels.get(group).into_iter();
        let members: Vec<_> = members.flat_map(|it| it.members.sessions_of(uid)).collect();
        for member in members {
            if let Some(newcomer) = self.newcomer_of(member)
                && let Some(Conn::AwaitIncumbent(waiting)) = self.conns.get(&newcomer)
                && let other = waiting.joiner.device()
                && !other.is_some_and(|other| device.coexists_with(&other, is_bound))
            {
                self.close_for_violation(cx, newcomer, Violation::Duplicate); // Y1.4
            }
        }
    }
}
