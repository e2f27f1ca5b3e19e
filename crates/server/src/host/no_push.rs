//! Takes the place of `mles-push` in a program without the feature `push`.

use crate::program::startup::Startup;
use mles_sansio::push::{Input, Output};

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

    pub(crate) fn take_inputs(&self) -> Vec<Input> {
        match *self {}
    }

    pub(crate) fn apply(&self, _: &[Output]) {
        match *self {}
    }

    pub(crate) fn begin_shutdown(&self) {
        match *self {}
    }

    pub(crate) fn is_shutting_down(&self) -> bool {
        match *self {}
    }

    pub(crate) fn finish(&self) {
        match *self {}
    }
}
