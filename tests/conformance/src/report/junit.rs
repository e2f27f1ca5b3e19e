//! The report as JUnit XML, which CI systems display.

use super::{Report, Status};
use crate::case::{Stop, Verdict};
use crate::clause::Level;

/// The report as JUnit XML: a suite for each page of the specification, and a test for each case.
///
/// A test is a failure or an error exactly if it affects the exit status. Known failures, and
/// failures of a SHOULD or MAY, appear as skipped with the reason.
#[must_use]
pub fn document(report: &Report) -> String {
    let page = |verdict: &Verdict| verdict.case.clause().document;
    let all = counts(report, &report.verdicts);
    let (subject, seconds) = (escape(&report.subject), report.took.as_secs_f32());
    let mut xml = format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <testsuites name=\"{subject}\" {all} time=\"{seconds:.3}\">\n"
    );
    for verdicts in report
        .verdicts
        .chunk_by(|one, next| page(one) == page(next))
    {
        let (name, counts) = (page(&verdicts[0]), counts(report, verdicts));
        xml += &format!("  <testsuite name=\"spec/{name}\" {counts}>\n");
        xml.extend(verdicts.iter().map(|verdict| test(report, verdict)));
        xml += "  </testsuite>\n";
    }
    xml + "</testsuites>\n"
}

/// The element that says why a case has not passed, and its message.
fn problem(report: &Report, verdict: &Verdict) -> Option<(&'static str, String)> {
    if report.known.is_unexpected_pass(verdict, &report.verdicts) {
        return Some(("failure", "listed as known to fail, but passed".into()));
    }
    let (element, message) = match verdict.result.as_ref().err()? {
        Stop::Fail { expected, came } => ("failure", format!("expected {expected}; came: {came}")),
        Stop::Inconclusive(why) => ("error", why.clone()),
        Stop::Skip(why) => return Some(("skipped", why.clone())),
    };
    Some(match verdict.case.level() {
        _ if report.known.excuses(verdict) => ("skipped", format!("known failure: {message}")),
        Level::Must => (element, message),
        level @ (Level::Should | Level::May) => ("skipped", format!("a {level}: {message}")),
    })
}

fn counts(report: &Report, verdicts: &[Verdict]) -> String {
    let [failures, errors, skipped] = ["failure", "error", "skipped"].map(|wanted| {
        let problems = verdicts.iter().filter_map(|it| problem(report, it));
        problems.filter(|(element, _)| *element == wanted).count()
    });
    let tests = verdicts.len();
    format!(r#"tests="{tests}" failures="{failures}" errors="{errors}" skipped="{skipped}""#)
}

fn test(report: &Report, verdict: &Verdict) -> String {
    let start = format!(
        "    <testcase classname=\"{}\" name=\"{}\" time=\"{:.3}\"",
        escape(verdict.case.clause_id()),
        escape(&verdict.case.name),
        verdict.took.as_secs_f32()
    );
    let Some((element, message)) = problem(report, verdict) else {
        return start + "/>\n";
    };
    let details = match verdict.status() {
        Status::Fail | Status::Inconclusive => escape(&details(report, verdict)),
        Status::Pass | Status::Skip => String::new(),
    };
    let message = escape(&message);
    format!(
        "{start}>\n      <{element} message=\"{message}\">{details}</{element}>\n    </testcase>\n"
    )
}

fn details(report: &Report, verdict: &Verdict) -> String {
    let (case, clause) = (&verdict.case, verdict.case.clause());
    let mut lines = vec![case.title.clone(), format!("{} {}", clause.id, clause.text)];
    lines.extend(case.wrong.iter().map(|wrong| format!("likely: {wrong}")));
    lines.extend(verdict.transcript.iter().map(ToString::to_string));
    lines.push(format!("again: {}", report.command_for(case)));
    lines.join("\n")
}

/// Text for an attribute or an element. XML 1.0 cannot contain most control characters at all.
fn escape(text: &str) -> String {
    let is_forbidden = |letter: char| {
        letter.is_control() && letter != '\n' || matches!(letter, '\u{fffe}' | '\u{ffff}')
    };
    super::html::escape(text).replace(is_forbidden, "\u{fffd}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{cases, untried};

    #[test]
    fn only_what_decides_the_exit_status_is_a_failure_or_an_error() {
        let all = cases::all();
        let verdict = |name: &str, result| Verdict {
            result,
            ..untried(&cases::meant_by(&all, name)[0], Stop::Skip(String::new()))
        };
        let mut report = Report {
            verdicts: vec![
                verdict("T1.5/upgrade", Ok(())),
                verdict("T2.3", Err(Stop::fail("a", "<b \"c\">&\0"))),
                verdict("J1.1", Err(Stop::fail("a", "b"))),
                verdict("J2.9", Err(Stop::fail("a", "b"))),
                verdict("M1.1", Err(Stop::Inconclusive("no answer".into()))),
                verdict("E1.1", Err(Stop::Skip("no entries".into()))),
            ],
            ..Report::default()
        };
        report.known.add("J1.1", &all).expect("a clause");
        let xml = document(&report);
        for part in [
            r#"<testsuites name="" tests="6" failures="1" errors="1" skipped="3""#,
            r#"<testsuite name="spec/client.md" tests="5" failures="1" errors="1" skipped="2">"#,
            r#"<testcase classname="T1.5" name="T1.5/upgrade" time="0.000"/>"#,
            "<failure message=\"expected a; came: &lt;b &quot;c&quot;&gt;&amp;\u{fffd}\">",
            r#"<skipped message="known failure: expected a; came: b">"#,
            r#"<skipped message="a SHOULD: expected a; came: b">"#,
            r#"<error message="no answer">"#,
            r#"<skipped message="no entries"></skipped>"#,
        ] {
            assert!(xml.contains(part), "no {part} in {xml}");
        }
    }
}
