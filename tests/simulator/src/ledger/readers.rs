//! The record of each reader: its connections, its messages and its notices.

use std::collections::BTreeSet;

use super::{ALTERED, Accepted, Id, Ledger, Receipt, Violation, number_in};
use crate::plan::{Key, Kind, ReaderSetup, Time, seconds};

#[derive(Clone)]
pub(super) struct Reader {
    pub(super) name: String,
    pub(super) setup: ReaderSetup,
    /// The server of its current connection, and the start of that connection.
    pub(super) connection: (usize, Time),
    pub(super) has_moved: bool,
    /// The server of its first complete replay.
    pub(super) first_server: usize,
    pub(super) stubs: Vec<Id>,
    pub(super) first_caught_up: Option<Time>,
    pub(super) is_caught_up: bool,
    pub(super) up_to_date: Vec<UpToDate>,
    pub(super) deliveries: Vec<Delivery>,
    pub(super) gaps: Vec<Gap>,
}

#[derive(Clone, Copy)]
pub(super) struct Delivery {
    pub(super) message: usize,
    pub(super) id: Id,
    pub(super) position: u64,
    pub(super) date: u64,
    pub(super) at: Time,
    pub(super) server: usize,
    pub(super) connected_at: Time,
    /// Whether it has arrived after the end of the replay.
    pub(super) is_live: bool,
}

/// At the time `at`, a reader has passed everything that a server had before `until`.
#[derive(Clone, Copy)]
pub(super) struct UpToDate {
    pub(super) connection: (usize, Time),
    pub(super) until: Time,
    pub(super) at: Time,
}

#[derive(Clone)]
pub(super) struct Gap {
    pub(super) at: Time,
    /// The number of deliveries before the notice.
    pub(super) place: usize,
    /// The first id of a member's `since`.
    pub(super) after: Option<Id>,
}

impl Reader {
    pub(super) fn got(&self) -> BTreeSet<usize> {
        self.deliveries
            .iter()
            .map(|delivery| delivery.message)
            .collect()
    }

    /// Whether a message is from before the first replay of a member that has not asked for all messages.
    pub(super) fn starts_after(&self, copy: &Accepted) -> bool {
        matches!(self.setup.kind, Kind::Usual | Kind::Newest)
            && self.first_caught_up.is_none_or(|at| copy.at() <= at)
    }

    pub(super) fn reads(&self, channel: usize) -> bool {
        channel == self.setup.channel || self.setup.kind.is_feed() && self.setup.key != Key::Guest
    }

    pub(super) fn receipts<'a>(&self, copy: &'a Accepted) -> impl Iterator<Item = &'a Receipt> {
        copy.receipts
            .iter()
            .filter(|receipt| receipt.server == self.setup.server && !receipt.is_forgotten())
    }

    /// A violation with what the reader has got.
    pub(super) fn violates(&self, property: &'static str, what: String) -> Result<(), Violation> {
        let mut got = Vec::from_iter(
            self.deliveries
                .iter()
                .map(|delivery| format!("m{}", delivery.message)),
        );
        for gap in self.gaps.iter().rev() {
            got.insert(gap.place, format!("(gap at {})", seconds(gap.at)));
        }
        let evidence = format!(
            "{} ({}) {what}. It got: {}",
            self.name,
            self.setup,
            got.join(" ")
        );
        Err(Violation {
            property,
            reader: Some(self.setup.kind),
            evidence,
        })
    }
}

impl Ledger<'_> {
    /// One of the ids that a reader has got.
    pub(crate) fn pick(&self, reader: usize, choice: usize) -> Option<Id> {
        let deliveries = &self.readers[reader].deliveries;
        Some(deliveries[choice.checked_rem(deliveries.len())?].id)
    }

    pub(crate) fn add_reader(&mut self, name: String, setup: ReaderSetup) -> usize {
        self.readers.push(Reader {
            name,
            setup,
            connection: (setup.server, 0),
            has_moved: false,
            first_server: setup.server,
            stubs: Vec::new(),
            first_caught_up: None,
            is_caught_up: false,
            up_to_date: Vec::new(),
            deliveries: Vec::new(),
            gaps: Vec::new(),
        });
        self.readers.len() - 1
    }

    /// A reader that reads once.
    pub(crate) fn add_snapshot(&mut self, setup: ReaderSetup, now: Time) -> usize {
        let reader = self.add_reader(format!("The reader at {}", seconds(now)), setup);
        self.connect(reader, setup.server, now);
        self.catch_up(reader, now);
        reader
    }

    pub(crate) fn connect(&mut self, reader: usize, server: usize, now: Time) {
        let reader = &mut self.readers[reader];
        (reader.connection, reader.is_caught_up) = ((server, now), false);
        reader.has_moved |= server != reader.setup.server;
    }

    /// The reader has reached the end of a replay.
    pub(crate) fn catch_up(&mut self, reader: usize, now: Time) {
        if self.readers[reader].first_caught_up.is_none() {
            self.readers[reader].first_caught_up = Some(now);
            self.readers[reader].first_server = self.readers[reader].connection.0;
        }
        self.readers[reader].is_caught_up = true;
        let connection @ (_, until) = self.readers[reader].connection;
        self.readers[reader].up_to_date.push(UpToDate {
            connection,
            until,
            at: now,
        });
    }

    pub(crate) fn deliver(
        &mut self,
        reader: usize,
        at: Time,
        payload: &[u8],
        id: Id,
        [position, date]: [u64; 2],
    ) {
        let (reader, message) = (
            &mut self.readers[reader],
            number_in(payload).expect("only messages are delivered"),
        );
        assert!(
            !payload.ends_with(ALTERED),
            "Violated: m{message} is delivered with altered bytes"
        );
        let (server, connected_at) = reader.connection;
        // Live messages keep the order of their arrival.
        let receipts = self.messages[message]
            .copies
            .iter()
            .flat_map(|copy| &copy.receipts);
        let arrival = receipts
            .filter(|receipt| receipt.server == server)
            .map(|receipt| receipt.at)
            .min();
        if let Some(until) = arrival.filter(|_| reader.is_caught_up) {
            reader.up_to_date.push(UpToDate {
                connection: reader.connection,
                until,
                at,
            });
        }
        reader.deliveries.push(Delivery {
            message,
            id,
            position,
            date,
            at,
            server,
            connected_at,
            is_live: reader.is_caught_up,
        });
    }

    /// A page shows a message whose payload has expired.
    pub(crate) fn deliver_stub(&mut self, reader: usize, id: Id) {
        self.readers[reader].stubs.push(id);
    }

    pub(crate) fn report_gap(&mut self, reader: usize, at: Time, after: Option<Id>) {
        let reader = &mut self.readers[reader];
        reader.gaps.push(Gap {
            at,
            place: reader.deliveries.len(),
            after,
        });
    }
}
