//! A node whose steps are recorded and checked. `random_events.rs` and the fuzz targets `node` and
//! `link` share this module, so it uses no crate other than the core.

use std::ops::Deref;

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

/// A node, its steps, and what a server stores for the next start.
pub(crate) struct Recorder {
    node: Node,
    /// The settings after the next restart.
    pub(crate) next_config: Config,
    seed: Seed,
    pub(crate) steps: Vec<Step>,
    /// The index of the first step after the last restart.
    first_step: usize,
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
            steps: Vec::new(),
            first_step: 0,
            permissions: Permissions::default(),
            records: Vec::new(),
            subscriptions: Vec::new(),
        }
    }

    /// Makes a step, and panics if its outputs are wrong.
    pub(crate) fn step(&mut self, now: Now, input: Input) -> Vec<Output> {
        let outputs: Vec<_> = self.node.step(now, input.clone()).collect();
        let step = Step {
            now,
            input,
            outputs: outputs.clone(),
        };
        self.permissions.check(&step);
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

    /// Replaces the node, as after a crash. Returns the inputs with which a server starts.
    pub(crate) fn restart(&mut self, has_push: bool) -> Vec<Input> {
        self.check_replay();
        self.first_step = self.steps.len();
        self.seed.0[..8].copy_from_slice(&(self.first_step as u64).to_le_bytes());
        self.node = Node::new(self.next_config.clone(), &self.seed);
        let rules = std::mem::take(&mut self.permissions).rules;
        let mut inputs = Vec::from_iter(rules.map(Input::SetRules));
        inputs.extend(has_push.then(|| self.enable_push()));
        let newest = &self.records[self.records.len().saturating_sub(RESTORED_MAX)..];
        let restore = |(channel, record)| Input::Restore { channel, record };
        inputs.extend(newest.iter().cloned().map(restore));
        inputs
    }

    /// Checks that the recorded inputs give the same outputs on a new node (P8).
    pub(crate) fn check_replay(&self) {
        let mut node = Node::new(self.node.config().clone(), &self.seed);
        for step in &self.steps[self.first_step..] {
            let outputs: Vec<_> = node.step(step.now, step.input.clone()).collect();
            assert_eq!(outputs, step.outputs, "P8: {:?}", step.input);
        }
        assert_eq!(node.next_timeout(), self.node.next_timeout(), "P8");
    }
}

/// Limit on the messages that a restart restores. It keeps runs with many restarts quick.
const RESTORED_MAX: usize = 8;
