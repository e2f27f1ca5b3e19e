//! The limits of Let's Encrypt, and what a server does with them when something is wrong for long.

use std::panic::{AssertUnwindSafe, catch_unwind};

use serde_json::json;

use crate::authority::{Response, VirtualClock};
use crate::orders::{DAY, HOUR, MINUTE, START, Server};

/// <https://letsencrypt.org/docs/rate-limits/>: five failed validations for a name, one more every 12 minutes.
fn stays_within_failures(times: &[u64]) {
    let mut left = 5.0;
    let mut before = START;
    for time in times {
        left = f64::min(5.0, left + (time - before) as f64 / (12 * MINUTE) as f64);
        assert!(left >= 1.0, "at {}", time - START);
        left -= 1.0;
        before = *time;
    }
}

fn wrong_dns(server: &Server) {
    let problem = json!({ "type": "urn:ietf:params:acme:error:dns", "detail": "NXDOMAIN" });
    server.authority.validate(move |_, _| Some(problem.clone()));
}

#[test]
fn a_week_of_wrong_dns() {
    let mut server = Server::new(&["a.example.org"]);
    wrong_dns(&server);
    server.run(7 * DAY);
    let failures = server.authority.requests("challenge");
    let times: Vec<_> = failures.iter().map(|request| request.at).collect();
    stays_within_failures(&times);
    let orders: Vec<_> = server.orders();
    // Both methods at once, then after 1, 10 and 100 minutes, then daily.
    assert_eq!(orders[..5], [0, 0, 1, 11, 111]);
    assert_eq!(orders.len(), 5 + 6);
    assert!(
        server.authority.count() < 150,
        "{}",
        server.authority.count()
    );
}

#[test]
fn a_day_of_restarts_and_signals() {
    let mut server = Server::new(&["a.example.org"]);
    wrong_dns(&server);
    server.clock.impatient = true;
    while server.clock.unix() < START + DAY {
        server.run(HOUR);
    }
    let failures = server.authority.requests("challenge");
    let times: Vec<_> = failures.iter().map(|request| request.at).collect();
    stays_within_failures(&times);
    // Still about as often as allowed.
    assert!(times.len() > 24 * 4, "{}", times.len());
}

#[test]
fn retry_after_is_obeyed_after_restarts_and_signals() {
    let mut server = Server::new(&["a.example.org"]);
    server.authority.rule(|request| {
        (request.to == "new-order" && request.at < START + 3 * HOUR).then(|| {
            Response::problem(429, "rateLimited", "too many").with("Retry-After", 5 * HOUR)
        })
    });
    server.clock.impatient = true;
    for _ in 0..6 {
        server.run(HOUR);
    }
    assert_eq!(server.orders(), [0, 5 * 60]);
}

#[test]
fn an_authority_that_is_away() {
    let page = || Response {
        status: 503,
        headers: String::new(),
        body: "<html>Service Unavailable</html>".to_owned(),
    };
    let busy = || Response::problem(503, "rateLimited", "Service busy; retry later.");
    let answers: [(fn() -> Response, _); 2] = [(page, "503"), (busy, "Service busy")];
    for (answer, error) in answers {
        let mut server = Server::new(&["a.example.org", "b.example.org"]);
        server
            .authority
            .rule(move |request| (request.at < START + 5 * HOUR).then(answer));
        assert!(server.run(5 * HOUR).is_empty());
        assert!(server.error("a.example.org").unwrap().contains(error));
        let published = server.run(DAY);
        // Once for all names: after 0, 1, 11, 111, 211, … minutes.
        assert_eq!(server.authority.requests("directory")[..5].len(), 5);
        assert_eq!(server.orders(), [311, 311]);
        assert_eq!(published.len(), 2);
    }
}

#[test]
fn a_clock_that_was_fast_shortens_no_wait() {
    let mut server = Server::new(&["a.example.org"]);
    wrong_dns(&server);
    server.clock = VirtualClock::new(START + 400 * DAY, 0);
    server.run(HOUR);
    let before = server.authority.requests("challenge").len();
    server.clock.set(START);
    server.run(MINUTE);
    assert_eq!(server.authority.requests("challenge").len(), before);
    server.run(2 * HOUR);
    assert_eq!(server.authority.requests("challenge").len(), before + 1);
}

#[test]
fn a_crash_counts_as_a_failure() {
    let mut server = Server::new(&["a.example.org"]);
    server.clock.crashes = true;
    for second in 0..10 {
        // Started again at once, as systemd does.
        server.clock.set(START + second);
        let run = AssertUnwindSafe(|| server.run(1));
        let _ = catch_unwind(run);
    }
    assert_eq!(server.orders(), [0]);
    server.clock.crashes = false;
    assert_eq!(server.run(HOUR).len(), 1);
    assert_eq!(server.orders(), [0, 1]);
}
