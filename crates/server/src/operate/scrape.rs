//! Serves metrics with strict limits, so that requests on this port cannot slow down the server.

use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use mles_common::io::deadline::DeadlineStream;
use mles_common::io::thread::{SERVICE, lock, spawn};
use mles_connection::http::{self, Answer};
use mles_connection::upgrade::lingering_close;

use super::metrics::Meter;

/// Serves metrics, with a thread for each concurrent connection.
///
/// # Errors
/// The system has no more threads.
pub(crate) fn serve(meter: &Arc<Meter>, listener: TcpListener) -> io::Result<()> {
    let address = listener.local_addr()?;
    let listener = Arc::new(Mutex::new(listener));
    for _ in 0..CONNECTIONS_MAX {
        let (meter, listener) = (meter.clone(), listener.clone());
        spawn("metrics", SERVICE, move || {
            loop {
                if let Some(stream) = next(&listener) {
                    let _ = answer(&stream, || meter.exposition());
                }
            }
        })?;
    }
    tracing::info!("metrics are at http://{address}/metrics");
    Ok(())
}

/// Accepts a connection, then pauses.
fn next(listener: &Mutex<TcpListener>) -> Option<TcpStream> {
    let listener = lock(listener);
    let accepted = listener.accept();
    let pause = match &accepted {
        Ok(_) => ACCEPT_INTERVAL,
        Err(error) => {
            tracing::debug!("metrics: {error}");
            BACK_OFF
        }
    };
    std::thread::sleep(pause);
    accepted.ok().map(|(stream, _)| stream)
}

/// Answers one request. One that is too long gets no response.
fn answer(stream: &TcpStream, metrics: impl Fn() -> String) -> io::Result<()> {
    let mut timed = DeadlineStream::new(stream, Instant::now() + REQUEST_TIMEOUT);
    let (mut head, mut used) = ([0; HEAD_MAX], 0);
    let answer = loop {
        match timed.read(&mut head[used..])? {
            0 => return Ok(()),
            count => used += count,
        }
        match http::parse_head(&head[..used]) {
            Ok(Some((request, _))) => break http::respond_with_metrics(&request, metrics),
            Ok(None) => {}
            Err(refusal) => break refusal.answer(true),
        }
    };
    // There are no WebSockets on this port.
    if let Answer::Close { response, .. } = answer {
        timed.write_all(&http::dated(response))?;
    }
    lingering_close(stream, None)
}

/// Concurrent connections. Others wait in the listen queue.
const CONNECTIONS_MAX: usize = 8;

/// Minimum time between two connections. A response takes less than 1 ms, so constant requests use at most a few
/// percent of a core.
const ACCEPT_INTERVAL: Duration = Duration::from_millis(20);

/// Pause after a failed accept: other connections need the descriptors more.
const BACK_OFF: Duration = Duration::from_secs(1);

/// For a request and its response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

const HEAD_MAX: usize = 4 * 1024;

#[cfg(test)]
mod tests {
    use std::net::Shutdown;

    use super::*;

    /// The response to this request, whose sender waits for it.
    fn response(request: &str) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let server = std::thread::spawn(move || {
            let _ = answer(&listener.accept().unwrap().0, || "mles_up 1\n".to_owned());
        });
        client.write_all(request.as_bytes()).unwrap();
        client.shutdown(Shutdown::Write).unwrap();
        let mut response = String::new();
        // A request that was not read to its end ends in a reset.
        let _ = client.read_to_string(&mut response);
        server.join().unwrap();
        response
    }

    #[test]
    fn a_request_is_answered_and_no_long_one_is_read() {
        let found = response("GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n");
        assert!(found.ends_with("\r\n\r\nmles_up 1\n"), "{found}");
        let missing = response("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
        assert!(missing.starts_with("HTTP/1.1 404 "), "{missing}");
        assert_eq!(response("GET"), "");
        assert_eq!(response(&format!("GET /{}", "a".repeat(HEAD_MAX))), "");
    }
}
