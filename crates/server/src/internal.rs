//! For the other crates of Mles. These items can change in any version.

pub use crate::config::invite::is_omitted_from_links;
pub use crate::control::preview::{Preview, has_label, preview};
pub use crate::keys::patterns::{text_of, wildcard_warning};
