//! Passes on one request of plain HTTP and its response, through their hooks.

use std::mem::take;

use mles_conformance::wire::{Request, Response};

use super::Wires;
use crate::hooks::http::{Answers, Calls, is_detection};

#[derive(Default)]
pub(super) struct Plain {
    pub(super) on_call: Option<Calls>,
    pub(super) on_answer: Option<Answers>,
    /// The client's bytes that the server has not got yet.
    from_client: Vec<u8>,
    /// The request as the client sent it, once the server has got it.
    request: Option<Request>,
    /// The server's bytes that are not part of `response` yet.
    from_server: Vec<u8>,
    response: Option<Response>,
    is_answered: bool,
}

impl Plain {
    /// Whether a connection's first bytes are a request of the extension. The tester sends a whole
    /// head in one TLS record.
    pub(super) fn begins(bytes: &[u8]) -> bool {
        let Ok(Some((request, _))) = Request::parse(bytes) else {
            return false;
        };
        let is_ours = ["/mles", "/%23"]
            .iter()
            .any(|it| request.target.starts_with(it));
        let is_notification = request.all("TTL").next().is_some();
        (is_ours || is_notification) && request.all("Upgrade").next().is_none()
    }

    pub(super) fn pass_request(&mut self, bytes: &[u8], wires: &mut Wires) {
        if self.request.is_some() {
            return wires.server.send(bytes);
        }
        self.from_client.extend(bytes);
        let (mut request, head) = Request::parse(&self.from_client).unwrap().unwrap();
        if is_detection(&request.target) {
            (self.on_call, self.on_answer) = (None, None);
        }
        let length = request.all("Content-Length").next();
        let length: usize = length.map_or(0, |it| it.parse().unwrap());
        let arrived = self.from_client.len() - head;
        let is_coming = arrived < length && request.all("Expect").next().is_none();
        if self.on_call.is_some() && is_coming {
            return;
        }
        self.request = Some(request.clone());
        let mut body = self.from_client.split_off(head);
        if let Some(hook) = &mut self.on_call {
            hook(&mut request, &mut body, wires);
        }
        if body.len() != arrived {
            request = request.replace("Content-Length", &body.len().to_string());
        }
        wires.server.send(&[request.encode(), body].concat());
    }

    pub(super) fn pass_response(&mut self, bytes: &[u8], wires: &mut Wires) {
        let (Some(hook), Some(request)) = (&mut self.on_answer, &self.request) else {
            return wires.client.send(bytes);
        };
        self.from_server.extend(bytes);
        let is_followed = request.target.contains("follow");
        while self.response.is_none() {
            let Some((response, length)) = Response::parse(&self.from_server).unwrap() else {
                return;
            };
            self.from_server.drain(..length);
            if response.status == 100 || is_followed && response.is_chunked() {
                wires.client.send(&response.encode());
            }
            self.response = Some(response).filter(|it| it.status != 100);
        }
        let Some(response) = self.response.as_mut().filter(|_| !self.is_answered) else {
            return;
        };
        let is_complete = response.take_body(&mut self.from_server).unwrap();
        let is_streamed = is_followed && response.is_chunked();
        self.is_answered = is_complete || wires.server.has_ended;
        if !is_streamed && !self.is_answered {
            return;
        }
        hook(request, response);
        let body = take(&mut response.body);
        if !response.is_chunked() {
            let head = response
                .clone()
                .replace("Content-Length", &body.len().to_string());
            return wires.client.send(&[head.encode(), body].concat());
        }
        if !is_streamed {
            wires.client.send(&response.encode());
        }
        // Chunks end in the middle of lines.
        for chunk in body.chunks(50) {
            let size = format!("{:x}\r\n", chunk.len());
            wires
                .client
                .send(&[size.as_bytes(), chunk, b"\r\n"].concat());
        }
        if is_complete {
            wires.client.send(b"0\r\n\r\n");
        }
    }
}
