//! The routing table for all HTTP requests that are not upgrades to Mles.

use mles_connection::admission::{Accepted, Admission};
use mles_connection::http::{self, Refusal};

use super::channels::Channels;
use super::message::{Request, from_bytes, is_read, redirect_to_folder};
use super::requests::Reply;
use super::{Web, changed_link};

/// The first route that returns a reply answers the request (Q1.2).
const ROUTES: &[Route] = &[
    exposed_secret, // any path that contains the secret of a private channel
    proxy,          // the prefixes of --proxy
    changed_link,   // /%23channel=…
    website,        // the files of --wwwroot
    page_folder,    // /mles
    ntfy_socket,    // /TOPIC/ws, with --ntfy
    other_upgrade,  // a WebSocket without our subprotocol
    status,         // /healthz, /favicon.ico
    push_key,       // /push-key
    page,           // /, /app.js and the other files of the chat page
    channels,       // /mles/CHANNEL, /mles/CHANNEL/messages, /mles/LIST/feed
    ntfy,           // /TOPIC, /TOPIC/json, /v1/…, with --ntfy
    website_404,    // the website's own error page
];

type Route = fn(&Context<'_>, &mut Request<'_, '_>) -> Option<Reply>;

/// What the routes know beside the request.
struct Context<'a> {
    web: &'a Web,
    admission: &'a Admission,
    /// The path without a leading `/mles`. The built-in routes answer with and without that prefix.
    path: &'a str,
    /// The HTTP API, if the path is below `/mles/` and this server has the API.
    api: Option<(&'a Channels, &'a Accepted)>,
    /// The same for ntfy's API, if the path is not one of ours.
    ntfy: Option<(&'a Channels, &'a Accepted)>,
}

/// Answers a request. Without `accepted`, there is no HTTP API.
pub(super) fn respond(
    web: &Web,
    request: &mut Request<'_, '_>,
    accepted: Option<&Accepted>,
    admission: &Admission,
) -> Reply {
    let below = http::below_page(request.head);
    let api = web.channels.get().zip(accepted);
    let is_ours = below.is_some() || matches!(request.head.path(), "/mles" | "/healthz");
    let cx = Context {
        web,
        admission,
        path: below.unwrap_or(request.head.path()),
        api: below.and(api),
        ntfy: api.filter(|(channels, _)| channels.ntfy.is_some() && !is_ours),
    };
    let reply = ROUTES.iter().find_map(|route| route(&cx, request));
    // 404, or 405 for a method other than GET and HEAD.
    reply.unwrap_or_else(|| cx.built_in_reply(request))
}

impl Context<'_> {
    /// The response that a connection would also get without a web server.
    fn built_in(&self, request: &Request<'_, '_>) -> http::Response {
        let availability = self.admission.availability();
        http::built_in(request.head, self.path, availability, &self.web.health)
    }

    fn built_in_reply(&self, request: &Request<'_, '_>) -> Reply {
        Reply::Response(from_bytes(self.built_in(request)))
    }
}

fn exposed_secret(_: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    let refuse = || Reply::Last(from_bytes(Refusal::ChangedLink.into()));
    request.head.is_changed_link().then(refuse)
}

fn proxy(cx: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    cx.web.proxies.respond(request).map(Reply::Response)
}

fn changed_link(cx: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    changed_link::redirect(request.head, cx.web.sites.is_some()).map(Reply::Response)
}

/// A file never hides a channel from a sender.
fn website(cx: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    let is_message = cx.api.or(cx.ntfy).is_some() && !is_read(request.head);
    let sites = cx.web.sites.as_ref().filter(|_| !is_message)?;
    sites.respond(request).map(Reply::Response)
}

/// Q1.5
fn page_folder(cx: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    let head = request.head;
    let matches = head.path() == "/mles" && (is_read(head) || cx.web.sites.is_some());
    matches.then(|| Reply::Response(redirect_to_folder(head)))
}

fn other_upgrade(cx: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    request
        .head
        .is_upgrade()
        .then(|| cx.built_in_reply(request))
}

fn status(cx: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    let matches = is_read(request.head) && matches!(cx.path, "/healthz" | "/favicon.ico");
    matches.then(|| cx.built_in_reply(request))
}

/// Even on a server without push, this path must not lead to a channel (N1.5).
fn push_key(cx: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    let is_ours = cx.web.health.has_push_key() || cx.api.is_some();
    let matches = is_read(request.head) && cx.path == "/push-key" && is_ours;
    matches.then(|| cx.built_in_reply(request))
}

fn page(cx: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    let matches = is_read(request.head) && http::is_page_file(cx.path);
    let file = || {
        cx.web
            .page
            .respond(request.head, cx.path, cx.built_in(request))
    };
    matches.then(file).map(Reply::Response)
}

fn channels(cx: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    let (channels, accepted) = cx.api?;
    Some(channels.respond(request, cx.path, accepted))
}

fn ntfy_socket(cx: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    let matches = request.head.is_upgrade() && cx.path.ends_with("/ws");
    matches.then(|| ntfy(cx, request))?
}

/// Beside a website, an unknown page is the website's business.
fn ntfy(cx: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    let (channels, accepted) = cx.ntfy?;
    channels.respond_as_ntfy(request, accepted, cx.web.sites.is_some())
}

fn website_404(cx: &Context<'_>, request: &mut Request<'_, '_>) -> Option<Reply> {
    let sites = cx.web.sites.as_ref().filter(|_| is_read(request.head))?;
    Some(Reply::Response(sites.not_found(request)))
}
