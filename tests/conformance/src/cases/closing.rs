//! Closing (client.md, section 11).

mod causes;
mod connections;
mod ends;
mod http;
mod order;
mod shutdown;

pub(crate) use causes::has_code_and_reason;
pub(crate) use http::sentence;

use crate::case::Case;

pub(super) fn cases() -> Vec<Case> {
    [
        causes::cases(),
        ends::cases(),
        http::cases(),
        order::cases(),
        connections::cases(),
        shutdown::cases(),
    ]
    .concat()
}
