//! The log of a group: each frame is encoded once, and each member reads it from its own position.
//!
//! Positions count encoded bytes since the group was created. Small frames share a chunk, so that they leave in one
//! write. Large payloads are referenced, not copied.

use std::collections::VecDeque;
use std::ops::Range;

use bytes::Bytes;
use mles_common::websocket;
use mles_sansio::{ConnId, Frame, Frames};

/// Payloads of at least this size are referenced: the additional write costs less than a copy.
const SHARED_MIN: usize = 64 * 1024;
/// Maximum size of a chunk of small frames.
const CHUNK_SIZE: usize = 64 * 1024;

#[derive(Debug, Default)]
pub(crate) struct FrameLog {
    end: u64,
    chunks: VecDeque<Chunk>,
    /// Start of the first unit.
    floor: u64,
    units: VecDeque<UnitEnd>,
}

#[derive(Debug)]
struct Chunk {
    start: u64,
    data: Data,
}

#[derive(Debug)]
enum Data {
    Packed(Vec<u8>),
    Shared(Bytes),
}

/// The end of a unit (one frame, or two that belong together), and the member that does not get it. There may be a
/// million of these, so it is small.
#[derive(Clone, Copy, Debug)]
struct UnitEnd {
    end: u64,
    except: ConnId,
}

/// Buffers of finished logs for reuse. One iteration may write to hundreds of logs.
#[derive(Debug)]
pub(crate) struct BufferPool {
    buffers: Vec<Vec<u8>>,
    /// Total capacity.
    bytes: usize,
    pub(crate) limit: usize,
}

impl Default for BufferPool {
    fn default() -> Self {
        Self {
            buffers: Vec::new(),
            bytes: 0,
            limit: POOL_MAX,
        }
    }
}

/// Encodes a frame for one connection, without a log. The second piece is empty unless the payload is large.
pub(crate) fn encode(frame: &Frame) -> [Bytes; 2] {
    let (head, used) = websocket::encode_header(frame.kind, frame.payload.len());
    if frame.payload.len() < SHARED_MIN {
        [
            [&head[..used], &frame.payload].concat().into(),
            Bytes::new(),
        ]
    } else {
        [Bytes::copy_from_slice(&head[..used]), frame.payload.clone()]
    }
}

pub(crate) fn encoded_len(frame: &Frame) -> u64 {
    (websocket::header_len(frame.payload.len()) + frame.payload.len()) as u64
}

impl FrameLog {
    pub(crate) fn end(&self) -> u64 {
        self.end
    }

    /// Appends a unit and returns its end.
    pub(crate) fn append(
        &mut self,
        frames: &Frames,
        except: Option<ConnId>,
        pool: &mut BufferPool,
    ) -> u64 {
        for frame in frames.iter() {
            let (head, used) = websocket::encode_header(frame.kind, frame.payload.len());
            self.pack(&head[..used], pool);
            if frame.payload.len() < SHARED_MIN {
                self.pack(&frame.payload, pool);
            } else {
                self.chunks.push_back(Chunk {
                    start: self.end,
                    data: Data::Shared(frame.payload.clone()),
                });
                self.end += frame.payload.len() as u64;
            }
        }
        let (end, except) = (self.end, except.unwrap_or(NO_CONNECTION));
        self.units.push_back(UnitEnd { end, except });
        end
    }

    fn pack(&mut self, bytes: &[u8], pool: &mut BufferPool) {
        let room = |packed: &Vec<u8>| packed.len() + bytes.len() <= CHUNK_SIZE;
        match self.chunks.back_mut() {
            Some(Chunk {
                data: Data::Packed(packed),
                ..
            }) if room(packed) => packed.extend_from_slice(bytes),
            Some(_) | None => {
                let mut packed = pool.take();
                packed.extend_from_slice(bytes);
                self.chunks.push_back(Chunk {
                    start: self.end,
                    data: Data::Packed(packed),
                });
            }
        }
        self.end += bytes.len() as u64;
    }

    fn chunk_at(&self, at: u64) -> Option<&Chunk> {
        // Members that keep up read from the last chunk, and need no search.
        let last = self.chunks.back()?;
        if last.start <= at {
            return Some(last);
        }
        let after = self.chunks.partition_point(|chunk| chunk.start <= at);
        self.chunks.get(after.checked_sub(1)?)
    }

    /// The contiguous bytes from `at` up to `until`.
    pub(crate) fn slice(&self, at: u64, until: u64) -> &[u8] {
        let Some(chunk) = self.chunk_at(at) else {
            return &[];
        };
        let data = chunk.data.bytes();
        let from = offset(at, chunk.start).min(data.len());
        &data[from..data.len().min(offset(until, chunk.start)).max(from)]
    }

    /// The bytes from `at` to `until`, independent of the log.
    pub(crate) fn copy(&self, mut at: u64, until: u64) -> Vec<Bytes> {
        let mut pieces = Vec::new();
        while at < until
            && let Some(chunk) = self.chunk_at(at)
        {
            let range =
                offset(at, chunk.start)..chunk.data.bytes().len().min(offset(until, chunk.start));
            if range.is_empty() {
                break;
            }
            at += range.len() as u64;
            pieces.push(match &chunk.data {
                Data::Packed(packed) => Bytes::copy_from_slice(&packed[range]),
                Data::Shared(shared) => shared.slice(range),
            });
        }
        pieces
    }

    /// Makes everything from `at` shareable, so that [`FrameLog::copy`] does not copy it.
    pub(crate) fn freeze(&mut self, at: u64) {
        let first = self.chunks.partition_point(|chunk| chunk.start <= at);
        for chunk in self.chunks.range_mut(first.saturating_sub(1)..) {
            if let Data::Packed(packed) = &mut chunk.data {
                chunk.data = Data::Shared(std::mem::take(packed).into());
            }
        }
    }

    /// The end of the unit that contains `at`; `at` itself between two units.
    pub(crate) fn unit_end(&self, at: u64) -> u64 {
        let index = self.first_unit(at);
        match self.units.get(index) {
            Some(boundary) if self.unit_start(index) < at => boundary.end,
            Some(_) | None => at,
        }
    }

    /// How many bytes of its unit precede `at`.
    pub(crate) fn offset_in_unit(&self, at: u64) -> u64 {
        at.saturating_sub(self.unit_start(self.first_unit(at)))
    }

    /// The units for `conn` from `at` on. The first may be the rest of a unit.
    pub(crate) fn units_for(&self, at: u64, conn: ConnId) -> impl Iterator<Item = Range<u64>> {
        let mut start = at;
        self.units
            .range(self.first_unit(at)..)
            .filter_map(move |boundary| {
                let unit = std::mem::replace(&mut start, boundary.end)..boundary.end;
                (boundary.except != conn).then_some(unit)
            })
    }

    /// The next range without excluded units, starting between two units. It is empty at the end of the log, and not
    /// much longer than a chunk.
    pub(crate) fn next_run(&self, at: u64, conn: ConnId) -> (u64, u64) {
        let mut start = at;
        let mut end = at;
        for boundary in self.units.range(self.first_unit(at)..) {
            if boundary.except != conn {
                end = boundary.end;
            } else if end == start {
                start = boundary.end;
                end = boundary.end;
            } else {
                break;
            }
            if end - start > CHUNK_SIZE as u64 {
                break;
            }
        }
        (start, end)
    }

    /// Index of the first unit that ends after `at`.
    fn first_unit(&self, at: u64) -> usize {
        self.units.partition_point(|boundary| boundary.end <= at)
    }

    fn unit_start(&self, index: usize) -> u64 {
        match index.checked_sub(1) {
            Some(before) => self.units[before].end,
            None => self.floor,
        }
    }

    /// Drops everything before `floor`, which all members have read.
    pub(crate) fn trim(&mut self, floor: u64, pool: &mut BufferPool) {
        while let Some(chunk) = self.chunks.front() {
            if chunk.start + chunk.data.bytes().len() as u64 > floor {
                break;
            }
            if let Some(Chunk {
                data: Data::Packed(packed),
                ..
            }) = self.chunks.pop_front()
            {
                pool.keep(packed);
            }
        }
        while let Some(boundary) = self.units.front().filter(|boundary| boundary.end <= floor) {
            self.floor = boundary.end;
            self.units.pop_front();
        }
        if self.units.is_empty() && self.units.capacity() > IDLE_UNITS {
            self.units = VecDeque::new();
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.chunks.is_empty()
    }

    /// Frees the unused capacity. A large buffer from the pool may contain only a frame's header.
    pub(crate) fn shrink_to_fit(&mut self) {
        for chunk in &mut self.chunks {
            if let Data::Packed(packed) = &mut chunk.data {
                packed.shrink_to_fit();
            }
        }
    }

    /// Bytes of memory in use.
    pub(crate) fn memory_bytes(&self) -> usize {
        let capacity = |chunk: &Chunk| match &chunk.data {
            Data::Packed(packed) => packed.capacity(),
            Data::Shared(shared) => shared.len(),
        };
        self.chunks.iter().map(capacity).sum()
    }
}

impl Data {
    fn bytes(&self) -> &[u8] {
        match self {
            Self::Packed(packed) => packed,
            Self::Shared(shared) => shared,
        }
    }
}

impl BufferPool {
    fn keep(&mut self, mut buffer: Vec<u8>) {
        if self.bytes + buffer.capacity() <= self.limit {
            self.bytes += buffer.capacity();
            buffer.clear();
            self.buffers.push(buffer);
        }
    }

    fn take(&mut self) -> Vec<u8> {
        let buffer = self.buffers.pop().unwrap_or_default();
        self.bytes -= buffer.capacity();
        buffer
    }
}

fn offset(at: u64, start: u64) -> usize {
    usize::try_from(at.saturating_sub(start)).unwrap_or(usize::MAX)
}

/// Marks a unit for all members: no connection has this id.
const NO_CONNECTION: ConnId = ConnId(u64::MAX);
/// Bytes of buffers that are kept.
const POOL_MAX: usize = 2 << 20;
/// Capacity for units that an idle log keeps.
const IDLE_UNITS: usize = 64;
