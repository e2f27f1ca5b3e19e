//! The route on which invited replicas copy this server's settings.

use std::io::Read;

use super::Channels;
use crate::replicas::invited::service::Refusal;
use crate::replicas::invited::wire::REQUEST_MAX;
use crate::web::message::{Body, Request, Response};

impl Channels {
    /// A refusal is not logged for fail2ban: the secrets can't be guessed, and a removed replica may share its address
    /// with users.
    pub(super) fn replica(&self, request: &mut Request<'_, '_>) -> Result<Response, Response> {
        let mut body = Vec::new();
        let read = request.body.take(REQUEST_MAX).read_to_end(&mut body);
        read.map_err(|_| Response::text(408, "The request body did not arrive."))?;
        let replicas = self.replicas.as_ref().ok_or(Refusal::NotInvited);
        let reply = replicas.and_then(|replicas| replicas.answer(&body, request.client));
        let reply = reply.map_err(|refusal| match refusal {
            Refusal::Malformed => Response::text(400, "This server does not know the request."),
            Refusal::NotInvited => {
                Response::text(403, "Only invited replicas may use this address.")
            }
            Refusal::OtherCertificate => {
                Response::text(409, "This server has another certificate.")
            }
            Refusal::Unavailable => {
                Response::text(503, "This server can't read its list of replicas.")
            }
        })?;
        Ok(Response::new(200)
            .with("Content-Type", "application/octet-stream")
            .with("Cache-Control", "no-store")
            .body(Body::Bytes(reply.into())))
    }
}
