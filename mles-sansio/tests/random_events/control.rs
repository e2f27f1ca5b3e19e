//! Send rates and blocks. The runtime of these runs ignores the pace, as one with several threads
//! does for a moment.

use std::time::Duration;

use mles_sansio::Frame;
use mles_sansio::control::{Filter, Input, Output, Quota, SendRate};

use super::{Life, NAMES};

pub(super) const KINDS: [&str; 10] = [
    "control Announce",
    "control Announced",
    "control Kick",
    "control Lift",
    "control Pace",
    "control Slowed",
    "control Kicked",
    "control Lifted",
    "refused Blocked",
    "revoked Blocked",
];

pub(super) fn rates() -> [SendRate; 4] {
    let quota = |amount, seconds| Quota::new(amount, Duration::from_secs(seconds));
    [
        SendRate::default(),
        SendRate::new(quota(1, 200), None),
        SendRate::new(quota(3, 1), quota(100, 5)),
        SendRate::new(None, Quota::new(1, Duration::MAX)),
    ]
}

impl Life<'_> {
    pub(super) fn control_step(&mut self) {
        let mut filter = Filter::default();
        filter.uid = Some(self.pick(&NAMES).into());
        filter.channel = self.rarely(&NAMES).map(Into::into);
        let input = match self.byte() % 3 {
            2 => Input::Announce(self.pick(&NAMES).into(), Frame::text("problem")),
            0 => Input::Lift(filter),
            _ => Input::Kick(filter, Duration::from_secs(self.pick(&[0, 5, u64::MAX]))),
        };
        self.handle(input);
    }

    pub(super) fn execute_control(&self, output: &Output) {
        if let Output::Pace(conn, _) = output {
            assert!(self.open.contains_key(&conn.0), "{conn} is closed");
        }
    }
}
