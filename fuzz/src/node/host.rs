//! The steps of an endpoint whose host decides who joins.

use arbitrary::{Arbitrary, Unstructured};
use mles_sansio::access::Rights;
use mles_sansio::history::{self, GeneralLoss};
use mles_sansio::{ConnId, Frame, NodeId, control};

use super::{Name, Newest, Size, Step, one_of};
use crate::runtime::{DIRECT, Runtime, START};

/// One thing that happens.
#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub(super) enum HostStep {
    Base(Step),
    /// A client sends a good header, and the host admits it at once.
    Join(Name, Name, Permissions),
    Admit(Newest, Permissions),
    Refuse(Newest),
    /// The host has lost messages up to so many seconds after the start.
    Lose(u8),
    TryAgain(Newest),
    /// A client sends a text, which the host refuses.
    RefuseMessage(Newest, Size),
    /// The host sends a text to one member, under this uid.
    Send(Newest, Name),
}

/// The most that the host allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Permissions(Rights);

impl Arbitrary<'_> for Permissions {
    fn arbitrary(u: &mut Unstructured<'_>) -> arbitrary::Result<Self> {
        one_of(u, &[Rights::ReadWrite, Rights::Read, Rights::Write]).map(Self)
    }
}

/// Restarts the node as an endpoint, unless there is no step.
pub(super) fn run(steps: Vec<HostStep>, runtime: &mut Runtime) {
    if !steps.is_empty() {
        runtime.node.next_config.host_admits = true;
        runtime.restart(true);
    }
    for step in steps {
        step.run(runtime);
    }
}

impl HostStep {
    fn run(self, runtime: &mut Runtime) {
        let id = |Newest(back)| ConnId(runtime.opened.wrapping_sub(back.into()));
        match self {
            Self::Base(step) => step.run(runtime),
            Self::Join(uid, channel, permissions) => {
                Step::Join(uid, channel).run(runtime);
                Self::Admit(Newest(0), permissions).run(runtime);
            }
            Self::Admit(conn, Permissions(rights)) => {
                runtime.handle(control::Input::Admit(id(conn), rights));
            }
            Self::Refuse(conn) => runtime.handle(control::Input::Refuse(id(conn), "no".into())),
            Self::Lose(seconds) => {
                runtime.handle(history::Input::GeneralLoss(GeneralLoss {
                    origin: NodeId(u128::MAX),
                    number: u64::from(seconds) + 1,
                    ts: START + u64::from(seconds) * 1_000_000,
                }));
            }
            Self::TryAgain(conn) => runtime.handle(control::Input::TryAgain(id(conn))),
            Self::RefuseMessage(conn, Size(size)) => {
                let frame = Frame::text(vec![b'x'; size]);
                let refusal = control::Input::RefuseMessage(id(conn), frame, "no".into());
                runtime.read(id(conn), refusal);
            }
            Self::Send(conn, uid) => {
                let frame = Frame::text(DIRECT);
                runtime.handle(control::Input::Send(id(conn), uid.0.into(), frame));
            }
        }
    }
}
