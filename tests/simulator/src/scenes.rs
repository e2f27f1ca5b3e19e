//! The guided scenes. A scene contains only what people do; `tests/scenes.rs` checks what its texts claim.

use crate::plan::Edit::{self, AddClient, AddPeer, AddServer, Crash, Cut, Heal, Say, Wipe};
use crate::plan::{MILLISECOND, Plan, Time};
use crate::port::PortSetup;

pub(crate) struct Scene {
    pub(crate) name: &'static str,
    pub(crate) title: &'static str,
    /// The page opens at the end of the first chapter.
    chapters: &'static [Chapter],
}

struct Chapter {
    text: &'static str,
    /// They happen a millisecond apart. A frame travels for 50 ms.
    edits: &'static [Edit<'static>],
    milliseconds: Time,
}

impl Scene {
    pub(crate) fn named(name: &str) -> Option<&'static Self> {
        SCENES.iter().find(|scene| scene.name == name)
    }

    /// The text and the end of each chapter.
    pub(crate) fn captions(&self) -> impl Iterator<Item = (&'static str, Time)> {
        self.chapters.iter().scan(0, |end, chapter| {
            *end += chapter.milliseconds * MILLISECOND;
            Some((chapter.text, *end))
        })
    }

    pub(crate) fn plan(&self, port: Option<&PortSetup>) -> Plan {
        let (mut plan, mut start) = (Plan::empty_stage(port), 0);
        for chapter in self.chapters {
            for (at, edit) in (start..).zip(chapter.edits) {
                plan.edit(at * MILLISECOND, *edit)
                    .expect("the scene is valid");
            }
            start += chapter.milliseconds;
        }
        plan
    }
}

pub(crate) static SCENES: [Scene; 5] = [
    Scene {
        name: "alice-and-bob",
        title: "Alice and Bob",
        chapters: &[
            Chapter {
                text: "An Mles server, or node, passes messages between the members of a channel. \
                       This server has just started, so its history of the channel is empty. Later \
                       scenes explain “root”, “id” and “path”.",
                edits: &[AddServer],
                milliseconds: 1000,
            },
            Chapter {
                text: "Alice opens a WebSocket connection, which carries data in frames. Her first \
                       frame is a header with her name and the channel, and that makes her a \
                       member.",
                edits: &[AddClient(0, "Alice")],
                milliseconds: 1000,
            },
            Chapter {
                text: "Every further frame from Alice is a message. Nobody else is here yet, but \
                       the server keeps the message in its history.",
                edits: &[Say(0, "Hello?")],
                milliseconds: 1000,
            },
            Chapter {
                text: "Bob joins the channel. The server replays the history to him, so he gets \
                       the message that he has missed.",
                edits: &[AddClient(0, "Bob")],
                milliseconds: 1000,
            },
            Chapter {
                text: "Bob answers. The server sends his message to every other member, and never \
                       back to Bob.",
                edits: &[Say(1, "Hi Alice!")],
                milliseconds: 1000,
            },
        ],
    },
    Scene {
        name: "link",
        title: "Two servers link",
        chapters: &[
            Chapter {
                text: "Alice and Bob use the same channel on different servers. The servers do \
                       not know each other, so Bob has not seen Alice's message.",
                edits: &[
                    AddServer,
                    AddServer,
                    AddClient(0, "Alice"),
                    AddClient(1, "Bob"),
                    Say(0, "Hello?"),
                ],
                milliseconds: 1000,
            },
            Chapter {
                text: "Server 1 gets a peer, which is a server that it may dial. Two handshakes \
                       open a link. The arrow points to the upstream: server 0 is now “above” \
                       server 1. A server without an upstream is a root.",
                edits: &[AddPeer(1, 0)],
                milliseconds: 125,
            },
            Chapter {
                text: "Server 1 joins the channel on the link. The join and its reply say which \
                       messages each server has. Server 0 then sends what is missing, and Bob \
                       gets it too.",
                edits: &[],
                milliseconds: 875,
            },
            Chapter {
                text: "From now on, new messages cross the link in both directions. Both servers \
                       keep their own copy of the history.",
                edits: &[Say(1, "Hi Alice!")],
                milliseconds: 1000,
            },
        ],
    },
    Scene {
        name: "ring",
        title: "A ring becomes a tree",
        chapters: &[
            Chapter {
                text: "These three servers are about to dial each other in a circle. Could a \
                       message travel around that circle forever?",
                edits: &[AddServer, AddServer, AddServer],
                milliseconds: 1000,
            },
            Chapter {
                text: "All three dial at the same moment, so each link looks harmless and is \
                       accepted. Every server now has an upstream, and none is the root. This is \
                       a ring.",
                edits: &[AddPeer(0, 1), AddPeer(1, 2), AddPeer(2, 0)],
                milliseconds: 125,
            },
            Chapter {
                text: "A path lists the servers above a server, from the farthest to the nearest. \
                       Each server reports its path to the server below. Each report that is now \
                       on its way contains its own receiver, which will reveal the ring.",
                edits: &[],
                milliseconds: 50,
            },
            Chapter {
                text: "Only one link has to go. Each server has a random hexadecimal id, shown \
                       below its name. The server with the greatest id closes its upstream link \
                       with the code 4010, which means “ring”, and becomes the root.",
                edits: &[],
                milliseconds: 210,
            },
            Chapter {
                text: "The links now form a tree, and Alice and Bob join. The root dials its peer \
                       again, but the peer sees the root on its own path and refuses. The ring \
                       cannot return.",
                edits: &[AddClient(1, "Alice"), AddClient(2, "Bob")],
                milliseconds: 2900,
            },
            Chapter {
                text: "A tree has only one route between two servers, and a message never returns \
                       on the link that brought it. Even in a ring it would stop: Alice's server \
                       numbers her message, and servers drop a number that they have already seen.",
                edits: &[Say(0, "Only once")],
                milliseconds: 210,
            },
        ],
    },
    Scene {
        name: "restart",
        title: "The root gets its history back",
        chapters: &[
            Chapter {
                text: "Server 0 is the root, with two servers below it. Each of the three has its \
                       own copy of the history.",
                edits: &[
                    AddServer,
                    AddServer,
                    AddServer,
                    AddPeer(1, 0),
                    AddPeer(2, 0),
                    AddClient(1, "Alice"),
                    AddClient(2, "Bob"),
                    Say(0, "Lunch?"),
                    Say(1, "At noon"),
                ],
                milliseconds: 40_000,
            },
            Chapter {
                text: "The root crashes. The other servers are their own roots for now. They keep \
                       their copies and their clients, and try to dial server 0 again.",
                edits: &[Crash(0)],
                milliseconds: 400,
            },
            Chapter {
                text: "A server that restarts can read its history from its disk. Here the disk \
                       has been wiped, so server 0 starts with no history. It also has a new id.",
                edits: &[Wipe(0)],
                milliseconds: 20,
            },
            Chapter {
                text: "The servers below link again, and join every channel for which they have a \
                       history. The root's reply shows that it has nothing, so they send their \
                       copies up. The root stores each message once and passes it on. A server \
                       that already has the message drops it.",
                edits: &[],
                milliseconds: 3000,
            },
            Chapter {
                text: "Carol joins at the root. She gets the whole history, although this server \
                       had lost all of it.",
                edits: &[AddClient(0, "Carol")],
                milliseconds: 1000,
            },
        ],
    },
    Scene {
        name: "partition",
        title: "A partition heals",
        chapters: &[
            Chapter {
                text: "Alice and Bob talk through two linked servers, whose histories are equal.",
                edits: &[
                    AddServer,
                    AddServer,
                    AddPeer(1, 0),
                    AddClient(0, "Alice"),
                    AddClient(1, "Bob"),
                    Say(0, "Lunch?"),
                ],
                milliseconds: 40_000,
            },
            Chapter {
                text: "The network between the servers fails. Server 1 loses its upstream, so \
                       each server is now the root of its own tree.",
                edits: &[Cut(1, 0)],
                milliseconds: 400,
            },
            Chapter {
                text: "Both servers keep accepting messages. The messages cannot cross, so the \
                       two histories differ.",
                edits: &[Say(0, "Pizza?"), Say(1, "Sushi?")],
                milliseconds: 400,
            },
            Chapter {
                text: "The network returns, and server 1 links again. The servers compare what \
                       they have, and exchange only the missing messages. Both sort their history \
                       by the time of sending, so the histories are equal again.",
                edits: &[Heal(1, 0)],
                milliseconds: 4000,
            },
        ],
    },
];
