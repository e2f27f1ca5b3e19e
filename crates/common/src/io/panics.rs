//! Tells a server that one of its threads has panicked.
//!
//! A panic hook would concern the whole process, which an embedded server must leave alone. Each
//! thread therefore inherits a handler from the thread that starts it.

use std::cell::RefCell;
use std::io;
use std::sync::Arc;
use std::thread::Builder;

/// Gets a sentence that names the thread.
pub type PanicHandler = Arc<dyn Fn(String) + Send + Sync>;

thread_local! {
    static HANDLER: RefCell<Option<PanicHandler>> = const { RefCell::new(None) };
}

/// Runs `body` with a handler for the threads that it starts, and for those that they start.
pub fn with_panic_handler<T>(handler: PanicHandler, body: impl FnOnce() -> T) -> T {
    let previous = HANDLER.replace(Some(handler));
    let result = body();
    HANDLER.set(previous);
    result
}

/// Wraps the body of a new thread, so that it gets the handler of this thread.
pub(super) fn inherit<T>(body: impl FnOnce() -> T) -> impl FnOnce() -> T {
    let handler = HANDLER.with_borrow(Clone::clone);
    move || {
        HANDLER.set(handler);
        body()
    }
}

/// Starts a thread that serves one connection. Its panic ends only that connection.
///
/// # Errors
/// The system has no more threads.
pub fn spawn_for_connection(name: &str, body: impl FnOnce() + Send + 'static) -> io::Result<()> {
    let builder = Builder::new().name(format!("mles-{name}"));
    let builder = builder.stack_size(super::thread::SERVICE);
    builder.spawn(inherit(body)).map(drop)
}

/// Calls the handler if a panic drops it. A task needs its own, because an executor catches panics.
pub struct Vital(Option<PanicHandler>);

impl Vital {
    /// Uses the handler of this thread.
    #[must_use]
    #[expect(clippy::new_without_default, reason = "it depends on the thread")]
    pub fn new() -> Self {
        Self(HANDLER.with_borrow(Clone::clone))
    }
}

impl Drop for Vital {
    fn drop(&mut self) {
        if let Some(handler) = self.0.as_ref().filter(|_| std::thread::panicking()) {
            let thread = std::thread::current();
            let name = thread.name().unwrap_or_default();
            handler(format!("the thread {name} has panicked"));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;
    use crate::io::thread::{SERVICE, spawn};

    #[test]
    fn every_descendant_reports_its_panic_unless_it_serves_a_connection() {
        let (report, reports) = channel();
        let handler = Arc::new(move |failure| report.send(failure).unwrap());
        let connection = || {
            spawn("history", SERVICE, || panic!("injected")).unwrap();
            panic!("injected");
        };
        with_panic_handler(handler, || spawn_for_connection("web", connection).unwrap());
        assert!(
            spawn("of-the-host", SERVICE, || panic!("injected"))
                .unwrap()
                .join()
                .is_err()
        );
        assert_eq!(
            Vec::from_iter(reports),
            ["the thread mles-history has panicked"]
        );
    }
}
