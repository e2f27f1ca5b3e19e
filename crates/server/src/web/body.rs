//! The body of a request.

use std::io::{self, BufRead, ErrorKind, Read, Write};

use mles_connection::http::Framing;

use crate::web::connection::Input;

/// The body of a request, which may arrive while it is read. A read can be repeated after a timeout.
pub(crate) struct RequestBody<'b, 'i, 'c> {
    pub(crate) input: &'b mut Input<'i, 'c>,
    pub(crate) framing: Framing,
    /// The client waits for `100 Continue`.
    pub(crate) expects: bool,
}

impl RequestBody<'_, '_, '_> {
    /// Drops the rest of the body if it has arrived. Returns whether the next request follows.
    ///
    /// Otherwise the connection is closed: waiting for a body that nobody reads would delay the response.
    pub(crate) fn finish(self) -> bool {
        let Framing::Length(left) = self.framing else {
            return false;
        };
        let has_arrived = left <= self.input.rest().len() as u64;
        if has_arrived {
            self.input.consume(left as usize);
        }
        has_arrived
    }

    /// Whether a read would have to wait within the lines between two chunks. It could not continue after a timeout.
    fn lacks_chunk_line(&self) -> bool {
        let mut trial = self.framing;
        matches!(trial, Framing::ChunkStart | Framing::ChunkEnd)
            && trial
                .read(&mut self.input.rest(), &mut [0])
                .is_err_and(|error| error.kind() == ErrorKind::UnexpectedEof)
    }
}

impl Read for RequestBody<'_, '_, '_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if std::mem::take(&mut self.expects) && self.input.rest().is_empty() {
            let connection = &mut self.input.inner;
            connection.write_all(b"HTTP/1.1 100 Continue\r\n\r\n")?;
            connection.flush()?;
        }
        while self.lacks_chunk_line() && self.input.read_more()? > 0 {}
        self.framing.read(self.input, buffer)
    }
}
