//! Tells a sender which of its messages the archive has committed (spec: V7).
//!
//! A session has one request at a time. The answer also covers the messages that were committed together with it.

use alloc::boxed::Box;
use alloc::format;
use core::time::Duration;

use crate::api::Output;
use crate::context::Context;
use crate::history::{self, Commit};
use crate::session::{Session, Sessions};
use crate::types::{ConnId, Frame};

/// A younger session is probably a command that waits for the report before it exits.
const URGENT_AGE: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Reports {
    /// The last message with a report.
    reported: u64,
    /// The last message of the unanswered request.
    requested: Option<u64>,
    is_first: bool,
}

impl Reports {
    pub(super) fn after(reported: u64) -> Self {
        Self {
            reported,
            requested: None,
            is_first: true,
        }
    }

    pub(super) fn is_idle(self) -> bool {
        self.requested.is_none()
    }
}

impl Session {
    /// Asks the archive about the messages that have no report yet.
    pub(super) fn request_commit(&mut self, cx: &mut Context, conn: ConnId) {
        if let Some(numbering) = &mut self.ext.numbering
            && let Some(last) = numbering.last_sent()
            && let Some(reports) = numbering
                .reports
                .as_mut()
                .filter(|reports| reports.is_idle())
            && reports.reported < last.number.get()
            && let Some(channel) = cx.channels.get(self.group)
        {
            reports.requested = Some(last.number.get());
            let commit = Commit {
                conn,
                channel: channel.name.clone(),
                sender: last.sender,
                first: reports.reported + 1,
                is_urgent: reports.is_first || cx.now.mono < self.ext.usage.joined + URGENT_AGE,
            };
            cx.emit_history(history::Output::Commit(Box::new(commit)));
        }
    }
}

impl Sessions {
    /// Call it at the end of a step, so that the request follows the message's [`Output::Store`].
    #[inline]
    pub(crate) fn request_commits(&mut self, cx: &mut Context) {
        while let Some(conn) = self.ext.unreported.pop() {
            if let Some(session) = self.session_mut(conn) {
                session.request_commit(cx, conn);
            }
        }
    }

    pub(crate) fn report_commit(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        last_stored: Option<u64>,
    ) {
        if let Some(session) = self
            .session_mut(conn)
            .filter(|session| !session.is_lagging())
            && let Some(numbering) = &mut session.ext.numbering
            && let Some(last) = numbering.last_sent()
            && let Some(reports) = &mut numbering.reports
            && let Some(requested) = reports.requested
        {
            let (field, number) = match last_stored.filter(|stored| *stored > reports.reported) {
                Some(stored) => ("stored", stored.min(last.number.get())), // V7.2
                None => ("unstored", requested),
            };
            *reports = Reports {
                is_first: false,
                ..Reports::after(number)
            };
            let frames = Frame::text(format!("{{\"{field}\":{number}}}\n")).into();
            cx.out.emit(Output::Send { conn, frames });
            session.request_commit(cx, conn);
        }
    }
}
