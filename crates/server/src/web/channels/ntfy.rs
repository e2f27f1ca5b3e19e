//! The HTTP API of ntfy, with `--ntfy`. See `docs/ntfy.md`.
//!
//! A topic is a channel, a subscription is a feed, and an attachment is an ordinary file message.

use data_encoding::BASE64URL_NOPAD;
use error::Error;
use mles_connection::admission::Accepted;
use mles_connection::http::Head;
use mles_connection::pending::Policy;
use mles_sansio::access::Channels as Pattern;
use mles_sansio::feed::List;
use mles_sansio::publish::Caller;
use mles_sansio::unstable::sequence::State;
use mles_sansio::{EntryId, Name};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use super::target::{self, parameter};
use super::{Channels, for_any_origin, from_client, preflight, refused, rejected};
use crate::base::node_handle::NodeHandle;
use crate::web::message::{Request, Response, is_read};
use crate::web::requests::Reply;

mod error;
mod event;
mod file;
pub(crate) mod fuzz;
mod options;
mod publish;
mod subscribe;

pub(super) use publish::Ntfy;
pub(super) use subscribe::fuzz_subscribe;

#[derive(Debug, PartialEq, Eq)]
enum Route<'p> {
    /// Without a topic, the body is JSON that names one.
    Publish(Option<&'p str>),
    /// Publishes, clears or deletes the alert with a sequence ID.
    Update {
        topic: &'p str,
        id: &'p str,
        state: State,
    },
    Subscribe {
        topics: &'p str,
        is_websocket: bool,
    },
    File(&'p str, &'p str),
    Auth(&'p str),
    Health,
    Account,
    Token,
    /// The page of a topic in a browser.
    Page(&'p str),
    /// A feature of ntfy that this server lacks, and the sentence that says so.
    Unsupported(&'static str),
    Unknown,
}

impl<'p> Route<'p> {
    fn of(head: &Head<'p>) -> Self {
        let path = head.path().strip_prefix('/').unwrap_or_default();
        let parts = Vec::from_iter(path.strip_suffix('/').unwrap_or(path).splitn(4, '/'));
        let update = |topic, id, state| Self::Update { topic, id, state };
        match (head.method(), &parts[..]) {
            ("GET", ["v1", "health"]) => Self::Health,
            ("GET", ["v1", "account"]) => Self::Account,
            ("POST", ["v1", "account", "token"]) => Self::Token,
            (_, ["v1", _, ..]) => Self::Unknown,
            ("POST" | "PUT", [""]) => Self::Publish(None),
            ("POST" | "PUT", [_, "webhook"]) => {
                Self::Unsupported("The address of a webhook is /mles/CHANNEL/webhook.")
            }
            ("POST", ["message"]) if is_for_gotify(head) => Self::Unsupported(
                "This server does not have the API of Gotify: send the JSON to /mles/CHANNEL/webhook.",
            ),
            ("POST" | "PUT", [topic] | [topic, ""]) => Self::Publish(Some(topic)),
            ("POST" | "PUT", &[topic, id]) => update(topic, id, State::Open),
            ("PUT", &[topic, id, "clear" | "read"]) => update(topic, id, State::Cleared),
            ("DELETE", &[topic, id]) => update(topic, id, State::Deleted),
            ("GET", [topics, format @ ("json" | "ws")]) => Self::Subscribe {
                topics,
                is_websocket: *format == "ws",
            },
            ("GET", [topics, "auth"]) => Self::Auth(topics),
            ("GET" | "HEAD", [topic, "file", id]) => Self::File(topic, id),
            ("GET", [_, "sse" | "raw"]) => {
                Self::Unsupported("This server has no /sse and /raw: use /json or /ws.")
            }
            ("GET", [_, "publish" | "send" | "trigger"]) => Self::Unsupported(
                "A GET request publishes nothing on this server: use POST or PUT.",
            ),
            (_, [_, _, "clear" | "read" | "delete"]) => Self::Unsupported(
                "Clear an alert with PUT /TOPIC/ID/clear, or delete it with DELETE /TOPIC/ID.",
            ),
            ("GET" | "HEAD", [topic]) if is_topic(topic) => Self::Page(topic),
            _ => Self::Unknown,
        }
    }
}

impl Channels {
    /// Whether a request outside `/mles/` publishes a message.
    pub(crate) fn is_ntfy_message(&self, head: &Head<'_>) -> bool {
        self.ntfy.is_some() && matches!(Route::of(head), Route::Publish(_) | Route::Update { .. })
    }

    /// Answers a request outside `/mles/`. With `has_website`, it leaves unknown pages to that website.
    pub(crate) fn respond_as_ntfy(
        &self,
        request: &mut Request<'_, '_>,
        accepted: &Accepted,
        has_website: bool,
    ) -> Option<Reply> {
        let (head, route) = (request.head, Route::of(request.head));
        let is_from_browser = head.values("accept").any(|it| it.starts_with(b"text/html"));
        let is_page = match route {
            Route::Page(_) | Route::Unknown => !head.path().starts_with("/v1/"),
            Route::File(_, id) => EntryId::parse(id).is_none(),
            Route::Subscribe { .. } | Route::Auth(_) | Route::Unsupported(_) => is_from_browser,
            Route::Publish(_)
            | Route::Update { .. }
            | Route::Health
            | Route::Account
            | Route::Token => false,
        };
        if has_website && is_page && is_read(head) {
            return None;
        }
        let reply = match accepted.check(head) {
            Some(refusal) => Err(refused(refusal).into()),
            None if head.method() == "OPTIONS" => Ok(Reply::Response(preflight())),
            None => self.ntfy_route(request, route, accepted),
        };
        Some(match reply {
            Ok(Reply::Response(response)) => Reply::Response(for_any_origin(response)),
            Ok(Reply::Generated(response, body)) => {
                Reply::Generated(for_any_origin(response), body)
            }
            Ok(reply @ (Reply::Last(_) | Reply::Session(_))) => reply,
            // Q2.4
            Err(error) => {
                let has_key = caller(request, "".into()).is_ok_and(|it| it.key.is_some());
                Reply::Last(for_any_origin(error.into_response(has_key)))
            }
        })
    }

    fn ntfy_route(
        &self,
        request: &mut Request<'_, '_>,
        route: Route<'_>,
        accepted: &Accepted,
    ) -> Result<Reply, Error> {
        let response = match route {
            Route::Publish(topic) => {
                self.ntfy_publish(request, topic, Ntfy::new(topic.is_none()), accepted)?
            }
            Route::Update { topic, id, state } => {
                let form = Ntfy::for_sequence(&percent_decode_str(id).decode_utf8_lossy(), state);
                self.ntfy_publish(request, Some(topic), form, accepted)?
            }
            Route::Subscribe {
                topics,
                is_websocket,
            } => {
                return self.ntfy_subscribe(request, parse_topics(topics)?, is_websocket, accepted);
            }
            Route::File(topic, id) => {
                let id = EntryId::parse(id).ok_or(error::NOT_FOUND)?;
                self.ntfy_file(request, caller(request, parse_topic(topic)?)?, id)?
            }
            Route::Auth(topics) => {
                let (caller, list) = (caller(request, "".into())?, parse_topics(topics)?);
                self.feed_header(request, caller, list, (None, None))?;
                json_response(&json!({ "success": true }))
            }
            Route::Health => json_response(&json!({ "healthy": true })),
            Route::Account => {
                let caller = caller(request, "".into())?;
                let label = self.label(request, &caller)?;
                // For ntfy's clients, `*` is the anonymous user, who needs no key.
                let unlabelled = if caller.key.is_some() { "mles" } else { "*" };
                let stats = Value::from_iter(COUNTERS.map(|name| (name, 0)));
                json_response(
                    &json!({ "username": label.as_deref().unwrap_or(unlabelled), "stats": stats }),
                )
            }
            Route::Token => {
                let caller = caller(request, "".into())?;
                self.label(request, &caller)?;
                let key = caller.key.ok_or(error::NO_KEY)?;
                json_response(&json!({ "token": String::from_utf8_lossy(key.as_bytes()) }))
            }
            Route::Page(topic) => {
                let sentence = "This is a channel: open it in a browser, or add /json to read it.";
                let up = if request.head.path().ends_with('/') {
                    "."
                } else {
                    ""
                };
                Response::text(303, sentence)
                    .with("Location", format!("{up}./mles/#channel={topic}"))
            }
            Route::Unsupported(sentence) => return Err(Error::Own(40000, sentence.into())),
            Route::Unknown => return Err(error::NOT_FOUND),
        };
        Ok(Reply::Response(response))
    }

    /// The first column of the caller's line in the key file.
    fn label(&self, request: &Request<'_, '_>, caller: &Caller) -> Result<Option<Name>, Response> {
        let (node, key) = (NodeHandle::new(self.inbox.clone()), caller.key.clone());
        match node.inspect(move |node, now| node.internals().label_of(now, key.as_ref())) {
            Ok(label) => label.map_err(|rejection| rejected(request.client, &rejection)),
            Err(_) => Err(refused(mles_connection::http::Refusal::ShuttingDown)),
        }
    }
}

/// Who sends a request. `?auth=` takes the place of the header `Authorization`, for browsers' WebSockets.
fn caller(request: &Request<'_, '_>, topic: Name) -> Result<Caller, Response> {
    let head = request.head;
    let auth = parameter(head, "auth").or_else(|| parameter(head, "authorization"));
    let auth = auth.map(|it| {
        let text = percent_decode_str(it).decode_utf8_lossy();
        let text = text
            .trim_end_matches('=')
            .replace('+', "-")
            .replace('/', "_");
        BASE64URL_NOPAD.decode(text.as_bytes()).unwrap_or_default()
    });
    let authorization = auth
        .as_deref()
        .or_else(|| head.values("authorization").next());
    let mut caller = target::caller_with(head, topic, authorization)?;
    // ntfy has no such parameter, and would accept any value.
    caller.name = target::sender_name(head).unwrap_or_default();
    Ok(from_client(caller, request.client))
}

/// Gotify's clients post to `/message`, with a token of that API, or with JSON.
fn is_for_gotify(head: &Head<'_>) -> bool {
    head.values("x-gotify-key").next().is_some()
        || parameter(head, "token").is_some()
        || head
            .values("content-type")
            .any(|value| value.starts_with(b"application/json"))
}

fn is_topic(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    (1..=64).contains(&text.len()) && text.bytes().all(is_allowed)
}

fn parse_topic(text: &str) -> Result<Name, Error> {
    is_topic(text)
        .then(|| text.into())
        .ok_or(error::INVALID_TOPIC)
}

fn parse_topics(text: &str) -> Result<List, Error> {
    let text = percent_decode_str(text).decode_utf8_lossy();
    let topics = text.split(',').map(|it| parse_topic(it).map(Pattern::One));
    let list = List::new(topics.collect::<Result<_, _>>()?);
    list.map_err(|_| Error::Own(40009, "Subscribe to at most 64 topics at once.".into()))
}

fn json_response(value: &Value) -> Response {
    Response::uncached(200, "", "application/json", format!("{value}\n"))
}

/// The statistics of an account, which Home Assistant requires. This server reports 0 for each.
const COUNTERS: [&str; 10] = [
    "messages",
    "messages_remaining",
    "emails",
    "emails_remaining",
    "calls",
    "calls_remaining",
    "reservations",
    "reservations_remaining",
    "attachment_total_size",
    "attachment_total_size_remaining",
];
