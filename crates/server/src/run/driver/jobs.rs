//! Runs the jobs of other threads.

use std::sync::mpsc::{Receiver, SyncSender};

use mles_sansio::publish::{Caller, Identity, Published, Rejection};
use mles_sansio::{Frame, Input, Name, Now, Output};

use super::Driver;
use crate::Node;
use crate::base::inbox::NodeThread;

/// The driver during one job.
pub(super) struct JobContext<'a, 'b, F> {
    pub(super) driver: &'a mut Driver<'b>,
    pub(super) now: Now,
    pub(super) execute: F,
}

impl<F: FnMut(Output)> NodeThread for JobContext<'_, '_, F> {
    fn now(&self) -> Now {
        self.now
    }

    fn node(&self) -> &Node {
        self.driver.node
    }

    fn step(&mut self, input: Input) -> Option<Output> {
        self.driver.step(self.now, input, &mut self.execute)
    }

    fn count_use(&self, result: Result<&Identity, &Rejection>) {
        let Some(meter) = self.driver.meter else {
            return;
        };
        match result {
            Ok(identity) => meter.count_key_use(identity.who.as_ref(), false),
            Err(Rejection::Denied(refusal)) => meter.count_key_use(refusal.who.as_ref(), true),
            Err(Rejection::ShuttingDown) => {}
        }
    }

    fn commit(&mut self) -> Option<Receiver<()>> {
        self.driver.history.commit()
    }

    fn confirm(&mut self, channel: Name, stored: SyncSender<()>) {
        self.driver.history.confirm(channel, stored);
    }

    fn publish(&mut self, caller: Caller, frame: Frame) -> Result<Published, Rejection> {
        let is_archived = self.driver.history.keeps(&caller.channel);
        let Some(Output::Published(result)) = self.step(Input::Publish { caller, frame }) else {
            return Err(Rejection::ShuttingDown);
        };
        self.count_use(result.as_ref().map(|published| &published.sender));
        let mut published = result?;
        published.is_kept |= is_archived;
        Ok(published)
    }
}
