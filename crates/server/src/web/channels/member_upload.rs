//! `/mles/CHANNEL/upload`: a large message that a member sends beside its session (spec: Q6).

use mles_connection::admission::Accepted;
use mles_connection::http::Head;
use mles_sansio::access::Rights;
use mles_sansio::history::Input;
use mles_sansio::publish::{Caller, Upload, UploadState};
use mles_sansio::{Frame, header};
use percent_encoding::percent_decode_str;

use super::content::{Content, Draft};
use super::publishing::Form;
use super::target::parameter;
use super::{Channels, unless_rejected};
use crate::web::message::{Request, Response};

/// The body is the binary message.
struct Unchanged;

impl Form for Unchanged {
    type Error = Response;

    fn fill(&mut self, _: &Head<'_>, _: &mut Draft<'_>) -> Result<(), Response> {
        Ok(())
    }

    fn finish(&self, draft: Draft<'_>) -> Content {
        Content {
            frame: Frame::binary(draft.body),
            warnings: Vec::new(),
            caption: None,
        }
    }
}

impl Channels {
    pub(super) fn upload(
        &self,
        request: &mut Request<'_, '_>,
        mut caller: Caller,
        accepted: &Accepted,
    ) -> Result<Response, Response> {
        let head = request.head;
        let history = &self.history;
        let text = |name| {
            Some(
                percent_decode_str(parameter(head, name)?)
                    .decode_utf8()
                    .ok()?
                    .into_owned(),
            )
        };
        let uid = text("uid")
            .filter(|uid| header::parse(&header::announcement(uid, &caller.channel)).is_ok());
        let token = head.values("mles-token").find(|token| !token.is_empty());
        let (uid, token) = uid
            .zip(token)
            .ok_or_else(|| Response::text(400, INCOMPLETE))?; // Q6.1
        let upload = Upload::new(&String::from_utf8_lossy(token), text("device"));
        let sent = upload.sent;
        (caller.name, caller.upload) = (Some(uid.into()), Some(Box::new(upload)));
        let cancels = match head.method() {
            "POST" => {
                return Ok(self
                    .publish(request, caller, accepted, Unchanged)?
                    .response());
            }
            "GET" | "HEAD" => false,
            "DELETE" => true,
            _ => {
                return Err(Response::text(405, "Send an upload with POST.")
                    .with("Allow", "DELETE, GET, HEAD, OPTIONS, POST"));
            }
        };
        let state = history.ask(move |thread| {
            if cancels {
                thread.step(Input::CancelUpload(Box::new(caller.clone())).into());
            }
            let state = thread
                .node()
                .internals()
                .upload_state(thread.now(), &caller)?;
            if state == UploadState::Open {
                thread.identify(caller, Rights::Write)?; // Q6.2
            }
            Ok(state)
        });
        let state = unless_rejected(request.client, state)?.name();
        let answer = format!(r#"{{"state":"{state}","sent":"{sent}"}}"#);
        Ok(Response::uncached(
            200,
            "",
            "application/json",
            answer + "\n",
        ))
    }
}

const INCOMPLETE: &str = "An upload needs a valid ?uid= and the header Mles-Token. To publish a file, leave out /upload.";
