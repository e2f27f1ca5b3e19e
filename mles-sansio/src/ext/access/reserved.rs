//! The channel names that a server recognises as private (spec: Y3.1).

use core::time::Duration;

/// The kind of a private channel, which the form of its name shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ReservedName {
    /// `_0` and 20 base64url characters: a private channel that people share.
    Shared,
    /// `~` and 22 base64url characters: the channel on which one person's devices exchange their
    /// state.
    Personal,
}

impl ReservedName {
    /// Limit on the messages in the history of a personal channel (Y3.4).
    pub const PERSONAL_MESSAGES: usize = 8;

    /// Limit on the size of the history of a personal channel (Y3.4).
    pub const PERSONAL_BYTES: u64 = 512 << 10;

    /// How much later than other channels a personal channel expires (Y3.4).
    pub const PERSONAL_EXTRA_TIME: Duration = Duration::from_secs(370 * 24 * 60 * 60);

    /// The kind of a channel, unless its name is an ordinary one.
    #[must_use]
    pub fn of(channel: &str) -> Option<Self> {
        // Y3.1
        let (kind, rest) = match channel.as_bytes() {
            [b'_', b'0', rest @ ..] if rest.len() == 20 => (Self::Shared, rest),
            [b'~', rest @ ..] if rest.len() == 22 => (Self::Personal, rest),
            _ => return None,
        };
        let is_base64url = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_".contains(byte);
        rest.iter().all(is_base64url).then_some(kind)
    }
}
