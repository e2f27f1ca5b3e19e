//! The lines of a feed (spec: Z4.1).

use mles_sansio::Frame;
use mles_sansio::unstable::GAP_NOTICE;
use mles_sansio::unstable::Item;

use super::{Format, Reader};
use crate::json;
use crate::json::line::Line;

impl Reader {
    /// Like [`new`](Self::new), for a header from [`compose_header`](mles_sansio::unstable::compose_header).
    #[must_use]
    pub fn of_feed(header: Frame, head: Vec<u8>, follows: bool, is_chunked: bool) -> Self {
        Self {
            format: Format::Feed,
            ..Self::new(header, "".into(), head, follows, is_chunked)
        }
    }

    /// Writes the line of a notice, or that of a message up to its payload.
    pub(super) fn begin_feed_line(&mut self, start: &Frame, lines: &mut String) {
        match Item::parse(start) {
            Some(Item::Message {
                channel,
                cursor,
                envelope,
                frame,
            }) => {
                Line::of_feed(&channel, cursor, &envelope, frame.kind).begin(lines);
                self.begin_payload(frame);
            }
            Some(Item::Deleted { channel, ranges }) => {
                json::write_deletion(&channel, &ranges, lines);
                lines.push('\n');
            }
            Some(Item::Gap | Item::Confirmation { gap: true, .. }) => lines.push_str(GAP_NOTICE),
            Some(Item::Mark) => self.end_replay(),
            Some(_) | None => {}
        }
    }
}
