//! In which order one builds a server, and so the order of `--first`.

use std::collections::HashMap;
use std::sync::LazyLock;

use self::Goal::{Complete, Interoperable};
use super::Case;

/// The verdicts that an implementation can reach. The higher one includes the lower one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
pub enum Goal {
    /// Every MUST that matters in ordinary use; an ordinary WebSocket library is enough
    Interoperable,
    /// Every MUST, including exact limits, timers and the refusal of invalid input
    Complete,
}

impl Goal {
    /// Both, the lower one first.
    pub const ALL: [Self; 2] = [Interoperable, Complete];

    /// The lowest goal that needs a case: that of its step. A client needs all of its cases for both.
    #[must_use]
    pub fn of(case: &Case) -> Self {
        match place(case) {
            Some((step, _)) if !case.is_about_clients() => STEPS[step].goal,
            Some(_) | None => Interoperable,
        }
    }

    /// Its name in options and reports.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Interoperable => "interoperable",
            Complete => "complete",
        }
    }
}

/// Something to build next.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    /// Its stable name, for `--first=NAME` and for files of cases.
    pub name: &'static str,
    /// The lowest goal that needs it.
    pub goal: Goal,
    /// What to build.
    pub title: &'static str,
    /// The cases about it, in their order: whole names, or letters, groups and clauses for all of their cases that no
    /// other place names more precisely.
    pub cases: &'static str,
}

/// The steps. What a WebSocket library does by itself, and perhaps otherwise, comes late. Command lines have their numbers.
pub const STEPS: &[Step] = &[
    Step {
        name: "connect",
        goal: Interoperable,
        title: "Open a WebSocket over TLS",
        cases: "T1.1/client-tls T1.5/upgrade T1.5/request-in-pieces T1.5/client-upgrade \
                T1.5/client-response-in-pieces T2.1 T2.3 T2.2 T2.5 T2.6 T2.7 T1.4 T1.2 T3.1 T1.7",
    },
    Step {
        name: "header",
        goal: Interoperable,
        title: "Read the header in the first frame",
        cases: "H1.3/compact H1.3/client-members H1.1/client-text H1.1/client-input-waits H3.1/client-at-once H1.3/order \
                H1.2/spaced H1.2/pretty H1.2/around H1.2/all-escapes H1.2/del-raw H1.2/client-json H1.5/auth H1.6 \
                H1.1/control-frames-first H1.1/fragmented H1.1/fragmented-within-a-character H2.1/size-4096 \
                H2.1/uid-longest H2.1/client-length H1.8/client-repeated H2.4 T1.6 H1.9/surrogate-pair \
                H1.9/control-in-name",
    },
    Step {
        name: "talk",
        goal: Interoperable,
        title: "Forward messages",
        cases: "M1.1 M1.2 M1.8 M1.3 M1.7/live M1.7/in-fragments M1.7/client-empty M1.5/reassembled \
                M1.5/only-when-complete H2.3/in-one-write M2.1/not-distributed M2.2 M2.3/unasked",
    },
    Step {
        name: "history",
        goal: Interoperable,
        title: "Keep a history, and replay it to new members",
        cases: "J2.1/oldest-first M1.4 J2.1 J2.2 J2.3/join-while-others-send M3.2 M1.7/stored M2.1/not-stored L1.3 \
                M3.3/newest-messages M3.4",
    },
    Step {
        name: "announce",
        goal: Interoperable,
        title: "Announce new members",
        cases: "J3.3 J3.4 J3.1 J3.2 J3.5 J2.5 A3.1/not-sent J3.6 J3.7 J3.8 J3.9 M3.3/newest-announcements",
    },
    Step {
        name: "leave",
        goal: Interoperable,
        title: "Let members leave",
        cases: "L1.1 L1.2 X1.15 M1.5/discarded X2.1 K1.2/who-answers-stays",
    },
    Step {
        name: "names",
        goal: Interoperable,
        title: "Allow one member for each uid",
        cases: "J1.1 J1.8",
    },
    Step {
        name: "refuse",
        goal: Complete,
        title: "Refuse what is not a header",
        cases: "H1.2 H1.3 H1.4 H1.5 H1.1 H2.1 H4.2 H4.3 H1.12 H1.9 H1.10 H1.7 H1.8 H1.11 O1.5 H1.6/name-case \
                H1.6/unknown-empty-name H1.6/big-number H4.1 H2.4/noncharacters",
    },
    Step {
        name: "auth",
        goal: Interoperable,
        title: "Check auth",
        cases: "A2.3 A1.1 A1.2 A1.3 A2.1 A2.2 A2.4 A2.5 A3.2",
    },
    Step {
        name: "probe",
        goal: Interoperable,
        title: "Ping a member when another client wants its uid",
        cases: "J1.2 J1.3 J1.6 J1.7 J1.5 J1.10 H2.3/behind-the-wait J1.4/message",
    },
    Step {
        name: "mark",
        goal: Interoperable,
        title: "Mark the end of the history",
        cases: "J2.7 J2.8 J2.6",
    },
    Step {
        name: "size",
        goal: Interoperable,
        title: "Take large messages",
        cases: "M4.1 M2.2/pings-among-large-messages M4.6/two-at-a-time M3.8/keeps-the-conversation",
    },
    Step {
        name: "bytes",
        goal: Complete,
        title: "Bound the history in bytes",
        cases: "M3.5 M3.6 M3.12 M3.8 M3.10 M3.7 M3.9 J2.9",
    },
    Step {
        name: "close",
        goal: Complete,
        title: "Close with the right code and a reason",
        cases: "X1.3 X1.1 X1.5/nothing-follows X2.2 X2.3 X2.4 L1.1/closed-by-the-server J1.8/closed-by-the-server \
                J1.6/violation X1.6/behind-a-refused-header A9",
    },
    Step {
        name: "timers",
        goal: Complete,
        title: "Detect silent clients",
        cases: "H3.1 H3.2 K1.1 K1.5 K1.2 K1.4 K2.1 X1.1/4003-no-header X1.3/4003-no-header X1.1/4005-silence \
                X1.3/4005-silence",
    },
    Step {
        name: "slow",
        goal: Interoperable,
        title: "Keep slow readers from delaying others",
        cases: "L2 J2.3 J2.4 L3.1/has-a-bound L3.6/larger-than-the-outbox",
    },
    Step {
        name: "http",
        goal: Complete,
        title: "Answer HTTP that does not become a session",
        cases: "T2.4 T2.2/case-counts T2.2/whole-token T1.5/other-versions X1.9 X1.17 X1.11 X1.10 X1.12",
    },
    Step {
        name: "library",
        goal: Complete,
        title: "Handle the details in which WebSocket libraries differ",
        cases: "X1.4 M2.4 H2.3 M1.5 M4.4 X1.16 T1.3 T1.1 X1.14 X1.13 H2.1/declared H2.1/declared-fragments \
                H1.11/size-before-type H1.11/size-before-json H2.2 J1.2/nothing-processed J1.4 J1.9 M2.3 M1.6 M4.2 M4.5 \
                M4.6 L1.1/nothing-behind-a-close-frame L2.6 L3 K1.3 K1.4/lagging K1.5/signs-of-life X1.5 X1.6 X1.7 \
                T1.2/nothing-older X1.2 X1.1/1000-answer X1.3/1000-answer X1.1/1002-violation X1.3/1002-violation \
                X1.1/1007-not-utf-8 X1.3/1007-not-utf-8 X1.1/1009-too-big X1.3/1009-too-big X1.1/4008-lagging \
                X1.3/4008-lagging L2.2/flood L2.7/key-update",
    },
    Step {
        name: "shutdown",
        goal: Complete,
        title: "Shut down",
        cases: "X1.8 X1.5/what-waits-goes-out-before-1012 X1.1/1012-restart",
    },
    Step {
        name: "links",
        goal: Interoperable,
        title: "Accept a link from another server",
        cases: "O1.1/nonce-in-the-response O1.1/new-for-each-connection O1.1/only-when-asked O1.3/reply O1.3/same-uid \
                O1.4 O1.7 O1.10 C1.5 O1.2/joins-nothing F1.1/other-members F1.1/written-otherwise F1.2/have-of-0 \
                O1.3/upper-end F1.2/announcement-goes F1.3 M3.11 M3.1 A3.1 S1.1 S1.2 F1.2/announcement-comes J1.11 S1.3 \
                S3.1 C1.9 S1.5 C1.6 C1.7 F1.4/leave-of-what-is-not-joined S2.1 O1.6 F1.5 F1.6/within-the-hour S1.6 \
                U1.6/pings",
    },
    Step {
        name: "entries",
        goal: Interoperable,
        title: "Send the sender, time and id of each entry on request",
        cases: "E1.1 E1.2 E1.5 E1.3 E1.4 E3.1 E1 E3 E2 E4",
    },
    Step {
        name: "access",
        goal: Interoperable,
        title: "Give each key its own permissions",
        cases: "A4 A5 A6 A8",
    },
    Step {
        name: "dial",
        goal: Interoperable,
        title: "Dial one peer",
        cases: "U1.1/dials O1.1/dialer-is-a-client O1.1/dialer-nonce O1.1/dialer-gets-no-nonce O1.2/dialer-handshake \
                O1.4/dialer-proves O1.3/dialer-is-the-lower-end O1.2/dialer-waits S1.2/dialer-both-ways W1.1/only-dialing \
                O1.12 U1.2/closed-port O1.2/new-uid-after-a-restart",
    },
    Step {
        name: "network",
        goal: Interoperable,
        title: "Handle several peers, turns, rings and merging",
        cases: "G1.5/answers U1.1 U1.2 U1.4 U1.5 O1.8/mute-port O1.8/mute-after-tls C W E3.1/during-the-wait R G",
    },
    Step {
        name: "bridges",
        goal: Interoperable,
        title: "Bridge to a server without peering",
        cases: "B",
    },
    Step {
        name: "strict-links",
        goal: Complete,
        title: "Refuse malformed handshakes and frames, and keep the exact limits of links",
        cases: "O O1.7/says-which F F1.5/above-the-own-max E3.6/other-form C1.2/many-channels C1.8/too-many-channels S \
                J3.10 W1.5 U1.6",
    },
    Step {
        name: "strict-fields",
        goal: Complete,
        title: "Handle malformed values of auth, live, entries and sent",
        cases: "A1.4 E1.1/no-string E3.2/other-sent",
    },
    Step {
        name: "push",
        goal: Interoperable,
        title: "Offer push notifications",
        cases: "N",
    },
    Step {
        name: "plain-http",
        goal: Interoperable,
        title: "Publish and read with plain HTTP",
        cases: "Q",
    },
    Step {
        name: "archive",
        goal: Interoperable,
        title: "Report gaps, delete messages and keep an archive",
        cases: "V",
    },
    Step {
        name: "private",
        goal: Interoperable,
        title: "Encrypt private channels",
        cases: "D Y4.2",
    },
    Step {
        name: "strict-http",
        goal: Complete,
        title: "Refuse invalid requests for channels, and keep the exact limits of plain HTTP",
        cases: "Q1.1/400-name Q1.1/404-other-path Q1.1/405-messages Q1.2/405-sender Q1.6/404-secret Q2.3/400-name \
                Q3.1/400-empty Q3.1/400-incomplete Q3.1/401-before-continue Q3.1/411-no-length Q3.1/413-too-large \
                Q3.1/415-encoded Q3.1/largest Q3.6/above-1-mib Q3.10 Q4.1/1002-message Q4.1/other-type Q5.1/400-values \
                Q1.3 Q5.3 Q5.4 V6.1/4-mib V6.1/50-by-default V6.1/404-unknown-id V6.4/404-unknown V6.5/404-unknown",
    },
    Step {
        name: "devices",
        goal: Interoperable,
        title: "Let one person use a name on several devices",
        cases: "Y",
    },
    Step {
        name: "feeds",
        goal: Interoperable,
        title: "Serve many channels over one connection",
        cases: "Z",
    },
    Step {
        name: "introspection",
        goal: Interoperable,
        title: "Tell a client what its key allows",
        cases: "A10 A11",
    },
    Step {
        name: "repair",
        goal: Interoperable,
        title: "Copy missing messages between archives",
        cases: "V9",
    },
    Step {
        name: "life",
        goal: Interoperable,
        title: "Serve a channel through a stretch of ordinary life",
        cases: "J2.3/ordinary-life",
    },
];

/// Where a case stands: the number of its step, and of its name in there. None if the table has no place for it.
#[must_use]
pub fn place(case: &Case) -> Option<(usize, usize)> {
    static PLACES: LazyLock<HashMap<&str, (usize, usize)>> = LazyLock::new(|| {
        let places = STEPS.iter().enumerate().flat_map(|(step, of_it)| {
            let cases = of_it.cases.split_whitespace().enumerate();
            cases.map(move |(nth, which)| (which, (step, nth)))
        });
        places.collect()
    });
    let clause = case.clause_id();
    let group = clause.split('.').next()?;
    let names = [&case.name, clause, group, group.get(..1)?];
    let listed = names.iter().find_map(|which| PLACES.get(which)).copied();
    match case.first {
        // A case that names another step than the table comes last in that step.
        Some(step) if listed.is_none_or(|(other, _)| other != step) => Some((step, usize::MAX)),
        Some(_) | None => listed,
    }
}

/// The cases in this order; those of one place stay in theirs.
#[must_use]
pub fn ordered(mut cases: Vec<Case>) -> Vec<Case> {
    cases.sort_by_cached_key(|case| place(case).unwrap_or((usize::MAX, 0)));
    cases
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_case_has_one_place_and_every_place_a_case() {
        let mut taken = BTreeSet::new();
        for case in crate::cases::all() {
            let place = place(&case);
            assert!(place.is_some(), "{case:?} has no place");
            taken.extend(place);
        }
        let mut names = BTreeSet::new();
        for (step, of_it) in STEPS.iter().enumerate() {
            for (nth, which) in of_it.cases.split_whitespace().enumerate() {
                assert!(
                    taken.contains(&(step, nth)),
                    "{which} is no case, or all of its cases stand elsewhere"
                );
                assert!(names.insert(which), "{which} stands in two places");
            }
        }
    }

    fn step_of(case: &Case) -> &'static Step {
        &STEPS[place(case).expect("a place").0]
    }

    #[test]
    fn released_steps_keep_their_numbers() {
        let released = "connect header talk history announce leave names refuse auth probe mark size bytes close timers \
                        slow http library shutdown links entries access";
        let names = Vec::from_iter(STEPS[..22].iter().map(|step| step.name));
        assert_eq!(names.join(" "), released);
    }

    #[test]
    fn no_case_sends_a_turn_before_the_step_network() {
        let network = STEPS.iter().position(|step| step.name == "network");
        let (all, server) = (crate::cases::all(), mles_cases::Server::default());
        let files = mles_cases::FILES.iter();
        let scripts = files.flat_map(|(_, text)| mles_cases::read(text).expect("cases"));
        let mut turning = 0;
        for script in scripts {
            let steps = script.steps(&server).expect("steps");
            let mut events = steps.iter().flat_map(|step| &step.events);
            if events.any(|event| event.text("is") == Some("turn")) {
                let case = all.iter().find(|case| case.name == script.id());
                let step = case.and_then(place).map(|(step, _)| step);
                assert!(step >= network, "{case:?}");
                turning += 1;
            }
        }
        assert!(turning > 0);
    }

    #[test]
    fn the_first_two_steps_of_peering_need_one_kind_of_run_each() {
        for case in crate::cases::all() {
            match step_of(&case).name {
                "links" => assert!(!case.is_about_dialers(), "{case:?}"),
                "dial" => assert!(case.is_about_dialers(), "{case:?}"),
                _ => {}
            }
        }
    }

    #[test]
    fn input_that_no_correct_program_sends_belongs_to_complete() {
        let all = crate::cases::all();
        for name in [
            "H1.6/name-case",
            "A1.4/17-digits",
            "E1.1/no-string",
            "O1.2/too-long",
            "F1.4/have-is-negative",
        ] {
            let case = all.iter().find(|case| case.name == name).expect(name);
            assert_eq!(Goal::of(case), Complete, "{name}");
        }
    }

    #[test]
    fn a_whole_name_has_its_place_before_its_clause() {
        let names = |cases: Vec<Case>| cases.into_iter().map(|case| case.name).collect::<Vec<_>>();
        let mut all = crate::cases::all();
        all.retain(|case| {
            ["H1.3/no-uid", "H1.3/compact", "M1.2/not-to-the-sender"].contains(&&*case.name)
        });
        assert_eq!(
            names(ordered(all)),
            ["H1.3/compact", "M1.2/not-to-the-sender", "H1.3/no-uid"]
        );
    }
}
