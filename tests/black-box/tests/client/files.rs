//! Large messages, slow lines, and the export of files.

use std::fs;
use std::time::Duration;

use black_box::{Binary, Relay, Server, TempDir, Tool, heavy};
use mles_client::blocking::Client;
use mles_client::{Event, Options, Trust, Update};

use super::{publish, start};

black_box::once! {
    an_upload_outlasts_the_timeout,
    #[ignore = "slow"]
    sub_prints_a_message_above_64_mib,
    a_skipped_message_is_not_downloaded_again,
    an_export_saves_the_files_that_are_not_retracted,
    an_export_of_a_private_channel_fails,
}

fn an_upload_outlasts_the_timeout(binary: &Binary) {
    let server = Server::start(binary, "");
    let relay = Relay::slow(server.address(), Duration::from_micros(1));
    publish(binary, &relay.url(), "--timeout 3", vec![b'x'; 5_000_000]).assert_code(0);
}

fn sub_prints_a_message_above_64_mib(binary: &Binary) {
    const SIZE: usize = 65 << 20;
    let _alone = heavy();
    let server = Server::start(binary, "--max-message 100MiB");
    let mut sender = server.join("a", "c");
    let mut sub = start(binary, "sub", &server.url(), "--count 1 --raw");
    let _announcement = sender.recv();
    sender.send_all(["x".repeat(SIZE), "after".to_owned()]);
    assert_eq!(sub.wait().stdout.concat().len(), SIZE);
}

fn a_skipped_message_is_not_downloaded_again(binary: &Binary) {
    let server = Server::start(binary, "");
    let options = || Options::new("reader", "c").trust(Trust::Anyone);
    // One of the texts is cut inside a character.
    for start in ["", "x"] {
        let mut sender = server.join(&format!("a{}", start.len()), "c");
        sender.send_and_settle(start.to_owned() + &"\u{e9}".repeat(100_000));
    }
    let history = |options: Options| {
        let client = Client::connect(&server.url(), options).unwrap();
        loop {
            let update = client.next_update().unwrap();
            assert!(!matches!(
                update,
                Update::Message(_) | Update::Status(Event::Waiting { .. })
            ));
            if matches!(update, Update::Status(Event::CaughtUp { .. })) {
                break client.position();
            }
        }
    };
    let position = history(options().max_message(1000));
    history(options().resume(position));
}

fn an_export_saves_the_files_that_are_not_retracted(binary: &Binary) {
    let home = TempDir::new();
    let [file, folder] = ["h.db", "out"].map(|name| home.path().join(name).display().to_string());
    let server = Server::start(
        binary,
        &format!("--history-file {file} --keep 1y --limit 2"),
    );
    let mut ann = server.join("ann", "c");
    for (content, retractor) in [("kept", "eve"), ("own", "ann"), ("other device", "ann-2")] {
        ann.send_and_settle(format!("{content}\0../a?.txt\0ann\0file").into_bytes());
        let last = start(binary, "sub", &server.url(), "--history --json --last 1")
            .wait()
            .stdout;
        let last = last.iter().find(|line| line.contains("base64")).unwrap();
        let last: serde_json::Value = serde_json::from_str(last).unwrap();
        let retraction = format!("{retractor}: (takes back {})", last["id"].as_str().unwrap());
        match retractor {
            "ann" => ann.send_and_settle(retraction),
            other => server.join(other, "c").send_and_settle(retraction),
        }
    }
    server.stop().assert_code(0);
    for counts in [
        "1 (already there: 0, retracted: 2)",
        "0 (already there: 1, retracted: 2)",
    ] {
        let ended = Tool::start(
            binary,
            &["history", &file, "--export", "c", "--files", &folder],
            &[],
        )
        .wait();
        ended.assert_code(0);
        assert!(ended.stderr.concat().ends_with(counts), "{ended:?}");
    }
    let saved: Vec<_> = fs::read_dir(&folder).unwrap().flatten().collect();
    assert_eq!(saved.len(), 1);
    assert!(saved[0].file_name().to_str().unwrap().ends_with("_a_.txt"));
    assert_eq!(fs::read(saved[0].path()).unwrap(), b"kept");
}

fn an_export_of_a_private_channel_fails(binary: &Binary) {
    let home = TempDir::new();
    let [file, folder] = ["h.db", "out"].map(|name| home.path().join(name).display().to_string());
    let server = Server::start(binary, &format!("--history-file {file}"));
    let secret = mles_client::Secret::generate().unwrap();
    let arguments = [
        "pub",
        &server.url(),
        "--insecure",
        "--filename",
        "a.txt",
        "content",
    ];
    Tool::start(binary, &arguments, &[("MLES_SECRET", &secret.reveal())])
        .wait()
        .assert_code(0);
    server.stop().assert_code(0);
    let arguments = [
        "history",
        &file,
        "--export",
        &secret.channel(),
        "--files",
        &folder,
    ];
    let ended = Tool::start(binary, &arguments, &[]).wait();
    ended.assert_code(1);
    assert!(ended.stderr.concat().contains("encrypted"), "{ended:?}");
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 0);
}
