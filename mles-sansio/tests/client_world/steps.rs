//! Random steps of clients and their network.

use proptest::prelude::*;

use super::*;

#[derive(Clone, Debug)]
pub(super) enum Step {
    /// A user sends a message.
    Say {
        who: usize,
    },
    /// Some of the packets on the way arrive.
    Up {
        who: usize,
        frames: usize,
    },
    Down {
        who: usize,
        frames: usize,
    },
    /// A dial succeeds or fails.
    Dial {
        who: usize,
        works: bool,
    },
    /// The client's end of a connection breaks. The server notices at once or never.
    Cut {
        who: usize,
        both: bool,
    },
    /// Packets on connections that only the server still has arrive in part, or the server notices
    /// the end.
    Ghosts {
        frames: usize,
        notice: bool,
    },
    /// A client reads too slowly.
    Lag {
        who: usize,
    },
    Wait {
        millis: u64,
    },
}

pub(super) fn steps() -> impl Strategy<Value = Vec<Step>> {
    let who = || 0..CLIENTS;
    let step = prop_oneof![
        6 => who().prop_map(|who| Step::Say { who }),
        6 => (who(), 1..6_usize).prop_map(|(who, frames)| Step::Up { who, frames }),
        6 => (who(), 1..9_usize).prop_map(|(who, frames)| Step::Down { who, frames }),
        4 => (who(), any::<bool>()).prop_map(|(who, works)| Step::Dial { who, works }),
        2 => (who(), any::<bool>()).prop_map(|(who, both)| Step::Cut { who, both }),
        2 => (0..5_usize, any::<bool>()).prop_map(|(frames, notice)| Step::Ghosts { frames, notice }),
        1 => who().prop_map(|who| Step::Lag { who }),
        4 => prop_oneof![0..500_u64, 500..8000_u64, 8000..70_000_u64].prop_map(|millis| Step::Wait { millis }),
    ];
    prop::collection::vec(step, 0..200)
}

impl World {
    pub(crate) fn step(&mut self, step: &Step) {
        match *step {
            Step::Say { who } => {
                let text = format!("{who}: message {}", self.sent[who].len());
                self.sent[who].push(text.clone());
                let frame = Frame::text(text);
                self.client(who, ClientInput::Send { frame });
            }
            Step::Up { who, frames } => {
                if let Some(conn) = self.links[who].as_ref().map(|link| link.conn) {
                    (0..frames).for_each(|_| _ = self.arrive(conn));
                }
            }
            Step::Down { who, frames } => (0..frames).for_each(|_| _ = self.receive(who)),
            Step::Dial { who, works } => self.dialed(who, works),
            Step::Cut { who, both } => self.cut(who, both),
            Step::Ghosts { frames, notice } => {
                let now = self.host.now.mono;
                for ghost in &mut self.ghosts {
                    // The transport of an abandoned connection gives up eventually, too.
                    if ghost
                        .up
                        .front()
                        .is_some_and(|(_, at)| *at + ACKNOWLEDGED * 2 <= now)
                    {
                        ghost.up.clear();
                    }
                }
                for conn in self.ghosts.iter().map(|g| g.conn).collect::<Vec<_>>() {
                    (0..frames).for_each(|_| _ = self.arrive(conn));
                }
                if notice {
                    for link in std::mem::take(&mut self.ghosts) {
                        self.lose(&link);
                    }
                }
            }
            Step::Lag { who } => {
                if let Some(link) = &self.links[who]
                    && !link.over
                    && !link.held
                {
                    let conn = link.conn;
                    self.server(Event::Overrun { conn });
                    self.server(Event::Drained { conn });
                }
            }
            Step::Wait { millis } => self.wait(Duration::from_millis(millis)),
        }
    }
}
