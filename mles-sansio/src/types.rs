//! The values that every layer uses: ids, frames, entries, times and violations.

mod clock;
pub(crate) mod digits;
mod frame;
mod ids;
mod key;
pub(crate) mod limits;
mod record;
mod seed;
mod violation;

pub(crate) use clock::micros;
pub use clock::{Instant, Now};
pub use frame::{Frame, Frames, Kind};
pub use ids::{BridgeId, ConnId, DialId, GroupId, Name, Nonces, PeerId, Source};
pub use key::Key;
pub(crate) use record::{ENTRY_COST, Position};
pub use record::{Entry, EntryId, Record, Sent, parse_stored_sent};
pub use seed::{NodeId, Seed};
pub use violation::Violation;
