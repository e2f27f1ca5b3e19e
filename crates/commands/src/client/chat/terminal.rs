//! The terminal of a chat: messages appear above the line that is being typed.

use std::io::{self, IsTerminal, Write};
use std::sync::mpsc::SyncSender;

use rustix::termios::{OptionalActions, Termios, tcgetattr, tcsetattr};
use rustyline::error::ReadlineError;
use rustyline::history::MemHistory;
use rustyline::{Config, Editor, ExternalPrinter};

use crate::client::program::ProgramEvent;

/// Reads lines.
pub(crate) type Keyboard = Editor<(), MemHistory>;

/// Prints messages.
pub(crate) struct Screen {
    printer: Option<Box<dyn ExternalPrinter + Send>>,
    /// The terminal settings to restore.
    before: Option<Termios>,
}

/// Whether both stdin and stdout are terminals.
pub(crate) fn is_wanted() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}

/// Whether to print colours (<https://no-color.org>).
pub(crate) fn has_colours() -> bool {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    set("NO_COLOR").is_none() && set("TERM").is_some_and(|term| term != "dumb")
}

/// Opens the terminal.
///
/// # Errors
/// One line: it can't be used.
pub(crate) fn open() -> Result<(Keyboard, Screen), String> {
    let failed = |error: ReadlineError| format!("can't use this terminal: {error}");
    let config = Config::builder().auto_add_history(true).build();
    let mut editor = Editor::with_history(config, MemHistory::new()).map_err(failed)?;
    let printer = editor.create_external_printer().ok();
    let screen = Screen {
        // `None` on a terminal without cursor movement.
        printer: printer.map(|it| Box::new(it) as Box<dyn ExternalPrinter + Send>),
        before: tcgetattr(io::stdin()).ok(),
    };
    Ok((editor, screen))
}

/// Reports input until it ends: by Ctrl-C, by Ctrl-D, or because the terminal was closed. It needs its own thread.
pub(crate) fn read(mut keyboard: Keyboard, prompt: &str, events: &SyncSender<ProgramEvent>) {
    loop {
        let event = match keyboard.readline(prompt) {
            Ok(line) => ProgramEvent::Typed(line),
            Err(ReadlineError::Signal(_)) => continue,
            Err(ReadlineError::Interrupted) => ProgramEvent::Interrupted,
            Err(_) => ProgramEvent::InputEnded(Ok(())),
        };
        let is_last = !matches!(event, ProgramEvent::Typed(_));
        if events.send(event).is_err() || is_last {
            return;
        }
    }
}

impl Screen {
    /// Prints a line above the input.
    pub(crate) fn print(&mut self, text: &str) {
        let line = format!("{text}\n");
        // If the terminal is closed, the keyboard reports the end.
        let _ = match &mut self.printer {
            Some(printer) => printer.print(line).is_ok(),
            None => io::stdout().write_all(line.as_bytes()).is_ok(),
        };
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        let Some(before) = &self.before else {
            return;
        };
        let changed = tcgetattr(io::stdin()).is_ok_and(|now| now.local_modes != before.local_modes);
        if changed {
            // The user is typing: removes the prompt and ends bracketed paste mode.
            let _ = tcsetattr(io::stdin(), OptionalActions::Drain, before);
            let _ = io::stdout().write_all(b"\r\x1b[K\x1b[?2004l");
            let _ = io::stdout().flush();
        }
    }
}
