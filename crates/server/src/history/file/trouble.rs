//! The error type of the file.

use std::fmt;
use std::io::{self, ErrorKind};

use rusqlite::{ErrorCode, ffi};
use rustix::io::Errno;

/// Why a file can't be used.
#[derive(Debug)]
pub enum Trouble {
    /// A part of it is unreadable or altered. It has to be salvaged.
    Damaged(String),
    /// It belongs to another program, or to a later version. It must not be changed.
    Foreign(String),
    /// Another server uses it.
    InUse,
    /// The disk has no room for more messages.
    Full,
    /// A sync has failed, so the disk may lack anything that was written since the previous one.
    Unsynced(String),
    /// Anything else that may pass: no permission, another program that keeps it busy.
    Passing(String),
}

impl Trouble {
    pub(crate) fn altered(table: &str) -> Self {
        Self::Damaged(format!("a row of the table '{table}' is altered"))
    }

    pub(super) fn unsynced(error: io::Error) -> Self {
        Self::Unsynced(with_remedy(&error))
    }

    pub(super) fn emptied() -> Self {
        Self::Damaged("it was emptied or deleted".to_owned())
    }
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Damaged(why) | Self::Foreign(why) | Self::Unsynced(why) | Self::Passing(why) => {
                f.write_str(why)
            }
            Self::Full => f.write_str("the disk is full"),
            Self::InUse => f.write_str("another server uses it"),
        }
    }
}

impl From<rusqlite::Error> for Trouble {
    fn from(error: rusqlite::Error) -> Self {
        use rusqlite::Error::{FromSqlConversionFailure, InvalidColumnType, Utf8Error};
        // SQLite reports every refusal of the system as an I/O error. The thread still has the cause.
        let cause = io::Error::last_os_error();
        let why = error.to_string();

        // SQLite has no error code for a damaged format number in the header. A damaged length makes a value too big.
        let is_damage = matches!(
            error.sqlite_error_code(),
            Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase | ErrorCode::TooBig)
        ) || matches!(
            error,
            FromSqlConversionFailure(..) | InvalidColumnType(..) | Utf8Error(..)
        ) || why.starts_with("unsupported file format");
        match error.sqlite_extended_error_code() {
            _ if is_damage => Self::Damaged(why),
            Some(ffi::SQLITE_FULL) => Self::Full,
            Some(ffi::SQLITE_IOERR_FSYNC) => Self::unsynced(cause),
            Some(code) if code & 0xff == ffi::SQLITE_IOERR => Self::Passing(with_remedy(&cause)),
            _ => Self::Passing(why),
        }
    }
}

impl From<io::Error> for Trouble {
    fn from(error: io::Error) -> Self {
        match error.kind() == ErrorKind::StorageFull {
            true => Self::Full,
            false => Self::Passing(with_remedy(&error)),
        }
    }
}

fn with_remedy(error: &io::Error) -> String {
    let remedy = match Errno::from_io_error(error) {
        Some(Errno::NOSPC) => "free some space",
        Some(Errno::DQUOT) => "raise the quota, or free some space",
        Some(Errno::IO | Errno::ROFS) => "look for disk errors in the system's log",
        _ => return error.to_string(),
    };
    format!("{error}; {remedy}")
}
