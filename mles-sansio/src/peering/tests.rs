use alloc::vec;

use super::links::ext;
use super::*;
use crate::channel::accept::NewMessage;
use crate::channel::ext::Author;
use crate::context::Deadline;

const LINK: ConnId = ConnId(1);
const NONCES: Nonces = Nonces {
    dialer: 3,
    acceptor: 4,
};

/// Peering without sessions and bridges.
struct End {
    peering: Peering,
    cx: Context,
    room: GroupId,
    accepted: Vec<Frame>,
}

impl End {
    fn new(id: u128) -> Self {
        let (mut cx, room) = Context::with_member(crate::Config::default());
        (cx.node_id, cx.config.peering.open) = (NodeId(id), true);
        let (peering, accepted) = (Peering::default(), Vec::new());
        Self {
            peering,
            cx,
            room,
            accepted,
        }
    }

    fn handle(&mut self, input: ConnEvent) {
        let accepted = self.peering.handle(&mut self.cx, LINK, input);
        self.accepted
            .extend(accepted.map(|(_, it)| it.record.unwrap().entry.frame));
    }

    /// Adds a message to the history.
    fn say(&mut self, text: &str) {
        let cx = &mut self.cx;
        cx.channels.update(self.room, |it| {
            let (uid, frame, sent) = ("bob".into(), text.into(), None);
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

    fn written(&mut self) -> Vec<Frame> {
        self.peering.write(&mut self.cx);
        let mut written = Vec::new();
        for action in self.cx.out.take() {
            if let Output::Send { frames, .. } = action {
                written.extend(frames.iter().cloned());
            } else if let Output::Replay { frames, .. } = action {
                written.extend_from_slice(&frames);
                self.handle(ConnEvent::Replayed);
            }
        }
        written
    }

    fn write_to(&mut self, other: &mut Self) {
        for frame in self.written() {
            other.handle(ConnEvent::Frame(frame));
        }
    }

    fn effects(&mut self) -> Vec<Effect> {
        core::iter::from_fn(|| self.peering.next_effect()).collect()
    }
}

/// An end that has dialed, and one whose reply to the handshake is on its way.
fn answered() -> (End, End) {
    let (mut lower, mut upper) = (End::new(1), End::new(2));
    let End { peering, cx, .. } = &mut lower;
    peering.set_peers(cx, vec![PeerId(1)]);
    assert_eq!(cx.wait(), Deadline::Dial);
    peering.dial_next_peer(cx);
    peering.start_handshake(cx, LINK, PeerId(1), NONCES, Source(2));
    let End { peering, cx, .. } = &mut upper;
    peering.accept_handshake(cx, LINK, Some((NONCES, Source(1))), &lower.written()[0]);
    (lower, upper)
}

/// The lower and the upper end of a new link.
fn linked() -> (End, End) {
    let (mut lower, mut upper) = answered();
    upper.write_to(&mut lower);
    assert_eq!(lower.peering.path(), [NodeId(2)]);
    for end in [&mut lower, &mut upper] {
        assert!(
            end.effects()
                .contains(&Effect::Ext(ext::Effect::LinkOpened))
        );
    }
    (lower, upper)
}

/// C1.3, S1.3, S3.1
#[test]
fn a_channel_is_synced_after_the_history_of_the_upstream() {
    let (mut lower, mut upper) = linked();
    upper.say("hello");
    lower.write_to(&mut upper);
    assert_eq!(
        upper.effects(),
        [Effect::Ext(ext::Effect::UseChanged(upper.room))]
    );
    assert!(!lower.effects().contains(&Effect::Synced(lower.room)));
    upper.write_to(&mut lower);
    assert_eq!(lower.accepted, [Frame::text("hello")]);
    assert_eq!(lower.effects(), [Effect::Synced(lower.room)]);
}

/// F1.4, W1.2
#[test]
fn only_the_lower_end_loses_its_upstream_with_the_link() {
    let (lower, upper) = linked();
    for (mut end, effects) in [
        (
            lower,
            vec![Effect::UpstreamLost, Effect::Ext(ext::Effect::LinkLost)],
        ),
        (upper, vec![Effect::Ext(ext::Effect::LinkLost)]),
    ] {
        end.cx.out.take();
        end.handle(ConnEvent::Frame(Frame::text("not a frame of a link")));
        let why = CloseReason::Violation(Violation::LinkFrame);
        assert_eq!(end.cx.out.take(), [Output::Close { conn: LINK, why }]);
        assert_eq!(end.effects(), effects);
        assert!(end.peering.path().is_empty() && !end.peering.owns(LINK));
    }
}

#[test]
fn no_dial_follows_a_shutdown() {
    let End { peering, cx, .. } = &mut linked().0;
    cx.shutting_down = true;
    peering.close(cx, LINK, CloseReason::Restarting);
    assert_eq!(cx.out.timers.next(), None);
}

/// G1.8: the channels of a turned link are removed over several events.
#[test]
fn a_channel_that_is_joined_again_before_its_removal_keeps_the_link() {
    let End {
        peering, cx, room, ..
    } = &mut linked().0;
    peering.links.join_upstream(cx, *room);
    peering.links.remove_channels(cx, LINK);
    peering.links.join_upstream(cx, *room);
    peering.links.detach_stale_channels(cx);
    assert_eq!(cx.channels.get(*room).unwrap().links, [LINK]);
}

/// G1.1, U1.1
#[test]
fn a_dial_is_no_probe_if_the_upstream_is_lost_meanwhile() {
    for is_lost in [false, true] {
        let mut end = linked().0;
        let End { peering, cx, .. } = &mut end;
        peering.set_peers(cx, vec![PeerId(1), PeerId(2)]);
        assert_eq!(cx.wait(), Deadline::Dial);
        peering.dial_next_peer(cx);
        if is_lost {
            peering.handle(cx, LINK, ConnEvent::Closed(Ending::Lost));
        }
        peering.start_handshake(cx, ConnId(2), PeerId(2), NONCES, Source(3));
        let Some(LinkFrame::Handshake(handshake)) = link_frame::parse(&end.written()[0]) else {
            panic!("no handshake");
        };
        assert_eq!(handshake.probe, !is_lost);
    }
}

#[test]
fn a_busy_channel_leaves_room_for_another_in_a_batch() {
    let (mut lower, mut upper) = linked();
    let other = lower.cx.channels.get_or_create(&"other".into());
    for group in [lower.room, other] {
        lower.peering.links.join_upstream(&mut lower.cx, group);
    }
    (0..200).for_each(|_| upper.say("hello"));
    lower.write_to(&mut upper);
    let batch = upper.written();
    let is_other = |it| matches!(it, LinkFrame::Join { channel, .. } if &*channel == "other");
    assert!(batch.contains(&Frame::text("hello")));
    assert!(batch.iter().filter_map(link_frame::parse).any(is_other));
}

/// S1.5
#[test]
fn a_duplicate_does_not_make_the_other_end_lack_later_messages() {
    let (mut lower, mut upper) = linked();
    (0..3).for_each(|_| upper.say("hello"));
    lower.write_to(&mut upper);
    let batch = upper.written();
    // The reply to the join, three messages of two frames, and `done`. The first message comes again.
    assert_eq!(batch.len(), 8);
    for frame in batch.iter().chain(&batch[1..3]) {
        lower.handle(ConnEvent::Frame(frame.clone()));
    }
    assert_eq!(lower.accepted.len(), 3);
    assert_eq!(lower.written(), []);
}

/// U1.5
#[test]
fn a_peer_that_is_removed_during_the_handshake_gets_no_link() {
    let (mut lower, mut upper) = answered();
    lower.peering.set_peers(&mut lower.cx, vec![]);
    upper.write_to(&mut lower);
    let why = CloseReason::Unneeded;
    assert_eq!(lower.cx.out.take(), [Output::Close { conn: LINK, why }]);
    assert_eq!(lower.peering.path(), []);
}
