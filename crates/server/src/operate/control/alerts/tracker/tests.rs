use super::*;
use Finding::{Bad, Good, Unknown};

const TICK: u64 = 20;
const HOUR: u64 = 3600;

/// The problems of the archive, from mild to bad. Only the last one is an error.
const CAUSES: [Code; 3] = [
    Code::ArchiveHigh,
    Code::ArchiveFull,
    Code::ArchiveOverloaded,
];

#[derive(Default)]
struct Server {
    tracker: Tracker,
    now: u64,
    /// The time and the cause of each message, and whether it was loud.
    messages: Vec<(u64, Option<Code>, bool)>,
}

impl Server {
    fn tick(&mut self, finding: Finding) {
        self.now += TICK;
        for change in self
            .tracker
            .observe(TICK, &[(Subject::Archive, finding)].into())
        {
            self.messages.push((self.now, change.cause, change.is_loud));
            let (id, first) = ("id".to_owned(), self.now.to_string());
            self.tracker.record(&change, Card { id, first });
        }
    }

    fn spend(&mut self, seconds: u64, finding: Finding) {
        (0..seconds / TICK).for_each(|_| self.tick(finding));
    }

    fn restart(&mut self) {
        self.tracker =
            serde_json::from_str(&serde_json::to_string(&self.tracker).unwrap()).unwrap();
        self.tracker.restart();
    }

    /// What a reader of the channel sees.
    fn card(&self) -> Option<Code> {
        self.messages.last()?.1
    }
}

#[test]
fn a_lasting_problem_is_raised_worsened_repeated_weekly_and_resolved() {
    let [high, full, _] = CAUSES;
    let mut server = Server::default();
    server.spend(2 * HOUR, Bad(high));
    server.spend(WEEK + HOUR, Bad(full));
    server.spend(HOUR, Good);
    let expected = [
        (HOUR, Some(high), true),
        (2 * HOUR + TICK, Some(full), true),
        (2 * HOUR + TICK + WEEK, Some(full), true),
        (WEEK + 3 * HOUR + 2 * TICK, None, false),
    ];
    assert_eq!(server.messages, expected);
}

#[test]
fn a_milder_problem_does_not_count_as_good_time() {
    let mut server = Server::default();
    server.spend(HOUR, Bad(CAUSES[2]));
    server.spend(60, Bad(CAUSES[0]));
    server.tick(Good);
    assert_eq!(server.card(), Some(CAUSES[2]));
}

#[test]
fn bad_time_adds_up_unless_it_is_rare() {
    for (good, opens) in [(5 * 60, true), (2 * HOUR, true), (DAY, false)] {
        let mut server = Server::default();
        for _ in 0..12 {
            server.spend(50 * 60, Bad(CAUSES[0]));
            server.restart();
            server.spend(good, Good);
        }
        assert_eq!(!server.messages.is_empty(), opens, "{good}");
    }
}

/// Each run consists of stretches of one finding, from one check to two days long.
#[test]
fn the_alert_follows_any_sequence_of_findings() {
    let (mut resolved, mut quiet) = (0, 0);
    for seed in 0..60_u8 {
        let mut draws = 0;
        let mut draw = |bound: u64| {
            draws += 1;
            mles_sansio::Seed([seed; 32]).block("alerts", draws) % bound
        };
        let mut server = Server::default();
        for _ in 0..150 {
            let [a, b, c] = CAUSES.map(Bad);
            let finding = [Good, Good, Unknown, a, b, c][draw(6) as usize];
            let longest = [2, 10, 60, 400, 2 * DAY / TICK][draw(2 + u64::from(seed) % 4) as usize];
            let (seconds, before) = ((1 + draw(longest)) * TICK, server.messages.len());
            let was_open = server.card();
            if draw(4) == 0 {
                server.restart();
            }
            server.spend(seconds, finding);

            let new = &server.messages[before..];
            match finding {
                Unknown => assert_eq!(new, [], "seed {seed}"),
                Good if seconds >= 10 * 60 => assert_eq!(server.card(), None, "seed {seed}"),
                Good => assert!(new.iter().all(|it| it.1.is_none()), "seed {seed}"),
                Bad(cause) => {
                    assert!(new.iter().all(|it| it.1 == Some(cause)), "seed {seed}");
                    if seconds >= HOUR || was_open.is_some_and(|open| open < cause) {
                        assert_eq!(server.card(), Some(cause), "seed {seed}");
                    }
                    // The operator has been notified of this alert, and not only of an earlier one.
                    let mut since_opening =
                        server.messages.iter().rev().take_while(|it| it.1.is_some());
                    assert!(
                        seconds <= DAY + HOUR || since_opening.any(|it| it.2),
                        "seed {seed}"
                    );
                }
            }
        }

        let loud = Vec::from_iter(server.messages.iter().filter(|it| it.2).map(|it| it.0));
        // Twice a day, and each time once more for each worse cause.
        let most = 2 + 2 * (CAUSES.len() - 1);
        assert!(
            loud.windows(most + 1).all(|it| it[most] - it[0] >= DAY),
            "seed {seed}"
        );
        // An alert improves at most every ten minutes after its first end, and worsens once for each cause in between.
        let most = 7 * (1 + CAUSES.len());
        assert!(
            server
                .messages
                .windows(most + 1)
                .all(|it| it[most].0 - it[0].0 >= HOUR),
            "seed {seed}"
        );
        resolved += server.messages.iter().filter(|it| it.1.is_none()).count();
        quiet += server
            .messages
            .iter()
            .filter(|it| it.1.is_some() && !it.2)
            .count();
    }
    assert!(resolved > 100 && quiet > 100, "{resolved} {quiet}");
}
