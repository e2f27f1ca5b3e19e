//! Older ways to write a [`Line`]. Our own programs do not use them.

use mles_sansio::envelope::Envelope;
use mles_sansio::feed::Cursor;
use mles_sansio::{EntryId, Kind};

use super::line::{Content, Layout, Line};

/// Begins the line of a message, up to its field `kind` (Q5.1).
pub fn begin_message(id: EntryId, ts: u64, uid: &str, kind: Kind, out: &mut String) {
    let mut line = Line::new(Layout::Http, Content::Payload(kind));
    line.id = Some(id);
    line.ts = Some(ts);
    line.uid = Some(uid);
    line.write_first_fields(out);
}

/// The same for a message of a feed (Z4.1).
pub fn begin_feed_message(
    (channel, cursor): (&str, Cursor),
    envelope: &Envelope,
    kind: Kind,
    out: &mut String,
) {
    Line::of_feed(channel, cursor, envelope, kind).write_first_fields(out);
}

/// Ends the line of a message.
pub fn end_message(is_replay: bool, follows_gap: bool, out: &mut String) {
    let mut line = Line::new(Layout::Http, Content::Payload(Kind::Text));
    line.is_replay = is_replay;
    line.follows_gap = follows_gap;
    line.write_last_fields(out);
}
