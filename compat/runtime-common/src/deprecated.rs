//! Names of older versions. `#[deprecated]` on a re-export shows in the documentation, and does not warn.

pub mod door {
    //! Use [`admission`](crate::admission).

    #[deprecated(note = "use admission::Admission")]
    pub use crate::admission::Admission as Door;
    #[deprecated(note = "use admission::AdmittedConnection")]
    pub use crate::admission::AdmittedConnection as Ticket;
}

pub mod life {
    //! Use [`program::startup`](crate::program::startup).

    #[deprecated(note = "use program::startup")]
    pub use crate::program::startup::{
        SHUTDOWN_TIMEOUT as STOP_MAX, Startup as Ready, announce_ready as announce,
        begin_shutdown as stop, exit_now as exit, run,
    };
}

pub mod others {
    //! Use [`peers::registry`](crate::peers::registry).

    #[deprecated(note = "use peers::registry::DialTarget")]
    pub use crate::peers::registry::DialTarget as Whom;
}

#[deprecated(note = "use http::Availability")]
pub use crate::http::Availability as Gate;
#[deprecated(note = "use io::accept")]
pub use crate::io::accept as listening;
#[deprecated(note = "use observe::metrics")]
pub use crate::observe::metrics;
#[deprecated(note = "use session::groups")]
pub use crate::session::groups;
