//! Lets the members of a case meet, and orders their messages with markers.

use std::time::Instant;

use super::ServerTest;
use crate::case::{IN_A_VALID_SESSION, Judged, Stop, holds};
use crate::session::{Event, Message, Session, listed};

impl ServerTest {
    /// Two members of the case's channel, `alice` and `bob`, that have heard all that there is to hear. One message of
    /// alice's, [`Self::HELLO`], is in the history.
    pub fn pair(&mut self) -> Judged<(Session, Session)> {
        self.pair_on(["alice", "bob"], &self.channel.clone())
    }

    /// The same with these uids on this channel.
    pub fn pair_on(
        &mut self,
        [one, other]: [&str; 2],
        channel: &str,
    ) -> Judged<(Session, Session)> {
        let (mut one, mut other) = (self.join_on(one, channel)?, self.join_on(other, channel)?);
        self.meet(&mut one, &mut other)?;
        Ok((one, other))
    }

    /// Waits until both are members by texts that were not said before: what one of them says is not taken for something
    /// that a replay has, and all that either has said so far is accepted. Gives the text that they hear last.
    pub fn acquaint(&mut self, one: &mut Session, other: &mut Session) -> Judged<String> {
        self.fence(one, other).map_err(Stop::on_the_way)?;
        let last = self.marker();
        other.say(&last).map_err(Stop::on_the_way)?;
        one.until(&last).map_err(Stop::on_the_way)?;
        Ok(last)
    }

    /// One says this, and the other, which may still be joining, hears it: what it hears before. Where little is kept, it
    /// is said again until then.
    pub fn told(&self, one: &mut Session, other: &mut Session, text: &str) -> Judged<Vec<Message>> {
        let heard = self.says_until_heard(one, other, text);
        if matches!(heard, Err(Stop::Fail { .. })) && !other.has_ended() {
            one.is_still_open()?;
            self.has_not_lost(one, other, text)?;
        }
        heard
    }

    /// Fails if the next message arrives without this text, which the history should have kept.
    fn has_not_lost(&self, one: &mut Session, other: &mut Session, text: &str) -> Judged {
        let next = Message::text(&format!("after {text}"));
        one.send(&next.frame())?;
        match other.next(self.patience() / 4)? {
            Some(Event::Message(came)) if came.equals(&next) && !self.keeps_little() => {
                let who = other.who();
                Err(Stop::fail(
                    format!("{who} receives text {text:?}, replayed or live{IN_A_VALID_SESSION}"),
                    format!("only the next message, {came}"),
                ))
            }
            _ => Ok(()),
        }
    }

    fn says_until_heard(
        &self,
        one: &mut Session,
        other: &mut Session,
        text: &str,
    ) -> Judged<Vec<Message>> {
        one.say(text)?;
        if !self.keeps_little() {
            return other.until(text);
        }
        let (patience, marked) = (other.patience(), Message::text(text));
        let expected = format!("text {text:?} at last");
        let mut deadline = Instant::now() + patience;
        let (mut before, mut again) = (Vec::new(), false);
        other.connection().patience = patience / 8;
        let heard = loop {
            match other.message(&expected) {
                Ok(message) if message.equals(&marked) => break Ok(()),
                Ok(message) => {
                    before.push(message);
                    deadline = Instant::now() + patience;
                }
                Err(Stop::Fail { .. }) if Instant::now() < deadline && !other.has_ended() => {
                    again = true;
                    one.say(text)?;
                }
                Err(stop) => break Err(stop),
            }
        };
        other.connection().patience = patience;
        heard?;
        if again {
            // So that what was said twice is behind both.
            let last = format!("{text}, heard");
            one.say(&last)?;
            other.until(&last)?;
        }
        Ok(before)
    }

    /// What alice says before a case begins.
    pub const HELLO: &str = "hello";

    /// Waits until both of them are members: what the one says reaches the other.
    pub fn meet(&mut self, alice: &mut Session, bob: &mut Session) -> Judged {
        // It is in bob's replay, or comes live: either way both are members then.
        self.told(alice, bob, Self::HELLO)
            .map_err(Stop::on_the_way)?;
        // What was announced meanwhile has reached alice before this.
        bob.say(Self::HERE).map_err(Stop::on_the_way)?;
        alice.until(Self::HERE).map_err(Stop::on_the_way)?;
        Ok(())
    }

    /// What bob says before a case begins: he has heard alice.
    pub const HERE: &str = "here";

    /// What a history holds of two who have met.
    #[must_use]
    pub fn met() -> [Message; 2] {
        [Message::text(Self::HELLO), Message::text(Self::HERE)]
    }

    /// A text that was not said before.
    pub fn marker(&mut self) -> String {
        self.markers += 1;
        format!("marker {}", self.markers)
    }

    /// Has one session say a new text, and gives what the other hears before it: all that was accepted before it.
    pub fn fence(&mut self, from: &mut Session, to: &mut Session) -> Judged<Vec<Message>> {
        let marker = self.marker();
        self.told(from, to, &marker)
    }

    /// Each of two members hears nothing but what the other says now.
    pub fn undisturbed(&mut self, one: &mut Session, other: &mut Session) -> Judged {
        let mut heard = self.fence(one, other)?;
        heard.extend(self.fence(other, one)?);
        let expected = format!(
            "{} and {} receive only what the other says",
            one.who(),
            other.who()
        );
        holds(heard.is_empty(), expected, listed(&heard))
    }

    /// What a new session of this uid is replayed, up to a marker that `speaker` says once it is there. The session stays.
    pub fn replay(&mut self, uid: &str, speaker: &mut Session) -> Judged<(Vec<Message>, Session)> {
        let mut joiner = self.join(uid)?.hearing_announcements();
        let marker = self.marker();
        // In the replay or live: it is behind all that was said before it.
        let heard = self.told(speaker, &mut joiner, &marker)?;
        Ok((heard, joiner))
    }
}
