//! `mles grant` and `mles invite --replace`, and taking access away while the key file has an error.

use std::fs::{self, File};
use std::os::unix::fs::{MetadataExt, symlink};
use std::process::Command;

use black_box::{Binary, TempDir, Tool, header};
use mles_client::{Options, Trust, blocking};
use rustix::fs::{FlockOperation, flock};

use super::{ANNA, GUEST, Operated, key_of};

black_box::shared!(
    a_grant_hides_older_messages_or_says_that_it_does_not,
    channels_are_granted_and_removed,
    a_replaced_key_opens_nothing,
    a_replaced_key_loses_its_name_on_open_channels,
    a_faulty_file_only_removes_access,
);

black_box::once!(
    an_unknown_time_zone_is_reported_if_it_matters,
    the_copy_from_an_interrupted_command_is_removed,
    an_invitation_suits_the_encoding_and_the_short_keys_of_its_file,
    a_near_miss_names_the_label,
    a_full_file_allows_a_revocation_but_no_new_key,
    concurrent_commands_lose_no_change,
    an_interrupted_write_leaves_the_file_whole,
    a_second_invitation_points_to_grant,
    a_client_that_asks_for_its_name_reports_a_block,
);

fn key_file(host: &Operated) -> String {
    fs::read_to_string(host.folder.path().join("keys")).unwrap()
}

fn start(binary: &Binary, line: &str) -> Tool {
    Tool::start(binary, &Vec::from_iter(line.split(' ')), &[])
}

fn channels_are_granted_and_removed(binary: &Binary) {
    let host = Operated::start(binary, "", "# a visitor");
    let before = key_file(&host);
    host.run("grant guest,nobody -c xmas")
        .assert_error("no line begins with 'nobody'");
    assert_eq!(key_file(&host), before);

    host.output("grant anna,guest --channel xmas");
    assert_eq!(host.post(GUEST, "xmas", "hello").status, 200);
    host.output("grant guest --channel xmas --remove");
    assert_eq!(
        ["xmas", "club"].map(|channel| host.post(GUEST, channel, "hello").status),
        [403, 200]
    );
    // Anna's key allows all channels.
    host.run("grant anna --channel xmas --remove")
        .assert_code(3);
    assert_eq!(key_file(&host), before);
}

fn a_full_file_allows_a_revocation_but_no_new_key(binary: &Binary) {
    let host = Operated::start(binary, "", "");
    let room = (8 << 20) - key_file(&host).len();
    host.append("keys", &"#".repeat(room - 1));

    for (who, key) in [("guest", GUEST), ("anna", ANNA)] {
        host.output(&format!("revoke {who}"));
        assert_eq!(host.post(key, "club", "hello").status, 401);
    }
    let config = host.folder.path().join("mles.toml");
    let check = || {
        start(
            binary,
            &format!("--check-config --config {}", config.display()),
        )
        .wait()
    };
    check().assert_code(0);
    start(
        binary,
        &format!("invite eve --channel club --config {}", config.display()),
    )
    .wait()
    .assert_error("is full");

    host.append("keys", &"#".repeat(200));
    assert!(check().stderr.concat().contains("is larger than 8MiB"));
}

fn a_replaced_key_opens_nothing(binary: &Binary) {
    let fields = "2999-01-31  from=2020-01-31  rate=9/m  name=Gus";
    let host = Operated::start(binary, "", &format!("{fields} # a visitor"));
    let before = key_file(&host);
    let replaced = host.run("invite guest --replace");
    replaced.assert_code(0);
    assert!(replaced.stderr.concat().contains("Unpair other devices"));
    let key = key_of(&replaced.stdout[0]);
    assert_eq!(
        [GUEST, key].map(|key| host.post(key, "club", "hello").status),
        [401, 200]
    );
    let after = key_file(&host);
    assert!(
        after.starts_with(&before.replace("2999-01-31", "1969-12-31")),
        "{after}"
    );
    assert!(
        after.ends_with(&format!("{key}  read+write  club  {fields}\n")),
        "{after}"
    );
}

fn a_replaced_key_loses_its_name_on_open_channels(binary: &Binary) {
    let host = Operated::start(binary, "", "name=Gus");
    let link = host.output("invite guest --replace").remove(0);
    let post_as_gus = |key| host.post(&format!("{key}&name=Gus"), "lobby", "hello");
    assert_eq!(post_as_gus(GUEST).status, 401);
    assert_eq!(post_as_gus(key_of(&link)).status, 200);
}

fn a_faulty_file_only_removes_access(binary: &Binary) {
    let host = Operated::start(binary, "", "name=Gus");
    let mut bystander = host.server.join("bob", "lobby");
    let text = key_file(&host).replace("guest key", "# guest key");
    host.folder
        .replace("keys", text + "half a line\nall - read+write club\n");
    host.server.log().wait_for("keys reloaded: changed guest");
    host.run("grant anna -c xmas").assert_error("line 4");
    assert_eq!(
        [ANNA, GUEST].map(|key| host.post(key, "club", "hello").status),
        [200, 401]
    );
    host.server.assert_refuses(header("Gus", "lobby"), 4001);
    host.server.assert_refuses(header("eve", "club"), 4001);

    let revoked = host.run("revoke anna");
    revoked.assert_code(0);
    assert!(revoked.stderr.concat().contains("line 4"));
    assert_eq!(host.post(ANNA, "club", "hello").status, 401);
    // The new key has to wait for a valid file.
    host.run("invite anna --replace").assert_code(3);
    bystander.settle();
}

fn concurrent_commands_lose_no_change(binary: &Binary) {
    let folder = TempDir::new();
    let path = folder.file("keys", format!("guest {GUEST} read a\n"));
    symlink(&path, format!("{path}.link")).unwrap();
    let file = File::open(&path).unwrap();
    flock(&file, FlockOperation::LockExclusive).unwrap();
    let commands = [
        "grant guest -c b",
        "grant guest -c c",
        "invite guest --replace",
        "invite eve -c e",
    ];
    let commands = commands.map(|line| start(binary, &format!("{line} --keys {path}.link")));
    for command in &commands {
        command.stderr().wait_for("Waiting for another command");
    }
    flock(&file, FlockOperation::Unlock).unwrap();
    for (mut command, code) in commands.into_iter().zip([0, 0, 3, 0]) {
        command.wait().assert_code(code);
    }
    let text = fs::read_to_string(&path).unwrap();
    let valid = Vec::from_iter(text.lines().filter(|line| !line.ends_with("1969-12-31")));
    assert!(
        valid.len() == 2 && !valid.concat().contains(GUEST),
        "{text}"
    );
    assert!(
        text.contains("a,b,c\n") || text.contains("a,c,b\n"),
        "{text}"
    );
    // A container that has mounted the file sees only this inode.
    assert_eq!(
        fs::metadata(&path).unwrap().ino(),
        file.metadata().unwrap().ino()
    );
}

/// The limit on file sizes kills the command in the middle of a write, or acts as a full disk.
fn an_interrupted_write_leaves_the_file_whole(binary: &Binary) {
    let folder = TempDir::new();
    let before = format!("{:1020}\n", "guest guest-0123456789 read a");
    let path = folder.file("keys", &before);
    for (trap, code) in [("", None), ("trap '' XFSZ;", Some(1))] {
        let script =
            format!("{trap} ulimit -c 0 -f 1; exec \"$0\" grant guest -c christmas --keys {path}");
        let ended = Command::new("bash")
            .args(["-c", &script])
            .arg(binary.path())
            .output()
            .unwrap();
        assert_eq!(ended.status.code(), code, "{ended:?}");
        assert_eq!(fs::read_to_string(&path).unwrap(), before);
    }
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
}

fn a_second_invitation_points_to_grant(binary: &Binary) {
    let folder = TempDir::new();
    let path = folder.file("keys", format!("bob {GUEST} read a 1969-12-31\n"));
    let invite = |rest: &str| start(binary, &format!("invite {rest} -c a --keys {path}")).wait();
    let first = invite("bob");
    assert!(first.stdout[0].ends_with("&name=bob"), "{first:?}");
    assert!(!first.stderr.concat().contains("stay valid"), "{first:?}");

    let before = fs::read(&path).unwrap();
    for label in ["bob", "Bob"] {
        invite(label).assert_error("add --name");
    }
    assert_eq!(fs::read(&path).unwrap(), before);

    let notes = invite("bob --name bob").stderr.concat();
    assert!(notes.contains("stay valid"), "{notes}");
    assert!(notes.contains("mles grant bob"), "{notes}");
}

fn a_client_that_asks_for_its_name_reports_a_block(binary: &Binary) {
    let host = Operated::start(binary, "", "name=Gus");
    host.output("kick guest --for 1m");
    let options = Options::new("script", "club")
        .key(GUEST)
        .name_from_key(true)
        .trust(Trust::Anyone);
    let error = blocking::Client::connect(&host.server.url(), options).err();
    let error = error.expect("the client has waited for the end of the block");
    assert!(error.to_string().contains("blocked"), "{error}");
}

fn a_grant_hides_older_messages_or_says_that_it_does_not(binary: &Binary) {
    let host = Operated::start(binary, "", "");
    for channel in ["club", "xmas"] {
        assert_eq!(host.post(ANNA, channel, "old").status, 200);
    }
    host.output("grant guest -c xmas --from now");
    assert_eq!(host.post(ANNA, "xmas", "new").status, 200);
    for (channel, expected) in [("club", "old"), ("xmas", "new")] {
        let args = [
            "sub",
            &host.server.url(),
            "--insecure",
            "--history",
            "-c",
            channel,
        ];
        let read = Tool::start(binary, &args, &[("MLES_KEY", GUEST)]).wait();
        assert!(
            matches!(&read.stdout[..], [line] if line.ends_with(expected)),
            "{read:?}"
        );
    }
    host.run("grant anna -c xmas --from now")
        .assert_error("already lets anna read older messages of '*'");
    host.run("grant guest -c garden")
        .assert_error("choose one with --line");
    assert_eq!(host.post(ANNA, "garden", "old").status, 200);
    let plain = host.run("grant guest -c garden --line 2");
    assert!(
        plain
            .stderr
            .concat()
            .contains("can read the recent messages"),
        "{plain:?}"
    );
}

fn a_near_miss_names_the_label(binary: &Binary) {
    let folder = TempDir::new();
    let keys = folder.file("keys", format!("tomek {GUEST} read a name=Tomasz"));
    for (line, expected) in [
        ("revoke Tomek", "the label 'tomek'"),
        ("invite Tomasz --replace", "the label 'tomek'"),
        ("invite Tomek --show", "the label 'tomek'"),
        ("grant tomke -c b", "the label 'tomek'"),
        (
            "invite phone --name Tomasz -c a",
            "keys of tomek stay valid",
        ),
    ] {
        let ended = start(binary, &format!("{line} --keys {keys}")).wait();
        assert!(ended.stderr.concat().contains(expected), "{ended:?}");
    }
}

fn an_invitation_suits_the_encoding_and_the_short_keys_of_its_file(binary: &Binary) {
    let folder = TempDir::new();
    let keys = folder.file("keys", "");
    // Only a new key that ends with a digit differs from all of these.
    let text = String::from_iter(('a'..='z').map(|key| format!("guest {key} read club\r")));
    let utf16 = Vec::from_iter(
        format!("\u{feff}{text}")
            .encode_utf16()
            .flat_map(u16::to_le_bytes),
    );
    for before in [text.clone().into_bytes(), utf16] {
        fs::write(&keys, &before).unwrap();
        let options = format!("--keys {keys} --url example.org");
        let [added, shown] = ["-c a", "--show"]
            .map(|rest| start(binary, &format!("invite bob {rest} {options}")).wait());
        added.assert_code(0);
        assert_eq!(added.stdout, shown.stdout);
        assert!(
            fs::read_to_string(&keys)
                .unwrap()
                .starts_with(&text.replace('\r', "\n"))
        );
    }
}

fn the_copy_from_an_interrupted_command_is_removed(binary: &Binary) {
    let folder = TempDir::new();
    let keys = folder.file("keys", format!("guest {GUEST} read a"));
    let leave_copy = || folder.file("keys.mles-edit", "");
    for line in ["invite guest --show", "revoke nobody"] {
        let copy = leave_copy();
        start(binary, &format!("{line} --keys {keys}")).wait();
        assert!(!fs::exists(copy).unwrap(), "{line}");
    }
    for (lock, stays) in [
        (FlockOperation::LockExclusive, true),
        (FlockOperation::Unlock, false),
    ] {
        let copy = leave_copy();
        let file = File::open(&keys).unwrap();
        flock(&file, lock).unwrap();
        let _server = black_box::Launch::new(binary)
            .line(&format!("--keys {keys}"))
            .start();
        assert_eq!(fs::exists(copy).unwrap(), stays);
    }
}

fn an_unknown_time_zone_is_reported_if_it_matters(binary: &Binary) {
    let folder = TempDir::new();
    let keys = folder.file("keys", "#");
    for (zone, time, warns) in [
        ("Europe/Helsinky", "18:00", true),
        ("Europe/Helsinky", "now", false),
        ("EET-2", "18:00", false),
    ] {
        let args = ["grant", "bob", "-c", "a", "--from", time, "--keys", &keys];
        let ended = Tool::start(binary, &args, &[("TZ", zone)]).wait();
        assert_eq!(
            ended.stderr.concat().contains("times are in UTC"),
            warns,
            "{ended:?}"
        );
    }
}
