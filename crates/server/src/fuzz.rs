//! Checks of private parsers (`fuzz/README.md`). Each returns whether the parser has accepted the input, and panics
//! if the result is wrong.

pub use crate::backbone::fuzz::{backbone_record, backbone_stream};
pub use crate::base::time::fuzz::{age, date};
#[cfg(feature = "history")]
pub use crate::history::file::payloads::fuzz::payload_name;
#[cfg(feature = "history")]
pub use crate::history::file::salvage::fuzz::{damaged_database, intact_database};
pub use crate::history::readers::remote::wire::fuzz::{archive_answer, archive_request};
pub use crate::operate::control::fuzz::control_request;
pub use crate::operate::handover::fuzz::{handover_blocks, handover_letter};
#[cfg(feature = "push")]
pub use crate::push::fuzz::{push_key, push_reply};
#[cfg(feature = "push")]
pub use crate::push::store::fuzz::subscriptions;
pub use crate::replicas::invited::fuzz::{
    replica_copy, replica_invitation, replica_list, replica_message,
};
pub use crate::web::channels::ntfy::fuzz::topics;
pub use crate::web::channels::search::fuzz::search;
pub use crate::web::proxy::fuzz::upstream_response;
pub use crate::web::site::fuzz::site_request;
