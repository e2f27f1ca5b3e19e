//! `sub`: prints messages.

use std::io::{self, BufWriter, IsTerminal, Write};
use std::ops::ControlFlow::{self, Break, Continue};
use std::process::ExitCode;
use std::time::Instant;

use mles_client::{Envelope, Event, Join, Message, MessageAge, Name, Options, Position, Update};
use mles_sansio::access::Denial;
use mles_server::base::terminal::say;
use rustix::event::{PollFd, PollFlags, poll};

use crate::client::held::HeldHistory;
use crate::client::options::CommandConfig;
use crate::client::program::{Program, ProgramEvent};
use crate::client::state_file::StateFile;
use crate::client::task::{Format, Subscription};
use crate::client::{ConnectionStatus, Step, after_write, code, show};

/// Runs `sub`.
pub(crate) fn run(
    config: &CommandConfig,
    mut options: Options,
    wanted: Subscription,
) -> Result<ExitCode, String> {
    if config.channel.ends_with('*') {
        say("mles: the * is part of the channel's name. To read several channels, use --feed.");
    }
    // Avoids duplicates after a reconnect, also on servers with a long history.
    options.config.remember = REMEMBER;
    let state_file = config.state_file.as_ref();
    let state_file = state_file
        .map(|file| StateFile::open(file, &config.channel))
        .transpose()?;
    // An overflow means no deadline.
    let until = wanted
        .timeout
        .and_then(|time| Instant::now().checked_add(time));
    let terminal = io::stdout().is_terminal();
    let mut sub = Subscribe::new(&config.url, io::stdout().lock(), terminal, wanted);
    sub.needs_entries = config.since.is_some();
    if let Some(state_file) = state_file {
        sub.use_state_file(state_file);
    }
    // An archive can supply messages without a pause for hours.
    let reads_archive = sub.needs_entries || config.last.is_some();

    let mut program = join(config, options.clone(), sub.position())?;
    let outcome = loop {
        if reads_archive && until.is_some_and(|until| until <= Instant::now()) {
            break sub.timed_out();
        }
        if let Break(outcome) = sub.step(&program, until) {
            break outcome;
        }
        if sub.rejoin == Rejoin::Due {
            sub.rejoin = Rejoin::Started(program.client.name());
            let is_interrupted = program.leave();
            let first = match join(config, options.clone(), sub.position()) {
                Ok(second) => std::mem::replace(&mut program, second),
                Err(line) => return sub.save().and(Err(line)),
            };
            // Until the second program has started, only the first one gets signals.
            if is_interrupted
                || matches!(
                    first.next(Some(Instant::now())),
                    Some(ProgramEvent::Interrupted)
                )
            {
                break Ok(ExitCode::SUCCESS);
            }
        }
    };

    let fails = outcome == Ok(ExitCode::SUCCESS)
        && sub.is_incomplete
        && sub.state_file.as_mut().is_some_and(StateFile::note_gap);
    let saved = sub.save();
    // Flushes the output.
    drop(sub);
    program.leave();
    saved?;
    if fails {
        say(INCOMPLETE);
        return Ok(ExitCode::from(3));
    }
    outcome
}

fn join(
    config: &CommandConfig,
    options: Options,
    position: Option<&Position>,
) -> Result<Program, String> {
    let program = Program::start_at(config, options, position.cloned())?;
    program.spawn(|_, events| {
        reader_gone();
        let _ = events.send(ProgramEvent::Interrupted);
    })?;
    Ok(program)
}

/// Waits until stdout is closed, so that `| head -1` ends the program on an idle channel, too.
pub(crate) fn reader_gone() {
    let stdout = io::stdout();
    let mut output = [PollFd::new(&stdout, PollFlags::empty())];
    // Without event flags, it reports only errors.
    while !matches!(poll(&mut output, None), Ok(1..)) {}
}

/// Prints messages up to the requested number.
#[derive(Debug)]
struct Subscribe<W: Write> {
    state: ConnectionStatus,
    out: BufWriter<W>,
    terminal: bool,
    /// `count` is what is left.
    wanted: Subscription,
    /// If names are printed separately.
    history: Option<HeldHistory>,
    /// Whether the first replay is complete.
    has_history: bool,
    /// Whether this run or an earlier one with the same state file has had a complete replay.
    is_past_first_history: bool,
    /// Whether the options require the times or ids of messages.
    needs_entries: bool,
    state_file: Option<StateFile>,
    /// Whether a run with `--state-file` has left out a stale message, or has passed a gap with `--history`.
    is_incomplete: bool,
    rejoin: Rejoin,
}

/// A position needs an id of the server's current run. Otherwise the next run could miss a restart of the server, or
/// would hear of the same gap again. On an idle channel, the only such id is that of the command's own announcement,
/// which the server replays only at the next join (W1.4). The command then joins a second time.
#[derive(Debug, PartialEq)]
enum Rejoin {
    Undecided,
    Due,
    /// The second history is not complete yet. It contains the announcement of this name.
    Started(Name),
    Done,
}

impl<W: Write> Subscribe<W> {
    /// Prints to `out`; `terminal` tells whether that is one.
    fn new(url: &str, out: W, terminal: bool, wanted: Subscription) -> Self {
        Self {
            state: ConnectionStatus::new(url),
            out: BufWriter::new(out),
            terminal,
            wanted,
            history: wanted.names.then(HeldHistory::default),
            has_history: false,
            is_past_first_history: false,
            needs_entries: false,
            state_file: None,
            is_incomplete: false,
            rejoin: Rejoin::Undecided,
        }
    }

    fn use_state_file(&mut self, state_file: StateFile) {
        self.is_past_first_history = state_file.position().is_some();
        (self.needs_entries, self.state_file) = (true, Some(state_file));
    }

    fn position(&self) -> Option<&Position> {
        self.state_file.as_ref()?.position()
    }

    fn save(&mut self) -> Result<(), String> {
        self.state_file.as_mut().map_or(Ok(()), StateFile::save)
    }

    /// Waits for an event and handles it. Events that are available are written together.
    fn step(&mut self, program: &Program, until: Option<Instant>) -> Step {
        let save_due = self.save_if_due()?;
        let mut program_event = program.next(Some(Instant::now()));
        if program_event.is_none() {
            self.flush()?;
            program.say_notes();
            program_event = program.next(until.into_iter().chain(save_due).min());
        }
        match program_event {
            Some(ProgramEvent::Client(Update::Status(Event::CaughtUp { .. }), _))
                if !program.client.rights().may_read() =>
            {
                Break(Err(Denial::WriteOnly.reason().to_owned()))
            }
            Some(ProgramEvent::Client(update, None)) => self.update(update),
            Some(ProgramEvent::Client(update, Some(position))) => self.update_at(update, *position),
            Some(ProgramEvent::Interrupted) => Break(Ok(ExitCode::SUCCESS)),
            Some(ProgramEvent::InputEnded(_) | ProgramEvent::Typed(_)) => Continue(()),
            None if save_due.is_some() => Continue(()),
            None => Break(self.timed_out()),
        }
    }

    /// Saves the state file if that is due. Otherwise returns when it will be.
    fn save_if_due(&mut self) -> ControlFlow<Result<ExitCode, String>, Option<Instant>> {
        let Some(file) = &mut self.state_file else {
            return Continue(None);
        };
        if file.due().is_some_and(|due| due <= Instant::now())
            && let Err(line) = file.save()
        {
            return Break(Err(line));
        }
        Continue(file.due())
    }

    /// Handles an update, and records the position after it if its output is completely written. The history is not
    /// held back, because a server with entries names the senders.
    fn update_at(&mut self, update: Update, position: Position) -> Step {
        if let (Some(history), Update::Joined(join)) = (&mut self.history, &update) {
            history.names.add(&join.name);
        }
        let is_caught_up = matches!(update, Update::Status(Event::CaughtUp { .. }));
        if !self.is_echo(&update) {
            self.handle(update)?;
        }
        self.flush()?;

        if is_caught_up {
            let needs_id = self.is_incomplete || !position.has_id();
            self.rejoin = match self.rejoin {
                Rejoin::Undecided if needs_id => Rejoin::Due,
                Rejoin::Undecided | Rejoin::Due | Rejoin::Started(_) | Rejoin::Done => Rejoin::Done,
            };
            self.has_history = self.rejoin == Rejoin::Done;
        }
        if let Some(file) = &mut self.state_file {
            file.record(position);
        }
        self.end_if_complete()
    }

    /// Whether an update is only an effect of the second join: the own announcement, or the same gap again.
    fn is_echo(&self, update: &Update) -> bool {
        let Rejoin::Started(name) = &self.rejoin else {
            return false;
        };
        let is_own = matches!(update, Update::Joined(join) if join.name == *name);
        is_own || self.is_incomplete && matches!(update, Update::Status(Event::Resumed { .. }))
    }

    fn update(&mut self, update: Update) -> Step {
        let updates = match &mut self.history {
            Some(history) => history.pass(update),
            None => vec![update],
        };
        self.handle_all(updates)
    }

    fn handle_all(&mut self, updates: Vec<Update>) -> Step {
        updates.into_iter().try_for_each(|update| {
            self.handle(update)?;
            self.end_if_complete()
        })
    }

    /// Ends the command when `--count` or `--history` is satisfied.
    fn end_if_complete(&mut self) -> Step {
        if self.wanted.count == Some(0) || self.wanted.history && self.has_history {
            self.flush()?;
            return Break(Ok(ExitCode::SUCCESS));
        }
        Continue(())
    }

    fn handle(&mut self, update: Update) -> Step {
        // Any entry proves admission, even if the replay lasts longer than `--timeout`.
        self.state.was_admitted |= matches!(update, Update::Message(_) | Update::Joined(_));
        match update {
            Update::Message(message) => self.received(&message),
            Update::Joined(join) => self.joined(&join),
            Update::Status(event) => self.handle_event(event),
            Update::Deleted(_) | Update::NotStored(_) | _ => Continue(()),
        }
    }

    fn handle_event(&mut self, event: Event) -> Step {
        match event {
            Event::Ended { end, why } => return Break(Ok(code(end, &why))),
            Event::CaughtUp { .. } => {
                self.has_history = true;
                self.is_past_first_history = true;
            }
            Event::Resumed { gap_possible } => {
                self.is_incomplete |=
                    gap_possible && self.wanted.history && self.state_file.is_some();
            }
            Event::Connected | Event::Waiting { .. } => {}
        }
        self.state.tell(&event);
        Continue(())
    }

    fn received(&mut self, message: &Message) -> Step {
        self.check_envelope(message.envelope.as_ref())?;
        if self.is_wanted(message.age) {
            after_write(self.write(message))?;
            if let Some(left) = &mut self.wanted.count {
                *left -= 1;
            }
        }
        Continue(())
    }

    fn joined(&mut self, join: &Join) -> Step {
        self.check_envelope(join.envelope.as_ref())?;
        if self.wanted.format == Format::Json && (!self.wanted.live || join.age.is_new()) {
            after_write(self.out.write_all(show::json_of_join(join).as_bytes()))?;
        }
        Continue(())
    }

    fn check_envelope(&self, envelope: Option<&Envelope>) -> Step {
        if self.needs_entries && envelope.is_none_or(|envelope| envelope.id.number == 0) {
            return Break(Err(NO_ENTRIES.to_owned()));
        }
        Continue(())
    }

    fn is_wanted(&mut self, age: MessageAge) -> bool {
        let is_wanted = !self.wanted.live || age.is_new();
        // After the first history, only a stale message on a private channel is not new (D4.5).
        if !is_wanted && self.is_past_first_history {
            say(STALE);
            self.is_incomplete |= self.state_file.is_some();
        }
        is_wanted
    }

    fn write(&mut self, message: &Message) -> io::Result<()> {
        let (out, payload) = (&mut self.out, &message.frame.payload);
        match self.wanted.format {
            Format::Raw => out.write_all(payload),
            Format::Json => {
                let names = self.history.as_ref().map(|history| &history.names);
                out.write_all(show::json(message, names).as_bytes())
            }
            Format::Lines if self.terminal => writeln!(out, "{}", show::text(payload)),
            Format::Lines => {
                out.write_all(payload)?;
                out.write_all(b"\n")
            }
        }
    }

    /// Prints what has arrived, and returns the exit code after `--timeout`.
    fn timed_out(&mut self) -> Result<ExitCode, String> {
        let held = self.history.as_mut().map(HeldHistory::release);
        if let Break(outcome) = self.handle_all(held.unwrap_or_default()) {
            return outcome;
        }
        if let Break(outcome) = self.flush() {
            return outcome;
        }
        timed_out(&self.wanted, &self.state)
    }

    /// Writes buffered output.
    fn flush(&mut self) -> Step {
        after_write(self.out.flush())
    }
}

/// The exit code after `--timeout`. The `count` of `wanted` is what is left.
///
/// # Errors
/// One line: what was awaited has not come.
pub(crate) fn timed_out(
    wanted: &Subscription,
    state: &ConnectionStatus,
) -> Result<ExitCode, String> {
    match wanted.count {
        _ if !state.met => Err("no connection within --timeout".to_owned()),
        _ if !state.was_admitted => {
            Err("the server did not admit the client within --timeout".to_owned())
        }
        _ if wanted.history => Err("the history did not end within --timeout".to_owned()),
        Some(left) => Err(format!(
            "{left} of the --count messages did not come within --timeout"
        )),
        None => Ok(ExitCode::SUCCESS),
    }
}

/// Messages that are compared after a reconnect.
const REMEMBER: usize = 8192;

const NO_ENTRIES: &str = "this server does not tell the times and ids of messages (entries): leave out --since and \
    --state-file";

const INCOMPLETE: &str =
    "error: messages may be missing from the output; the next run continues after the gap";

const STALE: &str = "mles: --live has left out a message that is out of order, or more than five minutes off: check the \
    clocks of this machine and of the sender, or collect older messages without --live";

#[cfg(test)]
mod tests;
