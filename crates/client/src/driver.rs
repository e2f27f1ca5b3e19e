//! The thread of a client. It runs the state machine, and waits for the socket and the user.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::sync::mpsc::{Receiver, sync_channel};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use mles_common::client::chat::Names;
use mles_common::client::dial::{DialError, DialFailure, wait};
use mles_common::client::link::Link;
use mles_common::client::{Action, ActivityFlag, EVENTS, Event, Machine, Output, Progress};
use mles_common::internal::WAIT_PING;
use mles_common::io::address::Address;
use mles_common::io::thread::{self, SERVICE, lock};
use mles_common::tls::client_trust::{CERTIFICATE_ERROR, TrustHints, client_config};
use mles_common::websocket::Incoming;
use mles_sansio::ConnId;
use mles_sansio::access::Denial;
use mles_sansio::client::{ClientEvent, Goodbye};
use rustix::event::{PollFd, PollFlags};

use crate::inbox::{Inbox, Item, Report};
use crate::mailbox::Mailbox;
use crate::private::{Private, Sealer};
use crate::query::{Dial, Dialed};
use crate::socket::{Socket, Target};
use crate::{Envelope, Error, Frame, Options};

/// A running client. Dropping it ends the client.
pub(crate) struct Handle {
    pub(crate) mailbox: Arc<Mailbox>,
    pub(crate) progress: Progress,
    /// If the channel is private.
    pub(crate) private: Option<Arc<Private>>,
    /// The members that have joined, for messages without a sender.
    pub(crate) names: Mutex<Names>,
}

impl Handle {
    /// Starts the client, which dials at once.
    pub(crate) fn start(url: &str, mut options: Options) -> Result<Self, Error> {
        let (rename, leave_out) = (options.rename, options.leave_out);
        let (hints, resend) = (options.hints, options.resend);
        let link = Link::parse(url);
        let sealer = Sealer::new(&link, &mut options)?;
        let private = sealer.as_ref().map(|it| Arc::clone(&it.shared));
        let (history, reports_deletions) = (options.history()?, options.deletions);
        let device = options.device_fields()?;
        let query = options.query();
        let options = options.check(&link)?;
        let inbox = Inbox::new(options.config.channel.clone(), history.position.clone());
        let target = Target {
            address: Address::parse_typed(&link.address).map_err(Error::Invalid)?,
            tls: client_config(&options.trust, hints).map_err(Error::Invalid)?,
            hints,
            max_message: options.max_message,
        };
        let mut machine = Machine::new(options.config, options.receive).map_err(Error::Invalid)?;
        machine.set_hints(hints);
        machine.set_history(history);
        if let Some(device) = device {
            machine.set_device(device);
        }
        if rename {
            machine.rename_if_taken();
        }
        if leave_out {
            machine.leave_out_too_big();
        }
        if resend {
            machine.resend_after_crash();
            machine.await_stored();
        }
        let progress = machine.progress();
        let system = |error| Error::System(format!("the system has no file descriptor: {error}"));
        let (wake_writer, wake_reader) = UnixStream::pair().map_err(system)?;
        wake_writer.set_nonblocking(true).map_err(system)?;
        wake_reader.set_nonblocking(true).map_err(system)?;
        let mailbox = Arc::new(Mailbox::new(wake_writer, inbox));
        let driver = Driver {
            heard: machine.watch_connections(),
            machine,
            sealer,
            query,
            target: Arc::new(target),
            mailbox: Arc::clone(&mailbox),
            wake_reader,
            conn: ConnId(0),
            connection: Connection::None,
            requests: VecDeque::new(),
            events: Vec::new(),
            joined: false,
            has_warned: false,
            reports_deletions,
            furthest_upload: Upload::default(),
        };
        spawn("client", move || driver.run()).map_err(Error::System)?;
        Ok(Self {
            mailbox,
            progress,
            private,
            names: Mutex::default(),
        })
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.mailbox.give_up();
    }
}

struct Driver {
    machine: Machine,
    /// If the channel is private. All messages pass it, in both directions.
    sealer: Option<Sealer>,
    /// Until a dial has asked for the name of the key.
    query: Option<Frame>,
    heard: ActivityFlag,
    target: Arc<Target>,
    mailbox: Arc<Mailbox>,
    /// Readable when the user or a dial has woken this thread.
    wake_reader: UnixStream,
    /// The latest connection.
    conn: ConnId,
    connection: Connection,
    /// Requests that the state machine has no room for yet.
    requests: VecDeque<ClientEvent>,
    /// Events for the user.
    events: Vec<Report>,
    /// Whether the server has let the client in: it has sent something, or stayed silent for long enough.
    joined: bool,
    /// Whether a certificate error has gone to stderr since the last connection.
    has_warned: bool,
    reports_deletions: bool,
    furthest_upload: Upload,
}

/// How far the client has come with sending.
#[derive(Default, PartialEq, PartialOrd)]
struct Upload {
    accepted_messages: u64,
    bytes: usize,
}

enum Connection {
    None,
    /// The result comes from a thread, because name resolution blocks.
    Dialing(Receiver<Result<Dialed, DialFailure>>),
    Open(Box<Socket>),
}

/// Wakes everybody who waits, also after a panic.
impl Drop for Driver {
    fn drop(&mut self) {
        self.mailbox.end();
    }
}

impl Driver {
    fn run(mut self) {
        loop {
            let joined = std::mem::take(&mut self.joined);
            // During a catch-up, the state machine gets its confirmations by reconnecting.
            let unconfirmed = self.machine.has_unconfirmed() && !self.machine.is_catching_up();
            let turn =
                self.mailbox
                    .exchange(&mut self.events, joined, &mut self.requests, unconfirmed);
            let Some(turn) = turn.filter(|_| !self.machine.has_ended()) else {
                return;
            };
            while self.machine.takes_messages()
                && let Some(mut request) = self.requests.pop_front()
            {
                if let (Some(sealer), ClientEvent::Send { frame }) =
                    (&mut self.sealer, &mut request)
                {
                    *frame = sealer.seal(frame);
                }
                self.handle(request);
            }
            if let Connection::Open(socket) = &mut self.connection
                && socket.write()
            {
                let conn = self.conn;
                self.handle(ClientEvent::Written { conn });
            }
            self.note_upload();
            // A dial does not wait for the user.
            let room = if self.is_dialing() { EVENTS } else { turn.room };
            let reads = room > 0 || self.machine.awaits_answer();
            let is_due = self.wait(reads, turn.until);
            // Before the timeout, which ends silent connections.
            if !reads {
                self.machine.reading_paused();
            }
            if let Err(failure) = self.continue_dial(is_due) {
                self.connection = Connection::None;
                self.machine.failed(self.conn, failure);
                self.execute();
            }
            if is_due {
                self.handle(ClientEvent::Timeout);
            }
            self.read(room);
        }
    }

    /// Repeating an upload after a lost connection is no progress, until it gets further than before.
    fn note_upload(&mut self) {
        if let Connection::Open(socket) = &self.connection
            && socket.partly_written() > 0
        {
            let upload = Upload {
                accepted_messages: self.machine.progress().accepted(),
                bytes: socket.partly_written(),
            };
            if upload > self.furthest_upload {
                self.furthest_upload = upload;
                *lock(&self.mailbox.uploaded_at) = Some(Instant::now());
            }
        }
    }

    fn is_dialing(&self) -> bool {
        match &self.connection {
            Connection::None => false,
            Connection::Dialing(_) => true,
            Connection::Open(socket) => socket.is_upgrading(),
        }
    }

    /// Waits for the socket, the user or a time, unless there is something to do already. Returns whether a timeout of
    /// the state machine is due.
    fn wait(&mut self, reads: bool, patience: Option<Instant>) -> bool {
        let timeout = self.machine.next_timeout();
        let mut until = timeout.into_iter().chain(patience).min();
        let mut events = PollFlags::empty();
        let mut socket = self.wake_reader.as_fd();
        let mut is_busy = !self.events.is_empty();
        if let Connection::Open(open) = &self.connection {
            is_busy |= reads && open.has_input();
            events = open.interest(reads && !open.has_input());
            // The end of a connection is reported even if no events are requested, which would make this loop spin.
            if !events.is_empty() {
                socket = open.stream.as_fd();
            }
        }
        if is_busy {
            until = Some(Instant::now());
        }
        let mut sockets = [
            PollFd::new(&self.wake_reader, PollFlags::IN),
            PollFd::from_borrowed_fd(socket, events),
        ];
        // It fails only without memory. Then it is repeated.
        let _ = wait(&mut sockets, until);
        let [woken, socket] = sockets.map(|socket| socket.revents());
        if !woken.is_empty() {
            let _ = (&self.wake_reader).read(&mut [0; 64]);
        }
        if let Connection::Open(open) = &mut self.connection
            && events.contains(PollFlags::IN)
            && !socket.difference(PollFlags::OUT).is_empty()
        {
            self.heard.set();
            open.read();
        }
        timeout.is_some_and(|timeout| timeout <= Instant::now())
    }

    fn continue_dial(&mut self, is_due: bool) -> Result<(), DialFailure> {
        if let Connection::Dialing(dialed) = &self.connection
            && let Ok(result) = dialed.try_recv()
        {
            let Dialed { socket, bound_name } = result?;
            self.query = None;
            if let Some(name) = bound_name {
                self.machine.set_uid(name);
            }
            self.connection = Connection::Open(socket);
        }
        if let Connection::Open(socket) = &mut self.connection
            && let Some((response, has_entries)) = socket.upgrade(&self.target)?
        {
            self.machine.server_has_entries(has_entries);
            self.machine.opened(self.conn, response.marks_live);
            self.execute();
        }
        if is_due && self.is_dialing() {
            let error = ErrorKind::TimedOut.into();
            return Err(DialError::from_tcp(&self.target.address, &error).into());
        }
        Ok(())
    }

    /// Handles what has arrived, while there is room for events.
    fn read(&mut self, room: usize) {
        let conn = self.conn;
        let how = loop {
            let Connection::Open(socket) = &mut self.connection else {
                return;
            };
            if self.events.len() >= room && !self.machine.awaits_answer() {
                return;
            }
            match socket.next() {
                Ok(None) => return,
                Ok(Some(Incoming::Message(frame))) => {
                    self.joined = true;
                    self.handle(ClientEvent::Frame { conn, frame });
                }
                Ok(Some(Incoming::Ping(payload))) => {
                    if *payload == *WAIT_PING {
                        socket.keep_waiting();
                    }
                    socket.pong(payload);
                    self.machine.pinged();
                }
                Ok(Some(Incoming::Pong)) => {
                    self.machine.ponged(conn);
                    self.execute();
                }
                Ok(Some(Incoming::Close { code })) => {
                    let code = code.unwrap_or(1005);
                    let reason = socket.reader.close_reason();
                    // D4.1
                    let is_shown = self.sealer.is_none() || Denial::is_known_reason(reason);
                    self.machine
                        .close_reason(code, if is_shown { reason } else { "" });
                    break Goodbye::Close(code);
                }
                Err(_) => break Goodbye::Lost,
            }
        };
        let connection = std::mem::replace(&mut self.connection, Connection::None);
        if let (Connection::Open(socket), Goodbye::Close(code)) = (connection, how) {
            socket.answer(if code == 1005 { 1000 } else { code });
        }
        self.handle(ClientEvent::Closed { conn, how });
    }

    fn handle(&mut self, event: ClientEvent) {
        self.machine.handle(event);
        self.execute();
    }

    fn execute(&mut self) {
        while let Some(output) = self.machine.next_output() {
            match output {
                Output::Action(action, envelope) => self.act(action, envelope),
                Output::Deleted(range) if self.reports_deletions => {
                    self.events.push(Report::Item(Item::Deleted(range)));
                }
                Output::Advanced(advance) => self.events.push(Report::Advanced(advance)),
                Output::NotStored(range) => self.events.push(Report::Item(Item::NotStored(range))),
                Output::Deleted(_) | _ => {}
            }
        }
        if self.machine.take_ping().is_some() {
            self.put(|socket| socket.ping());
        }
    }

    fn act(&mut self, action: Action, envelope: Option<Envelope>) {
        match action {
            Action::Dial(conn) => self.dial(conn),
            Action::Send(_, frame) => self.put(|socket| socket.send(&frame)),
            Action::Close(_) => self.put(|socket| socket.close(1000)),
            Action::Drop(_) => self.connection = Connection::None,
            // The socket has allowed more, for the envelope, and has truncated the rest.
            Action::Tell(Event::Received(delivery))
                if delivery.frame.payload.len() > self.target.max_message => {}
            Action::Tell(event) => {
                self.joined |= matches!(event, Event::CaughtUp { .. });
                self.warn_of_certificate(&event);
                match (&mut self.sealer, event) {
                    (Some(sealer), Event::Received(delivery)) => {
                        sealer.open(&delivery, envelope, &mut self.events);
                    }
                    (Some(_) | None, event) => self.events.push(Report::event(event, envelope)),
                }
            }
        }
    }

    /// A refused certificate needs a person, and a program may never look at the status. The commands print it themselves.
    fn warn_of_certificate(&mut self, event: &Event) {
        self.has_warned &= *event != Event::Connected;
        if let Event::Waiting { why } = event
            && why.starts_with(CERTIFICATE_ERROR)
            && self.target.hints == TrustHints::LIBRARY
            && !std::mem::replace(&mut self.has_warned, true)
        {
            let _ = writeln!(io::stderr(), "mles: {why}"); // The event reports it, too.
        }
    }

    fn put(&mut self, put: impl FnOnce(&mut Socket)) {
        if let Connection::Open(socket) = &mut self.connection {
            put(socket);
        }
    }

    fn dial(&mut self, conn: ConnId) {
        self.conn = conn;
        // The state machine has just set this timeout for the dial.
        let deadline = self.machine.next_timeout().unwrap_or_else(Instant::now);
        let (result, dialed) = sync_channel(1);
        let (target, mailbox) = (Arc::clone(&self.target), Arc::clone(&self.mailbox));
        let query = self.query.clone();
        let spawned = spawn("dial", move || {
            let dial = Dial {
                target: &target,
                deadline,
                is_cancelled: &|| mailbox.is_over(),
            };
            // An error means that the client has ended.
            let _ = result.send(dial.run(query.as_ref()));
            mailbox.wake_up();
        });
        self.connection = match spawned {
            Ok(()) => Connection::Dialing(dialed),
            Err(text) => {
                self.machine.failed(conn, DialError::temporary(text));
                Connection::None
            }
        };
    }
}

/// Starts a thread that is never joined.
pub(crate) fn spawn(name: &str, run: impl FnOnce() + Send + 'static) -> Result<(), String> {
    let spawned = thread::spawn(name, SERVICE, run).map(drop);
    spawned.map_err(|error| format!("the system has no thread: {error}"))
}
