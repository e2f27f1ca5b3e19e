//! What the server tells its operator.

use std::io::{Read, Write};
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use black_box::{Binary, DEADLINE, Server, Signal, Site, request, session_request, suite, tcp};

suite! {
    a_line_of_numbers,
    numbers_to_the_end,
    metrics,
    the_series_of_dashboards_keep_their_names,
    metrics_for_others,
    #[ignore = "waits for a fixed timeout: run by .ci/run deep"]
    metrics_do_no_harm,
}

/// SIGUSR1 has it logged how the server is; nobody is named, and nothing ends.
fn a_line_of_numbers(binary: &Binary) {
    let server = Server::start(binary, "--max-sessions 2 --threads 2");
    let (mut alice, mut bob) = server.join_two("numbers");
    alice.send_and_settle("hello");
    assert_eq!(server.get("/nothing").status, 404);
    assert_eq!(server.request(session_request(&[])).status, 503);
    // It is counted when the connection is over.
    server.log().wait_for("answered with HTTP 503");
    if binary.has_io_threads() {
        assert_eq!(server.number("threads"), 2);
    }
    for (name, value) in [
        ("sessions", 2),
        ("opening", 0),
        ("lagging", 0),
        ("channels", 1),
        ("joins", 2),
        ("messages", 1),
        ("message_bytes", 5),
        ("accepted", 4),
        ("refused_rate_limit", 0),
        ("refused_max_sessions", 1),
        ("violations", 0),
        ("breaches", 0),
        ("history_limit_bytes", 64 << 20),
    ] {
        assert_eq!(server.number(name), value, "{name}");
    }
    assert!(server.number("history_bytes") > 0 && server.number("resident_bytes") > 1 << 20);
    server
        .log()
        .wait_for_all(&[" INFO ", "stats uptime_seconds="]);
    bob.expect(["hello"]);
    bob.send("and on");
    alice.expect(["and on"]);
}

/// It is no signal to end, not even while the server ends.
fn numbers_to_the_end(binary: &Binary) {
    let mut server = Server::start(binary, "--stop-timeout 1m");
    let stays = server.delay_shutdown();
    server.signal(Signal::TERM);
    server.log().wait_for("stopping");
    assert_eq!(server.number("joins"), 2);
    drop(stays);
    server.wait().assert_code(0);
}

/// The values of the series that begin like this.
fn values(text: &str, series: &str) -> Vec<f64> {
    let lines = text.lines().filter(|line| line.starts_with(series));
    let values = lines.map(|line| line.rsplit(' ').next().unwrap().parse().unwrap());
    values.collect()
}

/// On a port of their own, for this machine unless told otherwise; no word of a client is in them.
fn metrics(binary: &Binary) {
    let server = Server::start(binary, "--metrics 0 --max-sessions 2 --threads 2");
    assert!(server.metrics_address().ip().is_loopback());
    let mut alice = server.join("alice", "a place");
    alice.send_and_settle("hello");
    server.assert_refuses("no header", 4000);
    assert_eq!(server.get("/metrics").status, 404);
    // It is counted when the connection is over.
    server.log().wait_for("answered with HTTP 404");
    let response = server.ask_metrics("GET /metrics");
    assert_eq!(response.status, 200);
    let media = response.field("Content-Type");
    assert_eq!(media, Some("text/plain; version=0.0.4; charset=utf-8"));
    assert_eq!(response.field("Cache-Control"), Some("no-store"));
    let text = response.text();
    for line in [
        "mles_sessions 1",
        "mles_sessions_limit 2",
        "mles_channels 1",
        "mles_joins_total 1",
        "mles_messages_total 1",
        "mles_message_bytes_total 5",
        "mles_connections_total 3",
        "mles_closes_total{code=\"4000\",cause=\"header_not_json\"} 1",
        "mles_closes_total{code=\"1000\",cause=\"client\"} 0",
        "mles_http_responses_total{code=\"404\"} 1",
        "mles_refused_connections_total{reason=\"max_sessions\"} 0",
        "mles_breaches_total 0",
    ] {
        assert!(text.lines().any(|it| it == line), "{line}: {text}");
    }
    let connections = values(text, "mles_thread_connections{thread=\"");
    assert!(connections.len() == 2 || !binary.has_io_threads(), "{text}");
    assert!(connections.iter().sum::<f64>() >= 1.0, "{text}");
    assert!(values(text, "process_resident_memory_bytes ")[0] > 1e6);
    let start = Duration::from_secs_f64(values(text, "process_start_time_seconds ")[0]);
    assert!((UNIX_EPOCH + start).elapsed().unwrap() < 2 * DEADLINE);
    assert!(!text.contains("alice") && !text.contains("a place"));
    let manual = include_str!("../../../docs/monitoring.md");
    let families = text.lines().filter_map(|line| line.strip_prefix("# TYPE "));
    for name in families.filter_map(|line| line.split(' ').next()) {
        let is_named = |end| manual.contains(&format!("`{name}{end}"));
        assert!(is_named('`') || is_named('{'), "docs/monitoring.md: {name}");
    }

    assert_eq!(server.ask_metrics("GET /healthz").status, 404);
    assert_eq!(server.ask_metrics("GET metrics").status, 400);
}

fn the_series_of_dashboards_keep_their_names(binary: &Binary) {
    let bridged = Site::new();
    let options = format!(
        "MLES_PEER_KEY=secret --metrics 0 --bridge wss://{}",
        bridged.host()
    );
    let response = Server::start(binary, &options).ask_metrics("GET /metrics");

    let is_missing = |series: &&str| {
        let lines = response.text().lines();
        let mut rests = lines.filter_map(|line| line.strip_prefix(series));
        !rests.any(|rest| rest.starts_with([' ', '{']))
    };
    let listed = include_str!("monitor/series.txt").lines();
    let series = listed.filter(|line| !line.starts_with('#'));
    assert_eq!(Vec::from_iter(series.filter(is_missing)), [""; 0]);
}

fn metrics_for_others(binary: &Binary) {
    let server = Server::start(binary, "MLES_METRICS=0.0.0.0:0");
    server.wait_for_warning(&["other machines"]);
    let stream = tcp::connect(([127, 0, 0, 1], server.metrics_address().port()));
    let response = request(stream, b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n");
    assert_eq!(response.status, 200);
}

/// Who connects and says nothing, or too much, or asks all the time, is in nobody's way: nobody's who talks,
/// and after 10 s nobody's who wants metrics.
fn metrics_do_no_harm(binary: &Binary) {
    let server = Server::start(binary, "--metrics 0");
    let address = server.metrics_address();
    let mut long = tcp::connect(address);
    long.write_all(b"GET / HTTP/1.1\r\nHost: x\r\nX: ").unwrap();
    // A reset is an end too.
    let _ = long.write_all(&[b'x'; 8 * 1024]);
    let mut answer = Vec::new();
    let _ = long.read_to_end(&mut answer);
    assert!(answer.is_empty(), "{answer:?}");

    let silent = [(); 8].map(|()| tcp::connect(address));
    let ask = || assert_eq!(server.ask_metrics("GET /metrics").status, 200);
    thread::scope(|scope| {
        scope.spawn(ask);
        server.assert_serves();
    });
    drop(silent);

    let began = Instant::now();
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| (0..10).for_each(|_| ask()));
        }
        server.assert_serves();
    });
    let took = began.elapsed();
    assert!(
        took >= Duration::from_millis(39 * 20),
        "one in 20 ms: {took:?}"
    );
    server.assert_serves();
}
