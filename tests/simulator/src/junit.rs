//! The results as JUnit XML, which CI systems display.

use std::time::Duration;

pub(crate) struct Test {
    pub(crate) name: String,
    pub(crate) took: Duration,
    /// The violated property, and its explanation.
    pub(crate) failure: Option<(&'static str, String)>,
    /// The properties whose violations are known failures.
    pub(crate) known: Vec<&'static str>,
}

/// A test is a failure exactly if it affects the exit status. A known failure appears as skipped.
pub(crate) fn document(tests: &[Test]) -> String {
    let failures = tests.iter().filter(|test| test.failure.is_some()).count();
    let skipped = tests
        .iter()
        .filter(|test| test.failure.is_none() && !test.known.is_empty())
        .count();
    let attributes = format!(
        r#"name="mles-simulator" tests="{}" failures="{failures}" errors="0" skipped="{skipped}""#,
        tests.len()
    );
    let cases = String::from_iter(tests.iter().map(case));
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <testsuites {attributes}>\n  <testsuite {attributes}>\n{cases}  </testsuite>\n</testsuites>\n"
    )
}

fn case(test: &Test) -> String {
    let result = match &test.failure {
        Some((property, details)) => format!(
            r#"<failure message="{}">{}</failure>"#,
            escape(property),
            escape(details)
        ),
        None if test.known.is_empty() => String::new(),
        None => format!(
            r#"<skipped message="known failure: {}"/>"#,
            escape(&test.known.join("; "))
        ),
    };
    format!(
        "    <testcase classname=\"simulator\" name=\"{}\" time=\"{:.3}\">{result}</testcase>\n",
        test.name,
        test.took.as_secs_f32()
    )
}

/// XML 1.0 cannot contain most control characters at all.
fn escape(text: &str) -> String {
    let is_forbidden = |letter: char| {
        letter.is_control() && letter != '\n' || matches!(letter, '\u{fffe}' | '\u{ffff}')
    };
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
        .replace(is_forbidden, "\u{fffd}")
}
