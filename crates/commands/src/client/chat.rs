//! `talk` at a terminal, with names, times and commands.

use std::collections::BTreeSet;
use std::ops::ControlFlow::{Break, Continue};
use std::path::Path;
use std::process::ExitCode;

use jiff::ZonedDateTime;
use mles_client::{Cause, Envelope, Event, Join, Message, MessageAge, Options, Update};
use mles_common::chat;
use mles_common::io::units::rough_size;
use mles_sansio::access::Rights;
use mles_sansio::alert::Fields;
use mles_sansio::client::End;
use mles_sansio::{Frame, Kind, Name};

use crate::client::held::HeldHistory;
use crate::client::missing_secret::MissingSecret;
use crate::client::options::CommandConfig;
use crate::client::program::{Program, ProgramEvent};
use crate::client::{Step, show};

mod alerts;
pub(crate) mod files;
mod terminal;

use alerts::RecentMessages;
use files::{Attachment, ReceivedFiles};
pub(crate) use terminal::is_wanted;

/// Runs `talk` at a terminal.
pub(crate) fn run(
    config: &CommandConfig,
    options: Options,
    named: bool,
) -> Result<ExitCode, String> {
    let (keyboard, mut screen) = terminal::open()?;
    let mut keyboard = Some(keyboard);
    let channel = options.config.channel.clone();
    let mut missing_secret = MissingSecret::new(config, &options);
    let program = Program::start(config, options)?;
    let client = &program.client;
    let mut chat = Chat::new(&channel, named, terminal::has_colours());
    loop {
        let program_event = program.next(None);
        let name = client.name();
        (chat.now, chat.rights) = (ZonedDateTime::now(), client.rights());
        for note in program.take_notes() {
            chat.note(&format!("{note}."));
        }
        let mut step = Continue(());
        match program_event {
            Some(ProgramEvent::Client(Update::NotStored(_), _)) => {
                if let Some(warning) = program.take_storage_warning(client.not_stored()) {
                    chat.note(&format!("{warning}."));
                }
            }
            Some(ProgramEvent::Client(Update::Refused { reason, .. }, _)) => {
                chat.note(&format!("The server has refused your message: {reason}"));
            }
            Some(ProgramEvent::Client(Update::Slowed, _)) => {
                chat.note("You have reached your send rate, so your messages arrive late.");
            }
            Some(ProgramEvent::Client(update, _)) => {
                missing_secret.check(&update)?;
                step = chat.update(update, &name);
            }
            Some(ProgramEvent::Typed(line)) => match chat.typed(&line, &name) {
                TypedCommand::Send(frame) => {
                    client.send(frame).map_err(|error| error.to_string())?
                }
                TypedCommand::Quit => client.finish(),
                TypedCommand::Nothing => {}
            },
            Some(ProgramEvent::InputEnded(_)) => client.finish(),
            Some(ProgramEvent::Interrupted) => {
                program.leave();
                drop(screen); // An error gets a line of its own.
                return Ok(program.interrupted_exit(chat.sent));
            }
            None => {}
        }
        for line in chat.lines.drain(..) {
            screen.print(&line);
        }
        if let Break(outcome) = step {
            return outcome;
        }
        if chat.joined
            && chat.rights.may_write()
            && let Some(keyboard) = keyboard.take()
        {
            let prompt = format!("{}: ", show::one_line(&name));
            program.spawn(move |_, events| terminal::read(keyboard, &prompt, events))?;
        }
    }
}

/// The result of a typed line.
#[derive(Debug, PartialEq, Eq)]
enum TypedCommand {
    /// Send this message.
    Send(Frame),
    /// Leave the channel.
    Quit,
    /// Nothing to do.
    Nothing,
}

/// The conversation on a channel.
#[derive(Default)]
struct Chat {
    channel: String,
    /// Whether messages have names.
    named: bool,
    colours: bool,
    /// The time of the current event.
    now: ZonedDateTime,
    history: HeldHistory,
    files: ReceivedFiles,
    recent: RecentMessages,
    /// The current name of the user.
    name: Name,
    /// Members that have joined and not written since.
    silent: BTreeSet<Name>,
    /// Names for `/who`, the latest last.
    met: Vec<Name>,
    joined: bool,
    rights: Rights,
    /// Number of sent messages.
    sent: u64,
    /// The current connection error.
    down: Option<Cause>,
    /// What is to be printed.
    lines: Vec<String>,
}

impl Chat {
    /// Without `named`, messages are sent and printed as they are.
    fn new(channel: &str, named: bool, colours: bool) -> Self {
        Self {
            channel: channel.to_owned(),
            named,
            colours,
            ..Self::default()
        }
    }

    /// Handles an update of the client, whose current name is `name`.
    fn update(&mut self, update: Update, name: &Name) -> Step {
        self.history.names.add(name);
        self.name.clone_from(name);
        for update in self.history.pass(update) {
            match update {
                Update::Message(message) => self.print(&message),
                Update::Joined(join) => self.print_join(&join),
                Update::Status(event) => self.handle(event, name)?,
                Update::Deleted(_) | Update::NotStored(_) | _ => {}
            }
        }
        Continue(())
    }

    fn handle(&mut self, event: Event, name: &Name) -> Step {
        match event {
            Event::Connected => {
                if self.down.take().is_some() {
                    self.note("Connected again.");
                }
            }
            Event::Waiting { why } => {
                if self.down.as_ref() != Some(&why.cause) {
                    let cause = show::one_line(&why.cause.to_string());
                    self.note(&format!("Not connected: {cause}. Trying again …"));
                    self.down = Some(why.cause);
                }
            }
            Event::Resumed { gap_possible } => {
                if gap_possible && self.joined {
                    self.note("Messages may be missing here.");
                }
            }
            Event::CaughtUp { .. } => {
                if !std::mem::replace(&mut self.joined, true) {
                    let (name, channel) = (show::one_line(name), show::one_line(&self.channel));
                    let more = match self.rights {
                        Rights::Read => "You may only read here. Ctrl-C ends the program.",
                        Rights::Write => "This key may only write: you will see no messages.",
                        Rights::ReadWrite => "/help lists the commands.",
                    };
                    self.note(&format!("You are {name} on {channel}. {more}"));
                }
            }
            Event::Ended { end, why } => {
                return Break(match end {
                    // The last messages may be unconfirmed, which does not matter at a terminal.
                    End::Done | End::Assumed { .. } => Ok(ExitCode::SUCCESS),
                    End::NotStored { .. } => Ok(crate::client::code(end, &why)),
                    End::Unproved { .. } | End::Refused { .. } | End::Unreachable => {
                        Err(why.to_string())
                    }
                });
            }
        }
        Continue(())
    }

    /// When a message was sent, with the date unless that is today. Without an envelope, only live ones have a time.
    fn time_of(&self, age: MessageAge, envelope: Option<&Envelope>) -> Option<String> {
        let time = match envelope {
            Some(envelope) => {
                show::timestamp(envelope.ts)?.to_zoned_datetime(self.now.time_zone().clone())
            }
            None if age == MessageAge::Live => self.now.clone(),
            None => return None,
        };
        let is_today = time.date() == self.now.date();
        let format = if is_today { "%H:%M" } else { "%Y-%m-%d %H:%M" };
        Some(time.strftime(format).to_string())
    }

    /// The start of a line: the time and a space, if the time is known.
    fn time_prefix(&self, age: MessageAge, envelope: Option<&Envelope>) -> String {
        let time = self.time_of(age, envelope);
        time.map_or(String::new(), |time| self.dim(&time) + " ")
    }

    fn print_join(
        &mut self,
        Join {
            name,
            age,
            envelope,
            ..
        }: &Join,
    ) {
        let live = *age == MessageAge::Live;
        if live && *name == self.name {
            return; // Another device of the user has joined.
        }
        self.meet(name);
        // Names with @ belong to programs. A reconnect is not printed either.
        if live && !name.contains('@') && self.silent.insert(name.clone()) {
            let time = self.time_prefix(*age, envelope.as_ref());
            let text = format!("{} joined", show::name(name));
            self.lines.push(format!("{time}{}", self.dim(&text)));
        }
    }

    fn print(&mut self, message: &Message) {
        let (frame, envelope) = (&message.frame, message.envelope.as_ref());
        let time = self.time_prefix(message.age, envelope);
        let (name, text) = match frame.kind {
            Kind::Text => self.text(&String::from_utf8_lossy(&frame.payload), envelope),
            Kind::Binary => self.binary(frame, envelope),
        };
        let name = match envelope.filter(|_| self.named) {
            None => name,
            Some(envelope) => Some(match (chat::sender(envelope), name) {
                // A name that came over a bridge is only a claim.
                (None, Some(name)) => format!("{name} via {}", envelope.uid).into(),
                (Some(_), _) | (None, None) => envelope.uid.clone(),
            }),
        };
        if let Some(name) = &name {
            self.silent.remove(name);
            self.meet(name);
        }
        let shown = match &name {
            Some(name) => self.coloured(name) + ": ",
            None if self.named => self.dim("?") + ": ",
            None => String::new(),
        };
        self.lines.push(format!("{time}{shown}{text}"));
    }

    /// The name in a text, and the rest as it is printed.
    fn text(&mut self, text: &str, envelope: Option<&Envelope>) -> (Option<Name>, String) {
        let (name, text) = match self.named {
            true => show::split_name(text, envelope, &self.history.names),
            false => (None, text),
        };
        let name = name.map(Name::from);
        match self.named {
            true => (name, self.message(text, envelope)),
            false => (name, alerts::printable(text)),
        }
    }

    /// The name in a binary message, and its description. The message is kept for `/save`.
    fn binary(&mut self, frame: &Frame, envelope: Option<&Envelope>) -> (Option<Name>, String) {
        let number = self.files.keep(frame);
        let file = Attachment::of(&frame.payload);
        let label = file
            .label
            .as_ref()
            .map_or(String::new(), |it| format!("{it}, "));
        let description = format!(
            "[{label}{}] /save {number}",
            rough_size(file.content.len() as u64)
        );
        let description = self.dim(&description);
        let is_unknown = file.label.is_none();
        match is_unknown
            .then(|| chat::readable_text(file.content))
            .flatten()
        {
            Some(text) => {
                let (name, text) = self.text(text.trim_end(), envelope);
                (name, format!("{text} {description}"))
            }
            None => {
                let label = file.label.as_deref().unwrap_or("a file");
                self.recent.add(envelope, label);
                let caption = file.caption.map(|it| self.alert(it) + " ");
                (
                    file.name.map(Name::from),
                    caption.unwrap_or_default() + &description,
                )
            }
        }
    }

    /// Saves a received file in the current folder.
    fn save(&mut self, number: &str) {
        let folder = std::env::current_dir().unwrap_or_else(|_| Path::new(".").into());
        let outcome = self.files.save(number, &folder);
        let note =
            outcome.map_or_else(|error| error, |path| format!("Saved as {}", path.display()));
        self.note(&show::one_line(&note));
    }

    fn meet(&mut self, name: &Name) {
        self.met.retain(|met| met != name);
        self.met.push(name.clone());
        if self.met.len() > MET_MAX {
            self.met.remove(0);
        }
    }

    /// Handles a typed line.
    fn typed(&mut self, line: &str, name: &Name) -> TypedCommand {
        let line = line.trim_end();
        let message = match line.strip_prefix('/') {
            None => line,
            Some(rest) if rest.starts_with('/') => rest,
            Some(command) => {
                let (command, argument) = command.split_once(' ').unwrap_or((command, ""));
                match command {
                    "save" => self.save(argument.trim()),
                    "react" => return self.react(argument.trim(), name),
                    "quit" | "q" | "exit" => return TypedCommand::Quit,
                    "who" => self.note(&self.who(name)),
                    "help" | "?" => self.note(HELP),
                    other => {
                        let other = show::one_line(other);
                        self.note(&format!(
                            "There is no command /{other}: /help lists them. //{other} sends it as text."
                        ));
                    }
                }
                return TypedCommand::Nothing;
            }
        };
        if message.is_empty() {
            return TypedCommand::Nothing;
        }
        // A text that happens to end like a marker must not become an alarm.
        match self.named {
            true => self.send(&Fields::default().compose(message), name),
            false => self.send(message, name),
        }
    }

    fn send(&mut self, message: &str, name: &Name) -> TypedCommand {
        self.sent += 1;
        if self.down.is_some() {
            self.note("Not sent yet: this waits for the connection.");
        }
        TypedCommand::Send(match self.named && chat::is_usable(name) {
            true => chat::compose(name, message),
            false => Frame::text(message.to_owned()),
        })
    }

    /// Prints a line that nobody has written.
    fn note(&mut self, text: &str) {
        self.lines.push(self.dim(text));
    }

    fn who(&self, own: &Name) -> String {
        let others = self.met.iter().rev().filter(|name| *name != own);
        let others: Vec<_> = others.map(|name| show::name(name)).collect();
        let own = show::one_line(own);
        match others.is_empty() {
            true => format!("You are {own}. Nobody else was here lately."),
            false => format!(
                "You are {own}. Here lately: {}. The server does not show who has left.",
                others.join(", ")
            ),
        }
    }

    fn dim(&self, text: &str) -> String {
        self.styled("2", text)
    }

    /// Each name has its colour.
    fn coloured(&self, name: &str) -> String {
        let sum: usize = name.bytes().map(usize::from).sum();
        self.styled(COLOURS[sum % COLOURS.len()], &show::name(name))
    }

    /// `style` has the parameters of an SGR escape sequence.
    fn styled(&self, style: &str, text: &str) -> String {
        match self.colours {
            true => format!("\x1b[{style}m{text}\x1b[0m"),
            false => text.to_owned(),
        }
    }
}

const HELP: &str = "\
/who        who was here lately
/save N     save file N in the current folder; without N, the latest file
/react 👍   react to the latest message of somebody else; /react alone takes that back
/quit       leave; so does Ctrl-D
//text      send a text that begins with a slash
Arrow up    what you have written before";

/// Bold red, green, yellow, blue, magenta, cyan.
const COLOURS: [&str; 6] = ["1;31", "1;32", "1;33", "1;34", "1;35", "1;36"];

/// Number of names for `/who`.
const MET_MAX: usize = 50;

#[cfg(test)]
mod tests;
