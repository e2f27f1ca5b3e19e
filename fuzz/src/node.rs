//! A node and its clients: any inputs, in any order and at any time.

use std::fmt;
use std::time::Duration;

use arbitrary::{Arbitrary, Result, Unstructured};
use mles_sansio::header::{announcement, compose};
use mles_sansio::{
    Config, ConnId, Ending, Entry, Event, Fault, Frame, Input, NodeId, Record, Sent, envelope,
};

use crate::recording::inputs::TOKEN;
use crate::recording::{Recorder, kinds};
use crate::runtime::{MARK, NAMES, Remote, Runtime, START};

mod features;
mod host;
mod peer;
mod server;

use features::FeatureStep;
use host::HostStep;
use server::Server;

/// One run.
#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub struct Run {
    #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[0, 1, 2, 200]))]
    history_limit: usize,
    #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[0, 200, 1000, 8 << 20]))]
    history_channel_bytes: u64,
    #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[0, 1070, 4500, 64 << 20]))]
    history_bytes: u64,
    /// The base protocol alone. The target `link` shares these steps.
    steps: List<Step>,
    /// Then with keys, entries, publishing and push.
    feature_steps: List<FeatureStep>,
    /// Then a restart with all other features.
    server: Option<Server>,
    /// Then a restart as an endpoint.
    host_steps: List<HostStep>,
}

/// A list that prints each element in a line.
#[derive(Arbitrary, Clone, PartialEq, Eq)]
pub struct List<T>(pub Vec<T>);

impl<T: fmt::Debug> fmt::Debug for List<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines = self.0.iter().map(|element| format!("{element:?}"));
        f.write_str("[\n")?;
        lines
            .into_iter()
            .try_for_each(|line| writeln!(f, "    {line},"))?;
        f.write_str("]")
    }
}

/// One thing that happens.
#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// A client connects and sends a good header: uid and channel.
    Join(Name, Name),
    /// A client connects.
    Connect,
    /// It sends a header.
    Header(Newest, Name, Name),
    /// It sends a header that asks for a mark behind the replay (J2.7).
    HeaderWithMark(Newest, Name, Name),
    /// It sends text of so many bytes.
    Text(Newest, Size),
    /// It sends so many bytes.
    Binary(Newest, Size),
    /// It shows life otherwise.
    Heard(Newest),
    /// It answers a ping.
    Pong(Newest),
    /// Its outbox is full.
    Overrun(Newest),
    /// What was left of its outbox after that has gone.
    Drained(Newest),
    /// Its replay has gone.
    Replayed(Newest),
    /// It says goodbye.
    Goodbye(Newest),
    /// It is lost.
    Lose(Newest),
    /// It breaks WebSocket's rules.
    Fault(
        Newest,
        #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &FAULTS))] Fault,
    ),
    /// So many tenths of a second pass.
    Sleep(u8),
    /// The node is told the time.
    Timeout,
    /// The date jumps: microseconds since 1970.
    Date(#[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &DATES))] u64),
    /// A message of an earlier run is given back, before the first connection.
    Restore(Stored),
    /// The server is to end.
    Shutdown,
}

/// A connection: how many were opened after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Newest(pub u8);

/// A uid or a channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Name(pub &'static str);

/// Bytes of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Size(pub usize);

/// A message of an earlier run.
#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub struct Stored {
    channel: Name,
    uid: Name,
    origin: u8,
    seq: u8,
    /// Microseconds after the start. With an odd value, the message also has its sender's number.
    ts: u8,
    /// Whether it is the announcement of its uid.
    announces: bool,
}

const FAULTS: [Fault; 4] = [
    Fault::Protocol,
    Fault::NotUtf8,
    Fault::TooBig,
    Fault::NoRoom,
];

const DATES: [u64; 4] = [0, START, START + 100_000_000_000_000, u64::MAX];

/// One of these.
pub fn one_of<T: Copy>(u: &mut Unstructured<'_>, values: &[T]) -> Result<T> {
    u.choose(values).copied()
}

impl Arbitrary<'_> for Newest {
    fn arbitrary(u: &mut Unstructured<'_>) -> Result<Self> {
        u.int_in_range(0..=15).map(Self)
    }
}

impl Arbitrary<'_> for Name {
    fn arbitrary(u: &mut Unstructured<'_>) -> Result<Self> {
        one_of(u, &NAMES).map(Self)
    }
}

impl Arbitrary<'_> for Size {
    /// Mostly few, 4 KiB at most.
    fn arbitrary(u: &mut Unstructured<'_>) -> Result<Self> {
        let root = usize::from(u.arbitrary::<u8>()?);
        Ok(Self(root * root / 16))
    }
}

impl Run {
    /// Runs it. The node checks its own invariants, too, after each event.
    pub fn check(self) {
        self.record();
    }

    /// The kinds of inputs and outputs that none of these runs reaches.
    pub fn unreached(runs: impl Iterator<Item = Self>) -> Vec<&'static str> {
        kinds::unreached(runs.map(|run| run.record().steps))
    }

    /// The inputs that the run passes to the node.
    pub fn inputs(self) -> impl Iterator<Item = Input> {
        self.record().steps.into_iter().map(|step| step.input)
    }

    fn record(self) -> Recorder {
        let mut config = Config {
            history_limit: self.history_limit,
            history_channel_bytes: self.history_channel_bytes,
            history_bytes: self.history_bytes,
            store_history: true,
            ..Config::default()
        };
        if let Some(server) = &self.server {
            server.configure(&mut config);
        }
        let mut runtime = Runtime::new(config);
        runtime.handle(runtime.node.enable_push());
        for step in self.steps.0 {
            step.run(&mut runtime);
        }
        for step in self.feature_steps.0 {
            step.run(&mut runtime);
        }
        if let Some(server) = self.server {
            server.run(&mut runtime);
        }
        host::run(self.host_steps.0, &mut runtime);
        runtime.finish();
        runtime.node
    }
}

impl Step {
    /// Lets it happen.
    pub fn run(self, runtime: &mut Runtime) {
        let id = |Newest(back)| ConnId(runtime.opened.wrapping_sub(back.into()));
        match self {
            Self::Join(uid, channel) => {
                runtime.join(compose(uid.0, channel.0, None), Remote::Client)
            }
            Self::Connect => drop(runtime.accept(false)),
            Self::Header(conn, uid, channel) => {
                runtime.frame(id(conn), compose(uid.0, channel.0, None));
            }
            Self::HeaderWithMark(conn, uid, channel) => {
                let mut text = compose(uid.0, channel.0, None).payload.to_vec();
                text.pop();
                text.extend(format!(r#","live":"{MARK}"}}"#).into_bytes());
                runtime.frame(id(conn), Frame::text(text));
            }
            Self::Text(conn, Size(size)) => runtime.frame(id(conn), Frame::text(vec![b'x'; size])),
            Self::Binary(conn, Size(size)) => runtime.frame(id(conn), Frame::binary(vec![0; size])),
            Self::Heard(conn) => runtime.handle(Event::Heard { conn: id(conn) }),
            Self::Pong(conn) => runtime.handle(Event::Pong { conn: id(conn) }),
            Self::Overrun(conn) => runtime.handle(Event::Overrun { conn: id(conn) }),
            Self::Drained(conn) => runtime.handle(Event::Drained { conn: id(conn) }),
            Self::Replayed(conn) => runtime.handle(Event::Replayed { conn: id(conn) }),
            Self::Goodbye(conn) => {
                let (conn, how) = (id(conn), Ending::CloseFrame(1000));
                runtime.handle(Event::Closed { conn, how });
            }
            Self::Lose(conn) => runtime.lose(id(conn)),
            Self::Fault(conn, fault) => {
                let conn = id(conn);
                runtime.handle(Event::Faulted { conn, fault });
            }
            Self::Sleep(tenths) => runtime.sleep(Duration::from_millis(u64::from(tenths) * 100)),
            Self::Timeout => runtime.handle(Event::Timeout),
            Self::Date(date) => runtime.now.unix = date,
            Self::Restore(stored) if !runtime.has_served => {
                let (channel, uid) = (stored.channel.0, stored.uid.0);
                let frame = match stored.announces {
                    true => announcement(uid, channel),
                    false => Frame::text("stored"),
                };
                let entry = Entry {
                    origin: NodeId(stored.origin.into()),
                    seq: stored.seq.into(),
                    ts: START + u64::from(stored.ts),
                    uid: uid.into(),
                    frame,
                };
                let mut record = Record::from(entry);
                if stored.ts % 2 == 1 {
                    let sender = envelope::sender(TOKEN);
                    record.sent = Sent::parse(&format!("{sender:016x}.{}", stored.seq));
                }
                let channel = channel.into();
                runtime.handle(Input::Restore { channel, record });
            }
            Self::Restore(_) => {}
            Self::Shutdown => runtime.handle(Event::Shutdown),
        }
    }
}
