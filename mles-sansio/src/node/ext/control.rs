//! The operator's requests, and the limits for clients without a session (spec: A8, A9).

use core::time::Duration;

use crate::access::{Denial, Refusal, Rights};
use crate::api::Output;
use crate::context::ConnEvent;
use crate::control::buckets::Account;
use crate::control::{self, ChannelInfo, Filter, Input, SessionInfo};
use crate::node::Node;
use crate::publish::{Caller, Identity};
use crate::types::{ConnId, Frame, GroupId, Name, Now};

impl Node {
    pub(crate) fn handle_control(&mut self, input: Input) {
        let (now, cx) = (self.cx.now.mono, &mut self.cx);
        let answer = match input {
            Input::Kick(filter, duration) => {
                if duration.is_zero() || cx.ext.blocks.add(now, &filter, duration) {
                    let (count, effects) = self.sessions.kick(cx, &filter);
                    effects.into_iter().for_each(|effect| self.apply(effect));
                    control::Output::Kicked(count)
                } else {
                    control::Output::TooManyBlocks
                }
            }
            Input::Admit(conn, rights) => {
                let effect = self.sessions.host_admits(cx, conn, rights);
                return effect.into_iter().for_each(|effect| self.apply(effect));
            }
            Input::Refuse(conn, reason) => {
                let effect = self.sessions.host_refuses(cx, conn, Some(&reason));
                return effect.into_iter().for_each(|effect| self.apply(effect));
            }
            Input::TryAgain(conn) => {
                let effect = self.sessions.host_refuses(cx, conn, None);
                return effect.into_iter().for_each(|effect| self.apply(effect));
            }
            Input::RefuseMessage(conn, frame, _)
                if self.sessions.sender(conn, &frame).is_none() =>
            {
                return self.route(conn, ConnEvent::Frame(frame));
            }
            Input::RefuseMessage(conn, frame, reason) => {
                let effect = self.sessions.refuse_message(cx, conn, &frame, &reason);
                return effect.into_iter().for_each(|effect| self.apply(effect));
            }
            Input::Send(conn, uid, frame) => {
                control::Output::Sent(self.sessions.send_direct(cx, conn, uid, frame))
            }
            Input::Lift(filter) => control::Output::Lifted(cx.ext.blocks.lift(now, &filter)),
            Input::Announce(channel, frame) => {
                let is_possible = !cx.shutting_down && !channel.is_empty();
                control::Output::Announced(is_possible.then(|| self.announce(&channel, frame)))
            }
        };
        self.cx.out.emit(Output::Control(answer));
    }

    /// The uid and the channel under which the node would accept this frame of a connection as a
    /// message. `None` if it would not, for example because the frame is a header.
    #[must_use]
    pub fn sender(&self, conn: ConnId, frame: &Frame) -> Option<(&Name, &Name)> {
        let (uid, group) = self.sessions.sender(conn, frame)?;
        Some((uid, &self.cx.channels.get(group)?.name))
    }

    /// Refuses a caller that is blocked, or that wants to send above one of its limits.
    pub(super) fn check_limits(
        &self,
        now: Now,
        caller: &Caller,
        identity: &Identity,
        needs: Rights,
    ) -> Result<(), Refusal> {
        if caller.is_host {
            return Ok(());
        }
        let (now, who) = (now.mono, identity.who.as_deref());
        let (client, private) = (identity.terms(), &self.sessions.ext.private_channels);
        if needs == Rights::Write && private.refuses(&self.cx, client, &caller.channel) {
            return Err(Refusal::new(Denial::TooManyChannels, identity.who.clone())); // Y3.3
        }
        let names = (&*identity.uid, &*caller.channel);
        let blocked = self.cx.ext.blocks.remaining(now, who, names, caller.source);
        let limited = || {
            let account = self.account_of(caller, identity);
            let account = account.filter(|_| needs == Rights::Write)?;
            let ready_at = match caller.has_waited {
                true => self.cx.ext.buckets.bytes_ready_at(now, &account)?,
                false => self.cx.ext.buckets.ready_at(now, &account)?,
            };
            Some((Denial::RateExceeded, ready_at.since(now))) // A8.4
        };
        match blocked.map(|it| (Denial::Blocked, it)).or_else(limited) {
            None => Ok(()),
            Some((denial, wait)) => Err(Refusal {
                retry_after: Some(wait),
                ..Refusal::new(denial, identity.who.clone())
            }),
        }
    }

    /// Notes that a caller is at its rate. A caller that can wait pays now, so that later ones wait longer (A8.4).
    pub(super) fn slow_down(
        &mut self,
        caller: &Caller,
        identity: &Identity,
        wait: Duration,
    ) -> Denial {
        let Some(account) = self.account_of(caller, identity) else {
            return Denial::RateExceeded;
        };
        let (cx, who) = (&mut self.cx, identity.who.as_ref());
        let times = (cx.now.mono, cx.now.mono + wait);
        let report = cx
            .ext
            .buckets
            .note_wait(times, &account, who, caller.source);
        cx.out.queue.extend(report.map(Output::Control));

        if wait > caller.patience {
            return Denial::RateExceeded;
        }
        let messages = u64::from(!caller.has_waited);
        cx.ext.buckets.charge(cx.now.mono, &account, messages, 0);
        Denial::Queued
    }

    pub(super) fn account_of(&self, caller: &Caller, identity: &Identity) -> Option<Account> {
        let key = identity.key.as_ref();
        let account = self
            .cx
            .ext
            .buckets
            .account(&identity.terms, key, caller.source);
        account.filter(|_| !caller.is_host)
    }
}

/// # Lists for the operator
///
/// A long list takes time. Take a part of it, let the node make other steps, and continue after the
/// last item.
impl Node {
    /// The sessions in the order of their connections.
    pub fn sessions_after(
        &self,
        now: Now,
        last: Option<ConnId>,
    ) -> impl Iterator<Item = SessionInfo> {
        self.sessions.list(&self.cx, now.mono, last)
    }

    /// The channels in memory, in the order of their ids. Each item costs a pass over its window.
    pub fn channels_after(&self, last: Option<GroupId>) -> impl Iterator<Item = ChannelInfo> {
        let channels = self.cx.channels.iter_from(last.unwrap_or(GroupId(0)));
        let later = channels.filter(move |(group, _)| Some(*group) != last);
        later.map(|(group, channel)| {
            let lengths = channel.history.messages().map(|it| it.frame.payload.len());
            let add = |(count, sum), length| (count + 1, sum + length as u64);
            let (messages, bytes) = lengths.fold((0, 0), add);
            ChannelInfo {
                group,
                name: channel.name.clone(),
                sessions: channel.members.len() as u64,
                messages,
                bytes,
            }
        })
    }

    /// The current blocks, each with its remaining time.
    pub fn blocks(&self, now: Now) -> impl Iterator<Item = (&Filter, Duration)> {
        self.cx.ext.blocks.iter(now.mono)
    }
}
