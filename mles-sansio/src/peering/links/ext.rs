//! What the extensions add to links.

pub(super) mod catch_up;
pub(crate) mod counter;
pub(crate) mod history;
pub(super) mod incoming;
mod losses;
pub(super) mod names;
mod offers;
mod outgoing;
pub(crate) mod parts;
pub(super) mod pause;
pub(super) mod repair;
pub(super) mod survey;
