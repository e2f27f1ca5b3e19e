//! For the other crates of Mles. These items can change in any version.

pub use crate::alert_text::without_sequence;
pub use crate::channel_names::spell;
pub use crate::cli::grant::GrantCommand;
pub use crate::cli::invite::KeysToReplace;
pub use crate::cli::run_command;
pub use crate::cli::setup::SetupCommand;
pub use crate::cli::shared::progress;
pub use crate::control::clock::{ClockReading, read_clock, trust_clock};
pub use crate::control::preview::Preview;
pub use crate::history::base::platform::{Platform, Scale};
pub use crate::history::base::progress::{OnProgress, Progress};
#[cfg(feature = "history")]
pub use crate::history::contents::{
    backup::back_up,
    check::{Checked, check},
    export::export,
    forget::forget,
};
#[cfg(feature = "history")]
pub use crate::history::stepped::{MainLoop, Services, start as start_stepped};
#[cfg(feature = "history")]
pub use crate::history::writer::{Next, Writer};
pub use crate::keys::edit::KeyText;
pub use crate::keys::grant::{Grant, Granted};
pub use crate::keys::patterns::{text_of, wildcard_warning};
pub use crate::keys::replace::Replacement;
pub use crate::time::warn_of_unknown_zone;
pub use crate::user::at_destination;

/// Messages and questions for the user of a command.
pub mod terminal {
    pub use crate::terminal::{escape_controls, exit_code, one_line, say};
}

/// Checks of private parsers (`fuzz/README.md`). Each returns whether the parser has accepted the input, and panics
/// if the result is wrong.
pub mod fuzz {
    pub use crate::backbone::fuzz::{backbone_record, backbone_stream};
    pub use crate::control::fuzz::control_request;
    #[cfg(feature = "history")]
    pub use crate::history::file::payloads::fuzz::payload_name;
    #[cfg(feature = "history")]
    pub use crate::history::file::salvage::fuzz::{damaged_database, intact_database};
    pub use crate::history::readers::remote::wire::fuzz::{archive_answer, archive_request};
    pub use crate::program::handover::fuzz::{handover_blocks, handover_letter};
    #[cfg(feature = "push")]
    pub use crate::push::fuzz::{push_key, push_reply};
    #[cfg(feature = "push")]
    pub use crate::push::store::fuzz::subscriptions;
    pub use crate::replicas::invited::fuzz::{
        replica_copy, replica_invitation, replica_list, replica_message,
    };
    pub use crate::time::fuzz::{age, date};
    pub use crate::web::channels::ntfy::fuzz::topics;
    pub use crate::web::channels::search::fuzz::search;
    pub use crate::web::proxy::fuzz::upstream_response;
    pub use crate::web::site::fuzz::site_request;
}
