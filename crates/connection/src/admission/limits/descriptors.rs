//! The limit on open file descriptors, and the connection limits that follow from it.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The connection limits that the open file limit allows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Descriptors {
    /// The new soft limit; `None` if it is high enough, or cannot be raised.
    pub raise_to: Option<u64>,
    /// The requested number of sessions as far as descriptors allow, by default 80 % of the descriptors; at least 1.
    pub max_sessions: u32,
    /// The requested number of pending connections, at most half of the descriptors; at least 1.
    pub max_pending: u32,
    /// A log line if a limit had to be lowered, with the remedy.
    pub shortage: Option<String>,
}

/// Derives the limits from the soft and hard `RLIMIT_NOFILE` (`None` is unlimited). Pure.
///
/// Each connection needs one descriptor, and [`RESERVED`] are kept for other files. If `max_sessions` is set, the soft
/// limit is raised as far as needed, otherwise to the hard limit.
pub fn descriptors(
    soft: Option<u64>,
    hard: Option<u64>,
    max_sessions: Option<u32>,
    max_pending: u32,
) -> Descriptors {
    let hard = hard.unwrap_or(UNLIMITED);
    let soft = soft.unwrap_or(UNLIMITED).min(hard);
    let needed =
        max_sessions.map(|sessions| u64::from(sessions) + u64::from(max_pending) + RESERVED);
    let open = needed.map_or(hard, |needed| needed.clamp(soft, hard));

    let usable = open.saturating_sub(RESERVED).max(2);
    let pending = u64::from(max_pending).min(usable / 2);
    let room = usable - pending;
    let sessions = max_sessions.map_or((open / 5 * 4).min(room), |sessions| {
        u64::from(sessions).min(room)
    });

    let mut less = Vec::new();
    if let Some(wanted) = max_sessions.filter(|wanted| sessions < u64::from(*wanted)) {
        less.push(format!("--max-sessions is {sessions} instead of {wanted}"));
    }
    if pending < u64::from(max_pending) {
        less.push(format!(
            "--max-pending-connections is {pending} instead of {max_pending}"
        ));
    }
    let shortage = (!less.is_empty()).then(|| {
        let wanted = needed.unwrap_or(2 * u64::from(max_pending) + RESERVED);
        format!(
            "{}: the process may open only {open} descriptors; raise its hard limit to {wanted} (ulimit -Hn, LimitNOFILE= of systemd)",
            less.join(", ")
        )
    });
    Descriptors {
        raise_to: (open > soft).then_some(open),
        // Both are bounded by u32 values.
        max_sessions: u32::try_from(sessions).unwrap_or(u32::MAX).max(1),
        max_pending: u32::try_from(pending).unwrap_or(max_pending).max(1),
        shortage,
    }
}

/// Raises `RLIMIT_NOFILE` as [`descriptors`] computes. If the system refuses, the limits follow from the old value.
pub fn raise_descriptors(max_sessions: Option<u32>, max_pending: u32) -> Descriptors {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let plan = descriptors(current, maximum, max_sessions, max_pending);
    let raised = Rlimit {
        current: plan.raise_to,
        maximum,
    };
    if plan.raise_to.is_some() && setrlimit(Resource::Nofile, raised).is_err() {
        return descriptors(current, current, max_sessions, max_pending);
    }
    plan
}

/// Descriptors for listeners, files and the runtime.
pub const RESERVED: u64 = 32;

/// Stands for an unlimited value: Linux's default `fs.nr_open`.
const UNLIMITED: u64 = 1 << 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn table() {
        let shortage = |text: &str| Some(text.to_owned());
        #[rustfmt::skip]
        let table = [
            // soft, hard, wanted sessions, max_pending -> raise to, sessions, pending
            (1024, 524_288, None, 256, Some(524_288), 419_428, 256),
            (524_288, 524_288, None, 256, None, 419_428, 256),
            (1024, 4096, None, 256, Some(4096), 3276, 256),
            // 80 % would not leave enough for pending connections.
            (1024, 1024, None, 256, None, 736, 256),
            (1024, 524_288, Some(1000), 256, Some(1288), 1000, 256),
            (1024, 524_288, Some(736), 256, None, 736, 256),
            (1024, 524_288, Some(1), 1, None, 1, 1),
        ];
        for (soft, hard, wanted, max_pending, raise_to, max_sessions, pending) in table {
            let expected = Descriptors {
                raise_to,
                max_sessions,
                max_pending: pending,
                shortage: None,
            };
            assert_eq!(
                descriptors(Some(soft), Some(hard), wanted, max_pending),
                expected
            );
        }
        let unlimited = Descriptors {
            raise_to: None,
            max_sessions: 838_860,
            max_pending: 256,
            shortage: None,
        };
        assert_eq!(descriptors(None, None, None, 256), unlimited);

        let expected = Descriptors {
            raise_to: Some(4096),
            max_sessions: 3808,
            max_pending: 256,
            shortage: shortage(
                "--max-sessions is 3808 instead of 10000: the process may open only 4096 descriptors; \
                 raise its hard limit to 10288 (ulimit -Hn, LimitNOFILE= of systemd)",
            ),
        };
        assert_eq!(
            descriptors(Some(1024), Some(4096), Some(10_000), 256),
            expected
        );
        let expected = Descriptors {
            raise_to: None,
            max_sessions: 112,
            max_pending: 112,
            shortage: shortage(
                "--max-sessions is 112 instead of 200, --max-pending-connections is 112 instead of 256: \
                 the process may open only 256 descriptors; raise its hard limit to 488 (ulimit -Hn, LimitNOFILE= of systemd)",
            ),
        };
        assert_eq!(descriptors(Some(256), Some(256), Some(200), 256), expected);
        let expected = Descriptors {
            raise_to: None,
            max_sessions: 1,
            max_pending: 1,
            shortage: shortage(
                "--max-pending-connections is 1 instead of 256: the process may open only 0 descriptors; \
                 raise its hard limit to 544 (ulimit -Hn, LimitNOFILE= of systemd)",
            ),
        };
        assert_eq!(descriptors(Some(0), Some(0), None, 256), expected);
    }

    #[test]
    fn connections_always_fit() {
        for open in (100..3000).step_by(7) {
            for wanted in [None, Some(1), Some(500), Some(u32::MAX)] {
                for max_pending in [1, 256, 1_000_000] {
                    let it = descriptors(Some(open), Some(open), wanted, max_pending);
                    assert!(
                        u64::from(it.max_sessions) + u64::from(it.max_pending) + RESERVED <= open,
                        "{open} {it:?}"
                    );
                    assert!(it.raise_to.is_none() && it.max_sessions >= 1 && it.max_pending >= 1);
                }
            }
        }
    }

    #[test]
    fn raises_this_process() {
        let it = raise_descriptors(None, 256);
        if let Some(soft) = it.raise_to {
            assert_eq!(getrlimit(Resource::Nofile).current, Some(soft));
        }
        // The limit is raised already.
        assert_eq!(
            raise_descriptors(None, 256),
            Descriptors {
                raise_to: None,
                ..it
            }
        );
    }
}
