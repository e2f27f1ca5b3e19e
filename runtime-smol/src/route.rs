//! Routes outputs to I/O threads. A broadcast goes to every thread with members of the group.

use std::collections::HashMap;

use mles_connection::groups::thread;
use mles_sansio::{ConnId, Ending, Event, GroupId, Output, control, history};

/// Finds the threads of connections and groups.
pub(crate) struct Routes {
    threads: usize,
    /// Number of members of each group by thread.
    groups: HashMap<GroupId, Box<[u32]>>,
    members: HashMap<ConnId, GroupId>,
}

impl Routes {
    pub(crate) fn new(threads: usize) -> Self {
        Self {
            threads,
            groups: HashMap::new(),
            members: HashMap::new(),
        }
    }

    /// Removes a lost connection, for which there is no output.
    pub(crate) fn hear(&mut self, event: &Event) {
        if let Event::Closed {
            conn,
            how: Ending::Lost,
        } = event
        {
            self.leave(*conn);
        }
    }

    /// Passes an output to its threads, in order.
    pub(crate) fn send(&mut self, output: Output, mut to: impl FnMut(usize, Output)) {
        let conn = match output {
            Output::Broadcast { group, .. } => {
                let counts = self.groups.get(&group).map_or(&[][..], |counts| counts);
                let mut threads = (0..).zip(counts).filter(|(_, count)| **count > 0);
                let Some((mut thread, _)) = threads.next() else {
                    return;
                };
                // The last thread gets the original, which saves a copy.
                for (next, _) in threads {
                    to(std::mem::replace(&mut thread, next), output.clone());
                }
                return to(thread, output);
            }
            Output::Join { conn, group } => {
                self.join(conn, group);
                conn
            }
            Output::Leave { conn, .. } | Output::Close { conn, .. } => {
                self.leave(conn);
                conn
            }
            Output::Send { conn, .. }
            | Output::Replay { conn, .. }
            | Output::Resume { conn, .. }
            | Output::Ping { conn }
            | Output::Discard { conn }
            | Output::Admitted { conn, .. }
            | Output::History(history::Output::Pause(conn) | history::Output::Unpause(conn))
            | Output::Control(control::Output::Pace(conn, _)) => conn,
            Output::Store { .. } | Output::Dial { .. } | Output::Notice(_) | _ => {
                return debug_assert!(false, "this output concerns no session");
            }
        };
        to(thread(conn), output);
    }

    fn join(&mut self, conn: ConnId, group: GroupId) {
        self.leave(conn);
        self.members.insert(conn, group);
        let none = || vec![0; self.threads].into();
        self.groups.entry(group).or_insert_with(none)[thread(conn)] += 1;
    }

    fn leave(&mut self, conn: ConnId) {
        if let Some(group) = self.members.remove(&conn)
            && let Some(counts) = self.groups.get_mut(&group)
        {
            counts[thread(conn)] -= 1;
            if counts.iter().all(|count| *count == 0) {
                self.groups.remove(&group);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use mles_connection::groups::conn_id;
    use mles_sansio::{Frame, Frames};

    use super::*;

    const GROUP: GroupId = GroupId(7);

    /// The threads that get a broadcast.
    fn reached(routes: &mut Routes) -> Vec<usize> {
        let mut reached = Vec::new();
        let broadcast = Output::Broadcast {
            group: GROUP,
            except: None,
            frames: Frames::One(Frame::text("hello")),
        };
        routes.send(broadcast, |thread, _| reached.push(thread));
        reached
    }

    #[test]
    fn a_broadcast_goes_once_to_each_thread_with_members() {
        let mut routes = Routes::new(3);
        assert_eq!(reached(&mut routes), [0; 0]);
        let conns = [(1, 0), (1, 2), (2, 2)].map(|(slot, thread)| conn_id(1, thread, slot));
        for conn in conns {
            let join = Output::Join { conn, group: GROUP };
            routes.send(join, |to, _| assert_eq!(to, thread(conn)));
        }
        assert_eq!(reached(&mut routes), [0, 2]);
        let (conn, group) = (conns[0], GROUP);
        routes.send(Output::Leave { conn, group }, |to, _| assert_eq!(to, 0));
        // A lagging session leaves twice if it is closed.
        routes.send(Output::Leave { conn, group }, |_, _| {});
        assert_eq!(reached(&mut routes), [2]);
        let (conn, how) = (conns[1], Ending::Lost);
        routes.hear(&Event::Closed { conn, how });
        assert_eq!(reached(&mut routes), [2]);
        let (conn, why) = (conns[2], mles_sansio::CloseReason::Answer);
        routes.send(Output::Close { conn, why }, |to, _| assert_eq!(to, 2));
        assert_eq!(reached(&mut routes), [0; 0]);
        assert!(routes.groups.is_empty() && routes.members.is_empty());
    }
}
