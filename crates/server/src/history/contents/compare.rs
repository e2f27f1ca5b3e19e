//! Finds the messages that one history file has, and another one lacks.

use std::collections::BTreeMap;
use std::path::Path;

use mles_sansio::history::Deletion;

use super::redelete;
use super::source::open;
use crate::history::base::location::folder_of;
use crate::history::base::selection::{Candidate, Filter, Selection};
use crate::history::file::select::select;
use crate::history::file::trouble::Trouble;

/// The number of messages in `old` that `new` neither contains nor has deleted.
pub(crate) fn count_lacking(old: &Path, new: &Path) -> Result<u64, Trouble> {
    let mut known = selection(new, |_| true)?.into_runs();
    redelete::read(new, &mut known)?;
    known.sort_by_key(|run| run.range.low);

    // For each channel and server: where each run starts, and the highest number up to that run.
    let mut reach = BTreeMap::<_, BTreeMap<u64, u64>>::new();
    for Deletion { channel, range, .. } in known {
        let runs = reach.entry((channel, range.server)).or_default();
        let highest = runs
            .values()
            .next_back()
            .map_or(range.high, |high| range.high.max(*high));
        runs.insert(range.low, highest);
    }

    let lacking = selection(old, |Candidate { channel, id, .. }| {
        let runs = reach.get(&((*channel).clone(), id.server));
        let run = runs.and_then(|runs| runs.range(..=id.number).next_back());
        run.is_none_or(|(_, highest)| *highest < id.number)
    })?;
    Ok(lacking.count().messages)
}

fn selection(
    file: &Path,
    is_wanted: impl Fn(&Candidate<'_>) -> bool,
) -> Result<Selection, Trouble> {
    let all = Filter::default();
    let mut selection = Selection::default();
    select(&open(file)?, &folder_of(file), &all, &mut |message| {
        if is_wanted(&message) {
            selection.add(&all, &message);
        }
    })?;
    Ok(selection)
}
