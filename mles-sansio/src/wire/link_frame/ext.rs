//! The fields that extensions add to the frames of a link.

use core::fmt;

use crate::api::Sent;
use crate::wire::envelope::parse_sent;
use crate::wire::json::Value;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ExtensionFields {
    /// In a handshake.
    pub(crate) offers: Offers,
    /// In a join or its reply: the time from which the sender wants archived messages (V5.6).
    pub(crate) start: Option<u64>,
    /// In the header of a message (E3.6).
    pub(crate) sent: Option<Sent>,
}

/// The extensions that a handshake announces.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Offers {
    /// Deletions and losses (V5.1).
    pub(crate) history: bool,
    /// The names of channels (Z5.1).
    pub(crate) prefixes: bool,
    /// Repair between archives (V9.1).
    pub(crate) repair: bool,
    /// Whether the sender is a replica. `None` if it lacks that extension (V10.1).
    pub(crate) replica: Option<bool>,
}

impl ExtensionFields {
    /// Takes one field of a frame. An invalid value counts as absent.
    pub(super) fn read(&mut self, name: &[u8], value: Value<'_>) {
        match (name, value) {
            (b"sent", value) => self.sent = parse_sent(Some(value)),
            (b"start", value) => self.start = value.into_number(),
            (b"history", version) => self.offers.history = version.into_number() >= Some(1),
            (b"prefixes", Value::Bool(flag)) => self.offers.prefixes = flag,
            (b"repair", version) => self.offers.repair = version.into_number() >= Some(1),
            (b"replica", Value::Bool(flag)) => self.offers.replica = Some(flag),
            _ => {}
        }
    }
}

/// The fields of JSON, each after a comma.
impl fmt::Display for Offers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(is_replica) = self.replica {
            write!(f, r#","replica":{is_replica}"#)?;
        }
        if self.history {
            f.write_str(r#","history":1"#)?;
        }
        if self.prefixes {
            f.write_str(r#","prefixes":true"#)?;
        }
        if self.repair {
            f.write_str(r#","repair":1"#)?;
        }
        Ok(())
    }
}
