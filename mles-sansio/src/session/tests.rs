use super::ext::JoinerState;
use super::*;
use crate::api::Config;
use crate::ext::wire::extensions::Extensions;

/// J1.2, J1.6, L1.1
#[test]
fn a_channel_is_not_left_while_a_newcomer_takes_over_the_uid() {
    let (mut cx, room) = Context::with_member(Config::default());
    let (cx, mut sessions) = (&mut cx, Sessions::default());
    let header = || ConnEvent::Frame(Frame::text(r#"{"uid":"bob","channel":"room"}"#));
    let lost = || ConnEvent::Closed(Ending::Lost);
    let joiner = |conn| Joiner {
        conn,
        uid: "bob".into(),
        channel: "room".into(),
        ext: JoinerState {
            source: Source(0),
            extensions: Extensions::default(),
            permit: None,
        },
    };
    let (first, second) = (ConnId(1), ConnId(2));
    sessions.handle_opened(cx, first, Source(0), Role::Accepted);
    sessions.handle_opened(cx, second, Source(0), Role::Accepted);

    let effect = sessions.handle(cx, first, header());
    assert_eq!(effect, Some(Effect::Join(joiner(first))));
    sessions.join(cx, room, joiner(first), false);
    assert_eq!(sessions.handle(cx, second, header()), None);

    let effect = sessions.handle(cx, first, lost());
    assert_eq!(effect, Some(Effect::Join(joiner(second))));
    sessions.join(cx, room, joiner(second), false);
    let effect = sessions.handle(cx, second, lost());
    assert_eq!(effect, Some(Effect::Left(room)));
}
