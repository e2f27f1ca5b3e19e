//! Records which message an edit, a retraction, a reaction or an alert's update belongs to (spec: V11).

use std::io::Read;
use std::ops::ControlFlow;
use std::path::Path;

use bytes::Bytes;
use mles_sansio::history::Deletion;
use mles_sansio::unstable::{Reference, Role, sequence};
use mles_sansio::{EntryId, Frame};
use rusqlite::{Connection, OptionalExtension, Row, params};

use super::notes::{HAS_REFERENCES, note, noted};
use super::read::Channel;
use super::tombstones;
use crate::history::base::changes::Stored;
use crate::history::file::sql::frame_with;
use crate::history::file::tables::deletions;
use crate::history::file::tables::kept::key;
use crate::history::file::trouble::Trouble;

/// The columns that [`parse`] reads.
pub(crate) const COLUMNS: &str = "role, target_server, target_seq";

/// The texts that end with a bracket or lie in a file, and the small files with a caption.
const CANDIDATES: &str = "SELECT channel, name, server, seq, uid, payload, has_file IS 1 \
    FROM archived NOT INDEXED CROSS JOIN kept ON kept.id = channel \
    WHERE iif(typeof(payload) = 'text', has_file = 1 OR substr(CAST(payload AS BLOB), -1) = x'29', \
    substr(payload, -5) = x'006e6f7465')";

/// The reference in the columns from `first` on.
pub(crate) fn parse(row: &Row<'_>, first: usize) -> Option<Reference> {
    let number = |offset| row.get(first + offset).map(i64::cast_unsigned).ok();
    let roles = [Role::Edit, Role::Update, Role::Retraction, Role::Reaction];
    Some(Reference {
        role: *roles.get(usize::try_from(number(0)?).ok()?)?,
        target: EntryId {
            server: number(1)?,
            number: number(2)?,
        },
    })
}

/// Completes the row of a message, and returns its reference. An ordinary message needs no statement.
#[inline]
fn record(
    connection: &Connection,
    row: [i64; 3],
    uid: &str,
    frame: &Frame,
) -> Result<Option<Reference>, Trouble> {
    let reference = Reference::of(uid, frame);
    let sequence = sequence::key(uid, frame);
    if reference.is_some() || sequence.is_some() {
        update(connection, row, reference, sequence)?;
    }
    Ok(reference)
}

fn update(
    connection: &Connection,
    row: [i64; 3],
    reference: Option<Reference>,
    sequence: Option<u64>,
) -> Result<(), Trouble> {
    let update = "UPDATE archived SET role = ?, target_server = ?, target_seq = ?, sequence = ? \
                  WHERE channel = ? AND server = ? AND seq = ?";
    connection.prepare_cached(update)?.execute(params![
        reference.map(|reference| reference.role as i64),
        reference.map(|reference| reference.target.server.cast_signed()),
        reference.map(|reference| reference.target.number.cast_signed()),
        sequence.map(u64::cast_signed),
        row[0],
        row[1],
        row[2],
    ])?;
    Ok(())
}

/// Completes a new row. Returns the deletion of an edit whose original is deleted already.
#[inline]
pub(super) fn add(
    connection: &Connection,
    channel: i64,
    stored: &Stored,
) -> Result<Option<Deletion>, Trouble> {
    let (name, new) = (&stored.channel, &stored.record);
    let reference = record(connection, key(channel, new.id()), &new.uid, &new.frame)?;

    let Some(edit) = reference.filter(|edit| edit.role == Role::Edit) else {
        return Ok(None);
    };
    let is_late = tombstones::find(connection, name, edit.target)?.is_some()
        && deletions::find(connection, name, edit.target)?
            .is_none_or(|deletion| deletion.may_be_by(&new.uid));
    Ok(is_late.then(|| Deletion::new(name.clone(), new.id().into(), new.ts)))
}

/// Completes the rows of an archive that an earlier version has written, or that a salvage or a restore has changed.
pub(super) fn record_once(connection: &Connection, folder: &Path) -> Result<(), Trouble> {
    if noted(connection, HAS_REFERENCES)?.is_some() {
        return Ok(());
    }

    let mut select = connection.prepare(CANDIDATES)?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        // The daily check deals with damaged rows.
        let texts = (row.get_ref(1)?.as_str(), row.get_ref(4)?.as_str());
        let frame = frame_with(row.get_ref(5)?, Bytes::copy_from_slice);
        let numbers = (row.get(0), row.get::<_, i64>(2), row.get::<_, i64>(3));
        let ((Ok(name), Ok(uid)), Some(mut frame), (Ok(channel), Ok(server), Ok(seq))) =
            (texts, frame, numbers)
        else {
            continue;
        };

        let id = EntryId {
            server: server.cast_unsigned(),
            number: seq.cast_unsigned(),
        };
        if row.get(6)?
            && let Some(mut file) = Channel::open(connection, folder, name)?.open_payload(id)?
        {
            let mut payload = Vec::new();
            file.read_to_end(&mut payload)?;
            frame.payload = payload.into();
        }
        record(connection, [channel, server, seq], uid, &frame)?;
    }
    note(connection, HAS_REFERENCES, 1)
}

/// Returns a deletion for each version that goes with the deleted messages. Their rows must still exist.
pub(crate) fn versions_of(
    connection: &Connection,
    deletion: &Deletion,
) -> Result<Vec<Deletion>, Trouble> {
    let channel = Channel::open(connection, Path::new(""), &deletion.channel)?;
    let mut claims = Vec::new();
    channel.scan_references(deletion.range, &mut |message| {
        let Some(reference) = message.reference.filter(|claim| claim.is_version()) else {
            return ControlFlow::Break(());
        };
        let record = message.record;
        if !deletion.range.contains(record.id()) {
            claims.push((reference, record.id(), record.ts, record.entry.uid));
        }
        ControlFlow::Continue(())
    })?;

    let select = "SELECT uid FROM archived WHERE channel = ? AND server = ? AND seq = ?";
    let mut select = connection.prepare_cached(select)?;
    let mut versions = Vec::new();
    for (Reference { role, target }, id, ts, uid) in claims {
        let author = select.query_row(key(channel.id, target), |row| row.get::<_, String>(0));
        if deletion.extends_to(role, &uid, author.optional()?.as_deref()) {
            let mut version = Deletion::new(deletion.channel.clone(), id.into(), ts);
            version.ts = deletion.ts;
            versions.push(version);
        }
    }
    Ok(versions)
}
