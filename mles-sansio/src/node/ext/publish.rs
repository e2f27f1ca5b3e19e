//! Messages without a session (spec: Q2, Q3, Q6).

use crate::access::{Denial, Refusal, Rights};
use crate::api::Output;
use crate::channel::accept::NewMessage;
use crate::channel::ext::Author;
use crate::control::SERVER_UID;
use crate::node::Node;
use crate::node::deliver::Sender;
use crate::publish::{Caller, Identity, Published, Rejection, Upload, UploadState};
use crate::types::{EntryId, Frame, GroupId, Key, Name, Now, Position, Record};
use crate::wire::header;

/// Checks a request whose channel is not known yet.
///
/// # Errors
///
/// The holder of the key may write to no channel.
pub fn check_writer(node: &Node, now: Now, key: Option<&Key>) -> Result<(), Rejection> {
    let may_write = match (node.sessions.rules(), &node.cx.config.key) {
        (Some(rules), _) => rules.allows_writing(key, node.cx.dated(now).unix),
        (None, Some(shared)) => key.is_some_and(|key| key.digest() == shared.digest()),
        (None, None) => true,
    };
    if may_write {
        return Ok(());
    }
    let denial = key.map_or(Denial::NoKey, |_| Denial::ReadOnly);
    let who = node.internals().label_of(now, key)?;
    Err(Rejection::Denied(Refusal::new(denial, who)))
}

/// Like [`Node::identify`] for a message, but ignores blocks and send rates.
#[must_use]
pub fn sender_of(node: &Node, now: Now, caller: &Caller) -> Option<Identity> {
    node.check_permissions(now, caller, Rights::Write).ok()
}

impl Node {
    /// Answers [`Input::Identify`](crate::Input::Identify) without a step, as it changes nothing.
    ///
    /// # Errors
    ///
    /// Why a message or a join would fail now.
    pub fn identify(
        &self,
        now: Now,
        caller: &Caller,
        needs: Rights,
    ) -> Result<Identity, Rejection> {
        let identity = self.check_permissions(now, caller, needs)?;
        let within_limits = self.check_limits(now, caller, &identity, needs);
        within_limits.map(|()| identity).map_err(Rejection::Denied)
    }

    /// Like [`identify`](Self::identify), within a step, which also notes that the caller is at its send rate.
    pub(crate) fn admit(&mut self, caller: &Caller, needs: Rights) -> Result<Identity, Rejection> {
        let identity = self.check_permissions(self.cx.now, caller, needs)?;
        let Err(mut refusal) = self.check_limits(self.cx.now, caller, &identity, needs) else {
            return Ok(identity);
        };
        if let (Denial::RateExceeded, Some(wait)) = (refusal.denial, refusal.retry_after) {
            refusal.denial = self.slow_down(caller, &identity, wait);
        }
        Err(Rejection::Denied(refusal))
    }

    pub(super) fn check_permissions(
        &self,
        now: Now,
        caller: &Caller,
        needs: Rights,
    ) -> Result<Identity, Rejection> {
        if self.cx.shutting_down {
            return Err(Rejection::ShuttingDown);
        }
        let identity = match (&caller.feed, self.sessions.rules()) {
            _ if caller.is_host => caller.identify_by_key(None),
            (Some(list), _) if needs == Rights::Read => self.identify_feed(now, caller, list),
            (Some(_), _) => Err(Refusal::new(Denial::ReadOnly, None)),
            (None, Some(rules)) => caller.identify_by_rules(rules, needs, self.cx.dated(now).unix),
            (None, None) => caller.identify_by_key(self.cx.config.key.as_ref()),
        };
        identity.map_err(Rejection::Denied)
    }

    pub(super) fn state_of_upload(&self, caller: &Caller) -> UploadState {
        let Some(Upload { sent, .. }) = caller.upload.as_deref() else {
            return UploadState::Open;
        };
        let channel = self.cx.channels.by_name(&caller.channel).into_iter();
        let mut window = channel.flat_map(|channel| channel.known_entries());
        let last = self
            .sessions
            .remembered_number(&self.cx, &caller.channel, sent.sender);
        if last == Some(sent.number.get()) || window.any(|record| record.sent == Some(*sent)) {
            return UploadState::Accepted;
        }
        if last.is_some() || self.sessions.is_cancelled(&self.cx, &caller.channel, *sent) {
            return UploadState::Cancelled;
        }
        UploadState::Open
    }

    pub(super) fn cancel_upload(&mut self, caller: &Caller) {
        if let Some(Upload { sent, .. }) = caller.upload.as_deref()
            && self.internals().upload_state(self.cx.now, caller) == Ok(UploadState::Open)
        {
            self.sessions
                .remember_cancelled(&self.cx, &caller.channel, *sent); // Q6.2
        }
    }

    pub(crate) fn handle_publish(
        &mut self,
        caller: &Caller,
        frame: Frame,
    ) -> Result<Published, Rejection> {
        self.admit(caller, Rights::Write).and_then(|sender| {
            let upload = caller.upload.as_deref();
            if let Some(upload) = upload {
                if self.state_of_upload(caller) != UploadState::Open {
                    return Err(Rejection::Denied(Refusal::new(
                        Denial::UploadEnded,
                        sender.who,
                    ))); // Q6.1
                }
                self.sessions
                    .remember_sent(&self.cx, &caller.channel, upload.sent);
            }
            if let Some(account) = self.account_of(caller, &sender) {
                let (cx, length) = (&mut self.cx, frame.payload.len());
                let messages = u64::from(!caller.has_waited);
                cx.ext
                    .buckets
                    .charge(cx.now.mono, &account, messages, length); // A8.4
            }
            let (uid, name) = (&sender.uid, &caller.channel);
            let channel = self.cx.channels.by_name(name);
            let is_announced = channel.is_some_and(|it| it.history.has_announcement(uid));
            if let Some(member) = channel.and_then(|it| it.members.sole(uid)) {
                // Its replay would leave the message out as its own (W1.4).
                self.sessions.end_wait(&mut self.cx, member); // Q3.2
            } else if caller.name.is_some() && !is_announced {
                self.accept_published(name, &sender, header::announcement(uid, name), None); // Q3.3
            }
            self.cx.out.stats.messages += 1;
            self.cx.out.stats.message_bytes += frame.payload.len() as u64;
            let (ts, origin, seq) = self.accept_published(name, &sender, frame, upload);
            let id = EntryId::new(origin, seq);
            let cursor = self
                .cx
                .ext
                .stamps
                .cursor(name, id, ts, self.cx.ext.stamps.head());
            self.enforce_budget(self.cx.now);
            let channel = self.cx.channels.by_name(name);
            let is_kept = channel.is_some_and(|it| it.history.get((ts, origin, seq)).is_some());
            Ok(Published {
                id,
                ts,
                date: self
                    .cx
                    .ext
                    .clock
                    .other_date(ts, self.cx.now.unix)
                    .map_or(ts, Into::into),
                cursor,
                is_kept,
                sender,
            })
        })
    }

    /// Passes a message to the runtime, unless it is an announcement.
    pub(crate) fn report_message(&mut self, group: GroupId, record: &Record) {
        if let Some(channel) = self.cx.channels.get(group)
            && !header::announces(&record.frame, &record.uid, &channel.name)
        {
            let (channel, entry) = (channel.name.clone(), record.entry.clone());
            self.cx.out.emit(Output::Message { channel, entry });
        }
    }

    /// Publishes a message of the server itself.
    pub(super) fn announce(&mut self, channel: &Name, frame: Frame) -> EntryId {
        let sender = Identity::of_node(SERVER_UID.into());
        let (_, origin, seq) = self.accept_published(channel, &sender, frame, None);
        EntryId::new(origin, seq)
    }

    /// Returns the position of the entry. The channel may exist only for this moment.
    pub(super) fn accept_published(
        &mut self,
        name: &Name,
        sender: &Identity,
        frame: Frame,
        upload: Option<&Upload>,
    ) -> Position {
        let cx = &mut self.cx;
        let private = &mut self.sessions.ext.private_channels;
        let group = private.get_or_create(cx, Some(sender.terms()), name);
        self.peering.links.join_upstream(cx, group); // Q3.4
        self.ext.bridges.want_once(group); // Q3.4
        let (uid, who) = (sender.uid.clone(), sender.who.clone());
        let sent = upload.map(|upload| upload.sent);
        let uploader = upload.and_then(|upload| {
            self.sessions
                .find_device(cx.channels.get(group)?, &uid, upload.device.as_ref()?)
        });
        let message = NewMessage {
            uid,
            frame,
            ext: Author { sent, who },
        };
        let accepted = cx.channels.update(group, |channel| {
            let counters = cx.ext.ext_counters(cx.now.unix);
            let accepted =
                channel.accept_own(message, cx.node_id, cx.now.unix, &cx.config, counters)?;
            // Feeds get the message even if the history does not admit it.
            let is_held = accepted.ext.readers.is_observed && channel.history.is_empty();
            channel.ext.holds += u32::from(is_held);
            Ok((accepted, channel.seq, channel.last_ts, is_held))
        });
        match accepted {
            Some(Ok((accepted, seq, ts, is_held))) => {
                let position = (ts, cx.node_id, seq);
                let sender = uploader.map_or(super::Sender::Caller, super::Sender::Uploader);
                self.distribute(group, accepted, Sender::Ext(sender));
                if is_held {
                    self.cx
                        .channels
                        .update(group, |channel| channel.ext.holds -= 1);
                }
                self.peering.links.check_interest(&mut self.cx, group);
                self.cx.arm_expiry();
                position
            }
            Some(Err(NewMessage { frame, .. })) => {
                self.take_new_node_id();
                self.accept_published(name, sender, frame, upload)
            }
            None => panic!("a channel exists when it was just created"),
        }
    }
}
