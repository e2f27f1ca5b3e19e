//! `mles talk` where a person sits: on a terminal.

use black_box::{Binary, Message, Server, Signal, Terminal};

black_box::once! {
    a_conversation_on_a_terminal,
    two_terminals,
    nobody_commands_the_terminal,
    a_signal_while_typing,
    control_c,
    control_c_before_all_is_sent,
}

/// Alice on a terminal, once she has joined.
fn talk(client: &Binary, server: &Server, channel: &str) -> Terminal {
    let url = server.url();
    let args = ["talk", &url, "-u", "alice", "-c", channel, "--insecure"];
    let alice = Terminal::start(env!("CARGO_BIN_EXE_foreground"), client, &args);
    alice.screen().wait_for("You are alice");
    alice
}

/// The line that is being typed survives what arrives; names are sent and shown.
fn a_conversation_on_a_terminal(client: &Binary) {
    let server = Server::start(client, "");
    let mut bob = server.join("bob", "c");
    bob.send_and_settle("bob: Hello?");
    let mut alice = talk(client, &server, "c");
    alice.screen().wait_for("bob: Hello?");
    alice.screen().wait_for("You are alice on c");
    alice.type_in("Hello B");
    bob.send("bob: are you");
    bob.send(Message::binary(vec![0x1b, 0xff]));
    alice.screen().wait_for("[2 B]");
    // Who only presses Enter says nothing.
    alice.type_in("\u{e9}la!\r\r/who\r");
    bob.recv_until("alice: Hello B\u{e9}la!");
    alice.screen().wait_for("Here lately: bob");
    alice.type_in("Bye\r/quit\r");
    alice.expect_exit(0);
    let said = [
        "bob: Hello?",
        "bob: are you",
        "[2 bytes]",
        "alice: Hello B\u{e9}la!",
        "alice: Bye",
    ];
    assert_eq!(server.history("c"), said);
}

/// Whoever has a name already is somebody else: the second terminal of a user gets a number.
fn two_terminals(client: &Binary) {
    let server = Server::start(client, "");
    let url = server.url();
    let args = ["talk", &url, "-c", "c", "--insecure"];
    let start = || Terminal::start(env!("CARGO_BIN_EXE_foreground"), client, &args);
    let mut first = start();
    first.screen().wait_for("You are carla on c");
    let mut second = start();
    second.screen().wait_for("You are carla-2 on c");
    second.type_in("hello\r");
    first.screen().wait_for("carla-2: hello");
    for terminal in [&mut first, &mut second] {
        terminal.end_input();
        terminal.expect_exit(0);
    }
}

/// What a terminal would obey.
const HOSTILE: &str =
    "w\x1b[2J\x1b]0;title\x07\u{9b}31m\r\x08\x7f\u{85}\u{202e}\u{2028}x\n12:00 y: z";

/// What others write and are called can't move the cursor, change colours or the title, ring, or look like a line
/// that somebody else has written.
fn nobody_commands_the_terminal(client: &Binary) {
    let server = Server::start(client, "");
    let mut mallory = server.join_with(escaped_header(HOSTILE));
    mallory.send_and_settle(HOSTILE);
    let mut alice = talk(client, &server, HOSTILE);
    let name = format!("second {HOSTILE}");
    let mut mallory = server.join_with(escaped_header(&name));
    mallory.send(HOSTILE);
    mallory.send(format!("{name}: {HOSTILE}"));
    mallory.send("the end");
    alice.screen().wait_for("the end");
    alice.type_in("/who\r");
    alice.screen().wait_for("Here lately");
    alice.end_input();
    let screen = alice.expect_exit(0);
    for line in &screen {
        for command in [
            "\x1b[2J", "\x1b]", "\x07", "\x08", "\x7f", "\u{9b}", "\u{85}", "\u{202e}", "\u{2028}",
        ] {
            assert!(!line.contains(command), "{line:?}");
        }
        assert!(!line.starts_with("12:00 y"), "{line:?}");
    }
}

/// A header for the channel of a hostile name.
fn escaped_header(uid: &str) -> String {
    serde_json::json!({ "uid": uid, "channel": HOSTILE }).to_string()
}

/// The terminal is left as it was, also by a signal while somebody is typing.
fn a_signal_while_typing(client: &Binary) {
    let server = Server::start(client, "");
    let mut alice = talk(client, &server, "c");
    alice.wait_for_editor();
    alice.type_in("half");
    alice.signal(Signal::TERM);
    alice.expect_exit(0);
    assert!(alice.echoes());
}

/// It leaves the channel: the name is free.
fn control_c(client: &Binary) {
    let server = Server::start(client, "");
    let mut alice = talk(client, &server, "c");
    let mut bob = server.join("bob", "c");
    alice.type_in("said\r");
    bob.recv_until("alice: said");
    alice.type_in("not said\x03");
    let screen = alice.expect_exit(0);
    let shown = |part| screen.iter().any(|line| line.contains(part));
    assert!(!shown("error") && !shown("panicked"), "{screen:#?}");
    server.join("alice", "c").leave();
}

/// Who leaves is told if others may not have got what was said, in a line of its own.
fn control_c_before_all_is_sent(client: &Binary) {
    leave_before_all_is_sent(client, |alice| alice.type_in("\x03"));
    leave_before_all_is_sent(client, |alice| alice.signal(Signal::TERM));
}

fn leave_before_all_is_sent(client: &Binary, leave: fn(&mut Terminal)) {
    let server = Server::start(client, "");
    let mut alice = talk(client, &server, "c");
    server.signal(Signal::STOP);
    // The answer to the command shows that the line before it is taken.
    alice.type_in("unheard\r/who\r");
    alice.screen().wait_for("Nobody else");
    leave(&mut alice);
    let screen = alice.expect_exit(3);
    let last = screen.last().unwrap();
    assert!(
        last.ends_with("error: the last message may not have been sent"),
        "{last}"
    );
}
