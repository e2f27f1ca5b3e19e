//! Both ends of a connection have much to send, and neither reads at first: nothing stands still for good. And what
//! becomes of those that never read.

use std::net::Shutdown;
use std::thread;
use std::time::Instant;

use black_box::wire::CLOSE;
use black_box::{
    Binary, Client, DEADLINE, Launch, Message, Pair, Server, Signal, Talk, TempDir, fingerprint,
    header, heavy, pairs, suite, unused_port,
};

suite! {
    two_that_push_and_miss_nothing,
    eight_that_push_at_each_other,
    a_replay_that_nobody_takes,
    a_goodbye_behind_a_full_socket,
}

pairs! {
    histories_that_meet,
}

const SIZE: usize = 64 * 1024;

/// Message `number` of a sender, `SIZE` bytes long.
fn numbered(sender: usize, number: usize) -> Message {
    let mut message = vec![(sender * 31 + number) as u8; SIZE];
    message[..8].copy_from_slice(&(number as u64).to_be_bytes());
    message[8] = sender as u8;
    Message::binary(message)
}

/// Sender and number of such a message, which is as it was sent.
fn number_of(message: &Message) -> (usize, usize) {
    let Message::Binary(bytes) = message else {
        panic!("a numbered message was expected: {message:?}");
    };
    let number = u64::from_be_bytes(bytes[..8].try_into().unwrap());
    let (sender, number) = (usize::from(bytes[8]), number as usize);
    assert!(*message == numbered(sender, number), "{sender} {number}");
    (sender, number)
}

/// More than the system takes for somebody who does not read.
fn huge() -> Message {
    Message::binary(vec![1; 8 << 20])
}

/// Each of so many members sends this many as fast as it can, and reads nothing before all that is accepted; two others
/// talk meanwhile.
fn push(talk: &mut Talk, members: usize, count: usize) -> Vec<Client> {
    let mut first = talk.server.join("first", "pushed");
    let join = |number: usize| talk.server.join_narrow(&number.to_string(), "pushed");
    let mut members: Vec<_> = (0..members).map(join).collect();
    for member in &mut members {
        member.recv_until_settled();
    }
    // Its frame stays in progress until they read: a lagging member is not closed before it has sent everything.
    first.send(huge());
    for member in &mut members {
        member.stream().sock.peek(&mut [0]).unwrap();
    }
    let all = members.len() * count + 1;
    let members = members.into_iter().enumerate();
    let pushing: Vec<_> = members
        .map(|(sender, mut member)| {
            thread::spawn(move || {
                (0..count).for_each(|number| member.send(numbered(sender, number)));
                member
            })
        })
        .collect();
    while !pushing.iter().all(thread::JoinHandle::is_finished) {
        talk.round();
    }
    let members = pushing.into_iter().map(|it| it.join().unwrap()).collect();
    let sent = Instant::now();
    while talk.server.number("messages") < all as u64 + u64::from(2 * talk.rounds()) {
        assert!(sent.elapsed() < DEADLINE, "what is sent is not taken");
        talk.round();
    }
    members
}

/// What one has received of each sender, in order and without holes from the first on; and whether 4008 came then.
fn read(member: &mut Client, senders: usize, all: usize) -> (Vec<usize>, bool) {
    let (began, mut next) = (Instant::now(), vec![0; senders]);
    while next.iter().sum::<usize>() < all {
        let message = match member.next_frame() {
            Message::Close(close) => {
                assert_eq!(u16::from(close.unwrap().code), 4008);
                return (next, true);
            }
            Message::Ping(_) | Message::Pong(_) => {
                assert!(began.elapsed() < DEADLINE, "no more than {next:?}");
                continue;
            }
            message => message,
        };
        let (sender, number) = number_of(&message);
        assert_eq!(number, next[sender], "of {sender}");
        next[sender] += 1;
    }
    (next, false)
}

/// L2.1, L2.2, L2.3, L3.1, L3.10: two send 20 MiB each, and read nothing before that is taken. What waits for either is
/// less than its outbox holds: each gets everything.
fn two_that_push_and_miss_nothing(binary: &Binary) {
    const COUNT: usize = 320;
    let _heavy = heavy();
    let mut talk = Talk::on(Server::start(binary, "--outbox 64MiB --max-message 64MiB"));
    let members = push(&mut talk, 2, COUNT);
    for (number, mut member) in members.into_iter().enumerate() {
        let mut expected = vec![COUNT; 2];
        expected[number] = 0;
        member.expect([huge()]);
        assert_eq!(read(&mut member, 2, COUNT), (expected, false));
        assert!(member.leave().is_empty());
    }
    talk.round();
}

/// L2.2, L2.3, L2.7, L3.1, L3.8, L3.10: eight push at each other as fast as they can: what is to be sent is seven times
/// what is received. Who lags gets what was begun; all that they say is taken, and memory stays bounded.
fn eight_that_push_at_each_other(binary: &Binary) {
    const COUNT: usize = 80;
    const MEMBERS: usize = 8;
    let _heavy = heavy();
    let mut talk = Talk::on(Server::start(binary, "--history-bytes 8MiB"));
    let members = push(&mut talk, MEMBERS, COUNT);
    // 280 MiB were to be sent: what the system did not take, and is above 1 MiB for each, was not kept.
    talk.assert_small(96 << 20);
    for mut member in members {
        member.expect([huge()]);
        assert!(read(&mut member, MEMBERS, COUNT).1, "4008");
    }
    talk.round();
    talk.server.assert_serves();
}

/// L3.7, L2.4: the time for a replay can be set, and the log says who did not take it.
pub(crate) fn a_replay_that_nobody_takes(binary: &Binary) {
    const COUNT: usize = 150;
    let line = "--replay-timeout 300ms --history-channel-bytes 16MiB";
    let server = Server::start(binary, line);
    let mut alice = server.join("alice", "replay");
    alice.send_all((0..COUNT).map(|number| numbered(0, number)));
    alice.settle();
    let mut stalled = Client::open(server.narrow_tls());
    stalled.send(header("stalled", "replay"));
    server.log().wait_for(" lags: ");
    // A slow machine may still be filling the socket, and would write the whole replay if the client began to read now.
    // The server reads this message only after the socket is full.
    stalled.send("still here");
    alice.expect([header("stalled", "replay"), "still here".into()]);
    stalled.expect([header("alice", "replay")]);
    assert!(read(&mut stalled, 1, COUNT).1, "4008");
}

/// X1.4, X1.5: one that ends its half right behind its close frame, and reads only then, gets what was on its way and the
/// answer.
fn a_goodbye_behind_a_full_socket(binary: &Binary) {
    let _heavy = heavy();
    let server = Server::start(binary, "");
    let mut bob = server.join_narrow("bob", "late");
    let mut alice = server.join("alice", "late");
    bob.expect([header("alice", "late")]);
    alice.send_and_settle(huge());
    bob.send_frame(CLOSE, &1000_u16.to_be_bytes());
    bob.stream().conn.send_close_notify();
    bob.send_bytes(b"");
    bob.stream().sock.shutdown(Shutdown::Write).unwrap();
    server.wait_for_number("sessions", 1, "bob has left");
    alice.settle();
    assert_eq!(bob.next_frame(), huge());
    let Message::Close(Some(close)) = bob.next_frame() else {
        panic!("a close frame was expected");
    };
    assert_eq!(u16::from(close.code), 1000);
}

const CHANNELS: usize = 40;
const EACH: usize = 8;

fn channel(number: usize) -> String {
    format!("channel {number}")
}

/// P6, S1.2, S1.3, L2.2: two servers have 20 MiB of history each, on the same forty channels, when the first link
/// between them is made: each sends all of its own as the other does. The members get what they lack, once and in
/// order; the histories are the same; meanwhile others talk at both.
fn histories_that_meet(pair: &Pair) {
    let _heavy = heavy();
    let files = TempDir::new();
    let file = files.file("peers", format!("wss://localhost:{}", unused_port()));
    let launch = |binary| {
        let launch = Launch::new(binary).below(&[]);
        launch.line("--history-bytes 128MiB")
    };
    let upper = launch(&pair.0).start();
    let lower = launch(&pair.1)
        .args(&["--peers-file", &file])
        .args(&["--peer-fingerprint", &fingerprint(&upper)])
        .start();
    let servers = [&upper, &lower];
    // A member on each channel, who has said 512 KiB there.
    let mut members = [0, 1].map(|side| -> Vec<_> {
        let join = |at| {
            let mut member = servers[side].join(&format!("on {side}"), &channel(at));
            (0..EACH).for_each(|number| member.send_and_settle(numbered(side, number)));
            member
        };
        (0..CHANNELS).map(join).collect()
    });
    files.file("peers", upper.url());
    lower.signal(Signal::HUP);
    lower.log().wait_for("linked to peer");
    for (side, members) in members.iter_mut().enumerate() {
        let other = 1 - side;
        for (at, member) in members.iter_mut().enumerate() {
            member.expect([header(&format!("on {other}"), &channel(at))]);
            member.expect((0..EACH).map(|number| numbered(other, number)));
            if at % 10 == 0 {
                servers[side].assert_serves();
            }
        }
    }
    for member in members.iter_mut().flatten() {
        assert!(member.recv_until_settled().is_empty(), "nothing came twice");
    }
    for at in 0..CHANNELS {
        let [one, other] = servers.map(|server| {
            let mut late = server.join("late", &channel(at));
            // An announcement of each side's member, and their messages.
            let all = 2 * (EACH + 1);
            std::iter::repeat_with(|| late.recv())
                .take(all)
                .collect::<Vec<_>>()
        });
        assert!(one == other, "{}: two histories", channel(at));
    }
}
