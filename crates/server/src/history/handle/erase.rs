//! Finds and deletes the messages that the operator selects with `mles erase`.

use std::collections::BTreeSet;
use std::time::Duration;

use mles_sansio::Name;
use mles_sansio::history::Deletion;
use mles_sansio::unstable::{Reference, Role, person};

use super::History;
use crate::history::base::progress::{OnProgress, Progress, REMOVING, REWRITING, SEARCHING};
use crate::history::base::selection::{Candidate, Count, Filter, Selection, UnknownHole};

/// Deletions that the node applies at once.
const PART: usize = 500;

/// How long the history file may take for one commit.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(60);

/// How often the command looks at the writer's progress, and after how many looks without any it stops waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const IDLE_POLLS_MAX: u32 = 300;

const PAUSED: &str = "the disk is full or slow, or another program is reading the file; the server removes the \
                      remaining messages from the file as soon as it can";
const SEVERAL_EDITORS: &str = "the message is gone, and several people have sent edits that name it; give the ID of \
                               one of the author's edits";
const STOPPING: &str = "the server is stopping";
const NOT_WRITABLE: &str = "the server can't write to the history file, or the disk is too slow; fix the cause \
                            that 'mles status' names, and repeat the command";

/// The result of a deletion that the node has applied.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Erased {
    pub(crate) count: Count,
    /// An error says why the history file does not have the deletion yet.
    pub(crate) stored: Result<(), String>,
    /// An error says why deleted text may remain in unused parts of the file.
    pub(crate) overwritten: Result<(), String>,
    /// The linked and bridged servers that get no deletions.
    pub(crate) unreached: Vec<String>,
    /// The channels that lack messages which the filter may select. Repair could bring those back.
    pub(crate) incomplete: BTreeSet<Name>,
    /// The other archives that may have such messages. The caller adds them.
    pub(crate) ahead: Vec<String>,
}

fn unreached(node: &mles_sansio::Node) -> Vec<String> {
    let config = node.config();
    // A peer without a key may hold copies even if it is not connected now.
    let open = config
        .peering
        .open
        .then(|| "peers without a key".to_owned());
    let peers = node
        .internals()
        .links_without_deletions()
        .filter(|_| open.is_none());
    let peers = Vec::from_iter(peers.map(|peer| format!("the peer {peer}")));
    let bridges = config.bridges.iter();
    let bridges = bridges.map(|bridge| format!("the bridged server {bridge}"));
    open.into_iter().chain(peers).chain(bridges).collect()
}

/// Only a range from the first number on certainly covers a hole.
fn incomplete_channels(mut holes: Vec<UnknownHole>, deletions: &[Deletion]) -> BTreeSet<Name> {
    for Deletion { channel, range, .. } in deletions.iter().filter(|it| it.range.low == 1) {
        holes.retain(|hole| hole.channel != *channel || !range.contains(hole.end));
    }
    holes.into_iter().map(|hole| hole.channel).collect()
}

/// Any thread but the node's may use it. Both methods block, and an error is one sentence for the operator.
#[derive(Clone, Debug, Default)]
pub(crate) struct Eraser(pub(crate) History);

impl Eraser {
    pub(crate) fn count(&self, filter: &Filter) -> Result<Count, String> {
        let (selection, _) = self.search(&self.with_versions(filter)?)?;
        Ok(selection.count())
    }

    /// With `rewrites`, its time depends on the size of the history file, and can be minutes.
    pub(crate) fn erase(
        &self,
        filter: &Filter,
        rewrites: bool,
        progress: OnProgress<'_>,
    ) -> Result<Erased, String> {
        progress(Progress::begin(SEARCHING));
        let filter = &self.with_versions(filter)?;
        let (mut selection, is_complete) = self.search(filter)?;
        let holes = std::mem::take(&mut selection.holes);
        let count = selection.count();
        let unreached = self.0.ask(|thread| unreached(thread.node()));
        let mut unreached = unreached.ok_or(STOPPING)?;
        if filter.only_rewrites() {
            unreached.clear();
        }
        let mut stored = if is_complete {
            Ok(())
        } else {
            Err(NOT_WRITABLE.to_owned())
        };
        if let Some(channel) = filter.whole_channel() {
            self.0
                .inbox
                .send(mles_sansio::silence::Input::Forget(channel.into()));
        }
        let deletions = selection.into_deletions(filter);
        for (index, part) in deletions.chunks(PART).enumerate() {
            progress(Progress::part(
                "Deleting messages",
                (index * PART) as u64,
                deletions.len() as u64,
            ));
            let commit = self.0.erase(part.to_vec()).ok_or(STOPPING)?;
            if stored.is_ok()
                && commit.is_some_and(|it| self.0.machine.receive(&it, COMMIT_TIMEOUT).is_err())
            {
                stored = Err(NOT_WRITABLE.to_owned());
            }
        }
        let overwritten = stored
            .clone()
            .and_then(|()| self.overwrite(rewrites, progress));
        Ok(Erased {
            count,
            stored,
            overwritten,
            unreached,
            incomplete: incomplete_channels(holes, &deletions),
            ahead: Vec::new(),
        })
    }

    /// Waits until the writer has removed the rows of all deleted messages.
    fn overwrite(&self, rewrites: bool, progress: OnProgress<'_>) -> Result<(), String> {
        let (Some((queue, reader)), machine) = (&self.0.file, &self.0.machine) else {
            return Ok(());
        };
        let remaining = || reader.remaining_deleted().map_err(|why| why.to_string());
        let total = remaining()?;
        let (mut left, mut idle_polls) = (total, 0);
        while left > 0 {
            if idle_polls == IDLE_POLLS_MAX {
                return Err(PAUSED.to_owned());
            }
            progress(Progress::part(REMOVING, total.saturating_sub(left), total));
            machine.sleep(POLL_INTERVAL);
            let earlier = std::mem::replace(&mut left, remaining()?);
            idle_polls = if left == earlier { idle_polls + 1 } else { 0 };
        }
        if !rewrites {
            return Ok(());
        }
        progress(Progress::begin(REWRITING));
        machine
            .receive(&queue.vacuum(), Duration::MAX)
            .map_err(|_| STOPPING)?
    }

    /// Extends a filter with an id to the other versions of that message (V11.2).
    fn with_versions(&self, filter: &Filter) -> Result<Filter, String> {
        let mut widened = filter.clone();
        let Some((id, channel)) = filter.id.zip(filter.channel.clone()) else {
            return Ok(widened);
        };
        let look_up = |id| {
            self.search(&Filter {
                id: Some(id),
                ..filter.clone()
            })
        };
        let (Selection { named, editors, .. }, _) = look_up(id)?;
        let Some(named) = named else {
            // Versions can outlast their original.
            let deletion = self
                .0
                .ask(move |thread| thread.node().deletion_of(&channel, id).cloned());
            let deletion = deletion.ok_or(STOPPING)?;
            let may_be_author = |uid: &Name| deletion.as_ref().is_none_or(|it| it.may_be_by(uid));
            let mut editors = editors
                .into_iter()
                .filter(|uid| may_be_author(uid) && filter.is_whole_message());
            widened.editor = editors.next();
            if editors.any(|other| widened.editor.as_deref().map(person) != Some(person(&other))) {
                return Err(SEVERAL_EDITORS.to_owned());
            }
            return Ok(widened);
        };
        widened.editor = Some(named.uid.clone());

        let version = named
            .reference
            .filter(|claim| claim.is_version() && filter.is_whole_message());
        if let Some(Reference { role, target }) = version {
            // Anybody can write an edit that names the message of somebody else.
            let counts = match look_up(target)?.0.named {
                Some(original) if original.is_file && role == Role::Edit => false,
                Some(original) => self
                    .0
                    .ask(move |thread| {
                        thread
                            .node()
                            .internals()
                            .is_one_person(&original.uid, &named.uid)
                    })
                    .ok_or(STOPPING)?,
                None => true,
            };
            widened.id = Some(if counts { target } else { id });
        }
        Ok(widened)
    }

    /// Also returns whether the selection is complete. It is not while messages wait for the archive.
    fn search(&self, filter: &Filter) -> Result<(Selection, bool), String> {
        if filter.only_rewrites() {
            return Ok((Selection::default(), true));
        }
        let is_archived = |channel: &str| self.0.retentions.kept(channel).is_some();
        if self.0.remote.is_some() && filter.channel.as_deref().is_none_or(is_archived) {
            return Err(
                "this server has no archive of its own: run the command on the archive server"
                    .to_owned(),
            );
        }
        let copy = filter.clone();
        let selection = self
            .0
            .ask(move |thread| Selection::of_window(thread.node(), &copy));
        let mut selection = selection.ok_or(STOPPING)?;
        let mut is_complete = true;
        if let Some((queue, reader)) = &self.0.file {
            let commits = queue.commit_all(|_| true);
            is_complete = commits
                .iter()
                .all(|it| self.0.machine.receive(it, COMMIT_TIMEOUT).is_ok());
            // On a full disk, the messages will not reach the file before the deletion does.
            if let Some(refused) = queue.refused() {
                for stored in refused {
                    let message =
                        Candidate::of(&stored.channel, &stored.record, stored.who.as_deref());
                    selection.add(filter, &message);
                }
                is_complete = true;
            }
            let add = &mut |message: Candidate<'_>| selection.add(filter, &message);
            let holes = reader
                .select(filter, add)
                .and_then(|()| reader.select_missing(filter, add));
            selection.holes =
                holes.map_err(|why| format!("the server can't read the history file: {why}"))?;
        }
        Ok((selection, is_complete))
    }
}
