//! A feed in the format of another API, as lines or as the messages of a WebSocket.

use std::fmt::Debug;

use mles_common::websocket::encode_header;
use mles_sansio::unstable::Item;
use mles_sansio::{CloseReason, Frame, Kind, Violation};

use super::{BINARY, Format, PING, Reader, Stage, TEXT};

/// Bytes that are kept of the start and of the end of a large frame. A slow client therefore needs
/// no memory for the rest.
const START: usize = 80 << 10;
const END: usize = 16 << 10;

/// The first byte of a close frame.
const CLOSE: u8 = 0x88;

/// Decides what the client of a feed receives.
pub trait Translator: Debug + Send + Sync {
    /// The text for an item, if the client gets one.
    fn item(&mut self, excerpt: Excerpt) -> Option<String>;

    /// The line that shows an HTTP client that the connection is alive.
    fn keep_alive(&mut self) -> String;
}

/// An item of a feed. A message of more than 64 KiB may lack its middle.
#[derive(Debug)]
#[non_exhaustive]
pub struct Excerpt {
    /// The item.
    pub item: Item,
    /// The number of bytes that its payload lacks.
    pub omitted: usize,
}

#[derive(Debug)]
pub(super) struct Translation {
    translator: Box<dyn Translator>,
    is_websocket: bool,
    /// Of the current frame.
    omitted: usize,
}

impl Reader {
    /// Lets a translator write the lines of a [feed](Self::of_feed). With `is_websocket`, each line
    /// is a text message instead, and the head of the response must accept the upgrade.
    #[must_use]
    pub fn translated(self, translator: Box<dyn Translator>, is_websocket: bool) -> Self {
        let translation = Translation {
            translator,
            is_websocket,
            omitted: 0,
        };
        Self {
            format: Format::Translated(Box::new(translation)),
            is_chunked: self.is_chunked && !is_websocket,
            ..self
        }
    }

    pub(crate) fn is_websocket(&self) -> bool {
        matches!(&self.format, Format::Translated(it) if it.is_websocket)
    }

    /// Handles the part of a frame that has arrived. `first` is the first byte of the frame.
    pub(super) fn translate(&mut self, first: u8, is_whole: bool, lines: &mut String) {
        let Format::Translated(translation) = &mut self.format else {
            return;
        };
        if self.payload.len() > START + 2 * END {
            translation.omitted += self.payload.drain(START..self.payload.len() - END).len();
        }
        if !is_whole {
            return;
        }
        let (payload, out) = (std::mem::take(&mut self.payload), &mut self.unsent.bytes);
        let kind = match first {
            TEXT => Kind::Text,
            BINARY => Kind::Binary,
            CLOSE if asks_to_reconnect(&payload) => return,
            // A control frame has at most 125 bytes.
            _ if translation.is_websocket => {
                return out.extend([first, payload.len() as u8].into_iter().chain(payload));
            }
            PING => {
                self.was_pinged = true;
                return lines.extend([&translation.translator.keep_alive(), "\n"]);
            }
            _ => return,
        };
        let (payload, omitted) = (payload.into(), std::mem::take(&mut translation.omitted));
        let item = Item::parse(&Frame { kind, payload });
        match item.filter(|_| matches!(self.stage, Stage::Replay | Stage::Live)) {
            Some(Item::Mark) => self.end_replay(),
            Some(item) => match translation.translator.item(Excerpt { item, omitted }) {
                Some(text) if translation.is_websocket => {
                    let (header, used) = encode_header(Kind::Text, text.len());
                    out.extend_from_slice(&header[..used]);
                    out.extend_from_slice(text.as_bytes());
                }
                Some(text) => lines.extend([&text, "\n"]),
                None => {}
            },
            None => {}
        }
    }
}

/// ntfy's Android app ignores close frames for minutes, but reconnects at once if the connection just ends.
fn asks_to_reconnect(close: &[u8]) -> bool {
    let codes = [
        CloseReason::Restarting.code(),
        Violation::Lagging.code(),
        Violation::NoAnswer.code(),
    ];
    codes
        .iter()
        .any(|code| close.starts_with(&code.to_be_bytes()))
}
