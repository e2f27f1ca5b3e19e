//! Notifies systemd (`Type=notify`), see sd_notify(3).

use rustix::time::{ClockId, clock_gettime};
use sd_notify::NotifyState;

/// The server is ready.
pub(crate) fn ready(status: &str) {
    notify(&[NotifyState::Ready, NotifyState::Status(status)]);
}

/// The server waits for another one, or migrates its file. By default, systemd would end the start after 90 s.
pub(crate) fn waiting(status: &str) {
    const MORE_MICROS: u32 = 90_000_000;
    notify(&[
        NotifyState::ExtendTimeoutUsec(MORE_MICROS),
        NotifyState::Status(status),
    ]);
}

/// The server is stopping.
pub(crate) fn stopping() {
    notify(&[NotifyState::Stopping]);
}

/// Reports a reload while `read` runs: with `Type=notify-reload`, `systemctl reload` waits for it.
pub(crate) fn reloading<T>(read: impl FnOnce() -> T) -> T {
    begin_reload();
    let result = read();
    notify(&[NotifyState::Ready]);
    result
}

/// The server is not ready until it says so again.
pub(crate) fn begin_reload() {
    // systemd 253 and later use the time to identify the reload.
    // `monotonic_usec_now` of the library overflows on 32-bit machines.
    let now = clock_gettime(ClockId::Monotonic);
    let micros = i128::from(now.tv_sec) * 1_000_000 + i128::from(now.tv_nsec) / 1000;
    notify(&[NotifyState::Reloading, NotifyState::MonotonicUsec(micros)]);
}

fn notify(state: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(state) {
        tracing::warn!(
            "cannot notify the service manager (NOTIFY_SOCKET): {error}; it may stop the server"
        );
    }
}
