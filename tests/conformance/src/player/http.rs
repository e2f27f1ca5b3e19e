//! The event `request` and the action `response`.

use mles_cases::{Item, Step};
use serde_json::Value;

use super::{Player, not_open};
use crate::case::holds;
use crate::cases::plain_http::call::{Call, object_in};
use crate::cases::sentence;
use crate::server_test::skip_if;
use crate::wire::{Request, Response};
use crate::{Judged, Stop};

impl Player<'_> {
    pub(super) fn request(&mut self, event: &Item) -> Judged {
        let who = &*event.who;
        let (mut request, folder) = match event.flag("upgrade") {
            Some(false) => (self.test.plain_request(), ""),
            _ => (self.test.upgrade_request(), self.test.target().folder()),
        };
        request.method = event.text("method").map_or(request.method, Into::into);
        if let Some(target) = event.text("target") {
            request.target = format!("{folder}{target}");
        }
        request.version = event.text("version").map_or(request.version, Into::into);
        for (name, lines) in fields(event, "fields") {
            request = request.without(name);
            request
                .fields
                .extend(lines.into_iter().map(|line| (name.into(), line)));
        }
        if let Some(size) = event.small("size") {
            request = padded(request, size);
        }
        let bytes = match event.text("text") {
            Some(_) => event.payload(),
            None => request.encode(),
        };
        self.forget(who);
        let connection = match event.flag("tls") {
            Some(false) => self.test.tcp(who)?,
            _ => self.test.tls(who)?,
        };
        self.requests.insert(who.to_owned(), (connection, request));
        let head = String::from_utf8_lossy(&bytes)
            .trim_end()
            .replace("\r\n", "; ");
        self.write(
            who,
            &bytes,
            format!("{:.400}", head.escape_debug().to_string()),
        )
    }

    /// Skips a failed case that expects 404 or 405 from a server whose paths belong to ntfy's API.
    pub(super) fn skip_if_another_api_answers(&mut self, steps: &[Step]) -> Judged {
        let actions = steps.iter().flat_map(|step| &step.expect);
        let responses = actions.filter(|action| action.verb == "response");
        let mut statuses = responses.flat_map(|action| values(&action.members["status"]));
        if !statuses.any(|status| status == "404" || status == "405") {
            return Ok(());
        }
        self.requests.clear();
        let health = Call::new("GET", "/v1/health")
            .by("detector")
            .send(self.test);
        let health = health.and_then(|response| object_in(&response.body));
        let why = "the server serves the API of ntfy, which answers requests for unknown paths";
        skip_if(health.is_ok_and(|health| health["healthy"] == true), why)
    }

    pub(super) fn response(&mut self, action: &Item) -> Judged {
        let who = action.who.clone();
        let (mut connection, request) = self.requests.remove(&who).ok_or_else(|| not_open(&who))?;
        let response = connection.response(self.patience)?;
        self.test.has_room(&response)?;
        let is_html = |kind: &str| kind.starts_with("text/html");
        let is_error_page = response.status == 404 && response.all("Content-Type").any(is_html);
        if action.is("unless_served") && ((200..400).contains(&response.status) || is_error_page) {
            let why = format!(
                "the server serves something at any path: {}",
                response.status
            );
            return Err(Stop::Skip(why));
        }
        let may_refuse = action.is("unless_local") && self.test.target().may_refuse_origins();
        if !may_refuse || response.status != 403 {
            check(action, &response)?;
        }
        if response.status == 101 {
            let session = self.test.session(connection, &request, &response)?;
            self.sessions.insert(who, session);
        } else {
            self.requests.insert(who, (connection, request));
        }
        Ok(())
    }
}

/// The request with further fields, so that its head has so many bytes.
fn padded(mut request: Request, length: usize) -> Request {
    const FIELD: usize = 1000;
    // A field costs its name, its value, and four bytes more.
    let own = "X-Padding".len() + 4;
    loop {
        let missing = length.saturating_sub(request.encode().len());
        let value = match missing {
            0 => return request,
            short if short <= FIELD + own => short.saturating_sub(own),
            // What is left is enough for a field of its own.
            more => FIELD.min(more - 2 * own),
        };
        request = request.with("X-Padding", &"p".repeat(value));
    }
}

fn check(action: &Item, response: &Response) -> Judged {
    let came = &format!("{} {:?}", response.status, response.text().trim());
    match &*values(&action.members["status"]) {
        [] => holds(response.status != 101, "the request is refused", came)?,
        any => holds(
            any.contains(&response.status.to_string()),
            format!("status {}", any.join(" or ")),
            came,
        )?,
    }
    for (name, expected) in fields(action, "fields") {
        let lines: Vec<_> = response.all(name).map(str::trim).collect();
        holds(
            lines == expected,
            format!("{name}: {expected:?}"),
            format!("{name}: {lines:?}"),
        )?;
    }
    for (name, expected) in fields(action, "tokens") {
        let line = response.all(name).collect::<Vec<_>>().join(",");
        for token in expected {
            let is_there = line
                .split(',')
                .any(|one| one.trim().eq_ignore_ascii_case(&token));
            holds(
                is_there,
                format!("{name}: {token}"),
                format!("{name}: {line}"),
            )?;
        }
    }
    if let Some(part) = action.text("with") {
        holds(
            response.text().contains(part),
            format!("a body with {part:?}"),
            came,
        )?;
    }
    if let Some(part) = action.forbidden_in(&response.body) {
        return Err(Stop::fail(format!("a body without {part:?}"), came));
    }
    if action.is("sentence") {
        sentence(response)?;
    }
    Ok(())
}

/// The names of fields, each with its lines.
pub(super) fn fields<'a>(item: &'a Item, member: &str) -> Vec<(&'a str, Vec<String>)> {
    let fields = item.members[member].as_object().into_iter().flatten();
    fields
        .map(|(name, lines)| (&**name, values(lines)))
        .collect()
}

/// Null, a value or a list of values, as texts.
pub(super) fn values(value: &Value) -> Vec<String> {
    match value {
        Value::Null => Vec::new(),
        Value::String(text) => vec![text.clone()],
        Value::Array(list) => list.iter().flat_map(values).collect(),
        Value::Bool(_) | Value::Number(_) | Value::Object(_) => vec![value.to_string()],
    }
}
