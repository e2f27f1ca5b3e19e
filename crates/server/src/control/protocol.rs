//! The requests and replies of the control socket. They are private: a command works with a server of its own version.

use std::fmt;
use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::os::unix::net::UnixStream;
use std::time::Instant;

use serde::{Deserialize, Serialize};

/// What a command asks.
#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "request", rename_all = "snake_case")]
pub(super) enum Request {
    /// The reply is [`Matches`].
    Count { filter: MessageFilter },
    /// The reply is [`EraseOutcome`]. Messages that are newer than `until` stay.
    Erase { filter: MessageFilter, until: u64 },
    /// A request of a newer command.
    #[serde(other)]
    Unknown,
}

/// What the server answers.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Reply<T> {
    Ok(T),
    /// One sentence for the operator.
    Error(String),
}

/// Selects the messages that match every field that is present.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
// A server that ignored a condition of a newer command would delete too much.
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct MessageFilter {
    pub(crate) who: Option<String>,
    pub(crate) name: Option<String>,
    pub(crate) channel: Option<String>,
    pub(crate) id: Option<String>,
    /// In microseconds since 1970.
    pub(crate) since: Option<u64>,
}

/// The messages that a filter selects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Matches {
    /// Their number.
    pub messages: u64,
    /// The number of their channels.
    pub channels: u64,
    /// The time of the newest one, in microseconds since 1970.
    pub(super) newest: u64,
}

/// Such as `3 messages on 1 channel`.
impl fmt::Display for Matches {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = |count| if count == 1 { "" } else { "s" };
        write!(f, "{} message{}", self.messages, plural(self.messages))?;
        if self.messages > 0 {
            write!(f, " on {} channel{}", self.channels, plural(self.channels))?;
        }
        Ok(())
    }
}

/// The result of a deletion that the server has applied in its memory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct EraseOutcome {
    /// The deleted messages.
    pub deleted: Matches,
    /// Why the history file does not have the deletion yet.
    pub not_stored: Option<String>,
    /// Why deleted text may remain in unused parts of the history file.
    pub not_rewritten: Option<String>,
}

pub(super) fn write_line(mut stream: &UnixStream, value: &impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    stream.write_all(&line)
}

/// Why there is no complete line.
#[derive(Debug)]
pub(super) enum NoLine {
    /// The deadline has passed. Reading can continue with the same line.
    Late,
    /// It has more than [`LINE_MAX`] bytes.
    TooLong,
    /// The connection has ended.
    Closed,
}

/// Appends to `line` until that is complete.
pub(super) fn read_line(
    reader: &mut BufReader<&UnixStream>,
    line: &mut Vec<u8>,
    deadline: Instant,
) -> Result<(), NoLine> {
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return Err(NoLine::Late);
        }
        // Some systems refuse this once the other end has closed. A read does not block then.
        let _ = reader.get_ref().set_read_timeout(Some(left));
        let bytes = match reader.fill_buf() {
            Ok(bytes @ [_, ..]) => bytes,
            Err(error) if is_temporary(&error) => continue,
            Ok([]) | Err(_) => return Err(NoLine::Closed),
        };
        let end = bytes.iter().position(|byte| *byte == b'\n');
        let count = end.map_or(bytes.len(), |end| end + 1);
        line.extend_from_slice(&bytes[..count]);
        reader.consume(count);
        if line.len() > LINE_MAX {
            return Err(NoLine::TooLong);
        }
        if end.is_some() {
            return Ok(());
        }
    }
}

fn is_temporary(error: &io::Error) -> bool {
    [
        ErrorKind::WouldBlock,
        ErrorKind::TimedOut,
        ErrorKind::Interrupted,
    ]
    .contains(&error.kind())
}

/// The bytes of a request or a reply, including the line feed.
pub(super) const LINE_MAX: usize = 64 * 1024;
