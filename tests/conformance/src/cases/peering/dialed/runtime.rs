//! What a server's runtime must do for its node: report dials that fail, and draw a new uid.

use std::time::Duration;

use crate::case::{Case, Judged, Stop, dialer_case as case, holds};
use crate::dialer_test::{DialerTest, free_address};
use crate::process::broken;
use crate::server_test::skip_if;

/// A dialer may spend the 10 s of O1.8 on each of TLS and the upgrade.
const ABANDONED: Duration = Duration::from_secs(20);

pub(super) fn cases() -> Vec<Case> {
    const NO_TIMEOUT: &str =
        "The runtime has no time limit for a dial, so one peer can block all others.";
    vec![
        case("U1.2/closed-port", closed_port)
            .title("a peer whose port is closed is dialed again")
            .wrong("The runtime does not report a failed dial to its node.")
            .lasts(|_| Duration::from_secs(2)),
        case("O1.8/mute-port", |dialer| mute(dialer, false))
            .title("a server dials the next peer if one does not answer the TLS handshake")
            .wrong(NO_TIMEOUT)
            .lasts(|_| Duration::from_secs(10)),
        case("O1.8/mute-after-tls", |dialer| mute(dialer, true))
            .title("a server dials the next peer if one does not answer the request")
            .wrong(NO_TIMEOUT)
            .lasts(|_| Duration::from_secs(10)),
        case("O1.2/new-uid-after-a-restart", new_uid)
            .title("a restarted server has a new uid")
            .wrong(
                "The uid must be new at each start (peering.md, Terms). Otherwise peers drop the new \
                 messages as duplicates (S1.1).",
            ),
    ]
}

fn closed_port(dialer: &mut DialerTest) -> Judged {
    let port = free_address().map_err(broken("no closed port"))?.port();
    dialer
        .variables
        .insert("MLES_PEER", format!("wss://localhost:{port}"));
    let started = dialer.start(0, 0);
    // A refused dial is invisible here. A server that dials later than this passes without one.
    std::thread::sleep(Duration::from_secs(1));

    if dialer.process.has_exited() {
        dialer.variables.clear();
        dialer.process.kill();
        dialer.start(0, 0)?;
        return Err(Stop::fail(
            "the server keeps running",
            "it has ended, but runs without that peer",
        ));
    }
    started?;
    dialer.process.listen("peer 0".to_owned(), port)?;
    // The next wait is at most four times as long as the earlier ones together (U1.3).
    let within = 5 * dialer.transcript().elapsed() + dialer.patience();
    let accepted = dialer
        .process
        .connects(within, "the server dials the port, which is open now")?;
    accepted.begins_with_tls()
}

fn mute(dialer: &mut DialerTest, speaks_tls: bool) -> Judged {
    dialer.start(2, 0)?;
    let accepted = dialer
        .process
        .connects(dialer.patience(), "the server dials");
    let _held = accepted
        .and_then(|first| if speaks_tls { first.shake() } else { Ok(first) })
        .map_err(Stop::on_the_way)?;
    dialer.dial_to(1, ABANDONED + dialer.patience()).map(drop)
}

fn new_uid(dialer: &mut DialerTest) -> Judged {
    let test = dialer.start(1, 0)?;
    // While this link lasts, a server that survives the restart does not dial again.
    let mut link = dialer.greeting()?;
    link.welcome()?;
    // No clause demands that a command works right after it was killed.
    let why = "the command does not start the server again after a kill";
    skip_if(dialer.restart(&test).is_err(), why)?;
    let uid = dialer.greeting()?.server();
    holds(
        uid != link.server(),
        "another uid than before the restart",
        uid,
    )
}
