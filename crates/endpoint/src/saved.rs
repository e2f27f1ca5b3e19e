//! The format of a saved history.
//!
//! [`MAGIC`] is followed by the records, and then by the CRC-32 of all earlier bytes. Numbers are
//! big-endian. A record has these fields:
//!
//! | field | bytes |
//! |---|---|
//! | origin | 16 |
//! | sequence number, time stamp | 8 each |
//! | sender and number of its `Sent`, or zeros | 8 each |
//! | 1 for text, 2 for binary | 1 |
//! | channel, uid, payload | 8 for the length, then the content |

use std::num::NonZeroU64;

use mles_sansio::{Entry, Frame, Kind, Name, Node, NodeId, Record, Sent};

const MAGIC: &[u8] = b"mles-endpoint history 1\n";
const TEXT: u8 = 1;
const BINARY: u8 = 2;

pub(crate) fn encode(node: &Node) -> Vec<u8> {
    let mut bytes = MAGIC.to_vec();
    for (_, channel, record) in node.records_after(None) {
        let sent = record.sent.map(|sent| (sent.sender, sent.number.get()));
        let (sender, number) = sent.unwrap_or_default();
        bytes.extend(record.origin.0.to_be_bytes());
        for field in [record.seq, record.ts, sender, number] {
            bytes.extend(field.to_be_bytes());
        }

        let Frame { kind, payload } = &record.frame;
        bytes.push(if *kind == Kind::Text { TEXT } else { BINARY });
        for content in [channel.as_bytes(), record.uid.as_bytes(), payload] {
            bytes.extend((content.len() as u64).to_be_bytes());
            bytes.extend(content);
        }
    }

    bytes.extend(crc32fast::hash(&bytes).to_be_bytes());
    bytes
}

/// Returns the records with their channels, or `None` if anything is wrong.
pub(crate) fn decode(bytes: &[u8]) -> Option<Vec<(Name, Record)>> {
    let (content, checksum) = bytes.split_last_chunk()?;
    if crc32fast::hash(content) != u32::from_be_bytes(*checksum) {
        return None;
    }

    let mut reader = Reader(content.strip_prefix(MAGIC)?);
    let mut records = Vec::new();
    while !reader.0.is_empty() {
        records.push(reader.record()?);
    }
    Some(records)
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn record(&mut self) -> Option<(Name, Record)> {
        let origin = NodeId(u128::from_be_bytes(self.array()?));
        let (seq, ts) = (self.number()?, self.number()?);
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
            },
        ))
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
