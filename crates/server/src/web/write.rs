//! Writes a response in as few records and system calls as possible.

use std::fmt;
use std::io::{self, BufWriter, ErrorKind, Read, Write};
use std::time::SystemTime;

use mles_connection::http::Head;

use crate::web::connection::Connection;
use crate::web::message::{Body, Response};
use crate::web::outgoing::{Outgoing, PIECE};
use crate::web::proxy::UpstreamBody;

/// A body that is made while it is sent, because its text can be much larger than its source.
pub(crate) struct Generated {
    pub(crate) length: u64,
    pub(crate) source: Box<dyn fmt::Display>,
}

impl fmt::Debug for Generated {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Generated({})", self.length)
    }
}

/// Writes a response, except for what follows an upgrade. Returns whether the connection stays open for another request.
pub(crate) fn write(
    response: &mut Response,
    generated: Option<Generated>,
    head: &Head<'_>,
    keep: bool,
    connection: &mut Connection<'_>,
) -> io::Result<bool> {
    let has_body = head.method() != "HEAD";
    let length = generated
        .as_ref()
        .map_or(response.body.length(), |body| Some(body.length));
    let is_endless = length.is_none() && has_body && matches!(response.body, Body::Stream(_));
    let is_chunked = is_endless && head.is_http11();
    let keep = keep && (is_chunked || !is_endless);
    // Only another server sends its own.
    let has_date = matches!(response.body, Body::Stream(_) | Body::Tunnel(_))
        && response
            .names()
            .any(|name| name.eq_ignore_ascii_case(b"date"));
    let mut own = match has_date {
        true => String::new(),
        false => format!("Date: {}\r\n", httpdate::fmt_http_date(SystemTime::now())),
    };
    if is_chunked {
        own.push_str("Transfer-Encoding: chunked\r\n");
    }
    if !keep && !matches!(response.body, Body::Tunnel(_)) {
        own.push_str("Connection: close\r\n");
    }
    let mut out = response.head(&own, length);
    out.extend_from_slice(b"\r\n");
    if let Some(body) = generated.filter(|_| has_body) {
        let mut buffered = BufWriter::with_capacity(PIECE, connection);
        let result = buffered
            .write_all(&out)
            .and_then(|()| write!(buffered, "{}", body.source))
            .and_then(|()| buffered.flush());
        // Dropping the buffer would wait for a stalled client once more.
        drop(buffered.into_parts());
        return result.map(|()| keep);
    }
    match &mut response.body {
        _ if !has_body => connection.write_all(&out)?,
        Body::Bytes(bytes) if bytes.len() <= PIECE => {
            out.extend_from_slice(bytes);
            connection.write_all(&out)?;
        }
        Body::Bytes(bytes) => {
            connection.write_all(&out)?;
            connection.write_all(bytes)?;
        }
        Body::File { file, length } => {
            let mut out = Outgoing::new(out, Some(*length), false);
            let mut file = file.take(*length);
            while out.read(&mut file)? > 0 {
                connection.write_all(out.take())?;
            }
            connection.write_all(out.take())?;
            if file.limit() > 0 {
                // The length was announced: the client must see that the rest is missing.
                return Err(ErrorKind::UnexpectedEof.into());
            }
        }
        Body::Stream(body) => {
            send_stream(body, Outgoing::new(out, length, is_chunked), connection)?
        }
        Body::Tunnel(_) => connection.write_all(&out)?,
    }
    connection.flush()?;
    Ok(keep)
}

/// Sends a body of another server as it arrives. What has arrived together leaves together.
fn send_stream(
    body: &mut UpstreamBody,
    mut out: Outgoing,
    connection: &mut Connection<'_>,
) -> io::Result<()> {
    loop {
        let is_ready = body.is_ready();
        if !is_ready || out.is_full() {
            connection.write_all(out.take())?;
            connection.flush()?;
        }
        if !is_ready {
            body.wait(&connection.socket())?;
        }
        let read = out.read(body);
        if !matches!(read, Ok(1..)) {
            // If the body breaks off, the client gets what there is, and no end.
            connection.write_all(out.take())?;
            connection.flush()?;
            return read.map(drop);
        }
    }
}
