//! Converts live messages once for all followers of a channel.
//!
//! An I/O thread writes the same frames to one follower after the other. It remembers its latest conversions, and
//! recognises the frames by their bytes.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use mles_sansio::Name;

use super::{BINARY, Format, Reader, Stage, TEXT};

/// Limit on the remembered conversions. One write to a follower has up to 32 pieces.
const CONVERSIONS_MAX: usize = 40;

struct Conversion {
    channel: Name,
    is_chunked: bool,
    frames: Vec<u8>,
    /// The lines, as they appear in the response.
    output: Rc<[u8]>,
}

thread_local! {
    /// Oldest first.
    static CONVERSIONS: RefCell<VecDeque<Conversion>> = const { RefCell::new(VecDeque::new()) };
}

impl Reader {
    /// Converts the whole messages at the start of `bytes`. Returns their length and the output, or `None` if the output
    /// could depend on this reader. The reader must have no unsent bytes.
    pub(super) fn convert_shared(&mut self, bytes: &[u8]) -> Option<(usize, Rc<[u8]>)> {
        let is_between_frames = self.current.is_none() && self.frame_head.is_empty();
        let Format::Channel(channel) = &self.format else {
            return None;
        };
        if self.stage != Stage::Live || self.has_gap || !is_between_frames {
            return None;
        }
        let frames = Some(whole_messages(bytes)).filter(|it| !it.is_empty())?;
        let (channel, is_chunked) = (channel.clone(), self.is_chunked);
        let output = CONVERSIONS.with_borrow_mut(|all| {
            let is_same = |it: &&Conversion| {
                it.is_chunked == is_chunked && it.channel == channel && it.frames == frames
            };
            if let Some(known) = all.iter().rev().find(is_same) {
                return known.output.clone();
            }
            let lines = self.lines_of(frames);
            self.queue(&lines);
            let output = Rc::from(std::mem::take(&mut self.unsent).rest());
            // A gap notice at the end changes the next line.
            if !self.has_gap && self.stage == Stage::Live {
                all.drain(..(all.len() + 1).saturating_sub(CONVERSIONS_MAX));
                all.push_back(Conversion {
                    channel,
                    is_chunked,
                    frames: frames.to_vec(),
                    output: Rc::clone(&output),
                });
            }
            output
        });
        Some((frames.len(), output))
    }
}

/// The complete data frames at the start of a piece.
fn whole_messages(bytes: &[u8]) -> &[u8] {
    let mut end = 0;
    loop {
        let length = match bytes[end..] {
            [TEXT | BINARY, short @ ..126, ..] => 2 + usize::from(short),
            [TEXT | BINARY, 126, high, low, ..] => 4 + usize::from(u16::from_be_bytes([high, low])),
            _ => return &bytes[..end],
        };
        if end + length > bytes.len() {
            return &bytes[..end];
        }
        end += length;
    }
}
