//! The third column of a line: permissions joined with `+`, in any order.

use mles_sansio::access::Rights;

use super::line::Mistake;

/// What a line allows.
#[derive(Clone, Copy)]
pub(super) struct Permissions {
    pub(super) rights: Rights,
    pub(super) may_moderate: bool,
    pub(super) may_list: bool,
}

impl Permissions {
    pub(super) fn parse(column: &str) -> Result<Self, Mistake> {
        let [mut read, mut write, mut may_moderate, mut may_list] = [false; 4];
        for word in column.split('+') {
            let is_given = match &*word.to_ascii_lowercase() {
                "read" => &mut read,
                "write" => &mut write,
                "moderate" => &mut may_moderate,
                "list" => &mut may_list,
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
            (false, _) if may_list => {
                return Err("list needs read on the same line, as in read+list");
            }
            (false, _) => Rights::Write,
        };
        Ok(Self {
            rights,
            may_moderate,
            may_list,
        })
    }
}

const UNKNOWN: Mistake = "the third column must be read, write or read+write, optionally with +list or +moderate; \
     who and key are one word each";
