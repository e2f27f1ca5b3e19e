//! Timers on the host's executor.

use std::sync::Arc;
use std::task::Context;
use std::time::{Duration, Instant};

use futures_lite::FutureExt;
use futures_lite::future::Boxed;

/// The host's function that sleeps until an instant.
#[derive(Clone)]
pub(crate) struct Sleeper(Arc<dyn Fn(Instant) -> Boxed<()> + Send + Sync>);

impl Sleeper {
    pub(crate) fn new<F: Future + Send + 'static>(
        sleep_until: impl Fn(Instant) -> F + Send + Sync + 'static,
    ) -> Self {
        Self(Arc::new(move |at| {
            let sleep = sleep_until(at);
            Box::pin(async { drop(sleep.await) })
        }))
    }

    /// Returns `None` if the future takes longer than `span`.
    pub(crate) async fn within<T>(
        &self,
        span: Duration,
        future: impl Future<Output = T>,
    ) -> Option<T> {
        let expiry = async {
            self.0(Instant::now() + span).await;
            None
        };
        async { Some(future.await) }.or(expiry).await
    }

    pub(crate) fn timer(&self) -> Timer {
        Timer {
            sleeper: self.clone(),
            running: None,
        }
    }
}

/// A timer whose deadline can change.
pub(crate) struct Timer {
    sleeper: Sleeper,
    running: Option<(Instant, Boxed<()>)>,
}

impl Timer {
    /// Moves the timer to `at`, and returns whether it has expired. If not, it will wake the task.
    pub(crate) fn is_due(&mut self, at: Instant, cx: &mut Context<'_>) -> bool {
        if self.running.as_ref().is_none_or(|(set, _)| *set != at) {
            self.running = Some((at, self.sleeper.0(at)));
        }

        let expired = self.running.take_if(|(_, sleep)| sleep.poll(cx).is_ready());
        expired.is_some()
    }
}
