//! What the extensions add to sessions.

pub(super) mod access;
pub(super) mod catch_up;
pub(super) mod device;
pub(super) mod direct;
pub(super) mod feed;
pub(super) mod feed_catch_up;
pub(super) mod feed_position;
pub(super) mod feed_replay;
pub(super) mod host;
pub(super) mod introspection;
pub(super) mod live_stubs;
mod member;
pub(super) mod moderation;
pub(super) mod notices;
pub(super) mod pacing;
pub(super) mod plan;
pub(super) mod private_channels;
pub(super) mod receipts;
mod refusals;
mod replay;
pub(super) mod reports;
pub(super) mod slowdown;
pub(super) mod watch;
