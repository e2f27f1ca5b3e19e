//! What a feed has received, and where it resumes (spec: Z3.3). There is no I/O here.

use std::collections::{HashSet, VecDeque};

use mles_sansio::client::HistoryOptions;
use mles_sansio::feed::{List, REPLAY_MAX};
use mles_sansio::unstable::{Item, compose_header};
use mles_sansio::{EntryId, HEADER_MAX, Sent};

use super::{Cursor, Update};
use crate::chat::Names;
use crate::{Error, Event, Frame, Key, Message, MessageAge, Name};

/// Identifies a message, even if two servers have accepted it (E4.1).
#[derive(Clone, PartialEq, Eq, Hash)]
enum Identity {
    Entry(Name, EntryId),
    Sent(Name, Sent),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Unconfirmed,
    /// With the cursor that applies after the replay.
    Replay(Cursor),
    Live,
}

/// The server has not confirmed the feed, so it has opened an ordinary session.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct NoFeeds;

pub(super) struct Progress {
    pub(super) name: Name,
    key: Option<Key>,
    list: List,
    last: Option<u64>,
    pub(super) cursor: Option<Cursor>,
    /// Whether the first history is complete. Later replays contain what the feed has missed.
    is_caught_up: bool,
    stage: Stage,
    /// The latest messages, because a replay can repeat some.
    seen: HashSet<Identity>,
    seen_order: VecDeque<Identity>,
}

impl Progress {
    pub(super) fn new(
        (name, key): (Name, Option<Key>),
        list: List,
        history: &HistoryOptions,
        cursor: Option<Cursor>,
    ) -> Result<Self, Error> {
        let longest = compose_header((&name, key.as_ref()), &list, None, Some(Cursor::at_time(0)));
        if longest.payload.len() > HEADER_MAX {
            let too_long = "the list of channels is too long: a prefix can replace many names";
            return Err(Error::Invalid(too_long.to_owned()));
        }
        Ok(Self {
            name,
            key,
            list,
            last: history.last,
            cursor: cursor.or(history.start.map(Cursor::at_time)),
            is_caught_up: cursor.is_some(),
            stage: Stage::Unconfirmed,
            seen: HashSet::new(),
            seen_order: VecDeque::new(),
        })
    }

    /// The header for a new connection.
    pub(super) fn begin(&mut self) -> Frame {
        self.stage = Stage::Unconfirmed;
        let last = self.last.filter(|_| !self.is_caught_up);
        compose_header(
            (&self.name, self.key.as_ref()),
            &self.list,
            last,
            self.cursor,
        )
    }

    pub(super) fn is_confirmed(&self) -> bool {
        self.stage != Stage::Unconfirmed
    }

    pub(super) fn receive(&mut self, frame: &Frame) -> Result<Vec<Update>, NoFeeds> {
        let gap = Update::Status(Event::Resumed { gap_possible: true });
        Ok(match (self.stage, Item::parse(frame)) {
            (
                Stage::Unconfirmed,
                Some(Item::Confirmation {
                    cursor,
                    gap: has_gap,
                }),
            ) => {
                self.stage = Stage::Replay(cursor);
                let connected = [Update::Status(Event::Connected)].into_iter();
                connected.chain(has_gap.then_some(gap)).collect()
            }
            (Stage::Unconfirmed, _) => return Err(NoFeeds),
            (Stage::Replay(cursor), Some(Item::Mark)) => {
                (self.stage, self.cursor, self.is_caught_up) = (Stage::Live, Some(cursor), true);
                vec![Update::Status(Event::CaughtUp { resent: 0 })]
            }
            (_, Some(Item::Gap)) => vec![gap],
            (_, Some(Item::Deleted { channel, ranges })) => {
                vec![Update::Deleted { channel, ranges }]
            }
            (_, Some(item)) => self.message(item).into_iter().collect(),
            (_, None) => Vec::new(),
        })
    }

    fn message(&mut self, item: Item) -> Option<Update> {
        let Item::Message {
            channel,
            cursor,
            envelope,
            frame,
        } = item
        else {
            return None;
        };
        self.cursor = Some(cursor);
        let identity = match envelope.sent {
            Some(sent) => Identity::Sent(channel.clone(), sent),
            None => Identity::Entry(channel.clone(), envelope.id),
        };
        if !self.seen.insert(identity.clone()) {
            return None;
        }
        self.seen_order.push_back(identity);
        if self.seen_order.len() > REPLAY_MAX {
            self.seen.remove(&self.seen_order.pop_front()?);
        }
        let age = match (self.stage, self.is_caught_up) {
            (Stage::Live, _) => MessageAge::Live,
            (_, true) => MessageAge::Missed,
            (_, false) => MessageAge::History,
        };
        let message = Message::new(frame, Some(envelope), age, &Names::default());
        Some(Update::Message {
            channel,
            message,
            cursor,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONFIRMATION: &str = "{\"feed\":true,\"cursor\":\"000000009AAA\"}\n";

    fn progress() -> Progress {
        let mut history = HistoryOptions::default();
        history.last = Some(1);
        Progress::new(
            ("u".into(), None),
            List::parse("a*").unwrap(),
            &history,
            None,
        )
        .unwrap()
    }

    fn header(progress: &mut Progress) -> String {
        String::from_utf8(progress.begin().payload.to_vec()).unwrap()
    }

    /// The ages of the messages that result from a message with this channel and number.
    fn ages(progress: &mut Progress, channel: &str, number: u8) -> Vec<MessageAge> {
        let text = format!(
            "{{\"uid\":\"s\",\"ts\":1,\"at\":\"4f1c09ab77e2.{number}\",\"channel\":\"{channel}\",\
             \"cursor\":\"00000000{number}AAA\"}}\non"
        );
        let age = |update| match update {
            Update::Message { message, .. } => message.age,
            Update::Deleted { .. } | Update::Status(_) => panic!("no message"),
        };
        progress
            .receive(&text.into())
            .unwrap()
            .into_iter()
            .map(age)
            .collect()
    }

    /// Z3.3
    #[test]
    fn a_feed_resumes_after_what_it_has_received() {
        let mut progress = progress();
        assert!(!header(&mut progress).contains("cursor"));
        progress.receive(&CONFIRMATION.into()).unwrap();
        assert_eq!(ages(&mut progress, "a1", 1), [MessageAge::History]);

        // The first replay was cut off, so the rest of it is still history.
        let second = header(&mut progress);
        assert!(
            second.contains("\"watch\":1,") && second.contains("000000001AAA"),
            "{second}"
        );
        progress.receive(&CONFIRMATION.into()).unwrap();
        assert_eq!(ages(&mut progress, "a1", 1), []);
        assert_eq!(ages(&mut progress, "a2", 1), [MessageAge::History]);
        progress.receive(&"live".into()).unwrap();

        let third = header(&mut progress);
        assert!(
            !third.contains("\"watch\":1,") && third.contains("000000009AAA"),
            "{third}"
        );
        progress.receive(&CONFIRMATION.into()).unwrap();
        assert_eq!(ages(&mut progress, "a1", 2), [MessageAge::Missed]);
        progress.receive(&"live".into()).unwrap();
        assert_eq!(ages(&mut progress, "a1", 3), [MessageAge::Live]);
    }

    /// E4.1
    #[test]
    fn a_copy_with_a_new_id_is_dropped_on_the_same_channel() {
        let mut progress = progress();
        for (server, channel, expected) in [(1, "a1", 1), (2, "a1", 0), (2, "a2", 1)] {
            progress.begin();
            progress.receive(&CONFIRMATION.into()).unwrap();
            let text = format!(
                "{{\"uid\":\"s\",\"ts\":1,\"at\":\"{server:012x}.1\",\"channel\":\"{channel}\",\
                 \"sent\":\"00000000000000ab.1\",\"cursor\":\"000000001AAA\"}}\non"
            );
            assert_eq!(progress.receive(&text.into()).unwrap().len(), expected);
        }
    }

    /// Z3.3: an older server treats the list as the name of one channel.
    #[test]
    fn a_session_without_the_confirmation_is_no_feed() {
        assert_eq!(progress().receive(&"live".into()), Err(NoFeeds));
    }
}
