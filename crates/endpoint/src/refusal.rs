//! The host's answers other than "yes".

use std::fmt::Display;

use mles_sansio::{ConnId, Name, control};

/// Why your program does not admit a client, or does not accept a message.
///
/// | answer | write | what the client does |
/// |---|---|---|
/// | yes | `Ok(…)` | continues |
/// | no | `Err(Refusal::because("log in first"))` | shows your reason, and does not try again |
/// | try again | `?` on any error, or `Err(Refusal::try_again(…))` | reconnects after a growing delay |
///
/// Every type that implements `Display` converts to "try again", even a string. To refuse a missing
/// value, write `.ok_or(Refusal::because("…"))?`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal(Kind);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Kind {
    Final(Name),
    TryAgain(String),
}

impl Refusal {
    /// A final answer. The client's user reads the first 114 bytes of `reason`.
    pub fn because(reason: impl Display) -> Self {
        Self(Kind::Final(reason.to_string().into()))
    }

    /// Your program cannot decide now. The endpoint logs `cause`, and does not send it to the client.
    pub fn try_again(cause: impl Display) -> Self {
        Self(Kind::TryAgain(cause.to_string()))
    }

    /// The input for the node. `refuse` creates it from the reason of a final answer.
    pub(crate) fn into_input(
        self,
        conn: ConnId,
        refuse: impl FnOnce(Name) -> control::Input,
    ) -> control::Input {
        match self.0 {
            Kind::Final(reason) => refuse(reason),
            Kind::TryAgain(cause) => {
                tracing::warn!("the application cannot decide about {conn} now: {cause:?}");
                control::Input::TryAgain(conn)
            }
        }
    }
}

impl<E: Display> From<E> for Refusal {
    fn from(error: E) -> Self {
        Self::try_again(error)
    }
}
