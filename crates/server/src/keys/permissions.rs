//! The third column of a line: permissions joined with `+`, in any order.

use mles_sansio::access::Rights;

use super::line::Mistake;

/// What a line allows.
#[derive(Clone, Copy)]
pub(super) struct Permissions {
    pub(super) rights: Rights,
    pub(super) may_moderate: bool,
}

impl Permissions {
    pub(super) fn parse(column: &str) -> Result<Self, Mistake> {
        let (mut read, mut write, mut may_moderate) = (false, false, false);
        for word in column.split('+') {
            let is_given = match &*word.to_ascii_lowercase() {
                "read" => &mut read,
                "write" => &mut write,
                "moderate" => &mut may_moderate,
                _ => return Err(UNKNOWN),
            };
            if std::mem::replace(is_given, true) {
                return Err("the third column repeats a permission: write each permission once");
            }
        }
        let rights = match (read, write) {
            (true, true) => Rights::ReadWrite,
            (true, false) => Rights::Read,
            (false, _) if may_moderate => {
                return Err("moderate needs read on the same line, as in read+write+moderate");
            }
            (false, _) => Rights::Write,
        };
        Ok(Self {
            rights,
            may_moderate,
        })
    }
}

const UNKNOWN: Mistake = "the third column must be read, write or read+write, optionally with +moderate; who and key \
     are one word each";
