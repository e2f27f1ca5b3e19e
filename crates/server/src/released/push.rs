//! Push notifications with a mailbox.

use std::sync::Mutex;
#[cfg(feature = "push")]
use std::{collections::BTreeSet, sync::Arc};

use mles_common::io::thread::lock;
use mles_sansio::push::Input;
#[cfg(feature = "push")]
use mles_sansio::push::{Effect, Output, Services, Subscription};

use crate::inbox::Inbox;
use crate::push;

/// The node's end of push.
#[derive(Debug)]
pub struct Push {
    pub(super) inner: push::Push,
    mailbox: Inbox,
    /// Inputs that have left the mailbox, but were of another kind than the caller wanted.
    kept: Mutex<Vec<Input>>,
}

impl Push {
    pub(super) fn new(inner: push::Push, mailbox: Inbox) -> Self {
        Self {
            inner,
            mailbox,
            kept: Mutex::default(),
        }
    }

    /// Takes the waiting inputs that `is_wanted` selects.
    pub(super) fn take(&self, is_wanted: impl Fn(&Input) -> bool) -> Vec<Input> {
        let mut kept = lock(&self.kept);
        kept.extend(
            super::take_all(&self.mailbox)
                .into_iter()
                .filter_map(push::input_of),
        );
        kept.extract_if(.., |input| is_wanted(input)).collect()
    }
}

#[cfg(feature = "push")]
impl Push {
    /// Opens the files in the data directory, and starts the threads. If that fails, it logs why, and the server runs
    /// without push. `wake` has to make the node's thread call [`take_initial`](Self::take_initial) and
    /// [`take_gone`](Self::take_gone).
    pub fn start(
        ready: &crate::program::startup::Startup,
        wake: impl Fn() + Send + 'static,
    ) -> Option<Self> {
        let mailbox = super::mailbox(wake);
        Some(Self::new(
            push::Push::start(ready, &mailbox, std::time::Duration::ZERO)?,
            mailbox,
        ))
    }

    /// The arguments of `Node::enable_push`, once.
    pub fn take_initial(&self) -> Option<(Services, Vec<Arc<Subscription>>)> {
        let mut inputs = self.take(|input| matches!(input, Input::Enable { .. }));
        let Input::Enable {
            services, stored, ..
        } = inputs.pop()?
        else {
            return None;
        };
        Some((
            services,
            stored.into_iter().map(|it| it.subscription).collect(),
        ))
    }

    /// The endpoints for `Node::forget_device`.
    pub fn take_gone(&self) -> BTreeSet<mles_sansio::Name> {
        let mut gone = BTreeSet::new();
        for input in self.take(|input| !matches!(input, Input::Enable { .. })) {
            if let Input::Gone(endpoint) = input {
                gone.insert(endpoint);
            }
        }
        gone
    }

    /// Passes an effect of the node to the threads.
    pub fn execute(&self, effect: &Effect) {
        match effect {
            Effect::Subscribed(it) => self.inner.apply(&[Output::Subscribed(it.clone().into())]),
            Effect::Unsubscribed(it) => self.inner.remove(it),
            Effect::Notify(it) => self.inner.apply(&[Output::Notify(it.clone())]),
            Effect::UnknownService => self.inner.log.unknown_service(""),
        }
    }

    /// Writes the subscriptions, and waits up to 2 s for the last notifications.
    pub fn finish(&self) {
        self.inner.finish(self.take(|_| true));
    }
}
