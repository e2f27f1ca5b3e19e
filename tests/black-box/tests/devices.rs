//! One person on several devices, with the commands (`spec/devices.md`).

use black_box::{Binary, Ended, Server, TempDir, Tool};

black_box::shared!(
    an_invitation_works_on_two_devices_at_once,
    a_personal_key_creates_private_channels_up_to_the_limit,
);

black_box::once!(an_invitation_can_be_shown_again);

fn run(binary: &Binary, args: &[&str]) -> Ended {
    Tool::start(binary, args, &[]).wait()
}

/// A server on which Bob's key is bound to his name.
fn start(binary: &Binary, folder: &TempDir, options: &str) -> Server {
    let keys = folder.file(
        "keys",
        "bob key-of-bob-0123456789 read+write family name=Bob\n",
    );
    Server::start(binary, &format!("--keys {keys} {options}"))
}

const BOB: &str = "key=key-of-bob-0123456789&name=Bob";

/// Y1.2, Y1.6
fn an_invitation_works_on_two_devices_at_once(binary: &Binary) {
    let folder = TempDir::new();
    let server = start(binary, &folder, "");
    let link = format!("{}/#channel=family&{BOB}", server.url());
    let talk = || Tool::start(binary, &["talk", &link, "--insecure"], &[]);
    let (mut laptop, mut phone) = (talk(), talk());
    laptop.write("from the laptop\n");
    phone.write("from the phone\n");
    laptop.stdout().wait_for("from the phone");
    phone.stdout().wait_for("from the laptop");
    let request = "GET /mles/family/messages?key=key-of-bob-0123456789 HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n";
    let history = String::from_utf8(server.request(request).body).unwrap();
    assert_eq!(history.matches(r#""Bob""#).count(), 2, "{history}");
}

/// Y3.2, Y3.3, Y3.6, Y4.3
fn a_personal_key_creates_private_channels_up_to_the_limit(binary: &Binary) {
    let folder = TempDir::new();
    let server = start(binary, &folder, "--private-channels 1");
    // A reload must keep the setting.
    folder.replace(
        "keys",
        "bob key-of-bob-0123456789 read+write family,club name=Bob\n",
    );
    server.log().wait_for("keys reloaded");
    let create = || {
        let made = run(binary, &["secret", "example.org"]);
        let secret = made.stdout[0].split_once('#').unwrap().1;
        let channel = made
            .stderr
            .last()
            .unwrap()
            .rsplit(' ')
            .next()
            .unwrap()
            .to_owned();
        let link = format!("{}/#{secret}&{BOB}", server.url());
        let args = ["pub", &server.url(), "--insecure", "hello"];
        (
            channel,
            Tool::start(binary, &args, &[("MLES_SECRET", &link)]).wait(),
        )
    };
    let (channel, first) = create();
    first.assert_code(0);
    create()
        .1
        .assert_error("this key has too many private channels");

    let without_secret = format!("{}/#channel={channel}&{BOB}", server.url());
    let mut talk = Tool::start(binary, &["talk", &without_secret, "--insecure"], &[]);
    talk.write("plain text\n");
    let ended = talk.wait();
    ended.assert_code(1);
    assert!(
        ended
            .stderr
            .last()
            .unwrap()
            .contains("this is a private channel"),
        "{ended:?}"
    );
    let request = format!(
        "GET /mles/{channel}/messages?key=key-of-bob-0123456789 HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"
    );
    let history = server.request(request);
    assert_eq!(history.status, 200);
    assert!(!String::from_utf8_lossy(&history.body).contains("plain text"));
}

/// Y4.1
fn an_invitation_can_be_shown_again(binary: &Binary) {
    let folder = TempDir::new();
    let keys = folder.file(
        "keys",
        "eva key-of-eva-0123456789 read+write old 2020-01-01\n",
    );
    let invite = |options: &[&str]| {
        run(
            binary,
            &[
                &["invite", "eva", "--keys", &keys, "--url", "example.org"],
                options,
            ]
            .concat(),
        )
    };
    invite(&["--show"]).assert_error("no valid key of eva");
    let made = invite(&[
        "--channel",
        "_0AAAAAAAAAAAAAAAAAAAA,family,a%2Cb,house.*,book club",
    ]);
    assert!(
        made.stdout[0].contains("#channel=family&more=a%2Cb,book%20club&key="),
        "{made:?}"
    );
    assert!(
        made.stderr.iter().any(|it| it.contains("private channel")),
        "{made:?}"
    );
    let before = std::fs::read(&keys).unwrap();
    assert_eq!(invite(&["--show"]).stdout, made.stdout);
    assert_eq!(std::fs::read(&keys).unwrap(), before);
    invite(&["--show", "--channel", "family"]).assert_code(2);
}
