//! Derives a plan in which one, several or all servers are ports. It uses only the client protocol and peering.

use fastrand::Rng;

use super::generate::{below, pick};
use super::{
    Action, Limits, MILLISECOND, Plan, Properties, ReaderSetup, SECOND, SKEW_MAX, ServerSetup,
    Setup, Step, Target,
};
use crate::port::PortSetup;

impl Plan {
    pub(crate) const PORT_ACTIONS: [Action; 11] = [
        Action::Send,
        Action::Join,
        Action::Quit,
        Action::Offline,
        Action::Move,
        Action::Cut,
        Action::Partition,
        Action::SlowLines,
        Action::Restart,
        Action::Crash,
        Action::Wipe,
    ];

    pub(crate) fn with_port(seed: u64, port: &PortSetup) -> Self {
        let rng = &mut Rng::with_seed(seed);
        let (count, channels) = (pick(rng, &[2, 2, 3, 3, 3, 4, 5]), 1 + below(rng, 2));
        let (shape, port_server) = (below(rng, 4), below(rng, count));
        let servers = Vec::from_iter((0..count).map(|index| ServerSetup {
            peers: match shape {
                0 => vec![(index + 1) % count],
                1 => (1..count).map(|step| (index + step) % count).collect(),
                _ => Vec::from_iter((index > 0).then(|| below(rng, index))),
            },
            keep: vec![""; channels],
            skew: pick(rng, &[0, 0, 20 * MILLISECOND, SKEW_MAX]),
            is_replica: false,
            is_port: match seed % 10 {
                2 | 6 => index % 2 == port_server % 2,
                3 | 8 => true,
                _ => index == port_server,
            },
        }));
        let members = Vec::from_iter(
            (0..4).map(|_| ReaderSetup::usual(below(rng, count), below(rng, channels))),
        );
        let mut at = 0;
        let steps = Vec::from_iter((0..10 + below(rng, 30)).map(|_| {
            at += pick(rng, &[1, 30, 300, 2000, 12_000]) * MILLISECOND;
            let action = match rng.bool() {
                true => Action::Send,
                false => pick(rng, &Self::PORT_ACTIONS),
            };
            let targets = if action.target() == Target::Server {
                count
            } else {
                members.len()
            };
            Step {
                at,
                action,
                target: below(rng, targets),
                channel: 0,
                count: pick(rng, &[1, 1, 2, 4]),
                size: 8,
                lasts: pick(rng, &[100, 1000, 5000, 25_000, 70_000]) * MILLISECOND,
                choice: below(rng, 3600),
            }
        }));
        let setup = Setup {
            seed,
            servers,
            channels,
            members,
            watchers: Vec::new(),
            limits: Limits {
                window: pick(rng, &[12, 200, 200]),
                ..Limits::USUAL
            },
            properties: Properties::Peering,
            port: Some(port.clone()),
            stage: None,
        };
        Self { setup, steps }.with_lone_history(port_server)
    }

    /// In every tenth plan, all members leave for so long that the links drop their channels (C1.2). Then all other
    /// servers lose their disks, so the port must offer a history that nobody has asked for (C1.3).
    fn with_lone_history(mut self, port_server: usize) -> Self {
        if self.setup.seed % 10 != 5 {
            return self;
        }
        let last = self.steps[self.steps.len() - 1];
        let step = |delay, action, target| Step {
            at: last.at + delay,
            action,
            target,
            lasts: 0,
            ..last
        };
        let members = 0..self.setup.members.len();
        let others = (0..self.setup.servers.len()).filter(|server| *server != port_server);
        self.steps
            .extend(members.map(|member| step(SECOND, Action::Quit, member)));
        self.steps
            .extend(others.map(|server| step(700 * SECOND, Action::Wipe, server)));
        self
    }
}
