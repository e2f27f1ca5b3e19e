//! Verdicts with the same cause, as far as that shows.

use super::{Report, Status};
use crate::case::{Stop, Verdict};
use crate::cases::order::{self, Goal};

/// Cases that have come to the same, but for names and numbers. There is at least one.
pub(super) struct Cause<'a> {
    /// The one to look at first, in the order in which one builds a server.
    pub(super) first: &'a Verdict,
    /// The others.
    pub(super) others: Vec<&'a Verdict>,
}

impl<'a> Cause<'a> {
    pub(super) fn alone(first: &'a Verdict) -> Self {
        let others = Vec::new();
        Self { first, others }
    }
}

impl Report {
    /// What has come to this, known failures aside: each cause once, in the order in which one builds a server.
    pub(super) fn causes(&self, status: Status) -> Vec<Cause<'_>> {
        let verdicts = self.verdicts.iter();
        let mut verdicts: Vec<_> = verdicts
            .filter(|verdict| verdict.status() == status && !self.known.excuses(verdict))
            .collect();
        verdicts.sort_by_cached_key(|verdict| {
            (
                verdict.case.level(),
                Goal::of(&verdict.case),
                order::place(&verdict.case),
            )
        });
        let mut causes: Vec<(String, Cause<'_>)> = Vec::new();
        for verdict in verdicts {
            let symptom = symptom(verdict) + verdict.effect();
            match causes.iter_mut().find(|(of, _)| *of == symptom) {
                Some((_, cause)) => cause.others.push(verdict),
                None => causes.push((symptom, Cause::alone(verdict))),
            }
        }
        causes.into_iter().map(|(_, cause)| cause).collect()
    }
}

/// What is the same for all cases with one cause.
fn symptom(verdict: &Verdict) -> String {
    const REFUSED: &str = " is refused: ";
    match &verdict.result {
        Ok(()) => String::new(),
        Err(Stop::Skip(why) | Stop::Inconclusive(why)) => general(why),
        Err(Stop::Fail { expected, came }) => {
            // The letter tells a check of the header from that of auth.
            let letter = &verdict.case.name[..1];
            let (expected, came) = (general(expected), general(came));
            let expected = match expected.rsplit_once(REFUSED) {
                // What comes instead, and with which code it should have been closed, does not matter.
                Some(_) if !came.starts_with("close") => return format!("{letter} not refused"),
                Some((_, how)) => how,
                None => &expected,
            };
            format!("{letter} {expected}: {came}")
        }
    }
}

/// A text without what stands in quotes or parentheses, and without numbers but those that may be codes.
fn general(text: &str) -> String {
    let mut kept = String::new();
    let (mut quoted, mut escaped, mut depth) = (false, false, 0_usize);
    for letter in text.chars() {
        match letter {
            _ if escaped => escaped = false,
            '\\' if quoted => escaped = true,
            '"' => quoted = !quoted,
            _ if quoted => {}
            '(' => depth += 1,
            ')' => depth = depth.saturating_sub(1),
            _ if depth > 0 => {}
            _ => kept.push(letter),
        }
    }
    let is_code = |word: &str| {
        let digits = word.trim_end_matches([',', ':', ';']);
        (3..=4).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit())
    };
    let is_number = |word: &str| word.starts_with(|first: char| first.is_ascii_digit());
    let words = kept.split_whitespace();
    let is_dropped = |word| is_number(word) && !is_code(word);
    let words = words.map(|word| if is_dropped(word) { "#" } else { word });
    words.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first case of each cause and the number of others, of failures given as `case | expected | came`.
    fn causes(failed: &[&str]) -> Vec<(String, usize)> {
        let mut report = Report::default();
        for failure in failed {
            let parts: Vec<_> = failure.split(" | ").collect();
            let case = &crate::cases::meant_by(&crate::cases::all(), parts[0])[0];
            let stop = Stop::fail(parts[1], parts[2]);
            report.verdicts.push(crate::untried(case, stop));
        }
        let named = |cause: &Cause<'_>| (cause.first.case.name.clone(), cause.others.len());
        report.causes(Status::Fail).iter().map(named).collect()
    }

    #[test]
    fn the_same_silence_is_one_cause() {
        let causes = causes(&[
            "H1.2/array | a header (JSON; HeaderNotJson) is refused: closed | nothing within 4.0 s",
            r#"H1.3/channel-null | a header (channel is null) is refused: closed | text "here""#,
            r#"A1.4/plus | auth "+6b" (a plus sign) is refused: closed | nothing within 4.0 s"#,
            r#"A1.4/minus | auth "-b\"7" (a minus sign) is refused: closed | nothing within 4.1 s"#,
            "A2.5/4001 | a wrong auth is refused: closed with 4001 | nothing within 4.0 s",
        ]);
        // The failures of A1.4 block only *complete*, so they must not hide behind that of A2.5.
        let expected = [("A2.5/4001", 0), ("H1.2/array", 1), ("A1.4/plus", 1)];
        let expected = expected.map(|(name, others)| (name.to_owned(), others));
        assert_eq!(causes, expected, "the lower goal comes first");
    }

    #[test]
    fn another_code_is_another_cause() {
        let causes = causes(&[
            "X1.3/4000-not-json | alice is closed with 4000 | close 1011",
            "X1.3/4000-binary | alice is closed with 4000 | close 1002",
            "X1.3/4001-auth | alice is closed with 4001 | close 1011",
        ]);
        assert_eq!(causes.len(), 3);
    }
}
