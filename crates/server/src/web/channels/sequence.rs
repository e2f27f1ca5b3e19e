//! Finds the alert that a request updates (spec: Q3.16).
//!
//! The messages themselves are the only state, so an update also works after a restart, and on a peer.

use std::ops::ControlFlow;

use mles_sansio::access::Rights;
use mles_sansio::alert::Fields;
use mles_sansio::history::Position;
use mles_sansio::internal::sequence::{Search, Version};
use mles_sansio::publish::Caller;

use crate::history::base::unavailable::Unavailable;
use crate::history::handle::History;

/// Limit on the newest messages that a search examines.
const MESSAGES_MAX: usize = 2000;

/// Links a version to the caller's earlier alert. Returns `None` if the caller cannot publish.
pub(super) fn link(
    history: &History,
    caller: Caller,
    version: Version,
    fields: &Fields,
) -> Option<Version> {
    let channel = caller.channel.clone();
    let (sender, window) = history.ask(move |thread| {
        let (node, now) = (thread.node(), thread.now());
        let sender = node.identify(now, &caller, Rights::Write).ok()?;
        let older = node
            .history(&caller.channel)
            .count()
            .saturating_sub(MESSAGES_MAX);
        let newest = node.history(&caller.channel).skip(older);
        Some((sender, Vec::from_iter(newest.cloned())))
    })??;
    let mut search = Search::new(version, sender.uid, sender.who.as_deref(), fields);
    if window
        .iter()
        .rev()
        .try_for_each(|record| search.visit(&channel, record))
        .is_continue()
        && let Some((_, archive)) = history.archive(&channel)
    {
        history.flush(&channel);
        let mut examined = 0;
        let scanned = archive.scan_back(&channel, Position::END, 0, &mut |message| {
            examined += 1;
            if examined > MESSAGES_MAX {
                return ControlFlow::Break(());
            }
            search.visit(&channel, &message.record)
        });
        // Without the archive, the update arrives as a new alert.
        _ = scanned.inspect_err(Unavailable::log);
    }
    let version = search.finish();
    // Clients hide the corrections of a deleted message.
    if let Some(first) = version.first
        && history.ask(move |thread| thread.node().deletion_of(&channel, first).is_some())?
    {
        return Some(Version::new(&version.id, version.state));
    }
    Some(version)
}
