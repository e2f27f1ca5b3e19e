//! A client and a node whose runtime refuses messages, on connections that end anywhere (E5).

use std::collections::VecDeque;
use std::time::Duration;

use mles_sansio::client::{
    Client, ClientConfig, ClientInput, ClientNotice, ClientOutput, End, Goodbye, ServerFeatures,
};
use mles_sansio::control::{self, Pace, Quota, SendRate};
use mles_sansio::{Config, ConnId, Event, Frame, Input, Node, Now, Output, Seed};

use crate::common::{World, lost, open, replayed, text, text_of};
use crate::search;

struct Run {
    node: Node,
    client: Client,
    now: Now,
    conn: Option<ConnId>,
    to_node: VecDeque<Frame>,
    to_client: VecDeque<Frame>,
    rejected: Vec<(u64, String)>,
    /// The frames that the client has sent.
    sent: usize,
    end: Option<End>,
}

impl Run {
    fn new(config: ClientConfig) -> Self {
        Self {
            node: Node::new(Config::default(), &Seed([1; 32])),
            client: Client::new(config, &Seed([2; 32])).unwrap(),
            now: Now::default(),
            conn: None,
            to_node: VecDeque::new(),
            to_client: VecDeque::new(),
            rejected: Vec::new(),
            sent: 0,
            end: None,
        }
    }

    /// Lets the client end on a good connection. Returns the messages in the history.
    fn finish(&mut self) -> Vec<String> {
        self.step_client(ClientInput::Finish);
        for _ in 0..10_000 {
            self.pass_to_node();
            self.pass_to_client();
            self.reconnect();
        }
        assert_eq!(self.end, Some(End::Done));

        let history = self
            .node
            .history("room")
            .map(|record| text_of(&record.frame));
        history.filter(|text| !text.starts_with('{')).collect()
    }
    fn step_node(&mut self, input: impl Into<Input>) {
        for output in Vec::from_iter(self.node.step(self.now, input.into())) {
            if let Output::Send { frames, .. } = output {
                self.to_client.extend(frames.iter().cloned());
            } else if let Output::Replay { conn, frames } = output {
                self.to_client.extend(frames.iter().cloned());
                self.step_node(replayed(conn.0));
            } else if let Output::Close { why, .. } = output {
                panic!("{why:?}");
            }
        }
    }

    fn step_client(&mut self, input: ClientInput) {
        let mut inputs = Vec::new();
        for output in Vec::from_iter(self.client.step(self.now, input)) {
            if let ClientOutput::Dial { conn } = output {
                self.conn = Some(conn);
                self.step_node(open(conn.0));
                let mut features = ServerFeatures::default();
                (features.marks_live, features.has_entries) = (true, true);
                inputs = vec![ClientInput::Opened {
                    conn,
                    features: Some(features),
                }];
            } else if let ClientOutput::Send { conn, frame } = output {
                self.sent += 1;
                self.to_node.push_back(frame);
                inputs = vec![ClientInput::Written { conn }];
            } else if let ClientOutput::Close { .. } = output {
                return self.disconnect(Goodbye::Close(1000));
            } else if let ClientOutput::Drop { .. } = output {
                self.disconnect(Goodbye::Lost);
            } else if let ClientOutput::Rejected { number, reason } = output {
                self.rejected.push((number, reason));
            } else if let ClientOutput::Notice(ClientNotice::Ended(end)) = output {
                self.end = Some(end);
            }
        }
        inputs.into_iter().for_each(|input| self.step_client(input));
    }

    fn disconnect(&mut self, how: Goodbye) {
        if let Some(conn) = self.conn.take() {
            self.step_node(lost(conn.0));
            self.to_node.clear();
            self.to_client.clear();
            self.step_client(ClientInput::Closed { conn, how });
        }
    }

    fn pass_to_node(&mut self) {
        if let (Some(conn), Some(frame)) = (self.conn, self.to_node.pop_front()) {
            match frame.payload.starts_with(b"bad") {
                true => self.step_node(control::Input::RefuseMessage(conn, frame, "no".into())),
                false => self.step_node(Event::Frame { conn, frame }),
            }
        }
    }

    fn pass_to_client(&mut self) {
        if let (Some(conn), Some(frame)) = (self.conn, self.to_client.pop_front()) {
            self.step_client(ClientInput::Frame { conn, frame });
        }
    }

    fn reconnect(&mut self) {
        if let Some(at) = self.client.next_timeout().filter(|_| self.conn.is_none()) {
            self.now.mono = self.now.mono.max(at);
            self.step_client(ClientInput::Timeout);
        }
    }
}

/// E5.1, E5.2, E5.3
#[test]
fn each_message_is_either_delivered_once_or_reported_as_refused_once() {
    search::lives((300, 20_000), |seed| {
        let mut state = seed;
        let mut pick = |bound: u64| {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) % bound
        };
        let config = ClientConfig {
            skip_rejected: true,
            resend_after_crash: pick(2) == 0,
            ..ClientConfig::new("alice", "room")
        };
        let mut run = Run::new(config);

        let (mut good, mut bad) = (Vec::new(), Vec::new());
        for _ in 0..300 {
            let index = (good.len() + bad.len()) as u64;
            match pick(20) {
                0 => run.disconnect(Goodbye::Lost),
                1 => {
                    bad.push((index, "no".to_owned()));
                    run.step_client(ClientInput::Send {
                        frame: Frame::text("bad"),
                    });
                }
                2 | 3 => {
                    good.push(format!("good {index}"));
                    run.step_client(ClientInput::Send {
                        frame: Frame::text(format!("good {index}")),
                    });
                }
                4..12 => run.pass_to_node(),
                _ => run.pass_to_client(),
            }
            run.reconnect();
        }

        assert_eq!((run.finish(), run.rejected), (good, bad));
    });
}

/// E5.2, A8.2
#[test]
fn a_refused_message_counts_towards_the_send_rate_and_a_dropped_one_does_not() {
    let send_rate = SendRate::new(Quota::new(2, Duration::from_secs(60)), None);
    let mut world = World::new(Config {
        send_rate,
        ..Config::default()
    });
    world.step(open(1));
    world.step(text(
        1,
        r#"{"uid":"bob","channel":"room","entries":"token","sent":0,"refusals":"skip"}"#,
    ));
    let permit = Output::Control(control::Output::Pace(ConnId(1), Pace::OneMessage));

    let refusal = control::Input::RefuseMessage(ConnId(1), Frame::text("bad"), "no".into());
    assert!(world.step(refusal).contains(&permit));
    for frame in ["dropped", "dropped", "skip"] {
        assert_eq!(world.step(text(1, frame)), std::slice::from_ref(&permit));
    }
    assert!(!world.step(text(1, "good")).contains(&permit));
}

fn sending(texts: &[&str]) -> Run {
    let config = ClientConfig {
        skip_rejected: true,
        resend_after_crash: true,
        ..ClientConfig::new("alice", "room")
    };
    let mut run = Run::new(config);
    run.reconnect();
    for text in texts {
        run.step_client(ClientInput::Send {
            frame: Frame::text(text.to_string()),
        });
    }
    run
}

/// E5.3
#[test]
fn the_messages_around_a_refused_one_return_after_a_crash_with_their_numbers() {
    let mut run = sending(&["one", "bad", "three"]);
    while !run.to_node.is_empty() || !run.to_client.is_empty() {
        run.pass_to_node();
        run.pass_to_client();
    }

    run.disconnect(Goodbye::Lost);
    run.node = Node::new(Config::default(), &Seed([3; 32]));
    assert_eq!(run.finish(), ["one", "three"]);

    let numbers = run
        .node
        .history("room")
        .filter_map(|record| Some(record.sent?.number.get()));
    assert_eq!(Vec::from_iter(numbers), [1, 3]);
    assert_eq!(run.rejected, [(1, "no".to_owned())]);
}

#[test]
fn many_refusals_cost_a_few_frames_each() {
    let mut run = sending(&["bad", "good"].repeat(100));
    assert_eq!(run.finish().len(), 100);
    assert!(run.sent < 4 * 200, "{}", run.sent);
}
