//! Commands and the library find the name of their key (A10.1, A12.1).

use black_box::{Binary, Ended, Tool};
use mles_client::{Options, Secret, Trust, blocking};

use super::Host;

black_box::suite! {
    commands_need_no_name,
    a_link_without_a_name_keeps_the_given_name,
    an_expired_key_still_joins_an_open_channel,
    a_wrong_key_is_tried_once,
    the_server_does_not_choose_a_private_sender,
}

const KEY: &str = "bobbobbobbobbobbobbobbobbo";

/// The open rule would admit the default name, but only for reading.
fn start(binary: &Binary) -> Host {
    let lines = format!("bob {KEY} read+write news,club name=Bob\npublic - read news\n");
    Host::start(binary, &lines, "--private-channels 1")
}

fn with_key(host: &Host, key: &str, command: &str, options: &str) -> Ended {
    let line = format!("{command} {} --insecure {options}", host.server.url());
    let args: Vec<_> = line.split(' ').collect();
    Tool::start(&host.binary, &args, &[("MLES_KEY", key)]).wait()
}

fn commands_need_no_name(binary: &Binary) {
    let host = start(binary);
    let run = |command, options| {
        let ended = with_key(&host, KEY, command, options);
        ended.assert_code(0);
        ended.stdout.concat()
    };
    run("pub", "--channel news plain");
    run("pub", "--channel club --names hello");
    assert_eq!(run("sub", "--channel club -n 1"), "Bob: hello");
    let message = run("sub", "--feed news,club --json -n 1");
    assert!(message.contains(r#""uid":"Bob""#), "{message}");
    let log = host.server.stop().stderr;
    assert!(!log.concat().contains("refused"), "{log:#?}");
}

fn a_link_without_a_name_keeps_the_given_name(binary: &Binary) {
    let host = start(binary);
    let link = format!("{}#channel=news&key={KEY}", host.server.url());
    let options = Options::from_link(&link, "display").unwrap();
    let client = blocking::Client::connect(&link, options.trust(Trust::Anyone)).unwrap();
    assert_eq!(&*client.name(), "display");
}

fn an_expired_key_still_joins_an_open_channel(binary: &Binary) {
    let lines = format!("bob {KEY} read+write club 2020-01-31\npublic - read+write lobby\n");
    let host = Host::start(binary, &lines, "");
    with_key(&host, KEY, "pub", "--channel lobby hello").assert_code(0);
    with_key(&host, KEY, "sub", "--feed lobby -n 1").assert_code(0);
    with_key(&host, KEY, "pub", "--channel club hello").assert_error("this key has expired");
}

/// Each try counts towards a ban.
fn a_wrong_key_is_tried_once(binary: &Binary) {
    let host = start(binary);
    for (command, options) in [("pub", "--channel club --retry x"), ("sub", "--feed club")] {
        let ended = with_key(&host, "wrong", command, options);
        ended.assert_code(1);
        assert!(ended.stderr.concat().contains("4001"), "{:?}", ended.stderr);
    }
    let log = host.server.stop().stderr;
    assert_eq!(
        log.concat().matches("wrong key (4001)").count(),
        2,
        "{log:#?}"
    );
}

fn the_server_does_not_choose_a_private_sender(binary: &Binary) {
    let host = start(binary);
    let secret = Secret::generate().unwrap();
    let connect = |name| {
        let options = Options::private(name, secret.clone())
            .key(KEY)
            .rename_if_taken(true);
        blocking::Client::connect(&host.server.url(), options.trust(Trust::Anyone)).unwrap()
    };
    let (sender, reader) = (connect("doorbell"), connect("reader"));
    sender.send("ring").unwrap();
    assert_eq!(
        reader.next_message().unwrap().sender.as_deref(),
        Some("doorbell")
    );
}
