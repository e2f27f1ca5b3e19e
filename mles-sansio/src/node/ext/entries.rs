//! Sends a message to the members that get envelopes, stubs or receipts (spec: E1, E3, V1.6, V4.5).

use crate::api::Output;
use crate::channel::accept::Accepted;
use crate::channel::ext::Readers;
use crate::envelope;
use crate::node::Node;
use crate::node::deliver::Sender;
use crate::types::{ConnId, GroupId, Record};

impl Node {
    /// Serves the members that do not get the plain broadcast. Returns whether the author is a member with a token.
    #[inline]
    pub(crate) fn ext_send_other_forms(
        &mut self,
        group: GroupId,
        accepted: &Accepted,
        sender: Sender,
    ) -> bool {
        let readers = accepted.ext.readers;
        let is_needed = readers.is_restricted || readers.with_token > 0;
        let Some(record) = accepted.record.as_ref().filter(|_| is_needed) else {
            return false;
        };
        let cx = &mut self.cx;
        self.sessions.note_arrival(cx, group, record, &accepted.ext);
        let member = sender.member();
        let author = self.sessions.author_with_token(cx, group, member, record);
        if accepted.ext.repeat.is_some() {
            // V7.6: only the author learns of it.
        } else if readers.is_restricted {
            let recipients = (group, member.or(author));
            self.sessions
                .send_to_permitted(cx, recipients, record, &accepted.frames); // V4.5
        } else {
            self.broadcast_envelope(group, record, readers, author);
        }
        if let Some(author) = author {
            self.acknowledge(author, record, sender);
        }
        author.is_some()
    }

    #[inline]
    fn broadcast_envelope(
        &mut self,
        group: GroupId,
        record: &Record,
        readers: Readers,
        mut except: Option<ConnId>,
    ) {
        if readers.with_stubs > 0 {
            let except = except.take_if(|conn| self.sessions.gets_live_stubs(*conn));
            if readers.with_stubs > usize::from(except.is_some()) {
                self.sessions
                    .broadcast_or_stub(&mut self.cx, group, except, record.clone());
            }
        }
        if readers.with_token - readers.with_stubs > usize::from(except.is_some()) {
            self.cx.out.emit(Output::Broadcast {
                group: group.with_envelopes(),
                except,
                frames: envelope::entry(record).into(),
            });
        }
    }

    /// Tells the author of a message that it was accepted. A join has no receipt (E3.1).
    #[inline]
    fn acknowledge(&mut self, author: ConnId, record: &Record, sender: Sender) {
        let Self { cx, sessions, .. } = self;
        match sender {
            Sender::Joiner(_) => {}
            Sender::Ext(super::Sender::Uploader(_)) => {
                sessions.send_upload_receipt(cx, author, record) // Q6.3
            }
            Sender::Session(_) | Sender::Link(_) | Sender::Ext(_) => {
                sessions.send_receipt(cx, author, record); // E3.1
            }
        }
    }

    /// Advances the line of stubs, now that the store has been given the message.
    #[inline]
    pub(crate) fn release_stubs(&mut self, group: GroupId, readers: Readers) {
        if readers.with_stubs > 0 {
            self.sessions.review_line(&mut self.cx, group);
        }
    }
}
