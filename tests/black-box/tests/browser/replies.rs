//! Replies, corrections and search, and the page for everybody: keyboard, screen readers, zoom, languages.

use black_box::{Binary, Browser, Message, Server, Tab};

use super::user::{
    ALICE_JOINED, IMAGE, JOINED, ORDER, add, alice_alone, assert_clean, follow, has, is_shown,
    join, page_of, say,
};

/// The conversation: sender, quotation, text and mark of each message.
const SHOWN: &str = "[...document.querySelectorAll('.message')].map((message) => \
    [...message.querySelectorAll('.name, .quote > *, .text, .corrected')].map((it) => it.textContent).join('|')).join('; ')";

pub(super) const ENTER: &str = "\u{e007}";
pub(super) const ESCAPE: &str = "\u{e00c}";
pub(super) const UP: &str = "\u{e013}";
pub(super) const DOWN: &str = "\u{e015}";

pub(super) fn wait_until_shown(tab: &Tab, shown: &str) {
    tab.wait_for(&format!(
        "{SHOWN} === {shown:?} && !document.querySelector('[data-mark=waits]')"
    ));
}

/// Chooses from the menu of a message.
pub(super) fn choose(tab: &Tab, number: usize, action: &str) {
    tab.run(&format!(
        "document.querySelectorAll('.message .do')[{number}].click()"
    ));
    tab.click(action);
}

/// The id at the end of a text, which has to begin as given.
pub(super) fn id_after(message: &Message, start: &str) -> String {
    let text = message.to_text().unwrap();
    let id = text.strip_prefix(start).and_then(|it| it.strip_suffix(')'));
    id.expect(text).to_owned()
}

/// Older clients get readable text. Only the sender of a message can change it.
pub(super) fn replies_and_corrections(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    let mut bob = server.join("bob", "example");
    bob.expect([ALICE_JOINED]);
    bob.send("bob: When?");
    tab.wait_for(&has("bob", "When?"));
    choose(&tab, 0, "#reply");
    say(&tab, "At four");
    let question = id_after(&bob.recv(), "alice: > bob:\nAt four (replies to ");
    wait_until_shown(&tab, "bob|When?; alice|bob|When?|At four");
    // A correction outlasts a reload, and gives the draft back.
    tab.type_into("#say", "half");
    choose(&tab, 1, "#correct");
    tab.reload();
    tab.wait_for(JOINED);
    say(&tab, "teen");
    bob.expect([ALICE_JOINED]);
    let answer = id_after(&bob.recv(), "alice: At fourteen (corrects ");
    tab.expect("document.getElementById('say').value", "half");
    bob.send(format!("bob: When <b>now</b>? (corrects {question})"));
    let forged = format!("(takes back {answer})");
    bob.send(format!("bob: {forged}"));
    bob.send(format!("alice: Never (corrects {answer})"));
    bob.send("bob: > carol: Gone\nIndeed (replies to 000000000000.1)");
    bob.send_all(["A", "B"].map(|text| format!("bob: {text} (corrects 000000000000.2)")));
    let rest = format!(
        "bob|{forged}; bob|alice: Never (corrects {answer}); bob|carol: Gone|Indeed; bob|B|edited"
    );
    let first = "bob|When <b>now</b>?|edited; alice|bob|When <b>now</b>?|At fourteen|edited";
    wait_until_shown(&tab, &format!("{first}; {rest}"));
    tab.run("document.querySelectorAll('.message .do')[0].click()");
    tab.expect(&is_shown("delete"), false);
    tab.click("#menu form > button:last-child");
    // What is typed stays text.
    tab.run("document.getElementById('say').value = ''");
    say(&tab, &forged);
    bob.expect([format!("alice: {forged} ")]);
    tab.type_into("#file", &server.home().file("image.png", IMAGE));
    say(&tab, "");
    tab.wait_for("document.querySelector('.media [data-mark=arrived]')");
    choose(&tab, 7, "#delete");
    tab.click("#confirm-yes");
    tab.wait_for(&has("alice", "Deleted"));
    bob.send(format!("bob: (takes back {question})"));
    bob.send(format!("bob: Again (corrects {question})"));
    let first = "bob|Retracted; alice|bob|Retracted|At fourteen|edited";
    let all = format!("{first}; {rest}; alice|{forged} ; alice|Deleted");
    wait_until_shown(&tab, &all);
    tab.reload();
    tab.wait_for(JOINED);
    wait_until_shown(&tab, &all);
    assert_clean(&tab, &[]);
}

/// Types into what has the focus.
pub(super) fn press(tab: &Tab, keys: &[&str]) {
    for key in keys {
        tab.run(
            "document.querySelector('[data-focus]')?.removeAttribute('data-focus');
             document.activeElement.dataset.focus = ''",
        );
        tab.type_into("[data-focus]", key);
    }
}

/// Search, the list and the menu need no mouse. Screen readers find a name for everything, and read out nothing old.
pub(super) fn with_the_keyboard_alone(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut bob = server.join("bob", "example");
    bob.send("bob: Der Schlüssel ist unterm Topf");
    bob.send_all((0..40).map(|number| format!("bob: old {number}")));
    bob.settle();
    let tab = Browser::start().open();
    follow(&tab, &page_of(&server));
    tab.run(
        "window.announced = [];
         const { insertBefore } = Node.prototype;
         Node.prototype.insertBefore = function (entry, next) {
           if (this.id === 'log' && this.isConnected && this.getAttribute('aria-live') !== 'off') announced.push(entry.querySelector('.text')?.textContent);
           return insertBefore.call(this, entry, next);
         }",
    );
    tab.type_into("#name", "alice\u{e007}");
    tab.wait_for("document.getElementById('log')?.getAttribute('aria-live') === 'polite'");
    bob.send("bob: new");
    tab.wait_for(&has("bob", "new"));
    add(&tab, "shed");
    let control_k = "\u{e009}k\u{e000}";
    press(&tab, &[control_k, "topf schlussel"]);
    tab.expect(
        "[...document.querySelectorAll('#found .preview')].map((it) => it.textContent)",
        ["bob: …Schlüssel ist unterm Topf"],
    );
    press(&tab, &[DOWN, ENTER]);
    let focused = "document.activeElement.querySelector('.text')?.textContent";
    tab.expect(focused, "Der Schlüssel ist unterm Topf");
    tab.expect(&is_shown("jump"), true);
    tab.expect("announced.filter(Boolean)", ["new"]);
    press(&tab, &[DOWN, DOWN, UP, ENTER]);
    tab.expect("document.activeElement.id", "reply");
    press(&tab, &[ENTER]);
    tab.expect(
        "document.getElementById('context-quote').textContent",
        "bobold 0",
    );
    let unnamed = "[...document.querySelectorAll('button, input, textarea, a[href]')].filter((it) => it.checkVisibility() \
        && !(it.textContent.trim() || it.getAttribute('aria-label') || it.labels?.length)).map((it) => it.outerHTML).join()";
    tab.expect(unnamed, "");
    press(&tab, &[ESCAPE]);
    tab.expect(&is_shown("context"), false);
    press(
        &tab,
        &[control_k, ESCAPE, control_k, DOWN, ENTER, "one", ENTER],
    );
    tab.expect("location.hash", "#channel=shed");
    tab.expect(ORDER, ["one"]);
    assert_clean(&tab, &[]);
}

/// Long words at twice the size, in both directions: nothing leaves the window.
pub(super) fn small_german_and_from_the_right(binary: &Binary) {
    let server = Server::start(binary, "");
    let name = "Hausgemeinschaftsversammlungsvorsitzende";
    let mut other = server.join(name, "example");
    other.send(format!("{name}: {}", name.repeat(3)));
    other.send(Message::binary(
        format!("\0{name}.pdf\0\0file").into_bytes(),
    ));
    other.send_and_settle(format!("{name}: مرحبا بالعالم!"));
    let tab = Browser::start().open();
    join(&tab, &server, "alice", "");
    tab.go(&format!("{}?lang=de", page_of(&server)));
    tab.wait_for(JOINED);
    tab.expect(
        "[document.documentElement.lang, document.getElementById('say').placeholder]",
        ["de", "Nachricht"],
    );
    tab.expect("document.querySelector('.day').innerText.trim()", "Heute");
    let direction = "getComputedStyle([...document.querySelectorAll('.text')].at(-1)).direction";
    tab.expect(direction, "rtl");
    say(&tab, "eins");
    tab.resize(700, 800);
    tab.run("document.documentElement.style.fontSize = '200%'");
    let outside = "[...document.querySelectorAll('button, textarea, .bubble, time')].filter((it) => it.checkVisibility()) \
        .filter((it) => { const { left, right } = it.getBoundingClientRect(); return left < -1 || right > innerWidth + 1; }) \
        .map((it) => it.outerHTML).join()";
    let is_own_left = "(({ left, right }) => left < innerWidth - right)(document.querySelector('.own .bubble').getBoundingClientRect())";
    for (dir, is_left) in [("ltr", false), ("rtl", true)] {
        tab.run(&format!("document.documentElement.dir = '{dir}'"));
        tab.expect(outside, "");
        tab.expect(is_own_left, is_left);
    }
    assert_clean(&tab, &[]);
}

pub(super) fn a_photo_is_a_reply(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    let mut bob = server.join("bob", "example");
    bob.expect([ALICE_JOINED]);
    bob.send("bob: Which hose?");
    tab.wait_for(&has("bob", "Which hose?"));
    choose(&tab, 0, "#reply");
    tab.type_into("#file", &server.home().file("hose.png", IMAGE));
    say(&tab, "");

    let photo = bob.recv();
    let start = [IMAGE, b"\0\0alice\0> bob:\n  (replies to "].concat();
    assert!(photo.clone().into_data().starts_with(&start), "{photo:?}");
    bob.send(photo);
    wait_until_shown(
        &tab,
        "bob|Which hose?; alice|bob|Which hose?; bob|bob|Which hose?",
    );
    tab.expect(&is_shown("context"), false);
}
