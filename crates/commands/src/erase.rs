//! `mles erase`: deletes messages on a running server.

use std::io::{self, Write};
use std::process::ExitCode;

use mles_server::config::EraseCommand;
use mles_server::control::{Client, EraseOutcome, Matches};
use mles_server::internal::{Preview, erase_previewed, preview};

use crate::confirmation::confirm;
use crate::progress::{self, with_progress};
use crate::say;
use crate::show::one_line;

/// An error can contain text from the server, which the caller escapes.
pub(crate) fn run(command: &EraseCommand) -> Result<ExitCode, String> {
    let server = Client::find(&command.server)?;
    let Preview {
        matches: counted,
        notes,
        ..
    } = with_progress("Counting messages", |_| {
        preview(&server, &command.filter, || {
            note_wait("Waiting for the server to count the messages.")
        })
    })?;
    let socket = server.socket().display();
    if !command.is_json {
        print(&format!("Found {counted} (server: {socket})."));
    }
    notes.iter().for_each(|note| say(note));
    if !command.is_confirmed {
        let question = match counted.messages {
            0 if !command.skips_rewrite => "Rewrite the history file anyway?".to_owned(),
            _ => format!("Delete {counted} permanently?"),
        };
        confirm(&question).map_err(|why| format!("nothing was deleted, because {why}"))?;
    }
    let outcome = with_progress("Waiting for the server", |report| {
        let on_wait = || {
            note_wait(
                "Waiting for the server, which updates its history file. This can take minutes.",
            )
        };
        erase_previewed(
            &server,
            command,
            counted,
            on_wait,
            progress::is_shown().then_some(report),
        )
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

fn note_wait(line: &str) {
    if !progress::is_shown() {
        say(line);
    }
}

/// The exit code reports the deletion, so it does not depend on whether anybody reads stdout.
fn print(line: &str) {
    let _ = writeln!(io::stdout(), "{}", one_line(line));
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
