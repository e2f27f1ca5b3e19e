//! The thread of a client. It runs the state machine, and waits for the socket and the user.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::Instant;

use mles_common::dial::{DialError, DialFailure, wait};
use mles_common::io::thread::{self, SERVICE, lock};
use mles_common::tls::client_trust::TrustHints;
use mles_common::websocket::Incoming;
use mles_common::websocket::WAIT_PING;
use mles_sansio::ConnId;
use mles_sansio::client::{ClientInput, ClientOutput, Goodbye, ServerFeatures};
use rustix::event::{PollFd, PollFlags};

use crate::inbox::Report;
use crate::machine::Machine;
use crate::mailbox::{EVENTS, Mailbox};
use crate::query::{Dial, Dialed};
use crate::socket::{Socket, Target};
use crate::{Cause, Event, Frame, Update};

pub(crate) struct Driver {
    machine: Machine,
    /// Until a dial has asked for the name of the key.
    query: Option<Frame>,
    target: Arc<Target>,
    mailbox: Arc<Mailbox>,
    /// Readable when the user or a dial has woken this thread.
    wake_reader: UnixStream,
    /// The latest connection.
    conn: ConnId,
    connection: Connection,
    /// Requests that the state machine has no room for yet.
    requests: VecDeque<ClientInput>,
    /// Whether the server has let the client in: it has sent something, or stayed silent for long enough.
    joined: bool,
    /// Whether a certificate error has gone to stderr since the last connection.
    has_warned: bool,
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
    pub(crate) fn new(
        machine: Machine,
        target: Target,
        query: Option<Frame>,
        mailbox: Arc<Mailbox>,
        wake_reader: UnixStream,
    ) -> Self {
        Self {
            machine,
            query,
            target: Arc::new(target),
            mailbox,
            wake_reader,
            conn: ConnId(0),
            connection: Connection::None,
            requests: VecDeque::new(),
            joined: false,
            has_warned: false,
            furthest_upload: Upload::default(),
        }
    }

    pub(crate) fn run(mut self) {
        loop {
            self.note_events();
            let joined = std::mem::take(&mut self.joined);
            // During a catch-up, the state machine gets its confirmations by reconnecting.
            let unconfirmed =
                self.machine.has_unconfirmed() && !self.machine.client.is_catching_up();
            let turn = self.mailbox.exchange(
                &mut self.machine.for_user,
                joined,
                &mut self.requests,
                unconfirmed,
            );
            let Some(turn) = turn.filter(|_| !self.machine.has_ended) else {
                return;
            };
            while self.machine.takes_messages()
                && let Some(request) = self.requests.pop_front()
            {
                self.machine.request(request);
                self.execute();
            }
            if let Connection::Open(socket) = &mut self.connection
                && socket.write()
            {
                let conn = self.conn;
                self.handle(ClientInput::Written { conn });
            }
            self.note_upload();
            // A dial does not wait for the user.
            let room = if self.is_dialing() { EVENTS } else { turn.room };
            let reads = room > 0 || self.machine.client.awaits_answer();
            let is_due = self.wait(reads, turn.until);
            // Before the timeout, which ends silent connections.
            if !reads {
                self.machine.step(ClientInput::ReadingPaused);
            }
            if let Err(failure) = self.continue_dial(is_due) {
                self.connection = Connection::None;
                self.machine.dial_failed(self.conn, failure);
                self.execute();
            }
            if is_due {
                self.handle(ClientInput::Timeout);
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
                accepted_messages: lock(&self.machine.progress).accepted,
                bytes: socket.partly_written(),
            };
            if upload > self.furthest_upload {
                self.furthest_upload = upload;
                lock(&self.machine.progress).uploaded_at = Some(Instant::now());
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
        let mut is_busy = !self.machine.for_user.is_empty();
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
            self.machine.step(ClientInput::Heard);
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
                self.machine.step(ClientInput::SetUid(name));
            }
            self.connection = Connection::Open(socket);
        }
        if let Connection::Open(socket) = &mut self.connection
            && let Some((response, has_entries)) = socket.upgrade(&self.target)?
        {
            let mut features = ServerFeatures::default();
            features.marks_live = response.marks_live;
            features.has_entries = has_entries;
            self.handle(ClientInput::Opened {
                conn: self.conn,
                features: Some(features),
            });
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
            if self.machine.for_user.len() >= room && !self.machine.client.awaits_answer() {
                return;
            }
            match socket.next() {
                Ok(None) => return,
                Ok(Some(Incoming::Message(frame))) => {
                    self.joined = true;
                    self.handle(ClientInput::Frame { conn, frame });
                }
                Ok(Some(Incoming::Ping(payload))) => {
                    if *payload == *WAIT_PING {
                        socket.keep_waiting();
                    }
                    socket.pong(payload);
                    self.machine.step(ClientInput::Pinged);
                }
                Ok(Some(Incoming::Pong)) => self.handle(ClientInput::Pong { conn }),
                Ok(Some(Incoming::Close { code })) => {
                    let code = code.unwrap_or(1005);
                    self.machine
                        .note_close_frame(code, socket.reader.close_reason());
                    break Goodbye::Close(code);
                }
                Err(_) => break Goodbye::Lost,
            }
        };
        let connection = std::mem::replace(&mut self.connection, Connection::None);
        if let (Connection::Open(socket), Goodbye::Close(code)) = (connection, how) {
            socket.answer(if code == 1005 { 1000 } else { code });
        }
        self.handle(ClientInput::Closed { conn, how });
    }

    fn handle(&mut self, input: ClientInput) {
        self.machine.step(input);
        self.execute();
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the machine executes all other outputs"
    )]
    fn execute(&mut self) {
        while let Some(output) = self.machine.for_socket.pop_front() {
            match output {
                ClientOutput::Dial { conn } => self.dial(conn),
                ClientOutput::Send { frame, .. } => self.put(|socket| socket.send(&frame)),
                ClientOutput::Close { .. } => self.put(|socket| socket.close(1000)),
                ClientOutput::Drop { .. } => self.connection = Connection::None,
                _ => debug_assert!(false, "this output is not for the socket"),
            }
        }
        if std::mem::take(&mut self.machine.needs_ping) {
            self.put(|socket| socket.ping());
        }
    }

    /// Looks at the events that the user is about to get.
    fn note_events(&mut self) {
        for report in &self.machine.for_user {
            let Report::Update(Update::Status(event)) = report else {
                continue;
            };
            self.joined |= matches!(event, Event::CaughtUp { .. });
            self.has_warned &= *event != Event::Connected;
            // A refused certificate needs a person, and a program may never look at the status.
            // The commands print the status themselves.
            if let Event::Waiting { why } = event
                && matches!(why.cause, Cause::Untrusted(_))
                && self.target.hints == TrustHints::LIBRARY
                && !std::mem::replace(&mut self.has_warned, true)
            {
                let _ = writeln!(io::stderr(), "mles: {why}"); // The event reports it, too.
            }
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
                self.machine.dial_failed(conn, DialError::temporary(text));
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
