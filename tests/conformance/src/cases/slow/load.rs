//! The errors under load that `spec/examples/README.md` warns of.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use socket2::SockRef;

use super::stall::Stall;
use crate::ServerTest;
use crate::case::{Case, Judged, Stop, case};
use crate::process::broken;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("L2.2/flood", flood)
            .title("a flood of empty messages does not stop another channel")
            .wrong("The server never yields while a session has input.")
            .lasts(|_| Duration::from_secs(4))
            .connections(4)
            .alone(),
        case("L2.7/key-update", key_update)
            .title("a TLS key update loses none of the frames that wait for a member")
            .wrong("The answer to the key update replaces a write that was waiting.")
            .alone(),
    ]
}

/// The flood lasts until the other channel has worked, because a server soon finishes a fixed one.
fn flood(test: &mut ServerTest) -> Judged {
    let (mut alice, mut bob) = test.pair()?;
    let (mut flooder, witness) = test.pair_on(["flooder", "witness"], &test.another_channel())?;
    witness.leave();
    // This limits what a correct server has to process after the case.
    let socket = SockRef::from(flooder.connection().stream.tcp());
    socket
        .set_send_buffer_size(1 << 16)
        .map_err(broken("no small buffer"))?;
    let frames = Frame::text("").encode().repeat(2000);
    let mut send = || flooder.send_bytes(&frames, "2000 empty messages");
    (0..5).try_for_each(|_| send()).map_err(Stop::on_the_way)?;
    let is_over = AtomicBool::new(false);
    let result = thread::scope(|scope| {
        scope.spawn(|| {
            while !is_over.load(Relaxed) && send().is_ok() {
                thread::sleep(Duration::from_millis(5));
            }
        });
        let result = test.undisturbed(&mut alice, &mut bob);
        is_over.store(true, Relaxed);
        result
    });
    flooder.leave();
    result
}

fn key_update(test: &mut ServerTest) -> Judged {
    let mut stall = Stall::behind_a_giant(test, &Stall::three_that_fit(test))?;
    stall.alice.note("requests a TLS key update");
    if !stall.alice.connection().stream.update_keys() {
        return Err(Stop::Skip("the connection does not use TLS 1.3".into()));
    }
    stall.alice.say("with the new key")?;
    // A TLS library may read nothing more until it has written its answer.
    stall.carol.next(Duration::from_millis(200))?;
    stall.gets_all(test, "her outbox has not overflowed")
}
