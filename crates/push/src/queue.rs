//! The notifications that wait to be sent: one at most for each subscription, which bounds their number.

use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;
use mles_sansio::Name;
use mles_sansio::push::{Notification, Subscription};

/// A notification on its way.
#[derive(Debug)]
pub(crate) struct Job {
    pub(crate) subscription: Arc<Subscription>,
    pub(crate) uid: Name,
    pub(crate) text: Option<String>,
    pub(crate) count: u64,
    /// Failed attempts so far.
    pub(crate) failures: u32,
}

impl From<&Notification> for Job {
    fn from(notification: &Notification) -> Self {
        Self {
            subscription: notification.subscription.clone(),
            uid: notification.latest.uid.clone(),
            text: notification.latest.text.clone(),
            count: notification.count,
            failures: 0,
        }
    }
}

/// The endpoint and the channel.
pub(crate) type Id = (Name, Name);

pub(crate) fn id(subscription: &Subscription) -> Id {
    (subscription.endpoint.clone(), subscription.channel.clone())
}

/// When a job is due, and a number that keeps the order of arrival.
type Turn = (Instant, u64);

#[derive(Debug, Default)]
pub(crate) struct Queue {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    jobs: BTreeMap<Turn, Job>,
    turns: BTreeMap<Id, Turn>,
    arrivals: u64,
    /// The job that is being sent, unless it has become obsolete since.
    current: Option<Id>,
}

impl Queue {
    /// Adds a job. It takes the turn of one that waits for the same subscription, which may be a retry.
    pub(crate) fn add(&self, job: Job, now: Instant) {
        let mut state = lock(&self.state);
        let turn = state.remove(&id(&job.subscription));
        self.insert(&mut state, job, turn.map_or(now, |(at, _)| at));
    }

    /// Puts the job from [`take`](Self::take) back. If a newer one has come, that one waits until `at` in its place.
    pub(crate) fn retry(&self, job: Job, at: Instant) {
        let mut state = lock(&self.state);
        let is_current = state.current.take().is_some();
        let turn = state.turns.remove(&id(&job.subscription));
        let newer = turn.and_then(|turn| state.jobs.remove(&turn));
        if let Some(job) = newer.or(is_current.then_some(job)) {
            self.insert(&mut state, job, at);
        }
    }

    pub(crate) fn cancel(&self, subscription: &Subscription) {
        lock(&self.state).remove(&id(subscription));
    }

    /// Waits until a job is due.
    pub(crate) fn take(&self) -> Job {
        let mut state = lock(&self.state);
        loop {
            let next = state.jobs.keys().next();
            let wait = next.map_or(Duration::MAX, |(at, _)| *at - Instant::now());
            if wait.is_zero()
                && let Some(job) = state.pop()
            {
                state.current = Some(id(&job.subscription));
                return job;
            }
            let woken = self.changed.wait_timeout(state, wait);
            state = woken.unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    fn insert(&self, state: &mut State, job: Job, at: Instant) {
        state.arrivals += 1;
        let turn = (at, state.arrivals);
        state.turns.insert(id(&job.subscription), turn);
        state.jobs.insert(turn, job);
        self.changed.notify_one();
    }
}

impl State {
    fn pop(&mut self) -> Option<Job> {
        let (_, job) = self.jobs.pop_first()?;
        self.turns.remove(&id(&job.subscription));
        Some(job)
    }

    fn remove(&mut self, id: &Id) -> Option<Turn> {
        self.current.take_if(|current| current == id);
        let turn = self.turns.remove(id)?;
        self.jobs.remove(&turn);
        Some(turn)
    }
}
