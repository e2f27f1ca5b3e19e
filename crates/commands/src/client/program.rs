//! A running client command. Each source of events has a thread that forwards them to the main thread.

use std::cell::Cell;
use std::process::ExitCode;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use mles_client::blocking::Client;
use mles_client::internal::progress;
use mles_client::{Cause, Event, Irregularities, Options, Position, Update};
use mles_common::io::{random, thread};
use mles_sansio::client::End;
use mles_server::base::terminal::say;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::client::code;
use crate::client::options::CommandConfig;
use crate::client::task::{PublishInput, Task};

#[expect(clippy::large_enum_variant, reason = "nearly every event is an update")]
pub(crate) enum ProgramEvent {
    /// An update of the client. With `--state-file`, the position after it follows.
    Client(Update, Option<Box<Position>>),
    /// SIGINT, SIGTERM or Ctrl-C.
    Interrupted,
    /// A line that was typed, or several pasted ones.
    Typed(String),
    /// The input has ended, possibly with an error.
    InputEnded(Result<(), String>),
}

/// A client, and a queue of events from all threads.
pub(crate) struct Program {
    pub(crate) client: Client,
    sender: SyncSender<ProgramEvent>,
    receiver: Receiver<ProgramEvent>,
    /// What the user was told of.
    noted: Cell<Irregularities>,
    /// Number of messages that storage warnings have covered.
    warned: Cell<u64>,
}

/// What was noticed after the last event.
impl Drop for Program {
    fn drop(&mut self) {
        self.say_notes();
        warn(self.take_storage_warning(self.unstored()));
    }
}

impl Program {
    /// Starts the client, and forwards its events, SIGINT and SIGTERM. If the default name or that of an invitation is
    /// in use, the client takes another one.
    pub(crate) fn start(config: &CommandConfig, options: Options) -> Result<Self, String> {
        Self::start_at(config, options, None)
    }

    /// Does the same as [`start`](Self::start), but continues after a stored position if there is one.
    pub(crate) fn start_at(
        config: &CommandConfig,
        options: Options,
        position: Option<Position>,
    ) -> Result<Self, String> {
        // Of many messages, those that are too big for the server are omitted instead of ending the client.
        let is_single =
            matches!(&config.task, Task::Pub(task) if task.source != PublishInput::Lines);
        let mut options = options
            .rename_if_taken(
                config.uid.is_none() || config.uid.as_deref() == config.link.bound_name(),
            )
            .key_is_bound(config.uid.is_some() && config.uid.as_deref() == config.link.bound_name())
            .leave_out_too_big(!is_single)
            .resume(position);
        // A script that uses `pub` or `sub` may rely on 4002 to run only once.
        if matches!(config.task, Task::Talk { .. }) {
            let id = random::nonce().map_err(|error| error.to_string())?;
            options = options.device(&format!("{:x}", id >> 64));
        }
        let has_state_file = config.state_file.is_some();
        let first_run = match config.task {
            // A position inside a skipped history would make the next run print the rest of it.
            Task::Sub(wanted) if wanted.live => Some(0),
            Task::Talk { .. } | Task::Pub(_) | Task::Sub(_) => {
                config.since.is_none().then_some(u64::MAX)
            }
        };
        if let Some(last) = config.last.or(first_run.filter(|_| has_state_file)) {
            options = options.last(last);
        }
        if let Some(since) = config.since {
            options = options.since(since);
        }
        if let Some(secret) = config.link.secret.clone().transpose()? {
            options = options.secret(secret);
        }
        let client = Client::start(&config.url, options).map_err(|error| error.to_string())?;
        let (sender, receiver) = sync_channel(EVENT_QUEUE);
        let program = Self {
            client,
            sender,
            receiver,
            noted: Cell::default(),
            warned: Cell::default(),
        };
        let is_invited = config.link.key.is_some();
        // If the queue is gone, so is the program.
        program.spawn(move |client, events| {
            while let Some(mut update) = client.next_update() {
                if let Update::Status(Event::Ended {
                    why: why @ Cause::WrongKey { .. },
                    ..
                }) = &mut update
                    && is_invited
                {
                    *why = Cause::UnknownInvitation;
                }
                let position = has_state_file.then(|| client.position()).flatten();
                let _ = events.send(ProgramEvent::Client(update, position.map(Box::new)));
            }
        })?;
        // Without a handler, they end the program, too.
        if let Ok(mut signals) = Signals::new([SIGINT, SIGTERM]) {
            program.spawn(move |_, events| {
                for _ in signals.forever() {
                    let _ = events.send(ProgramEvent::Interrupted);
                }
            })?;
        }
        Ok(program)
    }

    /// Starts a thread that ends with the program.
    pub(crate) fn spawn(
        &self,
        run: impl FnOnce(&Client, &SyncSender<ProgramEvent>) + Send + 'static,
    ) -> Result<(), String> {
        let (client, sender) = (self.client.clone(), self.sender.clone());
        let spawned = thread::spawn("program", STACK, move || run(&client, &sender)).map(drop);
        spawned.map_err(|error| format!("the system has no thread: {error}"))
    }

    /// Waits for the next event; `None` after `until`.
    pub(crate) fn next(&self, until: Option<Instant>) -> Option<ProgramEvent> {
        let event = match until.map(|until| until.saturating_duration_since(Instant::now())) {
            Some(left) => self.receiver.recv_timeout(left).ok(),
            None => self.receiver.recv().ok(),
        };
        // The command's error replaces the warning.
        if let Some(ProgramEvent::Client(Update::Status(Event::Ended { end, .. }), _)) = &event
            && let End::NotStored { messages } = end
        {
            self.warned.set(*messages);
        }
        event
    }

    /// What the client has noticed on a private channel since the last call. Missing messages have an event.
    pub(crate) fn take_notes(&self) -> Vec<String> {
        let now = self.client.irregularities();
        let before = self.noted.replace(now);
        let counts = [
            (now.unreadable - before.unreadable, "could not be read"),
            (now.late - before.late, "came out of order"),
        ];
        let note = |(count, what)| match count {
            0 => None,
            1 => Some(format!("1 message {what}")),
            count => Some(format!("{count} messages {what}")),
        };
        counts.into_iter().filter_map(note).collect()
    }

    /// Prints that to stderr.
    pub(crate) fn say_notes(&self) {
        for note in self.take_notes() {
            say(&format!("mles: {note}"));
        }
    }

    /// A warning about those of the `total` unstored messages that no earlier warning has covered.
    pub(crate) fn take_storage_warning(&self, total: u64) -> Option<String> {
        let messages = match total.saturating_sub(self.warned.replace(total)) {
            0 => return None,
            1 => "1 message was".to_owned(),
            count => format!("{count} messages were"),
        };
        Some(format!("{messages} delivered, but may not be stored"))
    }

    /// Prints that warning to stderr.
    pub(crate) fn warn_not_stored(&self) {
        warn(self.take_storage_warning(self.client.not_stored()));
    }

    /// Number of delivered messages that may not be stored. After a timeout or an interruption, this includes those
    /// whose reports the client still awaits.
    fn unstored(&self) -> u64 {
        progress(&self.client, |progress| {
            progress.not_stored + progress.awaiting_storage.end - progress.awaiting_storage.start
        })
    }

    /// The end of a command that stops waiting after the server has accepted all messages.
    pub(crate) fn end_without_waiting(&self) -> End {
        let messages = self.unstored();
        self.warned.set(messages);
        match messages {
            0 => End::Done,
            _ => End::NotStored { messages },
        }
    }

    /// Whether a server with storage reports has accepted all `given` messages.
    pub(crate) fn has_delivered(&self, given: u64) -> bool {
        given > 0 && progress(&self.client, |progress| progress.awaiting_storage.end) >= given
    }

    /// Number of messages that are confirmed, or lack only a storage report.
    pub(crate) fn accepted(&self) -> u64 {
        progress(&self.client, |progress| {
            progress.confirmed.max(progress.awaiting_storage.end)
        })
    }

    /// Leaves the channel, with a timeout. Returns whether the user has interrupted the program meanwhile.
    pub(crate) fn leave(&self) -> bool {
        self.client.finish();
        let deadline = Some(Instant::now() + LEAVE_TIMEOUT);
        let mut is_interrupted = false;
        while let Some(event) = self.next(deadline)
            && !matches!(
                event,
                ProgramEvent::Client(Update::Status(Event::Ended { .. }), _)
            )
        {
            is_interrupted |= matches!(event, ProgramEvent::Interrupted);
        }
        is_interrupted
    }

    /// The exit code after an interruption, if the client was given this many messages.
    pub(crate) fn interrupted_exit(&self, given: u64) -> ExitCode {
        let what = match given.saturating_sub(self.accepted()) {
            0 if progress(&self.client, |progress| progress.rejected) > 0 => {
                say("error: the server has refused a message");
                return ExitCode::FAILURE;
            }
            0 => {
                let end = self.end_without_waiting();
                return code(end, &Cause::Ended(end));
            }
            1 => "message".to_owned(),
            messages => format!("{messages} messages"),
        };
        say(&format!("error: the last {what} may not have been sent"));
        ExitCode::from(3)
    }
}

fn warn(warning: Option<String>) {
    if let Some(warning) = warning {
        say(&format!("warning: {warning}"));
    }
}

/// Time to leave the channel after an interruption.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(2);

/// For threads that only forward events.
const STACK: usize = 128 << 10;

/// Size of the event queue.
const EVENT_QUEUE: usize = 256;
