use alloc::vec;

use super::*;
use crate::api::{Config, Output};
use crate::channel::accept::NewMessage;
use crate::channel::ext::{Author, MemberKind};
use crate::context::Deadline;
use crate::wire::header;

const CONN: ConnId = ConnId(1);

/// A bridge that has been told of a channel with a member.
fn bridge(synced: bool) -> (Bridges, Context, GroupId) {
    let (mut cx, room) = Context::with_member(Config::default());
    let mut bridges = Bridges::new(&Seed([1; 32]), &["there".into()]);
    bridges.recheck(room);
    bridges.recheck_channels(&mut cx, |_, _| Demand {
        below: false,
        synced,
    });
    (bridges, cx, room)
}

/// B1.2
#[test]
fn a_channel_is_not_bridged_before_it_is_synced() {
    assert_eq!(bridge(false).1.out.take(), []);
}

/// B1.5, B1.6
#[test]
fn a_replay_becomes_messages_with_each_announcement_once() {
    let (mut bridges, mut cx, room) = bridge(true);
    let [Output::DialBridge { bridge, dial }] = cx.out.take()[..] else {
        panic!("no dial");
    };
    bridges.handle_opened(&mut cx, CONN, dial, false);
    let (bob, hello) = (header::announcement("bob", "room"), Frame::text("hello"));
    for frame in [&bob, &hello, &bob] {
        bridges.handle(&mut cx, CONN, ConnEvent::Frame(frame.clone()));
    }
    assert_eq!(cx.wait(), Deadline::Bridge(bridge, room));
    bridges.handle_timer(&mut cx, (bridge, room));
    let mut messages = vec![];
    while let Some(Message { uid, frame, .. }) = bridges.next_message(&mut cx) {
        messages.push((uid.clone(), frame.clone()));
        cx.channels.update(room, |it| {
            let message = NewMessage {
                uid,
                frame,
                ext: Author::default(),
            };
            it.accept_own(
                message,
                cx.node_id,
                cx.now.unix,
                &cx.config,
                cx.ext.ext_counters(cx.now.unix),
            )
        });
    }
    assert_eq!(messages, [("bob".into(), bob), ("there".into(), hello)]);
}

/// B1.2
#[test]
fn a_queued_channel_dials_when_an_earlier_dial_times_out() {
    let (mut bridges, mut cx, _) = bridge(true);
    for name in ["b", "c", "d", "e"] {
        let group = cx.channels.get_or_create(&name.into());
        cx.channels
            .update(group, |it| it.members.add("alice", MemberKind::Sole, CONN));
        bridges.recheck(group);
    }
    bridges.recheck_channels(&mut cx, |_, _| Demand {
        below: false,
        synced: true,
    });
    assert_eq!(cx.out.take().len(), 4);
    let timeout = cx.out.timers.next().unwrap().0;
    cx.now.mono = timeout;
    while cx.out.timers.next().unwrap().0 <= timeout {
        if let Deadline::Bridge(bridge, group) = cx.out.timers.due(timeout).unwrap() {
            bridges.handle_timer(&mut cx, (bridge, group));
        }
    }
    assert!(matches!(cx.out.take()[..], [Output::DialBridge { .. }]));
}

/// B1.5, B1.7
#[test]
fn the_first_comparison_sends_nothing_back_that_came_from_the_server() {
    let (mut cx, room) = Context::with_member(Config::default());
    for uid in ["there", "alice"] {
        cx.channels.update(room, |it| {
            let (uid, frame, sent) = (uid.into(), uid.into(), None);
            it.accept_own(
                NewMessage {
                    uid,
                    frame,
                    ext: Author { sent, who: None },
                },
                cx.node_id,
                cx.now.unix,
                &cx.config,
                cx.ext.ext_counters(cx.now.unix),
            )
        });
    }
    let channel = cx.channels.get(room).unwrap();
    let history = channel.history.iter().map(|record| &record.entry);
    let comparison = catch_up::CatchingUp::new(history, &channel.name, &"there".into(), &[0; 16]);
    assert_eq!(comparison.missing(), [Frame::text("alice")]);
}
