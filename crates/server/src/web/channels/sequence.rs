//! Finds the alert that a request updates (spec: Q3.16).
//!
//! The messages themselves are the only state, so an update also works after a restart, and on a peer.

use std::cmp::Reverse;
use std::ops::ControlFlow;

use mles_sansio::alert::Fields;
use mles_sansio::history::{Archived, Position};
use mles_sansio::publish::Caller;
use mles_sansio::unstable::sender_of;
use mles_sansio::unstable::sequence::{Search, Version};
use mles_sansio::unstable::{Role, Wanted};

use crate::history::base::unavailable::Unavailable;
use crate::history::handle::History;
use crate::history::readers::FileReader;

/// A late message lies before the position in its cursor. This is the limit on the messages in between.
const OVERTAKEN_MAX: usize = 2000;

/// The archive's index is faster than a search through more of the window's messages.
const WINDOW_MAX: usize = 2000;

/// Links a version to the caller's earlier alert. Returns `None` if the caller cannot publish.
pub(super) fn link(
    history: &History,
    caller: Caller,
    version: Version,
    fields: &Fields,
) -> Option<Version> {
    let channel = caller.channel.clone();
    let archive = history.archive(&channel).map(|(_, archive)| archive);
    let most = archive.map_or(usize::MAX, |_| WINDOW_MAX);
    let (sender, window) = history.ask(move |thread| {
        let (node, now) = (thread.node(), thread.now());
        let sender = sender_of(node, now, &caller)?;
        let own = || {
            node.history(&caller.channel)
                .filter(|record| record.uid == sender.uid)
        };
        let newest = Vec::from_iter(own().skip(own().count().saturating_sub(most)).cloned());
        Some((sender, newest))
    })??;

    let mut search = Search::new(version, sender.uid, sender.who.as_deref(), fields);
    let mut window = window.iter().rev();
    let found = window.try_for_each(|record| search.visit(&channel, record));
    if let Some(archive) = archive.filter(|_| found.is_continue()) {
        history.flush(&channel);
        // Without the archive, the update arrives as a new alert.
        let archived = archived(archive, &channel, &search).inspect_err(Unavailable::log);
        let mut archived = archived.iter().flatten();
        _ = archived.try_for_each(|message| search.visit(&channel, &message.record));
    }

    let version = search.finish();
    // A deleted alert has ended, so its next version starts a new one.
    if let Some(first) = version.first
        && history.ask(move |thread| thread.node().deletion_of(&channel, first).is_some())?
    {
        return Some(Version::new(&version.id, version.state));
    }
    Some(version)
}

/// The latest version of the alert, and its retractions, newest first.
fn archived(
    archive: &dyn FileReader,
    channel: &str,
    search: &Search,
) -> Result<Vec<Archived>, Unavailable> {
    let mut keys = vec![search.key()];
    let mut found = Vec::new();
    if let Some(position) = search.cursor_position() {
        let mut examined = 0;
        archive.scan_back(
            channel,
            Position::before_time(position + 1),
            0,
            &mut |message| {
                examined += 1;
                match search.implicit_key(channel, &message.record) {
                    Some(key) => keys.push(key),
                    None if examined < OVERTAKEN_MAX => return ControlFlow::Continue(()),
                    None => return ControlFlow::Break(()),
                }
                found.push(message);
                ControlFlow::Break(())
            },
        )?;
    }
    for key in keys {
        archive.scan_related(channel, Wanted::Sequence(key), &mut |message| {
            found.push(message);
            ControlFlow::Break(())
        })?;
    }

    let first_id = |version: &Archived| {
        version
            .reference
            .map_or(version.record.id(), |update| update.target)
    };
    let first_ids = found.iter().map(first_id).collect();
    archive.scan_related(channel, Wanted::References(&first_ids), &mut |message| {
        if message
            .reference
            .is_none_or(|claim| claim.role != Role::Retraction)
        {
            return ControlFlow::Break(());
        }
        found.push(message);
        ControlFlow::Continue(())
    })?;

    archive.load(channel, &mut Vec::from_iter(&mut found))?;
    found.sort_by_key(|message| Reverse(Position::of(&message.record)));
    Ok(found)
}
