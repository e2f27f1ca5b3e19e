//! A list of peers on a page of the Web.

use std::io::{Read, Write};
use std::net::TcpListener;

use black_box::{Binary, Launch, Server, Signal, Site, fingerprint, read_head, suite, unused_port};

use super::peering::{linked, upper};

suite! {
    #[ignore = "waits for a fixed timeout: run by .ci/run deep"]
    a_page_that_hangs,
}

black_box::shared! {
    peers_on_a_page,
    a_page_that_is_away,
    what_is_no_list,
    a_certificate_of_nobody,
    asked_by_a_signal,
}

/// Somebody who serves a page; nobody does before the test lets it.
struct Page(Site);

impl Page {
    fn new() -> Self {
        Self(Site::new())
    }

    /// A server that knows the page, and can trust these others.
    fn reader(&self, binary: &Binary, peers: &[&Server]) -> Launch {
        let (host, authority) = (self.0.host(), self.0.authority());
        let line = format!("--peers-url https://{host}/peers?token=hush --peer-ca {authority}");
        let launch = Launch::new(binary).below(&[]).line(&line);
        peers.iter().fold(launch, |launch, peer| {
            launch.args(&["--peer-fingerprint", &fingerprint(peer)])
        })
    }

    /// Waits for the next request, answers it, ends the connection in good order, and gives the request.
    fn answer(&self, answer: &str) -> String {
        self.answer_and(answer, true)
    }

    /// The same, but TLS may be left without its goodbye.
    fn answer_and(&self, answer: &str, goodbye: bool) -> String {
        let mut stream = self.0.accept();
        let request = read_head(&mut stream).unwrap();
        // Who has read enough may be gone.
        let _ = stream.write_all(answer.as_bytes());
        if goodbye {
            stream.conn.send_close_notify();
        }
        let _ = stream.flush();
        request
    }

    fn list(&self, text: &str) -> String {
        let length = text.len();
        self.answer(&format!(
            "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: {length}\r\n\r\n{text}"
        ))
    }
}

/// The page is fetched when the server starts and then again and again, also one whose answer has no length; a peer
/// that is not there any more is left.
fn peers_on_a_page(binary: &Binary) {
    let [one, other] = [(); 2].map(|()| upper(binary));
    let page = Page::new();
    let launch = page.reader(binary, &[&one, &other]);
    let lower = launch.line("--peers-url-interval 1s").start();
    let request = page.list(&format!("# ours\n{}\n", one.url()));
    let start = "GET /peers?token=hush HTTP/1.1\r\nHost: localhost:";
    assert!(request.starts_with(start), "{request}");
    linked(&lower, &one);
    let list = ["reloaded 'https://localhost:", "/peers?…': 1 peers"];
    lower.log().wait_for_all(&[&[" INFO "], &list[..]].concat());
    page.answer(&format!("HTTP/1.0 200 OK\r\n\r\n{}", other.url()));
    linked(&lower, &other);
    assert_eq!(lower.log().count("hush"), 0);
}

/// A server starts and serves while the page is away; it is told once, tried again soon, and once there is a list, that
/// stays.
fn a_page_that_is_away(binary: &Binary) {
    let upper = upper(binary);
    let (mut page, port) = (Page::new(), unused_port());
    let line = format!(
        "MLES_PEERS_URL=https://localhost:{port}/ --peers-url-interval 1s --peer-ca {} --peer-fingerprint {}",
        page.0.authority(),
        fingerprint(&upper)
    );
    let lower = Launch::new(binary).below(&[]).line(&line).start();
    let log = lower.log();
    lower.wait_for_warning(&[
        "MLES_PEERS_URL: 'https://localhost:",
        "nobody listens at localhost:",
        "there are no peers from it",
    ]);
    lower.assert_serves();
    page.0.listener = TcpListener::bind(("127.0.0.1", port)).unwrap();
    page.list(&upper.url());
    linked(&lower, &upper);
    for _ in 0..2 {
        page.answer("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n");
    }
    lower.wait_for_warning(&["it answers with HTTP 404; the old list"]);
    page.list(&upper.url());
    log.wait_for("' is unchanged: ");
    let warned = log.with(&[" WARN ", "PEERS_URL"]);
    assert_eq!(warned.len(), 2, "each state is told once: {warned:#?}");
    assert_eq!(log.count(" closed, node "), 0);
}

/// Who takes the connection and says nothing holds nobody up, and is given up.
fn a_page_that_hangs(binary: &Binary) {
    let page = Page::new();
    let lower = page.reader(binary, &[]).start();
    let silent = page.0.listener.accept().unwrap();
    lower.assert_serves();
    lower.wait_for_warning(&["it did not answer in time"]);
    drop(silent);
    // And once more, a second later.
    drop(page.0.listener.accept().unwrap());
    lower.stop().assert_code(0);
}

/// An answer that can't be used says why in one line; a redirection is not followed.
fn what_is_no_list(binary: &Binary) {
    let page = Page::new();
    let launch = page.reader(binary, &[]);
    let lower = launch.line("--peers-url-interval 1s").start();
    let elsewhere = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = elsewhere.local_addr().unwrap().port();
    let peer = format!("localhost:{port}");
    let redirect =
        format!("HTTP/1.1 302 Found\r\nLocation: https://{peer}/\r\nContent-Length: 0\r\n\r\n");
    let long = "#".repeat(1 << 16);
    let ok = "HTTP/1.1 200 OK\r\n";
    let warned = |what: &str| lower.wait_for_warning(&["--peers-url: 'https://", what]);
    page.answer(&redirect);
    warned("it redirects (HTTP 302), which is not supported: give the final address");
    page.answer(&format!("{ok}\r\n#{long}"));
    warned("larger than 65536 bytes");
    page.answer(&format!("{ok}\r\nwss://{peer}\n\nhttp://{peer}\n"));
    warned(&format!("/peers?…', line 3: 'http://{peer}'"));
    // Who cuts the connection off must not be able to shorten the list.
    page.answer_and(&format!("{ok}\r\nwss://{peer}\n"), false);
    warned("it closed the connection (");
    elsewhere.set_nonblocking(true).unwrap();
    assert!(elsewhere.accept().is_err(), "nobody has come");
    lower.assert_serves();
}

/// Nobody is believed whose certificate is of no authority, nor in the file of `--peer-ca`.
fn a_certificate_of_nobody(binary: &Binary) {
    let (page, another) = (Page::new(), Page::new());
    let (host, authority) = (page.0.host(), another.0.authority());
    let line = format!("--peers-url https://{host}/ --peer-ca {authority}");
    let lower = Server::start(binary, &line);
    let mut request = Vec::new();
    let _ = page.0.accept().read_to_end(&mut request);
    assert!(request.is_empty(), "it is told nothing");
    let complaint = ["--peers-url: 'https://", "the server's certificate"];
    lower.log().wait_for_all(&complaint);
}

/// SIGHUP has it fetched at once, and answered.
fn asked_by_a_signal(binary: &Binary) {
    let upper = upper(binary);
    let page = Page::new();
    let lower = page.reader(binary, &[&upper]).start();
    page.list(&upper.url());
    linked(&lower, &upper);
    lower.signal(Signal::HUP);
    page.list(&upper.url());
    lower.log().wait_for("' is unchanged: ");
    lower.signal(Signal::HUP);
    page.list("");
    lower.log().wait_for(" closed, node ");
}
