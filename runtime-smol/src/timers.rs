//! The timers of a thread. Those of smol have a thread of their own, which would wake for each new connection.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use smol::Timer;

/// Tasks to wake, by time. The number tells apart timers with the same one.
type Timers = BTreeMap<(Instant, u64), Waker>;

thread_local! {
    /// `None` outside of a reactor.
    static TIMERS: RefCell<Option<Timers>> = const { RefCell::new(None) };
}

/// A timer that is reset only if its time changes.
#[derive(Debug, Default)]
pub(crate) struct Alarm {
    key: Option<(Instant, u64)>,
    /// For a thread without a reactor.
    fallback: Option<Timer>,
}

impl Alarm {
    /// Whether the time has come. Otherwise the task is woken then.
    pub(crate) fn is_due(&mut self, at: Option<Instant>, cx: &mut Context<'_>) -> bool {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        if self.key.map(|(at, _)| at) != at {
            *self = Self::default();
            self.key = at.map(|at| (at, NEXT.fetch_add(1, Ordering::Relaxed)));
        }
        let Some(key @ (at, _)) = self.key else {
            return false;
        };
        if Instant::now() >= at {
            return true;
        }
        if with_timers(|timers| timers.insert(key, cx.waker().clone())).is_some() {
            return false;
        }
        let timer = self.fallback.get_or_insert_with(|| Timer::at(at));
        Pin::new(timer).poll(cx).is_ready()
    }
}

impl Drop for Alarm {
    fn drop(&mut self) {
        if let Some(key) = &self.key {
            with_timers(|timers| timers.remove(key));
        }
    }
}

pub(crate) async fn sleep(span: Duration) {
    let (mut alarm, end) = (Alarm::default(), Instant::now() + span);
    poll_fn(|cx| match alarm.is_due(Some(end), cx) {
        true => Poll::Ready(()),
        false => Poll::Pending,
    })
    .await;
}

/// `None` outside of a reactor, and while the thread ends. `change` must return the wakers that it removes: the last
/// waker of a task drops the task with its timers, which needs another borrow.
fn with_timers<T>(change: impl FnOnce(&mut Timers) -> T) -> Option<T> {
    let changed = TIMERS.try_with(|timers| timers.borrow_mut().as_mut().map(change));
    changed.ok().flatten()
}

/// Starts the timers of this thread, unless it has them.
pub(crate) fn start() {
    TIMERS.with_borrow_mut(|timers| _ = timers.get_or_insert_default());
}

/// Wakes the tasks whose time has come. Returns the next time.
pub(crate) fn fire() -> Option<Instant> {
    loop {
        let (next, _) = with_timers(|timers| timers.keys().next().copied())??;
        if next > Instant::now() {
            return Some(next);
        }
        let (_, waker) = with_timers(Timers::pop_first)??;
        waker.wake();
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::reactor::Reactor;

    async fn order(pauses: [u64; 3]) -> Vec<u64> {
        let start = Instant::now();
        let (give, take) = smol::channel::unbounded();
        let sleeps = pauses.map(|pause| {
            let give = give.clone();
            Box::pin(async move {
                sleep(Duration::from_millis(pause).saturating_sub(start.elapsed())).await;
                assert!(start.elapsed() >= Duration::from_millis(pause));
                give.try_send(pause).unwrap();
            })
        });
        let [one, two, three] = sleeps;
        smol::future::zip(one, smol::future::zip(two, three)).await;
        std::iter::from_fn(|| take.try_recv().ok()).collect()
    }

    #[test]
    fn with_and_without_a_reactor() {
        let pauses = [30, 1, 15];
        let reactor = Reactor::new().unwrap();
        assert_eq!(reactor.block_on(order(pauses)), [1, 15, 30]);
        assert!(TIMERS.with_borrow(|timers| timers.as_ref().unwrap().is_empty()));
        let other = std::thread::spawn(move || smol::block_on(order(pauses)));
        assert_eq!(other.join().unwrap(), [1, 15, 30]);
    }

    #[test]
    fn a_dropped_one_is_forgotten() {
        let reactor = Reactor::new().unwrap();
        reactor.block_on(async {
            let mut late = Box::pin(sleep(Duration::from_secs(3600)));
            assert!(smol::future::poll_once(&mut late).await.is_none());
            let number = || TIMERS.with_borrow(|timers| timers.as_ref().unwrap().len());
            assert_eq!(number(), 1);
            drop(late);
            assert_eq!(number(), 0);
        });
    }

    #[test]
    fn an_alarm_keeps_only_its_latest_time() {
        start();
        let (mut alarm, mut cx) = (Alarm::default(), Context::from_waker(Waker::noop()));
        let in_hours = |hours: u64| Some(Instant::now() + Duration::from_secs(hours * 3600));
        for at in [in_hours(1), in_hours(2), None] {
            assert!(!alarm.is_due(at, &mut cx));
            assert_eq!(fire(), at);
        }
        assert!(alarm.is_due(in_hours(0), &mut cx));
    }
}
