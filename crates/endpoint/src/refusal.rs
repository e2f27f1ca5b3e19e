//! The host's answers other than "yes".

use std::fmt::Display;

use mles_sansio::Name;

/// Why your program does not admit a client, or does not accept a message.
///
/// | answer | write | close code | what a Mles client does |
/// |---|---|---|---|
/// | yes | `Ok(…)` | none | continues |
/// | no | `Err(Refusal::because("log in first"))` | 4001, with the reason `refused: log in first` | shows your reason, and does not try again |
/// | try again | `?` on any error, or `Err(Refusal::try_again(…))` | 4004 | reconnects after a growing delay |
///
/// Every type that implements `Display` converts to "try again", even a string. To refuse a missing
/// value, write `.ok_or(Refusal::because("…"))?`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal(pub(crate) Answer);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Final(Name),
    TryAgain(String),
}

impl Refusal {
    /// A final answer. The client's user reads the first 114 bytes of `reason`.
    pub fn because(reason: impl Display) -> Self {
        Self(Answer::Final(reason.to_string().into()))
    }

    /// Your program cannot decide now. The endpoint logs `cause`, and does not send it to the client.
    pub fn try_again(cause: impl Display) -> Self {
        Self(Answer::TryAgain(cause.to_string()))
    }
}

impl<E: Display> From<E> for Refusal {
    fn from(error: E) -> Self {
        Self::try_again(error)
    }
}
