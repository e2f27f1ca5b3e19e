//! The format of a saved history.
//!
//! [`MAGIC`] is followed by items, and then by the CRC-32 of all earlier bytes. Numbers are
//! big-endian. A *string* is its length in 8 bytes, and then its content. An item begins with a
//! letter:
//!
//! | letter | item | fields |
//! |---|---|---|
//! | `d` | deletion | its JSON, as a string |
//! | `r` | record | see below |
//! | `t` | the date of the previous record, if it differs from the time stamp | 8 bytes |
//! | `l` | loss | origin (16 bytes), sequence number and time stamp (8 each), channel as a string |
//! | `g` | loss of all channels | the same without the channel |
//! | `f` | the run has ended, so no message follows | none |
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
//! Version 1 contains only records, without letters.

use std::num::NonZeroU64;

use mles_sansio::history::{Deletion, GeneralLoss, Loss};
use mles_sansio::{Entry, Frame, Kind, Name, Node, NodeId, Record, Sent};

const MAGIC_1: &[u8] = b"mles-endpoint history 1\n";
const MAGIC: &[u8] = b"mles-endpoint history 2\n";
const TEXT: u8 = 1;
const BINARY: u8 = 2;

#[derive(Default)]
pub(crate) struct Saved {
    pub(crate) deletions: Vec<Deletion>,
    pub(crate) records: Vec<(Name, Record)>,
    pub(crate) losses: Vec<Loss>,
    pub(crate) general_loss: Option<GeneralLoss>,
    pub(crate) is_final: bool,
}

pub(crate) fn encode(node: &Node, general_loss: Option<GeneralLoss>, is_final: bool) -> Vec<u8> {
    let mut writer = Writer(MAGIC.to_vec());
    for deletion in node.deletions() {
        writer.0.push(b'd');
        writer.string(deletion.to_string().as_bytes());
    }
    for (_, channel, record) in node.records_after(None) {
        writer.record(channel, record);
    }
    let general_origin = general_loss.map(|loss| loss.origin);
    for loss in node.losses().filter(|it| Some(it.origin) != general_origin) {
        writer.place(b'l', loss.origin, loss.seq, loss.ts);
        writer.string(loss.channel.as_bytes());
    }
    if let Some(loss) = general_loss {
        writer.place(b'g', loss.origin, loss.number, loss.ts);
    }

    let Writer(mut bytes) = writer;
    bytes.extend(is_final.then_some(b'f'));
    bytes.extend(crc32fast::hash(&bytes).to_be_bytes());
    bytes
}

/// Returns `None` if anything is wrong.
pub(crate) fn decode(bytes: &[u8]) -> Option<Saved> {
    let (content, checksum) = bytes.split_last_chunk()?;
    if crc32fast::hash(content) != u32::from_be_bytes(*checksum) {
        return None;
    }

    let has_letters = content.starts_with(MAGIC);
    let mut reader = Reader(content.strip_prefix(if has_letters { MAGIC } else { MAGIC_1 })?);
    let mut saved = Saved::default();
    while !reader.0.is_empty() {
        let [letter] = if has_letters { reader.array()? } else { *b"r" };
        match letter {
            b'd' => saved.deletions.push(Deletion::parse(reader.text()?)?),
            b'r' => saved.records.push(reader.record()?),
            b't' => saved.records.last_mut()?.1.other_date = NonZeroU64::new(reader.number()?),
            b'l' => {
                let (origin, seq, ts) = reader.place()?;
                let channel = reader.text()?.into();
                saved.losses.push(Loss::new(channel, origin, seq, ts));
            }
            b'g' => {
                let (origin, number, ts) = reader.place()?;
                saved.general_loss = Some(GeneralLoss { origin, number, ts });
            }
            b'f' => saved.is_final = true,
            _ => return None,
        }
    }
    Some(saved)
}

struct Writer(Vec<u8>);

impl Writer {
    fn record(&mut self, channel: &str, record: &Record) {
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
