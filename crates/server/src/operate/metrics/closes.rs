//! The labels of `mles_closes_total`.

use mles_sansio::access::Denial;
use mles_sansio::{CloseReason, Violation};

/// The reasons for a close that share a counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CloseCause {
    Client,
    Restart,
    LinkUnneeded,
    Violation(Violation),
    Blocked,
}

impl From<&CloseReason> for CloseCause {
    fn from(why: &CloseReason) -> Self {
        match why {
            CloseReason::Answer => Self::Client,
            CloseReason::Restarting => Self::Restart,
            CloseReason::Unneeded => Self::LinkUnneeded,
            CloseReason::Violation(violation) => Self::Violation(*violation),
            CloseReason::Denied(refusal) if refusal.denial == Denial::Blocked => Self::Blocked,
            CloseReason::Denied(refusal) if refusal.denial == Denial::NoKey => {
                Self::Violation(Violation::AuthMissing)
            }
            CloseReason::Denied(_) if why.code() == 4004 => Self::Violation(Violation::NoRoom),
            CloseReason::Denied(_) => Self::Violation(Violation::AuthMismatch),
        }
    }
}

impl CloseCause {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        let violations = Violation::ALL.into_iter().map(Self::Violation);
        let ordinary = [Self::Client, Self::Restart, Self::LinkUnneeded];
        ordinary
            .into_iter()
            .chain(violations)
            .chain([Self::Blocked])
    }

    /// The cause of a violation is the name of its variant, which never changes.
    pub(super) fn labels(self) -> String {
        let (code, cause) = match self {
            Self::Client => (1000, "client".to_owned()),
            Self::Restart => (1012, "restart".to_owned()),
            Self::LinkUnneeded => (1000, "link_unneeded".to_owned()),
            Self::Violation(violation) => (violation.code(), snake_case(&format!("{violation:?}"))),
            Self::Blocked => (4004, "blocked".to_owned()),
        };
        format!("{{code=\"{code}\",cause=\"{cause}\"}}")
    }
}

fn snake_case(name: &str) -> String {
    let mut words = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !words.is_empty() {
            words.push('_');
        }
        words.push(letter.to_ascii_lowercase());
    }
    words
}
