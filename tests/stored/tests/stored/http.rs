//! Reads and writes channels over HTTP.

use black_box::{Response, Server};
use serde_json::Value;

/// Sends a request such as `POST /mles/news`, with a key unless that is empty.
///
/// The response to HTTP/1.0 has no chunks, which could split a line.
pub(crate) fn request(server: &Server, line: &str, key: &str, body: &str) -> Response {
    let mut head = format!("{line} HTTP/1.0\r\nHost: localhost\r\n");
    if !key.is_empty() {
        head += &format!("Authorization: Bearer {key}\r\n");
    }
    server.request(format!(
        "{head}Content-Length: {}\r\n\r\n{body}",
        body.len()
    ))
}

pub(crate) fn status(server: &Server, line: &str, key: &str, body: &str) -> u16 {
    request(server, line, key, body).status
}

/// One field of each line. A line without the field, such as a gap notice, appears as null.
#[track_caller]
pub(crate) fn column(server: &Server, path: &str, key: &str, field: &str) -> Vec<Value> {
    let response = request(server, &format!("GET {path}"), key, "");
    assert_eq!(response.status, 200, "{path}: {}", response.text());
    let parse = |line: &str| line.parse::<Value>().unwrap()[field].take();
    response.text().lines().map(parse).collect()
}

/// One text field of the lines that contain it.
#[track_caller]
pub(crate) fn texts(server: &Server, path: &str, key: &str, field: &str) -> Vec<String> {
    let values = column(server, path, key, field);
    let texts = values.iter().filter_map(Value::as_str);
    texts.map(str::to_owned).collect()
}
