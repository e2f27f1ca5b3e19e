//! The error type of the file.

use std::fmt;

use rusqlite::ErrorCode;

/// Why a file can't be used.
#[derive(Debug)]
pub enum Trouble {
    /// A part of it is unreadable or altered. It has to be salvaged.
    Damaged(String),
    /// It belongs to another program, or to a later version. It must not be changed.
    Foreign(String),
    /// Another server uses it.
    InUse,
    /// Something that may pass: no room, no permission, another program that keeps it busy.
    Passing(String),
}

impl Trouble {
    pub(crate) fn altered(table: &str) -> Self {
        Self::Damaged(format!("a row of the table '{table}' is altered"))
    }

    pub(super) fn emptied() -> Self {
        Self::Damaged("it was emptied or deleted".to_owned())
    }
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Damaged(why) | Self::Foreign(why) | Self::Passing(why) => f.write_str(why),
            Self::InUse => f.write_str("another server uses it"),
        }
    }
}

impl From<rusqlite::Error> for Trouble {
    fn from(error: rusqlite::Error) -> Self {
        use rusqlite::Error::{FromSqlConversionFailure, InvalidColumnType, Utf8Error};
        let why = error.to_string();
        // SQLite has no error code for a damaged format number in the header. A damaged length makes a value too big.
        let is_damage = matches!(
            error.sqlite_error_code(),
            Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase | ErrorCode::TooBig)
        ) || matches!(
            error,
            FromSqlConversionFailure(..) | InvalidColumnType(..) | Utf8Error(..)
        ) || why.starts_with("unsupported file format");
        match is_damage {
            true => Self::Damaged(why),
            false => Self::Passing(why),
        }
    }
}

impl From<std::io::Error> for Trouble {
    fn from(error: std::io::Error) -> Self {
        Self::Passing(error.to_string())
    }
}
