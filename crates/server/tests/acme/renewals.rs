//! Renewals at the mock authority.

use data_encoding::BASE64URL_NOPAD;
use mles_server::acme::{Acme, Clock};
use serde_json::json;

use crate::authority::Response;
use crate::orders::{DAY, HOUR, START, Server};

/// The authority wants all certificates renewed on the fifth day.
fn fifth_day() -> Response {
    let window = json!({ "start": "2027-01-20T00:00:00Z", "end": "2027-01-21T00:00:00.5Z" });
    Response::json(200, &json!({ "suggestedWindow": window, "unknown": 1 }))
        .with("Retry-After", 2 * HOUR)
}

#[test]
fn at_two_thirds_of_the_life() {
    let mut server = Server::new(&["a.example.org"]);
    let published = server.run(61 * DAY);
    assert_eq!(published.len(), 2);
    let orders = server.orders();
    assert_eq!(orders[1] / (24 * 60), 60);
    // Asked every six hours, though the authority has no such page.
    let asked = server.authority.requests("renewal").len();
    assert!((235..=245).contains(&asked), "{asked}");
}

#[test]
fn when_the_authority_says_so() {
    let mut server = Server::new(&["a.example.org"]);
    let mut answers = 0;
    server.authority.rule(move |request| {
        // Only once: the answer is remembered.
        answers += u32::from(request.to == "renewal");
        (request.to == "renewal" && answers == 1).then(fifth_day)
    });
    let published = server.run(10 * DAY);
    assert_eq!(published.len(), 2);
    let order = &server.authority.requests("new-order")[1];
    assert_eq!((order.at - START) / DAY, 5);
    let questions = server.authority.requests("renewal");
    assert_eq!(questions[1].at - questions[0].at, 2 * HOUR);
    // The same identifier as in the question: key identifier and serial number of the old certificate.
    let asked = &questions[0].id;
    assert_eq!(order.payload["replaces"], json!(asked));
    let old = published[0][0].certificate();
    for part in asked.split('.') {
        let part = BASE64URL_NOPAD.decode(part.as_bytes()).unwrap();
        assert!(part.len() > 8 && old.windows(part.len()).any(|bytes| bytes == part));
    }
}

#[test]
fn daily_if_the_authority_wants_all_renewed() {
    let mut server = Server::new(&["a.example.org"]);
    server
        .authority
        .rule(|request| (request.to == "renewal").then(fifth_day));
    server.run(10 * DAY);
    let days: Vec<_> = server.orders().iter().map(|at| at / (24 * 60)).collect();
    assert_eq!(days, [0, 5, 6, 7, 8, 9]);
}

#[test]
fn without_replaces_if_that_is_refused() {
    let mut server = Server::new(&["a.example.org"]);
    server.authority.rule(|request| {
        let is_refused = request.to == "new-order" && request.payload.get("replaces").is_some();
        is_refused.then(|| Response::problem(409, "alreadyReplaced", "replaced before"))
    });
    let published = server.run(61 * DAY);
    assert_eq!(published.len(), 2);
    assert_eq!(server.orders().len(), 3);
    assert_eq!(server.error("a.example.org"), None);
}

#[test]
fn an_expired_certificate_is_shown_until_there_is_a_new_one() {
    let mut server = Server::new(&["a.example.org"]);
    server.authority.sign_for(6);
    server.run(HOUR);
    server.authority.rule(|_| {
        Some(Response {
            status: 503,
            headers: String::new(),
            body: "<html>".into(),
        })
    });
    let published = server.run(7 * DAY);
    assert!(published.is_empty());
    let now = server.clock.now();
    let shown = Acme::open(server.settings.clone(), now)
        .unwrap()
        .identities();
    assert!(shown[0].ends() < now);
    assert!(server.error("a.example.org").unwrap().contains("503"));
    server.authority.rule(|_| None);
    assert_eq!(server.run(DAY).len(), 1);
}
