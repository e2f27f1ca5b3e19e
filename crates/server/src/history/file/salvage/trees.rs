//! Reads the records of SQLite's b-trees, and trusts no byte of them.
//!
//! SQLite itself stops at the first bad page, and reaches nothing below a bad inner page or behind a bad header.

use rusqlite::types::ValueRef;

use super::pages::{Pages, u32_at};
use crate::history::file::trouble::Trouble;

const INDEX_INNER: u8 = 2;
const TABLE_INNER: u8 = 5;
const INDEX_LEAF: u8 = 10;
const TABLE_LEAF: u8 = 13;

/// The file's header precedes the first page's.
const FILE_HEADER: usize = 100;

/// A row of a table, or an entry of an index.
pub(super) struct Record<'a> {
    /// `None` in an index, and in a table without row ids.
    pub(super) rowid: Option<i64>,
    pub(super) values: Vec<ValueRef<'a>>,
    /// Whether the bytes after the record are damaged, so that its own last bytes may be too.
    pub(super) is_doubtful: bool,
}

/// Gets each record, and `None` in the place of anything unreadable.
pub(super) type Visit<'a> = &'a mut dyn FnMut(Option<Record<'_>>) -> Result<(), Trouble>;

pub(super) struct Trees<'a> {
    pub(super) pages: Pages<'a>,
    /// For each page, whether a tree has led to it.
    pub(super) reached: Vec<bool>,
}

struct Page {
    kind: u8,
    bytes: Vec<u8>,
    /// The offsets of the cells, in the order of their keys.
    cells: Vec<usize>,
    /// Only an inner page has children.
    last_child: Option<u32>,
}

impl<'a> Trees<'a> {
    pub(super) fn new(pages: Pages<'a>) -> Self {
        Self {
            reached: vec![false; pages.count as usize + 1],
            pages,
        }
    }

    /// Visits a tree. A table's rows come in the order of their ids. Each tree can be walked once.
    pub(super) fn walk(&mut self, root: u32, visit: Visit<'_>) -> Result<(), Trouble> {
        let mut stack = vec![root];
        while let Some(number) = stack.pop() {
            let Some(page) = self.unreached(number) else {
                visit(None)?;
                continue;
            };
            self.reached[number as usize] = true;
            if let Some(last) = page.last_child {
                stack.push(last);
                stack.extend(
                    page.cells
                        .iter()
                        .rev()
                        .map(|cell| u32_at(&page.bytes, *cell).unwrap_or(0)),
                );
            }
            if page.kind != TABLE_INNER {
                self.visit_cells(&page, visit)?;
            }
        }
        Ok(())
    }

    /// Visits the rows that no walk has reached, except those on the `free` pages.
    pub(super) fn visit_orphans(&self, free: &[u32], visit: Visit<'_>) -> Result<(), Trouble> {
        (1..=self.pages.count)
            .filter(|number| free.binary_search(number).is_err())
            .filter_map(|number| self.unreached(number))
            .filter(|page| page.kind == TABLE_LEAF)
            .try_for_each(|page| self.visit_cells(&page, visit))
    }

    fn unreached(&self, number: u32) -> Option<Page> {
        if *self.reached.get(number as usize)? {
            return None;
        }
        let bytes = self.pages.get(number)?;
        let header = &bytes[if number == 1 { FILE_HEADER } else { 0 }..];
        let (last_child, pointers) = match header[0] {
            INDEX_INNER | TABLE_INNER => (u32_at(header, 8), &header[12..]),
            INDEX_LEAF | TABLE_LEAF => (None, &header[8..]),
            _ => return None,
        };
        let short = |pair: &[u8]| usize::from(u16::from_be_bytes([pair[0], pair[1]]));
        let (count, content) = (short(&header[3..]), short(&header[5..]));
        let cells = pointers.get(..2 * count)?.chunks(2).map(short).collect();
        (1..=bytes.len()).contains(&content).then_some(Page {
            kind: header[0],
            cells,
            last_child,
            bytes,
        })
    }

    fn visit_cells(&self, page: &Page, visit: Visit<'_>) -> Result<(), Trouble> {
        let mut bad = Vec::new();
        for &offset in &page.cells {
            if self
                .cell(page, offset)
                .is_none_or(|(_, bytes)| decode(&bytes).is_none())
            {
                bad.push(offset);
            }
        }
        for &offset in &page.cells {
            let next = || page.cells.iter().filter(|other| **other > offset).min();
            let is_doubtful = !bad.is_empty() && next().is_some_and(|next| bad.contains(next));
            let cell = self.cell(page, offset);
            visit(cell.as_ref().and_then(|(rowid, bytes)| {
                Some(Record {
                    rowid: *rowid,
                    values: decode(bytes)?,
                    is_doubtful,
                })
            }))?;
        }
        Ok(())
    }

    /// The row id of a cell, and its record, which may continue on overflow pages.
    fn cell(&self, page: &Page, offset: usize) -> Option<(Option<i64>, Vec<u8>)> {
        let size = self.pages.size;
        let mut rest = page
            .bytes
            .get(offset + page.last_child.map_or(0, |_| 4)..)?;
        let length = usize::try_from(varint(&mut rest)?).ok()?;
        let (rowid, local_max) = match page.kind {
            TABLE_LEAF => (Some(varint(&mut rest)? as i64), size - 35),
            _ => (None, (size - 12) * 64 / 255 - 23),
        };
        if length <= local_max {
            return Some((rowid, rest.get(..length)?.to_vec()));
        }
        let local_min = (size - 12) * 32 / 255 - 23;
        let fitting = local_min + (length - local_min) % (size - 4);
        let local = if fitting <= local_max {
            fitting
        } else {
            local_min
        };
        let (mut bytes, mut next) = (rest.get(..local)?.to_vec(), u32_at(rest, local)?);
        let mut chain = std::collections::HashSet::new();
        while bytes.len() < length {
            let overflow = self.pages.get(next).filter(|_| chain.insert(next))?;
            bytes.extend_from_slice(&overflow[4..][..(size - 4).min(length - bytes.len())]);
            next = u32_at(&overflow, 0)?;
        }
        (next == 0).then_some((rowid, bytes))
    }
}

/// The values of a record, if they fill it exactly.
fn decode(record: &[u8]) -> Option<Vec<ValueRef<'_>>> {
    let header = usize::try_from(varint(&mut &*record)?).ok()?;
    let (mut types, mut body) = record.split_at_checked(header)?;
    varint(&mut types)?;
    let mut values = Vec::with_capacity(16);
    while !types.is_empty() {
        let kind = usize::try_from(varint(&mut types)?).ok()?;
        let length = match kind {
            12.. => (kind - 12) / 2,
            _ => *[0, 1, 2, 3, 4, 6, 8, 8, 0, 0].get(kind)?,
        };
        let bytes = body.split_off(..length)?;
        values.push(match kind {
            0 => ValueRef::Null,
            1..=6 => {
                let first = i64::from(bytes[0].cast_signed());
                ValueRef::Integer(
                    bytes[1..]
                        .iter()
                        .fold(first, |number, byte| number << 8 | i64::from(*byte)),
                )
            }
            7 => ValueRef::Real(f64::from_be_bytes(*bytes.first_chunk()?)),
            8 | 9 => ValueRef::Integer(kind as i64 - 8),
            _ if kind.is_multiple_of(2) => ValueRef::Blob(bytes),
            _ => ValueRef::Text(bytes),
        });
    }
    (body.is_empty() && !values.is_empty()).then_some(values)
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for _ in 0..8 {
        let byte = *bytes.split_off_first()?;
        number = number << 7 | u64::from(byte & 0x7f);
        if byte < 0x80 {
            return Some(number);
        }
    }
    Some(number << 8 | u64::from(*bytes.split_off_first()?))
}
