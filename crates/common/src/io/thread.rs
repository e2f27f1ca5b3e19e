//! Starting threads, and what they share.

use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{Builder, JoinHandle};

use super::panics::{self, Vital};

/// Starts a thread, whose name begins with `mles-`. In a server, its panic ends that server.
///
/// # Errors
/// The system has no more threads.
pub fn spawn<T: Send + 'static>(
    name: &str,
    stack: usize,
    body: impl FnOnce() -> T + Send + 'static,
) -> io::Result<JoinHandle<T>> {
    let builder = Builder::new().name(format!("mles-{name}"));
    builder.stack_size(stack).spawn(panics::inherit(move || {
        let _vital = Vital::new();
        body()
    }))
}

/// Locks a value. It stays in use after a panic of another thread.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A stack for threads that resolve names, make TLS connections and read files. It uses only the memory that was ever
/// touched.
pub const SERVICE: usize = 512 * 1024;
