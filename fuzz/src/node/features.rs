//! The steps that use optional features: keys, entries, publishing, push and restarts.

use std::sync::Arc;

use arbitrary::{Arbitrary, Result, Unstructured};
use mles_sansio::access::{Rights, Rules};
use mles_sansio::{Frame, Input, push};

use super::{Name, Size, Step, one_of};
use crate::recording::inputs::{self, ENDPOINTS, KEYS, RIGHTS};
use crate::runtime::{Remote, Runtime};

/// One thing that happens.
#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub(super) enum FeatureStep {
    /// A step of the base protocol.
    Base(Step),
    /// A client connects and sends a valid header with optional fields.
    Join {
        uid: Name,
        channel: Name,
        key: Secret,
        /// Whether it asks for entries, and how many messages it claims to have seen and sent.
        entries: Option<Option<u8>>,
        /// Its device, and whether it turns notifications on.
        device: Option<(Endpoint, bool)>,
    },
    SetRules(Vec<Rule>),
    Identify(Caller, Permission),
    Publish(Caller, Size),
    /// The push service has accepted a notification for one of the subscriptions.
    Delivered(u8),
    /// The push service no longer knows a device.
    Gone(Endpoint),
    Restart {
        has_push: bool,
    },
}

#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub(super) struct Rule {
    key: Secret,
    rights: Permission,
    channel: Option<Name>,
    /// Seconds until the rule expires.
    lifetime: Option<u8>,
    name: Option<Name>,
}

#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub(super) struct Caller {
    channel: Name,
    key: Secret,
    name: Option<Name>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Secret(pub(super) &'static str);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Endpoint(&'static str);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Permission(Rights);

impl Arbitrary<'_> for Secret {
    fn arbitrary(u: &mut Unstructured<'_>) -> Result<Self> {
        one_of(u, &KEYS).map(Self)
    }
}

impl Arbitrary<'_> for Endpoint {
    fn arbitrary(u: &mut Unstructured<'_>) -> Result<Self> {
        one_of(u, &ENDPOINTS).map(Self)
    }
}

impl Arbitrary<'_> for Permission {
    fn arbitrary(u: &mut Unstructured<'_>) -> Result<Self> {
        one_of(u, &RIGHTS).map(Self)
    }
}

impl Rule {
    pub(super) fn build(self, unix: u64) -> mles_sansio::access::Rule {
        let end = self
            .lifetime
            .map(|it| unix.saturating_add(u64::from(it) * 1_000_000));
        let (channel, name) = (self.channel.map(|it| it.0), self.name.map(|it| it.0));
        inputs::rule(self.key.0, self.rights.0, channel, end, name)
    }
}

impl Caller {
    pub(super) fn build(self) -> mles_sansio::publish::Caller {
        inputs::caller(self.channel.0, self.key.0, self.name.map(|it| it.0))
    }
}

impl FeatureStep {
    pub(super) fn run(self, runtime: &mut Runtime) {
        match self {
            Self::Base(step) => step.run(runtime),
            Self::Join {
                uid,
                channel,
                key,
                entries,
                device,
            } => {
                let mut fields = String::new();
                if let Some(resumes) = entries {
                    fields += &inputs::entries_fields(&runtime.node, resumes.map(u64::from));
                }
                if let Some((endpoint, is_on)) = device {
                    fields += &inputs::push_field(endpoint.0, key.0, is_on);
                }
                let header = inputs::header(uid.0, channel.0, key.0, &fields);
                runtime.join(
                    header,
                    entries.map_or(Remote::Client, |_| Remote::ClientWithEntries),
                );
            }
            Self::SetRules(rules) => {
                let rules = rules.into_iter().map(|it| it.build(runtime.now.unix));
                runtime.handle(Input::SetRules(Arc::new(Rules::new(rules.collect()))));
            }
            Self::Identify(caller, Permission(needs)) => {
                let caller = caller.build();
                runtime.handle(Input::Identify { caller, needs });
            }
            Self::Publish(caller, Size(size)) => {
                let (caller, frame) = (caller.build(), Frame::text(vec![b'x'; size]));
                runtime.handle(Input::Publish { caller, frame });
            }
            Self::Delivered(choice) => {
                if let Some(input) = runtime.node.delivery(choice) {
                    runtime.handle(input);
                }
            }
            Self::Gone(endpoint) => runtime.handle(push::Input::Gone(endpoint.0.into())),
            Self::Restart { has_push } => runtime.restart(has_push),
        }
    }
}
