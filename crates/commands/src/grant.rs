//! `mles grant`: changes the channels of keys, and waits until the server has applied that.

use std::io::{self, Write};
use std::process::ExitCode;

use mles_server::internal::{
    GrantCommand, KeyText, is_omitted_from_links, text_of, wildcard_warning,
};
use mles_server::keys::Line;

use crate::locked_file::LockedFile;
use crate::{key_file, say, show};

pub(crate) fn run(command: &GrantCommand) -> Result<ExitCode, String> {
    let unchanged = |why| format!("'{}' is unchanged: {why}", command.file.path.display());
    let mut file = LockedFile::open(&command.file.path)?;
    let text = KeyText::new(file.content(), command.shared_key.as_ref()).map_err(unchanged)?;
    let (error, now) = (key_file::first_error(&command.file, &text), key_file::now());
    let granted = match &error {
        _ if command.removes => text.take_away(&command.grant, now),
        Some(error) => return Err(format!("{error}; nothing was granted")),
        None => text.grant(&command.grant, now),
    };
    let granted = granted.map_err(unchanged)?;
    file.write(&granted.content)?;
    let is_confirmed = key_file::confirm(&command.server, &file);
    drop(file);

    if granted.rules.is_empty() {
        say("The keys already list these channels.");
    }
    for rule in granted.rules {
        // The change is made, even if nobody reads this.
        let _ = writeln!(io::stdout(), "{}", show::one_line(&Line(rule).explain(now)));
    }
    if command.removes {
        key_file::warn_of_error(error.as_deref());
        for reason in &granted.remaining {
            say(&format!("warning: {reason}"));
        }
        return Ok(key_file::status(
            is_confirmed && granted.remaining.is_empty(),
        ));
    }
    let mut names = command.grant.channels.iter().map(text_of);
    if let Some(warning) = wildcard_warning(names.clone()) {
        say(&format!("warning: {warning}"));
    }
    if names.any(is_omitted_from_links) {
        say(
            "Only keys whose line allows a private channel can now join it. They also need the link with its secret.",
        );
    }
    Ok(ExitCode::SUCCESS)
}
