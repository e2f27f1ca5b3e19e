//! What the runtime and the node tell each other about subscriptions.

use alloc::vec::Vec;

use super::{Notification, Services, Subscription};
use crate::Arc;
use crate::types::Name;

/// A subscription with the dates that decide when it ends, in microseconds since 1970. A runtime
/// stores all fields.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Stored {
    /// The device and its channel.
    pub subscription: Arc<Subscription>,
    /// The time stamp of the join that subscribed the device (N4.2).
    pub joined: u64,
    /// When the push service last accepted a notification (N3.4).
    pub delivered: Option<u64>,
    /// When the node warned the device that the subscription will expire (N3.5).
    pub warned: Option<u64>,
    /// Since when the subscription is dormant (N3.2).
    pub dormant: Option<u64>,
    /// The SHA-256 of the header field `person` (Y2.2).
    pub person: Option<[u8; 32]>,
    /// Whether the device wants only mentions and alarms (N2.8).
    pub only_mentions: bool,
}

impl From<Arc<Subscription>> for Stored {
    fn from(subscription: Arc<Subscription>) -> Self {
        Self {
            joined: subscription.renewed,
            subscription,
            delivered: None,
            warned: None,
            dormant: None,
            person: None,
            only_mentions: false,
        }
    }
}

/// The content of [`Input::Push`](crate::Input::Push).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Input {
    /// Accept subscriptions from now on. Until then, the node ignores the header field `push`.
    Enable {
        /// The hosts that the server may call.
        services: Services,
        /// A random number that the server keeps across restarts. Its lowest 48 bits count (N4.2).
        server_id: u64,
        /// The subscriptions to restore.
        stored: Vec<Stored>,
    },
    /// The push service has accepted a [`Notification`], or the warning of [`Output::Expiring`],
    /// for this subscription (N3.4).
    Delivered(Arc<Subscription>),
    /// The push service no longer knows this endpoint (N3.3).
    Gone(Name),
}

/// One thing for the runtime to do. A stored subscription replaces the one with the same endpoint
/// and channel.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Output {
    /// The device has joined or left, or was restored. Store the subscription, and cancel the
    /// notifications that wait for it.
    Subscribed(Stored),
    /// The subscription is further from its expiry than before. Store it, and cancel a warning
    /// that waits.
    Renewed(Stored),
    /// Store the subscription, and warn the device that it will expire (N3.5).
    Expiring(Stored),
    /// The subscription is dormant. Store it, and cancel the notifications that wait for it.
    Dormant(Stored, Cause),
    /// A dormant subscription is active again. Store it.
    Resumed(Stored),
    /// Delete the subscription, and cancel the notifications that wait for it. After
    /// [`Cause::Limit`], tell the device (N3.5).
    Ended(Arc<Subscription>, Cause),
    /// Send this notification.
    Notify(Notification),
    /// A client named an endpoint at this host, which [`Services`] does not allow. The host is
    /// unchecked text from the client.
    UnknownService(Name),
}

/// Why a subscription has ended or is dormant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Cause {
    /// The user has turned notifications off (N3.1).
    TurnedOff,
    /// The key may not read the channel (N3.2).
    NoAccess,
    /// [`Services`] does not allow the endpoint (N3.2).
    UnknownService,
    /// The push service no longer knows the device (N3.3).
    Gone,
    /// Nothing has renewed the subscription (N3.4).
    Expired,
    /// The person or the server has too many subscriptions (N3.4).
    Limit,
    /// The device has joined the channel at another server (N4.2).
    Moved,
    /// The stored channel name is invalid.
    Invalid,
}
