//! The page follows the changes of its keys (A12.2, A12.3).

use black_box::{Binary, Browser, Server, Tab, TempDir, Tool};

use super::devices::{TITLES, pair, pairing_link};
use super::invitations::says;
use super::pictures::shoot_state;
use super::stored::store_sample;
use super::user::{JOINED, ROWS, assert_clean, has, is_shown, leave, next_day, page_of, pick, say};

const KEY: &str = "bobbobbobbobbobbobbobbobbo";
const REFUSED: &str = "document.querySelectorAll('#list .waiting').length";

/// A server, and what its operator does.
struct Operator {
    binary: Binary,
    server: Server,
    folder: TempDir,
    /// The options for the key file and the control socket.
    paths: String,
}

impl Operator {
    /// `rule` is the key file after Bob's key.
    fn start(binary: &Binary, rule: &str) -> Self {
        let folder = TempDir::new();
        let keys = folder.file("keys", format!("bob {KEY} {rule}\n"));
        let paths = format!("--keys {keys} --control {keys}.sock");
        let options = format!("RUST_LOG=info {paths} --private-channels 5");
        Self {
            binary: *binary,
            server: Server::start(binary, &options),
            folder,
            paths,
        }
    }

    fn edit(&self, rule: &str) {
        self.folder.replace("keys", format!("bob {KEY} {rule}\n"));
    }

    /// Returns the output of a command that changes the keys.
    fn run(&self, command: &str) -> String {
        let reloads = self.server.log().count("keys reloaded");
        let args: Vec<_> = command.split(' ').chain(self.paths.split(' ')).collect();
        let ended = Tool::start(&self.binary, &args, &[]).wait();
        ended.assert_code(0);
        self.server
            .log()
            .wait_for_count(reloads + 1, "keys reloaded");
        ended.stdout.concat()
    }

    fn first_link(&self) -> String {
        format!(
            "{}#channel=family&key={KEY}&name=Bob",
            page_of(&self.server)
        )
    }

    fn replace_key(&self) -> String {
        self.run(&format!(
            "invite bob --replace --url {}",
            page_of(&self.server)
        ))
    }
}

fn accept(tab: &Tab, link: &str) {
    tab.go(link);
    tab.wait_for(&format!(
        "!location.hash.includes('key=') && {}",
        is_shown("enter")
    ));
    tab.click("#enter");
    tab.wait_for(JOINED);
}

#[track_caller]
fn expect_channels(tab: &Tab, titles: &str) {
    tab.expect(TITLES, titles);
    tab.expect(REFUSED, 0);
}

fn paired_devices(operator: &Operator) -> (Tab, Tab) {
    let browser = Browser::start();
    let (laptop, phone) = (browser.open(), browser.open());
    accept(&laptop, &operator.first_link());
    pair(&phone, &pairing_link(&laptop));
    (laptop, phone)
}

pub(super) fn a_grant_reaches_paired_devices(binary: &Binary) {
    let operator = Operator::start(binary, "read+write family name=Bob");
    let (laptop, phone) = paired_devices(&operator);
    operator.run("grant bob --channel xmas");
    for tab in [&laptop, &phone] {
        expect_channels(tab, "family,xmas");
    }
    pick(&laptop, "xmas");
    say(&laptop, "a sledge");
    phone.wait_for(&format!("{ROWS}.includes('a sledge')"));

    operator.run("grant bob --channel xmas --remove");
    laptop.wait_for(&says("why", "was removed"));
    laptop.reload();
    laptop.wait_for(&format!(
        "{} && {}",
        says("why", "was removed"),
        has("Bob", "a sledge")
    ));
    shoot_state(&laptop, "channel-removed");
    phone.expect(REFUSED, 1);
    operator.run("grant bob --channel xmas");
    for tab in [&laptop, &phone] {
        expect_channels(tab, "family,xmas");
        assert_clean(tab, &[]);
    }
}

pub(super) fn a_left_channel_stays_left(binary: &Binary) {
    let operator = Operator::start(binary, "read+write family name=Bob");
    let (laptop, phone) = paired_devices(&operator);
    next_day(&phone, &operator.server, "", || {
        operator.run("grant bob --channel club");
        expect_channels(&laptop, "club,family");
        pick(&laptop, "club");
        leave(&laptop);
        laptop.reload();
        operator.run("grant bob --channel xmas");
    });
    for tab in [&phone, &laptop] {
        expect_channels(tab, "family,xmas");
    }
    phone.click("#add");
    shoot_state(&phone, "suggestions");
    phone.click("#suggestions button");
    expect_channels(&laptop, "club,family,xmas");
}

pub(super) fn a_replaced_key_opens_all_channels(binary: &Binary) {
    let operator = Operator::start(binary, "read+write club,family,xmas name=Bob");
    let (laptop, phone) = paired_devices(&operator);
    expect_channels(&laptop, "club,family,xmas");
    pick(&laptop, "club");
    leave(&laptop);
    let secret = mles_client::Secret::generate().unwrap();
    let page = page_of(&operator.server);
    laptop.go(&format!("{page}#secret={}&title=gifts", secret.reveal()));
    laptop.wait_for(super::private::FORM);
    laptop.click("#private-enter");
    expect_channels(&phone, "family,gifts,xmas");

    let link = operator.replace_key();
    laptop.expect(REFUSED, 3);
    accept(&laptop, &link);
    expect_channels(&laptop, "family,gifts,xmas");
    operator.server.wait_for_number(
        "sessions",
        4,
        "the laptop's three channels and its personal one",
    );
    laptop.wait_for(&says("replaced", "secrets of your private channels"));
    shoot_state(&laptop, "key-replaced");
    let new_key = &link.split_once("key=").unwrap().1[..KEY.len()];
    let snapshot = laptop
        .value("JSON.parse(localStorage['mles.pairing']).sharing.state")
        .to_string();
    assert!(snapshot.contains("xmas") && !snapshot.contains(new_key) && !snapshot.contains(KEY));
    next_day(&phone, &operator.server, "", || {});
    phone.expect(REFUSED, 3);

    next_day(&laptop, &operator.server, "", || {});
    laptop.wait_for(&format!("{JOINED} && {}", is_shown("replaced")));
    laptop.click("#replaced-unpair");
    laptop.wait_for(&is_shown("confirm"));
    shoot_state(&laptop, "unpair");
    laptop.click("#confirm-yes");
    laptop.wait_for("document.getElementById('pairing-link')");
    // The phone turns up again, and the new pairing link is all that it needs.
    let pairing = laptop.value("document.getElementById('pairing-link').value");
    pair(&phone, pairing.as_str().unwrap());
    expect_channels(&phone, "family,gifts,xmas");
}

pub(super) fn an_open_channel_changes_to_the_new_key(binary: &Binary) {
    let operator = Operator::start(binary, "read+write family name=Bob\nall - read+write lobby");
    let tab = Browser::start().open();
    accept(&tab, &operator.first_link().replace("family", "lobby"));
    expect_channels(&tab, "family,lobby");
    pick(&tab, "family");
    say(&tab, "hello");
    let link = operator.replace_key();
    tab.expect(REFUSED, 2);
    accept(&tab, &link);
    operator
        .server
        .wait_for_number("sessions", 2, "both channels use the new key");
}

pub(super) fn the_page_follows_a_name_and_permissions(binary: &Binary) {
    let operator = Operator::start(binary, "read+write family,club name=Bob");
    let (laptop, phone) = paired_devices(&operator);
    expect_channels(&phone, "club,family");
    pick(&phone, "family");
    operator.edit("read+write family,club name=Robert");
    laptop.wait_for(&format!("{JOINED} && {}", says("members", "Robert")));
    say(&laptop, "renamed");
    phone.wait_for(&has("Robert", "renamed"));
    // The personal channel works under the new name, too.
    pick(&phone, "club");
    leave(&phone);
    expect_channels(&laptop, "family");

    // The server closes only the session that has sent a message (A6.1).
    for (permissions, may_write, may_moderate) in [
        ("read+write+moderate", true, true),
        ("read", false, false),
        ("read+write", true, false),
    ] {
        operator.edit(&format!("{permissions} family name=Robert"));
        for tab in [&laptop, &phone] {
            let moderates = format!("document.body.dataset.moderate === '{may_moderate}'");
            tab.wait_for(&format!(
                "{JOINED} && {moderates} && {} === {may_write}",
                is_shown("say")
            ));
        }
    }
    operator.server.wait_for_number(
        "sessions",
        4,
        "both devices are on their personal channel again",
    );
}

pub(super) fn a_key_without_a_session_is_followed(binary: &Binary) {
    let operator = Operator::start(binary, "read+write family name=Bob");
    let tab = Browser::start().open();
    accept(&tab, &operator.first_link());
    operator.edit("read+write house.* name=Bob");
    tab.wait_for(&says("why", "was removed"));
    operator.run("grant bob --channel xmas");
    tab.run("document.dispatchEvent(new Event('visibilitychange'))");
    tab.expect(TITLES, "family,xmas");
}

pub(super) fn two_keys_of_66c5ef0b_are_followed(binary: &Binary) {
    let second = "second secondsecondsecondsecondse read+write party name=Bob";
    let operator = Operator::start(
        binary,
        &format!("read+write family,club name=Bob\n{second}"),
    );
    let tab = Browser::start().open();
    next_day(&tab, &operator.server, "", || {
        store_sample(
            &tab,
            include_str!("../../../stored/66c5ef0b/page/two-keys.json"),
        );
    });
    tab.wait_for(&says("toast", "also includes club"));
    tab.expect("localStorage['mles.older']", "[]");
    operator.run("grant second --channel xmas");
    expect_channels(&tab, "family,party,xmas");

    // The first key takes over the channels of the second one, which stays stored.
    let first = "read+write family,club,party,xmas name=Bob";
    operator.edit(&format!("{first}\n{}", second.replace("party", "house.*")));
    let uses = "JSON.parse(localStorage['mles.invitations']).filter(({ key }) => key.startsWith('bob')).length";
    tab.expect(uses, 3);
    next_day(&tab, &operator.server, "", || {
        operator.run("grant second --channel shed");
    });
    expect_channels(&tab, "family,party,shed,xmas");
    assert_clean(&tab, &[]);
}
