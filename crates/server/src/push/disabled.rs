//! Replaces push in a program without the feature `push`.

use mles_sansio::push::{Input, Output};

use super::Setup;
use crate::base::inbox::Inbox;

pub(crate) fn check_files() -> Vec<String> {
    Vec::new()
}

/// It has no values.
#[derive(Debug)]
pub(crate) enum Push {}

impl Push {
    pub(crate) fn start(setup: Setup, _: &Inbox, _: std::time::Duration) -> Option<Self> {
        if !setup.services.is_empty() {
            tracing::warn!("--push-service has no effect: this program was built without push");
        }
        None
    }

    pub(crate) fn apply(&self, _: &[Output]) {
        match *self {}
    }

    pub(crate) fn delete(&self, _: &mles_sansio::history::Deletion) {
        match *self {}
    }

    pub(crate) fn begin_shutdown(&self) -> std::time::Instant {
        match *self {}
    }

    pub(crate) fn is_shutting_down(&self) -> bool {
        match *self {}
    }

    pub(crate) fn finish(&self, _: Vec<Input>) {
        match *self {}
    }
}
