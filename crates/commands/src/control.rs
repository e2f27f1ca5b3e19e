//! The output of the commands for a running server. The server may have fewer privileges than the command, so all text
//! from it is escaped.

mod copies;
pub(crate) mod lists;
pub(crate) mod output;
pub(crate) mod revoke;
pub(crate) mod status;
