//! What subscriptions to [notifications](crate::push) mean for sessions and links.

use crate::ext::wire::push::Request;
use crate::node::Node;
use crate::session::Joiner;
use crate::types::{ConnId, GroupId, Key, Name, Sent};

mod allowances;
mod audience;
mod message;
mod slots;
mod subscribers;

pub(super) use subscribers::Subscribers;

/// The field `push` of a header, with what identifies its sender.
pub(crate) struct PushRequest {
    request: Request,
    key: Option<Key>,
    person: Option<[u8; 32]>,
}

impl Node {
    /// Notes what a joiner has read, and takes its request for notifications.
    #[inline]
    pub(crate) fn prepare_push(
        &mut self,
        group: GroupId,
        joiner: &mut Joiner,
    ) -> Option<PushRequest> {
        let person = joiner.person();
        if let Some(seen) = joiner.seen() {
            let reader = (&*joiner.uid, person);
            self.ext
                .subscribers
                .seen(self.cx.now.mono, group, reader, seen); // Y2.2
        }
        let (request, key) = joiner.take_push(&self.cx)?;
        Some(PushRequest {
            request,
            key,
            person,
        })
    }

    /// Returns the tag for the member's announcement.
    pub(crate) fn subscribe(
        &mut self,
        conn: ConnId,
        uid: &Name,
        group: GroupId,
        push: PushRequest,
    ) -> Option<Sent> {
        let member = (conn, uid, group);
        let tag =
            self.ext
                .subscribers
                .join(&mut self.cx, member, push.request, (push.key, push.person));
        tag.map(Into::into) // N4.2
    }

    /// Sessions end here, late in the event: a device that replaces its own session stays present.
    pub(crate) fn finish_push(&mut self) {
        let cx = &mut self.cx;
        for &conn in self.sessions.ended() {
            self.ext.subscribers.leave(cx, conn);
        }
        self.ext.subscribers.run(cx);
        for group in core::mem::take(&mut self.ext.subscribers.changed_channels) {
            self.follow_use(group);
        }
    }
}
