//! What an alert says about a problem, and how long the problem must last first.

use super::tracker::{HOUR, MINUTE};
use crate::operate::control::Problem;

/// The start of a problem's code, and its title. The first match counts.
const TITLES: [(&str, &str); 23] = [
    ("address_", "Invitation links lead to a former address"),
    ("archive_disk_low", "The disk is nearly full"),
    ("archive_full", "The archive is full"),
    ("archive_high", "The archive is nearly full"),
    ("archive_", "The archive needs attention"),
    ("backup", "The daily backup needs attention"),
    ("certificate_expired", "A certificate has expired"),
    ("certificate_expiring", "A certificate expires soon"),
    ("certificate_", "A certificate file is unusable"),
    ("clock_", "The server's clock may be wrong"),
    ("disk_high", "The disk is nearly full"),
    ("disk_slow", "The disk is too slow"),
    ("history_file_failed", "Messages can't be stored"),
    ("history_file_", "The history file is damaged"),
    ("key_file_", "The key file has an error"),
    ("memory_", "The server is short of memory"),
    ("peer_", "No other server is connected"),
    ("program_changed", "An upgrade needs a restart"),
    (
        "push_file_",
        "Subscriptions to notifications can't be stored",
    ),
    ("replica_away", "A replica is not connected"),
    ("replica_", "A replica's copy needs attention"),
    ("settings_changed", "Changed settings need a restart"),
    (
        "settings_copy_",
        "A replica lacks the current settings and keys",
    ),
];

/// The name of a problem's alert, and the seconds for which the problem must last.
pub(super) fn topic(problem: &Problem) -> (String, i64) {
    let delay = match &*problem.code {
        "backup_failed" | "backup_overdue" => 0,
        code if code.starts_with("backup_") || problem.severity == "error" => MINUTE,
        _ => HOUR,
    };

    // A backup disk that is gone causes several codes in turn.
    let is_backup = problem.code.starts_with("backup_");
    let name = if is_backup { "backup" } else { &problem.code };
    (name.to_owned(), delay)
}

pub(super) fn title(topic: &str) -> &'static str {
    let found = TITLES.iter().find(|(start, _)| topic.starts_with(start));
    found.map_or("The server needs attention", |(_, title)| title)
}
