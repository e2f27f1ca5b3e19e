//! What `--check-config` says about the files of push.

use crate::base::installation::data_directory;
use crate::push::key::ServerKey;
use crate::push::store::format;
use crate::push::{KEY_FILE, SUBSCRIPTIONS_FILE};

/// Reads `push.key` and `push.json` without changing them. Returns a line for each file with which
/// the server would send no notifications.
#[must_use]
pub(crate) fn check_files() -> Vec<String> {
    let directory = data_directory(&|name| std::env::var_os(name));
    let Some(directory) = directory.filter(|it| it.is_dir()) else {
        return Vec::new();
    };
    let errors = [
        ServerKey::read(&directory.join(KEY_FILE)).err(),
        format::read(&directory.join(SUBSCRIPTIONS_FILE)).err(),
    ];
    let line = |why| format!("notifications are off: {why}");
    errors.into_iter().flatten().map(line).collect()
}
