//! Feeds: watchers of many channels (spec: Z1, Z2.5).
//!
//! Feeds with the same scope share one group, which observes the channels of that scope.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

use crate::access::{Denial, Original, Refusal, Rules, Sight};
use crate::api::{CloseReason, Notice, Output};
use crate::context::Context;
use crate::ext::wire::replay::GAP_NOTICE;
use crate::feed::{self, List, NamesState, Scope};
use crate::history::IdRange;
use crate::history::stamps::Stamps;
use crate::session::{DeliveryState, Effect, Joiner, Session, Sessions};
use crate::types::{ConnId, Frame, GroupId, Name, Now, Source, Violation};
use crate::wire::auth::{self, Auth};

/// Limit on the scopes with a prefix, each of which is compared with every new channel (Z1.5).
const PREFIX_GROUPS_MAX: usize = 256;

/// Limit on the exact names in all scopes, each of which may keep an empty channel (Z1.5).
const EXACT_NAMES_MAX: usize = 20_000;

/// A scope with this many exact names is always admitted, so that long lists cannot lock out others.
const FEW_NAMES: usize = 4;

/// What only the session of a feed has.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Feed {
    /// As the client has written it.
    pub(super) list: Name,
    pub(super) scope: Scope,
    /// The date at its start.
    pub(super) opened: u64,
    pub(super) has_waited: bool,
    /// Whether the node has all channels of its prefixes.
    pub(super) names: NamesState,
    /// The channels whose history it still waits for.
    awaited: Vec<GroupId>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Feeds {
    groups: BTreeMap<Scope, Group>,
    created_groups: u64,
    prefix_groups: usize,
    exact_names: usize,
    /// The feeds that wait for the upstream's history. Some may have stopped waiting.
    waiting: BTreeSet<ConnId>,
    /// The feeds that read the archive, and so get no broadcasts yet.
    pub(super) catching_up: BTreeSet<ConnId>,
    /// The replays with their sizes in bytes, oldest first. Some may have ended.
    pub(super) replays: VecDeque<(ConnId, u64)>,
}

#[derive(Clone, Debug)]
struct Group {
    id: GroupId,
    members: u64,
}

impl Feeds {
    fn has_room_for(&self, scope: &Scope) -> bool {
        let names = scope.exact_names().count();
        let has_room = (!scope.has_prefix() || self.prefix_groups < PREFIX_GROUPS_MAX)
            && (names <= FEW_NAMES || self.exact_names + names <= EXACT_NAMES_MAX);
        has_room || self.groups.contains_key(scope) // Z1.5
    }

    fn join(&mut self, cx: &mut Context, scope: &Scope) -> GroupId {
        let group = self.groups.entry(scope.clone()).or_insert_with(|| {
            self.created_groups += 1;
            self.prefix_groups += usize::from(scope.has_prefix());
            self.exact_names += scope.exact_names().count();
            let id = GroupId::of_feeds(self.created_groups);
            cx.channels.observe(id, scope);
            Group { id, members: 0 }
        });
        group.members += 1;
        group.id
    }

    /// Returns the channels that the group has held, if this was its last member.
    fn leave(&mut self, cx: &mut Context, scope: &Scope) -> Option<Vec<GroupId>> {
        let group = self.groups.get_mut(scope)?;
        group.members -= 1;
        if group.members > 0 {
            return None;
        }
        let group = self.groups.remove(scope)?;
        self.prefix_groups -= usize::from(scope.has_prefix());
        self.exact_names -= scope.exact_names().count();
        Some(cx.channels.stop_observing(group.id, scope))
    }
}

impl Joiner {
    pub(crate) fn ext_is_feed(&self) -> bool {
        self.ext.extensions.feed.is_some()
    }

    pub(crate) fn scope(&self) -> Scope {
        let request = self.ext.extensions.feed.as_ref();
        request.map(|it| it.scope.clone()).unwrap_or_default()
    }
}

impl Sessions {
    pub(crate) fn handle_feed_header(
        &mut self,
        cx: &mut Context,
        joiner: Joiner,
        auth: Option<Auth>,
    ) -> Option<Effect> {
        if self.ext.access.rules.is_none() {
            return self.check_feed_header(cx, None, joiner, auth);
        }
        self.await_check(joiner, auth);
        None
    }

    pub(super) fn check_feed_header(
        &mut self,
        cx: &mut Context,
        rules: Option<&Rules>,
        mut joiner: Joiner,
        auth: Option<Auth>,
    ) -> Option<Effect> {
        let (conn, uid, auth) = (
            joiner.conn,
            crate::feed::feed_uid(&joiner.uid),
            auth.as_ref(),
        );
        let Ok(list) = List::parse(&joiner.channel) else {
            return self.close_for_violation(cx, conn, Violation::HeaderBadName); // Z1.1
        };
        let key = match rules {
            Some(rules) => rules.find_key(&uid, &joiner.channel, auth),
            None => auth::check(&uid, &joiner.channel, auth, cx.config.key.as_ref()).map(|()| None),
        };
        let key = match key {
            Ok(key) => key,
            Err(violation) => return self.close_for_violation(cx, conn, violation),
        };
        let scope = match rules {
            Some(rules) => rules
                .decide_feed(key, &joiner.uid, &list, cx.now.unix)
                .map(|it| {
                    let (grant, scope) = it;
                    joiner.ext.permit = Some(self.ext.access.permit(key.cloned(), grant));
                    scope
                }),
            None => Scope::without_rules(&list).map_err(|denial| Refusal::new(denial, None)),
        };
        let who = joiner.who();
        let client = (who.as_ref(), &*joiner.uid, joiner.ext.source);
        let checked =
            scope.and_then(|it| self.check_feed_limits(cx, cx.now, client, &it).map(|()| it));
        match (checked, &mut joiner.ext.extensions.feed) {
            (Err(Refusal { denial, who, .. }), _) => self.deny(cx, conn, denial, who),
            (Ok(scope), Some(request)) => {
                request.scope = scope;
                Some(Effect::Join(joiner))
            }
            (Ok(_), None) => panic!("a feed has its request"),
        }
    }

    /// Refuses a feed that is blocked, or for which the node has no room.
    pub(crate) fn check_feed_limits(
        &self,
        cx: &Context,
        now: Now,
        (who, uid, source): (Option<&Name>, &str, Source),
        scope: &Scope,
    ) -> Result<(), Refusal> {
        let blocks = cx.ext.blocks.iter(now.mono);
        let applying =
            blocks.filter(|(it, _)| it.matches_feed(who.map(|it| &**it), uid, scope, source));
        let retry_after = applying.map(|(_, remaining)| remaining).max();
        let denial = match retry_after {
            Some(_) => Denial::Blocked, // A9.2
            None if self.ext.feeds.has_room_for(scope) => return Ok(()),
            None => Denial::TooManyFeeds,
        };
        Err(Refusal {
            retry_after,
            ..Refusal::new(denial, who.cloned())
        })
    }

    /// Adds a feed to the group of its scope. Returns the group and the channels with exact names,
    /// which now exist.
    pub(crate) fn group_feed(
        &mut self,
        cx: &mut Context,
        scope: &Scope,
    ) -> (GroupId, Vec<GroupId>) {
        let group = self.ext.feeds.join(cx, scope);
        let exact = scope.exact_names().filter_map(|name| cx.channels.id(name));
        (group, exact.collect())
    }

    /// Opens a feed. Its replay starts when the channels in `awaited` have their history.
    pub(crate) fn open_feed(
        &mut self,
        cx: &mut Context,
        group: GroupId,
        mut joiner: Joiner,
        (awaited, state): (Vec<GroupId>, NamesState),
    ) {
        let conn = joiner.conn;
        let waits = !awaited.is_empty() || state == NamesState::Pending; // Z5.6
        let feed = Feed {
            names: state,
            has_waited: waits,
            scope: joiner.scope(),
            list: joiner.channel.clone(),
            opened: cx.ext.clock.counter(),
            awaited,
        };
        let mut session = Session::new(cx, group, &mut joiner);
        (session.ext.is_watcher, session.ext.feed) = (true, Some(Box::new(feed)));
        self.ext.feeds.waiting.extend(waits.then_some(conn));
        self.admit(cx, (conn, session), waits, 0, joiner.ext.extensions);
    }

    /// Starts the replays of the feeds whose channels all have their history now.
    pub(crate) fn release_feeds(
        &mut self,
        cx: &mut Context,
        names: NamesState,
        is_synced: impl Fn(GroupId) -> bool,
    ) {
        for conn in core::mem::take(&mut self.ext.feeds.waiting) {
            let session = self.session_mut(conn);
            let session =
                session.filter(|it| matches!(it.delivery, DeliveryState::AwaitHistory(_)));
            let Some(feed) = session.and_then(|it| it.ext.feed.as_mut()) else {
                continue;
            };
            while feed.awaited.pop_if(|group| is_synced(*group)).is_some() {}
            if feed.names == NamesState::Pending {
                feed.names = names;
            }
            let is_ready = feed.awaited.is_empty() && feed.names != NamesState::Pending;
            // Beyond the limit on work, a later event or the feed's timer ends the wait.
            if is_ready && !self.has_replayed_enough() {
                self.end_wait(cx, conn); // Z2.5
            } else {
                self.ext.feeds.waiting.insert(conn);
            }
        }
    }

    /// Applies new rules to a feed.
    pub(super) fn check_feed_again(
        &mut self,
        cx: &mut Context,
        rules: &Rules,
        conn: ConnId,
    ) -> Option<Effect> {
        let session = self.session(conn)?;
        let (feed, permit) = (session.ext.feed.as_ref()?, session.ext.permit.as_ref());
        let key = permit.map_or(&cx.config.key, |it| &it.key).clone();
        let (list, who) = (
            List::parse(&feed.list).ok()?,
            permit.map(|it| it.who().clone()),
        );
        match rules.decide_feed(key.as_ref(), &session.uid, &list, cx.now.unix) {
            // Z1.4
            Ok((_, scope)) if scope != feed.scope => self.close(cx, conn, CloseReason::Restarting),
            Ok((grant, _)) => {
                let permit = self.ext.access.permit(key, grant);
                self.session_mut(conn)?.ext.permit = Some(permit);
                None
            }
            Err(_) if key.is_some_and(|key| !rules.has_key(&key)) => {
                self.deny(cx, conn, Denial::Withdrawn, who)
            }
            Err(refusal) => self.deny(cx, conn, refusal.denial, who),
        }
    }

    pub(crate) fn ext_end_feed(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        session: Session,
    ) -> Option<Effect> {
        let (uid, feed) = (session.uid.clone(), session.ext.feed?);
        let channel = feed.list;
        cx.out.notice(Notice::Left { conn, uid, channel });
        self.ext.feeds.waiting.remove(&conn);
        self.ext.feeds.catching_up.remove(&conn);
        self.ext.feeds.leave(cx, &feed.scope).map(Effect::Ext)
    }

    pub(crate) fn feed(&self, conn: ConnId) -> Option<&Feed> {
        self.session(conn)?.ext.feed.as_deref()
    }

    #[cfg(debug_assertions)]
    pub(crate) fn feed_count(&self) -> u64 {
        self.ext.feeds.groups.values().map(|it| it.members).sum()
    }
}

/// Broadcasts a frame to the feeds of a channel that may read a message with this position and date. `compose`
/// gets the channel's name, and is called once at most.
pub(crate) fn send_to_feeds(
    cx: &mut Context,
    group: GroupId,
    time: (u64, u64),
    original: Option<Original>,
    compose: impl Fn(&Stamps, &str) -> Frame,
) {
    let Some(channel) = cx.channels.get(group) else {
        return;
    };
    let mut frame = None;
    for feeds in channel.feeds(time) {
        let frame = match feeds.from.sight(original) {
            Sight::Visible => frame
                .get_or_insert_with(|| compose(&cx.ext.stamps, &channel.name))
                .clone(),
            Sight::Hidden => continue,
            Sight::Unknown => Frame::text(GAP_NOTICE), // V11.3
        };
        cx.out.emit(Output::Broadcast {
            group: feeds.id,
            except: None,
            frames: frame.into(),
        });
    }
}

/// The channel need not exist: the node forgets it together with its last message.
pub(crate) fn report_deletion_to_feeds(cx: &mut Context, channel: &str, range: IdRange) {
    send_by_name(cx, channel, u64::MAX, &feed::deletion(channel, range));
}

/// Messages up to this time will never arrive (Z2.4).
pub(crate) fn report_gap_to_feeds(cx: &mut Context, channel: &str, ts: u64) {
    send_by_name(cx, channel, ts, &Frame::text(GAP_NOTICE));
}

fn send_by_name(cx: &mut Context, channel: &str, ts: u64, frame: &Frame) {
    for group in cx.channels.feeds_of(channel, ts) {
        let (except, frames) = (None, frame.clone().into());
        cx.out.emit(Output::Broadcast {
            group,
            except,
            frames,
        });
    }
}
