//! `pub`: sends messages, and ends when the server has accepted them.

use std::io;
use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use mles_client::blocking::Client;
use mles_client::internal::progress;
use mles_client::{Cause, Event, Options, Update};
use mles_common::io::text::decoded;
use mles_common::io::thread::lock;
use mles_common::private::sealed_size;
use mles_sansio::client::End;
use mles_sansio::{Frame, Name};
use mles_server::base::terminal::say;

use crate::client::input::{LONGEST, read_lines};
use crate::client::messages::{MessageFormat, MessageSource, compose, prepare};
use crate::client::options::CommandConfig;
use crate::client::program::{Program, ProgramEvent};
use crate::client::task::{Publication, PublishInput};
use crate::client::{ConnectionStatus, SLOWED, code};

/// Runs `pub`.
pub(crate) fn run(
    config: &CommandConfig,
    mut options: Options,
    task: &Publication,
) -> Result<ExitCode, String> {
    let name = options.config.uid.clone();
    let form = MessageFormat::new(&name, task, config);
    // The name of the key is known only with the first connection (A12.1).
    let contains_name =
        task.names || config.filename.is_some() || matches!(task.source, PublishInput::File(_));
    let mut awaits_name = contains_name && config.uid.is_none() && options.config.key.is_some();
    let compose_as = |name: &Name, content: Option<Vec<u8>>| {
        content
            .map(|content| compose(config, task, name, content))
            .transpose()
    };
    // Steps that can fail come before the connection.
    let content = prepare(&mut options, &task.source)?;
    let mut kept_content = content.as_ref().filter(|_| awaits_name).cloned();
    let message = compose_as(&name, content)?;
    if let Some(message) = &message {
        // The server decides about the size.
        let size = sealed_size(message.payload.len()) + 2048;
        options.config.queue_bytes = options.config.queue_bytes.max(size);
    }
    // Without this limit, the jobs of a timer would pile up during a block.
    let waits_for_block = message.is_none() || options.config.patient;
    let program = Program::start(config, options.receive(false))?;
    let client = &program.client;
    let mut publish = Publish::new(&config.url, task.timeout);
    if awaits_name && message.is_some() {
        publish.input_ended(Ok(()));
    }
    let source = MessageSource::new(form, u64::from(message.is_some()));
    let source = Arc::new(Mutex::new(source));
    let start_sending = |message| {
        let feed = Arc::clone(&source);
        program.spawn(move |client, events| {
            // Before the client can end. An error means that the program ends already.
            let _ = events.send(ProgramEvent::InputEnded(send(client, &feed, message)));
            client.finish();
        })
    };
    if !awaits_name {
        start_sending(message)?;
    }
    loop {
        let event = program.next(publish.deadline());
        let (given, accepted) = (lock(&source).given, program.accepted());
        match event {
            Some(ProgramEvent::Client(Update::Status(event), _)) => {
                let mut source = lock(&source);
                if event == Event::Connected && std::mem::take(&mut awaits_name) {
                    let name = client.name();
                    source.form = MessageFormat::new(&name, task, config);
                    start_sending(compose_as(&name, kept_content.take())?)?;
                }
                source.left_out(&client.take_left_out());
                if let Event::Ended { end, why } = event {
                    return publish.ended(end, &why, source.outcome());
                }
                publish.event(&event, given, accepted);
                if publish.status.is_blocked() && !waits_for_block && !program.has_delivered(given)
                {
                    say(
                        "error: the message is not known to be accepted; to wait until the block ends, add --retry",
                    );
                    return Ok(ExitCode::from(3));
                }
            }
            Some(ProgramEvent::InputEnded(sent)) => publish.input_ended(sent),
            Some(ProgramEvent::Interrupted) => {
                program.leave();
                return Ok(program.interrupted_exit(lock(&source).given));
            }
            // After the end of the input, the error follows soon.
            Some(ProgramEvent::Client(Update::NotStored(_), _)) if publish.input.is_none() => {
                program.warn_not_stored()
            }
            Some(ProgramEvent::Client(Update::Refused { index, reason, .. }, _)) => {
                lock(&source).rejected(index, &reason)
            }
            Some(ProgramEvent::Client(Update::Slowed, _)) => say(&format!("mles: {SLOWED}")),
            Some(ProgramEvent::Typed(_) | ProgramEvent::Client(..)) => {}
            None if publish.input.is_some() && program.has_delivered(given) => {
                let mut source = lock(&source);
                source.left_out(&client.take_left_out());
                let end = program.end_without_waiting();
                return publish.ended(end, &Cause::Ended(end), source.outcome());
            }
            None => match progress(client, |progress| progress.uploaded_at)
                .filter(|at| *at > publish.since)
            {
                Some(at) => publish.since = at,
                None => return Ok(publish.gave_up(given, accepted)),
            },
        }
    }
}

fn send(
    client: &Client,
    source: &Mutex<MessageSource>,
    message: Option<Frame>,
) -> Result<(), String> {
    let send = |frame| client.send(frame).map_err(|error| error.to_string());
    match message {
        Some(message) => send(message),
        None => {
            let is_binary = lock(source).form.is_binary;
            let take = |line| {
                let message = lock(source).line(line);
                message.map_or(Ok(()), send)
            };
            match is_binary {
                true => read_lines(LONGEST, io::stdin().lock(), take),
                false => read_lines(LONGEST, decoded(io::stdin().lock()), take),
            }
        }
    }
}

/// Waits until the server has accepted all messages, or the time is over.
#[derive(Debug)]
struct Publish {
    status: ConnectionStatus,
    /// The most time without progress.
    timeout: Option<Duration>,
    /// When that began.
    since: Instant,
    /// Whether nothing is awaited: there is a connection, and more input may follow.
    is_paused: bool,
    /// Accepted messages at the last progress.
    accepted: u64,
    /// How the input has ended.
    input: Option<Result<(), String>>,
}

impl Publish {
    fn new(url: &str, timeout: Option<Duration>) -> Self {
        Self {
            status: ConnectionStatus::new(url),
            timeout,
            since: Instant::now(),
            is_paused: false,
            accepted: 0,
            input: None,
        }
    }

    /// When to give up. An overflow means never.
    fn deadline(&self) -> Option<Instant> {
        let timeout = self.timeout.filter(|_| !self.is_paused)?;
        self.since.checked_add(timeout)
    }

    /// The input has ended, possibly with an error. Earlier messages are still sent.
    fn input_ended(&mut self, input: Result<(), String>) {
        self.input = Some(input);
        (self.since, self.is_paused) = (Instant::now(), false);
    }

    fn event(&mut self, event: &Event, given: u64, accepted: u64) {
        if *event == Event::Connected {
            self.is_paused = self.input.is_none();
        }
        if matches!(event, Event::Waiting { .. }) {
            // Without progress, the time goes on: a server that accepts connections but no messages does not count.
            let has_progress = accepted > self.accepted || accepted >= given;
            if std::mem::take(&mut self.is_paused) && has_progress {
                (self.since, self.accepted) = (Instant::now(), accepted);
            }
        }
        // A gap in received messages does not matter here.
        if !matches!(event, Event::Resumed { .. }) {
            self.status.tell(event);
        }
    }

    /// The exit code at the end of the client. `outcome` says whether all lines were sent.
    fn ended(self, end: End, why: &Cause, outcome: Result<(), String>) -> Result<ExitCode, String> {
        let code = code(end, why);
        match self.input.unwrap_or(Ok(())).and(outcome) {
            // An error of the input is the cause of what follows from it.
            Err(line) if matches!(end, End::Done | End::Assumed { .. } | End::NotStored { .. }) => {
                Err(line)
            }
            Ok(()) | Err(_) => Ok(code),
        }
    }

    /// The exit code after a timeout: 1 if there was never a connection, otherwise 3, because the state of the messages
    /// is unknown.
    fn gave_up(&self, given: u64, accepted: u64) -> ExitCode {
        if let Some(Err(line)) = &self.input {
            say(&format!("error: {line}"));
        }
        let missing = given.saturating_sub(accepted);
        let (what, code) = match self.status.met {
            true => ("not known to be accepted", ExitCode::from(3)),
            false => ("not sent", ExitCode::FAILURE),
        };
        let rest = match self.input {
            Some(_) => "",
            None => ", and the rest of stdin was not read",
        };
        say(&format!(
            "error: gave up after {:?} (--timeout): {missing} of {given} messages are {what}{rest}",
            self.timeout.unwrap_or_default(),
        ));
        code
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An input error replaces only an end that says that all messages were delivered.
    #[test]
    fn a_mistake_in_the_input() {
        let ended = |end, mistake: Option<&str>| {
            let mut publish = Publish::new("wss://h", None);
            publish.input_ended(mistake.map_or(Ok(()), |line| Err(line.to_owned())));
            publish.ended(end, &Cause::Ended(end), Ok(()))
        };
        assert_eq!(ended(End::Done, None), Ok(ExitCode::SUCCESS));
        assert_eq!(ended(End::Done, Some("x")), Err("x".to_owned()));
        let unstored = End::NotStored { messages: 1 };
        assert_eq!(ended(unstored, None), Ok(ExitCode::from(4)));
        assert_eq!(ended(unstored, Some("x")), Err("x".to_owned()));
        let refused = End::Refused { code: 4001 };
        assert_eq!(ended(refused, Some("x")), Ok(ExitCode::FAILURE));
    }

    /// The time stands still during a connection, and begins again after progress.
    #[test]
    fn when_it_gives_up() {
        let connected = Event::Connected;
        let waiting = crate::client::tests::outage(Cause::Lost, 1);
        let mut never = Publish::new("wss://h", None);
        never.event(&waiting, 0, 0);
        assert_eq!(never.deadline(), None);
        let mut publish = Publish::new("wss://h", Some(Duration::from_secs(3600)));
        let first = publish.deadline();
        assert!(first.is_some());
        publish.event(&waiting, 5, 0);
        assert_eq!(publish.deadline(), first, "it runs from the start on");
        publish.event(&connected, 5, 0);
        assert_eq!(
            publish.deadline(),
            None,
            "the next line may come at any time"
        );
        publish.event(&waiting, 5, 0);
        assert_eq!(publish.deadline(), first, "a connection is no progress");
        publish.event(&connected, 5, 0);
        publish.event(&waiting, 5, 1);
        let second = publish.deadline();
        assert!(second > first);
        publish.event(&connected, 1, 1);
        publish.event(&waiting, 1, 1);
        let third = publish.deadline();
        assert!(third > second, "nothing waited");
        publish.input_ended(Ok(()));
        let last = publish.deadline();
        assert!(last > third);
        publish.event(&connected, 5, 3);
        publish.event(&waiting, 5, 3);
        assert_eq!(publish.deadline(), last, "the end is the end");
    }
}
