//! Syntax of the fields and frames that the extensions add.

pub(crate) mod device;
pub(crate) mod extensions;
pub mod history_frame;
pub mod prefix_frame;
pub(crate) mod push;
pub(crate) mod query;
pub(crate) mod repair_frame;
pub(crate) mod replay;
