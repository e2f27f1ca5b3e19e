//! Checks that nobody reads or writes without a rule that allows it. It reads the fields of the
//! rules, and does not use the core's decisions.

use std::collections::BTreeMap;
use std::sync::Arc;

use mles_sansio::access::{Channels, Rights, Rule, Rules};
use mles_sansio::envelope::{self, Enveloped};
use mles_sansio::publish::{Caller, Identity, Rejection};
use mles_sansio::unstable::Item;
use mles_sansio::{ConnId, Event, Frame, Frames, GroupId, Input, Key, Name, Notice, Output};
use mles_sansio::{auth, header, push};

use super::Step;
use super::inputs::{KEYS, key, key_of_device};

/// The list of a feed that reads every channel that it may.
const ALL: &str = "*";

#[derive(Default)]
pub(super) struct Permissions {
    pub(super) rules: Option<Arc<Rules>>,
    /// The wall clock of the current step.
    unix: u64,
    /// Open connections, with the content of their header once it has arrived.
    conns: BTreeMap<ConnId, Option<User>>,
    groups: BTreeMap<ConnId, GroupId>,
}

#[derive(Clone, Debug)]
struct User {
    uid: Name,
    channel: Name,
    key: Option<Key>,
}

impl User {
    fn of_header(frame: &Frame) -> Option<Self> {
        let header = header::parse(frame).ok()?;
        let (uid, channel) = (header.uid, header.channel);
        // The hash of a feed has a zero byte after the uid (Z1.2).
        let hashed = [uid.to_string(), format!("{uid}\0")];
        let fits = |key: &Key| {
            let check = |uid| auth::check(uid, &channel, header.auth.as_ref(), Some(key));
            hashed.iter().any(|uid| check(uid).is_ok())
        };
        let key = KEYS.into_iter().filter_map(key).find(fits);
        Some(Self { uid, channel, key })
    }
}

impl Permissions {
    pub(super) fn check(&mut self, step: &Step, counter: Option<u64>) {
        // V8.3: the years from 2020 to 2099.
        let is_set = (1_577_836_800..4_102_444_800).contains(&(step.now.unix / 1_000_000));
        self.unix = counter.filter(|_| !is_set).unwrap_or(step.now.unix);
        if let Input::SetRules(rules) = &step.input {
            self.rules = Some(rules.clone());
        } else if let Input::Event(Event::Opened { conn, .. }) = step.input {
            self.conns.insert(conn, None);
        } else if let Input::Event(Event::Frame { conn, frame }) = &step.input
            && let Some(user @ None) = self.conns.get_mut(conn)
        {
            *user = User::of_header(frame);
        }
        for output in &step.outputs {
            self.follow_membership(output);
            self.check_output(&step.input, output);
        }
        for user in self.members(|_, _| true) {
            let has_any = self.allows(user, Rights::Read) || self.allows(user, Rights::Write);
            assert!(has_any, "A6.1: {user:?} is still a member");
        }
    }

    fn follow_membership(&mut self, output: &Output) {
        if let Output::Join { conn, group } = *output {
            self.groups.insert(conn, group);
        } else if let Output::Resume { conn, link: true } = output {
            // The rules do not apply to a peer.
            self.conns.remove(conn);
        } else if let Output::Leave { conn, .. }
        | Output::Close { conn, .. }
        | Output::Notice(Notice::Left { conn, .. }) = output
        {
            self.groups.remove(conn);
        }
    }

    fn check_output(&self, input: &Input, output: &Output) {
        if let Output::Broadcast {
            group,
            except,
            ref frames,
        } = *output
        {
            let sender = except.and_then(|conn| self.conns.get(&conn)?.as_ref());
            for user in self.members(|conn, it| it == group && Some(conn) != except) {
                let mut user = user.clone();
                if *user.channel == *ALL
                    && let Frames::One(frame) = frames
                    && let Some(Item::Message { channel, .. }) = Item::parse(frame)
                {
                    user.channel = channel;
                }
                assert!(self.allows(&user, Rights::Read), "A5.2: {user:?}");
                assert!(sender.is_none_or(|it| it.channel == user.channel), "M1.8");
            }
        } else if let Output::Send { conn, frames } = output {
            frames
                .iter()
                .for_each(|frame| self.check_frame(*conn, frame));
        } else if let Output::Replay { conn, frames } = output {
            frames
                .iter()
                .for_each(|frame| self.check_frame(*conn, frame));
            // One bare frame may be the mark of J2.7.
            let mut bare = frames
                .iter()
                .filter(|frame| !frame.payload.contains(&b'\n'));
            if let Some(Some(user)) = self.conns.get(conn).filter(|_| bare.nth(1).is_some()) {
                assert!(self.allows(user, Rights::Read), "A5.2: {user:?}");
            }
        } else if let Output::Push(push::Output::Notify(notification)) = output {
            let to = &notification.subscription;
            let (uid, channel, key) = (to.uid.clone(), to.channel.clone(), key_of_device(to));
            let user = User { uid, channel, key };
            assert!(self.allows(&user, Rights::Read), "N3.2: {user:?}");
        } else if let (Input::Publish { caller, .. }, Output::Published(result)) = (input, output) {
            self.check_caller(caller, Rights::Write, result.as_ref().map(|it| &it.sender));
        } else if let (Input::Identify { caller, needs }, Output::Identified(result)) =
            (input, output)
        {
            self.check_caller(caller, *needs, result.as_ref());
        }
    }

    /// A frame for one connection must not be an entry that the client may not read.
    fn check_frame(&self, conn: ConnId, frame: &Frame) {
        let Some(mut user) = self.conns.get(&conn).cloned().flatten() else {
            return;
        };
        if *user.channel == *ALL
            && let Some(Item::Message { channel, .. }) = Item::parse(frame)
        {
            user.channel = channel;
        }
        if let Some(Enveloped::Entry { .. }) = envelope::split(frame) {
            assert!(self.allows(&user, Rights::Read), "A5.2: {user:?}");
        }
    }

    /// A caller is admitted if and only if the rules allow it (Q2.1).
    fn check_caller(&self, caller: &Caller, needs: Rights, result: Result<&Identity, &Rejection>) {
        let is_allowed = |uid: &Name| {
            let (uid, channel, key) = (uid.clone(), caller.channel.clone(), caller.key.clone());
            self.allows(&User { uid, channel, key }, needs)
        };
        match result {
            Ok(identity) => assert!(is_allowed(&identity.uid), "Q2.1: {caller:?}"),
            Err(Rejection::Denied(refusal)) if refusal.retry_after.is_some() => {} // A8.4, A9.2
            Err(Rejection::Denied(refusal)) => {
                // A bound name can be a further reason for a refusal (A4.3).
                let mut rules = self.rules.iter().flat_map(|rules| rules.iter());
                let has_names = rules.any(|rule| rule.name.is_some());
                assert!(has_names || !is_allowed(&"".into()), "Q2.1: {refusal:?}");
            }
            Err(Rejection::ShuttingDown) => {}
        }
    }

    fn members(&self, filter: impl Fn(ConnId, GroupId) -> bool) -> impl Iterator<Item = &User> {
        let members = self.groups.iter();
        let members = members.filter(move |(conn, group)| filter(**conn, **group));
        members.filter_map(|(conn, _)| self.conns.get(conn)?.as_ref())
    }

    /// The nodes of these runs have no shared key, so everything is allowed before the first rules.
    fn allows(&self, user: &User, needs: Rights) -> bool {
        let Some(rules) = &self.rules else {
            return true;
        };
        let covers = |channels: &Channels| match channels {
            _ if *user.channel == *ALL => true,
            Channels::One(name) => *name == user.channel,
            Channels::Prefix(prefix) => user.channel.starts_with(&**prefix),
        };
        let applies = |rule: &&Rule| {
            (rule.key.is_none() || rule.key == user.key)
                && rule.channels.iter().any(covers)
                && rule.end.is_none_or(|end| self.unix < end)
                && rule.name.as_ref().is_none_or(|name| *name == user.uid)
        };
        let has = |may: fn(Rights) -> bool| {
            !may(needs) || rules.iter().filter(applies).any(|rule| may(rule.rights))
        };
        has(Rights::may_read) && has(Rights::may_write)
    }
}
