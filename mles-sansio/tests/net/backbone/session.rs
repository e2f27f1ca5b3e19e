//! The engine's side of a connection.

use super::*;

/// A connection between an adapter and an engine.
#[derive(Clone, Debug, Hash)]
pub(super) struct Session {
    pub(super) host: usize,
    pub(super) engine: usize,
    pub(super) primary: usize,
    pub(super) adapter: Adapter,
    pub(super) requests: VecDeque<Request>,
    pub(super) answers: VecDeque<Answer>,
    pub(super) subscribed: BTreeSet<Name>,
    pub(super) hears_deletions: bool,
    pub(super) hears_names: bool,
    /// The next message or deletion that is published does not arrive, nor any loss before it.
    pub(super) loses_next: bool,
    /// The numbers that the adapter expects, for [`Guard::Counts`].
    pub(super) expected: BTreeMap<Name, u64>,
}

impl Session {
    /// Replaces the numbers with those that the adapter expects.
    pub(super) fn adjust_counts(&mut self, answer: &mut Answer) {
        if let Answer::Read {
            channel, snapshot, ..
        } = answer
        {
            self.expected.insert(channel.clone(), snapshot.count);
        } else if let Answer::Basic(BasicAnswer::Published { channel, count, .. }) = answer {
            if let Some(expected) = self.expected.get_mut(channel) {
                *expected += 1;
                *count = *expected;
            }
        } else if let Answer::Checked { counts, .. } = answer {
            counts.clear();
        }
    }

    /// Lets the engine execute a request, and queues the answer. Returns what the engine publishes.
    pub(super) fn execute(
        &mut self,
        request: Request,
        engine: &mut Rc<Engine>,
        is_older: bool,
    ) -> Vec<Answer> {
        match request {
            Request::Basic(request) => {
                let published = self.execute_basic(request, engine, is_older);
                let active = published.as_ref().and_then(name_of).filter(|_| !is_older);
                return published.into_iter().chain(active).collect();
            }
            Request::ListChannels { cursor } => {
                self.hears_names = true;
                // Each part has one name.
                let names = engine.channels.keys().skip(cursor as usize).take(1);
                let names = Vec::from_iter(names.cloned());
                let cursor = if names.is_empty() { 0 } else { cursor + 1 };
                self.answers.push_back(Answer::Channels { names, cursor });
            }
            Request::IgnoreChannels => self.hears_names = false,
            Request::ReadDeletions => {
                self.hears_deletions = true;
                let (count, log) = engine.deletions();
                self.answers.push_back(Answer::Deletions { count, log });
            }
            Request::Delete(deletion) => {
                let count = Rc::make_mut(engine).delete(&deletion);
                return Vec::from_iter(count.map(|count| Answer::Deleted { count, deletion }));
            }
            Request::Erase { channel, ranges } => Rc::make_mut(engine).erase(&channel, &ranges),
            Request::Report { by, losses, .. } => {
                let report = |loss| {
                    let count = Rc::make_mut(engine).report(&loss)?;
                    Some(Answer::Reported { count, by, loss })
                };
                return losses.into_iter().filter_map(report).collect();
            }
            other => panic!("the model does not support {other:?}"),
        }
        Vec::new()
    }

    fn execute_basic(
        &mut self,
        request: BasicRequest,
        engine: &mut Rc<Engine>,
        is_older: bool,
    ) -> Option<Answer> {
        match request {
            BasicRequest::Subscribe { channel } => _ = self.subscribed.insert(channel),
            BasicRequest::Unsubscribe { channel } => _ = self.subscribed.remove(&channel),
            BasicRequest::Read { channel, have } => self.answers.push_back(Answer::Read {
                snapshot: engine.read(&channel, &have),
                losses: engine.losses(&channel),
                channel,
            }),
            BasicRequest::Check { channels } => {
                let count = |it: &Name| (it.clone(), engine.count(it));
                let reports = |it: &Name| (it.clone(), engine.losses(it).reports);
                let counts = channels.iter().map(count).collect();
                self.answers.push_back(if is_older {
                    BasicAnswer::Checked { counts }.into()
                } else {
                    let (reports, (deletions, _)) =
                        (channels.iter().map(reports).collect(), engine.deletions());
                    Answer::Checked {
                        counts,
                        reports,
                        deletions,
                    }
                });
            }
            BasicRequest::Add {
                channel,
                entry,
                announces,
            } => {
                let add = if is_older {
                    Engine::add_untracked
                } else {
                    Engine::add
                };
                let count = add(Rc::make_mut(engine), &channel, &entry, announces)?;
                return Some(
                    BasicAnswer::Published {
                        channel,
                        count,
                        entry,
                    }
                    .into(),
                );
            }
            BasicRequest::Send(_) | BasicRequest::Pong | BasicRequest::Close(_) => {}
        }
        None
    }

    pub(super) fn has_subscribed_to(&self, publication: &Answer, is_older: bool) -> bool {
        if let Answer::Basic(BasicAnswer::Published { channel, .. }) = publication {
            self.subscribed.contains(channel)
        } else if let Answer::Reported { loss, .. } = publication {
            !is_older && self.subscribed.contains(&loss.channel)
        } else if let Answer::Active(_) = publication {
            self.hears_names
        } else {
            self.hears_deletions
        }
    }
}

/// The publication of the name that accompanies a published entry.
fn name_of(publication: &Answer) -> Option<Answer> {
    let Answer::Basic(BasicAnswer::Published { channel, .. }) = publication else {
        return None;
    };
    Some(Answer::Active(channel.clone()))
}
