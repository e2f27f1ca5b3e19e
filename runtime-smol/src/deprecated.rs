//! Former names in [`host`](crate::host), for programs that use them.

#[deprecated(note = "use the new names in host")]
pub use crate::host::{
    AcceptConfig as Entrance, OnDrop as AtLast, lingering_close as farewell, run_session as live,
    timeout as within,
};
