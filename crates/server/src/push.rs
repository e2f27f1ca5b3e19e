//! Web Push (`docs/operations.md`).
//!
//! The core decides who is notified ([`mles_sansio::push`]). [`Push::apply`] passes its outputs to two threads: `sender`
//! sends notifications, and `store` writes `push.json`. The node's thread waits for neither.

use std::sync::Arc;

use counters::PushCounters;
use mles_connection::http::Health;
use mles_sansio::Input;

use crate::acme::config::AcmeConfig;
use crate::base::inbox::Message;

#[cfg(feature = "push")]
mod check;
pub(crate) mod config;
#[cfg(feature = "push")]
mod contact;
pub(crate) mod counters;
#[cfg(not(feature = "push"))]
mod disabled;
#[cfg(feature = "push")]
mod encryption;
#[cfg(feature = "push")]
mod file;
#[cfg(feature = "push")]
pub(crate) mod fuzz;
#[cfg(feature = "push")]
mod key;
#[cfg(feature = "push")]
mod log;
#[cfg(feature = "push")]
mod opening;
#[cfg(feature = "push")]
mod queue;
#[cfg(feature = "push")]
mod reply;
#[cfg(feature = "push")]
mod sender;
#[cfg(feature = "push")]
mod service;
#[cfg(feature = "push")]
pub(crate) mod store;
#[cfg(test)]
#[cfg(feature = "push")]
mod tests;

#[cfg(not(feature = "push"))]
pub(crate) use disabled::{Push, check_files, directory_in_use};
#[cfg(feature = "push")]
pub(crate) use {check::check_files, opening::directory_in_use, service::Push};

#[cfg(feature = "push")]
const KEY_FILE: &str = "push.key";
#[cfg(feature = "push")]
const SUBSCRIPTIONS_FILE: &str = "push.json";

/// What push needs of the server.
#[cfg_attr(
    not(feature = "push"),
    expect(dead_code, reason = "this build has no push")
)]
pub(crate) struct Setup {
    /// Push services besides the known ones.
    pub(crate) services: Vec<String>,
    pub(crate) acme: Option<AcmeConfig>,
    /// The names in the certificates.
    pub(crate) host_names: Vec<String>,
    pub(crate) is_self_signed: bool,
    pub(crate) has_peers: bool,
    pub(crate) counters: Arc<PushCounters>,
    pub(crate) health: Arc<Health>,
}

/// The content of a message, if it is an input for push.
pub(crate) fn input_of(message: Message) -> Option<mles_sansio::push::Input> {
    let Message::Input(Input::Push(input)) = message else {
        return None;
    };
    Some(input)
}
