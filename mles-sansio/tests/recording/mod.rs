//! A node whose steps are recorded and checked. `random_events.rs` and the fuzz targets `node` and
//! `link` share this module, so it uses no crate other than the core.

use std::ops::Deref;

use mles_sansio::history::StoredState;
use mles_sansio::push::{self, Services, Stored, Subscription};
use mles_sansio::{Config, Input, Name, Node, Now, Output, Record, Seed};

mod answers;
pub(crate) mod inputs;
pub(crate) mod kinds;
mod permissions;

use permissions::Permissions;

/// One call of [`Node::step`].
#[derive(Clone)]
pub(crate) struct Step {
    now: Now,
    pub(crate) input: Input,
    outputs: Vec<Output>,
}

/// The arguments of [`Node::restore`] that come from the runtime's clock and store.
struct Start {
    now: Now,
    stored: StoredState,
    messages: Vec<(Name, Record)>,
}

/// A node, its steps, and what a server stores for the next start.
pub(crate) struct Recorder {
    node: Node,
    /// The settings after the next restart.
    pub(crate) next_config: Config,
    seed: Seed,
    /// `None` if the node has started empty.
    start: Option<Start>,
    pub(crate) steps: Vec<Step>,
    /// The index of the first step after the last restart.
    first_step: usize,
    /// A run may have no step, and the next run still needs a new seed.
    restarts: u64,
    permissions: Permissions,
    records: Vec<(Name, Record)>,
    subscriptions: Vec<Stored>,
}

impl Deref for Recorder {
    type Target = Node;

    fn deref(&self) -> &Node {
        &self.node
    }
}

impl Recorder {
    pub(crate) fn new(config: Config) -> Self {
        let seed = Seed([1; 32]);
        Self {
            node: Node::new(config.clone(), &seed),
            next_config: config,
            seed,
            start: None,
            steps: Vec::new(),
            first_step: 0,
            restarts: 0,
            permissions: Permissions::default(),
            records: Vec::new(),
            subscriptions: Vec::new(),
        }
    }

    /// Makes a step, and panics if its outputs are wrong.
    pub(crate) fn step(&mut self, now: Now, input: Input) -> Vec<Output> {
        let counter = self
            .node
            .config()
            .archive
            .as_ref()
            .map(|_| self.node.counter(now));
        let outputs: Vec<_> = self.node.step(now, input.clone()).collect();
        let step = Step {
            now,
            input,
            outputs: outputs.clone(),
        };
        self.permissions.check(&step, counter);
        answers::check(&step, self.node.config());
        for output in &outputs {
            if let Output::Store {
                channel, record, ..
            } = output
            {
                self.records.push((channel.clone(), record.clone()));
            } else if let Output::Push(output) = output {
                self.store_subscription(output);
            }
        }
        self.steps.push(step);
        outputs
    }

    fn store_subscription(&mut self, output: &push::Output) {
        use push::Output::{Dormant, Ended, Expiring, Notify, Renewed, Resumed, Subscribed};
        if let Subscribed(it) | Renewed(it) | Expiring(it) | Resumed(it) | Dormant(it, _) = output {
            self.delete_subscription(&it.subscription);
            self.subscriptions.push(it.clone());
        } else if let Ended(it, _) = output {
            assert!(self.delete_subscription(it), "{it:?} was not stored");
        } else if let Notify(notification) = output {
            let to = &notification.subscription;
            let is_active = |it: &Stored| it.subscription == *to && it.dormant.is_none();
            assert!(self.subscriptions.iter().any(is_active), "N3.2: {to:?}");
            assert_ne!(notification.latest.uid, to.uid, "N2.1");
        }
    }

    /// Returns whether the subscription was stored.
    fn delete_subscription(&mut self, old: &Subscription) -> bool {
        let is_old = |it: &Stored| {
            it.subscription.endpoint == old.endpoint && it.subscription.channel == old.channel
        };
        let index = self.subscriptions.iter().position(is_old);
        index.map(|it| self.subscriptions.remove(it)).is_some()
    }

    pub(crate) fn has_rules(&self) -> bool {
        self.permissions.rules.is_some()
    }

    /// The input that enables push, with the stored subscriptions.
    pub(crate) fn enable_push(&self) -> Input {
        Input::Push(push::Input::Enable {
            services: Services::new(vec!["push.example".into()]),
            server_id: 7,
            stored: self.subscriptions.clone(),
        })
    }

    /// The input that reports a delivery to one of the stored subscriptions, if there is one.
    pub(crate) fn delivery(&self, choice: u8) -> Option<Input> {
        let index = usize::from(choice).checked_rem(self.subscriptions.len())?;
        let subscription = self.subscriptions[index].subscription.clone();
        Some(push::Input::Delivered(subscription).into())
    }

    /// The messages that a restart restores.
    pub(crate) fn stored_messages(&self) -> &[(Name, Record)] {
        &self.records[self.records.len().saturating_sub(RESTORED_MAX)..]
    }

    /// Replaces the node, as after a crash. Returns the inputs with which a server starts. Without
    /// `stored`, the node starts empty, and those inputs include the messages.
    pub(crate) fn restart(
        &mut self,
        now: Now,
        stored: Option<StoredState>,
        has_push: bool,
    ) -> Vec<Input> {
        self.check_replay();
        self.first_step = self.steps.len();
        self.restarts += 1;
        self.seed.0[..8].copy_from_slice(&(self.first_step as u64).to_le_bytes());
        self.seed.0[8..16].copy_from_slice(&self.restarts.to_le_bytes());
        self.start = stored.map(|stored| Start {
            now,
            stored,
            messages: self.stored_messages().to_vec(),
        });
        self.node = self.new_node(self.next_config.clone());

        let rules = std::mem::take(&mut self.permissions).rules;
        let mut inputs = Vec::from_iter(rules.map(Input::SetRules));
        inputs.extend(has_push.then(|| self.enable_push()));
        if self.start.is_none() {
            let restore = |(channel, record)| Input::Restore { channel, record };
            inputs.extend(self.stored_messages().iter().cloned().map(restore));
        }
        inputs
    }

    /// The node of this run, before its first step.
    fn new_node(&self, config: Config) -> Node {
        let Some(start) = &self.start else {
            return Node::new(config, &self.seed);
        };
        let stored = start.stored.clone();
        let (node, restored) = Node::restore(config, &self.seed, start.now, stored, |add| {
            for (channel, record) in start.messages.iter().cloned() {
                add(channel, record);
            }
        });
        assert_eq!(restored.read, start.messages.len() as u64);
        node
    }

    /// Checks that the recorded inputs give the same outputs on a new node (P8).
    pub(crate) fn check_replay(&self) {
        let mut node = self.new_node(self.node.config().clone());
        for step in &self.steps[self.first_step..] {
            let outputs: Vec<_> = node.step(step.now, step.input.clone()).collect();
            assert_eq!(outputs, step.outputs, "P8: {:?}", step.input);
        }
        assert_eq!(node.next_timeout(), self.node.next_timeout(), "P8");
    }
}

/// Limit on the messages that a restart restores. It keeps runs with many restarts quick.
const RESTORED_MAX: usize = 8;
