//! The route on which servers with `--archive-server` read this server's archive.

use std::io::Read;

use bytes::Bytes;
use mles_common::io::clock::Clock;
use mles_sansio::access::Denial;

use super::Channels;
use super::reading::unavailable;
use crate::history::readers::remote::wire::{self, BadRequest, REQUEST_MAX};
use crate::web::message::{Body, Request, Response};

impl Channels {
    pub(super) fn archive(&self, request: &mut Request<'_, '_>) -> Result<Response, Response> {
        let mut body = Vec::new();
        let read = request.body.take(REQUEST_MAX).read_to_end(&mut body);
        read.map_err(|_| Response::text(408, "The request body did not arrive."))?;
        let now = Clock::new().now().unix;
        let parsed = self.signer.as_ref().map(|it| it.parse_request(now, &body));
        let (channel, query) = match parsed {
            Some(Ok(parsed)) => parsed,
            Some(Err(BadRequest::Malformed)) => {
                return Err(Response::text(400, "This server does not know the query."));
            }
            Some(Err(BadRequest::Unauthorized)) | None => {
                let client = request.client.to_canonical();
                mles_connection::admission::refusals::log_denial(
                    client,
                    Denial::UnknownKey,
                    None,
                    false,
                );
                return Err(Response::text(
                    403,
                    "Only servers with the peer key may read the archive.",
                ));
            }
        };
        let answer = self.history.answer(&channel, query);
        let answer =
            answer.ok_or_else(|| Response::text(404, "This server does not keep the channel."))?;
        let body = Bytes::from(wire::compose_answer(&answer.map_err(unavailable)?));
        Ok(Response::new(200)
            .with("Content-Type", "application/octet-stream")
            .with("Cache-Control", "no-store")
            .body(Body::Bytes(body)))
    }
}
