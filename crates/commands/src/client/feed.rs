//! `sub --feed`: prints the messages of many channels.

use std::io::{self, BufWriter, IsTerminal, Write};
use std::ops::ControlFlow::{Break, Continue};
use std::process::ExitCode;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::time::Instant;

use mles_client::feed::{Feed, Update};
use mles_client::{Error, Event, Message, MessageAge, Options};
use mles_common::io::thread::{SERVICE, spawn};
use mles_connection::json;
use mles_connection::json::line::Line;
use mles_server::base::terminal::say;
use mles_server::keys::patterns::{text_of, wildcard_warning};
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::client::options::CommandConfig;
use crate::client::subscribe::{reader_gone, timed_out};
use crate::client::task::{Format, Subscription};
use crate::client::{ConnectionStatus, Step, after_write, show};

/// An update of the feed, or `None` if the user ends the command.
type Input = Option<Result<Update, Error>>;

pub(crate) fn run(
    config: &CommandConfig,
    mut options: Options,
    wanted: Subscription,
) -> Result<ExitCode, String> {
    let patterns = config.feed.iter().flat_map(|list| list.patterns());
    if let Some(warning) = wildcard_warning(patterns.map(text_of)) {
        say(&format!("warning: --feed: {warning}"));
    }
    if let Some(last) = config.last.or(wanted.live.then_some(0)) {
        options = options.last(last);
    }
    if let Some(since) = config.since {
        options = options.since(since);
    }
    let feed = Feed::start(&config.url, options).map_err(|error| error.to_string())?;
    let (sender, inputs) = sync_channel(64);
    start_threads(feed, &sender).map_err(|error| format!("the system has no thread: {error}"))?;
    // An overflow means no deadline.
    let until = wanted
        .timeout
        .and_then(|time| Instant::now().checked_add(time));
    let mut printer = Printer {
        state: ConnectionStatus::new(&config.url),
        is_terminal: io::stdout().is_terminal(),
        out: BufWriter::new(io::stdout().lock()),
        wanted,
    };
    let outcome = loop {
        let left = until.map(|until| until.saturating_duration_since(Instant::now()));
        if left.is_some_and(|left| left.is_zero()) {
            break timed_out(&printer.wanted, &printer.state);
        }
        // Updates that are available are written together.
        let mut input = inputs.try_recv().ok();
        if input.is_none() {
            if let Break(outcome) = after_write(printer.out.flush()) {
                break outcome;
            }
            input = left.map_or_else(|| inputs.recv().ok(), |left| inputs.recv_timeout(left).ok());
        }
        if let Some(Break(outcome)) = input.map(|input| printer.handle(input)) {
            break outcome;
        }
    };
    after_write(printer.out.flush())
        .break_value()
        .unwrap_or(outcome)
}

/// The threads end with the program.
fn start_threads(feed: Feed, sender: &SyncSender<Input>) -> io::Result<()> {
    let [updates, closed, interrupted] = [(); 3].map(|()| sender.clone());
    spawn("program", SERVICE, move || {
        while updates.send(Some(feed.next_blocking())).is_ok() {}
    })?;
    spawn("program", SERVICE, move || {
        reader_gone();
        let _ = closed.send(None);
    })?;
    let mut signals = Signals::new([SIGINT, SIGTERM])?;
    spawn("program", SERVICE, move || {
        signals.forever().for_each(|_| _ = interrupted.send(None))
    })?;
    Ok(())
}

struct Printer<W> {
    state: ConnectionStatus,
    out: W,
    is_terminal: bool,
    /// `count` is what is left.
    wanted: Subscription,
}

impl<W: Write> Printer<W> {
    fn handle(&mut self, input: Input) -> Step {
        let update = match input {
            None => return Break(Ok(ExitCode::SUCCESS)),
            Some(Err(error)) => return Break(Err(error.to_string())),
            Some(Ok(update)) => update,
        };
        after_write(self.write(&update))?;
        self.state.was_admitted |= matches!(update, Update::Message { .. });
        let mut is_complete = false;
        if let Update::Status(event) = &update {
            self.state.tell(event);
            is_complete = self.wanted.history && matches!(event, Event::CaughtUp { .. });
        } else if let (Update::Message { .. }, Some(left)) = (&update, &mut self.wanted.count) {
            *left -= 1;
            is_complete = *left == 0;
        }
        match is_complete {
            true => Break(Ok(ExitCode::SUCCESS)),
            false => Continue(()),
        }
    }

    fn write(&mut self, update: &Update) -> io::Result<()> {
        match (update, self.wanted.format) {
            (_, Format::Json) => {
                json_line(update).map_or(Ok(()), |it| self.out.write_all(it.as_bytes()))
            }
            (Update::Message { message, .. }, Format::Raw) => {
                self.out.write_all(&message.frame.payload)
            }
            (
                Update::Message {
                    channel, message, ..
                },
                Format::Lines,
            ) => {
                let payload = &message.frame.payload;
                let label = format!("{}: ", show::one_line(channel));
                if self.is_terminal {
                    let line = label + &show::text(payload);
                    return writeln!(self.out, "{}", show::wrapped(&line, columns()));
                }
                self.out.write_all(label.as_bytes())?;
                self.out.write_all(payload)?;
                writeln!(self.out)
            }
            (Update::Deleted { .. } | Update::Status(_) | _, _) => Ok(()),
        }
    }
}

/// The current width of the terminal. A serial line reports none.
fn columns() -> usize {
    let size = rustix::termios::tcgetwinsize(io::stdout());
    size.ok()
        .map(|size| size.ws_col)
        .filter(|columns| *columns > 0)
        .unwrap_or(80)
        .into()
}

/// The line that `/mles/LIST/feed` has for an update (Z4.1).
fn json_line(update: &Update) -> Option<String> {
    let mut line = String::new();
    match update {
        Update::Message {
            channel,
            message:
                Message {
                    frame,
                    age,
                    envelope,
                    ..
                },
            cursor,
            ..
        } => {
            let mut message = Line::of_feed(channel, *cursor, envelope.as_ref()?, frame.kind);
            message.is_replay = *age != MessageAge::Live;
            line = message.compose(&frame.payload);
        }
        Update::Deleted {
            channel, ranges, ..
        } => {
            json::write_deletion(channel, ranges, &mut line);
            line.push('\n');
        }
        Update::Status(Event::Resumed { gap_possible: true }) => {
            line += mles_sansio::unstable::GAP_NOTICE
        }
        Update::Status(_) | _ => return None,
    }
    Some(line)
}
