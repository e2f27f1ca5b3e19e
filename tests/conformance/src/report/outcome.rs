//! The outcome of a whole run: which goals are reached, and the exit status.

use std::collections::BTreeSet;

use super::{Report, Status, counted};
use crate::cases::order::Goal;
use crate::cases::order::{self, STEPS};
use crate::cases::original;
use crate::clause::Level;
use crate::runner::TOO_LONG;
use crate::throttle::ABOVE_THE_RATE;
use crate::{Case, Stop, Verdict, cases};

const ORIGINAL_SERVER: &str = "the original server, mles 2.9.4, has the same result. Joining and messages \
    work. Contrary to the description, the members are not sent the header of a client that joins. \
    spec/implementations.md says what a client can rely on.";

impl Report {
    /// The verdicts that decide on a goal.
    fn musts(&self, goal: Goal) -> impl Iterator<Item = &Verdict> {
        let verdicts = self.verdicts.iter();
        verdicts.filter(move |it| it.case.level() == Level::Must && Goal::of(&it.case) <= goal)
    }

    /// Those of them that no lower goal needs.
    fn musts_only(&self, goal: Goal) -> impl Iterator<Item = &Verdict> {
        let is_own = move |verdict: &&Verdict| {
            Goal::of(&verdict.case) == goal && !original::includes(&verdict.case)
        };
        self.musts(goal).filter(is_own)
    }

    /// Whether a goal is reached. Known failures count, and a part of its cases cannot reach it.
    pub(super) fn reached(&self, goal: Goal) -> Status {
        match self.musts(goal).map(Verdict::status).max() {
            Some(Status::Pass) if self.left_out.is_some_and(|lowest| lowest <= goal) => {
                Status::Skip
            }
            worst => worst.unwrap_or(Status::Skip),
        }
    }

    fn originals(&self) -> impl Iterator<Item = &Verdict> {
        let verdicts = self.verdicts.iter();
        verdicts.filter(|it| original::includes(&it.case))
    }

    /// The same for the verdict *original*.
    pub(super) fn reached_original(&self) -> Status {
        match self.originals().map(Verdict::status).max() {
            Some(Status::Pass) if self.is_original_incomplete => Status::Skip,
            worst => worst.unwrap_or(Status::Skip),
        }
    }

    /// 0 if every MUST that was tried is kept, known failures aside; 1 if one is not; 3 if of one it cannot be said.
    #[must_use]
    pub fn exit_code(&self) -> u8 {
        if self.known.is_strict && !self.known.passing(&self.verdicts).is_empty() {
            return 1;
        }
        let counting = self
            .musts(Goal::Complete)
            .filter(|it| !self.known.excuses(it));
        match counting.map(Verdict::status).max() {
            Some(Status::Pass) => 0,
            Some(Status::Fail) => 1,
            Some(Status::Inconclusive | Status::Skip) | None => 3,
        }
    }

    /// TLS, and the steps of a server of which this run has tried no case.
    pub(super) fn untested_parts(&self) -> Vec<&'static str> {
        if self
            .verdicts
            .iter()
            .any(|verdict| verdict.case.is_about_clients())
        {
            return Vec::new();
        }
        let step = |case: &Case| Some(order::place(case)?.0);
        let mut steps = BTreeSet::from_iter(
            cases::all()
                .iter()
                .filter(|case| !case.is_about_clients())
                .filter_map(step),
        );
        let tried = self
            .verdicts
            .iter()
            .filter(|verdict| verdict.status() != Status::Skip);
        for index in tried.filter_map(|verdict| step(&verdict.case)) {
            steps.remove(&index);
        }
        let tls = self.is_tls_untested.then_some("TLS");
        tls.into_iter()
            .chain(steps.iter().map(|index| STEPS[*index].name))
            .collect()
    }

    pub(super) fn is_limited_by_a_rate(&self) -> bool {
        let skipped = Err(Stop::Skip(ABOVE_THE_RATE.into()));
        self.verdicts
            .iter()
            .any(|verdict| verdict.result == skipped)
    }

    /// Whether the server differs from the published description just as its author's does.
    fn is_like_the_original_server(&self) -> bool {
        let mut failed = self.originals().filter(|it| it.status() != Status::Pass);
        let is_known = |verdict: &Verdict| {
            verdict.case.name == original::HEADER_DISTRIBUTED && verdict.status() == Status::Fail
        };
        !self.is_original_incomplete
            && failed.next().is_some_and(is_known)
            && failed.next().is_none()
    }

    /// What only `--slow` can show.
    fn slow_line(&self) -> Option<String> {
        let is_too_long = |verdict: &&Verdict| matches!(&verdict.result, Err(Stop::Skip(why)) if why.ends_with(TOO_LONG));
        let has_peers = self
            .verdicts
            .iter()
            .any(|verdict| verdict.case.needs_peers() && verdict.status() != Status::Skip);
        let slow = self.musts(Goal::Complete).filter(is_too_long);
        let mut slow = Vec::from_iter(slow.filter(|it| has_peers || !it.case.needs_peers()));
        let first = &slow.iter().min_by_key(|it| Goal::of(&it.case))?.case;
        slow.dedup_by_key(|verdict| verdict.case.clause().id);
        let clauses = Vec::from_iter(slow.iter().map(|verdict| verdict.case.clause_id()));
        Some(format!(
            "only --slow tests {}, such as whether {}",
            clauses.join(", "),
            first.title
        ))
    }

    /// What needs another option, for a server.
    fn untested_line(&self) -> Option<String> {
        let steps = self.untested_parts();
        let parts = [
            (self.is_tls_untested, "TLS (wss://)"),
            (self.is_key_untested, "keys (--key-file)"),
            (
                steps.contains(&"links"),
                "links from peers (--peer-key-file)",
            ),
            (steps.contains(&"dial"), "dialing (--dialer)"),
        ];
        let parts = parts.into_iter().filter(|(is_untested, _)| *is_untested);
        let parts = Vec::from_iter(parts.map(|(_, part)| part)).join(", ");
        (!parts.is_empty())
            .then(|| format!("not tested: {parts}; --verbose lists all skipped cases"))
    }

    /// The outcome for a person: lines about known failures, then one for each goal.
    pub(super) fn outcome(&self) -> Vec<(Status, String)> {
        let extensions = self.extensions_line();
        let mut lines = Vec::from_iter(extensions.map(|line| (Status::Skip, line)));
        let known = self.verdicts.iter().filter(|it| self.known.excuses(it));
        if let count @ 1.. = known.count() {
            let known = counted(count, "known failure");
            lines.push((Status::Skip, format!("the exit status ignores {known}")));
        }
        let passing = self.known.passing(&self.verdicts).join(" ");
        if !passing.is_empty() {
            let status = if self.known.is_strict {
                Status::Fail
            } else {
                Status::Pass
            };
            lines.push((
                status,
                format!("listed as known to fail, but passed: {passing}"),
            ));
        }
        let may_be_eviction = |verdict: &Verdict| {
            const FILL_A_HISTORY: [&str; 6] = ["M3.5", "M3.6", "M3.10", "L2.7", "L3.4", "L3.6"];
            verdict.status() == Status::Fail && FILL_A_HISTORY.contains(&verdict.case.clause_id())
        };
        if self.verdicts.iter().any(may_be_eviction) && !self.command.contains("--set history-") {
            let advice = "a case with a full history has failed: if the server has a lower limit \
                (as mles has with --memory), declare it, as in --set history-bytes=32MiB";
            lines.push((Status::Skip, advice.to_owned()));
        }
        // A server that dials has no case of this verdict.
        if self.originals().next().is_some() {
            let meaning = "it does what the published description of Mles v2 requires";
            let status = self.reached_original();
            lines.push(line(
                if self.is_tls_untested && status == Status::Pass {
                    "original without TLS"
                } else {
                    "original"
                },
                meaning,
                status,
                self.originals(),
            ));
        }
        if self.is_like_the_original_server() {
            lines.push((Status::Skip, ORIGINAL_SERVER.to_owned()));
        }
        for goal in Goal::ALL {
            let meaning = match goal {
                Goal::Interoperable => "no failure affects ordinary use",
                Goal::Complete => "every tested MUST rule passed",
            };
            let status = self.reached(goal);
            let has_passed = lines.last().is_some_and(|line| line.0 == Status::Pass);
            if status == Status::Skip && has_passed && self.musts_only(goal).next().is_none() {
                // The run has not aimed at this goal.
                break;
            }
            let without = match (status, self.is_tls_untested, self.is_key_untested) {
                (Status::Pass, true, true) => " without TLS and a key",
                (Status::Pass, true, false) => " without TLS",
                (Status::Pass, false, true) => " without a key",
                _ => "",
            };
            let word = format!("{}{without}", goal.word());
            lines.push(line(&word, meaning, status, self.musts(goal)));
        }
        if self.reached(Goal::Interoperable) == Status::Pass {
            let notes = [self.slow_line(), self.untested_line()];
            lines.extend(notes.into_iter().flatten().map(|note| (Status::Skip, note)));
        }
        lines
    }
}

/// The line about one verdict, which these cases decide.
fn line<'a>(
    word: &str,
    meaning: &str,
    status: Status,
    cases: impl Iterator<Item = &'a Verdict>,
) -> (Status, String) {
    const NAMED_MAX: usize = 10;
    let mut names = Vec::from_iter(
        cases
            .filter(|verdict| verdict.status() == status)
            .map(|verdict| &*verdict.case.name),
    );
    let cases = counted(names.len(), "case");
    if names.len() > NAMED_MAX {
        names.splice(NAMED_MAX.., ["and more, which --verbose lists"]);
    }
    let names = names.join(", ");
    let text = match status {
        Status::Pass => format!("{word}: {meaning}"),
        Status::Fail => format!("not {word}: a MUST is not kept in {cases}: {names}"),
        Status::Inconclusive => {
            format!("unclear whether {word}: {cases} could not be judged: {names}")
        }
        Status::Skip => format!("not judged whether {word}: cases were left out"),
    };
    (status, text)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::report::NOT_REACHED;
    use crate::report::Status::{Fail, Inconclusive, Pass, Skip};
    use crate::wire::Trust;
    use crate::{Subject, Target, untried};

    #[test]
    fn a_verdict_says_if_no_key_was_tested() {
        for (key, start) in [
            (None, "interoperable without a key:"),
            (Some("key"), "interoperable:"),
        ] {
            let mut target = Target::new("wss://127.0.0.1:1", Trust::Anyone).expect("a URL");
            target.key = key.map(Into::into);
            let passed = |case| Verdict {
                result: Ok(()),
                ..untried(&case, Stop::Skip(String::new()))
            };
            let verdicts = cases::all().into_iter().map(passed).collect();
            let report = Report::new(&Subject::Server(target.into()), verdicts, Duration::ZERO);
            let lines = report.outcome();
            assert!(
                lines.iter().any(|(_, line)| line.starts_with(start)),
                "{lines:?}"
            );
        }
    }

    #[test]
    fn a_clause_decides_its_goal_and_the_higher_one() {
        let target = Target::new("wss://127.0.0.1:1", Trust::Anyone).expect("a URL");
        let subject = Subject::Server(target.into());
        let (fails, unclear) = (Stop::fail("", ""), Stop::Inconclusive(String::new()));
        for (clause, stop, known, reached, code) in [
            ("M1.1", &fails, "", [Fail, Fail], 1),
            ("M1.1", &fails, "M1", [Fail, Fail], 0),
            ("X1.16", &fails, "X1.1", [Pass, Fail], 1),
            ("J2.9", &fails, "", [Pass, Pass], 0), // a SHOULD
            (
                "E2.1",
                &fails,
                "E2.1/nothing-else\nE2.1/only-with-a-token\nE2.1/shorter-number",
                [Fail, Fail],
                0,
            ), // the other case is a SHOULD
            ("E3.1", &Stop::Skip(String::new()), "", [Pass, Pass], 0),
            (
                "M4.1",
                &Stop::Skip(ABOVE_THE_RATE.into()),
                "",
                [Skip, Skip],
                0,
            ),
            ("X1.9", &unclear, "", [Pass, Inconclusive], 3),
            ("J1.3", &unclear, "J1.2", [Inconclusive; 2], 0), // which it needs
            ("X1.9", &Stop::Skip(NOT_REACHED.into()), "", [Pass, Skip], 0),
        ] {
            let all = cases::all();
            let mut verdicts: Vec<_> = all.iter().map(|it| untried(it, stop.clone())).collect();
            for other in verdicts
                .iter_mut()
                .filter(|it| it.case.clause_id() != clause)
            {
                other.result = Ok(());
            }
            let mut report = Report::new(&subject, verdicts, Duration::ZERO);
            report.known.add(known, &all).expect("cases");
            let found = Goal::ALL.map(|goal| report.reached(goal));
            assert_eq!((found, report.exit_code()), (reached, code), "{clause}");
        }
    }
}
