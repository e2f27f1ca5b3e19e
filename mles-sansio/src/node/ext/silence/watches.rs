//! The watched channels and their deadlines.
//!
//! Deadlines use the monotonic clock, so a jump of the date raises no alarm. A message only moves
//! its channel's deadline. The queue learns of that when the earlier deadline is due.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use super::text;
use crate::access::Channels;
use crate::api;
use crate::context::{Context, Deadline, Work};
use crate::feed::Scope;
use crate::silence::{Expectations, Input, Output, WATCHES_MAX, Watch};
use crate::types::limits::{BATCH, NUMBER_MAX};
use crate::types::{EntryId, GroupId, Instant, Name};

/// A message that was sent while the server was stopped is lost, so after a start, a sender gets its
/// whole interval. The node does not know how long it was stopped, so every restart can delay an
/// alarm by up to this limit.
const START_GRACE: Duration = Duration::from_secs(2 * 60 * 60);

/// A sender gets this long to reconnect after a change of links, unless its messages are more frequent.
const GRACE: Duration = Duration::from_secs(10 * 60);

/// Changes of links delay an alarm by at most this time.
const DELAY_MAX: Duration = Duration::from_secs(60 * 60);

/// The least time between two messages on the alarm channel.
const SPACING: Duration = Duration::from_millis(100);

const WARNING_INTERVAL: Duration = Duration::from_secs(60 * 60);

#[derive(Clone, Debug, Default)]
pub(crate) struct Watches {
    /// `None` without alarms, and before the first step.
    expectations: Option<Expectations>,
    by_name: BTreeMap<Name, Watched>,
    /// When to look at each channel that is not silent.
    queue: BTreeSet<(Instant, Name)>,
    /// The silent channels that a prefix has matched, by their last message. They make room for others.
    expendable: BTreeSet<(u64, Name)>,
    /// A timer is armed for this time.
    armed: Option<Instant>,
    next_message: Instant,
    next_warning: Instant,
    /// When a link last opened or ended.
    links_changed: Option<Instant>,
    /// The date at which a link last ended.
    link_lost: Option<u64>,
    /// Channels that were held or released. The node takes them.
    pub(crate) changed_channels: Vec<GroupId>,
}

#[derive(Clone, Debug)]
struct Watched {
    expected: Duration,
    /// A rule names it. Otherwise a prefix has matched it.
    is_exact: bool,
    state: State,
    /// See [`Watch::alarm`].
    alarm: Option<EntryId>,
    /// The time of its newest message.
    newest: Option<(u64, u64)>,
    deadline: Instant,
    /// Its key in the queue, unless it is silent.
    queued: Instant,
}

/// The times are those of the last message before the alarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum State {
    Fine,
    Silent(u64),
    /// The recovery is not published yet.
    Back(u64),
}

impl Watches {
    pub(crate) fn handle(&mut self, cx: &mut Context, input: Input) {
        match input {
            Input::Forget(name) => {
                if self.by_name.get(&name).is_some_and(|it| !it.is_exact) {
                    self.remove(cx, name);
                }
            }
        }
    }

    /// Whether the node's settings have expectations, and no step has started their watches.
    #[inline]
    pub(crate) fn awaits_start(&self, cx: &Context) -> bool {
        cx.config.expectations.is_some() && self.expectations.is_none()
    }

    pub(crate) fn start(&mut self, cx: &mut Context) {
        let Some(expectations) = cx.config.expectations.clone() else {
            return;
        };
        let watched = expectations.rules.iter().filter(|(_, it)| it.is_some());
        let scope = Scope::new(
            watched
                .map(|(it, _)| (it.clone(), Default::default()))
                .collect(),
        );
        self.expectations = Some(expectations);
        cx.channels.observe(GroupId::SILENCE, &scope);
        for name in scope.exact_names() {
            self.changed_channels.extend(cx.channels.id(name));
            self.add(cx, name);
        }
    }

    pub(crate) fn restore(&mut self, cx: &mut Context, watch: Watch) {
        let name = watch.channel;
        if name.is_empty() || !self.by_name.contains_key(&name) && !self.add(cx, &name) {
            return;
        }
        let since = watch.silent_since.map(|since| since.min(NUMBER_MAX));
        let (Some(since), Some(it)) = (since, self.by_name.get_mut(&name)) else {
            return;
        };
        if it.state == State::Fine {
            it.alarm = watch.alarm;
            let state = match it.newest.is_some_and(|(_, date)| date > since) {
                true => State::Back(since),
                false => State::Silent(since),
            };
            self.set_state(cx, &name, state);
        }
    }

    /// Starts a watch, unless no rule or no room allows that.
    fn add(&mut self, cx: &mut Context, name: &Name) -> bool {
        let rule = self.expectations.as_ref().and_then(|it| it.rule_for(name));
        let Some((pattern, Some(expected))) = rule else {
            return false;
        };
        let (expected, is_exact) = (*expected, matches!(pattern, Channels::One(_)));
        if self.by_name.len() >= WATCHES_MAX && !self.make_room(cx) {
            return false;
        }
        if !is_exact {
            self.changed_channels.push(cx.channels.hold(name));
        }
        let deadline = cx.now.mono + expected;
        let watched = Watched {
            expected,
            is_exact,
            state: State::Fine,
            alarm: None,
            newest: None,
            deadline,
            queued: deadline,
        };
        self.by_name.insert(name.clone(), watched);
        self.enqueue(cx, name, deadline);
        true
    }

    fn make_room(&mut self, cx: &mut Context) -> bool {
        if let Some((_, oldest)) = self.expendable.first().cloned() {
            self.remove(cx, oldest);
            return true;
        }
        if self.next_warning <= cx.now.mono {
            self.next_warning = cx.now.mono + WARNING_INTERVAL;
            emit(cx, Output::TooMany);
        }
        false
    }

    /// Ends the watch of a channel that a prefix has matched.
    fn remove(&mut self, cx: &mut Context, name: Name) {
        let Some(it) = self.by_name.remove(&name) else {
            return;
        };
        self.queue.remove(&(it.queued, name.clone()));
        match it.state {
            State::Silent(since) => _ = self.expendable.remove(&(since, name.clone())),
            State::Fine | State::Back(_) => {
                self.changed_channels.extend(cx.channels.release(&name))
            }
        }
        emit(cx, Output::Forgotten(name));
    }

    /// A channel that the rules may match has a message with this position and date. The message may be old.
    pub(crate) fn note_message(&mut self, cx: &mut Context, name: &Name, (ts, date): (u64, u64)) {
        if !self.by_name.contains_key(name) && self.add(cx, name) {
            emit(cx, Output::Watching(Watch::new(name.clone(), None)));
        }
        let Some(it) = self
            .by_name
            .get_mut(name)
            .filter(|it| it.newest < Some((ts, date)))
        else {
            return;
        };
        // The counter does not show how long the server was down.
        let is_of_run = ts > cx.ext.clock.started;
        let age = Duration::from_micros(match is_of_run {
            true => cx.ext.clock.counter().saturating_sub(ts),
            false => cx.now.unix.saturating_sub(date),
        });
        let left = it.expected.saturating_sub(age);
        it.deadline = match it.newest.replace((ts, date)) {
            None => cx.now.mono + left.max(it.expected.min(START_GRACE)),
            Some(_) => it.deadline.max(cx.now.mono + left),
        };
        let (deadline, is_early) = (it.deadline, it.deadline < it.queued);
        match it.state {
            State::Silent(since) if (is_of_run || date > since) && !left.is_zero() => {
                self.set_state(cx, name, State::Back(since));
            }
            State::Fine if is_early => self.enqueue(cx, name, deadline),
            State::Fine | State::Silent(_) | State::Back(_) => {}
        }
    }

    /// Senders may have to reconnect, or their messages may have to take another path.
    pub(crate) fn note_link_change(&mut self, cx: &Context, is_lost: bool) {
        if self.expectations.is_some() {
            self.links_changed = Some(cx.now.mono);
            self.link_lost = is_lost.then_some(cx.now.unix).or(self.link_lost);
        }
    }

    /// When the alarm of a channel is due.
    fn due(&self, it: &Watched) -> Instant {
        let settled = self.links_changed.map(|at| at + it.expected.min(GRACE));
        settled.map_or(it.deadline, |at| {
            at.clamp(it.deadline, it.deadline + DELAY_MAX)
        })
    }

    /// Returns the alarm channel, and the new state of a watch with its report, if one is due.
    pub(crate) fn take_due(&mut self, cx: &mut Context) -> Option<(Name, (Watch, text::Report))> {
        let now = cx.now.mono;
        self.armed.take_if(|at| *at <= now);
        let mut message = None;
        for _ in 0..BATCH {
            let first = self.queue.first().filter(|(at, _)| *at <= now);
            let Some((_, name)) = first.filter(|_| self.next_message <= now).cloned() else {
                break;
            };
            message = self.examine(cx, &name);
            if message.is_some() {
                self.next_message = now + SPACING;
            }
        }
        self.arm(cx);
        Some((self.expectations.as_ref()?.alarm_channel.clone(), message?))
    }

    fn examine(&mut self, cx: &mut Context, name: &Name) -> Option<(Watch, text::Report)> {
        let it = &self.by_name[name];
        let (silent_since, frame) = match it.state {
            State::Back(since) => (None, text::recovery(name, since, it.alarm)),
            State::Fine | State::Silent(_) if self.due(it) > cx.now.mono => {
                self.enqueue(cx, name, self.due(it));
                return None;
            }
            State::Fine | State::Silent(_) => {
                let began = cx
                    .now
                    .unix
                    .saturating_sub(crate::types::micros(it.expected));
                let since = it.newest.map_or(began.min(NUMBER_MAX), |(_, date)| date);
                let lost = self.link_lost.filter(|lost| *lost >= since);
                (Some(since), text::alarm(name, since, it.expected, lost))
            }
        };
        self.set_state(cx, name, silent_since.map_or(State::Fine, State::Silent));
        Some((Watch::new(name.clone(), silent_since), frame))
    }

    /// The report of [`take_due`](Self::take_due) is published, as a version of the alert with this id.
    pub(crate) fn note_report(&mut self, cx: &mut Context, mut watch: Watch, alert: EntryId) {
        watch.alarm = watch.silent_since.and(Some(alert));
        if let Some(watched) = self.by_name.get_mut(&watch.channel) {
            watched.alarm = watch.alarm;
        }
        emit(cx, Output::Watching(watch));
    }

    /// A channel that a prefix has matched is held unless it is silent, so a dead one can expire.
    fn set_state(&mut self, cx: &mut Context, name: &Name, state: State) {
        let Some(it) = self.by_name.get_mut(name) else {
            return;
        };
        let (former, deadline) = (core::mem::replace(&mut it.state, state), it.deadline);
        self.queue.remove(&(it.queued, name.clone()));
        match (former, state) {
            _ if it.is_exact => {}
            (State::Silent(since), _) => {
                self.expendable.remove(&(since, name.clone()));
                self.changed_channels.push(cx.channels.hold(name));
            }
            (_, State::Silent(since)) => {
                self.expendable.insert((since, name.clone()));
                self.changed_channels.extend(cx.channels.release(name));
            }
            (State::Fine | State::Back(_), State::Fine | State::Back(_)) => {}
        }
        match state {
            State::Fine => self.enqueue(cx, name, deadline),
            State::Back(_) => self.enqueue(cx, name, cx.now.mono),
            State::Silent(_) => {}
        }
    }

    fn enqueue(&mut self, cx: &mut Context, name: &Name, at: Instant) {
        if let Some(it) = self.by_name.get_mut(name) {
            let former = core::mem::replace(&mut it.queued, at);
            self.queue.remove(&(former, name.clone()));
            self.queue.insert((at, name.clone()));
            self.arm(cx);
        }
    }

    /// The timer is shared with other work, so it is never disarmed. An early timeout does no harm.
    fn arm(&mut self, cx: &mut Context) {
        let next = self.queue.first().map(|(at, _)| self.next_message.max(*at));
        if let Some(at) = next.filter(|at| self.armed.is_none_or(|armed| *at < armed)) {
            self.armed = Some(at);
            cx.out.timers.arm(at, Deadline::Work(Work::Silence));
        }
    }

    /// Hashes the state, with deadlines relative to `now`.
    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        (&self.expectations, self.next_message.micros_since(now)).hash(state);
        let links_changed = self.links_changed.map(|at| now.micros_since(at));
        (links_changed, self.link_lost).hash(state);
        for (name, it) in &self.by_name {
            (name, it.state, it.newest, it.deadline.micros_since(now)).hash(state);
        }
    }
}

fn emit(cx: &mut Context, output: Output) {
    cx.out.emit(api::Output::Silence(output));
}
