//! Shows the operator what a filter means, before a command acts on it.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use mles_common::secret::could_be_private;

use super::client::{Client, REPEAT, TIMEOUT};
use super::protocol::{Counted, EraseOptions, EraseOutcome, Matches, MessageFilter, Request};
use crate::base::time;
use crate::history::base::progress::OnProgress;
use crate::keys::patterns::wildcard_warning;

/// What `mles erase` would delete.
#[derive(Debug)]
pub struct Preview {
    /// For `Client::erase`.
    pub matches: Matches,
    /// Lines for the operator. They can contain text from the server.
    pub notes: Vec<String>,
}

/// Counts the selected messages. The result also has the resolved time, the channels, and the likely reasons for an empty result.
///
/// # Errors
/// The server is unreachable, or reports an error.
pub fn preview(
    server: &Client,
    filter: &MessageFilter,
    on_wait: impl FnMut(),
) -> Result<Preview, String> {
    let Counted {
        matches,
        names,
        unlabelled,
    } = server.count(filter, on_wait)?;
    let times = [("Since", filter.since), ("Before", filter.before)].into_iter();
    let mut notes = Vec::from_iter(times.filter_map(|(label, time)| describe_time(label, time?)));
    if !names.is_empty() {
        let list = quoted(&names);
        notes.push(match matches.channels.saturating_sub(names.len() as u64) {
            0 => format!("Channels: {list}"),
            more => format!("Channels: {list}, and {more} more"),
        });
    }
    if !unlabelled.is_empty() {
        notes.push(format!(
            "warning: this user may have sent more, because messages that came from a replica or a \
             peer, or without a personal key, have no label. To delete such messages, use --name. \
             Their senders include {}.",
            quoted(&unlabelled)
        ));
    }
    let channel = filter.channel.as_deref().unwrap_or_default();
    let is_pattern = channel.contains(['*', ',']) || wildcard_warning([channel]).is_some();
    let (has_id, is_empty) = (filter.id.is_some(), matches.messages == 0);
    let is_unknown = |who: &String| !has_label(server, who);
    let remarks = [
        (
            filter.since > Some(time::micros(Timestamp::now())),
            "warning: --since is in the future",
        ),
        (
            filter.before > Some(time::micros(Timestamp::now())),
            "warning: --before is in the future, so it includes the newest messages",
        ),
        (
            has_id && matches.messages > 1,
            "The count includes the edits of the message.",
        ),
        (
            has_id && could_be_private(channel),
            "warning: on a private channel, the server cannot find the edits of a message; the chat page can",
        ),
        (
            is_empty && is_pattern,
            "warning: --channel takes one name, and no pattern or list; mles channels lists the names",
        ),
        (
            is_empty && filter.who.as_ref().is_some_and(is_unknown),
            "warning: no key has this label; to select a sender by name, use --name",
        ),
    ];
    notes.extend(
        remarks
            .into_iter()
            .filter(|(applies, _)| *applies)
            .map(|(_, remark)| remark.to_owned()),
    );
    Ok(Preview { matches, notes })
}

/// Deletes what a preview has counted.
///
/// # Errors
/// The server is unreachable, or reports an error.
pub fn erase_previewed(
    server: &Client,
    filter: &MessageFilter,
    skips_rewrite: bool,
    counted: Matches,
    on_wait: impl FnMut(),
    progress: Option<OnProgress<'_>>,
) -> Result<EraseOutcome, String> {
    let options = EraseOptions {
        skips_rewrite,
        reports_progress: progress.is_some(),
    };
    server.erase(filter, counted, options, on_wait, progress.unwrap_or(&drop))
}

/// Whether a line of the key file has this label. If the server cannot tell, the answer is yes.
#[must_use]
pub fn has_label(server: &Client, who: &str) -> bool {
    let request = Request::HasLabel {
        who: who.to_owned(),
    };
    server
        .ask_briefly(&request, REPEAT, TIMEOUT)
        .unwrap_or(true)
}

fn quoted(names: &[String]) -> String {
    Vec::from_iter(names.iter().map(|name| format!("{name:?}"))).join(", ")
}

fn describe_time(label: &str, micros: u64) -> Option<String> {
    let time = Timestamp::from_microsecond(micros.try_into().ok()?).ok()?;
    let local = time.to_zoned_datetime(TimeZone::system());
    Some(match local.offset().is_zero() {
        true => format!("{label}: {time:.0}"),
        false => format!(
            "{label}: {time:.0} ({} local time)",
            local.strftime("%F %T")
        ),
    })
}
