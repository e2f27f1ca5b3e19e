//! The environment, and the variables that are not settings.

use std::ffi::OsString;

/// Looks up a variable of the environment.
pub type Env<'a> = &'a dyn Fn(&str) -> Option<OsString>;

/// Tells a program that it replaces a server. The value is the process id.
pub(crate) const HANDOVER_VARIABLE: &str = "MLES_HANDOVER";

/// Tells `--check-restart` the addresses on which the running server listens.
pub(crate) const LISTENING_VARIABLE: &str = "MLES_HANDOVER_ADDRESSES";

/// Tells `mles setup` that it runs in one of our container images.
pub const IMAGE_VARIABLE: &str = "MLES_IN_CONTAINER";

/// An empty variable counts as not set.
pub fn variable(name: &str, env: Env<'_>) -> Option<OsString> {
    env(name).filter(|value| !value.is_empty())
}
