//! Turns the errors of reading a channel into responses (spec: V6).

use mles_sansio::publish::Caller;

use super::responses::BUSY;
use super::{Channels, rejected};
use crate::base::refusals::Cause;
use crate::history::base::unavailable::Unavailable;
use crate::history::handle::reading::{ReadError, Reading, Replay};
use crate::web::message::{Request, Response};

impl Channels {
    pub(super) fn reading(
        &self,
        request: &Request<'_, '_>,
        caller: Caller,
    ) -> Result<Reading<'_>, Response> {
        self.history
            .reading(caller)
            .map_err(|rejection| rejected(request.client, &rejection))
    }

    pub(super) fn replay_fields(
        &self,
        request: &Request<'_, '_>,
        caller: &Caller,
        replay: Replay<'_>,
    ) -> Result<(String, bool), Response> {
        let fields = self.history.replay_fields(caller, replay);
        fields.map_err(|error| match error {
            ReadError::Rejected(rejection) => rejected(request.client, &rejection),
            ReadError::Unavailable(why) => unavailable(why),
        })
    }
}

pub(super) fn unavailable(why: Unavailable) -> Response {
    let (cause, text) = match why {
        Unavailable::Busy => (Cause::ArchiveBusy, BUSY),
        Unavailable::Failed(_) => (
            Cause::ArchiveUnreadable,
            "The server can't read its archive now: try again later.",
        ),
    };
    why.log();
    cause.count();
    Response::text(503, text).with("Retry-After", "5")
}
