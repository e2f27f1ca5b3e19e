//! `mles erase`: deletes messages on a running server.

use std::io::{self, BufRead, IsTerminal, Read, Write};
use std::process::ExitCode;

use mles_server::config::EraseCommand;
use mles_server::control::{Client, EraseOutcome, Matches};
use mles_server::internal::{Preview, preview};

use crate::say;
use crate::show::one_line;

/// An error can contain text from the server, which the caller escapes.
pub(crate) fn run(command: &EraseCommand) -> Result<ExitCode, String> {
    let server = Client::find(&command.server)?;
    let Preview {
        matches: counted,
        notes,
        ..
    } = preview(&server, &command.filter, || {
        say("Waiting for the server to count the messages.");
    })?;
    let socket = server.socket().display();
    if !command.is_json {
        print(&format!("Found {counted} (server: {socket})."));
    }
    notes.iter().for_each(|note| say(note));
    if !command.is_confirmed {
        confirm(counted)?;
    }
    let outcome = server.erase(&command.filter, counted, || {
        say("Waiting for the server, which rewrites its history file. This can take minutes.");
    })?;
    check(&outcome)?;
    let Matches {
        messages, channels, ..
    } = outcome.deleted;
    print(&match command.is_json {
        true => format!(r#"{{"messages":{messages},"channels":{channels}}}"#),
        false => format!("Deleted {}.", outcome.deleted),
    });
    Ok(ExitCode::SUCCESS)
}

/// The exit code reports the deletion, so it does not depend on whether anybody reads stdout.
fn print(line: &str) {
    let _ = writeln!(io::stdout(), "{}", one_line(line));
}

fn confirm(counted: Matches) -> Result<(), String> {
    let stdin = io::stdin().lock();
    if !stdin.is_terminal() {
        return Err(
            "nothing was deleted, because there is no terminal to ask for confirmation: add --yes"
                .to_owned(),
        );
    }
    let _ = match counted.messages {
        0 => write!(io::stderr(), "Rewrite the history file anyway? [y/N] "),
        _ => write!(io::stderr(), "Delete {counted} permanently? [y/N] "),
    };
    let mut answer = String::new();
    let read = stdin.take(ANSWER_MAX).read_line(&mut answer);
    match read.is_ok() && matches!(&*answer.trim().to_lowercase(), "y" | "yes") {
        true => Ok(()),
        false => Err("nothing was deleted, because you did not confirm".to_owned()),
    }
}

/// Fails unless the messages are gone from the disk too.
fn check(outcome: &EraseOutcome) -> Result<(), String> {
    let deleted = outcome.deleted;
    if let Some(why) = &outcome.not_stored {
        return Err(format!(
            "the server deleted {deleted} from its memory, but has not stored the deletion, so a restart can undo it: {why}"
        ));
    }
    if let Some(why) = &outcome.not_rewritten {
        return Err(format!(
            "the server deleted {deleted}, but has not rewritten its history file, so deleted text may remain in the file: {why}"
        ));
    }
    Ok(())
}

/// The bytes of an answer that are read.
const ANSWER_MAX: u64 = 4096;
