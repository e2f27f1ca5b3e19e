//! What a server does that shuts down (client.md, X1.8, and X1.5 for it).

use std::process::{Child, Command};
use std::thread;
use std::time::{Duration, Instant};

use super::has_code_and_reason;
use crate::case::{Case, Isolation, Judged, Stop, case};
use crate::cases::slow::stall::Stall;
use crate::process::broken;
use crate::server_test::{ServerTest, skip_if};

pub(super) fn cases() -> Vec<Case> {
    let last = |case: Case| case.isolation(Isolation::Last).connections(8);
    [
        case("X1.8/every-session-with-1012", every_session)
            .title("a server that shuts down closes every session with 1012, whatever its state"),
        case("X1.1/1012-restart", has_a_reason)
            .title("the close frame of a server that shuts down has a reason for a person"),
        case("X1.5/what-waits-goes-out-before-1012", what_waits_goes_out).title(
            "if the server itself leaves, what waits for a session goes out before the close frame",
        ),
    ]
    .map(last)
    .into()
}

/// Waits for a server that was shut down for another case. One that is still exiting may accept a
/// connection, but no members.
fn is_there(test: &mut ServerTest) -> Judged {
    let deadline = Instant::now() + test.patience();
    let channel = test.another_channel();
    while test.pair_on(["alice", "bob"], &channel).is_err() {
        let why = "the server is gone; if --shutdown-command restarts it, this can be tried too";
        skip_if(Instant::now() > deadline, why)?;
        thread::sleep(Duration::from_millis(100));
    }
    Ok(())
}

/// Has the server shut down. The command may wait until it is gone.
fn shut_down(test: &ServerTest) -> Judged<Child> {
    let command = test.target().shutdown.clone().unwrap_or_default();
    test.note(format!("runs: {command}"));
    let child = Command::new("sh").args(["-c", &command]).spawn();
    child.map_err(broken(&command))
}

/// The command has to have succeeded.
fn finish(mut child: Child) -> Judged {
    let status = child.wait().map_err(broken("the command"))?;
    let failed = Stop::Inconclusive(format!("the command has failed: {status}"));
    status.success().then_some(()).ok_or(failed)
}

/// How long the last close frames may take.
fn within(test: &ServerTest) -> Duration {
    Duration::from_secs(5) + test.patience()
}

fn every_session(test: &mut ServerTest) -> Judged {
    is_there(test)?;
    let stall = match Stall::lagging(test) {
        Err(Stop::Skip(_)) => None,
        stall => Some(stall?),
    };
    test.channel = test.another_channel();
    let (mut alice, bob) = test.pair()?;
    alice.answers_pings = false;
    let fresh = test.open("a session without a header")?;
    let newcomer = test.join_as("a newcomer that waits", "alice")?;
    alice.ping().map_err(Stop::on_the_way)?;
    let command = shut_down(test)?;
    let mut sessions = [bob, fresh, newcomer, alice].map(|it| it.patient_for(within(test)));
    for session in &mut sessions {
        session.closed(1012)?;
    }
    if let Some(mut stall) = stall {
        stall.read(test)?.is_closed(1012, "a lagging session")?;
    }
    finish(command)
}

fn has_a_reason(test: &mut ServerTest) -> Judged {
    is_there(test)?;
    let (alice, _bob) = test.pair()?;
    let mut alice = alice.patient_for(within(test));
    let command = shut_down(test)?;
    let close = alice.close_frame("alice is closed");
    has_code_and_reason(&close.map_err(Stop::on_the_way)?)?;
    finish(command)
}

fn what_waits_goes_out(test: &mut ServerTest) -> Judged {
    is_there(test)?;
    let mut stall = Stall::behind_a_giant(test, &Stall::three_that_fit(test))?;
    let command = shut_down(test)?;
    // Bob hears of it first.
    stall.bob.closed(1012).map_err(Stop::on_the_way)?;
    stall.gets_all(test, "they go out before the close frame")?;
    let mut alice = stall.alice.patient_for(within(test));
    alice.closed(1012)?;
    finish(command)
}
