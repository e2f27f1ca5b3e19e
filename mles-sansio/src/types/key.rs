//! The shared key of a server or a network.

use alloc::boxed::Box;
use core::fmt;

/// A shared key. `Debug` output does not reveal it.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Key(pub(crate) Box<[u8]>);

impl Key {
    /// A key of these bytes; `None` if there are none, because an empty key protects nothing
    /// (A2.7).
    #[must_use]
    pub fn new(bytes: &[u8]) -> Option<Self> {
        (!bytes.is_empty()).then(|| Self(bytes.into()))
    }

    /// The secret itself.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Compare this in place of a key that a client has sent: the time that it takes tells nothing.
    pub(crate) fn digest(&self) -> [u8; 32] {
        hmac_sha256::Hash::hash(&self.0)
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Key(..)")
    }
}
