//! The page when its connection is lost.

use black_box::{Binary, Browser, Launch, Server, Signal, TempDir, Tool};

use super::pictures::shoot_state;
use super::proxy::Proxy;
use super::user::{
    ALICE_JOINED, CONNECTION_REFUSED, JOINED, ORDER, WITHOUT_ENTRIES, alice_alone, assert_clean,
    follow, has, join, say,
};

/// The marks of the own messages.
const MARKS: &str =
    "[...document.querySelectorAll('.tick')].map((it) => it.dataset.mark).join(' ')";

/// What was said meanwhile is shown once and in its place; what was written meanwhile comes after it.
pub(super) fn who_comes_back(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    say(&tab, "one");
    let mut terminal = server.join("terminal", "example");
    terminal.expect([ALICE_JOINED, "alice: one"]);
    terminal.send("terminal: two");
    tab.wait_for(&has("terminal", "two"));
    // The page lets go of its connection when it is left; here it stays, and does not connect again by itself.
    tab.run(
        "window.setTimeout = () => 0;
         dispatchEvent(new PageTransitionEvent('pagehide'))",
    );
    tab.wait_for("document.body.dataset.status === 'waiting'");
    terminal.send_and_settle("terminal: three");
    say(&tab, "four");
    tab.run("dispatchEvent(new PageTransitionEvent('pageshow'))");
    terminal.expect([ALICE_JOINED, "alice: four"]);
    terminal.send("terminal: five");
    tab.wait_for(&has("terminal", "five"));
    tab.expect(ORDER, ["one", "two", "New", "three", "four", "five"]);
    let doubts = "document.querySelectorAll('[data-sending]:not([data-sending=sent])').length";
    tab.expect(doubts, 0);
    assert_clean(&tab, &[]);
}

/// A connection that ends without a close frame.
pub(super) fn a_server_that_is_killed(binary: &Binary) {
    let (mut server, tab) = alice_alone(binary);
    let mut bob = server.join("bob", "example");
    tab.wait_for("document.querySelector('.note') !== null");
    say(&tab, "Is this safe?");
    bob.expect([ALICE_JOINED, "alice: Is this safe?"]);
    tab.wait_for(&format!("{MARKS} === 'arrived'"));
    server.signal(Signal::KILL);
    server.wait();
    tab.wait_for("document.body.dataset.status === 'waiting'");
    say(&tab, "And this?");
    tab.expect(MARKS, "arrived waits");
    let server = server.successor().start();
    // E4.2: what the server has lost is sent again, and shown once. E2.2: the history is gone, and the page says so.
    tab.wait_for(&format!("{MARKS} === 'arrived arrived'"));
    let mut bob = server.join("bob", "example");
    bob.expect([ALICE_JOINED, "alice: Is this safe?", "alice: And this?"]);
    tab.expect(ORDER, ["Is this safe?", "And this?"]);
    let next = "document.querySelector('.gap + .message .text').textContent";
    tab.expect(next, "And this?");
    assert_clean(&tab, &[CONNECTION_REFUSED]);
}

pub(super) fn a_server_that_is_restored_on_a_new_machine(binary: &Binary) {
    let run = |home: &TempDir, args: [&str; 4]| {
        let variables = [("XDG_DATA_HOME", home.path().to_str().unwrap())];
        Tool::start(binary, &args, &variables).wait().assert_code(0);
    };
    let old = Launch::new(binary)
        .line("--keep 1y")
        .env("MLES_KEY", "secret")
        .start();
    let tab = Browser::start().open();
    join(&tab, &old, "alice", "secret");
    say(&tab, "before");
    tab.wait_for(&format!("{MARKS} === 'arrived'"));
    let (disk, home) = (TempDir::new(), std::sync::Arc::new(TempDir::new()));
    let (backups, config) = (disk.path().to_str().unwrap(), home.file("mles.toml", ""));
    run(
        old.home(),
        [
            "backup",
            backups,
            "--port",
            &old.address().port().to_string(),
        ],
    );
    let new = old.successor().home(&home).args(&["--config", &config]);
    drop(old);
    tab.wait_for("document.body.dataset.status === 'waiting'");
    say(&tab, "meanwhile");
    run(&home, ["restore", backups, "--config", &config]);
    let _server = new.start();
    tab.wait_for(&format!("{MARKS} === 'arrived arrived'"));
    tab.expect(ORDER, ["before", "meanwhile"]);
    assert_clean(&tab, &[CONNECTION_REFUSED]);
}

/// Without entries, the sender is the name in the text, and nobody confirms a message.
pub(super) fn a_server_without_entries(binary: &Binary) {
    let (mut server, tab) = (Server::start(binary, ""), Browser::start().open());
    follow(
        &tab,
        &format!("https://localhost:{}/", server.address().port()),
    );
    tab.run(WITHOUT_ENTRIES);
    tab.type_into("#name", "alice\u{e007}");
    tab.wait_for(JOINED);
    let mut bob = server.join("bob", "example");
    bob.send("bare text");
    tab.wait_for(&has("Unknown sender", "bare text"));
    say(&tab, "Is this safe?");
    bob.expect([ALICE_JOINED, "alice: Is this safe?"]);
    tab.wait_for(&format!("{MARKS} === ''"));
    server.signal(Signal::KILL);
    server.wait();
    tab.wait_for("document.querySelector('[data-sending=checking]') !== null");
    let server = server.successor().start();
    // The history is gone, so nobody can tell: it is not sent by itself.
    tab.wait_for("document.querySelector('[data-sending=doubt] .sending button') !== null");
    shoot_state(&tab, "doubt");
    let mut bob = server.join("bob", "example");
    tab.run("document.querySelector('[data-sending=doubt] .sending button').click()");
    bob.expect([ALICE_JOINED, "alice: Is this safe?"]);
    tab.expect("document.querySelectorAll('.own').length", 1);
    assert_clean(&tab, &[CONNECTION_REFUSED]);
}

/// What is between the browser and the server forgets the connection, and tells nobody: a laptop has slept, or a phone has
/// changed networks.
pub(super) fn a_connection_that_is_dead(binary: &Binary) {
    let server = Server::start(binary, "");
    let proxy = Proxy::new(&server);
    let tab = Browser::start().open();
    follow(&tab, &proxy.url());
    tab.run(
        "window.WebSocket = class extends WebSocket {
           constructor(...given) {
             super(...given);
             this.addEventListener('close', ({ code }) => { document.body.dataset.closed = code; });
           }
         }",
    );
    tab.type_into("#name", "alice\u{e007}");
    tab.wait_for(JOINED);
    let mut bob = server.join("bob", "example");
    tab.wait_for("document.querySelector('.note') !== null");
    // A page that was hidden tests its connection. While that is alive, nobody notices.
    let wake = "const { Date } = window; // Firefox has another one for the driver's scripts
         const now = Date.now;
         const look = (hidden) => {
           Object.defineProperty(document, 'hidden', { value: hidden, configurable: true });
           document.dispatchEvent(new Event('visibilitychange'));
         };
         look(true);
         Date.now = () => now() + 61_000;
         look(false);
         Date.now = now";
    tab.run(wake);
    tab.wait_for("document.body.dataset.closed === '4002'");
    say(&tab, "one");
    bob.expect([ALICE_JOINED, "alice: one"]);
    tab.wait_for(&format!("{MARKS} === 'arrived'"));
    proxy.forget();
    bob.send_and_settle("bob: two");
    say(&tab, "three");
    tab.run(wake);
    tab.wait_for("document.querySelector('[data-sending=checking]') !== null");
    tab.expect(MARKS, "arrived waits");
    tab.wait_for(&format!("{MARKS} === 'arrived arrived'"));
    bob.expect([ALICE_JOINED, "alice: three"]);
    tab.expect(ORDER, ["one", "New", "two", "three"]);
    assert_clean(&tab, &[]);
}
