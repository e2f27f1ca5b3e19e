//! Notifications for devices without a session (`spec/push.md`).
//!
//! The node decides who is notified, and when. The runtime encrypts and sends notifications, and
//! stores subscriptions. It passes each [`Input`] to [`Node::step`](crate::Node::step), beginning with
//! [`Input::Enable`], and executes each [`Output::Push`](crate::Output::Push).

use alloc::string::String;
use core::fmt;

use crate::Arc;
use crate::alert::Priority;
use crate::types::{EntryId, Name};

mod api;

pub(crate) mod services;

pub use api::{Cause, Input, Output, Stored};
pub use services::Services;

/// Limit on the subscriptions of a node (N3.4).
pub const SUBSCRIPTIONS_MAX: usize = 10_000;

/// The number of alarms of one channel that can wait for a device without replacing each other.
///
/// [Unstable](crate::unstable).
pub const ALARM_SLOTS: u8 = 10;

/// One device on one channel. `Debug` output does not reveal the device (N1.4).
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Subscription {
    /// The channel.
    pub channel: Name,
    /// The name with which the device joined last.
    pub uid: Name,
    /// The device's URL at its push service.
    pub endpoint: Name,
    /// The device's public key, in base64url without padding (RFC 8291).
    pub p256dh: Name,
    /// The device's authentication secret, in the same form.
    pub auth: Name,
    /// SHA-256 of the key with which the device joined, if it had one.
    pub key_hash: Option<[u8; 32]>,
    /// When the device last joined or left, in microseconds since 1970.
    pub renewed: u64,
}

impl fmt::Debug for Subscription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Subscription({:?}, {:?}, ..)", self.channel, self.uid)
    }
}

/// The start of a message.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Preview {
    /// The sender.
    pub uid: Name,
    /// The first 200 characters, without a title and markers. `None` for a binary message without a
    /// caption.
    pub text: Option<String>,
    /// The title of an [alert](crate::alert).
    pub title: Option<String>,
    /// The priority of an alert.
    pub priority: Priority,
    /// The id of the message.
    pub id: EntryId,
    /// The first message of the alert that this message updates. It is the sender's claim (N2.7).
    pub replaces: Option<EntryId>,
}

impl Preview {
    pub(crate) fn is_alarm(&self) -> bool {
        self.priority >= Priority::High
    }

    /// Whether this is a later version of the same sender's alert.
    pub(crate) fn updates(&self, earlier: &Self) -> bool {
        self.uid == earlier.uid && self.replaces == Some(earlier.replaces.unwrap_or(earlier.id))
    }
}

/// What a device is told.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Notification {
    /// The recipient.
    pub subscription: Arc<Subscription>,
    /// The latest message that the device has not seen.
    pub latest: Arc<Preview>,
    /// Messages that the device has not seen, including those of earlier notifications.
    pub count: u64,
    /// Whether the device got a notification of this channel within the last hour, and has not
    /// joined since.
    pub is_follow_up: bool,
    /// For an alarm, a number below [`ALARM_SLOTS`]. Only a later notification with the same value
    /// may replace this one (N2.7).
    pub alarm_slot: Option<u8>,
}
