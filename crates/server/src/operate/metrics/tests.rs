//! Checks the exposition with an independent parser.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use mles_connection::admission::limits::Refused;
use mles_sansio::Violation;

use super::*;

/// The value of each sample, by name and labels.
type Samples = BTreeMap<String, f64>;

/// Parses the text format 0.0.4 of Prometheus, with stricter rules: each family has HELP and TYPE, in this order,
/// followed by its samples, and only counters end in `_total`.
fn read(text: &str) -> Samples {
    let mut samples = Samples::new();
    let mut families = BTreeSet::new();
    let mut family = "";
    assert!(text.ends_with('\n'));
    let mut lines = text.lines();
    while let Some(line) = lines.next() {
        if let Some(help) = line.strip_prefix("# HELP ") {
            (family, _) = help.split_once(' ').unwrap();
            assert!(families.insert(family), "{line}");
            assert!(family.starts_with("mles_") || family.starts_with("process_"));
            let is_counter = family.ends_with("_total");
            let kind = if is_counter { "counter" } else { "gauge" };
            assert_eq!(lines.next().unwrap(), format!("# TYPE {family} {kind}"));
            continue;
        }
        let (series, value) = line.rsplit_once(' ').unwrap();
        let labels = series.strip_prefix(family).unwrap();
        let is_valid = labels.is_empty() || labels.starts_with('{') && labels.ends_with("\"}");
        let quotes = labels.matches('"').count();
        assert!(
            is_valid && quotes == 2 * labels.matches("=\"").count(),
            "{line}"
        );
        let value: f64 = value.parse().unwrap();
        assert!(value.is_finite() && value >= 0.0, "{line}");
        assert!(samples.insert(series.to_owned(), value).is_none(), "{line}");
    }
    samples
}

fn snapshot() -> Snapshot {
    let mut counters = ConnectionCounters::default();
    for (count, why) in [
        (1, Refused::Rate),
        (2, Refused::PerIp),
        (3, Refused::NotPending),
        (4, Refused::Sessions),
    ] {
        (0..count).for_each(|_| counters.refused(why));
    }
    counters.answered(200);
    counters.answered(503);
    counters.answered(503);
    counters.failed();
    Snapshot {
        protection: None,
        keys: None,
        push: None,
        certificates: vec![(
            "mles.example".to_owned(),
            Duration::from_secs(1_800_000_000),
        )],
        node: NodeCounters {
            repairs: Vec::new(),
            stats: Stats {
                opening: 5,
                sessions: 6,
                lagging: 7,
                channels: 8,
                history_bytes: 9,
                joins: 10,
                messages: u64::MAX,
                message_bytes: 12,
                lagged: 13,
                violations: 14,
                stale: 15,
                breaches: 16,
                links: 31,
                upstreams: 1,
                hops: 33,
                links_opened: 34,
                link_messages: 35,
                link_accepted: 36,
                link_duplicates: 37,
                link_ignored: 38,
                link_ahead: 39,
                link_sent: 40,
                link_too_big: 41,
                link_dropped: 42,
                link_resyncs: 43,
                link_refusals: 44,
                link_recovered: 45,
                bridge_connections: 46,
                bridge_messages: 47 + 48 + 49,
                bridge_known: 48,
                bridge_repeats: 49,
                bridge_sent: 50,
                bridge_dropped: 51,
            },
            closes: [
                (CloseCause::Client, 17),
                (CloseCause::Blocked, 52),
                (CloseCause::Violation(Violation::AuthMismatch), 18),
            ]
            .into(),
            place: None,
        },
        counters,
        accepted: 19,
        pending: 20,
        threads: vec![21, 22],
        limits: Limits {
            max_pending: 23,
            max_sessions: 24,
            per_ip_limit: NonZeroU32::new(1),
            rate_limit: None,
        },
        history_limit: 25,
        history_file: None,
        storage: None,
        backups: None,
        started: Duration::from_millis(1_700_000_000_250),
        uptime: Duration::from_millis(3_600_999),
        process: Some(Process {
            resident: 26,
            cpu: Duration::from_millis(27_010),
        }),
    }
}

#[test]
fn a_server_with_a_history_file_has_its_numbers() {
    let history_file = Some(HistoryFileState {
        bytes: 61,
        missed: 62,
        delay: Duration::from_millis(1500),
        is_open: true,
    });
    let snapshot = Snapshot {
        history_file,
        ..snapshot()
    };
    let samples = read(&snapshot.exposition());
    for (series, value) in [
        ("mles_history_file_bytes", 61.0),
        ("mles_history_file_missed_messages_total", 62.0),
        ("mles_history_file_delay_seconds", 1.5),
    ] {
        assert_eq!(samples[series], value, "{series}");
    }
    let line = snapshot.line();
    assert!(
        line.contains(" history_file_bytes=61 history_file_missed=62 "),
        "{line}"
    );
}

#[test]
fn a_text_keeps_the_formats_rules_and_has_every_number() {
    let text = snapshot().exposition();
    let samples = read(&text);
    for (series, value) in [
        ("process_start_time_seconds", 1_700_000_000.25),
        ("process_cpu_seconds_total", 27.01),
        ("process_resident_memory_bytes", 26.0),
        ("mles_pending_connections", 20.0),
        ("mles_pending_connections_limit", 23.0),
        ("mles_opening_connections", 5.0),
        ("mles_sessions", 6.0),
        ("mles_sessions_limit", 24.0),
        ("mles_lagging_sessions", 7.0),
        ("mles_thread_connections{thread=\"0\"}", 21.0),
        ("mles_thread_connections{thread=\"1\"}", 22.0),
        ("mles_channels", 8.0),
        ("mles_history_bytes", 9.0),
        ("mles_history_limit_bytes", 25.0),
        ("mles_connections_total", 19.0),
        ("mles_refused_connections_total{reason=\"rate_limit\"}", 1.0),
        (
            "mles_refused_connections_total{reason=\"per_ip_limit\"}",
            2.0,
        ),
        ("mles_refused_connections_total{reason=\"filelimit\"}", 3.0),
        (
            "mles_refused_connections_total{reason=\"max_sessions\"}",
            4.0,
        ),
        ("mles_failed_connections_total", 1.0),
        ("mles_http_responses_total{code=\"200\"}", 1.0),
        ("mles_http_responses_total{code=\"404\"}", 0.0),
        ("mles_http_responses_total{code=\"503\"}", 2.0),
        ("mles_joins_total", 10.0),
        ("mles_messages_total", u64::MAX as f64),
        ("mles_message_bytes_total", 12.0),
        ("mles_lagged_sessions_total", 13.0),
        ("mles_closes_total{code=\"1000\",cause=\"client\"}", 17.0),
        ("mles_closes_total{code=\"4004\",cause=\"blocked\"}", 52.0),
        (
            "mles_closes_total{code=\"4001\",cause=\"auth_mismatch\"}",
            18.0,
        ),
        (
            "mles_closes_total{code=\"4001\",cause=\"auth_missing\"}",
            0.0,
        ),
        ("mles_links{to=\"upstream\"}", 1.0),
        ("mles_links{to=\"downstream\"}", 30.0),
        ("mles_root_hops", 33.0),
        ("mles_links_opened_total", 34.0),
        (
            "mles_link_received_messages_total{result=\"accepted\"}",
            36.0,
        ),
        (
            "mles_link_received_messages_total{result=\"duplicate\"}",
            37.0,
        ),
        (
            "mles_link_received_messages_total{result=\"not_joined\"}",
            38.0,
        ),
        ("mles_link_received_messages_total{result=\"ahead\"}", 39.0),
        ("mles_link_sent_messages_total", 40.0),
        ("mles_link_omitted_messages_total{reason=\"too_big\"}", 41.0),
        ("mles_link_omitted_messages_total{reason=\"no_room\"}", 42.0),
        ("mles_link_joins_total{result=\"synchronised\"}", 43.0),
        ("mles_link_joins_total{result=\"refused\"}", 44.0),
        ("mles_link_recovered_messages_total", 45.0),
        ("mles_bridge_connections", 46.0),
        (
            "mles_bridge_received_messages_total{result=\"accepted\"}",
            47.0,
        ),
        (
            "mles_bridge_received_messages_total{result=\"known\"}",
            48.0,
        ),
        (
            "mles_bridge_received_messages_total{result=\"repeated\"}",
            49.0,
        ),
        ("mles_bridge_sent_messages_total", 50.0),
        ("mles_bridge_omitted_messages_total", 51.0),
        ("mles_breaches_total", 16.0),
    ] {
        assert_eq!(samples.get(series), Some(&value), "{series}\n{text}");
    }
    let version = format!(
        "mles_build_info{{version=\"{}\"}}",
        env!("CARGO_PKG_VERSION")
    );
    assert_eq!(samples.get(&version), Some(&1.0));
    // Each cause has its own label.
    let closes = samples.keys().filter(|it| it.starts_with("mles_closes_"));
    assert_eq!(closes.count(), Violation::ALL.len() + 4);
    assert!(text.len() < 16 * 1024, "{} bytes", text.len());
}

#[test]
fn what_is_not_known_is_left_out() {
    let mut snapshot = snapshot();
    snapshot.process = None;
    let samples = read(&snapshot.exposition());
    let process: Vec<_> = samples.keys().filter(|it| it.starts_with("proc")).collect();
    assert_eq!(process, ["process_start_time_seconds"]);
    assert!(!snapshot.line().contains("resident"));
}

#[test]
fn the_line() {
    assert_eq!(
        snapshot().line(),
        "stats uptime_seconds=3600 threads=2 cpu_seconds=27 resident_bytes=26 pending=20 pending_limit=23 opening=5 \
         sessions=6 sessions_limit=24 lagging=7 channels=8 history_bytes=9 history_limit_bytes=25 accepted=19 joins=10 \
         messages=18446744073709551615 message_bytes=12 lagged=13 violations=14 failed=1 refused_rate_limit=1 \
         refused_per_ip_limit=2 refused_filelimit=3 refused_max_sessions=4 bridge_connections=46 bridge_received=144 \
         bridge_sent=50 bridge_lost=51 breaches=16"
    );
    let mut without = snapshot();
    without.node.stats.bridge_connections = 0;
    without.node.stats.bridge_messages = 0;
    without.node.stats.bridge_sent = 0;
    assert!(!without.line().contains("bridge"));
}

/// A server with peers reports its links.
#[test]
fn the_line_of_a_network() {
    let mut snapshot = snapshot();
    let [node, root] = [NodeId(1), NodeId(2)];
    snapshot.node.place = Some(TreePosition {
        node,
        upstream: None,
        root,
    });
    let line = snapshot.line();
    let (before, links) = line.split_once(" links=").unwrap();
    assert!(before.ends_with(" refused_max_sessions=4"), "{line}");
    assert_eq!(
        links,
        "31 upstream=1 hops=33 link_received=35 link_duplicates=37 link_recovered=45 link_sent=40 link_lost=83 \
         bridge_connections=46 bridge_received=144 bridge_sent=50 bridge_lost=51 breaches=16"
    );
    let (one, two) = (format!("{node}"), format!("{root}"));
    for (upstream, shown) in [(None, ""), (Some(root), &*two)] {
        snapshot.node.place = Some(TreePosition {
            node,
            upstream,
            root,
        });
        let series =
            format!("mles_node_info{{node=\"{one}\",upstream=\"{shown}\",root=\"{two}\"}}");
        let samples = read(&snapshot.exposition());
        assert_eq!(samples.get(&series), Some(&1.0), "{series}");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn this_process() {
    let before = Process::read().unwrap();
    let start = std::time::Instant::now();
    while Process::read().unwrap().cpu == before.cpu {
        assert!(start.elapsed() < Duration::from_secs(60));
    }
    assert!(before.resident > 1 << 20);
}
