//! `talk` without a terminal.

use std::io::{self, IsTerminal, Write};
use std::ops::ControlFlow::{Break, Continue};
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use mles_client::blocking::Client;
use mles_client::{Event, Join, Message, MessageAge, Options, Update};
use mles_common::io::text::{check_line, decoded};
use mles_sansio::Kind;
use mles_sansio::access::Denial;
use mles_sansio::client::End;
use mles_server::base::terminal::say;

use crate::client::input::{LONGEST, read_lines};
use crate::client::missing_secret::MissingSecret;
use crate::client::options::CommandConfig;
use crate::client::program::{Program, ProgramEvent};
use crate::client::{ConnectionStatus, Step, after_write, code, show};

/// Runs `talk` without a terminal.
pub(crate) fn run(config: &CommandConfig, options: Options) -> Result<ExitCode, String> {
    let terminal = io::stdout().is_terminal();
    let mut talk = Talk::new(&config.url, io::stdout(), terminal);
    let channel = options.config.channel.clone();
    let mut missing_secret = MissingSecret::new(config, &options);
    let program = Program::start(config, options)?;
    let given = Arc::new(AtomicU64::new(0));
    let mut unstarted = Some(Arc::clone(&given));
    loop {
        if let Some(counter) = unstarted.take_if(|_| !missing_secret.is_possible) {
            program.spawn(move |client, events| {
                let _ = events.send(ProgramEvent::InputEnded(send(client, &counter)));
                client.finish();
            })?;
        }
        match program.next(None) {
            Some(ProgramEvent::Client(Update::Slowed, _)) => {
                say(&format!("mles: {}", super::SLOWED))
            }
            Some(ProgramEvent::Client(Update::Refused { reason, .. }, _)) => {
                say(&format!("mles: the server has refused a message: {reason}"))
            }
            Some(ProgramEvent::Client(Update::NotStored(_), _)) => program.warn_not_stored(),
            Some(ProgramEvent::Client(update, _)) => {
                missing_secret.check(&update)?;
                program.say_notes();
                if update == Update::Status(Event::Connected) && !talk.state.met {
                    let (url, name) = (&talk.state.url, program.client.name());
                    talk.state.greeting =
                        Some(format!("mles: connected to {url}, {name} on {channel}"));
                }
                if matches!(update, Update::Status(Event::CaughtUp { .. }))
                    && !program.client.rights().may_read()
                {
                    say(&format!("mles: {}", Denial::WriteOnly.reason()));
                }
                if let Break(outcome) = talk.update(update) {
                    return outcome;
                }
            }
            Some(ProgramEvent::InputEnded(sent)) => talk.is_incomplete = sent.is_err(),
            Some(ProgramEvent::Interrupted) => {
                program.leave();
                return Ok(program.interrupted_exit(given.load(Ordering::Relaxed)));
            }
            Some(ProgramEvent::Typed(_)) | None => {}
        }
    }
}

/// Sends the lines of stdin, and counts those that the client takes.
///
/// # Errors
/// A line was not sent, or stdin could not be read. At a terminal, the person sees that, so it is no error.
fn send(client: &Client, given: &AtomicU64) -> Result<(), String> {
    let is_typed = io::stdin().is_terminal();
    let mut outcome = Ok(());
    let read = read_lines(LONGEST, decoded(io::stdin().lock()), |line| {
        let text = text(line);
        // An empty line at a terminal is not a message.
        if is_typed && text.as_deref() == Ok("") {
            return Ok(());
        }
        match text.and_then(|text| client.send(text).map_err(|error| error.to_string())) {
            Ok(()) => _ = given.fetch_add(1, Ordering::Relaxed),
            Err(why) => {
                say(&format!("mles: not sent: {why}"));
                outcome = if is_typed { Ok(()) } else { Err(why) };
            }
        }
        Ok(())
    });
    // A terminal reports a hang-up as an error, which only ends the input.
    if let Err(why) = read
        && !is_typed
    {
        say(&format!("error: {why}"));
        return Err(why);
    }
    outcome
}

/// The message of a line; `None` is one that is too long.
fn text(line: Option<Vec<u8>>) -> Result<String, String> {
    let line = line.ok_or("the line is too long for a message")?;
    let text = String::from_utf8(line).map_err(|_| "the line is not UTF-8")?;
    check_line(&text)?;
    Ok(text)
}

/// Prints messages until the client has ended.
#[derive(Debug)]
struct Talk<W> {
    state: ConnectionStatus,
    out: W,
    terminal: bool,
    /// Whether history was printed.
    history: bool,
    /// Whether a line was not sent.
    is_incomplete: bool,
}

impl<W: Write> Talk<W> {
    /// Prints to `out`; `terminal` tells whether that is one.
    fn new(url: &str, out: W, terminal: bool) -> Self {
        Self {
            state: ConnectionStatus::new(url),
            out,
            terminal,
            history: false,
            is_incomplete: false,
        }
    }

    fn update(&mut self, update: Update) -> Step {
        let (age, written) = match update {
            Update::Message(message) => (message.age, self.print(&message)),
            Update::Joined(join) => (join.age, self.print_join(&join)),
            Update::Status(event) => return self.event(event),
            Update::Deleted(_) | Update::NotStored(_) | _ => return Continue(()),
        };
        self.history |= age != MessageAge::Live;
        after_write(written.and_then(|()| self.out.flush()))
    }

    fn event(&mut self, event: Event) -> Step {
        match event {
            Event::Ended { end, why } => {
                let code = code(end, &why);
                let says_delivered = matches!(end, End::Done | End::NotStored { .. });
                return Break(Ok(match says_delivered && self.is_incomplete {
                    true => ExitCode::FAILURE,
                    false => code,
                }));
            }
            Event::CaughtUp { .. } => {
                if std::mem::take(&mut self.history) && self.terminal {
                    say("mles: end of the history");
                }
            }
            Event::Connected | Event::Waiting { .. } | Event::Resumed { .. } => {}
        }
        self.state.tell(&event);
        Continue(())
    }

    /// On a terminal, a mark shows the age: `~` for the history, and `<` for a live message.
    fn print(&mut self, message: &Message) -> io::Result<()> {
        let (out, payload) = (&mut self.out, &message.frame.payload);
        let mark = if message.age == MessageAge::Live {
            '<'
        } else {
            '~'
        };
        match message.frame.kind {
            _ if !self.terminal => {
                out.write_all(payload)?;
                out.write_all(b"\n")
            }
            Kind::Binary => writeln!(out, "{mark} ({} bytes)", payload.len()),
            Kind::Text => {
                let text = show::escape_controls(&String::from_utf8_lossy(payload));
                writeln!(out, "{mark} {}", show::indented(&text))
            }
        }
    }

    fn print_join(&mut self, join: &Join) -> io::Result<()> {
        if !self.terminal {
            return Ok(());
        }
        let note = if join.age == MessageAge::Live {
            ""
        } else {
            " (history)"
        };
        writeln!(self.out, "* {} has joined{note}", show::name(&join.name))
    }
}

#[cfg(test)]
mod tests {
    use mles_sansio::Frame;

    use super::*;

    #[test]
    fn lines_that_are_no_messages() {
        let text = |line: &[u8]| text(Some(line.to_vec()));
        assert_eq!(text(b"a"), Ok("a".to_owned()));
        assert!(text(b"a\0").unwrap_err().contains("NUL"));
        assert!(text(b"\xff").is_err());
    }

    /// A line that was not sent replaces only a success.
    #[test]
    fn exit_codes() {
        let mut talk = Talk::new("wss://h", io::sink(), false);
        let mut ended = |end, is_incomplete| {
            talk.is_incomplete = is_incomplete;
            let why = mles_client::Cause::Ended(end);
            talk.event(Event::Ended { end, why })
        };
        assert_eq!(ended(End::Done, false), Break(Ok(ExitCode::SUCCESS)));
        assert_eq!(ended(End::Done, true), Break(Ok(ExitCode::FAILURE)));
        let unproved = End::Unproved { messages: 1 };
        assert_eq!(ended(unproved, true), Break(Ok(ExitCode::from(3))));
    }

    #[test]
    fn terminal_output_marks_history() {
        for (terminal, expected) in [
            (true, "* v has joined (history)\n~ a\n  b\n< (1 bytes)\n"),
            (false, "a\nb\n\u{1}\n"),
        ] {
            let mut out = Vec::new();
            let mut talk = Talk::new("wss://h", &mut out, terminal);
            for (frame, age, joined) in [
                (Frame::text("{}"), MessageAge::History, Some("v".into())),
                (Frame::text("a\nb"), MessageAge::History, None),
                (Frame::binary(&b"\x01"[..]), MessageAge::Live, None),
            ] {
                let ended = talk.update(mles_client::internal::received(frame, joined, None, age));
                assert_eq!(ended, Continue(()));
            }
            assert_eq!(String::from_utf8(out).unwrap(), expected);
        }
    }
}
