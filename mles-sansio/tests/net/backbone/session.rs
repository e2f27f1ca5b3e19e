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
        } else if let Answer::Published { channel, count, .. } = answer {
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
            Request::ListChannels { cursor } => {
                self.hears_names = true;
                // Each part has one name.
                let names = engine.channels.keys().skip(cursor as usize).take(1);
                let names = Vec::from_iter(names.cloned());
                let cursor = if names.is_empty() { 0 } else { cursor + 1 };
                self.answers.push_back(Answer::Channels { names, cursor });
            }
            // All clocks of this network are right.
            Request::ShareCounter(_) => {}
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
            Request::Subscribe { channel } => _ = self.subscribed.insert(channel),
            Request::Unsubscribe { channel } => _ = self.subscribed.remove(&channel),
            Request::Read { channel, have } => self.answers.push_back(Answer::Read {
                snapshot: engine.read(&channel, &have),
                losses: engine.losses(&channel),
                channel,
            }),
            Request::Check { channels } => {
                let count = |it: &Name| (it.clone(), engine.count(it));
                let reports = |it: &Name| (it.clone(), engine.losses(it).reports);
                let counts = channels.iter().map(count).collect();
                let reports = channels.iter().filter(|_| !is_older).map(reports).collect();
                let (deletions, _) = engine.deletions();
                self.answers.push_back(Answer::Checked {
                    counts,
                    reports,
                    deletions,
                });
            }
            Request::Add {
                channel,
                entry,
                announces,
                sent,
                date,
            } => {
                let add = if is_older {
                    Engine::add_untracked
                } else {
                    Engine::add
                };
                if let Some(count) = add(Rc::make_mut(engine), &channel, &entry, announces) {
                    let active = (!is_older).then(|| Answer::Active(channel.clone()));
                    let published = Answer::Published {
                        channel,
                        count,
                        entry,
                        sent,
                        date,
                    };
                    return [published].into_iter().chain(active).collect();
                }
            }
            Request::Send(_) | Request::Pong | Request::Close(_) => {}
        }
        Vec::new()
    }

    pub(super) fn has_subscribed_to(&self, publication: &Answer, is_older: bool) -> bool {
        if let Answer::Published { channel, .. } = publication {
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
