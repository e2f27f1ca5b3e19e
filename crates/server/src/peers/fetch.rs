//! Downloads one small page.

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};

use httparse::{EMPTY_HEADER, Response, Status};
use mles_common::http::{HEAD_MAX, HEADERS_MAX, host, values};
use mles_common::io::address::Address;
use mles_connection::http::{Framing, response_length};

/// Requests the page at this address, and reads it: at most `max` bytes. `stream` leads to its server, and limits the
/// time.
///
/// # Errors
/// There is no page; a clause for the log.
pub fn fetch(
    mut stream: impl Read + Write,
    address: &Address,
    max: usize,
) -> Result<Vec<u8>, String> {
    let (host, path, version) = (host(address), address.path(), env!("CARGO_PKG_VERSION"));
    let request = format!(
        "GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\nAccept: text/plain, */*;q=0.5\r\n\
         Accept-Encoding: identity\r\nUser-Agent: mles/{version}\r\n\r\n"
    );
    let asked = stream.write_all(request.as_bytes());
    asked.and_then(|()| stream.flush()).map_err(broken)?;
    let mut input = BufReader::new(stream);
    match read_status(&mut input)? {
        (200, framing) => read_body(&mut input, framing, max),
        (code @ (301..=303 | 307..=308), _) => Err(format!(
            "it redirects (HTTP {code}), which is not supported: give the final address"
        )),
        (code, _) => Err(format!("it answers with HTTP {code}")),
    }
}

/// Reads a body of at most `max` bytes.
pub(crate) fn read_body(
    mut input: impl BufRead,
    mut framing: Framing,
    max: usize,
) -> Result<Vec<u8>, String> {
    let mut page = Vec::new();
    let mut buffer = [0; 4096];
    loop {
        match framing.read(&mut input, &mut buffer).map_err(broken)? {
            0 => return Ok(page),
            count if page.len() + count > max => {
                return Err(format!("its response is larger than {max} bytes"));
            }
            count => page.extend_from_slice(&buffer[..count]),
        }
    }
}

/// Reads the head of the final response. Returns its status, and the framing of its body if the status is 200.
pub(crate) fn read_status(input: &mut impl BufRead) -> Result<(u16, Framing), String> {
    let mut head = Vec::new();
    loop {
        let room = HEAD_MAX - head.len();
        let line = input.take(room as u64).read_until(b'\n', &mut head);
        match line.map_err(broken)? {
            0 if room == 0 => return Err("the head of its response is too long".to_owned()),
            0 if head.is_empty() => return Err("it closed the connection".to_owned()),
            0 => return Err(CUT_OFF.to_owned()),
            _ => {}
        }
        let mut fields = [EMPTY_HEADER; HEADERS_MAX];
        let mut response = Response::new(&mut fields);
        match response.parse(&head) {
            Ok(Status::Complete(_)) => {}
            Ok(Status::Partial) => continue,
            Err(error) => return Err(format!("it does not speak HTTP ({error})")),
        }
        match response.code.unwrap_or_default() {
            200 => {}
            // An interim response (RFC 9110 section 15.2).
            100 | 102..=199 => {
                head.clear();
                continue;
            }
            code => return Ok((code, Framing::of_response(&[], Some(0))?)),
        }
        let identity = |value: &[u8]| value.eq_ignore_ascii_case(b"identity");
        if !values(response.headers, "content-encoding").all(identity) {
            let why = "its response is compressed, although the request does not allow that";
            return Err(why.to_owned());
        }
        let length = response_length(response.headers)?;
        return Ok((200, Framing::of_response(response.headers, length)?));
    }
}

/// Why reading or writing failed.
fn broken(error: io::Error) -> String {
    if error.kind() == ErrorKind::InvalidData {
        "its response is malformed".to_owned()
    } else if error.kind() == ErrorKind::UnexpectedEof && error.get_ref().is_none() {
        CUT_OFF.to_owned()
    } else {
        // Such as TLS without its close alert: the page may be truncated.
        format!("it closed the connection ({error})")
    }
}

const CUT_OFF: &str = "it closed the connection before the end of its response";

#[cfg(test)]
mod tests;
