//! The page in a real browser: Chromium, or what `MLES_BROWSER` says.

use serde_json::json;

use black_box::{ALICE, ALICES_KEY, Binary, Browser, Message, Server, Signal, Tab, suite};

mod proxy;

use proxy::Proxy;

suite! {
    #![ignore = "needs chromium-driver: run by .ci/run"]
    two_pages_talk,
    a_key_that_is_asked_for,
    one_name_on_two_devices,
    what_is_missing,
    what_is_new,
    a_reload,
    a_reload_in_the_middle,
    who_is_here,
    notifications,
    a_photo,
    a_screenshot,
    who_comes_back,
    a_server_that_is_killed,
    a_connection_that_is_dead,
    below_a_path,
    writing,
    reading_in_the_middle,
}

/// Two pages join, talk, exchange an image, one is loaded anew, and the server restarts under them.
/// A program that knows nothing of the page's convention takes part.
fn two_pages_talk(binary: &Binary) {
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
    assert_eq!(
        bob.value("document.querySelector('.text a').href"),
        "https://mles.io/"
    );
    say(&bob, "Hello Alice!");
    alice.wait_for(&has("bob", "Hello Alice!"));

    // An image.
    let image = image();
    bob.type_into("#file", &server.home().file("image.png", &image));
    bob.wait_for("!document.getElementById('attached').hidden");
    say(&bob, "");
    alice.wait_for("document.querySelector('.message .picture img')?.naturalWidth === 2");
    let alt = alice.value("document.querySelector('.picture img').alt");
    assert_eq!(alt, "Image from bob");
    alice.run("document.querySelector('.picture').click()", &[]);
    alice.wait_for("document.getElementById('large').open");
    let file = alice.value("document.getElementById('save').download");
    let file = file.as_str().unwrap();
    assert!(
        file.starts_with("bob-20") && file.ends_with(".png"),
        "{file}"
    );
    alice.run("document.querySelector('#large button').click()", &[]);
    alice.wait_for("!document.getElementById('large').open");
    // A file that is none is refused.
    bob.type_into(
        "#file",
        &server
            .home()
            .file("image.svg", "<svg xmlns='http://www.w3.org/2000/svg'/>"),
    );
    bob.wait_for("document.getElementById('say-hint').textContent.includes('Only images')");

    // What others see of it, and what is seen of others.
    let mut terminal = server.join("terminal", "example");
    let framed = [&image[..], b"\0bob\0mles"].concat();
    terminal.expect([
        Message::text(r#"{"uid":"alice","channel":"example"}"#),
        Message::text(r#"{"uid":"bob","channel":"example"}"#),
        Message::text("alice: Hello <b>Bob</b>! https://mles.io/"),
        Message::text("bob: Hello Alice!"),
        Message::binary(framed),
    ]);
    terminal.send("bare text");
    alice.wait_for(&has("Unknown sender", "bare text"));
    terminal.send(Message::binary(image));
    alice.wait_for("document.querySelectorAll('.picture img').length === 2");
    terminal.send(Message::binary(&b"\x01\x02"[..]));
    alice.wait_for(
        "document.querySelector('.odd')?.textContent.startsWith('Binary message of 2 b')",
    );

    // One loads the page again, and is back by itself; it has the times of what it has seen.
    let all = "document.querySelectorAll('.message').length === 6";
    bob.wait_for(all);
    bob.reload();
    bob.wait_for(all);
    let shown = "[document.querySelectorAll('.message.past').length, \
                 document.querySelectorAll('.message.past.own').length, \
                 document.querySelectorAll('.past time').length, \
                 document.querySelectorAll('.picture img').length]";
    assert_eq!(bob.value(shown).to_string(), "[6,2,6,2]");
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
    assert_eq!(bob.value("document.querySelectorAll('.message').length"), 8);
    for tab in [&alice, &bob] {
        assert_clean(tab, &[CONNECTION_REFUSED]);
    }
    server.assert_quiet();
}

/// The key is asked for before a join, and nothing is lost when it changes. The page never tries without one, and a wrong one
/// only once: the host may ban those who guess.
fn a_key_that_is_asked_for(binary: &Binary) {
    let server = Server::start(binary, "MLES_KEY=secret RUST_LOG=info");
    let browser = Browser::start();
    let tab = browser.open();
    enter(&tab, &server, "alice", "");
    tab.wait_for("document.getElementById('join-hint').textContent.includes('asks for a key')");
    assert_eq!(tab.value("document.activeElement.id"), "key");
    tab.type_into("#key", "wrong\u{e007}");
    tab.wait_for("document.getElementById('join-hint').textContent.includes('key is wrong')");
    assert_eq!(tab.value("document.activeElement.id"), "key");
    assert_eq!(tab.value("document.getElementById('name').value"), "alice");
    tab.type_into("#key", "secret\u{e007}"); // in place of the wrong one, which is selected
    tab.wait_for("document.body.dataset.status === 'joined'");
    assert_eq!(tab.value("location.hash"), "#channel=example");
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
    tab.wait_for("document.getElementById('join-hint').textContent.includes('asks for a key')");
    assert_eq!(tab.value("document.activeElement.id"), "key");
    tab.type_into("#name", "2");
    tab.run("document.getElementById('key').value = ''", &[]);
    tab.type_into("#key", "other\u{e007}");
    tab.wait_for("document.body.dataset.status === 'joined'");
    assert_eq!(tab.value("document.getElementById('say').value"), "two");
    say(&tab, "");
    tab.wait_for("document.querySelector('.message.own[data-name=\".alice2\"] .text')?.textContent === 'two'");
    assert_clean(&tab, &[CONNECTION_REFUSED, "'beforeunload' confirmation"]);
    assert_eq!(refused(server.stop().stderr), [true]);
}

/// Who has joined on one device is offered a name for the other one.
fn one_name_on_two_devices(binary: &Binary) {
    let server = Server::start(binary, "");
    let browser = Browser::start();
    let (laptop, phone) = (browser.open(), browser.open());
    join(&laptop, &server, "Zoë", "");
    enter(&phone, &server, "Zoë", "");
    phone.wait_for("document.getElementById('other-name').textContent === 'Join as Zoë (2)'");
    phone.click("#other-name");
    phone.wait_for(JOINED);
    say(&phone, "on the phone");
    laptop.wait_for(&has("Zoë (2)", "on the phone"));
    assert_clean(&phone, &[]);
}

/// A line above the first message tells that older ones are gone.
fn what_is_missing(binary: &Binary) {
    let server = Server::start(binary, "--limit 2");
    let mut bob = server.join("bob", "example");
    bob.send_and_settle("bob: one");
    let browser = Browser::start();
    let tab = browser.open();
    join(&tab, &server, "alice", "");
    bob.send("bob: two");
    tab.wait_for(&has("bob", "two"));
    let above = "document.querySelector('#log > .above:first-child')";
    assert!(tab.value(above).is_null());
    tab.reload();
    tab.wait_for(&format!(
        "{above}?.textContent === 'Older messages are not kept.'"
    ));
    assert_clean(&tab, &[]);
}

/// The line is above the first message that was sent after the join, however soon that was; and after a connection that
/// was lost, above the first that was missed.
fn what_is_new(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut terminal = server.join("terminal", "example");
    terminal.send("terminal: one");
    terminal.send("terminal: two");
    let browser = Browser::start();
    let tab = browser.open();
    enter(&tab, &server, "alice", "");
    terminal.expect([r#"{"uid":"alice","channel":"example"}"#]);
    terminal.send("terminal: three");
    terminal.send("terminal: four");
    tab.wait_for(&has("terminal", "four"));
    assert_eq!(
        tab.value(ORDER),
        json!(["one", "two", "New", "three", "four"])
    );
    let times =
        "[...document.querySelectorAll('.message')].map((it) => it.querySelector('time') !== null)";
    assert_eq!(tab.value(times), json!([false, false, true, true]));
    // There is one such line, and none above what follows an own message.
    say(&tab, "five");
    terminal.expect(["alice: five"]);
    terminal.send("terminal: six");
    tab.wait_for(&has("terminal", "six"));
    assert_eq!(
        tab.value(ORDER),
        json!(["one", "two", "New", "three", "four", "five", "six"])
    );
    // Who copies several messages gets the names, too.
    let copied = tab.run(
        "getSelection().selectAllChildren(document.getElementById('log'));
         const event = new ClipboardEvent('copy', { clipboardData: new DataTransfer(), bubbles: true, cancelable: true });
         document.querySelector('.text').dispatchEvent(event);
         return event.clipboardData.getData('text/plain')",
        &[],
    );
    let copied = copied.as_str().unwrap();
    assert!(
        copied.ends_with("terminal: four\nalice: five\nterminal: six"),
        "{copied}"
    );
    // On the next day, times have a date. Screen readers would read out what is written again.
    let time = "document.querySelector('time span:not([hidden])').textContent";
    let today = tab.value(time);
    tab.run(
        "const log = document.getElementById('log');
         window.written = new MutationObserver(() => {});
         written.observe(log, { subtree: true, childList: true, characterData: true });
         const { Date } = window;
         const tomorrow = Date.now() + 86_400_000;
         Date.now = () => tomorrow;
         document.dispatchEvent(new Event('visibilitychange'))",
        &[],
    );
    let [today, dated] = [today, tab.value(time)].map(|time| time.as_str().unwrap().to_owned());
    assert!(
        dated.len() > today.len() && dated.ends_with(&today),
        "{dated}"
    );
    assert_eq!(tab.value("written.takeRecords().length"), 0);
    assert_clean(&tab, &[]);
}

/// Name, key, what was read, what is half written and what waits to be sent: all is there again.
fn a_reload(binary: &Binary) {
    let server = Server::start(binary, &format!("MLES_KEY={ALICES_KEY}"));
    let browser = Browser::start();
    let tab = browser.open();
    join(&tab, &server, "carol", ALICES_KEY);
    say(&tab, "one");
    tab.type_into("#say", "\u{e013}"); // arrow up
    assert_eq!(tab.value("document.getElementById('say').value"), "one");
    tab.type_into("#say", &"\u{e003}".repeat(3)); // backspace
    // What is half written is kept soon: a browser that crashes does not tell.
    tab.run(
        "const later = window.setTimeout;
         window.setTimeout = (run, ms) => (ms === 1000 ? run() : later(run, ms))",
        &[],
    );
    tab.type_into("#say", "half");
    let kept = tab.value("JSON.parse(sessionStorage.getItem('mles.session')).draft");
    assert_eq!(kept, "half");
    tab.reload();
    tab.wait_for(&has("carol", "one"));
    assert_eq!(tab.value("document.getElementById('say').value"), "half");
    assert_eq!(tab.value("document.activeElement.id"), "say");
    assert_eq!(
        tab.value("document.querySelectorAll('.past.own time').length"),
        1
    );
    assert!(tab.value("document.querySelector('.line')").is_null());
    // The key stays with the tab: not in the address, and not where the next tab would find it.
    let kept = tab.value("location.href + JSON.stringify(localStorage)");
    let kept = kept.as_str().unwrap();
    assert!(
        kept.contains("carol") && !kept.contains(ALICES_KEY),
        "{kept}"
    );

    // What comes while the page is away is new, and what it could not send is sent.
    let mut alice = server.join_with(ALICE);
    alice.expect(["carol: one", r#"{"uid":"carol","channel":"example"}"#]);
    tab.wait_for("document.querySelector('.note:last-child')?.textContent === 'alice joined'");
    tab.run(
        "window.setTimeout = () => 0; // it does not connect again
         dispatchEvent(new PageTransitionEvent('pagehide'));
         document.getElementById('say').value = 'two';
         document.getElementById('say-form').requestSubmit()",
        &[],
    );
    tab.wait_for("document.querySelector('[data-sending=pending]') !== null");
    alice.send_and_settle("alice: three");
    tab.reload();
    tab.wait_for(&has("alice", "three"));
    alice.expect([r#"{"uid":"carol","channel":"example"}"#, "carol: two"]);
    assert_eq!(tab.value(ORDER), json!(["one", "New", "three", "two"]));

    // Leaving ends it.
    tab.run("document.getElementById('leave').click()", &[]);
    tab.reload();
    assert_eq!(tab.value("document.body.dataset.view"), "join");
    assert_eq!(tab.value("document.getElementById('name').value"), "carol");
    // It has asked whether to leave, with a message unsent; there was no user to answer.
    assert_clean(&tab, &["'beforeunload' confirmation"]);
}

/// Who has scrolled up is at the same message after a reload, and still has the new ones below.
fn a_reload_in_the_middle(binary: &Binary) {
    let server = Server::start(binary, "");
    let browser = Browser::start();
    let tab = browser.open();
    let mut bob = server.join("bob", "example");
    bob.send_all((0..60).map(|number| format!("bob: old {number}")));
    join(&tab, &server, "alice", "");
    tab.wait_for(&has("bob", "old 59"));
    tab.type_into("#say", "\u{e00e}"); // page up
    tab.wait_for("!document.getElementById('jump').hidden");
    scroll_to(&tab, 20);
    bob.send_all((0..30).map(|number| format!("bob: new {number}")));
    let new = "document.getElementById('jump').innerText.trim() === '30 new messages'";
    tab.wait_for(new);
    tab.reload();
    tab.wait_for(new);
    let top = "[...document.querySelectorAll('.message')].find((it) => it.getBoundingClientRect().bottom > \
               document.getElementById('log').getBoundingClientRect().top).querySelector('.text').textContent";
    assert_eq!(tab.value(top), "old 20");
    let line = "document.querySelector('.line + .message .text').textContent";
    assert_eq!(tab.value(line), "new 0");
    tab.run("document.getElementById('jump').click()", &[]);
    tab.wait_for("document.getElementById('jump').hidden");
    assert_clean(&tab, &[]);
}

/// A name is told to have joined once until it writes; a program not at all. The list has them all.
fn who_is_here(binary: &Binary) {
    let server = Server::start(binary, "");
    let browser = Browser::start();
    let tab = browser.open();
    join(&tab, &server, "alice", "");
    for name in ["bob", "backup@attic", "bob", "backup@attic", "carol"] {
        server.join(name, "example").leave();
    }
    tab.wait_for("document.querySelector('.note')?.textContent === 'bob, carol joined'");
    assert_eq!(tab.value("document.querySelectorAll('.note').length"), 1);
    let mut bob = server.join("bob", "example");
    bob.send("bob: hello");
    bob.leave();
    tab.wait_for(&has("bob", "hello"));
    server.join("bob", "example").leave();
    tab.wait_for("document.querySelector('.note:last-child')?.textContent === 'bob joined'");
    tab.run("document.getElementById('people-open').click()", &[]);
    let names = "[...document.querySelectorAll('#people-list bdi')].map((it) => it.textContent)";
    assert_eq!(
        tab.value(names),
        json!(["alice", "bob", "carol", "backup@attic"])
    );
    assert_clean(&tab, &[]);
}

/// The bell asks for permission; then messages are notified of while the page is not looked at.
fn notifications(binary: &Binary) {
    let server = Server::start(binary, "");
    let browser = Browser::start();
    let tab = browser.open();
    join(&tab, &server, "alice", "");
    // What the browser would do: it has no user to ask, and no screen to show notices on.
    tab.run(
        "window.notices = [];
         window.Notification = class extends EventTarget {
           static permission = 'default';
           static requestPermission = async () => Notification.permission = 'granted';
           constructor(title, { body, tag, renotify }) {
             super();
             if (tag === undefined || renotify) notices.push(`${title}: ${body}`); // else it replaces one silently
           }
         }",
        &[],
    );
    let mut bob = server.join("bob", "example");
    bob.send("bob: one");
    tab.wait_for(&has("bob", "one"));
    tab.run("document.getElementById('bell').click()", &[]);
    tab.wait_for("document.getElementById('bell').ariaPressed === 'true'");
    bob.send("bob: two");
    tab.wait_for(&has("bob", "two"));
    tab.run("document.hasFocus = () => false", &[]);
    bob.send("bob: <b>three</b>");
    tab.wait_for("document.title.startsWith('(1) ')");
    let notices = tab.value("notices");
    assert_eq!(notices.as_array().unwrap().len(), 2, "{notices}");
    assert_eq!(notices[1], "bob on example: <b>three</b>");
    tab.run("document.getElementById('bell').click()", &[]);
    bob.send("bob: four");
    tab.wait_for("document.title.startsWith('(2) ')");
    assert_eq!(tab.value("notices.length"), 2);
    assert_clean(&tab, &[]);
}

/// A photo is made smaller and stands upright, and what its file tells besides the picture stays with its sender.
fn a_photo(binary: &Binary) {
    let server = Server::start(binary, "");
    let browser = Browser::start();
    let tab = browser.open();
    join(&tab, &server, "alice", "");
    let mut terminal = server.join("terminal", "example");
    terminal.expect([r#"{"uid":"alice","channel":"example"}"#]);
    let drawn = tab.run(
        "const canvas = document.createElement('canvas');
         canvas.width = 4096;
         canvas.height = 1024;
         canvas.getContext('2d').fillRect(0, 0, 100, 100);
         return [...atob(canvas.toDataURL('image/jpeg').split(',')[1])].map((c) => c.charCodeAt(0))",
        &[],
    );
    let drawn: Vec<u8> = serde_json::from_value(drawn).expect("bytes");
    // One entry: the picture is turned by 90°, as a phone is that is held upright.
    let place =
        b"Exif\0\0II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0\x06\0\0\0\0\0\0\0A SECRET PLACE";
    let length = [0, place.len() as u8 + 2];
    let photo = [&drawn[..2], b"\xff\xe1", &length, place, &drawn[2..]].concat();
    tab.type_into("#file", &server.home().file("photo.jpg", photo));
    tab.wait_for("!document.getElementById('attached').hidden");
    say(&tab, "");
    let Message::Binary(sent) = terminal.recv() else {
        panic!("an image is a binary message");
    };
    assert!(sent.starts_with(b"\xff\xd8\xff") && sent.ends_with(b"\0alice\0mles"));
    assert!(!sent.windows(6).any(|part| part == b"SECRET"));
    terminal.send(Message::Binary(sent));
    tab.wait_for(
        "[...document.querySelectorAll('.message:not(.own) img')].some((it) => \
         it.naturalWidth === 512 && it.naturalHeight === 2048 && it.alt === 'Image from alice')",
    );
    // What not every browser can show becomes what it can.
    let bitmap = [
        &b"BM\x3e\0\0\0\0\0\0\0\x36\0\0\0\x28\0\0\0\x02\0\0\0\x01\0\0\0\x01\0\x18\0"[..],
        &[0; 32],
    ]
    .concat();
    tab.type_into("#file", &server.home().file("image.bmp", bitmap));
    tab.wait_for("document.querySelector('#attached img')?.naturalWidth === 2");
    say(&tab, "");
    let Message::Binary(sent) = terminal.recv() else {
        panic!("an image is a binary message");
    };
    assert!(sent.starts_with(b"RIFF") || sent.starts_with(b"\x89PNG"));
    // Several in one go, which are sent as soon as they are ready.
    let pictures = ["a.png", "b.png"].map(|name| server.home().file(name, image()));
    tab.type_into("#file", &pictures.join("\n"));
    say(&tab, "two");
    let framed = [&image()[..], b"\0alice\0mles"].concat();
    terminal.expect([
        Message::binary(framed.clone()),
        Message::binary(framed),
        Message::text("alice: two"),
    ]);
    assert_clean(&tab, &[]);
}

/// An image that is pasted is made smaller if it is large: a history holds 8 MiB.
fn a_screenshot(binary: &Binary) {
    let server = Server::start(binary, "");
    let browser = Browser::start();
    let tab = browser.open();
    join(&tab, &server, "alice", "");
    tab.run(
        "const canvas = document.createElement('canvas');
         canvas.width = canvas.height = 1024;
         const context = canvas.getContext('2d');
         const noise = context.createImageData(1024, 1024);
         for (let at = 0; at < noise.data.length; at += 65536) crypto.getRandomValues(noise.data.subarray(at, at + 65536));
         context.putImageData(noise, 0, 0);
         canvas.toBlob((blob) => {
           document.body.dataset.size = blob.size;
           const paste = (clipboardData) =>
             document.getElementById('say').dispatchEvent(new ClipboardEvent('paste', { clipboardData, cancelable: true }));
           // What office programs do: the browser pastes the text.
           const cells = new DataTransfer();
           cells.setData('text/plain', 'text');
           cells.setData('text/html', '<b>text</b>');
           cells.items.add(new File([blob], 'image.png', { type: 'image/png' }));
           document.body.dataset.isText = paste(cells) && cells.files.length === 1;
           // What WebKitGTK does: the event has nothing.
           const item = { types: ['text/html', 'image/png'], getType: async () => blob };
           Object.defineProperty(navigator, 'clipboard', { value: { read: async () => [item] } });
           Object.defineProperty(navigator, 'vendor', { value: 'Apple' });
           paste(new DataTransfer());
         })",
        &[],
    );
    tab.wait_for("!document.getElementById('attached').hidden");
    let sizes = tab.value(
        "(() => {
           const [number, unit] = document.querySelector('#attached span').textContent.split(' ');
           return [Number(document.body.dataset.size), number * { KiB: 2 ** 10, MiB: 2 ** 20 }[unit]];
         })()",
    );
    let [drawn, sent] = [0, 1].map(|at| sizes[at].as_f64().unwrap());
    assert!(sent < drawn / 2.0, "{sizes}");
    assert_eq!(tab.value("document.body.dataset.isText"), "true");
    assert_clean(&tab, &[]);
}

/// What was said meanwhile is shown once and in its place; what was written meanwhile comes after it.
fn who_comes_back(binary: &Binary) {
    let server = Server::start(binary, "");
    let browser = Browser::start();
    let tab = browser.open();
    join(&tab, &server, "alice", "");
    say(&tab, "one");
    let mut terminal = server.join("terminal", "example");
    terminal.expect([r#"{"uid":"alice","channel":"example"}"#, "alice: one"]);
    terminal.send("terminal: two");
    tab.wait_for(&has("terminal", "two"));
    // The page lets go of its connection when it is left; here it stays, and does not connect again by itself.
    tab.run(
        "window.setTimeout = () => 0;
         dispatchEvent(new PageTransitionEvent('pagehide'))",
        &[],
    );
    tab.wait_for("document.body.dataset.status === 'waiting'");
    terminal.send_and_settle("terminal: three");
    say(&tab, "four");
    tab.run("dispatchEvent(new Event('online'))", &[]);
    terminal.expect([r#"{"uid":"alice","channel":"example"}"#, "alice: four"]);
    terminal.send("terminal: five");
    tab.wait_for(&has("terminal", "five"));
    assert_eq!(
        tab.value(ORDER),
        json!(["one", "two", "New", "three", "four", "five"])
    );
    let doubts = "document.querySelectorAll('[data-sending]:not([data-sending=sent])').length";
    assert_eq!(tab.value(doubts), 0);
    assert_clean(&tab, &[]);
}

/// A connection that ends without a close frame.
fn a_server_that_is_killed(binary: &Binary) {
    let mut server = Server::start(binary, "");
    let browser = Browser::start();
    let tab = browser.open();
    join(&tab, &server, "alice", "");
    let mut bob = server.join("bob", "example");
    tab.wait_for("document.querySelector('.note') !== null");
    say(&tab, "Is this safe?");
    assert_eq!(
        bob.recv(),
        Message::text(r#"{"uid":"alice","channel":"example"}"#)
    );
    assert_eq!(bob.recv(), Message::text("alice: Is this safe?"));
    server.signal(Signal::KILL);
    server.wait();
    tab.wait_for("document.querySelector('[data-sending=checking]') !== null");
    let server = server.successor().start();
    // The history is gone, so nobody can tell: it is not sent by itself.
    tab.wait_for("document.querySelector('[data-sending=doubt] button') !== null");
    let mut bob = server.join("bob", "example");
    tab.run(
        "document.querySelector('[data-sending=doubt] button').click()",
        &[],
    );
    assert_eq!(
        bob.recv(),
        Message::text(r#"{"uid":"alice","channel":"example"}"#)
    );
    assert_eq!(bob.recv(), Message::text("alice: Is this safe?"));
    tab.wait_for("document.querySelectorAll('.message').length === 1");
    assert_clean(&tab, &[CONNECTION_REFUSED]);
}

/// What is between the browser and the server forgets the connection, and tells nobody: a laptop has slept, or a phone has
/// changed networks.
fn a_connection_that_is_dead(binary: &Binary) {
    let server = Server::start(binary, "");
    let proxy = Proxy::new(&server);
    let browser = Browser::start();
    let tab = browser.open();
    follow(&tab, &proxy.url());
    tab.run(
        "window.WebSocket = class extends WebSocket {
           constructor(...given) {
             super(...given);
             this.addEventListener('close', ({ code }) => { document.body.dataset.closed = code; });
           }
         }",
        &[],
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
    tab.run(wake, &[]);
    tab.wait_for("document.body.dataset.closed === '4002'");
    say(&tab, "one");
    bob.expect([r#"{"uid":"alice","channel":"example"}"#, "alice: one"]);
    proxy.forget();
    bob.send_and_settle("bob: two");
    say(&tab, "three");
    tab.run(wake, &[]);
    tab.wait_for("document.querySelector('[data-sending=checking]') !== null");
    tab.wait_for(&has("bob", "two"));
    bob.expect([r#"{"uid":"alice","channel":"example"}"#, "alice: three"]);
    assert_eq!(tab.value(ORDER), json!(["one", "New", "two", "three"]));
    assert_clean(&tab, &[]);
}

/// A proxy has the page at a path of its own.
fn below_a_path(binary: &Binary) {
    let server = Server::start(binary, "");
    let proxy = Proxy::new(&server);
    let browser = Browser::start();
    let tab = browser.open();
    follow(&tab, &proxy.url());
    tab.type_into("#name", "alice\u{e007}");
    tab.wait_for(JOINED);
    say(&tab, "one");
    tab.run(
        "Object.defineProperty(navigator, 'clipboard', { value: { writeText: async (text) => { document.title = text; } } });
         document.getElementById('link').click()",
        &[],
    );
    let link = format!("{}#channel=example", proxy.url());
    tab.wait_for(&format!("document.title === {link:?}"));
    tab.reload();
    tab.wait_for(&has("alice", "one"));
    assert_clean(&tab, &[]);
    // A proxy that passes on the page alone.
    tab.click("#leave");
    tab.run(
        "window.WebSocket = class extends WebSocket {
           constructor(url, protocol) { super(url.replace('/chat/', '/'), protocol); }
         }",
        &[],
    );
    tab.type_into("#name", "2\u{e007}");
    tab.wait_for(
        "document.getElementById('join-hint').textContent.includes('does not pass WebSockets on')",
    );
}

/// What is written is all to be seen, and Enter sends it unless it chooses a word of an input method.
fn writing(binary: &Binary) {
    let server = Server::start(binary, "");
    let browser = Browser::start();
    let tab = browser.open();
    join(&tab, &server, "alice", "");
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
        &[],
    );
    assert_eq!(tab.value("document.querySelectorAll('.message').length"), 0);
    say(&tab, "");
    tab.wait_for("document.querySelectorAll('.message').length === 1");
    assert_eq!(tab.value(field), one_line);
    // A line below a message leaves its width.
    let width = "document.querySelector('.bubble').getBoundingClientRect().width";
    tab.run("document.body.style.width = '390px'", &[]);
    let wide = tab.value(width);
    tab.run(
        "document.querySelector('.sending').textContent = 'Checking whether it arrived'",
        &[],
    );
    assert_eq!(tab.value(width), wide);
    tab.run("document.body.style.width = ''", &[]);
    // On a touch screen Enter is a new line, and the keyboard stays after a touch on the button.
    tab.run(
        "window.mouse = matchMedia;
         window.matchMedia = () => ({ matches: true });
         document.getElementById('say').addEventListener('blur', () => { document.body.dataset.blurred = ''; })",
        &[],
    );
    tab.type_into("#say", "two\u{e007}lines");
    tab.click("#send");
    let text = "document.querySelector('.message:nth-child(2) .text')?.textContent";
    tab.wait_for(&format!("{text} === 'two\\nlines'"));
    assert!(tab.value("document.body.dataset.blurred").is_null());
    // It does not come by itself either.
    let focused = tab.run(
        "document.getElementById('say').blur();
         delete document.body.dataset.blurred;
         document.getElementById('jump').click();
         return document.activeElement === document.getElementById('say')",
        &[],
    );
    assert_eq!(focused, false);
    tab.run("window.matchMedia = mouse", &[]);
    // The keyboard of an iPhone covers the page, and keeps what it has not finished for a field that has the focus.
    tab.run(
        "Object.defineProperty(visualViewport, 'height', { value: 300, configurable: true });
         visualViewport.dispatchEvent(new Event('resize'));
         CSS.supports = () => true",
        &[],
    );
    let bottom = "document.getElementById('say-form').getBoundingClientRect().bottom";
    assert_eq!(tab.value(bottom), 300);
    say(&tab, "word");
    tab.wait_for("document.querySelectorAll('.message').length === 3");
    assert_eq!(
        tab.value("[document.body.dataset.blurred, document.activeElement.id]"),
        json!(["", "say"])
    );
    assert_clean(&tab, &[]);
}

/// Who reads further up in a conversation that is full stays there, though old messages go.
fn reading_in_the_middle(binary: &Binary) {
    let server = Server::start(binary, "");
    let browser = Browser::start();
    let tab = browser.open();
    join(&tab, &server, "alice", "");
    let mut bob = server.join("bob", "example");
    // To draw each of so many takes long.
    tab.run("document.getElementById('log').style.display = 'none'", &[]);
    bob.send_all((0..2100).map(|number| format!("bob: old {number}")));
    // Quick, because it looks at each change.
    let last = |text| {
        format!("document.querySelector('.message:last-child .text')?.textContent === {text:?}")
    };
    tab.wait_for(&last("old 2099"));
    tab.run("document.getElementById('log').style.display = ''", &[]);
    scroll_to(&tab, 1000);
    let top = "(() => {
        const { top } = document.getElementById('log').getBoundingClientRect();
        const first = [...document.querySelectorAll('.message')].find((it) => it.getBoundingClientRect().bottom > top);
        return [first.querySelector('.text').textContent, Math.round(first.getBoundingClientRect().top - top)];
      })()";
    let seen = tab.value(top);
    bob.send_all((0..50).map(|number| format!("bob: new {number}")));
    tab.wait_for(&last("new 49"));
    assert_eq!(tab.value(top), seen);
    assert_clean(&tab, &[]);
}

/// The texts of the conversation, and the line.
const ORDER: &str = "[...document.querySelectorAll('.text, .line')].map((it) => it.textContent)";

/// What Chromium writes about each try to reach a server that is not there.
const CONNECTION_REFUSED: &str = "net::ERR_CONNECTION_REFUSED";

fn join(tab: &Tab<'_>, server: &Server, name: &str, key: &str) {
    enter(tab, server, name, key);
    tab.wait_for(JOINED);
}

const JOINED: &str =
    "document.body.dataset.status === 'joined' && !document.querySelector('[aria-busy]')";

/// Follows a link to the channel and gives the name, and the key if the server has one.
fn enter(tab: &Tab<'_>, server: &Server, name: &str, key: &str) {
    let port = server.address().port();
    follow(tab, &format!("https://localhost:{port}/"));
    if !key.is_empty() {
        tab.wait_for("document.getElementById('key').checkVisibility()");
        tab.type_into("#key", key);
    }
    tab.type_into("#name", &format!("{name}\u{e007}"));
}

/// Follows a link to the channel, which does not ask for that.
fn follow(tab: &Tab<'_>, page: &str) {
    tab.go(&format!("{page}#channel=example"));
    tab.wait_for("document.querySelector('h2').innerText === 'Join example'");
    assert_eq!(
        tab.value("document.getElementById('channel').checkVisibility()"),
        false
    );
}

/// Scrolls to a message, as a user does who has seen the end.
fn scroll_to(tab: &Tab<'_>, number: usize) {
    let script = format!(
        "const scroll = () => document.querySelectorAll('.message')[{number}].scrollIntoView();
         requestAnimationFrame(() => requestAnimationFrame(scroll))"
    );
    tab.run(&script, &[]);
    tab.wait_for("!document.getElementById('jump').hidden");
}

/// Types a message and the Enter key.
fn say(tab: &Tab<'_>, text: &str) {
    tab.type_into("#say", &format!("{text}\u{e007}"));
}

/// Whether the page shows exactly one such message.
fn has(name: &str, text: &str) -> String {
    format!(
        "[...document.querySelectorAll('.message')].filter((it) => \
         it.querySelector('.name').textContent === {name:?} && \
         it.querySelector('.text')?.textContent === {text:?}).length === 1"
    )
}

/// Nothing is on the console but what holds one of these: no error, and nothing that the policy forbade.
fn assert_clean(tab: &Tab<'_>, allowed: &[&str]) {
    let is_bad = |line: &String| !allowed.iter().any(|part| line.contains(part));
    let bad: Vec<_> = tab.console().into_iter().filter(is_bad).collect();
    assert!(bad.is_empty(), "{bad:#?}");
}

/// A PNG of 2 × 1 pixels.
fn image() -> Vec<u8> {
    let bytes: &[u8] =
        b"\x89PNG\x0d\x0a\x1a\x0a\x00\x00\x00\x0dIHDR\x00\x00\x00\x02\x00\x00\x00\x01\x08\x02\x00\
      \x00\x00{@\xe8\xdd\x00\x00\x00\x0fIDATx\xdac\x10\xcf\x8c\xbf\xfc\xfa)\x00\x09N\x03\x83w\
      \x19\xe6\x0b\x00\x00\x00\x00IEND\xaeB`\x82";
    bytes.to_vec()
}
