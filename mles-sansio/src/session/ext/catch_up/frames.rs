//! Turns the archive's messages into frames for a member, with gap notices (spec: V2.4, V4.3).

use alloc::vec::Vec;

use super::CatchUp;
use crate::access::Sight;
use crate::channel::Channel;
use crate::channel::ext::Form;
use crate::context::Context;
use crate::envelope;
use crate::ext::wire::replay::{self, GAP_NOTICE};
use crate::history::{Archived, Fetched};
use crate::session::Session;
use crate::types::Frame;

impl CatchUp {
    /// The window may still contain messages that a full archive has dropped, even during the catch-up. They precede the
    /// batch. Returns whether they pass a loss of the window, whose message the catch-up then no longer fetches.
    pub(super) fn add_older_window(&self, channel: &Channel, fetched: &mut Fetched) -> bool {
        let Some(first) = fetched.messages.first().filter(|_| fetched.has_hole) else {
            return false;
        };
        let lacks = |id| !self.plan.since.as_ref().is_some_and(|it| it.covers(id));
        let window = channel.history.newest_messages();
        let older = window.filter(|record| {
            (self.plan.floor.max(fetched.start)..first.record.ts).contains(&record.ts)
                && record.origin != first.record.origin
                && lacks(record.id())
                && !channel.history.is_repeat(record)
        });
        let originals = channel.originals();
        let mut passes_loss = false;
        let older = Vec::from_iter(older.cloned().map(|record| {
            let losses = || {
                channel
                    .history
                    .ext
                    .losses
                    .iter()
                    .filter(|mark| mark.origin == record.origin)
            };
            passes_loss |= losses().any(|mark| lacks(mark.id()));
            Archived {
                follows_hole: first.follows_hole || losses().next().is_some(),
                original: originals.of(&record),
                ..record.into()
            }
        }));
        fetched.messages.splice(..0, older.into_iter().rev());
        passes_loss
    }

    /// The window may still have a payload that the archive lacks. A later replay would send it out of order.
    pub(super) fn add_window_payloads(&self, channel: &Channel, fetched: &mut Fetched) {
        if self.plan.stubs().is_some() {
            return;
        }
        for message in fetched.messages.iter_mut().filter(|it| it.stub.is_some()) {
            if let Some(held) = channel.history.get(message.record.order()) {
                (message.record, message.stub) = (held.clone(), None);
            }
        }
    }

    /// Adds the frames for one archived message.
    pub(super) fn add(
        &mut self,
        cx: &Context,
        session: &Session,
        it: &Archived,
        frames: &mut Vec<Frame>,
    ) {
        let (record, plan) = (&it.record, &mut self.plan);
        let channel = cx.channels.get(session.group).map_or("", |it| &it.name);
        let sight = plan.key_floor.sight(it.original); // V11.3
        let form = match (plan.form(record, session, cx.node_id), it.stub) {
            _ if cx.ext.deletions.find(channel, record.id()).is_some() => Form::Omitted, // V3.1
            (Form::Entry | Form::Stub(_), _) if it.is_repeat => Form::Omitted,           // V7.6
            (Form::Entry | Form::Stub(_), _) if sight == Sight::Hidden => Form::Omitted,
            (Form::Entry, Some(stub)) => Form::Stub(stub),
            (form, _) => form,
        };
        plan.since.get_or_insert_default().add(record.id());
        if matches!(form, Form::Receipt(_)) {
            self.last_receipt = Some(record.id());
        }
        let is_unavailable = match form {
            Form::Entry => sight == Sight::Unknown,
            Form::Stub(_) => sight == Sight::Unknown || plan.stubs().is_none(),
            Form::Receipt(_) | Form::Omitted => false,
        };
        // Over HTTP, each line after a hole is marked. Other clients are told once.
        if (it.follows_hole || is_unavailable) && (!self.has_gap || session.ext.is_watcher) {
            self.report_gap(session, frames);
        }
        frames.extend(match form {
            _ if is_unavailable => None,
            Form::Entry if session.ext.numbering.is_none() => Some(record.frame.clone()),
            Form::Entry => Some(envelope::entry(record)),
            Form::Receipt(number) => Some(envelope::receipt(record, number)),
            Form::Stub(stub) => Some(replay::stub(record, stub)),
            Form::Omitted => None,
        });
    }

    pub(super) fn report_gap(&mut self, session: &Session, frames: &mut Vec<Frame>) {
        self.has_gap = true;
        frames.extend(session.notices_from().map(|_| Frame::text(GAP_NOTICE)));
    }
}
