//! How the page gets onto a channel: keys, names and proxies.

use black_box::{Binary, Browser, Server};

use super::proxy::Proxy;
use super::user::{CONNECTION_REFUSED, JOINED, assert_clean, enter, follow, has, join, leave, say};

/// The key is asked for before a join, and nothing is lost when it changes. The page never tries without one, and a wrong one
/// only once: the host may ban those who guess.
pub(super) fn a_key_that_is_asked_for(binary: &Binary) {
    let server = Server::start(binary, "MLES_KEY=secret RUST_LOG=info");
    let tab = Browser::start().open();
    enter(&tab, &server, "alice", "");
    tab.wait_for("document.getElementById('join-hint').textContent.includes('asks for a key')");
    tab.expect("document.activeElement.id", "key");
    tab.type_into("#key", "wrong\u{e007}");
    tab.wait_for("document.getElementById('join-hint').textContent.includes('key is wrong')");
    tab.expect("document.activeElement.id", "key");
    tab.expect("document.getElementById('name').value", "alice");
    tab.type_into("#key", "secret\u{e007}"); // in place of the wrong one, which is selected
    tab.wait_for("document.body.dataset.status === 'joined'");
    tab.expect("location.hash", "#channel=example");
    // The key changes, and with it the name: what is written goes along.
    say(&tab, "one");
    let successor = server.successor();
    let refused = |log: Vec<String>| {
        let lines = log.into_iter().filter(|line| line.contains(" refused "));
        lines
            .map(|line| line.ends_with(": wrong key (4001)"))
            .collect::<Vec<_>>()
    };
    assert_eq!(refused(server.stop().stderr), [true]);
    tab.wait_for("document.body.dataset.status === 'waiting'");
    say(&tab, "two");
    let server = successor.line("MLES_KEY=other RUST_LOG=info").start();
    tab.wait_for("document.body.dataset.status === 'refused'");
    tab.reload();
    tab.wait_for("document.getElementById('join-hint').textContent.includes('key is wrong')");
    tab.expect("document.activeElement.id", "key");
    tab.expect("document.getElementById('key').value", "secret"); // the operator may have made a mistake
    tab.type_into("#name", "2");
    tab.run("document.getElementById('key').value = ''");
    tab.type_into("#key", "other\u{e007}");
    tab.wait_for("document.body.dataset.status === 'joined'");
    tab.expect("document.getElementById('say').value", "two");
    say(&tab, "");
    tab.wait_for("document.querySelector('.message.own .text')?.textContent === 'two'");
    tab.wait_for(&has("alice2", "two"));
    assert_clean(&tab, &[CONNECTION_REFUSED, "'beforeunload' confirmation"]);
    assert_eq!(refused(server.stop().stderr), [true]);
}

/// Who has joined on one device is offered a name for the other one.
pub(super) fn one_name_on_two_devices(binary: &Binary) {
    let server = Server::start(binary, "");
    let browser = Browser::start();
    let (laptop, phone) = (browser.open(), browser.open());
    join(&laptop, &server, "Zoë", "");
    enter(&phone, &server, "Zoë", "");
    phone.wait_for("document.getElementById('other-name').textContent === 'Join as Zoë-2'");
    phone.click("#other-name");
    phone.wait_for(JOINED);
    say(&phone, "on the phone");
    laptop.wait_for(&has("Zoë-2", "on the phone"));
    assert_clean(&phone, &[]);
}

/// A proxy has the page at a path of its own.
pub(super) fn below_a_path(binary: &Binary) {
    let server = Server::start(binary, "");
    let proxy = Proxy::new(&server);
    let tab = Browser::start().open();
    follow(&tab, &proxy.url());
    tab.type_into("#name", "alice\u{e007}");
    tab.wait_for(JOINED);
    say(&tab, "one");
    tab.run(
        "Object.defineProperty(navigator, 'clipboard', { value: { writeText: async (text) => { document.body.dataset.copied = text; } } });
         document.getElementById('link').click()");
    let link = format!("{}#channel=example", proxy.url());
    tab.wait_for(&format!("document.body.dataset.copied === {link:?}"));
    tab.reload();
    tab.wait_for(&has("alice", "one"));
    assert_clean(&tab, &[]);
    // A proxy that passes on the page alone.
    leave(&tab);
    tab.run(
        "window.WebSocket = class extends WebSocket {
           constructor(url, protocol) { super(url.replace('/chat/', '/'), protocol); }
         }",
    );
    tab.type_into("#name", "2\u{e007}");
    tab.wait_for(
        "document.getElementById('join-hint').textContent.includes('does not forward WebSockets')",
    );
}
