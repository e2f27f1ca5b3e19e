//! Derives a plan from a seed. Each seed uses only a few kinds of fault, so that those meet often.

use fastrand::Rng;

use super::mesh::is_mesh;
use super::small_replica::has_small_replica;
use super::{
    Action, HOUR, Key, Kind, Limits, MILLISECOND, Plan, Properties, ReaderSetup, SECOND, SKEW_MAX,
    ServerSetup, Setup, Step, Target,
};

pub(super) fn pick<T: Copy>(rng: &mut Rng, values: &[T]) -> T {
    values[below(rng, values.len())]
}

/// The same on machines with 32 and with 64 bits.
pub(super) fn below(rng: &mut Rng, end: usize) -> usize {
    rng.u64(..end as u64) as usize
}

impl Plan {
    pub(crate) fn of(seed: u64) -> Self {
        let rng = &mut Rng::with_seed(seed);
        let setup = setup(rng, seed);
        let (traffic, faults) = Action::ALL.split_at(Action::Quit as usize);
        let is_calm = rng.u8(..4) == 0;
        let mut faults = faults.to_vec();
        faults.retain(|fault| *fault < Action::Damage);
        faults.retain(|fault| match is_calm {
            true => !fault.causes_doubt() && rng.bool(),
            false => rng.u8(..4) == 0,
        });
        faults.push(pick(rng, &[Action::Restart, Action::Offline]));
        if faults.contains(&Action::Restore) {
            faults.push(Action::Backup);
        }
        let (sizes, count) = (sizes(rng, setup.limits), 10 + below(rng, 50));
        let long_pause = below(rng, 12 * count);
        let mut at = 0;
        let step = |index| {
            at += pick(
                rng,
                &[
                    MILLISECOND,
                    30 * MILLISECOND,
                    300 * MILLISECOND,
                    2 * SECOND,
                    12 * SECOND,
                ],
            );
            at += if index == long_pause {
                pick(rng, &[HOUR / 4, HOUR + HOUR / 10])
            } else {
                0
            };
            let action = match rng.u8(..10) {
                0..3 => pick(rng, &faults),
                3..5 => Action::Send,
                _ => pick(rng, traffic),
            };
            let targets = match action.target() {
                Target::Member => setup.members.len(),
                Target::Watcher => setup.watchers.len(),
                Target::Server => setup.servers.len(),
            };
            Step {
                at,
                action,
                target: below(rng, targets),
                channel: below(rng, setup.channels),
                count: pick(rng, &[1, 1, 2, 4, 9]),
                size: pick(rng, &sizes),
                lasts: pick(
                    rng,
                    &[
                        100 * MILLISECOND,
                        SECOND,
                        5 * SECOND,
                        25 * SECOND,
                        70 * SECOND,
                    ],
                ),
                choice: below(rng, 3600),
            }
        };
        Self {
            steps: (0..count).map(step).collect(),
            setup,
        }
        .with_damage()
        .with_failing_disk()
        .with_mesh()
        .with_small_replica()
    }
}

/// Small messages, and in some runs also sizes on both sides of a limit.
fn sizes(rng: &mut Rng, limits: Limits) -> Vec<usize> {
    // Each limit counts 64 bytes and the sender's name, except that on payloads in the database.
    let (overhead, channel) = (64 + "member0".len(), limits.channel_bytes as usize);
    let mut sizes = vec![8, 8, 30, 200];
    for limit in [
        channel / limits.window / 2,
        channel,
        limits.link_bytes as usize,
        (16 << 10) + overhead,
    ] {
        if (100..20_000).contains(&limit) && rng.u8(..3) == 0 {
            sizes.extend([limit - overhead, limit - overhead + 1]);
        }
    }
    sizes
}

fn setup(rng: &mut Rng, seed: u64) -> Setup {
    let (servers, channels) = (
        pick(rng, &[1, 1, 1, 1, 2, 2, 2, 3, 3, 4, 5]),
        1 + below(rng, 3),
    );
    let servers = if is_mesh(seed) {
        3
    } else if has_small_replica(seed) {
        2
    } else {
        servers
    };
    let retentions = [
        "forever", "forever", "forever", "1y", "1y", "1h", "latest", "", "",
    ];
    let rules = |rng: &mut Rng| Vec::from_iter((0..channels).map(|_| pick(rng, &retentions)));
    let (common, is_mixed, is_ring) = (
        rules(rng),
        rng.u8(..3) == 0,
        servers > 1 && rng.u8(..3) == 0,
    );
    let server = |rng: &mut Rng, index| ServerSetup {
        peers: match index {
            _ if is_ring => vec![(index + 1) % servers],
            0 => Vec::new(),
            _ => vec![below(rng, index)],
        },
        keep: if is_mixed { rules(rng) } else { common.clone() },
        skew: pick(rng, &[0, 0, 20 * MILLISECOND, SKEW_MAX]),
        is_replica: seed >> (index + 1) & 1 == 1,
        is_port: false,
    };
    let reader = |rng: &mut Rng, kinds: &[Kind]| {
        let key = pick(
            rng,
            &[
                Key::Operator,
                Key::Operator,
                Key::Operator,
                Key::Guest,
                Key::Revocable,
            ],
        );
        let channel = if key == Key::Guest {
            0
        } else {
            below(rng, channels)
        };
        ReaderSetup {
            kind: pick(rng, kinds),
            server: below(rng, servers),
            channel,
            key,
        }
    };
    Setup {
        seed,
        servers: (0..servers).map(|index| server(rng, index)).collect(),
        channels,
        members: (0..4)
            .map(|_| {
                reader(
                    rng,
                    &[Kind::Everything, Kind::Usual, Kind::Newest, Kind::SendOnly],
                )
            })
            .collect(),
        watchers: (0..2)
            .map(|_| {
                reader(
                    rng,
                    &[
                        Kind::Poller,
                        Kind::Poller,
                        Kind::FeedOfNames,
                        Kind::FeedOfPrefix,
                    ],
                )
            })
            .collect(),
        limits: Limits {
            window: pick(rng, &[2, 3, 5, 12, 200]),
            channel_bytes: pick(rng, &[2000, 8000, 8 << 20, 8 << 20]),
            history_bytes: pick(rng, &[24_000, 64 << 20, 64 << 20, 64 << 20]),
            link_bytes: pick(rng, &[500, 4 << 20]),
            outbox: pick(rng, &[2000, 1 << 20, 1 << 20]),
            archive_bytes: (rng.u8(..10) == 0).then(|| pick(rng, &[4000, 60_000])),
            scale: pick(rng, &[0, 9, 13]),
        },
        properties: Properties::History,
        port: None,
        stage: None,
    }
}
