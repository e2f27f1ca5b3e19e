//! Clauses that have no case, and why.

const STAMPS: &str = "only a restart shows whether a server has stamps";
const WEBHOOKS: &str =
    "no client depends on it, so the tester checks only a simple webhook, in Q3.12";
const VERSIONS: &str = "a server need not read the chat format";
const CLOCKS: &str = "the tester cannot set the server's clock";
const REPAIR_TIMES: &str =
    "a server chooses its own pauses between comparisons, which can last a day";
const REPAIR_DETAILS: &str = "the tester checks only the basic exchange of repair, in V9.1 to V9.8";

const PAIRING: &str = "a client for the tester joins one given channel: it creates no secrets, opens no further channels and does not pair";

const SNAPSHOTS: &str = "a client pairs only after its user has agreed (Y4.2), which the tester cannot do; run the test vectors in snapshots.json";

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
    (
        "A7.2",
        "only the server's application knows which clients it refuses",
    ),
    (
        "E5.1",
        "only the server's application knows which messages it refuses",
    ),
    (
        "E5.2",
        "it follows a refusal, which only the server's application can cause",
    ),
    (
        "E5.3",
        "the tester's server refuses no message, so no client has to handle the notice",
    ),
    (
        "E5.4",
        "only the server's application decides when it sends a direct message",
    ),
    (
        "A8.5",
        "how long a client waits before it closes is not bounded, so no wait shows a violation",
    ),
    (
        "A9.1",
        "it only permits blocks; A9.2 says what a blocked client sees",
    ),
    (
        "B1.11",
        "the tester plays a remote server that does not mark its replays, like the public server",
    ),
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
    ("D4.7", "a client for the tester need not ask for stubs"),
    (
        "G2.1",
        "it is about the upper end that a node has in front of its own database, which no tester can take the place of",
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
    ("G2.11", INSIDE_A_BACKBONE),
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
    (
        "N1.7",
        "the tester's push service refuses an endpoint only to end its subscription",
    ),
    (
        "N2.5",
        "the tester cannot shut down a server that it has started for a case",
    ),
    (
        "N3.4",
        "the limits are optional, and need 90 days or 10,000 subscriptions",
    ),
    (
        "N3.5",
        "the warnings follow only from the optional limits of N3.4",
    ),
    ("V2.5", "the tester cannot make the server's disk fail"),
    (
        "V2.6",
        "the tester cannot start a second server on the same store",
    ),
    (
        "V3.5",
        "it shows only on a bridge, and a running server cannot be told to open one to the tester",
    ),
    (
        "V4.4",
        "a window is evicted only after 30 days, or by messages that would fill all histories and stay in the archive",
    ),
    (
        "V4.7",
        "the tester cannot make the server's archive slow, or make it fail",
    ),
    (
        "V4.8",
        "the tester does not know the size limit of the server's archive",
    ),
    (
        "V5.5",
        "the tester would have to replace the server's upstream for more than the ten minutes of C1.2",
    ),
    ("V5.8", "the tester cannot make the server's archive slow"),
    (
        "V7.3",
        "a client for the tester need not ask for storage reports",
    ),
    (
        "V7.4",
        "the tester cannot restart a server with its stored history",
    ),
    (
        "V7.5",
        "the tester does not know the size above which the server's history drops a message",
    ),
    (
        "V7.6",
        "the tester cannot make a server crash before it has stored a message",
    ),
    (
        "V1.6",
        "a server may always send the whole message, and the tester cannot make its archive slow",
    ),
    ("V8.1", CLOCKS),
    ("V8.2", CLOCKS),
    ("V8.3", CLOCKS),
    ("V8.4", CLOCKS),
    ("V8.5", CLOCKS),
    ("V8.6", CLOCKS),
    ("V11.1", VERSIONS),
    ("V11.2", VERSIONS),
    ("V11.3", VERSIONS),
    ("V11.4", VERSIONS),
    ("V6.6", STAMPS),
    ("Z3.5", STAMPS),
    ("Z3.6", STAMPS),
    ("Z3.7", STAMPS),
    ("Q3.13", WEBHOOKS),
    ("Q3.14", WEBHOOKS),
    ("Q3.15", WEBHOOKS),
    ("Q3.16", WEBHOOKS),
    ("Q3.18", "the tester cannot fill the server's archive"),
    ("V9.9", "the tester cannot make a server a replica"),
    ("V9.10", REPAIR_TIMES),
    ("V9.11", REPAIR_TIMES),
    ("V9.12", REPAIR_TIMES),
    ("V9.13", REPAIR_DETAILS),
    ("V9.14", REPAIR_DETAILS),
    ("V9.15", REPAIR_DETAILS),
    ("V9.16", REPAIR_DETAILS),
    ("V9.17", REPAIR_DETAILS),
    ("V9.18", REPAIR_DETAILS),
    ("V9.19", REPAIR_DETAILS),
    ("V9.20", REPAIR_DETAILS),
    ("V9.21", REPAIR_DETAILS),
    ("V10.1", "the tester does not act as a replica"),
    ("V10.2", "the tester does not act as a replica"),
    ("V10.3", "the tester does not act as a replica"),
    ("V10.4", "the tester does not act as a replica"),
    ("V10.5", "the tester does not act as a replica"),
    ("V10.6", "the tester does not act as a replica"),
    (
        "L3.8",
        "how much memory a session holds does not show in what the server sends; what bounds it that shows is judged by L3.1 to L3.4",
    ),
    ("Y1.8", PAIRING),
    (
        "Y2.4",
        "the tester cannot know where a client's user is looking",
    ),
    (
        "Y3.5",
        "a server may evict from any channel, so no choice shows a violation",
    ),
    ("Y3.6", PAIRING),
    ("Y4.1", PAIRING),
    ("Y4.3", PAIRING),
    ("Y5.1", SNAPSHOTS),
    ("Y5.2", SNAPSHOTS),
    ("Y5.3", SNAPSHOTS),
    ("Y5.4", SNAPSHOTS),
    ("Y5.5", PAIRING),
    ("A12.1", "the tester always gives a client its name"),
    ("A12.2", PAIRING),
    ("A12.3", PAIRING),
    (
        "Z1.5",
        "the limits are optional, and reaching them would lock out real feeds",
    ),
    (
        "Z3.3",
        "a client for the tester joins one given channel, and opens no feed; run the test vectors in feeds.json",
    ),
    (
        "Z5.6",
        "it only recommends a wait, which the tester does not measure",
    ),
];

/// The reason for the clauses about deletions and losses in a shared database.
const INSIDE_A_BACKBONE: &str =
    "it is about a node's own database and its upper end, which the tester cannot observe";
