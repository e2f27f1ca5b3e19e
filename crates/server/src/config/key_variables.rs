//! The keys that are given in a variable or in a file of their own, and never as an option.

use super::table;
use super::table::CLIENT_KEY_FILE;

/// A key that a variable holds, or a file. There is no option for it: everybody on a machine sees arguments.
pub struct Secret {
    /// What `--check-config` calls it.
    pub(crate) key: &'static str,
    pub variable: &'static str,
    /// The setting that names its file.
    pub file: &'static str,
    pub(crate) what: &'static str,
}

impl Secret {
    /// The name of its file's setting in an inventory.
    pub fn stored_key(&self) -> &'static str {
        table::get(self.file).stored_key()
    }
}

/// The key of the clients (A1.1).
pub(crate) const SHARED_KEY: Secret = Secret {
    key: "key",
    variable: "MLES_KEY",
    file: "shared-key-file",
    what: "shared key",
};

/// The key that a command-line client presents.
pub const CLIENT_KEY: Secret = Secret {
    file: CLIENT_KEY_FILE.key,
    ..SHARED_KEY
};

/// The key of the servers (O1.4).
pub(crate) const PEER_KEY: Secret = Secret {
    key: "peer-key",
    variable: "MLES_PEER_KEY",
    file: "peer-key-file",
    what: "key of the servers",
};

pub const SECRETS: [Secret; 2] = [SHARED_KEY, PEER_KEY];

/// Whether this variable holds a key.
pub(crate) fn is_variable(name: &str) -> bool {
    SECRETS.iter().any(|secret| secret.variable == name)
}

/// Why the configuration file has no setting of this name, if it is that of a secret.
pub(crate) fn refusal(key: &str) -> Option<String> {
    let Secret { variable, file, .. } = SECRETS.iter().find(|it| it.key == key)?;
    Some(format!(
        "{key}: the secret does not belong here: put it on the first line of a file of its own and name that with {file}, or set {variable}"
    ))
}
