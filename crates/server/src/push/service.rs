//! Passes the node's outputs to the threads of push.

use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use mles_common::io::thread::{SERVICE, spawn};
use mles_sansio::history::Deletion;
use mles_sansio::push::{Cause, Input, Notification, Output, Services, Subscription};

use super::Setup;
use super::contact::contact;
use super::log::Log;
use super::opening::Files;
use super::queue::{Content, Job, Queue, id};
use super::sender::Sender;
use super::store::alarms::WaitingAlarm;
use crate::Node;
use crate::base::inbox::Inbox;
use crate::base::problem::Code;
use crate::base::start_problems::StartProblems;

/// The node's end of push.
#[derive(Debug)]
pub(crate) struct Push {
    queue: Arc<Queue>,
    files: Files,
    pub(crate) log: Arc<Log>,
    /// When the server gives up on the last notifications. It is set when the server stops.
    deadline: OnceLock<Instant>,
}

impl Push {
    /// Opens the files in the data directory, and starts the threads, which send their inputs to `inbox`. Also returns
    /// the input that gives the node its subscriptions.
    pub(crate) fn start(
        setup: Setup,
        inbox: &Inbox,
        problems: &StartProblems,
    ) -> Option<(Self, Input)> {
        let push = problems.optional(Code::PushOff, Self::open(&setup, inbox))?;
        if let Some(path) = &push.files.lost_key {
            let why = format!(
                "'{}' was missing; restore it from a backup and restart the server, or ask all users to open the chat \
                 page again",
                path.display()
            );
            problems.add(Code::PushKeyLost, &why);
        }

        let store = &push.files.store;
        let enable = Input::Enable {
            services: Services::new(setup.services),
            server_id: store.server_id,
            stored: store.subscriptions(),
        };
        Some((push, enable))
    }

    fn open(setup: &Setup, inbox: &Inbox) -> Result<Self, String> {
        let (files, key) = Files::open(setup)?;
        let public_key = key.public();
        let push = Self {
            queue: Arc::default(),
            files,
            log: Arc::default(),
            deadline: OnceLock::new(),
        };

        let no_thread = |error| format!("cannot start a thread: {error}");
        let store = push.files.store.clone();
        let log = push.log.clone();
        // Every end of a subscription causes a write, at most once a second.
        spawn("push-file", SERVICE, move || store.run(|| log.flush())).map_err(no_thread)?;

        let contact = contact(setup.acme.as_ref(), &setup.host_names, setup.is_self_signed);
        let counters = setup.counters.clone();
        let sender = Sender::new(
            key,
            contact,
            push.queue.clone(),
            counters,
            setup.health.clone(),
        );
        let store = push.files.store.clone();
        let inbox = inbox.clone();
        spawn("push", SERVICE, move || sender.run(&inbox, &store)).map_err(no_thread)?;

        setup.counters.is_on.store(true, Ordering::Relaxed);
        let services = Services::new(setup.services.clone());
        setup.health.offer_push(public_key, &services.patterns());
        Ok(push)
    }

    /// Passes the outputs of one step to the threads.
    pub(crate) fn apply(&self, outputs: &[Output]) {
        if outputs.is_empty() {
            return;
        }
        let store = &self.files.store;
        self.log.note(outputs);
        let send = |job| self.queue.add(job, Instant::now());
        for output in outputs {
            match output {
                Output::Subscribed(it) | Output::Resumed(it) => {
                    self.queue.cancel(&it.subscription);
                    store.insert(it);
                }
                Output::Dormant(it, _) => {
                    self.cancel_all(&it.subscription);
                    store.insert(it);
                }
                Output::Renewed(it) => {
                    self.queue.cancel_warning(&it.subscription);
                    store.insert(it);
                }
                Output::Expiring(it) => {
                    send(Job::new(&it.subscription, Content::Expiring));
                    store.insert(it);
                }
                Output::Ended(it, cause) => {
                    self.remove(it);
                    if *cause == Cause::Limit {
                        send(Job::new(it, Content::Ended)); // N3.5
                    }
                }
                Output::Notify(notification) => self.notify(notification),
                Output::UnknownService(_) | _ => {}
            }
        }
    }

    fn notify(&self, notification: &Notification) {
        let job = Job::from(notification);
        if let Some(alarm) = job.alarm() {
            let uid = notification.latest.uid.clone();
            let replaced = self
                .files
                .store
                .add_alarm(&job.subscription, WaitingAlarm { uid, alarm });
            // The queue itself replaces a job in the same slot.
            for earlier in replaced
                .iter()
                .filter(|earlier| earlier.alarm.slot != alarm.slot)
            {
                self.queue
                    .cancel_alarm(&job.subscription, earlier.alarm.slot);
            }
        }
        self.queue.add(job, Instant::now());
    }

    /// Queues the alarms of the previous run. Call it when the node has checked the stored subscriptions (N2.5).
    pub(crate) fn resume_alarms(&self, node: &Node) {
        let store = &self.files.store;
        for (subscription, WaitingAlarm { uid, alarm }) in store.alarms() {
            if node.deletion_of(&subscription.channel, alarm.id).is_some() {
                store.remove_alarms(&id(&subscription), |message| message == alarm.id);
                continue;
            }

            let preview = node.internals().preview(&subscription.channel, alarm.id);
            let content = Content::Message {
                uid,
                text: preview.as_ref().and_then(|preview| preview.text.clone()),
                title: preview.as_ref().and_then(|preview| preview.title.clone()),
                count: 1,
                is_follow_up: false,
                alarm: Some(alarm),
            };
            self.queue
                .add(Job::new(&subscription, content), Instant::now());
        }
    }

    fn cancel_all(&self, subscription: &Subscription) {
        self.queue.cancel_all(subscription);
        self.files.store.remove_alarms(&id(subscription), |_| true);
    }

    /// Keeps the text of a deleted message out of the notifications that wait for a push service.
    pub(crate) fn delete(&self, deletion: &Deletion) {
        self.queue.delete(&deletion.channel, deletion.range);
        self.files.store.delete_alarms(deletion);
    }

    pub(crate) fn remove(&self, subscription: &Subscription) {
        self.cancel_all(subscription);
        self.files.store.remove(subscription);
    }

    /// Begins to send all notifications that wait, including retries (N2.5). Call it after the node
    /// has handled `Event::Shutdown`. Returns the time until which [`Push::finish`] waits.
    pub(crate) fn begin_shutdown(&self) -> Instant {
        *self.deadline.get_or_init(|| {
            let now = Instant::now();
            self.queue.hurry(now);
            now + LAST_SENDS
        })
    }

    /// Whether [`begin_shutdown`](Self::begin_shutdown) has been called.
    #[must_use]
    pub(crate) fn is_shutting_down(&self) -> bool {
        self.deadline.get().is_some()
    }

    /// Writes the subscriptions, and waits for the last notifications until 2 s after the shutdown
    /// began. The log says how many notifications are lost. `unread` are the inputs that the node has not handled.
    pub(crate) fn finish(&self, unread: Vec<Input>) {
        let store = &self.files.store;
        for input in unread {
            if let Input::Delivered(subscription) = input {
                store.renew(&subscription);
            }
        }
        let deadline = self.begin_shutdown();
        self.log.flush();
        // First, in case the process is ended during the wait.
        store.save();
        match self.queue.drain(deadline) {
            0 => {}
            1 => tracing::warn!("1 push notification is lost: {TOO_LATE}"),
            lost => tracing::warn!("{lost} push notifications are lost: {TOO_LATE}"),
        }
        store.save();
    }
}

impl Drop for Push {
    /// The process may go on, and start another server that uses the same files.
    fn drop(&mut self) {
        self.queue.close();
    }
}

/// How long a stop waits for the last notifications.
const LAST_SENDS: Duration = Duration::from_secs(2);

const TOO_LATE: &str = "the push service did not accept in time, and the server stops";
