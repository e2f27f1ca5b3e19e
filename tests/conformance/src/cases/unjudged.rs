//! Clauses that have no case, and why.

const PUSH: &str = "notifications show only at a push service that the server knows and trusts, which the tester is not";

const RATES: &str =
    "the tester cannot give a server a send rate, and a server without one conforms";

const FEEDS: &str = "the tester has no cases for feeds";

const INTROSPECTION: &str = "the tester has no cases for introspection";

const ALERTS: &str =
    "the tester has no cases for alerts and webhooks; alerts.json has vectors for their texts";

const STORAGE_REPORTS: &str =
    "the tester has no cases for storage reports, whose truth shows only after a crash";

const REPAIR: &str = "the tester does not announce repair on its links; the tests of the core and the simulator check it";
const CLOCKS: &str = "the tester cannot set the server's clock";

const BLOCKS: &str = "only a server's operator can block a client";

const PRIVATE_KEYS: &str =
    "the tester cannot enable private channels for personal keys on a server";

const PAIRING: &str = "a client for the tester joins one given channel: it creates no secrets, opens no links and does not pair";

/// Each clause that cannot be judged from outside, and the reason.
pub const UNJUDGED: &[(&str, &str)] = &[
    (
        "A2.6",
        "where two values of 64 bits differ changes the time of a comparison by nanoseconds, which no network lets through",
    ),
    (
        "A2.8",
        "which bytes of a file are the key shows only in whether the hash under it is taken, which A2.2 judges",
    ),
    (
        "A2.7",
        "a server that refuses to start cannot be connected to; it is for its operator to see",
    ),
    (
        "A4.5",
        "a header that waits for its check looks like one that is slow on the network",
    ),
    (
        "G1.11",
        "it only permits something; the cases that need a turn are skipped for a server that declines turns",
    ),
    (
        "A7.1",
        "how a client shows a reason to its user is each client's own affair",
    ),
    ("A8.1", RATES),
    ("A8.2", RATES),
    ("A8.3", RATES),
    ("A8.4", RATES),
    (
        "A8.5",
        "how long a client waits before it closes is not bounded, so no wait shows a violation",
    ),
    ("A9.1", BLOCKS),
    ("A9.2", BLOCKS),
    (
        "D4.2",
        "a client prints only payloads for the tester, so the sender and the time of a message do not show",
    ),
    (
        "D4.4",
        "a client reports missing messages in its own words, and its output does not mark a late message",
    ),
    (
        "D4.5",
        "a client prints live and old messages alike for the tester; private.json has vectors for this rule",
    ),
    (
        "D4.6",
        "a notification appears on the user's device, not in the client's standard output",
    ),
    (
        "G2.1",
        "it is about the upper end that a node has in front of its own database, which no tester can take the place of",
    ),
    (
        "G2.2",
        "a node below a backbone needs a database of its own, which the tester does not have",
    ),
    (
        "G2.3",
        "a node below a backbone needs a database of its own, which the tester does not have",
    ),
    (
        "G2.4",
        "a node with a backbone among its peers needs a database of its own, which the tester does not have",
    ),
    ("G2.5", INSIDE_A_BACKBONE),
    ("G2.6", INSIDE_A_BACKBONE),
    ("G2.7", INSIDE_A_BACKBONE),
    ("G2.8", INSIDE_A_BACKBONE),
    ("G2.9", INSIDE_A_BACKBONE),
    ("G2.10", INSIDE_A_BACKBONE),
    (
        "L1.4",
        "what is activity decides when a history expires, which takes 30 days and is not configured",
    ),
    (
        "L1.5",
        "a channel would have to have members and no activity for 30 days, which is not configured",
    ),
    (
        "M4.3",
        "how much memory a server reserves for a declared length does not show in what it sends",
    ),
    ("N1.1", PUSH),
    ("N1.2", PUSH),
    ("N1.3", PUSH),
    ("N1.4", PUSH),
    ("N2.1", PUSH),
    ("N2.2", PUSH),
    ("N2.3", PUSH),
    ("N2.4", PUSH),
    ("N2.5", PUSH),
    ("N2.6", PUSH),
    ("N2.7", PUSH),
    ("N2.8", PUSH),
    ("N3.1", PUSH),
    ("N3.2", PUSH),
    ("N3.3", PUSH),
    ("N3.4", PUSH),
    ("N3.5", PUSH),
    ("N4.1", PUSH),
    ("N4.2", PUSH),
    (
        "Q1.3",
        "it is about a second port without TLS, and the tester knows only the address for WebSockets",
    ),
    ("Q3.11", ALERTS),
    ("Q3.12", ALERTS),
    (
        "S2.5",
        "a server corrects dates after its clock was wrong, which no tester can make it",
    ),
    (
        "U1.5",
        "how an operator changes the list of a server that runs is each server's own affair",
    ),
    (
        "V1.5",
        "it is a rule for clients, and the tester does not offer the history extension to a client",
    ),
    ("V2.5", "the tester cannot make the server's disk fail"),
    (
        "V2.6",
        "the tester cannot make a server read its store late",
    ),
    (
        "V3.5",
        "it shows only on a bridge, and a running server cannot be told to open one to the tester",
    ),
    (
        "V3.7",
        "filling the log takes about 40,000 deletions, which would displace the server's real ones",
    ),
    (
        "V4.4",
        "a window is evicted only after 30 days, or by messages that would fill all histories and stay in the archive",
    ),
    (
        "V4.5",
        "it needs a rule with a from time, which the rules that the tester prescribes do not have",
    ),
    (
        "V4.7",
        "the tester cannot make the server's archive slow, or make it fail",
    ),
    (
        "V5.5",
        "the tester would have to replace the server's upstream for more than the ten minutes of C1.2",
    ),
    ("V5.6", ARCHIVES_OF_PEERS),
    ("V5.7", ARCHIVES_OF_PEERS),
    ("V5.8", "the tester cannot make the server's archive slow"),
    ("V7.1", STORAGE_REPORTS),
    ("V7.2", STORAGE_REPORTS),
    ("V7.3", STORAGE_REPORTS),
    ("V7.4", STORAGE_REPORTS),
    ("V8.1", CLOCKS),
    ("V8.2", CLOCKS),
    ("V8.3", CLOCKS),
    ("V8.4", CLOCKS),
    ("V8.5", CLOCKS),
    ("V9.1", REPAIR),
    ("V9.2", REPAIR),
    ("V9.3", REPAIR),
    ("V9.4", REPAIR),
    ("V9.5", REPAIR),
    ("V9.6", REPAIR),
    ("V9.7", REPAIR),
    ("V9.8", REPAIR),
    ("V9.9", REPAIR),
    (
        "L3.8",
        "how much memory a session holds does not show in what the server sends; what bounds it that shows is judged by L3.1 to L3.4",
    ),
    ("Y1.8", PAIRING),
    ("Y2.2", PUSH),
    (
        "Y2.4",
        "the tester cannot know where a client's user is looking",
    ),
    (
        "Y3.1",
        "reserved names show only through the other clauses of Y3",
    ),
    ("Y3.2", PRIVATE_KEYS),
    ("Y3.3", PRIVATE_KEYS),
    (
        "Y3.5",
        "a server may evict from any channel, so no choice shows a violation",
    ),
    ("Y3.6", PAIRING),
    ("Y4.1", PAIRING),
    ("Y4.2", PAIRING),
    ("Y4.3", PAIRING),
    ("Y5.1", PAIRING),
    ("Y5.2", PAIRING),
    ("Y5.3", PAIRING),
    ("Y5.4", PAIRING),
    ("Y5.5", PAIRING),
    ("A10.1", INTROSPECTION),
    ("A10.2", INTROSPECTION),
    ("A10.3", INTROSPECTION),
    ("A10.4", INTROSPECTION),
    ("A11.1", INTROSPECTION),
    ("A11.2", INTROSPECTION),
    ("A12.1", INTROSPECTION),
    ("A12.2", INTROSPECTION),
    ("A12.3", INTROSPECTION),
    ("Z1.1", FEEDS),
    ("Z1.2", FEEDS),
    ("Z1.3", FEEDS),
    ("Z1.4", FEEDS),
    ("Z1.5", FEEDS),
    ("Z2.1", FEEDS),
    ("Z2.2", FEEDS),
    ("Z2.3", FEEDS),
    ("Z2.4", FEEDS),
    ("Z2.5", FEEDS),
    ("Z3.1", FEEDS),
    ("Z3.2", FEEDS),
    ("Z3.3", FEEDS),
    ("Z3.4", FEEDS),
    ("Z4.1", FEEDS),
    ("Z5.1", FEEDS),
    ("Z5.2", FEEDS),
    ("Z5.3", FEEDS),
    ("Z5.4", FEEDS),
    ("Z5.5", FEEDS),
    ("Z5.6", FEEDS),
];

const ARCHIVES_OF_PEERS: &str =
    "the tester has no cases for a peer that asks for archived messages";

/// The reason for the clauses about deletions and losses in a shared database.
const INSIDE_A_BACKBONE: &str =
    "it is about a node's own database and its upper end, which the tester cannot observe";
