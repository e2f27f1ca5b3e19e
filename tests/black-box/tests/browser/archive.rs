//! The whole history on the page: scrolling, photos on demand, search, and long absences.

use black_box::{ALICE, ALICES_KEY, Binary, Browser, Client, Message, Server, Tab, TempDir};

use super::device_copy::wait_for_database;
use super::private::{SECRET, command, enter_as, follow_link};
use super::proxy::Proxy;
use super::replies::{DOWN, ENTER, UP, choose, press};
use super::user::{
    IMAGE, JOINED, ROWS, add, assert_clean, follow, has, is_shown, join, next_day, pick, say,
};

const TEXTS: &str = "[...document.querySelectorAll('.text')].map((it) => it.textContent)";
const PAYLOAD_REQUESTS: &str = "performance.getEntriesByType('resource')
    .filter(({ name }) => name.includes('/messages/')).length";

/// A server that keeps every channel for a year, and only five messages in memory.
pub(super) fn with_archive(binary: &Binary, folder: &TempDir) -> Server {
    let history = folder.path().join("history.db");
    let line = format!("--limit 5 --keep 1y --history-file {}", history.display());
    Server::start(binary, &line)
}

pub(super) fn send_numbers(bob: &mut Client, numbers: std::ops::Range<u32>) {
    bob.send_all(numbers.map(|number| format!("bob: {number}")));
    bob.settle();
}

/// A photo that is too large for a replay.
pub(super) fn large_photo() -> Message {
    Message::binary([IMAGE, &[0; 5000]].concat())
}

/// The ID of the last message that contains a word.
fn id_of(server: &Server, word: &str) -> String {
    let page = server.request(format!(
        "GET /mles/example/messages?before=now&search={word} HTTP/1.1\r\nHost: localhost\r\n\
         Connection: close\r\n\r\n"
    ));
    let text = String::from_utf8_lossy(&page.body).into_owned();
    let line = text.lines().rev().nth(1).expect("a match");
    let message: serde_json::Value = serde_json::from_str(line).unwrap();
    message["id"].as_str().unwrap().to_owned()
}

/// Scrolls to one end of the rows again and again, until a condition holds. `data-seen` of the body
/// then counts the different texts that were in the document, and `data-most` the most at one time.
pub(super) fn scroll_until(tab: &Tab, top: &str, condition: &str) {
    tab.run(&format!(
        "const log = document.getElementById('log');
         const seen = new Set();
         let most = 0;
         delete document.body.dataset.seen;
         const step = () => {{
           const texts = {TEXTS};
           for (const text of texts) seen.add(text);
           most = Math.max(most, texts.length);
           if ({condition}) return Object.assign(document.body.dataset, {{ most, seen: seen.size }});
           log.scrollTop = {top};
           requestAnimationFrame(step);
         }};
         step()"
    ));
    tab.wait_for("document.body.dataset.seen");
}

/// V6.1, V6.4: the page starts with the newest messages, and loads the others as the user scrolls.
pub(super) fn scrolling_through_the_archive(binary: &Binary) {
    let folder = TempDir::new();
    let server = with_archive(binary, &folder);
    let mut bob = server.join("bob", "example");
    bob.send(large_photo());
    send_numbers(&mut bob, 0..700);
    let tab = Browser::start().open();
    join(&tab, &server, "alice", "");
    tab.expect(&format!("[{TEXTS}[0], {TEXTS}.at(-1)]"), ["650", "699"]);
    tab.expect(PAYLOAD_REQUESTS, 0);

    scroll_until(&tab, "0", "document.querySelector('.picture img')");
    let counts = "[document.body.dataset.seen, document.body.dataset.most <= 131].join()";
    tab.expect(counts, "700,true");
    let start = "document.querySelector('.above').textContent";
    tab.expect(start, "The server keeps messages for 1 year.");
    tab.expect(PAYLOAD_REQUESTS, 1);

    scroll_until(&tab, "1e9", "document.getElementById('jump').hidden");
    tab.expect(counts, "700,true");
    tab.expect("document.querySelectorAll('.gap, .line').length", 0);
    assert_clean(&tab, &[]);
}

/// V6.2: the server finds what the page has never loaded. Edits and retractions apply to results.
pub(super) fn searching_the_archive(binary: &Binary) {
    let folder = TempDir::new();
    let server = with_archive(binary, &folder);
    let mut bob = server.join("bob", "example");
    send_numbers(&mut bob, 0..150);
    bob.send_all(["bob: The plumber is Mr Okafor", "bob: plumber PIN 4711"]);
    send_numbers(&mut bob, 150..500);
    let (name, pin) = (id_of(&server, "Okafor"), id_of(&server, "4711"));
    bob.send(format!("bob: (takes back {pin})"));
    bob.send(format!("bob: The plumber is Mrs Okafor (corrects {name})"));
    send_numbers(&mut bob, 500..800);
    let tab = Browser::start().open();
    join(&tab, &server, "alice", "");

    press(&tab, &["\u{e009}k\u{e000}", "PLUMBER"]);
    tab.wait_for("document.getElementById('found-count').textContent === 'Found: 1'");
    let found = "document.querySelector('#found .preview').textContent";
    tab.expect(found, "bob: The plumber is Mrs Okafor");
    press(&tab, &[DOWN, ENTER]);
    tab.wait_for("document.querySelector('.found')");
    let focused = "document.activeElement.querySelector('.text').textContent";
    tab.expect(focused, "The plumber is Mrs Okafor");
    for (keys, text) in [
        (&[UP][..], "149"),
        (&[DOWN, DOWN], "Retracted"),
        (&[DOWN], "150"),
    ] {
        press(&tab, keys);
        tab.expect(focused, text);
    }
    scroll_until(&tab, "1e9", "document.getElementById('jump').hidden");
    tab.expect("document.body.dataset.seen >= 652", true);

    // A quotation leads to its message, too.
    bob.send(format!("bob: > bob: The plumber\nYes (replies to {name})"));
    tab.wait_for(&has("bob", "Yes"));
    tab.click(".message:last-child .quote");
    tab.wait_for(&has("bob", "The plumber is Mrs Okafor"));
    // The browser reports scrolling a frame later, which can be after the click.
    tab.click("#jump");
    tab.wait_for(&has("bob", "Yes"));
    tab.run(
        "document.getElementById('log').scrollTop -= 60;
         document.querySelector('.message:last-child .quote').click();
         document.getElementById('log').dispatchEvent(new Event('scroll'))",
    );
    tab.wait_for(&has("bob", "The plumber is Mrs Okafor"));
    assert_clean(&tab, &[]);
}

/// V11.4: a long edit replaces its original in the results, and a resolution knows its distant alert.
pub(super) fn distant_versions(binary: &Binary) {
    let folder = TempDir::new();
    let server = with_archive(binary, &folder);
    let mut bob = server.join("bob", "example");
    bob.send_all(["bob: oldhost", "bob: **Disk full** (tags sid~disk)"]);
    send_numbers(&mut bob, 0..300);
    let (text, alert) = (id_of(&server, "oldhost"), id_of(&server, "disk"));
    let padding = "x ".repeat(10_000);
    bob.send(format!("bob: newhost {padding}. (corrects {text})"));
    send_numbers(&mut bob, 300..600);
    let tab = Browser::start().open();
    join(&tab, &server, "alice", "");

    let tags = "(tags sid~disk,sid~:resolved)";
    bob.send(format!("bob: Fine {tags} (corrects {alert})"));
    tab.wait_for("document.querySelector('.alert-title')?.textContent === 'Disk full'");
    let times = "document.querySelectorAll('.message:last-child time').length";
    tab.expect(times, 2);

    press(&tab, &["\u{e009}k\u{e000}", "host"]);
    tab.wait_for("document.getElementById('found-count').textContent === 'Found: 1'");
    let found = "document.querySelector('#found .preview').textContent.slice(0, 12)";
    tab.expect(found, "bob: newhost");
    press(&tab, &[DOWN, ENTER]);
    tab.wait_for("document.querySelector('.found .text')?.textContent.startsWith('newhost')");
    assert_clean(&tab, &[]);
}

/// The page scrolls to the first unread message, even if that is not in memory. `reading.test.js` tests the counts.
pub(super) fn a_long_absence(binary: &Binary) {
    let folder = TempDir::new();
    let server = with_archive(binary, &folder);
    let mut bob = server.join("bob", "example");
    send_numbers(&mut bob, 0..3);
    let tab = Browser::start().open();
    join(&tab, &server, "alice", "");
    add(&tab, "shed");
    next_day(&tab, &server, "", || send_numbers(&mut bob, 3..1303));
    tab.wait_for(&format!("{ROWS}.includes('example|bob: 1302|999+')"));
    pick(&tab, "example");
    tab.expect(
        "document.querySelector('.line + .message .text').textContent",
        "3",
    );
    let top =
        "document.querySelector('.line').offsetTop - document.getElementById('log').scrollTop";
    tab.expect(&format!("Math.abs({top}) < 2"), true);
    tab.expect("document.querySelectorAll('.gap').length", 0);
    tab.click("#jump");
    tab.wait_for("document.title === 'example – Mles'");
    assert_clean(&tab, &[]);
}

/// V2.2: without an archive, the page says that it has missed more than the server still has.
pub(super) fn a_long_absence_without_an_archive(binary: &Binary) {
    let rows = "[...document.querySelectorAll('.text, .gap, .line')].slice(0, 4).map((it) => it.textContent)";
    let tab = Browser::start().open();
    // The window is larger than a replay, so the gap comes from an HTTP page.
    let server = Server::start(binary, "--limit 80");
    let mut bob = server.join("bob", "example");
    send_numbers(&mut bob, 0..1);
    join(&tab, &server, "alice", "");
    wait_for_database(&tab, "stored.includes('bob: 0')");
    next_day(&tab, &server, "", || send_numbers(&mut bob, 1..200));
    tab.wait_for(JOINED);
    tab.expect(rows, ["0", "Messages may be missing here.", "New", "120"]);
    assert_clean(&tab, &[]);
}

/// D4.2: the page decrypts older pages of a private channel, and sends the server no search words.
pub(super) fn the_archive_of_a_private_channel(binary: &Binary) {
    let folder = TempDir::new();
    let server = with_archive(binary, &folder);
    let mut publisher = command(binary, &server, SECRET, "pub --name bob --lines");
    let lines: Vec<_> = (0..90)
        .map(|number| format!("bob: word{number}\n"))
        .collect();
    publisher.write(lines.concat());
    publisher.wait().assert_code(0);
    let tab = Browser::start().open();
    follow_link(&tab, &server, "");
    enter_as(&tab, "alice");
    scroll_until(&tab, "0", "document.querySelector('.above')");
    tab.expect("document.body.dataset.seen", "90");
    wait_for_database(
        &tab,
        "stored.includes('word0') && stored.includes('\"start\":{')",
    );

    next_day(&tab, &server, "", || {});
    tab.wait_for(JOINED);
    tab.run("document.getElementById('say').focus()");
    press(&tab, &["\u{e009}k\u{e000}", "word0"]);
    tab.wait_for("document.getElementById('found-count').textContent.startsWith('Found: 1')");
    press(&tab, &[ENTER]);
    tab.wait_for("document.querySelector('.found .text')?.textContent === 'word0'");
    let asked =
        "performance.getEntriesByType('resource').some(({ name }) => /messages[/?]/.test(name))";
    tab.expect(asked, false);
    assert_clean(&tab, &[]);
}

/// Q2.1: the page's key does not replace the password that the browser sends to the proxy.
pub(super) fn photos_and_deletion_behind_a_proxy_login(binary: &Binary) {
    let server = Server::start(binary, &format!("MLES_KEY={ALICES_KEY}"));
    let mut alice = server.join_with(ALICE);
    alice.send(large_photo());
    alice.settle();
    let (proxy, tab) = (Proxy::with_login(&server), Browser::start().open());
    follow(&tab, &proxy.url().replace("//", "//family:secret@"));
    tab.wait_for(&is_shown("key"));
    tab.type_into("#key", ALICES_KEY);
    tab.type_into("#name", &format!("carol{ENTER}"));
    tab.expect("document.querySelector('.picture img').naturalWidth", 2);
    say(&tab, "wrong channel");
    tab.wait_for("document.querySelector('[data-mark=arrived]')");
    choose(&tab, 1, "#delete");
    tab.click("#confirm-yes");
    let toast = "document.getElementById('toast').textContent";
    tab.expect(toast, "The message was deleted from the server.");
}

pub(super) fn a_search_result_leaves_earlier_messages_unread(binary: &Binary) {
    let (folder, tab) = (TempDir::new(), Browser::start().open());
    let server = with_archive(binary, &folder);
    join(&tab, &server, "alice", "");
    super::user::add(&tab, "kitchen");
    let mut bob = server.join("bob", "example");
    send_numbers(&mut bob, 0..300);
    let count = "document.querySelector('#list .count')?.textContent";
    tab.expect(count, "300");

    tab.type_into("#search", "298");
    tab.click("#found button");
    tab.wait_for("document.querySelector('.found')");
    tab.expect(
        "document.getElementById('jump-count').textContent",
        "300 new messages",
    );
    tab.type_into("#search", super::replies::ESCAPE);
    super::user::pick(&tab, "kitchen");
    tab.expect(count, "300");
}
