//! Bytes that wait for a reader or a socket.

/// Bytes that are taken from the front. An empty queue has no memory.
#[derive(Debug, Default)]
pub(crate) struct ByteQueue {
    /// Append here. It includes the bytes that were taken, until all are.
    pub(crate) bytes: Vec<u8>,
    taken: usize,
}

impl ByteQueue {
    pub(crate) fn rest(&self) -> &[u8] {
        &self.bytes[self.taken..]
    }

    pub(crate) fn advance(&mut self, count: usize) {
        self.taken += count;
        if self.taken >= self.bytes.len() {
            *self = Self::default();
        }
    }
}
