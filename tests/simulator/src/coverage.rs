//! Counts faults and rare states, so that a simulation that no longer reaches one fails.

use std::collections::BTreeMap;

use crate::ledger::planted::Findings;
use crate::plan::{Action, Plan};

macro_rules! states {
    ($($state:ident,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(crate) enum Rare { $($state),* }

        const STATES: &[Rare] = &[$(Rare::$state),*];
    };
}

states! {
    ArchiveHasFailed,
    ArchiveHasHole,
    ArchiveIsBehind,
    BackupIsRestored,
    BaseClientFollowsUpdate,
    CatchUpHasSeveralParts,
    CopiesAreStored,
    FeedReadsArchive,
    FileIsMigrated,
    FileIsSalvaged,
    FullServerDeletes,
    LogIsDamaged,
    LossIsReported,
    MemberResumesFromFile,
    MessageIsSentAgain,
    PayloadHasExpired,
    PayloadIsDamaged,
    PayloadIsSentAhead,
    PeerReadsArchive,
    PositionIsNoDate,
    PostIsNotStored,
    PowerCutLosesCommits,
    ProtectionIsClaimed,
    ReaderLags,
    SenderIsPaused,
    SenderIsWarned,
    ServerRestartsForFile,
    StopWithFullDisk,
    TreeFormsSlowly,
    WindowIsRefilled,
}

#[derive(Default)]
pub(crate) struct Coverage {
    actions: BTreeMap<Action, u64>,
    states: BTreeMap<Rare, u64>,
    pub(crate) findings: Findings,
}

impl Coverage {
    pub(crate) fn count_action(&mut self, action: Action) {
        *self.actions.entry(action).or_default() += 1;
    }

    pub(crate) fn count_state(&mut self, state: Rare) {
        *self.states.entry(state).or_default() += 1;
    }

    /// Counts once whatever has occurred in a run.
    pub(crate) fn add_run(&mut self, run: Self) {
        self.findings.add(run.findings);
        run.actions
            .into_keys()
            .for_each(|action| self.count_action(action));
        run.states
            .into_keys()
            .for_each(|state| self.count_state(state));
    }

    /// A run with a port has fewer kinds of step, and no archives.
    pub(crate) fn counts(&self, has_port: bool) -> impl Iterator<Item = (String, u64)> {
        let (actions, states): (&[Action], &[Rare]) = match has_port {
            true => (&Plan::PORT_ACTIONS, &[]),
            false => (Action::ALL, STATES),
        };
        let actions = actions
            .iter()
            .map(|action| (format!("{action:?}"), self.actions.get(action)));
        let states = states
            .iter()
            .map(|state| (format!("{state:?}"), self.states.get(state)));
        actions
            .chain(states)
            .map(|(name, count)| (name, count.copied().unwrap_or(0)))
    }
}
