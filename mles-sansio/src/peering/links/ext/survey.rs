//! Asks the archive what it has of a channel, before the channel is joined on a link (spec: V5.6).

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;

use crate::channel::ext::SurveyState;
use crate::context::Context;
use crate::history::{Fetch, Output, Purpose, Survey};
use crate::peering::links::Links;
use crate::peering::links::channel_sync::ChannelSync;
use crate::peering::links::recheck::Recheck;
use crate::types::limits::NUMBER_MAX;
use crate::types::{ConnId, GroupId};

/// After this time, a channel is joined without `start`: live messages matter more than the archive.
const SURVEY_TIMEOUT: Duration = Duration::from_secs(10);

/// The join has to wait for the archive.
pub(crate) struct Surveying;

impl ChannelSync {
    /// Whether the archive may supply messages of origins that the channel does not know yet.
    pub(crate) fn ext_needs_unknown_origins(&self, cx: &Context, group: GroupId) -> bool {
        let has_archive = cx.local_retention(group).is_some_and(|it| it.keeps_older());
        let channel = cx.channels.get(group);
        self.ext.peer_start.is_some()
            || has_archive && channel.is_some_and(|channel| !channel.ext.archive.survey.is_done())
    }
}

impl Links {
    /// The `start` for a join or its reply, if the link and the channel have one.
    pub(crate) fn ext_prepare_start(
        &mut self,
        cx: &mut Context,
        (conn, group): (ConnId, GroupId),
        is_upper_end: bool,
    ) -> Result<Option<u64>, Surveying> {
        let link = self.by_conn.get_mut(&conn);
        // A shared database has no archive.
        let link = link.filter(|it| it.ext.deletions.is_some() && !it.node_id.is_backbone());
        let keep = cx.local_retention(group).filter(|it| it.keeps_older());
        let (Some(link), Some(keep), Some(channel)) = (link, keep, cx.channels.get(group)) else {
            return Ok(None);
        };
        match channel.ext.archive.survey {
            SurveyState::Due => {
                let deadline = cx.now.mono + SURVEY_TIMEOUT;
                let mut fetch = Fetch::with_purpose(Purpose::Survey(group), channel.name.clone());
                fetch.start = NUMBER_MAX - 1; // A runtime without surveys returns no messages.
                fetch.since = channel.numbers_before_window();
                // V5.6: the peer will not send what the archive has, so the archive must supply the window.
                if channel.needs_refill(&cx.config) {
                    fetch.ask_for_window(&cx.config, cx.expired_before(Some(keep)));
                }
                cx.emit_history(Output::Fetch(Box::new(fetch)));
                let requested = SurveyState::Requested(deadline);
                cx.channels
                    .update(group, |it| it.ext.archive.survey = requested);
                self.rechecks.add(deadline, Recheck::Channel(group));
                Err(Surveying)
            }
            SurveyState::Requested(deadline) if cx.now.mono < deadline => Err(Surveying),
            SurveyState::Requested(_) => Ok(None),
            SurveyState::Failed => {
                // The next join tries again.
                cx.channels
                    .update(group, |it| it.ext.archive.survey = SurveyState::Due);
                Ok(None)
            }
            SurveyState::Done { .. } => {
                link.ext_note_losses(cx, group);
                let start = channel.archive_start(is_upper_end);
                Ok(start.map(|it| it.max(cx.expired_before(Some(keep)))))
            }
        }
    }

    /// Surveys the channels that were joined while the archive could not be read. Otherwise a message
    /// that a peer sends again would count as new, although the archive has it.
    pub(crate) fn repeat_surveys(&mut self, cx: &mut Context) {
        if !core::mem::take(&mut self.ext.has_failed_survey) {
            return;
        }
        let links = self.by_conn.iter();
        let joined = links.flat_map(|(conn, link)| link.channels.keys().map(|it| (*conn, *it)));
        for (conn, group) in Vec::from_iter(joined) {
            let state = cx
                .channels
                .get(group)
                .map(|channel| channel.ext.archive.survey);
            if let Some(SurveyState::Due | SurveyState::Failed) = state {
                cx.channels
                    .update(group, |it| it.ext.archive.survey = SurveyState::Due);
                _ = self.ext_prepare_start(cx, (conn, group), false);
            }
        }
    }

    pub(crate) fn handle_survey(&mut self, cx: &mut Context, group: GroupId, it: Option<Survey>) {
        self.ext.has_failed_survey |= it.is_none();
        let origins = cx.channels.origin_limit(group, &cx.config);
        let node = (cx.node_id, origins, cx.ext.clock.counter());
        cx.channels.update(group, |channel| match it {
            Some(survey) => channel.apply_survey(survey, &cx.ext.deletions, node),
            None => channel.ext.archive.survey = SurveyState::Failed,
        });
        // A link may have joined without the survey, after its deadline.
        for conn in cx.channels.get(group).map_or(&[][..], |it| &it.links) {
            let has_start = |it: &ChannelSync| it.ext.peer_start.is_some();
            let link = self.by_conn.get_mut(conn);
            if let Some(link) = link.filter(|it| it.channels.get(&group).is_some_and(has_start)) {
                link.ext_note_losses(cx, group);
            }
        }
        self.queue_on_links(cx, group, None, |_| ());
    }
}
