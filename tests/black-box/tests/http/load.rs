//! Many followers, slow clients, and a server that is killed.

use std::io::Write;

use black_box::{Binary, Message, Server, Signal, TempDir, heavy, suite};

use super::{Lines, ask, payloads, publish, response, try_ask};

suite! {
    followers_are_small,
    a_follower_that_reads_nothing_delays_nobody,
    simultaneous_large_messages_all_arrive,
    a_stalled_upload_loses_its_place,
    uploads_and_sessions_share_one_budget,
    answered_uploads_leave_no_memory_behind,
    a_killed_server_has_what_it_has_confirmed,
    what_is_not_stored_gets_202,
}

fn followers_are_small(binary: &Binary) {
    const FOLLOWERS: u64 = 2000;
    let _alone = heavy();
    let server = Server::start(binary, "RUST_LOG=warn --max-sessions 3000");
    publish(&server, "/mles/c", "first");
    let before = server.memory(false);
    let follow = |_| Lines::open(server.tls(), "/mles/c/messages?follow");
    let mut followers: Vec<_> = (0..FOLLOWERS).map(follow).collect();
    let text = "x".repeat(1000);
    publish(&server, "/mles/c", &text);
    for follower in &mut followers {
        assert_eq!(follower.message().unwrap()["payload"], "first");
        assert_eq!(follower.message().unwrap()["payload"], text);
    }
    let each = server.memory(false).saturating_sub(before) / FOLLOWERS;
    eprintln!("{each} bytes for each follower");
    assert!(each <= 20_000, "{each}");
    assert!(server.threads() < 50);
}

/// Q5.3
fn a_follower_that_reads_nothing_delays_nobody(binary: &Binary) {
    let server = Server::start(binary, "--outbox 256KiB --max-message 64KiB");
    let stuck = Lines::open(server.narrow_tls(), "/mles/c/messages?follow");
    let mut follower = Lines::open(server.tls(), "/mles/c/messages?follow");
    let (mut curl, text) = (server.tls(), "x".repeat(60_000));
    for _ in 0..150 {
        assert_eq!(
            ask(&mut curl, "POST /mles/c", "", text.as_bytes()).status,
            200
        );
        assert_eq!(follower.message().unwrap()["payload"], text);
    }
    server.wait_for_number("lagging", 1, "9 MB later");
    stuck.assert_cut_off();
}

/// Q3.1, M4.6: two messages have room.
fn simultaneous_large_messages_all_arrive(binary: &Binary) {
    const LENGTH: usize = 2 << 20;
    let server = Server::start(binary, "--memory 96MiB --threads 1");
    let body = vec![0xff; LENGTH];
    let head = |framing| format!("PUT /mles/c HTTP/1.1\r\nHost: h\r\n{framing}\r\n");
    let plain = head(format!("Content-Length: {LENGTH}\r\n"));
    let chunked = head(format!("Transfer-Encoding: chunked\r\n\r\n{LENGTH:x}"));
    let requests = [
        [plain.as_bytes(), &body].concat(),
        [chunked.as_bytes(), &body, b"\r\n0\r\n\r\n"].concat(),
    ];
    let frame = [
        &[0x82, 0xff][..],
        &(LENGTH as u64).to_be_bytes(),
        &[0; 4],
        &body,
    ]
    .concat();
    let mut members =
        Vec::from_iter((0..8).map(|number| server.join("camera", &format!("c{number}"))));
    let start = &std::sync::Barrier::new(16);
    std::thread::scope(|scope| {
        for (member, request) in members.iter_mut().zip(requests.iter().cycle()) {
            let mut upload = server.tls();
            scope.spawn(move || {
                start.wait();
                upload.write_all(request).unwrap();
                assert!(response(&mut upload).unwrap().status < 300);
            });
            scope.spawn(|| {
                start.wait();
                member.send_bytes(&frame);
            });
        }
    });
    server.wait_for_number("messages", 16, "all have arrived");
}

/// Q3.1: four messages have room.
fn a_stalled_upload_loses_its_place(binary: &Binary) {
    let server = Server::start(
        binary,
        "--max-message 100KiB --threads 2 --metrics 127.0.0.1:0",
    );
    let head = "PUT /mles/c HTTP/1.1\r\nHost: h\r\nContent-Length: 100000\r\n\r\n";
    let (sender, answers) = std::sync::mpsc::channel();
    for _ in 0..5 {
        let (mut upload, sender) = (server.tls(), sender.clone());
        write!(upload, "{head}{}", "x".repeat(99_999)).unwrap();
        std::thread::spawn(move || drop(sender.send(response(&mut upload))));
    }
    publish(&server, "/mles/c", "small");
    let answer = answers.recv().unwrap().unwrap();
    assert_eq!(
        (answer.status, answer.field("Retry-After")),
        (503, Some("10"))
    );
    assert_eq!(payloads(&server, "/mles/c/messages"), ["small"]);
    let metrics = server.ask_metrics("GET /metrics");
    assert!(metrics.text().contains(r#"{reason="stalled_upload"} 1"#));
    assert!(metrics.text().contains(r#"{reason="max_sessions"} 0"#));
}

/// Q3.1, M4.6: four messages have room. Of four unfinished uploads and one unfinished message of a session, one
/// is evicted.
fn uploads_and_sessions_share_one_budget(binary: &Binary) {
    let server = Server::start(binary, "--max-message 1MiB --threads 2");
    let (sender, refusals) = std::sync::mpsc::channel();
    let most = vec![b'x'; 1_000_000];
    let head = "PUT /mles/c HTTP/1.1\r\nHost: h\r\nContent-Length: 1048576\r\n\r\n";
    for _ in 0..4 {
        let (mut upload, sender) = (server.tls(), sender.clone());
        let request = [head.as_bytes(), &most].concat();
        std::thread::spawn(move || {
            let answer = upload
                .write_all(&request)
                .ok()
                .and_then(|()| response(&mut upload).ok());
            sender.send(answer.map(|answer| answer.status))
        });
    }
    let mut alice = server.join("alice", "c");
    let frame_head = [&[0x82, 0xff][..], &(1_u64 << 20).to_be_bytes(), &[0; 4]].concat();
    alice.send_bytes(&[frame_head, most].concat());
    std::thread::spawn(move || {
        loop {
            match alice.try_next_frame() {
                Ok(Message::Ping(_)) => {}
                Ok(Message::Close(close)) => return sender.send(close.map(|it| it.code.into())),
                Ok(_) | Err(_) => return sender.send(None),
            }
        }
    });
    let refusal = refusals.recv().unwrap();
    assert!(matches!(refusal, Some(503 | 4004)), "{refusal:?}");
}

/// Each connection has a thread, and the allocator has a heap for each thread.
fn answered_uploads_leave_no_memory_behind(binary: &Binary) {
    let server = Server::start(binary, "--limit 0");
    let before = server.memory(false);
    // Each connects only when it is its turn, because a request must begin within 10 seconds.
    let upload = |_| {
        let mut connection = server.tls();
        let answer = ask(&mut connection, "POST /mles/c", "", &vec![0xff; 8 << 20]);
        assert_eq!(answer.status, 202);
        connection
    };
    let _open: Vec<_> = (0..8).map(upload).collect();
    // The node's thread may still be freeing the last message.
    let growth = server.memory(false).saturating_sub(before);
    assert!(growth < 24 << 20, "{growth}");
}

/// Q3.5
fn a_killed_server_has_what_it_has_confirmed(binary: &Binary) {
    let dir = TempDir::new();
    let line = format!(
        "--limit 1000 --history-file {}/history.db",
        dir.path().display()
    );
    let mut server = Server::start(binary, &line);
    let mut curl = server.tls();
    let (sender, statuses) = std::sync::mpsc::sync_channel(0);
    std::thread::spawn(move || {
        for number in 0..1000 {
            let answer = try_ask(&mut curl, "POST /mles/c", "", number.to_string().as_bytes());
            sender.send(answer.map(|it| it.status).ok()).unwrap();
        }
    });
    let mut all: Vec<_> = statuses.iter().take(500).collect();
    server.signal(Signal::KILL);
    server.wait();
    all.extend(statuses);
    let answered = all.iter().take_while(|status| status.is_some()).count();
    assert!(
        (500..=501).contains(&answered) && all[answered..].iter().all(Option::is_none),
        "{all:?}"
    );
    // A disk that is busy with other tests may have caused a 202.
    let confirmed = all.iter().rposition(|status| *status == Some(200)).unwrap() + 1;
    let kept = payloads(&Server::start(binary, &line), "/mles/c/messages");
    let expected: Vec<_> = (0..kept.len().max(confirmed))
        .map(|it| it.to_string())
        .collect();
    assert_eq!(kept, expected);
}

/// Q3.5
fn what_is_not_stored_gets_202(binary: &Binary) {
    let dir = TempDir::new();
    let line = format!("--history-file {}/history.db", dir.path().display());
    let owner = Server::start(binary, &format!("{line} --history-channel-bytes 64KiB"));
    assert_eq!(
        ask(&mut owner.tls(), "POST /mles/d", "", &[0; 70_000]).status,
        202
    );

    let unmounted = format!("--history-file {}/disk/history.db", dir.path().display());
    let second = Server::start(binary, &unmounted);
    assert_eq!(
        ask(&mut second.tls(), "POST /mles/c", "", b"hi").status,
        202
    );
    assert_eq!(payloads(&second, "/mles/c/messages"), ["hi"]);
}
