//! Fuzzing of the server's key, and of what a push service replies.

use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use super::key::ServerKey;
use super::reply::{parse_retry_after, printable, retry_delay};

/// A key is a point of 65 bytes, and an error is one line.
pub fn push_key(path: &Path) -> bool {
    let key = ServerKey::read(path)
        .inspect_err(|error| assert!(!error.contains(char::is_control), "{error:?}"));
    key.ok()
        .flatten()
        .inspect(|key| assert_eq!(key.public().len(), 87))
        .is_some()
}

/// A service can neither forge a log line, nor delay a notification by more than an hour.
pub fn push_reply(text: &str) -> bool {
    let logged = printable(text, "https://push.example/0123456789");
    assert!(!logged.contains(char::is_control), "{logged:?}");
    let asked = parse_retry_after(text, UNIX_EPOCH);
    assert!(retry_delay(0, asked) <= Duration::from_secs(60 * 60));
    asked.is_some()
}
