//! Talking on the page: writing, who is there, and notices.

use black_box::{Binary, Browser, Message, Server};

use super::user::{
    ALICE_JOINED, CONNECTION_REFUSED, IMAGE, ROWS, alice_alone, assert_clean, choose_bell, has,
    join, say,
};

/// Two pages join, talk, exchange an image, one is reloaded, and the server restarts.
/// A program that knows nothing of the page's convention takes part.
pub(super) fn two_pages_talk(binary: &Binary) {
    let server = Server::start(binary, "");
    let browser = Browser::start();
    let (alice, bob) = (browser.open(), browser.open());

    join(&alice, &server, "alice", "");
    alice.wait_for("document.activeElement.id === 'say'");
    alice.wait_for("!document.getElementById('empty').hidden");
    join(&bob, &server, "bob", "");
    alice.wait_for("[...document.querySelectorAll('.note')].at(-1)?.textContent === 'bob joined'");

    // Text, which is never taken for HTML.
    say(&alice, "Hello <b>Bob</b>! https://mles.io/");
    bob.wait_for(&has("alice", "Hello <b>Bob</b>! https://mles.io/"));
    assert!(bob.value("document.querySelector('.text b')").is_null());
    bob.expect("document.querySelector('.text a').href", "https://mles.io/");
    say(&bob, "Hello Alice!");
    alice.wait_for(&has("bob", "Hello Alice!"));

    // An image.
    bob.type_into("#file", &server.home().file("image.png", IMAGE));
    bob.wait_for("!document.getElementById('attached').hidden");
    say(&bob, "");
    alice.wait_for("document.querySelector('.message .picture img')?.naturalWidth === 2");
    alice.expect(
        "document.querySelector('.picture img').alt",
        "Image from bob",
    );
    alice.run("document.querySelector('.picture').click()");
    alice.wait_for("document.getElementById('large').open");
    let file = alice.value("document.getElementById('save').download");
    let file = file.as_str().unwrap();
    assert!(
        file.starts_with("bob-20") && file.ends_with(".png"),
        "{file}"
    );
    alice.run("document.querySelector('#large button').click()");
    alice.wait_for("!document.getElementById('large').open");
    // A photo whose place the page can't remove is refused.
    let photo = b"\0\0\0\x18ftypheicA SECRET PLACE";
    bob.type_into("#file", &server.home().file("photo.bin", photo));
    bob.wait_for(
        "document.getElementById('say-hint').textContent.includes('remove location data')",
    );

    // What others see of it, and what is seen of others.
    let mut terminal = server.join("terminal", "example");
    let framed = [IMAGE, b"\0bob\0mles"].concat();
    terminal.expect([
        Message::text(ALICE_JOINED),
        Message::text(r#"{"uid":"bob","channel":"example"}"#),
        Message::text("alice: Hello <b>Bob</b>! https://mles.io/"),
        Message::text("bob: Hello Alice!"),
        Message::binary(framed),
    ]);
    terminal.send("bare text");
    alice.wait_for(&has("terminal", "bare text"));
    terminal.send(Message::binary(IMAGE));
    alice.wait_for("document.querySelectorAll('.picture img').length === 2");
    terminal.send(Message::binary(&b"\x01\x02"[..]));
    alice.wait_for("document.querySelector('a.file')?.textContent === 'Binary message2 bytes'");

    // One loads the page again, and is back by itself; the server tells it the times.
    let all = "document.querySelectorAll('.message').length === 6";
    bob.wait_for(all);
    bob.reload();
    bob.wait_for(all);
    let shown = "[document.querySelectorAll('.message.past').length, \
                 document.querySelectorAll('.message.past.own').length, \
                 document.querySelectorAll('.past time').length, \
                 document.querySelectorAll('.picture img').length]";
    bob.expect(shown, [6, 2, 6, 2]);
    assert_clean(&alice, &[]);
    assert_clean(&bob, &[]);

    // The server restarts; what is written meanwhile is kept.
    terminal.leave();
    let successor = server.successor();
    server.stop();
    for tab in [&alice, &bob] {
        tab.wait_for("document.body.dataset.status === 'waiting'");
    }
    say(&alice, "Still there?");
    alice.wait_for("document.querySelector('[data-sending=pending]') !== null");
    let server = successor.start();
    bob.wait_for(&has("alice", "Still there?"));
    alice.wait_for("document.querySelector('[data-sending=pending]') === null");
    say(&bob, "Here I am.");
    alice.wait_for(&has("bob", "Here I am."));
    bob.expect("document.querySelectorAll('.message').length", 8);
    for tab in [&alice, &bob] {
        assert_clean(tab, &[CONNECTION_REFUSED]);
    }
    server.assert_quiet();
}

/// What is written is all to be seen, and Enter sends it unless it chooses a word of an input method.
pub(super) fn writing(binary: &Binary) {
    let (_server, tab) = alice_alone(binary);
    let field = "(({ scrollHeight, clientHeight }) => [scrollHeight <= clientHeight, clientHeight])(document.getElementById('say'))";
    let one_line = tab.value(field);
    tab.type_into("#say", &"many words ".repeat(30));
    let lines = tab.value(field);
    assert!(
        lines[0] == true && lines[1].as_f64() > one_line[1].as_f64(),
        "{one_line} {lines}"
    );
    // Safari has ended the composition when it tells of the key.
    tab.run(
        "document.getElementById('say').dispatchEvent(new KeyboardEvent(
           'keydown', { key: 'Enter', keyCode: 229, bubbles: true, cancelable: true }))",
    );
    tab.expect("document.querySelectorAll('.message').length", 0);
    say(&tab, "");
    tab.wait_for("document.querySelectorAll('.message').length === 1");
    tab.expect(field, one_line);
    // A line below a message leaves its width.
    let width = "document.querySelector('.bubble').getBoundingClientRect().width";
    tab.run("document.body.style.width = '390px'");
    let wide = tab.value(width);
    tab.run("document.querySelector('.sending').textContent = 'Checking whether it arrived'");
    tab.expect(width, wide);
    tab.run("document.body.style.width = ''");
    // On a touch screen Enter is a new line, and the keyboard stays after a touch on the button.
    tab.run(
        "window.mouse = matchMedia;
         window.matchMedia = () => ({ matches: true });
         document.getElementById('say').addEventListener('blur', () => { document.body.dataset.blurred = ''; })");
    tab.type_into("#say", "two\u{e007}lines");
    tab.click("#send");
    let text = "document.querySelector('.message + .message .text')?.textContent";
    tab.wait_for(&format!("{text} === 'two\\nlines'"));
    assert!(tab.value("document.body.dataset.blurred").is_null());
    // It does not come by itself either.
    let focused = tab.run(
        "document.getElementById('say').blur();
         delete document.body.dataset.blurred;
         document.getElementById('jump').click();
         return document.activeElement === document.getElementById('say')",
    );
    assert_eq!(focused, false);
    tab.run("window.matchMedia = mouse");
    // The keyboard of an iPhone covers the page, and keeps what it has not finished for a field that has the focus.
    tab.run(
        "Object.defineProperty(visualViewport, 'height', { value: 300, configurable: true });
         visualViewport.dispatchEvent(new Event('resize'));
         CSS.supports = () => true",
    );
    let bottom = "document.getElementById('say-form').getBoundingClientRect().bottom";
    tab.expect(bottom, 300);
    say(&tab, "word");
    tab.wait_for("document.querySelectorAll('.message').length === 3");
    tab.expect(
        "[document.body.dataset.blurred, document.activeElement.id]",
        ["", "say"],
    );
    assert_clean(&tab, &[]);
}

/// The sender is the uid, whatever the text claims, and that decides what is an own message (spec/chat.md).
pub(super) fn who_has_written(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    say(&tab, "one");
    tab.wait_for("document.querySelector('.own [role=img]')?.title === 'Arrived at the server'");
    for (uid, text) in [
        ("backup@attic", "disk full"),
        ("mallory", "alice: two"),
        ("<b>eve</b>", r#"{"uid":"bob","channel":"example"}"#),
        ("wss://other.example:443", "alice: three"),
    ] {
        server.join(uid, "example").send_and_settle(text);
    }
    let messages = "[...document.querySelectorAll('.message')].map((it) => \
        ['.name', '.text'].map((part) => it.querySelector(part).textContent).join(' | ') + \
        (it.matches('.own') ? ` | ${it.querySelector('.tick').dataset.mark}` : ''))";
    for _ in ["live", "from the history"] {
        tab.wait_for(&format!("{messages}.length === 5"));
        tab.expect(
            messages,
            [
                "alice | one | arrived",
                "backup@attic | disk full",
                "mallory | alice: two",
                r#"<b>eve</b> | {"uid":"bob","channel":"example"}"#,
                "alice via other.example:443 | three",
            ],
        );
        tab.reload();
    }
    assert_clean(&tab, &[]);
}

/// A name is told to have joined once; a program not at all. The list has them all.
pub(super) fn who_is_here(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    for name in ["bob", "backup@attic", "bob", "backup@attic", "carol"] {
        server.join(name, "example").leave();
    }
    tab.wait_for("document.querySelector('.note')?.textContent === 'bob, carol joined'");
    tab.expect("document.querySelectorAll('.note').length", 1);
    let mut bob = server.join("bob", "example");
    bob.send("bob: hello");
    bob.leave();
    tab.wait_for(&has("bob", "hello"));
    for name in ["bob", "dave"] {
        server.join(name, "example").leave();
    }
    tab.wait_for("document.querySelector('.note:last-child')?.textContent === 'dave joined'");
    tab.run("document.getElementById('people-open').click()");
    let names = "[...document.querySelectorAll('#people-list bdi')].map((it) => it.textContent)";
    tab.expect(names, ["alice", "dave", "bob", "carol", "backup@attic"]);
    // The header says what it lists, and a reload loses nobody who has only joined.
    let header = "document.getElementById('members').textContent.replace(/[\\u2068\\u2069]/g, '')";
    let expected = "alice (you) · Recently active: dave, bob, carol";
    tab.expect(header, expected);
    super::device_copy::wait_for_database(&tab, "stored.includes('bob: hello')");
    tab.reload();
    tab.wait_for(super::user::JOINED);
    tab.expect(header, expected);
    for number in 0..7 {
        server.join(&format!("guest {number}"), "example").leave();
    }
    tab.wait_for(&format!("{header}.endsWith('dave and 2 more')"));
    assert_clean(&tab, &[]);
}

/// The bell asks for permission; then messages are notified of while the page is not looked at.
pub(super) fn notifications(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    // What the browser would do: it has no user to ask, and no screen to show notices on.
    tab.run(
        "window.notices = [];
         window.Notification = class extends EventTarget {
           close() {}
           static permission = 'default';
           static requestPermission = async () => Notification.permission = 'granted';
           constructor(title, { body, tag, renotify }) {
             super();
             if (tag === undefined || renotify) notices.push(`${title}: ${body}`); // else it replaces one silently
           }
         }");
    let mut bob = server.join("bob", "example");
    bob.send("bob: one");
    tab.wait_for(&has("bob", "one"));
    tab.run("window.fetch = async () => new Response('', { status: 404 })"); // a server without push
    choose_bell(&tab, "all");
    tab.wait_for(
        "document.getElementById('toast').textContent.includes('while this page is open')",
    );
    tab.wait_for("document.getElementById('bell').dataset.choice === 'all'");
    bob.send("bob: two");
    tab.wait_for(&has("bob", "two"));
    tab.run("document.hasFocus = () => false");
    bob.send("bob: <b>three</b>");
    tab.wait_for("document.title.startsWith('(1) ')");
    let notices = tab.value("notices");
    assert_eq!(notices.as_array().unwrap().len(), 2, "{notices}");
    assert_eq!(notices[1], "example: bob: <b>three</b>");
    choose_bell(&tab, "off");
    bob.send("bob: four");
    tab.wait_for("document.title.startsWith('(2) ')");
    tab.expect("notices.length", 2);
    assert_clean(&tab, &[]);
}

/// Neither an invisible character nor a uid that begins like a bridge's lets a member pass for alice.
pub(super) fn names_that_imitate(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    let shown = [
        ("ali\u{200b}ce", "ali\u{fffd}ce"),
        ("alice ", "alice\u{2423}"),
        ("wss://", "wss://"),
    ];
    for (uid, label) in shown {
        server.join(uid, "example").send_and_settle("alice: hi");
        tab.wait_for(&has(label, "alice: hi"));
    }
    // The list of channels also names the bridge.
    let mut bridge = server.join("wss://far.example:443", "example");
    bridge.send("alice: hello");
    tab.wait_for(&format!(
        "{ROWS}.includes('alice via far.example:443: hello')"
    ));
    assert_clean(&tab, &[]);
}
