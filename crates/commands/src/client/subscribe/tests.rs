//! What `sub` prints and records.

use mles_sansio::Frame;
use mles_sansio::envelope::{Enveloped, split};

use super::*;
use crate::client::state_file::tests::{Scratch, position};

fn wanted(count: Option<u64>, format: Format, live: bool) -> Subscription {
    Subscription {
        count,
        format,
        live,
        history: false,
        names: false,
        timeout: None,
    }
}

fn received(text: &'static str, age: MessageAge, joined: Option<&str>) -> Update {
    mles_client::internal::received(Frame::text(text), joined.map(Into::into), None, age)
}

#[test]
fn announcements_do_not_count() {
    for (format, live, expected) in [
        (Format::Lines, false, "a\nb\n"),
        (Format::Raw, true, "bc"),
        (
            Format::Json,
            true,
            "{\"kind\":\"joined\",\"uid\":\"u\",\"replay\":false}\n\
             {\"kind\":\"text\",\"payload\":\"b\",\"replay\":false}\n\
             {\"kind\":\"text\",\"payload\":\"c\",\"replay\":false}\n",
        ),
    ] {
        let mut out = Vec::new();
        let mut sub = Subscribe::new("wss://h", &mut out, false, wanted(Some(2), format, live));
        let events = [
            received("a", MessageAge::History, None),
            received("{}", MessageAge::Live, Some("u")),
            received("b", MessageAge::Live, None),
            received("c", MessageAge::Live, None),
        ];
        let ended = events.into_iter().try_for_each(|event| sub.update(event));
        assert_eq!(ended, Break(Ok(ExitCode::SUCCESS)));
        drop(sub);
        assert_eq!(String::from_utf8(out).unwrap(), expected);
    }
}

#[test]
fn ends_after_the_history() {
    let mut out = Vec::new();
    let wanted = Subscription {
        history: true,
        ..wanted(None, Format::Lines, false)
    };
    let mut sub = Subscribe::new("wss://h", &mut out, false, wanted);
    for event in [
        Update::Status(Event::Connected),
        received("a", MessageAge::History, None),
    ] {
        assert_eq!(sub.update(event), Continue(()));
    }
    let ended = sub.update(Update::Status(Event::CaughtUp { resent: 0 }));
    assert_eq!(ended, Break(Ok(ExitCode::SUCCESS)));
    drop(sub);
    assert_eq!(out, b"a\n");
}

/// Scripts see whether they got what they waited for.
#[test]
fn a_timeout_is_a_failure_if_something_is_missing() {
    for (count, history, messages, failure) in [
        (None, false, 0, Some("the server did not admit")),
        (None, false, 1, None),
        (Some(2), false, 1, Some("1 of the --count")),
        (None, true, 1, Some("the history")),
    ] {
        let wanted = Subscription {
            history,
            ..wanted(count, Format::Lines, false)
        };
        let mut sub = Subscribe::new("wss://h", io::sink(), false, wanted);
        assert!(sub.timed_out().unwrap_err().starts_with("no connection"));
        assert_eq!(sub.update(Update::Status(Event::Connected)), Continue(()));
        for _ in 0..messages {
            assert_eq!(
                sub.update(received("a", MessageAge::History, None)),
                Continue(())
            );
        }
        match failure {
            None => assert_eq!(sub.timed_out(), Ok(ExitCode::SUCCESS)),
            Some(start) => assert!(sub.timed_out().unwrap_err().starts_with(start)),
        }
    }
}

#[test]
fn a_timeout_prints_the_history_that_waits_for_names() {
    let mut out = Vec::new();
    let names = Subscription {
        names: true,
        ..wanted(None, Format::Json, false)
    };
    let mut sub = Subscribe::new("wss://h", &mut out, false, names);
    for update in [
        Update::Status(Event::Connected),
        received("hello", MessageAge::History, None),
    ] {
        assert_eq!(sub.update(update), Continue(()));
    }

    assert_eq!(sub.timed_out(), Ok(ExitCode::SUCCESS));
    drop(sub);
    let text = String::from_utf8(out).unwrap();
    assert!(text.contains("\"payload\":\"hello\""), "{text}");
}

#[test]
fn a_timeout_on_an_empty_channel_is_no_failure() {
    let mut sub = Subscribe::new(
        "wss://h",
        io::sink(),
        false,
        wanted(None, Format::Lines, false),
    );
    for event in [Event::Connected, Event::CaughtUp { resent: 0 }] {
        assert_eq!(sub.update(Update::Status(event)), Continue(()));
    }
    assert_eq!(sub.timed_out(), Ok(ExitCode::SUCCESS));
}

/// J3.6: of two announcements, the history has the later one.
#[test]
fn names_announced_late_in_the_history_apply() {
    let mut out = Vec::new();
    let names = Subscription {
        names: true,
        ..wanted(None, Format::Json, false)
    };
    let mut sub = Subscribe::new("wss://h", &mut out, false, names);
    for event in [
        received("eve: hi", MessageAge::History, None),
        received("{}", MessageAge::History, Some("eve")),
        Update::Status(Event::CaughtUp { resent: 0 }),
    ] {
        assert_eq!(sub.update(event), Continue(()));
    }
    drop(sub);
    let text = String::from_utf8(out).unwrap();
    assert!(text.contains("\"name\":\"eve\""), "{text}");
}

/// Messages sent during an outage are printed.
#[test]
fn live_starts_after_the_first_history() {
    let mut out = Vec::new();
    let mut sub = Subscribe::new(
        "wss://h",
        &mut out,
        false,
        wanted(None, Format::Lines, true),
    );
    for update in [
        received("old", MessageAge::History, None),
        Update::Status(Event::CaughtUp { resent: 0 }),
        received("new", MessageAge::Missed, None),
    ] {
        assert_eq!(sub.update(update), Continue(()));
    }
    drop(sub);
    assert_eq!(out, b"new\n");
}

/// A pipe whose reader leaves after this number of bytes.
struct Pipe(usize);

impl Write for Pipe {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let taken = self.0.min(bytes.len());
        self.0 -= taken;
        (taken > 0)
            .then_some(taken)
            .ok_or(io::ErrorKind::BrokenPipe.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn the_state_file_covers_exactly_the_printed_messages() {
    let line = Frame::text("{\"uid\":\"u\",\"ts\":1,\"at\":\"00000000000a.1\"}\n");
    let Some(Enveloped::Entry { envelope, .. }) = split(&line) else {
        panic!("no entry");
    };
    // Each message takes four bytes.
    for (count, room, printed) in [(Some(2), 100, 2), (None, 12, 3), (Some(4), 15, 3)] {
        let scratch = Scratch::new("printed");
        let wanted = wanted(count, Format::Lines, false);
        let mut sub = Subscribe::new("wss://h", Pipe(room), false, wanted);
        sub.use_state_file(scratch.open().unwrap());
        let ended = (1..=9).try_for_each(|number| {
            let update = mles_client::internal::received(
                "abc".into(),
                None,
                Some(envelope.clone()),
                MessageAge::History,
            );
            sub.update_at(update, position(number))
        });
        assert_eq!(ended, Break(Ok(ExitCode::SUCCESS)));
        assert_eq!(sub.state_file.unwrap().position(), Some(&position(printed)));
    }
}

/// D4.5
#[test]
fn a_stale_message_is_a_gap_for_a_collector() {
    let scratch = Scratch::new("stale");
    let mut state_file = scratch.open().unwrap();
    state_file.record(position(1));
    let mut sub = Subscribe::new(
        "wss://h",
        io::sink(),
        false,
        wanted(None, Format::Lines, true),
    );
    sub.use_state_file(state_file);

    assert!(sub.is_wanted(MessageAge::Missed) && !sub.is_incomplete);
    assert!(!sub.is_wanted(MessageAge::History) && sub.is_incomplete);
}

#[test]
fn a_state_file_requires_entries() {
    let scratch = Scratch::new("entries");
    let wanted = wanted(None, Format::Lines, false);
    let mut sub = Subscribe::new("wss://h", io::sink(), false, wanted);
    sub.use_state_file(scratch.open().unwrap());
    let ended = sub.update(received("a", MessageAge::History, None));
    assert_eq!(ended, Break(Err(NO_ENTRIES.to_owned())));
}
