//! The format of a saved history.
//!
//! [`MAGIC`] is followed by blocks. The first block is a whole history, and each later one was appended.
//! A block consists of the length of its items in 8 bytes, the CRC-32 of those 8 bytes, the items, and the
//! CRC-32 of the items.
//!
//! Numbers are big-endian. A *string* is its length in 8 bytes, and then its content. An item begins
//! with a letter:
//!
//! | letter | item | fields |
//! |---|---|---|
//! | `d` | deletion | its JSON, as a string |
//! | `r` | record | see below |
//! | `t` | the date of the previous record, if it differs from the time stamp | 8 bytes |
//! | `x` | expiry of the earlier records of a channel | the channel as a string |
//! | `l` | loss | origin (16 bytes), sequence number and time stamp (8 each), channel as a string |
//! | `g` | loss of all channels | the same without the channel |
//! | `f` | the run has ended, so no message follows unless another block does | none |
//!
//! A record has these fields:
//!
//! | field | bytes |
//! |---|---|
//! | origin | 16 |
//! | sequence number, time stamp | 8 each |
//! | sender and number of its `Sent`, or zeros | 8 each |
//! | 1 for text, 2 for binary | 1 |
//! | channel, uid, payload | a string each |
//!
//! A block with `f` lists all losses, and so replaces those of earlier blocks.
//!
//! Versions 1 and 2 have no blocks: the items are followed by the CRC-32 of all earlier bytes. Version 1
//! contains only records, without letters.

use std::collections::HashMap;
use std::num::NonZeroU64;

use mles_sansio::history::{Deletion, GeneralLoss, Loss};
use mles_sansio::{Entry, Frame, Kind, Name, Node, NodeId, Record, Sent};

const MAGIC_1: &[u8] = b"mles-endpoint history 1\n";
const MAGIC_2: &[u8] = b"mles-endpoint history 2\n";
const MAGIC: &[u8] = b"mles-endpoint history 3\n";
const BLOCK_HEADER: usize = 12;
const TEXT: u8 = 1;
const BINARY: u8 = 2;

#[derive(Default)]
pub(crate) struct Saved {
    pub(crate) deletions: Vec<Deletion>,
    pub(crate) records: Vec<(Name, Record)>,
    pub(crate) losses: Vec<Loss>,
    pub(crate) general_loss: Option<GeneralLoss>,
    pub(crate) is_final: bool,
    /// Whether it has the current version, so that blocks can follow.
    pub(crate) has_blocks: bool,
    /// For each expired channel, the number of all records at its last expiry.
    expiries: HashMap<Name, usize>,
}

pub(crate) fn encode(node: &Node, general_loss: Option<GeneralLoss>, is_final: bool) -> Vec<u8> {
    let mut items = Items::default();
    for deletion in node.deletions() {
        items.deletion(deletion);
    }
    for (_, channel, record) in node.records_after(None) {
        items.record(channel, record);
    }
    items.end(node, general_loss, is_final);

    let mut bytes = items.into_block();
    bytes.splice(..0, MAGIC.iter().copied());
    bytes
}

/// Returns `None` if anything is wrong, except for an incomplete last append.
pub(crate) fn decode(bytes: &[u8]) -> Option<Saved> {
    let mut saved = Saved::default();
    let Some(blocks) = bytes.strip_prefix(MAGIC) else {
        let content = checked(bytes)?;
        match content.strip_prefix(MAGIC_2) {
            Some(items) => saved.read(items, true)?,
            None => saved.read(content.strip_prefix(MAGIC_1)?, false)?,
        }
        return Some(saved);
    };

    let mut reader = Reader(blocks);
    saved.read(reader.block()?, true)?;
    while !reader.0.is_empty() {
        saved.is_final = false;
        let rest = reader.0;
        match reader.block() {
            Some(items) => saved.read(items, true)?,
            None if is_cut_off(rest) => break,
            None => return None,
        }
    }

    let mut indexes = 0..;
    let expiries = &saved.expiries;
    saved
        .records
        .retain(|(channel, _)| indexes.next() >= expiries.get(channel).copied());
    saved.has_blocks = true;
    Some(saved)
}

/// The bytes before a final CRC-32, if that is right.
fn checked(bytes: &[u8]) -> Option<&[u8]> {
    let (content, checksum) = bytes.split_last_chunk()?;
    (crc32fast::hash(content) == u32::from_be_bytes(*checksum)).then_some(content)
}

/// Whether these bytes are the beginning of a block. After a power cut, zeros can follow in place of the rest.
fn is_cut_off(rest: &[u8]) -> bool {
    let zeros = rest.iter().rev().take_while(|byte| **byte == 0).count();
    // A complete checksum can also end with a zero.
    let written = if zeros < 4 {
        rest
    } else {
        &rest[..rest.len() - zeros]
    };

    let mut reader = Reader(written);
    written.len() < BLOCK_HEADER
        || reader
            .block_length()
            .is_some_and(|length| reader.0.len() < length)
}

impl Saved {
    fn read(&mut self, items: &[u8], has_letters: bool) -> Option<()> {
        let mut reader = Reader(items);
        let earlier_losses = self.losses.len();
        while !reader.0.is_empty() {
            let [letter] = if has_letters { reader.array()? } else { *b"r" };
            match letter {
                b'd' => self.deletions.push(Deletion::parse(reader.text()?)?),
                b'r' => self.records.push(reader.record()?),
                b't' => self.records.last_mut()?.1.other_date = NonZeroU64::new(reader.number()?),
                b'x' => {
                    _ = self
                        .expiries
                        .insert(reader.text()?.into(), self.records.len())
                }
                b'l' => {
                    let (origin, seq, ts) = reader.place()?;
                    let channel = reader.text()?.into();
                    self.losses.push(Loss::new(channel, origin, seq, ts));
                }
                b'g' => {
                    let (origin, number, ts) = reader.place()?;
                    self.general_loss = Some(GeneralLoss { origin, number, ts });
                }
                b'f' => self.is_final = true,
                _ => return None,
            }
        }

        if self.is_final {
            self.losses.drain(..earlier_losses);
        }
        Some(())
    }
}

/// The content of a block.
#[derive(Default)]
pub(crate) struct Items(Vec<u8>);

impl Items {
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn into_block(self) -> Vec<u8> {
        let Self(mut bytes) = self;
        let length = (bytes.len() as u64).to_be_bytes();
        bytes.extend(crc32fast::hash(&bytes).to_be_bytes());
        bytes.splice(
            ..0,
            length
                .into_iter()
                .chain(crc32fast::hash(&length).to_be_bytes()),
        );
        bytes
    }

    pub(crate) fn deletion(&mut self, deletion: &Deletion) {
        self.0.push(b'd');
        self.string(deletion.to_string().as_bytes());
    }

    pub(crate) fn expiry(&mut self, channel: &str) {
        self.0.push(b'x');
        self.string(channel.as_bytes());
    }

    /// Adds all losses, and the mark of a run that has ended.
    pub(crate) fn end(&mut self, node: &Node, general_loss: Option<GeneralLoss>, is_final: bool) {
        let general_origin = general_loss.map(|loss| loss.origin);
        for loss in node
            .losses()
            .filter(|loss| Some(loss.origin) != general_origin)
        {
            self.place(b'l', loss.origin, loss.seq, loss.ts);
            self.string(loss.channel.as_bytes());
        }
        if let Some(loss) = general_loss {
            self.place(b'g', loss.origin, loss.number, loss.ts);
        }
        self.0.extend(is_final.then_some(b'f'));
    }

    pub(crate) fn record(&mut self, channel: &str, record: &Record) {
        self.place(b'r', record.origin, record.seq, record.ts);
        let sent = record.sent.map(|sent| (sent.sender, sent.number.get()));
        let (sender, number) = sent.unwrap_or_default();
        self.0.extend(sender.to_be_bytes());
        self.0.extend(number.to_be_bytes());

        let Frame { kind, payload } = &record.frame;
        self.0.push(if *kind == Kind::Text { TEXT } else { BINARY });
        for content in [channel.as_bytes(), record.uid.as_bytes(), payload] {
            self.string(content);
        }

        if let Some(date) = record.other_date {
            self.0.push(b't');
            self.0.extend(date.get().to_be_bytes());
        }
    }

    fn place(&mut self, letter: u8, origin: NodeId, seq: u64, ts: u64) {
        self.0.push(letter);
        self.0.extend(origin.0.to_be_bytes());
        self.0.extend(seq.to_be_bytes());
        self.0.extend(ts.to_be_bytes());
    }

    fn string(&mut self, content: &[u8]) {
        self.0.extend((content.len() as u64).to_be_bytes());
        self.0.extend(content);
    }
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    /// Returns the items of the next block.
    fn block(&mut self) -> Option<&'a [u8]> {
        let length = self.block_length()?;
        checked(self.0.split_off(..length)?)
    }

    /// Reads the header of a block, and returns the length of the rest.
    fn block_length(&mut self) -> Option<usize> {
        let length = Reader(checked(self.0.split_off(..BLOCK_HEADER)?)?).number()?;
        usize::try_from(length).ok()?.checked_add(4)
    }

    fn record(&mut self) -> Option<(Name, Record)> {
        let (origin, seq, ts) = self.place()?;
        let (sender, number) = (self.number()?, self.number()?);
        let sent = NonZeroU64::new(number).map(|number| Sent { sender, number });

        let [kind] = self.array()?;
        let (channel, uid) = (self.text()?.into(), self.text()?.into());
        let frame = match kind {
            TEXT => Frame::text(self.text()?.to_owned()),
            BINARY => Frame::binary(self.content()?.to_vec()),
            _ => return None,
        };

        let entry = Entry {
            origin,
            seq,
            ts,
            uid,
            frame,
        };
        Some((
            channel,
            Record {
                entry,
                sent,
                stamp: 0,
                other_date: None,
            },
        ))
    }

    fn place(&mut self) -> Option<(NodeId, u64, u64)> {
        let origin = NodeId(u128::from_be_bytes(self.array()?));
        Some((origin, self.number()?, self.number()?))
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.0.split_off(..N)?.try_into().ok()
    }

    fn number(&mut self) -> Option<u64> {
        self.array().map(u64::from_be_bytes)
    }

    fn content(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(self.number()?).ok()?;
        self.0.split_off(..length)
    }

    fn text(&mut self) -> Option<&'a str> {
        str::from_utf8(self.content()?).ok()
    }
}
