use alloc::vec;

use super::*;
use crate::api::{Action, Config, Timer};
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
    let [Action::DialBridge { bridge, dial }] = cx.out.take()[..] else {
        panic!("no dial");
    };
    bridges.handle_opened(&mut cx, CONN, dial);
    let (bob, hello) = (header::announcement("bob", "room"), Frame::text("hello"));
    for frame in [&bob, &hello, &bob] {
        bridges.handle(&mut cx, CONN, Input::Frame(frame.clone()));
    }
    assert_eq!(cx.wait(), Timer::Bridge(bridge, room));
    bridges.handle_timer(&mut cx, (bridge, room));
    let mut messages = vec![];
    while let Some(Message { uid, frame, .. }) = bridges.next_message(&mut cx) {
        messages.push((uid.clone(), frame.clone()));
        cx.channels.update(room, |it| {
            it.accept_own(cx.now, cx.node_id, uid, frame, &cx.config)
        });
    }
    assert_eq!(messages, [("bob".into(), bob), ("there".into(), hello)]);
}
