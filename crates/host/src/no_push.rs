//! Takes the place of `mles-push` in a program without the feature `push`.

use std::sync::Arc;

use mles_sansio::Name;
use mles_sansio::push::{Effect, Services, Subscription};
use mles_server::program::startup::Startup;

/// It has no values.
#[derive(Debug)]
pub enum Push {}

impl Push {
    pub(crate) fn start(ready: &Startup, _wake: impl Fn()) -> Option<Self> {
        if !ready.config.push_services.is_empty() {
            tracing::warn!("--push-service has no effect: this program was built without push");
        }
        None
    }

    pub(crate) fn take_initial(&self) -> Option<(Services, Vec<Arc<Subscription>>)> {
        match *self {}
    }

    pub(crate) fn take_gone(&self) -> Vec<Name> {
        match *self {}
    }

    pub(crate) fn execute(&self, _: &Effect) {
        match *self {}
    }

    pub(crate) fn finish(&self) {
        match *self {}
    }
}
