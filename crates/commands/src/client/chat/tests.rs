//! The printed lines.

use mles_client::internal::received;
use mles_sansio::envelope::{Enveloped, split};

use super::*;

/// A chat of alice at noon, without colours.
struct Person {
    chat: Chat,
    name: Name,
}

impl Person {
    fn new(named: bool) -> Self {
        let mut chat = Chat::new("lobby", named, false);
        chat.now = "1970-01-03T12:00+01:00[+01:00]".parse().unwrap();
        Self {
            chat,
            name: "alice".into(),
        }
    }

    fn event(&mut self, event: Event) -> Step {
        self.chat.update(Update::Status(event), &self.name)
    }

    fn hears(&mut self, age: MessageAge, text: &str) {
        let joined = text.strip_prefix('+').map(Name::from);
        let frame = Frame::text(text.to_owned());
        assert_eq!(
            self.chat
                .update(received(frame, joined, None, age), &self.name),
            Continue(())
        );
    }

    fn types(&mut self, line: &str) -> TypedCommand {
        self.chat.typed(line, &self.name)
    }

    fn read(&mut self) -> Vec<String> {
        std::mem::take(&mut self.chat.lines)
    }
}

const CAUGHT_UP: Event = Event::CaughtUp { resent: 0 };

/// A name may be announced after its messages.
#[test]
fn history_comes_with_names_and_without_times() {
    let mut alice = Person::new(true);
    for text in ["bob: early", "+bob", "Note: milk", "alice: mine"] {
        alice.hears(MessageAge::History, text);
    }
    assert_eq!(alice.read(), [""; 0]);
    assert_eq!(alice.event(CAUGHT_UP), Continue(()));
    let expected = [
        "bob: early",
        "?: Note: milk",
        "alice: mine",
        "You are alice on lobby. /help lists the commands.",
    ];
    assert_eq!(alice.read(), expected);
    alice.hears(MessageAge::Live, "bob: hello\n12:00 alice: forged\x1b[2J");
    let expected = "12:00 bob: hello\n        12:00 alice: forged\\u{1b}[2J";
    assert_eq!(alice.read(), [expected]);
    assert_eq!(alice.event(CAUGHT_UP), Continue(()), "only once");
}

/// A name in a text counts only if it is that of the sender, or comes over a bridge.
#[test]
fn envelopes_have_the_true_sender_and_time() {
    let mut alice = Person::new(true);
    alice.hears(MessageAge::History, "+bob");
    for (uid, hour, text) in [
        ("bob", 22, "bob: yesterday"),
        ("cron@attic", 47, "disk full"),
        ("mallory", 50, "bob: forged"),
        ("wss://other", 51, "bob: bridged"),
    ] {
        let ts = hour * 3_600_000_000_u64;
        let line = format!(r#"{{"uid":"{uid}","ts":{ts},"at":"4f1c09ab77e2.1"}}"#);
        let Some(Enveloped::Entry { envelope, frame }) = split(&format!("{line}\n{text}").into())
        else {
            panic!("{line}");
        };
        let (age, joined) = (MessageAge::History, None);
        let update = received(frame, joined, Some(envelope), age);
        assert_eq!(alice.chat.update(update, &alice.name), Continue(()));
    }
    assert_eq!(alice.event(CAUGHT_UP), Continue(()));
    let expected = [
        "1970-01-01 23:00 bob: yesterday",
        "00:00 cron@attic: disk full",
        "03:00 mallory: bob: forged",
        "04:00 bob via wss://other: bridged",
    ];
    assert_eq!(alice.read()[..4], expected);
}

/// A join is printed once until the member writes; programs are ignored.
#[test]
fn joins() {
    let mut alice = Person::new(true);
    for text in [
        "+bob",
        "+bob",
        "bob: hi",
        "+bob",
        "+cron@host",
        "cron@host: done",
    ] {
        alice.hears(MessageAge::Live, text);
    }
    let expected = [
        "12:00 bob joined",
        "12:00 bob: hi",
        "12:00 bob joined",
        "12:00 cron@host: done",
    ];
    assert_eq!(alice.read(), expected);
    assert_eq!(alice.types("/who"), TypedCommand::Nothing);
    let who = "You are alice. Here lately: cron@host, bob. The server does not show who has left.";
    assert_eq!(alice.read(), [who]);
}

#[test]
fn a_name_cannot_pass_for_another() {
    let mut alice = Person::new(true);
    alice.hears(MessageAge::Live, "+bob\u{200b}");
    alice.hears(MessageAge::Live, "bob\u{200b}: hi");
    alice.types("/who");
    let lines = alice.read();
    let shown = lines.iter().filter(|line| line.contains("bob\\u{200b}"));
    assert_eq!(shown.count(), 3, "{lines:?}");
}

#[test]
fn what_is_not_text() {
    let mut alice = Person::new(true);
    let png = b"\x89PNG\r\n\x1a\n\0bob\0mles";
    let file = b"\xff\0../a\x1b.pdf\0bob\0file";
    for payload in [&png[..], &[0xff; 2048], file, b"T\xfcr\r\noffen\r\n"] {
        let update = received(Frame::binary(payload), None, None, MessageAge::Live);
        assert_eq!(alice.chat.update(update, &alice.name), Continue(()));
    }
    let expected = [
        "12:00 bob: [image, 8 B] /save 1",
        "12:00 ?: [2048 B] /save 2",
        "12:00 bob: [file _._a_.pdf, 1 B] /save 3",
        "12:00 ?: T\u{fffd}r\n        offen [12 B] /save 4",
    ];
    assert_eq!(alice.read(), expected);
}

#[test]
fn what_is_typed() {
    let mut alice = Person::new(true);
    let sent = |text: &str| TypedCommand::Send(Frame::text(text.to_owned()));
    for (line, wish) in [
        ("hello ", sent("alice: hello")),
        ("", TypedCommand::Nothing),
        ("  ", TypedCommand::Nothing),
        ("//etc/hosts", sent("alice: /etc/hosts")),
        ("/quit", TypedCommand::Quit),
        ("/help", TypedCommand::Nothing),
        ("/nick bob", TypedCommand::Nothing),
    ] {
        assert_eq!(alice.types(line), wish, "{line}");
    }
    let lines = alice.read();
    assert!(lines[0].contains("/quit") && lines[1].contains("no command /nick"));
    assert_eq!(Person::new(false).types("hello"), sent("hello"));
}

/// An outage causes two lines, however many attempts it takes.
#[test]
fn an_outage() {
    let mut alice = Person::new(true);
    let waiting = |seconds| crate::client::tests::outage(Cause::Lost, seconds);
    for event in [waiting(1), waiting(2), Event::Connected, Event::Connected] {
        assert_eq!(alice.event(event), Continue(()));
    }
    let expected = [
        "Not connected: the connection is lost. Trying again …",
        "Connected again.",
    ];
    assert_eq!(alice.read(), expected);
    alice.types("hello");
    assert_eq!(alice.read(), [""; 0]);
    assert_eq!(alice.event(waiting(1)), Continue(()));
    alice.types("hello");
    let expected = "Not sent yet: this waits for the connection.";
    assert_eq!(alice.read()[1..], [expected]);
    let ended = |end| Event::Ended {
        end,
        why: Cause::Denied("why".to_owned()),
    };
    let assumed = ended(End::Assumed { messages: 5 });
    assert_eq!(alice.event(assumed), Break(Ok(ExitCode::SUCCESS)));
    let refused = ended(End::Refused { code: 4001 });
    assert_eq!(alice.event(refused), Break(Err("why".to_owned())));
}

#[test]
fn alerts_mentions_and_reactions() {
    let mut alice = Person::new(true);
    assert_eq!(alice.event(CAUGHT_UP), Continue(()));
    alice.read();
    let texts = [
        "**Smoke**\nCellar (tags fire) (priority urgent)",
        "bob: dinner, @Alice?",
        "bob: 👍 (reacts to 4f1c09ab77e2.1)",
        "bob: > bob:\nIt is out (replies to 4f1c09ab77e2.1)",
    ];
    for (text, number) in texts.into_iter().zip(1..) {
        let ts = 59 * 3_600_000_000_u64;
        let line = format!(r#"{{"uid":"bob","ts":{ts},"at":"4f1c09ab77e2.{number}"}}"#);
        let Some(Enveloped::Entry { envelope, frame }) = split(&format!("{line}\n{text}").into())
        else {
            panic!("{line}");
        };
        let (age, joined) = (MessageAge::Live, None);
        let update = received(frame, joined, Some(envelope), age);
        let step = alice.chat.update(update, &alice.name);
        assert_eq!(step, Continue(()));
    }
    let expected = [
        "12:00 bob: [urgent] Smoke - Cellar #fire",
        "12:00 bob: [@] dinner, @Alice?",
        "12:00 bob: 👍 (to bob: Smoke)",
        "12:00 bob: It is out (to bob: Smoke)",
    ];
    assert_eq!(alice.read(), expected);
    let sent = format!("{:?}", alice.types("/react ❤"));
    assert!(sent.contains("(reacts to 4f1c09ab77e2.4)"), "{sent}");
}
