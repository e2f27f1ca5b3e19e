//! *Delete* on the page, and the page on a server with an archive (`spec/history.md`).

use black_box::{Binary, Browser, Server, Tab, TempDir};

use super::private::{CHANNEL, enter_as, follow_link, next_binary};
use super::replies::{choose, id_after, wait_until_shown};
use super::user::{ALICE_JOINED, JOINED, alice_alone, assert_clean, is_shown, page_of, say};

const STORED: &str = "JSON.stringify([{ ...localStorage }, { ...sessionStorage }])";

/// Deletes a message, and waits until the page reports a result that starts as given.
fn delete(tab: &Tab, number: usize, result: &str) {
    choose(tab, number, "#delete");
    tab.click("#confirm-yes");
    tab.wait_for(&format!(
        "document.getElementById('toast').textContent.startsWith({result:?})"
    ));
}

fn post_as_alice(server: &Server) -> u16 {
    let head = "POST /mles/example?name=alice HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: 2";
    server.request(format!("{head}\r\n\r\nhi")).status
}

/// Without a key, the token proves who the author is, even after a reload (V3.2, V3.3, V6.5).
pub(super) fn an_author_deletes(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    say(&tab, "hunter2");
    say(&tab, "stays");
    wait_until_shown(&tab, "alice|hunter2; alice|stays");
    let mut bob = server.join("bob", "example");
    bob.expect([ALICE_JOINED, "alice: hunter2", "alice: stays"]);
    choose(&tab, 0, "#correct");
    say(&tab, "2");
    let id = id_after(&bob.recv(), "alice: hunter22 (corrects ");
    let reply = format!("bob: > alice: hunter22\nOops (replies to {id})");
    bob.send(reply.clone());
    wait_until_shown(
        &tab,
        "alice|hunter22|edited; alice|stays; bob|alice|hunter22|Oops",
    );
    choose(&tab, 0, "#reply");
    delete(&tab, 0, "The message was deleted from the server.");
    wait_until_shown(&tab, "alice|Deleted; alice|stays; bob|alice|Deleted|Oops");
    let retraction = format!("alice: (takes back {id})");
    bob.expect([retraction.clone()]);
    assert_eq!(
        server.history("example"),
        ["alice: stays", reply.as_str(), retraction.as_str()]
    );
    tab.expect(&is_shown("context"), false);
    let everything = format!("(document.body.textContent + {STORED})");
    assert_eq!(
        tab.value(&format!("{everything}.includes('hunter')")),
        false
    );

    tab.reload();
    tab.wait_for(JOINED);
    wait_until_shown(&tab, "alice|Deleted; alice|stays; bob|alice|Deleted|Oops");
    delete(&tab, 1, "The message was deleted from the server.");
    wait_until_shown(&tab, "alice|Deleted; alice|Deleted; bob|alice|Deleted|Oops");
    assert_eq!(server.history("example")[0], reply);

    // The name alone proves nothing.
    assert_eq!(post_as_alice(&server), 200);
    wait_until_shown(
        &tab,
        "alice|Deleted; alice|Deleted; bob|alice|Deleted|Oops; alice|hi",
    );
    delete(&tab, 3, "The message was only retracted.");
    assert!(server.history("example").contains(&"alice: hi".to_owned()));
    assert_clean(&tab, &["403"]);
}

/// V3.2: a moderator deletes the message of somebody else, even after its author has retracted it.
pub(super) fn a_moderator_deletes(binary: &Binary) {
    let key = "ownerownerownerownerowner1";
    let folder = TempDir::new();
    let rules =
        format!("owner {key} read+write+moderate * name=alice\npublic - read+write example\n");
    let keys = folder.file("keys", rules);
    let server = Server::start(binary, &format!("--keys {keys}"));
    let mut bob = server.join("bob", "example");
    bob.send_and_settle("bob: spam");
    let tab = Browser::start().open();
    tab.go(&format!(
        "{}#channel=example&key={key}&name=alice",
        page_of(&server)
    ));
    tab.wait_for(&format!(
        "!location.hash.includes('key=') && {}",
        is_shown("enter")
    ));
    tab.click("#enter");
    tab.wait_for(JOINED);
    bob.expect([ALICE_JOINED]);
    choose(&tab, 0, "#reply");
    say(&tab, "Stop");
    let id = id_after(&bob.recv(), "alice: > bob:\nStop (replies to ");
    bob.send(format!("bob: more spam (corrects {id})"));
    bob.send(format!("bob: (takes back {id})"));
    wait_until_shown(&tab, "bob|Retracted; alice|bob|Retracted|Stop");
    delete(&tab, 0, "The message was deleted from the server.");
    wait_until_shown(&tab, "bob|Deleted; alice|bob|Deleted|Stop");
    let left = [
        format!("alice: > bob:\nStop (replies to {id})"),
        format!("bob: (takes back {id})"),
    ];
    assert_eq!(server.history("example"), left);
    assert_clean(&tab, &[]);
}

/// The server knows a private message only by the id in its envelope.
pub(super) fn a_private_message_is_deleted(binary: &Binary) {
    let (server, tab) = (Server::start(binary, ""), Browser::start().open());
    let mut early = server.join("early", CHANNEL);
    follow_link(&tab, &server, "");
    enter_as(&tab, "alice");
    say(&tab, "hunter2");
    wait_until_shown(&tab, "alice|hunter2");
    tab.reload();
    tab.wait_for(JOINED);
    wait_until_shown(&tab, "alice|hunter2");
    delete(&tab, 0, "The message was deleted from the server.");
    wait_until_shown(&tab, "alice|Deleted");
    let [_message, retraction] = [(); 2].map(|()| next_binary(&mut early));
    assert_eq!(next_binary(&mut server.join("late", CHANNEL)), retraction);
    assert_clean(&tab, &[]);
}
