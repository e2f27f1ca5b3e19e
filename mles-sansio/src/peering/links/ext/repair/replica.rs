//! A server and its replica tell each other how much of the other's archive they have (spec: V10).
//!
//! The supplier records its [`Changes`]. Each round of the asker gets a list of them, compares the listed ids, and
//! confirms the list in a report.

use alloc::boxed::Box;

use super::changes::Changes;
use super::{Repair, kept};
use crate::context::Context;
use crate::ext::wire::repair_frame::RepairFrame;
use crate::ext::wire::repair_frame::replica::{AskerReport, Report, SupplierReport};
use crate::history::IdRange;
use crate::history::protection::{Coverage, Protection};
use crate::peering::links::Links;
use crate::peering::links::outgoing::Batch;
use crate::types::{Name, Record, Violation};
use crate::wire::header::announces;

/// The reports on one link.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Reports {
    pub(super) peer_is_replica: bool,
    pub(super) received: Option<Box<Report>>,
    pub(super) is_due: bool,
}

impl Links {
    pub(crate) fn protections(&self, cx: &Context) -> impl Iterator<Item = Protection> {
        self.by_conn.values().filter_map(|link| {
            let repair = link.ext.repair.as_ref()?;
            let own = repair.report(cx)?;
            let peers = repair.reports.received.clone()?;
            Some(Protection {
                node: link.node_id,
                source: link.source,
                is_replica: repair.reports.peer_is_replica,
                profile: peers.profile,
                there: coverage(own.supplier, peers.asker),
                here: coverage(peers.supplier, own.asker),
            })
        })
    }

    /// Records a new entry. Even the peer that has sent it may have failed to store it.
    pub(super) fn record_entry(&mut self, cx: &Context, channel: &Name, record: &Record) {
        if !announces(&record.frame, &record.uid, channel) {
            self.record_change(cx, channel, Some(record.id().into()));
        }
    }

    /// Records a change of these ids, or of the whole channel (V10.2).
    pub(crate) fn record_change(&mut self, cx: &Context, channel: &Name, ids: Option<IdRange>) {
        let record = |changes: &mut Changes| {
            kept(cx, channel).is_some() && changes.add(channel, ids, cx.now)
        };
        for changes in self.ext.former_peers.changes() {
            record(changes);
        }
        for (conn, link) in &mut self.by_conn {
            if let Some(repair) = &mut link.ext.repair
                && repair.supplier.changes.as_mut().is_some_and(record)
            {
                repair.queue_report();
                self.pending.insert(*conn);
            }
        }
    }

    /// The own archive may have lost or regained anything, so no earlier confirmation holds.
    pub(crate) fn withdraw_confirmations(&mut self) {
        let linked = self
            .by_conn
            .values_mut()
            .filter_map(|link| link.ext.repair.as_deref_mut());
        let linked = linked.map(|repair| (&mut repair.asker.rounds, &mut repair.supplier.changes));
        let former = self
            .ext
            .former_peers
            .0
            .iter_mut()
            .map(|peer| (&mut peer.rounds, &mut peer.changes));
        for (rounds, changes) in linked.chain(former) {
            if let Some((findings, changes)) = rounds.findings.as_mut().zip(changes.as_mut()) {
                findings.withdraw();
                *changes = Changes::default();
            }
        }
        self.queue_reports();
    }

    pub(crate) fn queue_reports(&mut self) {
        for (conn, link) in &mut self.by_conn {
            if let Some(repair) = link.ext.repair.as_mut().filter(|repair| repair.protects()) {
                repair.queue_report();
                self.pending.insert(*conn);
            }
        }
    }
}

impl Repair {
    /// Whether V10 applies to the link.
    pub(super) fn protects(&self) -> bool {
        self.supplier.changes.is_some()
    }

    pub(super) fn queue_report(&mut self) {
        self.reports.is_due = true;
        self.has_work = true;
    }

    fn report(&self, cx: &Context) -> Option<Report> {
        Some(Report {
            asker: self.asker.rounds.findings.as_ref()?.report(),
            supplier: self.supplier.changes.as_ref()?.report(cx.now),
            profile: cx.ext.archive.profile.clone()?,
        })
    }

    pub(super) fn write_report(&mut self, cx: &Context, batch: &mut Batch) {
        if core::mem::take(&mut self.reports.is_due)
            && let Some(report) = self.report(cx)
        {
            batch.put(RepairFrame::Report(Box::new(report)).compose(cx.node_id)); // V10.4
        }
    }

    pub(super) fn handle_report(
        &mut self,
        cx: &Context,
        report: Box<Report>,
    ) -> Result<(), Violation> {
        let findings = self.asker.rounds.findings.as_mut();
        let (findings, changes) = findings
            .zip(self.supplier.changes.as_mut())
            .ok_or(Violation::LinkFrame)?; // V10.1
        findings.set_backlog(report.supplier.backlog > 0, cx.now.mono);
        if report
            .asker
            .confirmed
            .is_some_and(|list| changes.confirm(list))
        {
            self.queue_report();
        }
        self.reports.received = Some(report);
        Ok(())
    }
}

fn coverage(supplier: SupplierReport, asker: AskerReport) -> Coverage {
    Coverage {
        until: asker.confirmed.and(supplier.until),
        backlog: supplier.backlog,
        is_failing: asker.is_failing,
        lacking: asker.lacking,
        examples: asker.examples,
    }
}
