//! Runs the scenario files: a description, then commands, each with the expected trace.
//!
//! A file is blocks separated by empty lines. A block is comment lines (`#`), command lines, a line
//! `----`, and the trace. Commands:
//!
//! ```text
//! config limit=2 key=secret …     a new node; durations in seconds
//! open c1                         a WebSocket is open
//! text c1 {"uid":"a",…}           a text message arrives; `header c1 a room` is short for a header
//! join c1 a room                  `open` and `header`; the trace leaves out the usual outputs of a join
//! binary c1 bytes                 a binary message arrives; `size c1 300` is one of 300 `x`
//! heard|pong|overrun|drained|replayed|close|lost c1
//! fault c1 Protocol|NotUtf8|TooBig|NoRoom
//! restore room alice 7 2h hello   a restored entry: sequence number, age, text
//! repeat 3 text c1 no. {n}        repeats a command; {n} counts from 1
//! wait 5s                         advances the time and handles all timeouts
//! date 2d                         sets only the wall clock forward; `date -2d` sets it back
//! timers                          the next timer
//! history room                    the history of a channel
//! stats                           all counters that are not zero
//! shutdown
//! ```
//!
//! `MLES_REWRITE=1 cargo test -p core-tests --test core -- scenarios::` updates the traces. The
//! description says what has to happen: check each updated line against the specification before you
//! commit it.

use std::fmt::Write as _;
use std::time::Duration;

use mles_sansio::{
    Config, ConnId, Entry, Event, Fault, Frame, Instant, Key, NodeId, Notice, Output,
};

use crate::common::{World, binary, close_frame, fault, header, heard, lost, open, pong, text};

#[test]
fn scenarios() {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios");
    let mut files: Vec<_> = std::fs::read_dir(folder)
        .unwrap()
        .map(|e| e.unwrap().path())
        .collect();
    files.sort();
    assert!(!files.is_empty());
    let mut wrong = String::new();
    for file in files {
        let text = std::fs::read_to_string(&file).unwrap();
        let (first, second) = (run(&text), run(&text));
        assert_eq!(first, second, "not deterministic: {file:?}"); // P8
        if std::env::var_os("MLES_REWRITE").is_some() {
            std::fs::write(&file, first).unwrap();
        } else if first != text {
            let at = first.lines().zip(text.lines()).position(|(a, b)| a != b);
            let line = at.unwrap_or_else(|| first.lines().count().min(text.lines().count()));
            let _ = writeln!(
                wrong,
                "{}:{}\n  expected {:?}\n  got      {:?}",
                file.display(),
                line + 1,
                text.lines().nth(line),
                first.lines().nth(line)
            );
        }
    }
    assert!(wrong.is_empty(), "traces differ:\n{wrong}");
}

/// The text with updated traces.
fn run(text: &str) -> String {
    let mut world = World::new(Config::default());
    let mut out = String::new();
    for block in text.trim_end().split("\n\n") {
        let mut trace = String::new();
        let mut commands = false;
        for line in block.lines().take_while(|line| *line != "----") {
            out.push_str(line);
            out.push('\n');
            if !line.starts_with('#') {
                commands = true;
                world.command(line, &mut trace);
            }
        }
        if commands {
            out.push_str("----\n");
            out.push_str(if trace.is_empty() {
                "nothing\n"
            } else {
                &trace
            });
        }
        out.push('\n');
    }
    out.truncate(out.trim_end().len());
    out.push('\n');
    out
}

impl World {
    fn command(&mut self, line: &str, trace: &mut String) {
        let (verb, rest) = line.split_once(' ').unwrap_or((line, ""));
        match verb {
            "config" => *self = Self::new(config(rest)),
            "wait" => {
                for (at, outputs) in self.timeouts(span(rest)) {
                    if !outputs.is_empty() {
                        let _ = writeln!(trace, "at {:?}:", at.since(Instant::from_micros(0)));
                    }
                    tell(outputs, trace);
                }
            }
            "date" => match rest.strip_prefix('-') {
                Some(back) => self.now.unix -= micros(back),
                None => self.now.unix += micros(rest),
            },
            "join" => {
                let [conn, uid, channel] = words(rest);
                let mut outputs = self.join(conn[1..].parse().unwrap(), uid, channel);
                assert!(outputs.iter().any(|it| matches!(it, Output::Join { .. })));
                outputs.retain(|output| !is_usual_for_a_join(output));
                tell(outputs, trace);
            }
            "repeat" => {
                let (times, line) = rest.split_once(' ').unwrap();
                for n in 1..=times.parse().unwrap() {
                    let n: u32 = n;
                    self.command(&line.replace("{n}", &n.to_string()), trace);
                }
            }
            "restore" => {
                let [channel, uid, seq, age, text] = words(rest);
                let entry = Entry {
                    origin: NodeId(7),
                    seq: seq.parse().unwrap(),
                    ts: match age.strip_prefix('-') {
                        Some(ahead) => self.now.unix + micros(ahead),
                        None => self.now.unix.saturating_sub(micros(age)),
                    },
                    uid: uid.into(),
                    frame: Frame::text(text.to_owned()),
                };
                let channel = channel.into();
                tell(
                    self.step(mles_sansio::Input::Restore {
                        channel,
                        record: entry.into(),
                    }),
                    trace,
                );
            }
            "timers" => {
                let _ = match self.waits() {
                    Some((left, timer)) => writeln!(trace, "in {left:?}: {timer:?}"),
                    None => writeln!(trace, "none"),
                };
            }
            "history" => {
                for entry in self.node.history(rest) {
                    let _ = writeln!(trace, "{} {} {}", entry.seq, entry.uid, entry.frame);
                }
            }
            "stats" => {
                let stats = format!("{:?}", self.node.stats());
                let inner = stats.trim_start_matches("Stats { ").trim_end_matches(" }");
                let some: Vec<_> = inner.split(", ").filter(|s| !s.ends_with(": 0")).collect();
                let some = if some.is_empty() {
                    "all zero".into()
                } else {
                    some.join(", ")
                };
                let _ = writeln!(trace, "{some}");
            }
            _ => tell(self.event(event(verb, rest)), trace),
        }
    }
}

/// The last word is the rest of the text.
fn words<const N: usize>(text: &str) -> [&str; N] {
    let words: Vec<_> = text.splitn(N, ' ').collect();
    words.try_into().expect("more words")
}

fn is_usual_for_a_join(output: &Output) -> bool {
    matches!(
        output,
        Output::Replay { .. }
            | Output::Join { .. }
            | Output::Broadcast { .. }
            | Output::Resume { .. }
            | Output::Notice(Notice::Joined { .. })
    )
}

fn tell(outputs: Vec<Output>, trace: &mut String) {
    for output in outputs {
        let _ = writeln!(trace, "{}", crate::common::describe(&output));
    }
}

fn event(verb: &str, rest: &str) -> Event {
    let (name, rest) = rest.split_once(' ').unwrap_or((rest, ""));
    let n = name.strip_prefix('c').map_or(0, |n| n.parse().unwrap());
    let conn = ConnId(n);
    match verb {
        "open" => open(n),
        "text" => text(n, rest),
        "binary" => binary(n, rest.as_bytes()),
        "size" => binary(n, &vec![b'x'; rest.parse().unwrap()]),
        "header" => {
            let (uid, channel) = rest.split_once(' ').unwrap();
            header(n, uid, channel)
        }
        "heard" => heard(n),
        "pong" => pong(n),
        "overrun" => Event::Overrun { conn },
        "drained" => Event::Drained { conn },
        "replayed" => Event::Replayed { conn },
        "close" => close_frame(n),
        "lost" => lost(n),
        "fault" => {
            let what = match rest {
                "Protocol" => Fault::Protocol,
                "NotUtf8" => Fault::NotUtf8,
                "TooBig" => Fault::TooBig,
                "NoRoom" => Fault::NoRoom,
                _ => panic!("unknown fault {rest}"),
            };
            fault(n, what)
        }
        "shutdown" => Event::Shutdown,
        _ => panic!("unknown command {verb}"),
    }
}

fn config(rest: &str) -> Config {
    let mut config = Config::default();
    for setting in rest.split(' ') {
        let (name, value) = setting.split_once('=').unwrap();
        let number = || value.parse().unwrap();
        match name {
            "key" => config.key = Key::new(value.as_bytes()),
            "limit" => config.history_limit = value.parse().unwrap(),
            "channel-bytes" => config.history_channel_bytes = number(),
            "bytes" => config.history_bytes = number(),
            "ping" => config.ping_interval = Duration::from_secs(number()),
            "store" => config.store_history = value == "on",
            _ => panic!("unknown setting {name}"),
        }
    }
    config
}

fn span(text: &str) -> Duration {
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap());
    let number: u64 = number.parse().unwrap();
    match unit {
        "us" => Duration::from_micros(number),
        "ms" => Duration::from_millis(number),
        "s" => Duration::from_secs(number),
        "h" => Duration::from_secs(number * 3600),
        "d" => Duration::from_secs(number * 86_400),
        _ => panic!("unknown unit {unit}"),
    }
}

fn micros(text: &str) -> u64 {
    u64::try_from(span(text).as_micros()).unwrap()
}
