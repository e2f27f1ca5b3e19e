//! The report as a page that needs nothing besides itself.

use std::collections::BTreeMap;

use super::{Cause, Found, Report, Section, Status, library};
use crate::case::{Stop, Verdict};
use crate::cases::order::Goal;
use crate::clause::Level;

/// How much of its transcript a case shows that has not failed.
const PASSED_LINES: usize = 4;

const STYLE: &str = include_str!("page.css");
const SCRIPT: &str = include_str!("page.js");

/// The page. It shows what has failed, if anything has.
#[must_use]
pub fn page(report: &Report) -> String {
    let mut page = String::new();
    let subject = escape(&report.subject);
    let worst = report.verdicts.iter().map(Verdict::status).max();
    let opens = worst.filter(|worst| *worst > Status::Pass);
    page += &format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n\
         <title>Mles conformance: {subject}</title>\n<style>\n{STYLE}</style>\n\
         <h1>Mles conformance</h1>\n<p class=\"subject\">{subject}</p>\n"
    );
    for (status, line) in report.outcome() {
        let (class, line) = (status.word(), escape(&line));
        page += &format!("<p class=\"verdict {class}\">{line}</p>\n");
    }
    causes(&mut page, report);
    page.push_str("<div class=\"columns\">\n<div>");
    basics(&mut page, report);
    page.push_str("</div>\n<div>");
    sections(&mut page, report);
    page.push_str("</div></div>\n");
    page += &format!(
        "<p class=\"filter\" data-opens=\"{}\">Show \
         <button data-show=\"all\" aria-pressed=\"true\">all</button> \
         <button data-show=\"fail\">failed</button> \
         <button data-show=\"inconclusive\">unclear</button> \
         <button data-show=\"skip\">not tried</button></p>\n",
        opens.map_or("all", Status::word)
    );
    let alike = alike(report);
    for section in report.sections() {
        let id = section_id(&section);
        let title = escape(section.title);
        page += &format!("<section id=\"{id}\"><h2>{title}</h2>\n");
        for found in &section.clauses {
            clause(&mut page, report, found, &alike);
        }
        page.push_str("</section>\n");
    }
    libraries(&mut page);
    page += &format!(
        "<footer>{} {}, {:.1} s</footer>\n<script>\n{SCRIPT}</script>\n",
        env!("CARGO_PKG_NAME"),
        env!("CARGO_PKG_VERSION"),
        report.took.as_secs_f32()
    );
    page
}

/// For each case that has failed in the same way as another one, that one.
fn alike(report: &Report) -> BTreeMap<&str, &str> {
    let mut alike = BTreeMap::new();
    for status in [Status::Fail, Status::Inconclusive] {
        for cause in report.causes(status) {
            let others = cause.others.iter();
            let names = others.map(|other| (&*other.case.name, &*cause.first.case.name));
            alike.extend(names);
        }
    }
    alike
}

fn clause(page: &mut String, report: &Report, found: &Found<'_>, alike: &BTreeMap<&str, &str>) {
    let status = found.status.word();
    let statuses = Vec::from_iter(found.verdicts.iter().map(|it| it.status().word()));
    let open = if status == "fail" { " open" } else { "" };
    let id = found.clause.id;
    *page += &format!(
        "<details class=\"clause {status}\" id=\"{id}\" data-has=\"{}\"{open}>\n\
         <summary><b>{}</b> <span class=\"id\">{id}</span> <i>{}</i> {}</summary>\n",
        statuses.join(" "),
        told(found.status),
        found.clause.level,
        marked(&found.clause.text),
    );
    for verdict in found.verdicts {
        let like = alike.get(&*verdict.case.name).copied();
        one(page, report, verdict, like);
    }
    page.push_str("</details>\n");
}

/// The word for a person.
fn told(status: Status) -> &'static str {
    match status {
        Status::Pass => "pass",
        Status::Fail => "fail",
        Status::Inconclusive => "unclear",
        Status::Skip => "not tried",
    }
}

fn section_id(section: &Section<'_>) -> String {
    let number = section.title.split(' ').next().unwrap_or_default();
    let document = section.document.trim_end_matches(".md");
    format!("{document}-{}", number.trim_end_matches('.'))
}

/// What to look at first: each way to fail once, in the order in which one builds a server.
fn causes(page: &mut String, report: &Report) {
    const FIRST: usize = 10;
    let causes = report.causes(Status::Fail);
    if causes.is_empty() {
        return;
    }
    let item = |cause: &Cause<'_>| {
        let name = escape(&cause.first.case.name);
        let title = escape(&cause.first.case.title);
        let more = match cause.others.len() {
            0 => String::new(),
            count => format!(" <i>and {count} more in the same way</i>"),
        };
        format!(
            "<li><a href=\"#{name}\">{name}</a> {title} <b>({})</b>{more}\n",
            cause.first.effect()
        )
    };
    let (first, rest) = causes.split_at(FIRST.min(causes.len()));
    let [first, more] = [first, rest].map(|causes| String::from_iter(causes.iter().map(item)));
    *page += &format!(
        "<h2>What fails, in the order in which one builds a server</h2>\n<ol class=\"causes\">\n{first}</ol>\n"
    );
    if !rest.is_empty() {
        let (count, start) = (rest.len(), FIRST + 1);
        *page += &format!(
            "<details><summary>{count} more</summary><ol class=\"causes\" start=\"{start}\">\n{more}</ol></details>\n"
        );
    }
}

/// What works at all, in plain words.
fn basics(page: &mut String, report: &Report) {
    let mut items = String::new();
    for (basic, verdict) in report.basics() {
        let status = verdict.status();
        let text = match status {
            Status::Fail => basic.broken,
            Status::Pass | Status::Inconclusive | Status::Skip => basic.works,
        };
        let (class, told, id) = (status.word(), told(status), verdict.case.clause_id());
        items += &format!(
            "<li class=\"{class}\"><b>{told}</b> {} <a href=\"#{id}\">{id}</a>\n",
            escape(text)
        );
    }
    if !items.is_empty() {
        *page += &format!("<h2>Basics</h2>\n<ul class=\"basics\">\n{items}</ul>\n");
    }
}

/// A table with a line for each section, and one for each level.
fn sections(page: &mut String, report: &Report) {
    page.push_str("<h2>Sections</h2>\n<table class=\"summary\">\n<tr><th>");
    for status in Status::ALL {
        *page += &format!("<th>{}", told(status));
    }
    page.push('\n');
    let row = |page: &mut String, count: &dyn Fn(Status) -> usize| {
        for status in Status::ALL {
            *page += &match count(status) {
                0 => "<td class=\"none\">–".to_owned(),
                count => format!("<td class=\"{}\">{count}", status.word()),
            };
        }
        page.push('\n');
    };
    let all = report.sections();
    for document in all.chunk_by(|one, next| one.document == next.document) {
        *page += &format!("<tr><th colspan=\"5\">spec/{}\n", document[0].document);
        let (tried, untried): (Vec<_>, Vec<_>) =
            document.iter().partition(|section| section.is_tried());
        for section in tried {
            let (id, title) = (section_id(section), escape(section.title));
            *page += &format!("<tr><th><a href=\"#{id}\">{title}</a>");
            row(page, &|status| section.count(status));
        }
        if !untried.is_empty() {
            *page += &format!("<tr><th>{} sections not tried", untried.len());
            row(page, &|status| {
                untried.iter().map(|section| section.count(status)).sum()
            });
        }
    }
    page.push_str("<tr><th colspan=\"5\">All\n");
    for level in Level::ALL {
        *page += &format!("<tr><th>{level}");
        row(page, &|status| report.count(level, status));
    }
    page.push_str("</table>\n");
}

fn one(page: &mut String, report: &Report, verdict: &Verdict, like: Option<&str>) {
    let status = verdict.status();
    let (class, told) = (status.word(), told(status));
    let case = &verdict.case;
    let name = escape(&case.name);
    // What has failed in the same way as another case says nothing new.
    let is_known = report.known.excuses(verdict);
    let is_new = status == Status::Fail && like.is_none() && !is_known;
    let open = if is_new { " open" } else { "" };
    let known = if is_known { ", known failure" } else { "" };
    let goal = Goal::of(case).word();
    *page += &format!(
        "<details class=\"case {class}\" id=\"{name}\" data-status=\"{class}\"{open}><summary><b>{told}</b> \
         <span class=\"id\">{name}</span> {} <i>(goal: {goal}{known})</i></summary>\n",
        escape(&case.title)
    );
    match &verdict.result {
        Ok(()) => {}
        Err(Stop::Fail { expected, came }) => {
            if let Some(wrong) = &verdict.case.wrong {
                *page += &format!("<p>Likely cause: {}</p>\n", escape(wrong));
            }
            let (expected, came) = (escape(expected), escape(came));
            *page += &format!("<dl><dt>expected<dd>{expected}<dt>came<dd>{came}</dl>\n");
        }
        Err(Stop::Skip(why) | Stop::Inconclusive(why)) => {
            *page += &format!("<p>{}</p>\n", escape(why));
        }
    }
    if let Some(like) = like {
        let like = escape(like);
        *page += &format!("<p>In the same way as <a href=\"#{like}\">{like}</a>.</p>\n");
    }
    if let Some(habit) = library::habit_behind(verdict) {
        let habit = escape(&habit.text);
        *page +=
            &format!("<p><a href=\"#libraries\">Is it your WebSocket library?</a> {habit}.</p>\n");
    }
    if !verdict.transcript.is_empty() {
        page.push_str("<pre>");
        let shown = if status > Status::Pass {
            usize::MAX
        } else {
            PASSED_LINES
        };
        let hidden = verdict.transcript.len().saturating_sub(shown);
        if hidden > 0 {
            *page += &format!("… {hidden} earlier lines, which --verbose shows\n");
        }
        for line in &verdict.transcript[hidden..] {
            *page += &format!("{}\n", escape(&line.to_string()));
        }
        page.push_str("</pre>\n");
    }
    let command = escape(&report.command_for(case));
    *page += &format!("<p class=\"again\"><code>{command}</code></p></details>\n");
}

/// What is in the examples' README, which the page may be far from.
fn libraries(page: &mut String) {
    page.push_str(
        "<aside id=\"libraries\"><h2>What a stock WebSocket library does otherwise</h2>\n<ul>\n",
    );
    for habit in library::HABITS.iter() {
        *page += &format!("<li>{}\n", marked(&habit.text));
    }
    *page += &format!("</ul>\n<p>From {}.</p></aside>\n", escape(library::WHERE));
}

/// A clause's text, in which code stands between backquotes.
fn marked(text: &str) -> String {
    let part = |(number, part)| match number % 2 {
        0 => escape(part),
        _ => format!("<code>{}</code>", escape(part)),
    };
    text.split('`').enumerate().map(part).collect()
}

pub(super) fn escape(text: &str) -> String {
    let text = text.replace('&', "&amp;").replace('"', "&quot;");
    text.replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_an_implementation_sends_is_no_markup() {
        assert_eq!(escape("<b>&\""), "&lt;b&gt;&amp;&quot;");
        assert_eq!(marked("a `<b>` c"), "a <code>&lt;b&gt;</code> c");
    }
}
