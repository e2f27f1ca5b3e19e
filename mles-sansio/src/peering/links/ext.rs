//! What the extensions add to links.

pub(super) mod catch_up;
pub(crate) mod history;
pub(super) mod names;
pub(crate) mod parts;
pub(super) mod pause;
pub(super) mod repair;
pub(super) mod survey;
