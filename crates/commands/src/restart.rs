//! `mles restart`.

use std::process::ExitCode;
use std::time::Instant;

use clap::Parser;
use mles_server::base::terminal::say;
use mles_server::base::variables::Env;
use mles_server::operate::control::{Client, Location, Restarted};
use serde_json::json;

use crate::control::output::{counted, report};
use crate::shared::control::Common;
use crate::shared::{Arguments, Failure, control};

/// Restart the server without closing its port.
///
/// Use this command after you upgrade the program or change its settings. The server first checks
/// the program on disk with the current settings. If the check fails, the server keeps running.
/// Otherwise it replaces itself, and keeps its process ID. New connections wait meanwhile, and
/// sessions are asked to reconnect.
///
/// The exit status is 1 if the restart fails, and 2 if no server that supports it answers.
#[derive(Parser)]
#[command(name = "mles restart", verbatim_doc_comment)]
pub(super) struct Restart {
    /// Only run the check.
    #[arg(long)]
    check: bool,

    #[command(flatten)]
    common: Common,
}

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let given: Restart = control::parse(args)?;
    Ok(restart(
        &given.common.server.resolve(env)?,
        given.check,
        given.common.json,
    )?)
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
