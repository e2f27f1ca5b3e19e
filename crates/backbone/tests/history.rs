//! The adapter with deletions and losses, between a node's frames and the engine's answers.

use mles_backbone::{Action, Adapter, Event, Losses, Opening, Snapshot, Support};
use mles_sansio::history::{Deletion, IdRange, Loss};
use mles_sansio::unstable::history_frame::HistoryFrame;
use mles_sansio::unstable::link_frame as wire;
use mles_sansio::unstable::link_frame::{Handshake, Label, LabelFields, LinkFrame, Offers};
use mles_sansio::{Entry, Frame, Frames, Name, NodeId, Nonces};

const NODE: NodeId = NodeId(1 << 80);
const OTHER: NodeId = NodeId(2 << 80);
const NOTHING: [&str; 0] = [];

fn room() -> Name {
    "room".into()
}

fn opening() -> Opening {
    Opening {
        backbone: NodeId::backbone(7),
        peer_key: None,
        nonces: Nonces {
            dialer: 1,
            acceptor: 2,
        },
        clock: 1_000,
        max_payload: 100,
        support: Support::History,
    }
}

/// Handles an event, and describes the actions.
fn step(adapter: &mut Adapter, event: Event) -> Vec<String> {
    let actions = adapter.handle(event);
    actions.iter().map(describe).collect()
}

fn describe(action: &Action) -> String {
    let text = |frame: &Frame| String::from_utf8_lossy(&frame.payload).into_owned();
    match action {
        Action::Send(Frames::Pair(_, payload)) => text(payload),
        Action::Send(Frames::One(frame)) => describe_frame(frame),
        Action::Close(why) => format!("close {}", why.code()),
        Action::Add { entry, .. } => format!("add {}", entry.seq),
        Action::ReadDeletions => "read deletions".to_owned(),
        Action::Delete(deletion) => format!("store {}", deletion.range.low),
        Action::Erase { ranges, .. } => {
            format!("erase {:?}", Vec::from_iter(ranges.iter().map(|it| it.low)))
        }
        Action::Report { losses, .. } => format!("report {}", losses[0].seq),
        Action::Pong
        | Action::Subscribe { .. }
        | Action::Unsubscribe { .. }
        | Action::Read { .. }
        | Action::Check { .. }
        | Action::ListChannels { .. }
        | Action::ShareCounter(_)
        | Action::IgnoreChannels => first_word(action),
    }
}

fn describe_frame(frame: &Frame) -> String {
    match HistoryFrame::parse(frame).map(|(_, frame)| frame) {
        Some(HistoryFrame::Digest(digest)) => format!("digest {digest}"),
        Some(HistoryFrame::Deletion(deletion)) => format!("deleted {}", deletion.range.low),
        Some(HistoryFrame::Lost(losses)) => {
            format!(
                "lost {:?}",
                Vec::from_iter(losses.iter().map(|it| (it.seq, it.ts)))
            )
        }
        _ => {
            let frame = wire::parse(frame).expect("a frame of a link");
            let has_history =
                matches!(&frame, LinkFrame::Handshake(handshake) if handshake.ext.history);
            first_word(&frame) + if has_history { " with history" } else { "" }
        }
    }
}

fn first_word(value: &impl std::fmt::Debug) -> String {
    let text = format!("{value:?}");
    text.chars().take_while(|it| it.is_alphabetic()).collect()
}

fn handshake(history: bool) -> Frame {
    let handshake = Handshake {
        uid: NODE,
        channel: "mles".into(),
        auth: None,
        path: vec![],
        ts: 1_000,
        max: 10,
        probe: false,
        ext: Offers {
            history,
            ..Offers::default()
        },
    };
    LinkFrame::Handshake(handshake).compose()
}

fn from_node(frame: HistoryFrame) -> Event {
    Event::Frame(frame.compose(NODE))
}

fn deletion(low: u64, high: u64) -> Deletion {
    Deletion::new(room(), IdRange::new(2, low, high), 1)
}

fn deletions(log: &[Deletion]) -> Event {
    let (count, log) = (log.len() as u64, log.to_vec());
    Event::Deletions { count, log }
}

fn entry(seq: u64, text: &'static str) -> Entry {
    Entry {
        origin: OTHER,
        seq,
        ts: 10 * seq,
        uid: "alice".into(),
        frame: Frame::text(text),
    }
}

fn loss(seq: u64) -> Loss {
    Loss::new(room(), OTHER, seq, 10 * seq)
}

fn published(count: u64, entry: Entry) -> Event {
    let channel = room();
    Event::Published {
        channel,
        count,
        entry,
        sent: None,
        date: None,
    }
}

fn shaken() -> Adapter {
    let mut adapter = Adapter::new(opening());
    let actions = step(&mut adapter, Event::Frame(handshake(true)));
    assert_eq!(actions, ["Handshake with history", "read deletions"]);
    adapter
}

fn linked(log: &[Deletion]) -> Adapter {
    let mut adapter = shaken();
    step(&mut adapter, from_node(HistoryFrame::Digest(0)));
    step(&mut adapter, deletions(log));
    adapter
}

/// The answer to a node that has the number `have`, on a channel to which 9 entries were added.
fn join(adapter: &mut Adapter, have: u64, entries: &[Entry], losses: Losses) -> Vec<String> {
    let (uid, channel, have) = (NODE, room(), vec![(OTHER, have)]);
    let join = LinkFrame::Join {
        uid,
        channel,
        have,
        ext: None,
    };
    step(adapter, Event::Frame(join.compose()));
    let snapshot = Snapshot {
        have: vec![(OTHER, 9)],
        entries: entries.to_vec(),
        count: 9,
        ..Snapshot::default()
    };
    let channel = room();
    let read = Event::Read {
        channel,
        snapshot,
        losses,
    };
    step(adapter, read)
}

fn joined(log: &[Deletion]) -> Adapter {
    let mut adapter = linked(log);
    join(&mut adapter, 9, &[], Losses::default());
    adapter
}

/// V5.1.
#[test]
fn history_is_announced_only_if_the_engine_and_the_node_support_it() {
    let offer = Event::Frame(handshake(true));
    let mut disabled = Adapter::new(Opening {
        support: Support::Messages,
        ..opening()
    });
    assert_eq!(step(&mut disabled, offer), ["Handshake"]);
    let digest = from_node(HistoryFrame::Digest(0));
    assert_eq!(step(&mut disabled, digest), ["close 4012"]);

    // A node without the extension gets neither its frames nor deleted messages.
    let mut adapter = Adapter::new(opening());
    let actions = step(&mut adapter, Event::Frame(handshake(false)));
    assert_eq!(actions, ["Handshake", "read deletions"]);
    assert_eq!(step(&mut adapter, deletions(&[deletion(8, 8)])), NOTHING);
    let entries = [
        entry(7, "much too long"),
        entry(8, "secret"),
        entry(9, "nine"),
    ];
    let answer = join(&mut adapter, 0, &entries, Losses::default());
    assert_eq!(answer, ["Join", "nine", "Done", "erase [8]"]);
}

/// V5.2, V3.6: the digest omits the range that another one contains.
#[test]
fn the_log_is_sent_if_the_digests_differ() {
    let log = [
        deletion(2, 2),
        deletion(1, 3),
        deletion(3, 3),
        deletion(7, 7),
    ];
    let own = log[1].digest() ^ log[3].digest();
    for (digest, records) in [(own, &[][..]), (0, &["deleted 1", "deleted 7"])] {
        let mut events = [from_node(HistoryFrame::Digest(digest)), deletions(&log)];
        for _ in 0..2 {
            let mut adapter = shaken();
            let actions = events.clone().map(|it| step(&mut adapter, it)).concat();
            assert_eq!(actions[0], format!("digest {own}"));
            assert_eq!(actions[1..], *records);
            events.reverse();
        }
    }
}

/// V3.7: each of these records costs 4 KiB, so 1,024 fit.
#[test]
fn the_copy_of_the_log_keeps_the_newest_records() {
    let channel = Name::from("c".repeat(4096 - 80));
    let record = |number| {
        let mut deletion = Deletion::new(channel.clone(), IdRange::new(2, number, number), 1);
        deletion.ts = number;
        deletion
    };
    let mut adapter = linked(&Vec::from_iter((1..=1025).rev().map(record)));
    let mut offer = |number| {
        step(
            &mut adapter,
            from_node(HistoryFrame::Deletion(record(number))),
        )
    };
    assert_eq!(offer(2), NOTHING);
    assert_eq!(offer(1), ["store 1"]);
}

/// V5.2: no channel is joined here.
#[test]
fn new_deletions_go_both_ways_without_an_echo() {
    let mut adapter = linked(&[deletion(1, 3)]);
    let own = |number| from_node(HistoryFrame::Deletion(deletion(number, number)));
    assert_eq!(step(&mut adapter, own(2)), NOTHING);
    assert_eq!(step(&mut adapter, own(5)), ["store 5"]);
    let deleted = |count, number| {
        let deletion = deletion(number, number);
        Event::Deleted { count, deletion }
    };
    assert_eq!(step(&mut adapter, deleted(2, 5)), NOTHING);
    assert_eq!(step(&mut adapter, deleted(3, 6)), ["deleted 6"]);
    let forged = HistoryFrame::Deletion(deletion(8, 8)).compose(OTHER);
    assert_eq!(step(&mut adapter, Event::Frame(forged)), ["close 4012"]);
}

/// G2.6.
#[test]
fn a_deleted_message_passes_in_neither_direction() {
    let mut adapter = joined(&[deletion(10, 11)]);
    let written_back = published(10, entry(10, "a long secret"));
    assert_eq!(step(&mut adapter, written_back), ["erase [10]"]);
    assert_eq!(
        step(&mut adapter, published(11, entry(12, "next"))),
        ["next"]
    );
    let mut say = |seq| {
        let label = Label {
            uid: "alice".into(),
            channel: room(),
            origin: OTHER,
            seq,
            ts: 1,
            ext: LabelFields::default(),
        };
        step(&mut adapter, Event::Frame(label.compose()));
        // F1.3: a payload is never a frame of the link.
        step(
            &mut adapter,
            from_node(HistoryFrame::Deletion(deletion(1, 99))),
        )
    };
    assert_eq!(say(11), NOTHING);
    assert_eq!(say(13), ["add 13"]);
}

/// V5.3, F1.5.
#[test]
fn a_join_gets_the_losses_above_what_the_node_has() {
    let losses = Losses {
        recorded: vec![Loss::new(room(), NODE, 4, 40), loss(5)],
        ..Losses::default()
    };
    let answer = |have, entries: &[Entry]| join(&mut linked(&[]), have, entries, losses.clone());
    let nine = [entry(9, "nine")];
    assert_eq!(answer(4, &nine), ["Join", "lost [(5, 50)]", "nine", "Done"]);
    assert_eq!(answer(5, &nine), ["Join", "nine", "Done"]);
    let large = [entry(8, "much too long"), entry(9, "nine")];
    assert_eq!(
        answer(4, &large),
        ["Join", "lost [(8, 80)]", "nine", "Done"]
    );
    assert_eq!(answer(8, &large), ["Join", "nine", "Done"]);
}

/// G2.9: 8 is stored and 6 to 7 are deleted, so 5 is the newest number that may be lost.
#[test]
fn untracked_numbers_are_possible_losses() {
    let mut losses = Losses {
        untracked: vec![loss(8)],
        ..Losses::default()
    };
    let log = [deletion(6, 7)];
    let answer = |have| {
        join(
            &mut linked(&log),
            have,
            &[entry(8, "eight")],
            losses.clone(),
        )
    };
    assert_eq!(answer(4)[..3], ["Join", "lost [(5, 80)]", "eight"]);
    assert_eq!(answer(5)[..2], ["Join", "eight"]);
    // Nothing is lost if the engine still has all 9 entries that were ever added.
    let all = Vec::from_iter((11..20).map(|seq| entry(seq, "text")));
    losses.untracked = vec![loss(19)];
    assert_eq!(join(&mut linked(&[]), 0, &all, losses)[1], "text");
}

/// V5.3, F1.5.
#[test]
fn live_losses_go_both_ways_without_an_echo() {
    let lost = || from_node(HistoryFrame::Lost(vec![loss(12)]));
    assert_eq!(step(&mut linked(&[]), lost()), NOTHING, "C1.6");
    let mut adapter = joined(&[]);
    assert_eq!(step(&mut adapter, lost()), ["report 12"]);
    let reported = |count, by, seq| {
        let loss = loss(seq);
        Event::Reported { count, by, loss }
    };
    assert_eq!(step(&mut adapter, reported(1, NODE, 12)), NOTHING);
    assert_eq!(
        step(&mut adapter, reported(2, OTHER, 13)),
        ["lost [(13, 130)]"]
    );
    let large = published(10, entry(14, "much too long"));
    assert_eq!(step(&mut adapter, large), ["lost [(14, 140)]"]);
    let announcement = entry(15, r#"{"uid":"alice","channel":"room"}"#);
    assert_eq!(step(&mut adapter, published(11, announcement)), NOTHING);
}

/// G2.7.
#[test]
fn a_missed_deletion_or_report_closes_the_link() {
    let checked = |reports, deletions| Event::Checked {
        counts: vec![(room(), 9)],
        reports: vec![(room(), reports)],
        deletions,
    };
    let log = [deletion(1, 1)];
    assert_eq!(step(&mut joined(&log), checked(0, 1)), ["Pong"]);
    let (deletion, by, loss) = (deletion(2, 2), OTHER, loss(12));
    for doubt in [
        checked(0, 2),
        checked(0, 0),
        checked(1, 1),
        Event::Deleted { count: 3, deletion },
        Event::Reported { count: 2, by, loss },
    ] {
        let mut adapter = joined(&log);
        assert_eq!(step(&mut adapter, doubt), ["close 1012"]);
        assert_eq!(step(&mut adapter, Event::Ping), NOTHING);
    }
}
