//! Archives on several servers (spec: V5.6 to V5.8, G2.10).

use black_box::{Engine, Message, PEER_KEY, Pair, fingerprint};
use serde_json::json;

use super::*;

black_box::pairs!(
    peers_fill_each_others_archives,
    a_server_reads_the_archive_of_its_peer,
);

black_box::suite!(an_archive_server_needs_its_settings);

black_box::shared!(one_slow_download_does_not_block_the_archive_server,);

mod with_database {
    use super::*;

    black_box::pairs! {
        #![ignore = "needs redis-server: run by .ci/run"]
        servers_behind_a_balancer_share_one_archive,
    }
}

const OPTIONS: &str = "--keep 1y --limit 3";

fn post_all(server: &Server, word: &str, count: usize) -> Vec<String> {
    let text = |number| post(server, ALICE, "family", format!("{word} {number}"));
    (0..count).map(text).collect()
}

fn wait_for_ids(server: &Server, ids: &[String]) -> Vec<Value> {
    let read = || pages(server, BOB, "family", "last=7&stubs=100");
    black_box::wait_until("all messages", read, |it| column(it, "id") == ids);
    read()
}

fn linked(launch: Launch) -> Server {
    let server = launch.start();
    server.log().wait_for("linked to peer");
    server
}

/// Both servers take more messages than a window has while the other one is down, and both restart.
fn peers_fill_each_others_archives(pair: &Pair) {
    let sites = [&pair.0, &pair.1].map(Site::new);
    let start_upper = || sites[0].launch(OPTIONS).below(&[]).start();
    let upper = start_upper();
    let lower = linked(sites[1].launch(OPTIONS).below(&[&upper]));
    let mut ids = post_all(&lower, "first", 5);
    wait_for_ids(&upper, &ids);

    let _ = lower.stop();
    ids.extend(post_all(&upper, "above", 20));
    ids.push(post(&upper, ALICE, "family", photo("cat", 100_000)));
    ids.extend(post_all(&upper, "later", 5));
    let _ = upper.stop();
    let lower = sites[1].start(OPTIONS);
    ids.extend(post_all(&lower, "below", 20));
    let _ = lower.stop();

    let upper = start_upper();
    let lower = linked(sites[1].launch(OPTIONS).below(&[&upper]));
    for server in [&upper, &lower] {
        let lines = wait_for_ids(server, &ids);
        assert!(lines.iter().all(|it| it["gap"].is_null()), "{lines:?}");
    }
    let copy = ask(&lower, BOB, &format!("GET family/messages/{}", ids[25]));
    assert_eq!(copy.body, photo("cat", 100_000));

    // The windows no longer show the first runs of the servers, whose messages must not come again.
    let _ = lower.stop();
    let lower = linked(sites[1].launch(OPTIONS).below(&[&upper]));
    ids.push(post(&upper, ALICE, "family", "last"));
    wait_for_ids(&lower, &ids);
    assert_eq!(lower.number("link_received"), 1);
}

fn reader_of(archive: &Server, site: &Site) -> Launch {
    let line = format!("--archive-server {}", archive.url());
    // It has no history file.
    let keys = format!("--keys {}", site.folder.path().join("keys").display());
    Launch::new(&site.binary)
        .line(OPTIONS)
        .line(&keys)
        .line(&line)
}

/// Each server returns the same pages, payloads and replays as the archive server.
fn compare(archive: &Server, others: &[&Server]) {
    let mut ids = post_all(others[0], "text", 1);
    wait_for_ids(archive, &ids);
    ids.push(post(others[0], ALICE, "family", photo("dog", 100_000)));
    ids.extend(post_all(others[0], "more", 80));
    let deleted = format!("family/messages/{}", ids.remove(0));
    wait_for_ids(archive, &[&[deleted[16..].to_owned()], &ids[..]].concat());
    let last = others[others.len() - 1];
    assert_eq!(ask(last, ADMIN, &format!("DELETE {deleted}")).status, 204);
    wait_for_ids(archive, &ids);
    for server in others {
        wait_for_ids(server, &ids);
        for query in ["last=7&stubs=100", "last=1000", "search=MORE+7&last=5"] {
            let expected = pages(archive, BOB, "family", query);
            assert!(pages(server, BOB, "family", query) == expected, "{query}");
        }
        let replay = lines(server, BOB, "family/messages?since=1d");
        assert_eq!(column(&replay, "id"), ids);
        assert!(replay.iter().all(|it| it["gap"].is_null()));
        let range = format!("GET family/messages/{}\nRange: bytes=1-3", ids[0]);
        assert_eq!(ask(server, BOB, &range).body, b"dog");
        assert_eq!(ask(server, BOB, &format!("GET {deleted}")).status, 410);
    }
}

fn a_server_reads_the_archive_of_its_peer(pair: &Pair) {
    let sites = [&pair.0, &pair.1].map(Site::new);
    let archive = sites[0].launch(OPTIONS).below(&[]).start();
    sites[1].write_keys("2100-01-01");
    let reader = linked(reader_of(&archive, &sites[1]).below(&[&archive]));
    compare(&archive, &[&reader]);
    // V4.5: each server applies its own key file.
    assert_eq!(pages(&reader, GUEST, "family", "last=50"), [Value::Null; 0]);
    assert_eq!(ask(&archive, ADMIN, "POST -/archive").status, 403);

    let ids =
        [0, 1, 2, 3, 4].map(|number| post(&reader, ALICE, "open.room", format!("text {number}")));
    until("the texts are archived", || {
        pages(&archive, BOB, "open.room", "last=9").len() == 5
    });
    let port = format!("--port {}", archive.address().port());
    let home = archive.home().clone();
    let _ = archive.stop();
    assert_eq!(
        ask(&reader, BOB, "GET family/messages?before=now").status,
        503
    );
    reader.wait_for_warning(&["--archive-server", "nobody listens"]);
    // V4.3: a client that resumes waits for the archive server.
    let mut resuming = reader.open();
    let header = json!({"uid": "r", "channel": "open.room", "entries": "r3v9Qm2xTz8LwPa7", "sent": 0, "start": 1, "since": ids[0]});
    resuming.send(header.to_string());
    let _token = resuming.recv();
    // A new client gets the window and a gap notice.
    let mut client = reader.open();
    let header = json!({"uid": "u", "channel": "open.room", "entries": "k3v9Qm2xTz8LwPa7", "sent": 0, "start": 1});
    client.send(header.to_string());
    let [_token, answer] = [client.recv(), client.recv()].map(Message::into_text);
    assert!(answer.unwrap().contains(r#""gap":true"#));
    let _archive = sites[0]
        .launch(OPTIONS)
        .below(&[])
        .line(&port)
        .home(&home)
        .start();
    let [answer, first] =
        [resuming.recv(), resuming.recv()].map(|frame| frame.into_text().unwrap());
    assert!(
        !answer.contains("gap") && first.ends_with("text 1"),
        "{answer} {first}"
    );
}

fn one_slow_download_does_not_block_the_archive_server(binary: &Binary) {
    let (sites, limit) = ([binary; 2].map(Site::new), "--max-message 40MiB");
    let archive = sites[0].launch(OPTIONS).line(limit).below(&[]).start();
    let ids = [100_000, 32 << 20].map(|size| post(&archive, ALICE, "family", photo("cat", size)));
    let texts = post_all(&archive, "text", 3);
    wait_for_ids(&archive, &[&ids[..], &texts[..]].concat());
    let reader = linked(
        reader_of(&archive, &sites[1])
            .line(limit)
            .below(&[&archive]),
    );
    let [small, large] = ids.map(|id| request(BOB, &format!("GET family/messages/{id}"), b""));
    let mut slow = reader.narrow_tls();
    assert_eq!(black_box::upgrade(&mut slow, &large).status, 200);
    assert_eq!(reader.request(small).status, 200);
}

fn servers_behind_a_balancer_share_one_archive(pair: &Pair) {
    let engine = Engine::start();
    let sites = [&pair.0, &pair.1, &pair.0].map(Site::new);
    let shared = |launch: Launch| {
        let launch = launch.line(&format!("--backbone {}", engine.url()));
        linked(launch.env(PEER_KEY.0, PEER_KEY.1))
    };
    let archive = shared(sites[0].launch(OPTIONS));
    let trust = format!("--peer-fingerprint {}", fingerprint(&archive));
    let [one, other] = [1, 2].map(|at| shared(reader_of(&archive, &sites[at]).line(&trust)));
    compare(&archive, &[&one, &other]);

    // A channel that appears while the archive server is down is in the list.
    let _ = archive.stop();
    let id = post(&one, ALICE, "news", "while you were out");
    let members = || engine.execute("SISMEMBER mles:channels news");
    black_box::wait_until("the list", members, |answer| answer == ":1");
    let archive = shared(sites[0].launch(OPTIONS));
    until("the new channel is archived", || {
        column(&pages(&archive, BOB, "news", "last=5"), "id") == [&*id]
    });
}

fn an_archive_server_needs_its_settings(binary: &Binary) {
    for (options, advice) in [
        ("--peer wss://a", "--keep"),
        ("--keep 1y", "--backbone"),
        ("--keep 1y --peer wss://a", "MLES_PEER_KEY"),
    ] {
        let launch = Launch::new(binary).line("--archive-server https://a");
        let ended = launch.line(options).run();
        ended.assert_code(2);
        assert!(ended.stderr.concat().contains(advice), "{ended:?}");
    }
}
