//! Keep-alive of a member that lags (client.md, K1.4).

use std::thread;
use std::time::{Duration, Instant};

use crate::Limits;
use crate::case::{Case, Judged, Stop, case, holds};
use crate::cases::slow::stall::{GIANT, Stall, may_lag};
use crate::server_test::ServerTest;
use crate::session::Event;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("K1.4/lagging", lagging)
            .title("a member that reads nothing, so that it is lagging, is closed after the same silence as any other")
            .alone()
            .lasts(until_dropped),
    ]
}

/// The silence, and how long a server waits for the answer to its close frame (X1.7).
fn until_dropped(limits: &Limits) -> Duration {
    limits.ping_interval * 4 + Duration::from_secs(5)
}

fn lagging(test: &mut ServerTest) -> Judged {
    let excess = may_lag(test)?;
    let mut stall = Stall::open(test)?;
    stall.alice.answers_pings = false;
    let time = until_dropped(test.limits());
    let deadline = Instant::now() + time * 5 / 4 + test.patience();
    stall.tell_all(&[GIANT, excess])?;
    while Instant::now() < deadline {
        // The others live on.
        stall.tell(100).map_err(Stop::on_the_way)?;
        thread::sleep(Duration::from_millis(500));
    }
    let drained = stall.read(test)?;
    // A close frame can only have come if sockets took all that was ahead of it.
    let has_ended = drained.code() == Some(4005) || matches!(drained.last, Some(Event::End(_)));
    let expected = format!(
        "alice's connection has ended after {:.1} s",
        time.as_secs_f32()
    );
    holds(
        has_ended,
        expected,
        format!("when she reads again she receives {drained}"),
    )
}
