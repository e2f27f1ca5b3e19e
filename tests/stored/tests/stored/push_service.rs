//! A mock of a Web Push service.

use std::io::{Read, Write};

use black_box::{DEADLINE, Site, read_head};
use rustix::event::{PollFd, PollFlags, poll};

pub(crate) struct PushService(Site);

impl PushService {
    pub(crate) fn start() -> Self {
        Self(Site::new())
    }

    /// Points the subscriptions of a stored `push.json` to this service, whose port differs in each
    /// run.
    pub(crate) fn adopt(&self, subscriptions: &str) -> String {
        subscriptions.replace("localhost:1/", &format!("{}/", self.0.host()))
    }

    /// The variable and the option with which a server trusts this service.
    pub(crate) fn options(&self) -> String {
        let authority = self.0.authority();
        format!("SSL_CERT_FILE={authority} --push-service {}", self.0.host())
    }

    /// Accepts the next notification, and returns its request line and header fields.
    pub(crate) fn accept(&self) -> String {
        let mut listener = [PollFd::new(&self.0.listener, PollFlags::IN)];
        let waiting = poll(&mut listener, Some(&DEADLINE.try_into().unwrap()));
        assert_eq!(waiting, Ok(1), "no notification arrived");

        let mut stream = self.0.accept();
        let head = read_head(&mut stream).unwrap();
        let response = b"HTTP/1.1 201 Created\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";
        stream.write_all(response).unwrap();
        stream.flush().unwrap();

        // Closing with an unread body would reset the connection. The server may close without a
        // TLS alert.
        drop(stream.read_to_end(&mut Vec::new()));
        head
    }
}
