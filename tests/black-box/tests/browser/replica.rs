//! After a dead disk, a replica brings everything back, and nobody needs a new link.

use black_box::{Binary, Browser, Tab};

use super::invitations::says;
use super::user::{JOINED, has, is_shown, say};
use crate::invited::machine::Machine;

const HAS_PHOTO: &str =
    "[...document.querySelectorAll('.message img')].some((image) => image.naturalWidth === 600)";

pub(super) fn a_new_machine_is_restored_from_the_replica(binary: &Binary) {
    lose_the_disk(binary, Some(Machine::empty(binary)));
}

pub(super) fn the_replica_takes_over_the_address(binary: &Binary) {
    lose_the_disk(binary, None);
}

fn open(tab: Tab, link: &str) -> Tab {
    tab.go(link);
    tab.wait_for(&is_shown("enter"));
    tab.click("#enter");
    tab
}

/// Noise is large enough for a payload file of its own.
fn photo(tab: &Tab) -> Vec<u8> {
    let drawn = tab.run(
        "const canvas = Object.assign(document.createElement('canvas'), { width: 600, height: 300 });
         const noise = new Uint8ClampedArray(600 * 300 * 4).map(() => Math.random() * 256);
         canvas.getContext('2d').putImageData(new ImageData(noise, 600), 0, 0);
         return canvas.toDataURL('image/jpeg').split(',')[1]",
    );
    data_encoding::BASE64
        .decode(drawn.as_str().unwrap().as_bytes())
        .unwrap()
}

fn lose_the_disk(binary: &Binary, new_machine: Option<Machine>) {
    let main = Machine::empty(binary);
    let (server, alices_link) = main.start_main();
    let (spare, replica) = main.add_replica("spare");
    let bobs_link = main.output("invite bob --name Bob --channel family");
    let guests_link = main.output("invite guest --name Guest --channel family");
    let browser = Browser::start();
    let alice = open(browser.open(), &alices_link);
    let guest = open(browser.open(), &guests_link);
    alice.wait_for(JOINED);
    alice.type_into("#file", &server.home().file("photo.jpg", photo(&alice)));
    alice.wait_for("document.querySelector('#attached img')?.naturalWidth === 600");
    say(&alice, "");
    guest.wait_for(HAS_PHOTO);
    say(&guest, "nice photo");
    alice.wait_for(&has("Guest", "nice photo"));
    main.output("revoke guest");
    main.wait_until_protected();

    let port = main.destroy(server);
    let backup = spare.back_up();
    if new_machine.is_none() {
        replica.stop().assert_code(0);
    }
    let successor = new_machine.as_ref().unwrap_or(&spare);
    successor.output(&format!("restore {backup}"));
    let _server = successor.start_on(port);

    // Bob's browser has stored nothing, and Alice's page has stayed open.
    let bob = open(browser.open(), &bobs_link);
    bob.wait_for(&format!(
        "{JOINED} && {HAS_PHOTO} && {}",
        has("Guest", "nice photo")
    ));
    say(&bob, "all is back");
    alice.wait_for(&has("Bob", "all is back"));
    let guest = open(browser.open(), &guests_link);
    guest.wait_for(&says("join-hint", "has expired"));
    guest.expect("document.querySelectorAll('.message').length", 0);
}
