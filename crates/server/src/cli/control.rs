//! The commands for a running server, except `mles erase`. The server may have fewer privileges than the command, so
//! all text from it is escaped.

use std::process::ExitCode;
use std::time::{Duration, Instant};

use crate::config::{ControlCommand, ControlTask};
use crate::control::preview::has_label;
use crate::control::{Client, ClientFilter, Location, Restarted};
use serde_json::json;

use crate::terminal::say;

mod clock;
mod copies;
mod lists;
pub(super) mod output;
mod revoke;
mod status;

use output::{counted, describe, duration, report};

pub(crate) fn run(command: &ControlCommand) -> Result<ExitCode, String> {
    let (location, is_json) = (&command.server, command.is_json);
    let server = || Client::find(location);
    match &command.task {
        ControlTask::Status => status::run(location, is_json),
        ControlTask::Who(filter) => {
            let server = server()?;
            warn_of_unknown_label(&server, filter);
            lists::clients(server.clients(filter)?, is_json)
        }
        ControlTask::Channels => lists::channels(server()?.channels()?, is_json),
        ControlTask::Messages(filter, last) => {
            lists::messages(&server()?.messages(filter, *last)?, is_json)
        }
        ControlTask::Kick(filter, time) => kick(&server()?, filter, *time, is_json),
        ControlTask::Lift(filter) => lift(&server()?, filter, is_json),
        ControlTask::Revoke(keys) => revoke::run(keys, location, is_json),
        ControlTask::Restart => restart(location, false, is_json),
        ControlTask::CheckRestart => restart(location, true, is_json),
        ControlTask::TrustClock { is_confirmed } => {
            clock::trust(&server()?, *is_confirmed, is_json)
        }
    }
}

fn kick(
    server: &Client,
    filter: &ClientFilter,
    time: Duration,
    is_json: bool,
) -> Result<ExitCode, String> {
    let closed = server.kick(filter, time)?;
    let mut text = format!("Closed {}.", counted(closed, "session"));
    let is_unknown = closed == 0 && warn_of_unknown_label(server, filter);
    if !time.is_zero() && !is_unknown {
        text += &format!(
            " Blocked {} for {}.",
            describe(filter),
            duration(time.as_secs())
        );
    }
    if is_unknown && !time.is_zero() {
        say("The block applies only if you create such a key. To end the block, add --lift.");
    }
    if closed == 0 && !is_unknown && server.clients(filter).is_ok_and(|it| it.is_empty()) {
        say("warning: no matching client is connected; mles who lists those that are");
    }
    let object = json!({"closed": closed, "blocked_seconds": time.as_secs()});
    report(is_json, &object, &text);
    Ok(ExitCode::SUCCESS)
}

/// Returns whether the filter names a label that no key has.
fn warn_of_unknown_label(server: &Client, filter: &ClientFilter) -> bool {
    let is_unknown = filter
        .who
        .as_ref()
        .is_some_and(|who| !has_label(server, who));
    if is_unknown {
        say(
            "warning: no key has this label, so it selects nobody; to select a user by name, use --name",
        );
    }
    is_unknown
}

fn lift(server: &Client, filter: &ClientFilter, is_json: bool) -> Result<ExitCode, String> {
    let lifted = server.lift(filter)?;
    if lifted == 0 {
        return Err("no block matches; mles status lists the blocks".to_owned());
    }
    let text = format!("Ended {}.", counted(lifted, "block"));
    report(is_json, &json!({"lifted": lifted}), &text);
    Ok(ExitCode::SUCCESS)
}

fn restart(location: &Location, only_checks: bool, is_json: bool) -> Result<ExitCode, String> {
    let no_server = |why: String| {
        say(&format!("error: {why}"));
        Ok(ExitCode::from(2))
    };
    let start = Instant::now();
    // A suspended server would accept the request, and never answer it.
    let server = Client::find(location).and_then(|it| it.status().map(|_| it));
    let server = match server {
        Ok(server) => server,
        Err(why) if Client::is_unsupported(&why) => {
            return no_server(
                "the running server is too old for this command: stop it and start it again"
                    .to_owned(),
            );
        }
        Err(why) => return no_server(why),
    };
    let summary = server.restart(only_checks, || say("Waiting for the server."))?;
    let seconds = (start.elapsed().as_secs_f64() * 10.0).round() / 10.0;
    let mut object = json!(summary);
    object["restarted"] = (!only_checks).into();
    object["seconds"] = seconds.into();
    let text = match only_checks {
        true => describe_check(&summary),
        false => describe_restart(&summary, seconds),
    };
    report(is_json, &object, &text);
    Ok(ExitCode::SUCCESS)
}

fn describe_check(summary: &Restarted) -> String {
    let Restarted { from, to, .. } = summary;
    let mut text = format!("The server can restart, from version {from} to {to}.");
    if !summary.keeps_history {
        text += " It has no history file, so it would forget its history.";
    }
    if summary.blocks > 0 {
        text += &format!(" It would end {}.", counted(summary.blocks, "block"));
    }
    text
}

fn describe_restart(summary: &Restarted, seconds: f64) -> String {
    let Restarted { from, to, .. } = summary;
    let sessions = counted(summary.sessions, "session");
    let verb = if summary.sessions == 1 { "was" } else { "were" };
    let mut text = format!(
        "Restarted in {seconds:.1} s, from version {from} to {to}. {sessions} {verb} asked to reconnect."
    );
    if !summary.keeps_history {
        text += " The server had no history file, so it has forgotten its history.";
    }
    if summary.blocks > 0 {
        text += &format!(" The restart ended {}.", counted(summary.blocks, "block"));
    }
    text
}
