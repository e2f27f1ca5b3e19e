//! Records what was sent, what happened to the servers, and what each reader got. It uses no code of the product.

use std::collections::BTreeMap;
use std::fmt;

use crate::plan::{Action, Kind, SECOND, SKEW_MAX, Setup, Step, Time};

mod agreement;
pub(crate) mod archives;
mod clocks;
mod completeness;
mod damage;
mod faults;
mod notices;
mod owed;
mod pages;
pub(crate) mod planted;
pub(crate) mod protection;
mod readers;
mod safety;
mod sequence;

use readers::{Delivery, Gap, Reader};

pub(crate) const NOTHING_PANICS: &str = "nothing panics";

#[derive(Debug)]
pub(crate) struct Violation {
    pub(crate) property: &'static str,
    /// The kind of reader that has noticed it.
    pub(crate) reader: Option<Kind>,
    pub(crate) evidence: String,
}

impl Violation {
    pub(crate) fn new(property: &'static str, evidence: impl Into<String>) -> Self {
        Self {
            property,
            reader: None,
            evidence: evidence.into(),
        }
    }

    /// Whether both violations can have the same cause. The first words of a panic identify it.
    pub(crate) fn resembles(&self, other: &Self) -> bool {
        let [own, others] = [self, other].map(|violation| violation.evidence.split(' ').take(2));
        (self.property, self.reader) == (other.property, other.reader)
            && (self.property != NOTHING_PANICS || own.eq(others))
    }
}

/// The id that a server has given to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Id {
    pub(crate) origin: u64,
    pub(crate) number: u64,
}

impl Id {
    pub(crate) fn new(origin: u64, number: u64) -> Self {
        Self { origin, number }
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (origin, number) = text.split_once('.')?;
        Some(Self::new(
            u64::from_str_radix(origin, 16).ok()?,
            number.parse().ok()?,
        ))
    }

    /// From the header of a message on a link (F1.1).
    pub(crate) fn of_label(label: &[u8]) -> Option<Self> {
        let label: serde_json::Value = serde_json::from_slice(label).ok()?;
        Self::parse(&format!(
            "{}.{}",
            label["node"].as_str()?.get(..12)?,
            label["seq"]
        ))
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:012x}.{}", self.origin, self.number)
    }
}

/// The text of a message, such as `m17` with spaces after it.
pub(crate) fn payload(message: usize, size: usize) -> Vec<u8> {
    let mut text = format!("m{message} ").into_bytes();
    text.resize(size.max(text.len()), b' ');
    text
}

/// The end of an altered payload file.
pub(crate) const ALTERED: &[u8] = b"\0altered";

pub(crate) fn number_in(payload: &[u8]) -> Option<usize> {
    let word = payload
        .strip_prefix(b"m")?
        .split(|byte| *byte == b' ')
        .next()?;
    str::from_utf8(word).ok()?.parse().ok()
}

pub(crate) struct Ledger<'a> {
    setup: &'a Setup,
    steps: Vec<Step>,
    messages: Vec<Message>,
    /// The size of all messages with their envelopes.
    bytes: usize,
    readers: Vec<Reader>,
    pub(crate) invitation: Option<Invitation>,
    /// The server and the message of each damaged payload file.
    pub(crate) damaged_payloads: Vec<(usize, usize)>,
    /// The archive of each server without faults, from when another server's file was first damaged.
    pub(crate) intact_archives: BTreeMap<usize, Vec<archives::Archive>>,
    /// The channels in the file of each server, at the end of the audit.
    pub(crate) final_archives: Vec<Vec<archives::Archive>>,
    pub(crate) has_loss_on_link: bool,
    /// When each server has got its first copies from repair.
    pub(crate) first_copies: BTreeMap<usize, Time>,
    pub(crate) revoked_at: Option<Time>,
    /// From then on, everything has had the time to recover.
    pub(crate) audit_at: Option<Time>,
}

/// How the guest's key hides older messages.
#[derive(Clone, Copy)]
pub(crate) enum Invitation {
    /// It hides the dates before [`GUEST_FROM`](crate::plan::GUEST_FROM).
    FromDate,
    /// The operator has asked a server for its counter, as `--from now` does.
    Now {
        server: usize,
        at: Time,
        counter: u64,
    },
}

struct Message {
    channel: usize,
    /// Its size with its envelope.
    bytes: usize,
    /// The reader that has sent it, and the number of its run. `None` for HTTP.
    sender: Option<(usize, usize)>,
    /// One for each time that a server has accepted it.
    copies: Vec<Accepted>,
    /// When a deletion may first have included it.
    deleted_at: Option<Time>,
}

impl Message {
    fn may_be_deleted(&self) -> bool {
        self.deleted_at.is_some()
    }
}

struct Accepted {
    id: Id,
    position: u64,
    /// The clock of the server that has accepted it.
    date: u64,
    /// The first receipt is that of the server that has accepted it.
    receipts: Vec<Receipt>,
    deleted: Option<Deleted>,
}

/// A server has confirmed a deletion.
#[derive(Clone, Copy)]
struct Deleted {
    server: usize,
    at: Time,
    is_forgotten: bool,
}

impl Accepted {
    fn at(&self) -> Time {
        self.receipts[0].at
    }
}

/// A server has had a message.
#[derive(Clone, Copy)]
pub(crate) struct Receipt {
    pub(crate) server: usize,
    pub(crate) at: Time,
    /// The number of earlier receipts for all copies of the message. Two copies can arrive at the same time.
    pub(crate) order: usize,
    pub(crate) is_kept: bool,
    /// When a fault may have destroyed every trace of it on that server.
    pub(crate) forgotten_at: Option<Time>,
    /// Whether the sender was told that the message is stored there.
    pub(crate) is_promised: bool,
}

impl Receipt {
    fn is_forgotten(&self) -> bool {
        self.forgotten_at.is_some()
    }

    fn is_forgotten_at(&self, time: Time) -> bool {
        self.forgotten_at.is_some_and(|at| at <= time)
    }
}

/// What a fault destroys.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Amnesia {
    Memory,
    /// The memory, and everything that is not synced.
    Cache,
    Disk,
}

#[derive(Clone, Copy)]
pub(crate) enum Erasure {
    Since(u64),
    Sender(usize),
    One(Id),
}

impl<'a> Ledger<'a> {
    pub(crate) fn new(setup: &'a Setup) -> Self {
        Self {
            setup,
            steps: Vec::new(),
            messages: Vec::new(),
            bytes: 0,
            readers: Vec::new(),
            invitation: None,
            damaged_payloads: Vec::new(),
            intact_archives: BTreeMap::new(),
            final_archives: Vec::new(),
            has_loss_on_link: false,
            first_copies: BTreeMap::new(),
            revoked_at: None,
            audit_at: None,
        }
    }

    pub(crate) fn note_step(&mut self, step: Step) {
        // A server has one clock, so a new error ends the previous one.
        let sets_clock = |other: &Step| {
            other.target == step.target
                && matches!(other.action, Action::ClockAhead | Action::ClockBehind)
        };
        if sets_clock(&step)
            && let Some(previous) = self.steps.iter_mut().rfind(|other| sets_clock(other))
        {
            previous.lasts = previous.lasts.min(step.at - previous.at);
        }
        self.steps.push(step);
    }

    pub(crate) fn message_count(&self) -> usize {
        self.messages.len()
    }

    pub(crate) fn add_message(
        &mut self,
        channel: usize,
        size: usize,
        sender: Option<(usize, usize)>,
    ) -> usize {
        let bytes = size + 150;
        self.bytes += bytes;
        self.messages.push(Message {
            channel,
            bytes,
            sender,
            copies: Vec::new(),
            deleted_at: None,
        });
        self.messages.len() - 1
    }

    pub(crate) fn channel_of(&self, message: usize) -> usize {
        self.messages[message].channel
    }

    pub(crate) fn ids_of(&self, message: usize) -> impl Iterator<Item = Id> {
        self.messages[message].copies.iter().map(|copy| copy.id)
    }

    /// Returns whether the message was accepted before.
    pub(crate) fn accept(
        &mut self,
        message: usize,
        id: Id,
        [position, date]: [u64; 2],
        receipt: Receipt,
    ) -> bool {
        let copies = &mut self.messages[message].copies;
        copies.push(Accepted {
            id,
            position,
            date,
            receipts: vec![receipt],
            deleted: None,
        });
        copies.len() > 1
    }

    pub(crate) fn receipt_count(&self, message: usize) -> usize {
        let copies = self.messages[message].copies.iter();
        copies.map(|copy| copy.receipts.len()).sum()
    }

    /// A message has arrived over a link.
    pub(crate) fn receive(&mut self, message: usize, id: Id, receipt: Receipt) {
        let copy = self.messages[message]
            .copies
            .iter_mut()
            .find(|copy| copy.id == id);
        copy.expect("a message keeps its id").receipts.push(receipt);
    }

    /// A sender has ended without a warning, which is a promise unless a server without an archive has confirmed the message.
    pub(crate) fn imply_promise(&mut self, message: usize, server: usize, is_current: bool) {
        let copies = &self.messages[message].copies;
        let mut firsts = copies.iter().map(|copy| copy.receipts[0]);
        if copies.is_empty() || firsts.any(|first| first.is_kept) {
            self.promise(message, server, is_current);
        }
    }

    /// The sender was told that a message is stored. `is_current`: the process that has said so still runs.
    pub(crate) fn promise(&mut self, message: usize, server: usize, is_current: bool) {
        assert!(
            !self.messages[message].copies.is_empty(),
            "m{message} is confirmed, but no server has accepted it"
        );
        let receipts = self.messages[message]
            .copies
            .iter_mut()
            .flat_map(|copy| &mut copy.receipts);
        if let Some(receipt) = receipts
            .filter(|receipt| receipt.server == server)
            .max_by_key(|receipt| receipt.at)
        {
            receipt.is_promised = receipt.is_kept;
            receipt
                .forgotten_at
                .take_if(|_| receipt.is_promised && is_current);
        }
    }

    /// The operator has read `pages`, and has then deleted messages on that server.
    pub(crate) fn erase(&mut self, pages: usize, erasure: Erasure, is_stored: bool, now: Time) {
        let Reader {
            setup, deliveries, ..
        } = &self.readers[pages];
        for message in self
            .messages
            .iter_mut()
            .filter(|message| message.channel == setup.channel)
        {
            for copy in &mut message.copies {
                let shown = deliveries.iter().find(|delivery| delivery.id == copy.id);
                let matches = match erasure {
                    Erasure::Since(date) => shown
                        .map_or(copy.date + SKEW_MAX + SECOND >= date, |shown| {
                            shown.date >= date
                        }),
                    Erasure::Sender(reader) => {
                        message.sender.is_some_and(|(sender, _)| sender == reader)
                    }
                    Erasure::One(id) => copy.id == id,
                };
                message.deleted_at = message.deleted_at.or(matches.then_some(now));
                if matches && is_stored && shown.is_some() {
                    copy.deleted = Some(Deleted {
                        server: setup.server,
                        at: now,
                        is_forgotten: false,
                    });
                }
            }
        }
    }
}
