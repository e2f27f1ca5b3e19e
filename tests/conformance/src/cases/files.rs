//! Cases from files: those of `spec/vectors/cases`, and those of `--cases`.

use std::collections::HashSet;
use std::path::Path;
use std::sync::{Arc, LazyLock};

use mles_cases::{FILES, Script, Server};
use mles_common::io::file::NamedFile;

use super::order::STEPS;
use crate::case::{Case, case, dialer_case};
use crate::{clause, player};

pub(super) fn cases() -> Vec<Case> {
    static CASES: LazyLock<Vec<Case>> = LazyLock::new(|| {
        let cases = |(name, text): &(&str, &str)| {
            parse(text, to_case)
                .unwrap_or_else(|error| panic!("spec/vectors/cases/{name}: {error}"))
        };
        FILES.iter().flat_map(cases).collect()
    });
    CASES.clone()
}

/// The cases in a user's file.
///
/// # Errors
/// The first mistake, in one line with its file, case and step.
pub fn read(file: &Path) -> Result<Vec<Case>, String> {
    let bytes = NamedFile::new("--cases", file).read_whole(1 << 20, "a file of cases")?;
    let bytes = bytes
        .strip_prefix(mles_common::io::text::BYTE_ORDER_MARK)
        .unwrap_or(&bytes);
    let text = str::from_utf8(bytes).map_err(|_| "the file is not UTF-8".to_owned());
    let cases = text.and_then(|text| parse(text, checked));
    cases.map_err(|error| format!("{}: {error}", file.display()))
}

fn parse(text: &str, convert: fn(Script) -> Result<Case, String>) -> Result<Vec<Case>, String> {
    let (mut cases, mut ids) = (Vec::new(), HashSet::new());
    for script in mles_cases::read(text)? {
        let id = script.id().to_owned();
        if !ids.insert(id.clone()) {
            return Err(format!("case {id}: an earlier case has the same id"));
        }
        cases.push(convert(script).map_err(|error| format!("case {id}: {error}"))?);
    }
    match cases.is_empty() {
        true => Err("the file has no cases".into()),
        false => Ok(cases),
    }
}

fn checked(script: Script) -> Result<Case, String> {
    let case = to_case(script.clone())?;
    Ok(case.connections(connections(&script)?))
}

/// Expands the steps only if the case runs, because doing that for all cases delays the start.
fn to_case(script: Script) -> Result<Case, String> {
    let head = script.head.clone();
    let clauses: Vec<_> = head.text("clause").unwrap_or_default().split(' ').collect();
    if let Some(unknown) = clauses.iter().find(|id| clause::find(id).is_none()) {
        return Err(format!("the specification has no clause {unknown:?}"));
    }
    if !script.id().starts_with(&format!("{}/", clauses[0])) {
        return Err(format!("the id must begin with {}/", clauses[0]));
    }
    let script = Arc::new(script);
    let counted = script.clone();
    let count = LazyLock::new(move || connections(&counted).expect("a built-in case is valid"));
    let played = script.clone();
    let case = match head.members.get("lists").or(head.members.get("rules")) {
        Some(_) => dialer_case(script.id(), move |dialer| {
            player::play_dialer(dialer, &played)
        }),
        None => case(script.id(), move |test| {
            super::archive::skip_if_it_stays_joined(test, played.id())?;
            player::play(test, &played)
        }),
    };
    let mut case = case
        .title(head.text("given").unwrap_or_default())
        .lasts(move |limits| script.lasts(&player::server_with(limits)));
    case.connections = Arc::new(move || *count);
    case.wrong = head.text("wrong").map(Into::into);
    case.is_should = head.is("should");
    case.first = head.text("first").map(step_number).transpose()?;
    Ok(if head.is("alone") { case.alone() } else { case })
}

/// Checks the steps for a server with keys and for one without, and counts their connections.
fn connections(script: &Script) -> Result<usize, String> {
    let (mut most, mut can_fail) = (0, false);
    for has_keys in [false, true] {
        let server = Server {
            key: has_keys.then(|| "key".into()),
            takes_peers: has_keys,
            ..Server::default()
        };
        script.unmet(&server)?;
        let steps = script.steps(&server)?;
        most = most.max(mles_cases::connections(&steps)?);
        let mut judged = steps.iter().filter(|step| !step.options.is("setup"));
        can_fail |= judged.any(|step| !step.expect.is_empty());
    }
    match can_fail {
        true => Ok(most),
        false => Err(
            "the case cannot fail: it needs a step with \"expect\" and without \"setup\"".into(),
        ),
    }
}

fn step_number(name: &str) -> Result<usize, String> {
    let names: Vec<_> = STEPS.iter().map(|step| step.name).collect();
    let found = names.iter().position(|known| *known == name);
    found.ok_or_else(|| format!("\"first\" must be one of: {}", names.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_built_in_cases_pass_the_checks_for_a_users_file() {
        for (name, text) in FILES {
            assert_eq!(parse(text, checked).err(), None, "{name}");
        }
    }
}
