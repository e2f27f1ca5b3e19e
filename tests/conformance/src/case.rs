//! A case: something that is done to an implementation to see whether it keeps a clause.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::clause::{self, Clause, Level};
use crate::transcript::Line;
use crate::{ClientTest, DialerTest, Limits, ServerTest};

/// Why a case has not passed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stop {
    /// The implementation did something else than the clause says.
    Fail {
        /// What the clause says.
        expected: String,
        /// What it did.
        came: String,
    },
    /// The case does not apply, and why.
    Skip(String),
    /// It cannot be said, and why: the tester did not get as far.
    Inconclusive(String),
}

/// Ends the expectation of a failure that counts even if the case is about something else.
pub(crate) const IN_A_VALID_SESSION: &str = ", in a valid session that stays open";

impl Stop {
    /// A failure.
    pub fn fail(expected: impl Into<String>, came: impl Into<String>) -> Self {
        Self::Fail {
            expected: expected.into(),
            came: came.into(),
        }
    }

    /// The same where it is not what the case is about: what was missed on the way.
    #[must_use]
    pub fn on_the_way(self) -> Self {
        match &self {
            Self::Fail { expected, .. } if expected.ends_with(IN_A_VALID_SESSION) => self,
            Self::Fail { expected, came } => Self::Inconclusive(format!(
                "did not get as far: expected {expected}; came: {came}"
            )),
            Self::Skip(_) | Self::Inconclusive(_) => self,
        }
    }
}

/// What a case comes to, or a step of it. The error of a step that waits for something, or sends it, is that this has not
/// come about; where there can be another one, the step says which.
pub type Judged<T = ()> = Result<T, Stop>;

/// Passes if this holds; else it says what was expected, and what came.
pub(crate) fn holds(is_so: bool, expected: impl Into<String>, came: impl Into<String>) -> Judged {
    match is_so {
        true => Ok(()),
        false => Err(Stop::fail(expected, came)),
    }
}

/// Which other cases may run at the same time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Isolation {
    /// All that are of this kind.
    Any,
    /// Only those that mostly wait: it measures times or amounts, or it would slow the others down.
    Alone,
    /// None: it needs all of a budget that the sessions of the server share.
    Quiet,
    /// None, and it runs after those: it changes the server for everybody. Only with `--disruptive`.
    Disruptive,
    /// None, and it is the last one: it ends the server.
    Last,
}

/// Something that is done to a server, and what the clause says of it.
#[derive(Clone)]
pub struct Case {
    /// The id of the clause, a slash, and what is special: `J2.1/oldest-first`.
    pub name: String,
    /// What has to be, in a sentence.
    pub title: String,
    /// What is wrong with an implementation that fails it, in a sentence.
    pub wrong: Option<String>,
    /// Whether it is about a SHOULD in a clause that has a MUST too.
    pub is_should: bool,
    /// The index of its step of `--first`, if the case names the step itself.
    pub first: Option<usize>,
    /// How long it takes at least, if the server is right.
    pub lasts: Arc<dyn Fn(&Limits) -> Duration + Send + Sync>,
    /// How many connections it has at most at a time.
    pub connections: Arc<dyn Fn() -> usize + Send + Sync>,
    /// Which others may run at the same time.
    pub isolation: Isolation,
    procedure: Procedure,
}

/// What is done, and to whom.
#[derive(Clone)]
pub(crate) enum Procedure {
    /// To a server.
    Server(Arc<dyn Fn(&mut ServerTest) -> Judged + Send + Sync>),
    /// To a client.
    Client(Arc<dyn Fn(&mut ClientTest) -> Judged + Send + Sync>),
    /// To a server that dials.
    Dialer(Arc<dyn Fn(&mut DialerTest) -> Judged + Send + Sync>),
}

impl fmt::Debug for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// A case with this name and this procedure. It needs a title.
pub(crate) fn case(
    name: impl Into<String>,
    run: impl Fn(&mut ServerTest) -> Judged + Send + Sync + 'static,
) -> Case {
    Case {
        name: name.into(),
        title: String::new(),
        wrong: None,
        is_should: false,
        first: None,
        lasts: Arc::new(|_| Duration::ZERO),
        connections: Arc::new(|| 3),
        isolation: Isolation::Any,
        procedure: Procedure::Server(Arc::new(run)),
    }
}

/// The same for a client.
pub(crate) fn client_case(
    name: impl Into<String>,
    run: impl Fn(&mut ClientTest) -> Judged + Send + Sync + 'static,
) -> Case {
    Case {
        procedure: Procedure::Client(Arc::new(run)),
        ..case(name, |_| Ok(()))
    }
}

/// The same for a server that dials.
pub(crate) fn dialer_case(
    name: impl Into<String>,
    run: impl Fn(&mut DialerTest) -> Judged + Send + Sync + 'static,
) -> Case {
    Case {
        procedure: Procedure::Dialer(Arc::new(run)),
        ..case(name, |_| Ok(()))
    }
}

impl Case {
    /// The same with this title: what has to be, in a sentence.
    pub(crate) fn title(mut self, title: impl Into<String>) -> Self {
        self.title = title.into();
        self
    }

    /// Adds what an implementation that fails the case usually does wrong.
    pub(crate) fn wrong(mut self, wrong: &str) -> Self {
        self.wrong = Some(wrong.to_owned());
        self
    }

    /// The same, which takes at least this long.
    pub(crate) fn lasts(
        mut self,
        lasts: impl Fn(&Limits) -> Duration + Send + Sync + 'static,
    ) -> Self {
        self.lasts = Arc::new(lasts);
        self
    }

    /// The same with so many connections at a time, if they are not three.
    pub(crate) fn connections(mut self, connections: usize) -> Self {
        self.connections = Arc::new(move || connections);
        self
    }

    /// The same in this isolation.
    pub(crate) fn isolation(mut self, isolation: Isolation) -> Self {
        self.isolation = isolation;
        self
    }

    /// Marks the case as a test of a SHOULD in a clause that also has a MUST.
    pub(crate) fn should(mut self) -> Self {
        self.is_should = true;
        self
    }

    /// The same, which runs by itself.
    pub(crate) fn alone(self) -> Self {
        self.isolation(Isolation::Alone)
    }

    /// The id of its clause.
    #[must_use]
    pub fn clause_id(&self) -> &str {
        self.name.split('/').next().unwrap_or_default()
    }

    /// Its clause.
    ///
    /// # Panics
    /// There is no such clause, which a test excludes.
    #[must_use]
    pub fn clause(&self) -> &'static Clause {
        clause::find(self.clause_id())
            .unwrap_or_else(|| panic!("{} is about no clause of the specification", self.name))
    }

    /// How binding that is which it tests.
    #[must_use]
    pub fn level(&self) -> Level {
        match self.is_should {
            true => Level::Should,
            false => self.clause().level,
        }
    }

    /// Whether a selection such as `J`, `J2`, `J2.1` or `J2.1/oldest-first` means it. Which names
    /// there are it does not know: [`crate::cases::meant_by`] does.
    #[must_use]
    pub fn is_meant_by(&self, selection: &str) -> bool {
        begins_with(&self.name, selection)
    }

    /// Whether a table of cases means it: by its whole name, or by a letter, group or clause.
    #[must_use]
    pub fn is_named_by(&self, which: &str) -> bool {
        names(which, &self.name)
    }

    /// Whether it judges a client, not a server.
    #[must_use]
    pub fn is_about_clients(&self) -> bool {
        matches!(self.procedure, Procedure::Client(_))
    }

    /// Whether it judges what a server does that dials, and needs it to be started.
    #[must_use]
    pub fn is_about_dialers(&self) -> bool {
        matches!(self.procedure, Procedure::Dialer(_))
    }

    /// Whether it is about links, and so says nothing of a server that takes no peers. (O1.5 does.)
    #[must_use]
    pub fn needs_peers(&self) -> bool {
        let clause = self.clause();
        matches!(
            clause.document,
            "peering.md" | "bridges.md" | "backbones.md"
        ) && clause.id != "O1.5"
    }

    pub(crate) fn procedure(&self) -> &Procedure {
        &self.procedure
    }
}

/// Whether a name begins so, and no number of it is cut.
fn begins_with(name: &str, start: &str) -> bool {
    let is_digit = |letter: char| letter.is_ascii_digit();
    let rest = name.strip_prefix(start);
    rest.is_some_and(|rest| !(start.ends_with(is_digit) && rest.starts_with(is_digit)))
}

/// Whether `which` is this name of a case, or its letter, group or clause.
pub(crate) fn names(which: &str, name: &str) -> bool {
    name == which || begins_with(name, which) && !which.contains('/')
}

/// What a case has come to, and how.
#[derive(Clone, Debug)]
pub struct Verdict {
    /// The case.
    pub case: Case,
    /// What it has come to.
    pub result: Judged,
    /// What was sent and what came.
    pub transcript: Vec<Line>,
    /// How long it took.
    pub took: Duration,
}

#[cfg(test)]
mod tests {

    #[test]
    fn a_selection_means_whole_numbers() {
        let case = super::case("J1.1/waits", |_| Ok(()));
        for meant in ["J", "J1", "J1.", "J1.1", "J1.1/", "J1.1/waits"] {
            assert!(case.is_meant_by(meant), "{meant}");
        }
        let longer = super::case("J1.10/x", |_| Ok(()));
        assert!(!longer.is_meant_by("J1.1"));
        assert!(!case.is_meant_by("J2"));
        assert!(!case.is_meant_by("1.1"));
    }
}
