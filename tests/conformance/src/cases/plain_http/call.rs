//! One HTTP request below `/mles/`, and its response.

use std::fmt::{self, Write as _};
use std::time::{Duration, Instant};

use data_encoding::BASE64;
use serde_json::Value;

use super::formats::encoded;
use crate::case::{Judged, Stop, holds};
use crate::connection::Connection;
use crate::server_test::ServerTest;
use crate::transcript::{Way, shown};
use crate::wire::{End, Read, Request, Response};

/// The longest response that the tester reads, in bytes.
const RESPONSE_MAX: usize = 256 << 20;

/// Where a request carries the server's key (Q2.1). A transcript shows `KEY` in its place.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Key {
    Nowhere,
    /// As a Bearer token if the key can be one, because proxies log queries. Otherwise in the query.
    Usual,
    Query,
    Bearer,
    /// As the password of this user. The request names the user even if there is no key.
    Basic(&'static str),
}

/// Whether a key has the syntax of a Bearer token (RFC 6750, 2.1).
pub(crate) fn is_bearer_token(key: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~+/".contains(&byte);
    key.trim_end_matches('=').bytes().all(is_allowed)
}

/// A request that has not been sent yet.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    who: &'static str,
    method: &'static str,
    target: String,
    fields: Vec<(String, String)>,
    body: Vec<u8>,
    key: Key,
}

/// The path of a channel.
pub(crate) fn path(channel: &str) -> String {
    format!("/mles/{}", encoded(channel))
}

impl Call {
    pub(crate) fn new(method: &'static str, target: impl Into<String>) -> Self {
        Self {
            who: "client",
            method,
            target: target.into(),
            fields: Vec::new(),
            body: Vec::new(),
            key: Key::Usual,
        }
    }

    /// Publishes a message.
    pub(crate) fn post(channel: &str, body: impl Into<Vec<u8>>) -> Self {
        Self::new("POST", path(channel)).body(body)
    }

    /// Reads the messages of a channel.
    pub(crate) fn read(channel: &str) -> Self {
        Self::new("GET", path(channel) + "/messages").by("reader")
    }

    /// Reads or deletes one message.
    pub(crate) fn message(method: &'static str, channel: &str, id: &str) -> Self {
        Self::new(
            method,
            format!("{}/messages/{}", path(channel), encoded(id)),
        )
    }

    /// Names the connection in the transcript.
    pub(crate) fn by(self, who: &'static str) -> Self {
        Self { who, ..self }
    }

    pub(crate) fn key(self, key: Key) -> Self {
        Self { key, ..self }
    }

    /// Appends parameters, which are already percent-encoded.
    pub(crate) fn query(mut self, parameters: &str) -> Self {
        self.target = with_query(&self.target, parameters);
        self
    }

    pub(crate) fn with(mut self, name: &str, value: impl ToString) -> Self {
        self.fields.push((name.to_owned(), value.to_string()));
        self
    }

    /// Adds a body and its `Content-Length`.
    pub(crate) fn body(self, body: impl Into<Vec<u8>>) -> Self {
        let body = body.into();
        self.with("Content-Length", body.len()).bytes(body)
    }

    /// Sets the bytes that follow the head, without declaring them.
    pub(crate) fn bytes(self, bytes: impl Into<Vec<u8>>) -> Self {
        let body = bytes.into();
        Self { body, ..self }
    }

    /// Returns the request, and its line for the transcript.
    fn request(&self, test: &ServerTest) -> (Request, String) {
        let mut request = test.plain_request().method(self.method).at(&self.target);
        let mut line = self.to_string();
        let key = test.target().key.as_deref();
        match (self.key, key) {
            (Key::Basic(user), _) => {
                let login = format!("{user}:{}", key.unwrap_or_default());
                let value = format!("Basic {}", BASE64.encode(login.as_bytes()));
                request = request.with("Authorization", &value);
                let password = key.map_or("", |_| "KEY");
                let _ = write!(line, "; Authorization: Basic base64({user}:{password})");
            }
            (Key::Nowhere, _) | (_, None) => {}
            (Key::Usual | Key::Bearer, Some(key)) if is_bearer_token(key) => {
                request = request.with("Authorization", &format!("Bearer {key}"));
                line += "; Authorization: Bearer KEY";
            }
            (_, Some(key)) => {
                request.target = with_query(&self.target, &format!("key={}", encoded(key)));
                line = self.clone().query("key=KEY").to_string();
            }
        }
        for (name, value) in &self.fields {
            request = request.with(name, value);
            let _ = write!(line, "; {name}: {value}");
        }
        if !self.body.is_empty() {
            let _ = write!(line, "; {}", shown(&self.body));
        }
        (request, line)
    }

    /// Sends the request on a new connection.
    pub(crate) fn open(&self, test: &ServerTest) -> Judged<Exchange> {
        self.open_on(test, test.tls(self.who)?)
    }

    /// Sends the request on this connection.
    pub(crate) fn open_on(&self, test: &ServerTest, connection: Connection) -> Judged<Exchange> {
        if matches!(self.method, "POST" | "PUT") {
            test.may_send(1, self.body.len())?;
        }
        let mut exchange = Exchange {
            connection,
            response: Response::new(0),
            unread: Vec::new(),
        };
        let (request, line) = self.request(test);
        let bytes = [&request.encode()[..], &self.body].concat();
        exchange.connection.patience = test.time_for(bytes.len() as u64);
        exchange.connection.send(&bytes, &line)?;
        Ok(exchange)
    }

    /// Sends the request, and returns the whole response.
    pub(crate) fn send(&self, test: &ServerTest) -> Judged<Response> {
        let response = self.open(test)?.response()?;
        test.has_room(&response).map(|()| response)
    }

    /// Sends the request, which must get one of these statuses.
    pub(crate) fn gets(&self, test: &ServerTest, statuses: &[u16]) -> Judged<Response> {
        let response = self.send(test)?;
        has_status(&response, statuses, self).map(|()| response)
    }

    /// Sends a message that the server must accept, and returns the answer of Q3.5.
    pub(crate) fn is_accepted(&self, test: &ServerTest) -> Judged<Value> {
        object_in(&self.gets(test, ACCEPTED)?.body)
    }

    /// Sends a request that must get 200, and returns the lines of its answer.
    pub(crate) fn lines(&self, test: &ServerTest) -> Judged<Vec<Value>> {
        lines_in(&self.gets(test, &[200])?.body)
    }
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const LONGEST: usize = 200;
        match self.target.get(..LONGEST) {
            Some(start) => write!(f, "{} {start}… ({} bytes)", self.method, self.target.len()),
            None => write!(f, "{} {}", self.method, self.target),
        }
    }
}

fn with_query(target: &str, parameters: &str) -> String {
    let separator = if target.contains('?') { '&' } else { '?' };
    format!("{target}{separator}{parameters}")
}

/// The statuses of an accepted message (Q3.5).
pub(crate) const ACCEPTED: &[u16] = &[200, 202];

/// Checks the status of the response to `what`.
pub(crate) fn has_status(response: &Response, statuses: &[u16], what: impl fmt::Display) -> Judged {
    let expected = Vec::from_iter(statuses.iter().map(u16::to_string)).join(" or ");
    holds(
        statuses.contains(&response.status),
        format!("{expected} for {what}"),
        format!("{} {}", response.status, shown(&response.body)),
    )
}

/// Checks a header field of a response. `is_right` is the result of the check.
pub(crate) fn has_field(response: &Response, name: &str, is_right: bool, expected: &str) -> Judged {
    let came = match Vec::from_iter(response.all(name)).join(", ") {
        values if values.is_empty() => format!("{} without {name}", response.status),
        values => format!("{} with {name}: {values:?}", response.status),
    };
    holds(is_right, format!("{name}: {expected}"), came)
}

/// Parses a JSON object.
pub(crate) fn object_in(bytes: &[u8]) -> Judged<Value> {
    let object = serde_json::from_slice(bytes).ok().filter(Value::is_object);
    object.ok_or_else(|| Stop::fail("a JSON object", shown(bytes)))
}

/// Parses one JSON object in each line that is not empty.
pub(crate) fn lines_in(body: &[u8]) -> Judged<Vec<Value>> {
    let lines = body.split(|byte| *byte == b'\n');
    let lines = lines.filter(|line| !line.trim_ascii().is_empty());
    lines.map(object_in).collect()
}

/// Checks that the lines of an answer are exactly these texts.
pub(crate) fn has_texts(lines: &[Value], texts: &[impl AsRef<str>], call: &Call) -> Judged {
    let texts = Vec::from_iter(texts.iter().map(|it| Value::from(it.as_ref())));
    let payload = |line: &Value| line.get("payload").unwrap_or(line).clone();
    let came = Vec::from_iter(lines.iter().map(payload));
    let expected = format!("{} for {call}", crate::listed(&texts));
    holds(came == texts, expected, crate::listed(&came))
}

/// A request that was sent, and the part of its response that has arrived.
#[derive(Debug)]
pub(crate) struct Exchange {
    pub(crate) connection: Connection,
    response: Response,
    unread: Vec<u8>,
}

impl Exchange {
    /// Waits for more bytes, and returns the end of the connection if that comes instead.
    fn receive(&mut self, deadline: Instant, expected: &str) -> Judged<Option<End>> {
        if self.unread.len() + self.response.body.len() > RESPONSE_MAX {
            return Err(Stop::fail(expected, "more than 256 MiB"));
        }
        let (began, mut buffer) = (Instant::now(), vec![0; 1 << 14]);
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            match self.connection.stream.read(&mut buffer, left) {
                Read::Nothing if left.is_zero() => {
                    let seconds = began.elapsed().as_secs_f32();
                    return Err(self.missed(expected, format!("nothing within {seconds:.1} s")));
                }
                Read::Bytes(count) => {
                    self.unread.extend(&buffer[..count]);
                    return Ok(None);
                }
                Read::End(end) => return Ok(Some(end)),
                Read::Nothing => {}
            }
        }
    }

    fn deadline(&self) -> Instant {
        Instant::now() + self.connection.patience
    }

    fn missed(&self, expected: &str, then: impl fmt::Display) -> Stop {
        let came = match [&self.response.body[..], &self.unread].concat() {
            bytes if bytes.is_empty() => then.to_string(),
            bytes => format!("{}, then {then}", shown(&bytes)),
        };
        self.record(Way::Note, &came);
        Stop::fail(expected, came)
    }

    fn record(&self, way: Way, what: &str) {
        let connection = &self.connection;
        connection.transcript.add(&connection.who, way, what);
    }

    /// Allows this time for each further step.
    pub(crate) fn patient_for(mut self, time: Duration) -> Self {
        self.connection.patience = time;
        self
    }

    /// Returns whether the server neither answers nor disconnects in this time.
    pub(crate) fn stays_silent(&mut self, time: Duration) -> bool {
        self.receive(Instant::now() + time, "").is_err()
    }

    /// Waits for the next head, which may be that of an interim response.
    pub(crate) fn head(&mut self) -> Judged<Response> {
        const EXPECTED: &str = "a response in HTTP/1.1";
        let deadline = self.deadline();
        let (response, length) = loop {
            match Response::parse(&self.unread) {
                Ok(Some(parsed)) => break parsed,
                Ok(None) => {}
                Err(error) => return Err(self.missed(EXPECTED, error)),
            }
            if let Some(end) = self.receive(deadline, EXPECTED)? {
                return Err(self.missed(EXPECTED, end));
            }
        };
        self.unread.drain(..length);
        let mut line = response.status.to_string();
        for (name, value) in &response.fields {
            let _ = write!(line, "; {name}: {value}");
        }
        self.record(Way::Came, &line);
        self.response = response.clone();
        Ok(response)
    }

    /// Waits for the final response and its whole body.
    pub(crate) fn response(&mut self) -> Judged<Response> {
        let deadline = self.deadline();
        while (100..200).contains(&self.head()?.status) && Instant::now() < deadline {}
        let is_delimited = self.response.is_chunked() || self.response.length().is_some();
        match self.rest()? {
            Some(end) if is_delimited => Err(self.missed("a complete body", end)),
            Some(_) | None => Ok(self.response.clone()),
        }
    }

    pub(crate) fn is_chunked(&self) -> bool {
        self.response.is_chunked()
    }

    fn take_body(&mut self) -> Judged<bool> {
        let taken = self.response.take_body(&mut self.unread);
        taken.map_err(|error| self.missed("a body in chunks", error))
    }

    /// Reads the rest of the body, and returns the end of the connection if that comes first.
    pub(crate) fn rest(&mut self) -> Judged<Option<End>> {
        /// The slowest rate that a long body may have.
        const BYTES_A_MILLISECOND: u64 = 1 << 10;
        let (deadline, mut end) = (self.deadline(), None);
        while end.is_none() && !self.take_body()? {
            let bytes = (self.unread.len() + self.response.body.len()) as u64;
            let extra = Duration::from_millis(bytes / BYTES_A_MILLISECOND);
            end = self.receive(deadline + extra, "the end of the response")?;
        }
        let lines = self.response.body.split_inclusive(|byte| *byte == b'\n');
        lines.for_each(|line| self.record(Way::Came, &shown(line)));
        Ok(end)
    }

    /// Waits for the next line of the body, which may be empty.
    pub(crate) fn line(&mut self, expected: &str) -> Judged<Vec<u8>> {
        let deadline = self.deadline();
        loop {
            let is_complete = self.take_body()?;
            if let Some(end) = self.response.body.iter().position(|byte| *byte == b'\n') {
                let line = Vec::from_iter(self.response.body.drain(..=end));
                self.record(Way::Came, &shown(&line));
                return Ok(line.trim_ascii().to_vec());
            }
            if is_complete {
                return Err(self.missed(expected, "the end of the response"));
            }
            if let Some(end) = self.receive(deadline, expected)? {
                return Err(self.missed(expected, end));
            }
        }
    }

    /// Waits for the next line that is not empty.
    pub(crate) fn object(&mut self, expected: &str) -> Judged<Value> {
        let deadline = self.deadline();
        while Instant::now() < deadline {
            let line = self.line(expected)?;
            if !line.is_empty() {
                return object_in(&line);
            }
        }
        Err(Stop::fail(expected, "only empty lines"))
    }
}
