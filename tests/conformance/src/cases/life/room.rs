//! The members of one channel. After each action, all of them have received what it causes.

use std::collections::VecDeque;
use std::thread;
use std::time::{Duration, Instant};

use super::model::History;
use crate::case::{Judged, Stop};
use crate::random::Random;
use crate::session::missed;
use crate::{Event, Limits, Message, ServerTest, Session};

/// The time between two looks at the members during a wait.
const STEP: Duration = Duration::from_millis(20);

/// Other cases flood the server meanwhile, so a member waits this many times the patience.
const PATIENCES: u32 = 3;

/// How a member leaves.
#[derive(Clone, Copy)]
pub(super) enum Exit {
    Closes,
    Vanishes,
}

struct Member {
    uid: &'static str,
    session: Session,
    joined: Instant,
}

pub(super) struct Room<'a> {
    test: &'a mut ServerTest,
    members: Vec<Member>,
    history: History,
    /// Chooses the fragments and the writes of all members.
    framing: Random,
}

impl<'a> Room<'a> {
    pub(super) fn new(test: &'a mut ServerTest) -> Self {
        Self {
            history: History::new(test.limits()),
            members: Vec::new(),
            framing: Random::new(!test.target().seed),
            test,
        }
    }

    pub(super) fn limits(&self) -> &Limits {
        self.test.limits()
    }

    pub(super) fn has(&self, uid: &str) -> bool {
        self.members.iter().any(|member| member.uid == uid)
    }

    /// This length, or less if no limit of the server is to interfere.
    pub(super) fn fitting(&self, length: u64) -> u64 {
        let limits = self.limits();
        // Several messages are made before the first of them is stored.
        let free = (self.test.history_bytes() * 3 / 4).saturating_sub(self.history.cost());
        let most = limits.max_message.min(limits.outbox / 3).min(free / 8);
        length.min(most)
    }

    fn index(&self, uid: &str) -> usize {
        let index = self.members.iter().position(|member| member.uid == uid);
        index.expect("the scenes address only members")
    }

    /// A member sends these messages, and the others receive them.
    pub(super) fn say(&mut self, uid: &str, messages: &[Message]) -> Judged {
        let sender = self.index(uid);
        let mut rest = messages;
        while !rest.is_empty() {
            // No outbox overflows, however late the tester reads.
            let mut room = self.limits().outbox as i64 / 2;
            let fits = |message: &&Message| {
                room -= message.payload.len() as i64 + 10;
                room >= 0
            };
            let (burst, later) = rest.split_at(rest.iter().take_while(fits).count().max(1));
            rest = later;

            let session = &mut self.members[sender].session;
            session.send_freely(burst, &mut self.framing)?;
            for message in burst {
                self.accept(sender, message, None)?;
            }
        }
        Ok(())
    }

    /// Two members send at the same time. What the witness receives shows the server's order.
    pub(super) fn say_at_once(
        &mut self,
        bursts: [(&str, Vec<Message>); 2],
        witness: &str,
    ) -> Judged {
        let witness = self.index(witness);
        let mut bursts = bursts.map(|(uid, burst)| (self.index(uid), VecDeque::from(burst)));
        for nth in 0..bursts[0].1.len() {
            for (sender, burst) in &bursts {
                self.members[*sender].session.send(&burst[nth].frame())?;
            }
        }

        while let Some(due) = bursts.iter().find_map(|(_, burst)| burst.front().cloned()) {
            let came = self.next(witness, &due.to_string())?;
            let is_next = |burst: &VecDeque<Message>| burst.front() == Some(&came);
            let Some((sender, burst)) = bursts.iter_mut().find(|(_, burst)| is_next(burst)) else {
                let wrong = "M1.3: The server loses or reorders messages of members who send at the same time.";
                return Err(self.failure(witness, wrong, &due.to_string(), &came.to_string()));
            };
            burst.pop_front();
            self.accept(*sender, &came, Some(witness))?;
        }
        Ok(())
    }

    /// Everybody but the sender, and but one who already has it, receives a message.
    fn accept(&mut self, sender: usize, message: &Message, except: Option<usize>) -> Judged {
        for index in 0..self.members.len() {
            if index != sender && Some(index) != except {
                self.receives(index, message)?;
            }
        }
        let uid = self.members[sender].uid;
        self.history.store(uid, message.clone(), false);
        Ok(())
    }

    /// A client joins, and compares its replay with the history. Without a marker, a text of `host`
    /// ends the replay.
    pub(super) fn join(&mut self, uid: &'static str, host: &str, asks_for_marker: bool) -> Judged {
        // Nothing else shows that the first member has joined.
        let asks_for_marker = asks_for_marker || self.members.is_empty();
        let marker = self.test.marker();
        let mut header = self.test.header(uid);
        if asks_for_marker {
            header.insert_str(1, &format!(r#""live":"{marker}","#));
        }
        self.test.members_live()?;
        let mut session = self.test.open(uid)?.hearing_announcements();
        session.send_freely(&[Message::text(&header)], &mut self.framing)?;
        let joiner = self.members.len();
        let joined = Instant::now();
        self.members.push(Member {
            uid,
            session,
            joined,
        });

        let announcement = Message::announcement(uid, &self.test.channel);
        (0..joiner).try_for_each(|index| self.receives(index, &announcement))?;
        if asks_for_marker {
            self.checks_replay(joiner, &Message::text(&marker))?;
            self.history.store(uid, announcement, true);
            return Ok(());
        }

        let (host, welcome) = (self.index(host), Message::text(&marker));
        self.members[host].session.send(&welcome.frame())?;
        self.checks_replay(joiner, &welcome)?;
        self.history.store(uid, announcement, true);
        self.accept(host, &welcome, Some(joiner))
    }

    /// The joiner receives the history, and then `last`.
    fn checks_replay(&mut self, joiner: usize, last: &Message) -> Judged {
        let replay = self.until(joiner, last)?;
        let members = Vec::from_iter(self.members.iter().map(|member| member.uid));
        let checked = self.history.check(&replay, &members);
        checked.map_err(|found| self.failure(joiner, found.wrong, &found.expected, &found.came))
    }

    pub(super) fn leave(&mut self, uid: &str, exit: Exit) {
        let member = self.members.remove(self.index(uid));
        match exit {
            Exit::Closes => member.session.leave(),
            Exit::Vanishes => member.session.vanish(),
        }
    }

    /// Another client asks for the uid of a member, who answers the probe.
    pub(super) fn is_refused(&mut self, uid: &str) -> Judged {
        let mut rival = self.test.join_as("rival", uid)?;
        let deadline = Instant::now() + self.limits().probe_timeout + self.patience();
        loop {
            self.wait(Duration::ZERO)?;
            match rival.next(STEP)? {
                Some(event) if event.is_last() => break,
                None if Instant::now() < deadline => {}
                other => {
                    self.test.diagnose(
                        "J1.1, J1.3: The server has lost track of a member, or of its pong.",
                    );
                    let expected = format!("a second client with the uid {uid:?} is refused");
                    return Err(missed(expected, other, self.patience()));
                }
            }
        }
        rival.leave();
        Ok(())
    }

    /// For this time, the members answer pings, and receive nothing.
    pub(super) fn wait(&mut self, time: Duration) -> Judged {
        let end = Instant::now() + time;
        loop {
            for index in 0..self.members.len() {
                if let Some(event) = self.members[index].session.next(Duration::ZERO)? {
                    return Err(self.unexpected(index, "nothing", Some(event)));
                }
            }
            match end.checked_duration_since(Instant::now()) {
                Some(left) => thread::sleep(left.min(STEP)),
                None => return Ok(()),
            }
        }
    }

    fn patience(&self) -> Duration {
        self.test.patience() * PATIENCES
    }

    fn next(&mut self, index: usize, expected: &str) -> Judged<Message> {
        let patience = self.patience();
        match self.members[index].session.next(patience)? {
            Some(Event::Message(message)) => Ok(Message {
                frames: 1,
                ..message
            }),
            None => {
                // The message may be missing because the server has closed its sender.
                let mut members = self.members.iter_mut();
                members.try_for_each(|member| member.session.is_still_open())?;
                Err(self.unexpected(index, expected, None))
            }
            end => Err(self.unexpected(index, expected, end)),
        }
    }

    fn until(&mut self, index: usize, last: &Message) -> Judged<Vec<Message>> {
        let expected = format!("the replay, and then {last}");
        let mut before = Vec::new();
        loop {
            match self.next(index, &expected)? {
                message if message.equals(last) => return Ok(before),
                message => before.push(message),
            }
        }
    }

    fn receives(&mut self, index: usize, message: &Message) -> Judged {
        let expected = message.to_string();
        let came = self.next(index, &expected)?;
        if came.equals(message) {
            return Ok(());
        }
        let wrong = if came.payload == message.payload {
            "M1.1: The server changes the type of a message."
        } else if message.announces_on(&self.test.channel) {
            "J3.1, J3.3: The announcement of this join is missing, or has another form."
        } else {
            "M1.1, M1.3: The server has changed, lost, repeated or reordered a message."
        };
        Err(self.failure(index, wrong, &expected, &came.to_string()))
    }

    fn unexpected(&mut self, index: usize, expected: &str, event: Option<Event>) -> Stop {
        let wrong = match &event {
            Some(Event::Close(_) | Event::End(_)) => {
                "J2.3, K1.2: The server has ended the session of a member who reads and answers pings. Is a timer still running, or does a counter only grow?"
            }
            Some(Event::Message(_)) => {
                "M1.2, L1.2: The server sends a member something that is not for it."
            }
            None => "M1.1, J3.3: The server has dropped a message, or lost track of a member.",
        };
        let nothing = format!("nothing within {:.1} s", self.patience().as_secs_f32());
        let came = event.map_or(nothing, |event| event.to_string());
        self.failure(index, wrong, expected, &came)
    }

    fn failure(&mut self, index: usize, wrong: &str, expected: &str, came: &str) -> Stop {
        self.test.diagnose(wrong);
        let Member { uid, joined, .. } = &self.members[index];
        let seconds = joined.elapsed().as_secs_f32();
        Stop::fail(
            format!("{uid} receives {expected}"),
            format!("{came}, {seconds:.1} s after the join"),
        )
    }
}
