//! For the other crates of Mles. These items can change in any version.

pub use crate::config::grant::GrantCommand;
pub use crate::config::history_file::HistoryRequest;
pub use crate::config::invite::KeysToReplace;
pub use crate::config::invite::is_omitted_from_links;
pub use crate::control::clock::{ClockReading, read_clock, trust_clock};
pub use crate::control::preview::{Preview, erase_previewed, has_label, preview};
#[cfg(feature = "history")]
pub use crate::history::contents::{
    backup::back_up,
    check::{Checked, check},
    forget::forget,
};
pub use crate::history::platform::{Platform, Scale};
pub use crate::history::progress::{OnProgress, Progress};
#[cfg(feature = "history")]
pub use crate::history::stepped::{MainLoop, Services, start as start_stepped};
#[cfg(feature = "history")]
pub use crate::history::writer::{Next, Writer};
pub use crate::keys::edit::KeyText;
pub use crate::keys::grant::{Grant, Granted};
pub use crate::keys::patterns::{text_of, wildcard_warning};
pub use crate::keys::replace::{Replacement, new_key};
