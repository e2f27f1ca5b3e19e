//! Turns the errors of reading a channel into responses (spec: V6).

use mles_sansio::publish::Caller;

use super::responses::BUSY;
use super::{Channels, rejected};
use crate::history::base::unavailable::Unavailable;
use crate::history::handle::History;
use crate::history::handle::reading::{ReadError, Reading, Replay};
use crate::observe::refusals::Cause;
use crate::web::message::{Request, Response};

impl Channels {
    pub(super) fn reading(
        &self,
        request: &Request<'_, '_>,
        caller: Caller,
    ) -> Result<Reading<'_>, Response> {
        let history = self.history.as_ref();
        let history =
            history.ok_or_else(|| Response::text(501, "This server has no such address."))?;
        history
            .reading(caller)
            .map_err(|rejection| rejected(request.client, &rejection))
    }

    pub(super) fn replay_fields(
        &self,
        request: &Request<'_, '_>,
        caller: &Caller,
        replay: Replay<'_>,
    ) -> Result<(String, bool), Response> {
        let fields = match &self.history {
            Some(history) => history.replay_fields(caller, replay),
            None => History::default().replay_fields(caller, replay),
        };
        fields.map_err(|error| match error {
            ReadError::Rejected(rejection) => rejected(request.client, &rejection),
            ReadError::Unavailable(why) => unavailable(why),
        })
    }
}

pub(super) fn unavailable(why: Unavailable) -> Response {
    why.log();
    let (cause, text) = match why {
        Unavailable::Busy => (Cause::ArchiveBusy, BUSY),
        Unavailable::Failed(_) => (
            Cause::ArchiveUnreadable,
            "The server can't read its archive now: try again later.",
        ),
    };
    cause.count();
    Response::text(503, text).with("Retry-After", "5")
}
