//! A harness for a single client.

use std::time::Duration;

use mles_sansio::client::{
    Age, Client, ClientConfig, ClientInput, ClientNotice, ClientOutput, Goodbye, ServerFeatures,
};
use mles_sansio::{ConnId, Frame, Now, Seed};

/// A client, the time and its output.
#[derive(Clone)]
pub(crate) struct Run {
    pub(crate) client: Client,
    pub(crate) now: Now,
    pub(crate) conn: ConnId,
    pub(crate) log: Vec<String>,
    /// The mark for the end of a replay that the client asked for (J2.7).
    pub(crate) mark: Option<Frame>,
    /// The last header that has asked for a mark.
    pub(crate) header: serde_json::Value,
    /// The connection of each ping that the client has sent.
    pub(crate) pings: Vec<ConnId>,
    /// The numbers of the messages that the client has skipped.
    pub(crate) skipped: Vec<u64>,
    features: Option<ServerFeatures>,
}

impl Run {
    pub(crate) fn new(config: ClientConfig) -> Self {
        let mut run = Self {
            client: Client::new(config, &Seed([1; 32])).expect("good names"),
            now: Now::default(),
            conn: ConnId(0),
            log: Vec::new(),
            mark: None,
            header: serde_json::Value::Null,
            pings: Vec::new(),
            skipped: Vec::new(),
            features: None,
        };
        run.event(ClientInput::Timeout);
        run
    }

    /// A client that is connected and has received its first replay.
    pub(crate) fn open(config: ClientConfig, replay: &str) -> Self {
        let mut run = Self::new(config);
        run.opened();
        run.replay(replay);
        run.wait(60.0);
        run.log.clear();
        run
    }

    /// What the server announces for the next connections. By default, the client is not told.
    pub(crate) fn features(&mut self) -> &mut ServerFeatures {
        self.features.get_or_insert_default()
    }

    pub(crate) fn event(&mut self, event: ClientInput) {
        let mut sent = None;
        let outputs: Vec<_> = self.client.step(self.now, event).collect();
        for output in outputs {
            let line = match output {
                ClientOutput::Dial { conn } => {
                    self.conn = conn;
                    "dial".into()
                }
                ClientOutput::Send { conn, frame } => {
                    sent = Some(conn);
                    if let Some(mark) = mark(&frame) {
                        self.mark = Some(mark);
                        self.header = serde_json::from_slice(&frame.payload).unwrap();
                    }
                    format!("> {}", text(&frame))
                }
                ClientOutput::Close { .. } => "close".into(),
                ClientOutput::Drop { .. } => "drop".into(),
                ClientOutput::Deliver { delivery, .. } => {
                    let age = match delivery.age {
                        Age::History => "old",
                        Age::Live => "new",
                    };
                    let what = delivery
                        .joined
                        .map_or(text(&delivery.frame), |uid| format!("{uid} joined"));
                    format!("{age} {what}")
                }
                ClientOutput::Refused { why, .. } => format!("{why:?}"),
                ClientOutput::Room => "room".into(),
                ClientOutput::Notice(ClientNotice::Connected) => continue,
                ClientOutput::Notice(ClientNotice::Waiting { .. }) => "waiting".into(),
                ClientOutput::Notice(ClientNotice::Resumed { gap_possible }) => {
                    if gap_possible { "gap" } else { "no gap" }.into()
                }
                ClientOutput::Notice(ClientNotice::CaughtUp { resent }) => {
                    format!("resent {resent}")
                }
                ClientOutput::Notice(ClientNotice::Ended(end)) => format!("{end:?}"),
                ClientOutput::Ping { conn } => {
                    self.pings.push(conn);
                    continue;
                }
                ClientOutput::Skipped { number, .. } => {
                    self.skipped.push(number);
                    "TooBig".into()
                }
                ClientOutput::Advanced(_) | _ => continue,
            };
            self.log.push(line);
        }
        if let Some(conn) = sent {
            self.event(ClientInput::Written { conn });
        }
    }

    pub(crate) fn opened(&mut self) {
        let conn = self.conn;
        self.event(ClientInput::Opened {
            conn,
            features: self.features,
        });
    }

    /// Each word is a frame; `+bob` is the announcement of bob.
    pub(crate) fn replay(&mut self, words: &str) {
        for word in words.split_whitespace() {
            let frame = match word.strip_prefix('+') {
                Some(uid) => header(uid, ""),
                None => Frame::text(word.to_owned()),
            };
            self.receive(frame);
        }
    }

    pub(crate) fn receive(&mut self, frame: Frame) {
        let conn = self.conn;
        self.event(ClientInput::Frame { conn, frame });
    }

    /// The server sends a replay and the mark. Returns the log.
    pub(crate) fn replay_and_mark(&mut self, words: &str) -> String {
        self.replay(words);
        self.receive(self.mark.clone().expect("it was asked for"));
        self.log()
    }

    pub(crate) fn send_message(&mut self, words: &str) {
        for word in words.split_whitespace() {
            let frame = Frame::text(word.to_owned());
            self.event(ClientInput::Send { frame });
        }
    }

    pub(crate) fn closed(&mut self, code: u16) {
        let (conn, how) = (self.conn, Goodbye::Close(code));
        self.event(ClientInput::Closed { conn, how });
    }

    pub(crate) fn lost(&mut self) {
        let (conn, how) = (self.conn, Goodbye::Lost);
        self.event(ClientInput::Closed { conn, how });
    }

    /// Advances the time and handles timeouts.
    pub(crate) fn wait(&mut self, seconds: f64) {
        let until = self.now.mono + Duration::from_secs_f64(seconds);
        while let Some(at) = self.client.next_timeout().filter(|at| *at <= until) {
            self.now.mono = self.now.mono.max(at);
            self.event(ClientInput::Timeout);
        }
        self.now.mono = until;
    }

    /// Waits for the next dial and opens the connection.
    pub(crate) fn again(&mut self) {
        let at = self.client.next_timeout().expect("it waits");
        self.now.mono = at;
        self.event(ClientInput::Timeout);
        self.opened();
    }

    /// The connection is lost and the next one opens. Clears the log.
    pub(crate) fn reconnect(&mut self) {
        self.lost();
        self.again();
        self.log.clear();
    }

    pub(crate) fn log(&mut self) -> String {
        std::mem::take(&mut self.log).join(", ")
    }
}

/// The mark that a header asks for.
fn mark(frame: &Frame) -> Option<Frame> {
    let header: serde_json::Value = serde_json::from_slice(&frame.payload).ok()?;
    Some(Frame::text(header["live"].as_str()?.to_owned()))
}

pub(crate) fn config() -> ClientConfig {
    ClientConfig::new("alice", "c")
}

pub(crate) fn header(uid: &str, auth: &str) -> Frame {
    Frame::text(format!(r#"{{"uid":"{uid}","channel":"c"{auth}}}"#))
}

pub(crate) fn text(frame: &Frame) -> String {
    let text = String::from_utf8_lossy(&frame.payload).into_owned();
    if text.starts_with('{') {
        "header".into()
    } else {
        text
    }
}
